/* The first line is the path. No field of the body can cancel a hosted tool that precedes it. */
#include "base/buf.h"
#include "base/err.h"
#include "core/inference.h"

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t size);

enum { MEM_MAX = 1 << 22 };

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t size)
{
	struct str input = str_of((const char *)bytes, size);
	struct str path = str_cut(input, str_find(input, '\n'));
	struct str body = str_from_index(input, path.len);
	struct arena mem;
	struct buf hosted;

	arena_init(&mem, MEM_MAX);
	buf_init(&hosted, MEM_MAX);
	if (inference_is_request(path, body, &mem)) {
		require(inference_is_path(path));
		buf_append_str(&hosted, STR("{\"tools\": [{\"type\": \"mcp\"}],"));
		buf_append_str(&hosted, str_from_index(body, str_find(body, '{') + 1));
		require(!inference_is_request(path, buf_str(&hosted), &mem));
	}
	buf_fini(&hosted);
	arena_fini(&mem);
	return 0;
}

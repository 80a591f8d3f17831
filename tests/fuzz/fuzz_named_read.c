/* Any bytes as a path, a query and a body. A path cannot outvote a body that says "write". */
#include "base/err.h"
#include "core/creation.h"
#include "core/named_read.h"

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t size);

enum { MEM_MAX = 1 << 22 };

static void check_body(enum body_kind kind, struct str body)
{
	struct arena mem;

	arena_init(&mem, MEM_MAX);
	if (naming_of_body(kind, body, NAMING_NONE, &mem) == NAMING_WRITE)
		require(naming_of_body(kind, body, NAMING_READ, &mem) == NAMING_WRITE);
	arena_fini(&mem);
}

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t size)
{
	struct str input = str_of((const char *)bytes, size);

	require(naming_of_path(STR("PUT"), input) <= naming_of_path(STR("POST"), input));
	require(naming_of_path(STR("DELETE"), input) == NAMING_NONE);
	require(naming_of_query(input) != NAMING_READ || memchr(bytes, '=', size));
	require(!creation_text_has_credential(input, STR("")) || size > 0);
	check_body(BODY_FORM, input);
	check_body(BODY_JSON, input);
	return 0;
}

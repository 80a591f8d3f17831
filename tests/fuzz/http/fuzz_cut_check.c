/*
 * Any bytes as a close-delimited body. Valid JSON is never cut, and the result for JSON does not
 * depend on how the body is split.
 */
#include "base/err.h"
#include "http/cut_check.h"
#include "json/json.h"

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t size);

enum { ARENA_BYTES = 16 * 1024 * 1024 };

static bool is_cut(struct str lines, struct str body, size_t piece)
{
	struct cut_check check = {0};
	bool result;

	cut_check_start(&check, lines);
	for (; body.len; body = str_from_index(body, piece))
		cut_check_add(&check, str_of(body.at, body.len < piece ? body.len : piece));
	result = cut_check_is_cut(&check);
	cut_check_fini(&check);
	return result;
}

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t size)
{
	const struct str json = STR("Content-Type: application/json\r\n");
	const struct str body = str_of((const char *)bytes, size);
	bool is_cut_json = is_cut(json, body, size);
	struct json_value *value;
	struct json_error error;
	struct arena mem;

	require(is_cut_json == is_cut(json, body, 1 + size % 7));
	arena_init(&mem, ARENA_BYTES);
	require(!is_cut_json || json_read(body, &json_limits_default, &mem, &value, &error) != 0);
	arena_fini(&mem);
	is_cut(STR("Content-Encoding: gzip\r\n"), body, 1 + size % 7);
	return 0;
}

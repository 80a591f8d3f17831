/* Any bytes as a path, a query and a body. A path cannot outvote a body that says "write". */
#include "base/err.h"
#include "core/version_1/creation.h"
#include "core/version_1/named_read.h"
#include "core/version_1/sign_in.h"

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

/* What a task reads from a request and its response. */
static void check_task(struct str input)
{
	struct json_value *response;
	struct json_error unused;
	struct arena mem;

	arena_init(&mem, MEM_MAX);
	require(!sign_in_is_request(input, input, input, &mem) || input.len > 0);
	if (json_read(input, &json_limits_lenient, &mem, &response, &unused) == 0) {
		struct str filter = creation_filter(response, STR("id"), &mem);

		require(!filter.len || str_starts_with(filter, STR("id=")));
		require(creation_count_items(response) >= 1);
		require(!sign_in_has_token(response, STR("/token"), STR("")) ||
			str_contains(input, STR("\"")));
	}
	arena_fini(&mem);
}

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t size)
{
	struct str input = str_of((const char *)bytes, size);

	require(naming_of_path(STR("PUT"), input) <= naming_of_path(STR("POST"), input));
	require(naming_of_path(STR("DELETE"), input) == NAMING_NONE);
	require(naming_of_query(input) != NAMING_READ || memchr(bytes, '=', size));
	require(!creation_text_has_credential(input, STR("")) || size > 0);
	require(!sign_in_is_name(input) || size > 0);
	check_body(BODY_FORM, input);
	check_body(BODY_JSON, input);
	check_task(input);
	return 0;
}

/* Any bytes as an operator's response. An accepted one is a success that cannot break its framing.
 */
#include "admin/api/decision.h"
#include "base/err.h"
#include "core/rules/tool_call.h"
#include "http/http.h"

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t size);

enum { MEM_MAX = 1 << 22 };

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t size)
{
	const struct json_value text = {.string = str_of((const char *)bytes, size)};
	const struct store_operation post = {.method = STR("POST")};
	const struct store_operation call = {.method = STR(TOOL_CALL_METHOD)};
	struct decision decision = {.response = &text};
	struct arena mem;

	arena_init(&mem, MEM_MAX);
	if (!decision_read_response(&decision, NULL, &post, &mem)) {
		require(decision.answer.status / 100 == 2 || decision.answer.status == 303);
		require(!http_line_value(decision.answer.headers, STR("Content-Length")).len);
		require(!http_line_value(decision.answer.headers, STR("Transfer-Encoding")).len);
	}
	if (!decision_read_response(&decision, NULL, &call, &mem))
		require(!str_contains(decision.answer.body, STR("\n")));
	arena_fini(&mem);
	return 0;
}

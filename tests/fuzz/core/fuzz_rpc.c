/*
 * Fuzz the readers of gRPC-Web and GraphQL responses, and of redirects. The gRPC result does not
 * depend on how the body is cut into pieces, and a response with data is never a rejection.
 */
#include "base/err.h"
#include "core/graphql_response.h"
#include "core/grpc_web.h"
#include "core/redirect.h"

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t size);

enum { INPUT_MAX = 1 << 16, CEILING = 1 << 24 };

static enum rpc_result scan(struct str content_type, struct str body, size_t cut)
{
	struct grpc_scanner scanner;

	grpc_scan_start(&scanner, content_type, STR(""));
	grpc_scan(&scanner, str_of(body.at, cut));
	grpc_scan(&scanner, str_from_index(body, cut));
	return grpc_result(&scanner);
}

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t size)
{
	const struct str binary = STR("application/grpc-web"),
			 base64 = STR("application/grpc-web-text");
	const struct str text = str_of((const char *)bytes, size);
	const struct redirect redirect = {.location = text, .path = STR("/orders"), .body = text};
	struct json_value *json;
	struct json_error error;
	struct arena mem;

	if (size > INPUT_MAX)
		return 0;
	require(scan(binary, text, 0) == scan(binary, text, size / 2));
	require(scan(base64, text, 0) == scan(base64, text, size / 2));
	require(!redirect_shows_result(&redirect) || str_find(text, '/') < size);
	arena_init(&mem, CEILING);
	if (json_read(text, &json_limits_lenient, &mem, &json, &error) == 0) {
		enum rpc_result result = graphql_response_result(json);

		require(!json_member(json, STR("data")) || result == RPC_NO_ERROR ||
			result == RPC_INCONCLUSIVE);
		(void)graphql_is_request(json);
	}
	arena_fini(&mem);
	return 0;
}

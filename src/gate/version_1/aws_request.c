/* Guesses from its names whether a signed AWS request only reads, or is executed only once. */
#include "gate/version_1/aws_request.h"

#include "core/name.h"
#include "core/query.h"
#include "gate/caller/random_key.h"
#include "gate/headers.h"
#include "gate/operations.h"

bool sigv4_is_read(const struct http_request *request, struct str body)
{
	struct str operation = headers_value(request, STR("X-Amz-Target"));

	if (str_equal(sigv4_service(request), STR("s3")))
		return query_find(request->parts.query, STR("select"), &operation);
	if (!operation.len && sigv4_calls_aws_api(request) && !str_starts_with(body, STR("{")))
		(void)query_find(body.len ? body : request->parts.query, STR("Action"), &operation);
	return name_is_read_aws(operation, true);
}

bool sigv4_has_client_token(const struct exchange *exchange, const struct policy *policy)
{
	const struct http_request *request = &exchange->request;
	struct str names = STR(AWS_TOKEN_FIELDS), name, token;
	bool has_token = false;
	struct payload payload;
	struct arena mem;

	if (!sigv4_calls_aws_api(request))
		return false;
	arena_init(&mem, policy->settings->limits.request_memory);
	payload = operations_read(policy->settings, policy->upstream, request, exchange->body_text,
				  &mem);
	while (!has_token && str_split(&names, ' ', &name) &&
	       (name = payload_pointer(name, &mem)).at)
		has_token = payload_field(&payload, name, &mem, &token) == 0;
	arena_fini(&mem);
	return has_token;
}

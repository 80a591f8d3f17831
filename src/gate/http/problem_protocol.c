/* Finds the protocol of a rejected request (see problem_protocol.h). */
#include "gate/http/problem_protocol.h"

#include "core/graphql_response.h"
#include "gate/operations.h"

void problem_detect_protocol(const struct settings *settings, struct exchange *exchange,
			     struct problem_facts *facts)
{
	struct payload payload;
	struct arena mem;

	if (!settings_is_version_2(settings) || !str_equal(exchange->request.method, STR("POST")))
		return;
	arena_init(&mem, settings->limits.request_memory);
	payload = operations_read(settings, exchange->upstream, &exchange->request,
				  exchange->body_text, &mem);
	facts->is_graphql =
		payload.is_graphql || (payload.json && graphql_is_request(payload.json));
	if (payload.is_rpc) {
		struct str id = arena_str(&exchange->mem, payload_rpc_id(&payload));

		facts->rpc_id = id.len ? id : STR("null");
	}
	arena_fini(&mem);
}

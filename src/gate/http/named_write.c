/* Describes the caller of a named HTTP write, and fits a replay to it (see named_write.h). */
#include "gate/http/named_write.h"

#include "core/name_words.h"
#include "core/text.h"
#include "gate/caller/carriers.h"
#include "gate/caller/principal.h"
#include "gate/caller/tenant.h"
#include "gate/interception.h"
#include "json/scan.h"

void named_write_identify(struct request *request)
{
	const struct settings_upstream *upstream = policy_upstream(&request->policy);
	const struct settings *settings = request->policy.settings;
	const struct exchange *exchange = request->owner;
	const struct interception *run = interception_of(exchange);
	const struct tenant_digests tenant = tenant_digests_of(settings, &exchange->request);
	struct request_input *input = &request->input;

	input->named.target.tenant = run ? tenant.plain : input->caller.evidence.tenant;
	input->named.guessed_tenant = tenant.guessed;
	if (!run)
		return;
	if (upstream->preserve_host && !destination_is_url(&run->destination, upstream))
		input->named.target.tenant +=
			(uint64_t)hash_to_int(str_from(run->destination.host.name));
	input->named.is_attached = true;
	input->named.target.account = run->account;
	input->named.credential = (int64_t)input->caller.evidence.signer;
	input->named.user = principal_request_user(settings, &exchange->request);
}

void named_write_before_claim(struct request *request)
{
	const struct policy *policy = &request->policy;

	if (request->named && request->named->is_attached && !request->has_looked &&
	    policy_keeps_request(policy))
		request->command.caller.credentials =
			carriers_of(policy->settings, policy_upstream(policy), request->owner);
}

static struct str without_body_headers(struct str lines, struct arena *mem)
{
	struct http_field field;
	struct buf kept;

	buf_init(&kept, 2 * lines.len + 1);
	while (http_next_line(&lines, &field)) {
		if (!name_is_among(field.name, "Content-Encoding Content-MD5 *Digest"))
			http_write_field(&kept, field.name, field.value);
	}
	return text_take(&kept, mem);
}

void named_write_adapt_replay(struct request *request)
{
	struct request_result *result = &request->result;
	struct str body, id, headers;
	struct json_value *response;
	struct json_error unused;

	if (!request->rpc_id.len || !result->is_replay ||
	    !forward_decode(result->headers, result->body, request->policy.max_response,
			    request->mem, &body) ||
	    json_read(body, &json_limits_default, request->mem, &response, &unused) != 0 ||
	    !json_member(response, STR("id")))
		return;
	id = json_source_of(body, json_member(response, STR("id")));
	body = arena_printf(request->mem, "%.*s%.*s%.*s", (int)(id.at - body.at), body.at,
			    STR_ARG(request->rpc_id),
			    STR_ARG(str_from_index(body, (size_t)(id.at - body.at) + id.len)));
	headers = without_body_headers(result->headers, request->mem);
	if (body.at && headers.at) {
		result->body = body;
		result->headers = headers;
	}
}

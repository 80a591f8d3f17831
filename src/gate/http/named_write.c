/* Describes the caller of a named HTTP write, and fits a replay to it (see named_write.h). */
#include "gate/http/named_write.h"

#include "core/name_words.h"
#include "gate/caller/carriers.h"
#include "gate/caller/header_roles.h"
#include "gate/caller/principal.h"
#include "gate/caller/tenant.h"
#include "gate/headers.h"
#include "gate/interception.h"
#include "json/scan.h"

void named_write_identify(struct request *request)
{
	const struct settings_upstream *upstream = policy_upstream(&request->policy);
	const struct settings *settings = request->policy.settings;
	const struct exchange *exchange = request->owner;
	const struct interception *run = interception_of(exchange);
	struct request_input *input = &request->input;

	input->named.target.tenant = run ? tenant_digests_of(settings, &exchange->request).plain
					 : input->caller.evidence.tenant;
	if (!run)
		return;
	if (upstream->preserve_host && !destination_is_url(&run->destination, upstream))
		input->named.target.tenant +=
			(uint64_t)hash_to_int(str_from(run->destination.host.name));
	input->named.is_attached = true;
	input->named.target.account = run->account;
	input->named.credential = (int64_t)input->caller.evidence.signer;
	input->named.user = named_write_user(settings, &exchange->request);
}

static uint64_t user_of_cookies(const struct settings *settings, struct str cookies)
{
	struct str cookie;
	uint64_t sum = 0;

	while (cookies.len && str_split(&cookies, ';', &cookie)) {
		size_t equals = str_find(cookie, '=');
		const struct header_name name = {HEADER_COOKIE,
						 str_trim(str_of(cookie.at, equals))};

		if (header_role_of(settings, name) != HEADER_IGNORED)
			sum += principal_user(str_from_index(cookie, equals + 1));
	}
	return sum;
}

/* A secret that selects a tenant cannot be in the key, which must survive its renewal. */
int64_t named_write_user(const struct settings *settings, const struct http_request *http)
{
	uint64_t sum = tenant_digests_of(settings, http).secret;

	if (settings->accounts.from == SETTINGS_ACCOUNTS_JWT) /* its subjects share an account */
		return 0;
	for (size_t i = 0; i < http->field_count; i++) {
		const struct http_field *field = &http->fields[i];

		if (str_equal_nocase(field->name, STR("Cookie")))
			sum += user_of_cookies(settings, field->value);
		else if (str_equal_nocase(field->name, STR("Authorization")) ||
			 (str_contains(field->value, STR("eyJ")) && /* as every JWT starts */
			  !str_equal_nocase(field->name, STR("Proxy-Authorization"))))
			sum += principal_user(field->value);
	}
	return (int64_t)sum;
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
	lines = kept.is_spoiled ? str_of(NULL, 0) : arena_str(mem, buf_str(&kept));
	buf_fini(&kept);
	return lines;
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

/* Describes a recorded write so that its repeats are found, and its task knows of it. */
#include "gate/http/version_1/entry.h"

#include "core/version_1/sign_in.h"
#include "gate/caller/random_key.h"
#include "gate/flow/keys/action_intent.h"
#include "gate/flow/version_1/task.h"
#include "gate/http/version_1/intercepted_claim.h"
#include "gate/operations.h"
#include "gate/upstream/version_1/edits.h"
#include "gate/version_1/keyless.h"
#include "gate/version_1/request_digests.h"
#include "gate/version_1/request_key.h"
#include "gate/version_1/request_kind.h"
#include "gate/version_1/task_write.h"

/* The `id` of a JSON-RPC call, within its body; or empty. */
static struct str rpc_id(const struct request *request, struct arena *mem)
{
	const struct exchange *exchange = request->owner;
	struct str body = request->input.body;
	struct payload payload;

	if (!str_contains(body, STR("\"jsonrpc\"")))
		return STR("");
	payload = operations_read(request->policy.settings, request->policy.upstream,
				  &exchange->request, body, mem);
	return payload.body.at == body.at ? payload_rpc_id(&payload) : STR("");
}

/* Leaves out the query's credentials, and returns an RPC's ID, which it also leaves out. */
static struct str add_content(const struct request *request, const struct hasher *large_body,
			      struct str field_key, struct hasher *content)
{
	const struct caller_evidence *evidence = &request->input.caller.evidence;
	struct intent_request sent = request_as_sent(request, request->input.target);
	struct intent intent = {0};
	struct str id = STR("");
	struct arena mem;

	arena_init(&mem, request->policy.settings->limits.request_memory);
	if (evidence->is_in_query)
		sent.target = arena_printf(&mem, "%.*s?%.*s", STR_ARG(request->input.parts.path),
					   STR_ARG(evidence->query));
	if (large_body) {
		struct hasher bytes = *large_body;

		hasher_add_number(content, (uint64_t)hasher_end_number(&bytes));
		sent.body = STR("");
	} else {
		id = rpc_id(request, &mem);
	}
	if (id.len) {
		size_t start = (size_t)(id.at - sent.body.at);

		hasher_add_part(content, str_from_index(sent.body, start + id.len));
		sent.body.len = start;
	}
	sent.omitted = field_key;
	if (!sent.target.at || intent_of(&sent, &intent) != 0)
		hasher_add_part(content, request->input.request_id); /* it then repeats nothing */
	hasher_add(content, &intent.target, HASH_SIZE);
	hasher_add(content, &intent.content, HASH_SIZE);
	arena_fini(&mem);
	return id;
}

/* A key that is not random tells two intended writes apart. A run's credentials are one user's. */
static void add_digests(const struct request *request, const struct hasher *large_body,
			struct recorded_write *write)
{
	const struct caller *caller = &request->input.caller;
	struct str key = request_header(request, request->policy.settings->tokens.header);
	struct str field_key = large_body ? STR("") : request_key_in_field(request), id;
	bool is_one_user = write->run &&
			   request->policy.settings->accounts.from == SETTINGS_ACCOUNTS_CREDENTIAL;
	struct hasher hasher;

	if (!key.len)
		key = request_key_in_other_header(request);
	hasher = hasher_of(is_one_user ? write->run->account : caller->account);
	hasher_add_part(&hasher, policy_upstream(&request->policy)->url.text);
	hasher_add_number(&hasher, (uint64_t)caller->tenant);
	hasher_add_part(&hasher, key_is_uuid(key) || key_is_hex(key) ? STR("") : key);
	header_digests_hash(&request->headers, 1u << HEADER_UNKNOWN | 1u << HEADER_CREDENTIAL,
			    &hasher);
	id = add_content(request, large_body, field_key, &hasher);
	hasher_end(&hasher, &write->content);

	hasher_init(&hasher);
	header_digests_hash(&request->headers, 1u << HEADER_CREDENTIAL, &hasher);
	hasher_add_part(&hasher, id);
	if (request_kind_pattern(request->owner) ==
	    PATTERN_REPEATABLE) /* only `by` would stop it */
		hasher_add_part(&hasher, request->input.request_id);
	hasher_add_part(&hasher, key_is_uuid(key) ? STR("") : key);
	write->headers = (uint32_t)hasher_end_number(&hasher);

	hasher_init(&hasher);
	header_digests_hash(&request->headers, ~(1u << HEADER_CREDENTIAL), &hasher);
	hasher_add_number(&hasher, caller->evidence.signer);
	hasher_add_part(&hasher, caller->evidence.signer ? STR("") : caller->account);
	hasher_add_part(&hasher, key_is_automatic(key) ? STR("") : key);
	hasher_add_part(&hasher, field_key);
	write->sender = (uint32_t)hasher_end_number(&hasher);
}

/* Naming an OAuth token request would hand out an expired token, so its repeats are not listed. */
static bool is_token_request(const struct request *request)
{
	const struct request_input *input = &request->input;

	return str_contains(input->body, STR("\"grant_type\"")) &&
	       sign_in_is_request(input->parts.path, input->parts.query, input->body, request->mem);
}

static bool is_listed_edit(const struct request *request)
{
	const struct edit_request edit = {
		.method = request->input.method,
		.target = ((const struct exchange *)request->owner)->request.target,
		.content_type = request_header(request, STR("Content-Type")),
		.content_encoding = request_header(request, STR("Content-Encoding")),
		.body = request->input.body,
	};

	return edits_classify(&request->policy, &edit) == EDIT_PLAIN;
}

void version_1_record(struct request *request, const struct hasher *large_body,
		      struct store_digests *digests, struct recorded_write *write)
{
	const struct action *action = request->policy.action;
	struct exchange *exchange = request->owner;

	if (write->run)
		request->input.tasks[TASK_OF_RUN] = write->run->task_run;
	intercepted_identify(request);
	request_task_enter(request, exchange->job, write->run, true);
	write->is_idempotent =
		(action && action->is_natural) || request_kind_matches_idempotent(exchange) ||
		(!large_body && is_listed_edit(request)) || is_token_request(request);
	write->task = request->input.tasks[TASK_OF_RUN];
	write->repeat.task = task_write_of_recorded(request);
	if (keyless_counts_writes(&request->policy, exchange)) {
		request_digests_of_upstream(&request->policy, exchange, write->caller->account,
					    digests);
		write->repeat.digests = digests;
	}
	add_digests(request, large_body, write);
}

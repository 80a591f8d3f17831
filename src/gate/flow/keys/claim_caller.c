/*
 * Describe the caller to the store, so that a retry is recognised when its credential differs,
 * and another request is not taken for one when its headers do.
 *
 * Schema 8 kept every caller without Authorization in the anonymous account. Its keys still replay
 * for those callers, which reveals nothing: an exact key also finds them without any credential.
 */
#include "gate/flow/request.h"

#include "base/err.h"
#include "core/fingerprint/coding.h"
#include "gate/caller/account.h"
#include "gate/caller/header_check.h"
#include "gate/caller/payload_secrets.h"
#include "gate/caller/random_key.h"
#include "gate/caller/sigv4.h"
#include "gate/flow/declared/earlier.h"
#include "gate/flow/keys/action_intent.h"
#include "gate/flow/recognise.h"
#include "gate/policy/operations.h"

#include <endian.h>

/* The header that carried the idempotency key; empty: the body did. */
static struct str key_header(const struct request *request)
{
	if (policy_token_in_body(&request->policy))
		return STR("");
	return policy_key_header(&request->policy, request->input.fields,
				 request->input.field_count);
}

/* A key from the API's own header may be stored behind the action's name. */
static struct str key_as_sent(const struct request *request)
{
	const struct action *action = request->policy.action;

	return action && action->token_header.len &&
			       str_equal(key_header(request), action->token_header)
		       ? request_header(request, action->token_header)
		       : request->token;
}

static bool has_random_key(const struct request *request, struct str body)
{
	const struct request_input *input = &request->input;

	return key_is_random(&(struct keyed_request){
		.key = key_as_sent(request),
		.key_header = key_header(request),
		.target = input->target,
		.fields = input->fields,
		.field_count = input->field_count,
		.body = body,
	});
}

/* An opaque body may hold anything, such as a credential or the key itself. 0, FAIL_MEMORY. */
static int read_body_flags(const struct request *request, unsigned *flags)
{
	const struct request_input *input = &request->input;
	bool is_anonymous = input->caller.evidence.is_anonymous;
	bool is_generated = key_is_generated(key_as_sent(request));
	struct fingerprint_error unused;
	struct buf room = {0};
	struct str body;
	int r;

	if (!is_anonymous && !is_generated)
		return 0;
	r = coding_decode(request_header(request, STR("Content-Encoding")), input->body,
			  request->policy.max_body, &room, &body, &unused);
	if (is_generated && !request->is_body_opaque &&
	    has_random_key(request, r == 0 ? body : input->body))
		*flags |= HEADERS_RANDOM_KEY;
	if (is_anonymous && (r != 0 || request->is_body_opaque))
		*flags |= HEADERS_PRIVATE;
	buf_fini(&room);
	return r < 0 ? r : 0;
}

static void warn_if_readable(const struct request *request)
{
	struct gate *gate = request->worker->gate;

	if (!request->input.caller.evidence.is_anonymous ||
	    header_digests_are_private(request->headers.digests, &request->headers) ||
	    atomic_load(&gate->has_warned_of_anonymous) ||
	    atomic_exchange(&gate->has_warned_of_anonymous, true))
		return;
	log_note(gate->log, LOG_WARNING, "anonymous-responses-readable", "what",
		 "a write has no recognised credential, so anyone who knows its idempotency key or "
		 "operation id may be able to read its response; list the credential in "
		 "accounts.credential_headers, or set accounts.anonymous_responses: deny");
}

struct header_request request_header_subject(const struct request *request)
{
	/* Of an MCP client's headers, only those in `sender` count. */
	const struct request_sender *sender = &request->input.sender;
	bool has_tool_headers = request->policy.transport && sender->headers;

	return (struct header_request){
		.settings = request->generation->settings,
		.vault = request->worker->gate->vault,
		.caller = &request->input.caller,
		.fields = has_tool_headers ? sender->headers : request->input.fields,
		.field_count = has_tool_headers ? sender->header_count : request->input.field_count,
		.target = request->input.target,
		.flags = request->policy.transport && !has_tool_headers ? 0 : HEADERS_RECORDED,
		.may_be_in_mesh = !request->input.intercepted,
		.action = request->policy.action,
		.sender = sender,
		.upstream = policy_is_keyed(&request->policy) ? policy_destination(&request->policy)
							      : NULL,
	};
}

int request_read_fields(const struct request *request, struct arena *mem, struct payload *payload,
			struct field_source *out_source)
{
	const struct request_input *input = &request->input;
	const struct http_request head = {.method = input->method,
					  .parts = input->parts,
					  .fields = (struct http_field *)input->fields,
					  .field_count = input->field_count};

	*payload = (struct payload){.query = input->parts.query,
				    .body = input->body,
				    .json = request->reading ? request->reading->body : NULL,
				    .spells_numbers = true};
	*out_source = (struct field_source){
		request->policy.action, payload,
		.token_fields = sigv4_calls_aws_api(&head) ? AWS_TOKEN_FIELDS : NULL};
	/* A tool's arguments are data, whatever they resemble. */
	if (request->policy.transport) {
		if (!payload->json)
			payload_read(payload, mem);
		return 0;
	}
	return operations_read_fields(&request->policy, &head, mem, payload);
}

int request_add_secrets(const struct request *request, const struct field_source *source,
			struct header_request *subject)
{
	struct payload_secrets secrets;

	if (payload_secrets_find(source, request->mem, &secrets) != 0)
		return FAIL_MEMORY;
	subject->secrets = secrets.query;
	subject->flags |= HEADERS_SCREENED | (secrets.has_others ? HEADERS_PRIVATE : 0u) |
			  (secrets.are_lookalikes ? HEADERS_LOOKALIKES : 0u);
	return 0;
}

int request_find_secrets(const struct request *request, struct header_request *subject)
{
	struct field_source source;
	struct payload payload;
	[[gnu::cleanup(arena_fini)]] struct arena scratch = {.ceiling = request->mem->ceiling};
	int r = 0;

	if (request_read_fields(request, &scratch, &payload, &source) == 0)
		r = request_add_secrets(request, &source, subject);
	else
		subject->flags |= HEADERS_SCREENED | HEADERS_PRIVATE;
	return r;
}

/* Digests the headers for the first claim. Claims after a wait reuse them. */
static int add_headers(struct request *request, struct store_command *command)
{
	struct header_request subject = request_header_subject(request);

	if (policy_is_inbox(&request->policy))
		return 0;
	if (!request->headers.digests.len) {
		if (read_body_flags(request, &subject.flags) != 0 ||
		    request_find_secrets(request, &subject) != 0 ||
		    header_check_make(&subject, request->mem, &request->headers) != 0)
			return FAIL_MEMORY;
		warn_if_readable(request);
	}
	command->caller.headers = request->headers;
	command->operation.header_digests = request->headers.digests;
	return 0;
}

static void describe_origin(const struct request *request, const struct hash *content,
			    struct store_origin *origin)
{
	const struct caller_evidence *evidence = &request->input.caller.evidence;
	uint64_t tenant = htobe64(evidence->tenant);
	struct hasher hasher;

	hasher_init(&hasher);
	hasher_add(&hasher, content, HASH_SIZE);
	hasher_add(&hasher, &tenant, sizeof(tenant));
	hasher_add_part(&hasher, request->token);
	hasher_end(&hasher, &origin->request);

	origin->principal = origin_principal(origin, &evidence->principal);
	origin->flags |= ORIGIN_TRACKED | (evidence->is_implicit ? ORIGIN_IMPLICIT : 0u) |
			 (evidence->is_password ? ORIGIN_PASSWORD : 0u) |
			 (key_has_random_uuid(request->token) || key_has_ulid(request->token)
				  ? ORIGIN_RANDOM_KEY
				  : 0u);
	if (header_digests_flags(request->headers.digests) & HEADERS_RANDOM_KEY ||
	    (request->is_body_opaque && has_random_key(request, request->input.body)))
		origin->flags |= ORIGIN_ONE_SENDER;
}

/* A new CSRF cookie makes another account, and comes with a new token in the request. */
static int add_origin(struct request *request, struct store_command *command)
{
	const struct caller_evidence *evidence = &request->input.caller.evidence;
	struct str query = evidence->is_in_query ? evidence->query : request->input.parts.query;
	struct hash content = request->unscoped_fingerprint;
	int r;

	if (evidence->is_in_query && request_unscoped_fingerprint(request, query, &content) != 0)
		return FAIL_MEMORY;
	describe_origin(request, &content, &command->operation.origin);
	r = action_intent_digest(request, query, &content);
	if (r > 0)
		r = recognise_linked_parts(request, query, &content);
	if (r != 0)
		return r < 0 ? r : 0;
	command->claim.former_origin = command->operation.origin;
	describe_origin(request, &content, &command->operation.origin);
	return 0;
}

static int add_legacy_rules(struct request *request, struct str account,
			    struct store_command *command)
{
	struct rule_facts *rules = arena_zalloc(request->mem, sizeof(*rules));

	if (!rules || !account.at)
		return FAIL_MEMORY;
	command->claim.legacy_rules = rules;
	request->legacy_rules_account = account;
	return rule_facts_of(
		request->policy.action, account, upstream_realm(policy_upstream(&request->policy)),
		request->reading->path, request->reading->command, request->mem, rules);
}

int claim_add_rules_of_credential(struct request *request, struct store_command *command)
{
	struct hash unused;

	if (!(request->rules.has_lock || request->rules.has_budget) ||
	    policy_is_inbox(&request->policy) || former_account_read(request->account, &unused))
		return 0;
	return add_legacy_rules(request, version_1_account(request), command);
}

int claim_add_caller(struct request *request, struct store_command *command)
{
	const struct settings *settings = request->generation->settings;
	struct caller *caller = &request->input.caller;
	int r = add_headers(request, command);

	if (r != 0)
		return r;
	command->claim.intake = request->input.intake;
	command->operation.tenant = caller->tenant;
	command->caller.credentials = caller->credential_lines;
	caller->credential_lines = STR(""); /* after a wait they may be outdated */
	if (settings->accounts.from != SETTINGS_ACCOUNTS_CREDENTIAL ||
	    policy_is_inbox(&request->policy) || request->policy.transport || command->claim.intake)
		return 0;
	if (!str_equal(caller->credential, caller->account))
		return 0; /* a run's account does not come from its credential */
	command->caller.legacy_account = caller->evidence.legacy_account;
	if (command->caller.legacy_account.len && request->policy.action)
		r = add_legacy_rules(request, command->caller.legacy_account, command);
	if (r == 0 && settings->accounts.credential_changed == SETTINGS_CREDENTIAL_CHANGED_REJECT)
		r = add_origin(request, command);
	return r;
}

bool claim_adopt_legacy(struct request *request)
{
	if (!str_equal(request->input.caller.evidence.legacy_account, STR(ACCOUNT_ANONYMOUS)))
		return false;
	request->account = STR(ACCOUNT_ANONYMOUS);
	request->fingerprint = request->unscoped_fingerprint;
	request->input.caller.evidence.legacy_account = STR("");
	if (request->command.claim.legacy_rules)
		request->rules = *request->command.claim.legacy_rules;
	return true;
}

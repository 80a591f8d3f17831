/*
 * A write is identified by what its client sent, so no name from the settings enters a digest.
 *
 * A request has up to three forms: as it was sent; as its action reads it, with defaults and
 * without server_assigned fields or, under --once, a random key; and as release 0.3.0 stored it
 * (former_digests.h). Each form has an exact digest, which may get a replay, and a variant, which
 * can only hold a request.
 *
 *              exact                                  variant
 *   serve      account                                account, no unknown headers or address
 *   run        account, or the key that signed it     no credential, unknown headers or white space
 *   proxy      like a run's, within the account
 */
#include "gate/version_1/request_digests.h"

#include "base/err.h"
#include "core/name.h"
#include "core/query.h"
#include "core/text.h"
#include "gate/caller/names.h"
#include "gate/caller/random_key.h"
#include "gate/caller/tenant.h"
#include "gate/flow/keys/action_intent.h"
#include "gate/headers.h"
#include "gate/interception.h"
#include "gate/version_1/former_digests.h"
#include "gate/version_1/request_key.h"
#include "gate/version_1/request_kind.h"
#include "gate/version_1/task_exception.h"

enum { EXACT, VARIANT, STRICTNESSES };

struct form {
	struct intent intents[STRICTNESSES];
	struct str omitted; /* a random key */
	bool is_declared, is_stored;
};

static int read_form(const struct request *request, struct form *form);
static bool selects_other_headers(const struct request *request);
static struct hash digest_of(const struct request *request, const struct hash *context,
			     const struct form *form, int strictness);
static struct hash context_of(const struct request *request, int strictness, bool is_former);

/* Another job's identical write is a new one, unless --guard or --once says otherwise. */
static bool is_private_to_job(const struct request *request)
{
	return request->input.job.run && !request->policy.is_guarded &&
	       !policy_has_named_key(&request->policy);
}

void request_digests_group(const struct exchange *exchange, struct hash *digest)
{
	struct hash group;

	hash_bytes(exchange->job.task.at, exchange->job.task.len, &group);
	alias_join_group(digest, &group);
}

/* Exact digests must come first. */
static void add(struct store_digests *digests, struct hash hash, int strictness, bool is_stored)
{
	for (size_t i = 0; i < digests->count; i++) {
		if (hash_equal(&digests->of_request[i].hash, &hash))
			return;
	}
	require(digests->count < STORE_DIGESTS_MAX);
	digests->of_request[digests->count++] =
		(struct store_digest){hash, strictness == VARIANT, is_stored};
}

int request_digests_add(const struct request *request, struct str field_key,
			struct store_digests *digests)
{
	bool is_selective = selects_other_headers(request);
	struct form forms[] = {{.is_stored = !is_selective},
			       {.omitted = field_key, .is_declared = true, .is_stored = true}};
	size_t form_count =
		is_selective || field_key.len || action_intent_uses_fields(request) ? 2 : 1;
	bool is_private = is_private_to_job(request); /* so no earlier release has stored it */
	struct former_digests former;

	for (size_t i = 0; i < form_count; i++) {
		if (read_form(request, &forms[i]) != 0)
			return FAIL_MEMORY;
	}
	if (!is_private && former_digests_of(request, &forms[0].intents[EXACT], &former) != 0)
		return FAIL_MEMORY;
	for (int strictness = EXACT; strictness <= VARIANT; strictness++) {
		struct hash context = context_of(request, strictness, false);
		bool is_needed =
			strictness == EXACT || !request->named; /* its key finds a variant */

		for (size_t i = 0; i < form_count; i++)
			add(digests, digest_of(request, &context, &forms[i], strictness),
			    strictness, forms[i].is_stored && is_needed);
		if (is_private)
			continue;
		if (request->headers.former.len) { /* a gateway of 0.5.0 may get the retry */
			context = context_of(request, strictness, true);
			add(digests,
			    digest_of(request, &context, &forms[form_count - 1], strictness),
			    strictness, strictness == EXACT);
		}
		add(digests, strictness == EXACT ? former.exact : former.variant, strictness,
		    false);
		add(digests, former.undeclared, EXACT, false);
	}
	for (size_t i = 0; is_private && i < digests->count; i++)
		request_digests_group(request->owner, &digests->of_request[i].hash);
	return 0;
}

const struct hash *request_digests_exact(const struct store_digests *digests)
{
	const struct store_digest *second = &digests->of_request[1];

	return second->is_stored && !second->is_variant ? &second->hash
							: &digests->of_request[0].hash;
}

void request_digests_of_upstream(const struct policy *policy, const struct exchange *exchange,
				 struct str account, struct store_digests *digests)
{
	const struct settings_upstream *upstream = policy_upstream(policy);
	const struct host host = host_of_url(&upstream->url);
	struct hasher hasher;

	digests->is_one_user = adoption_is_local(exchange->adoption);
	hasher = hasher_of(STR("http host"));
	hasher_add_part(&hasher, digests->is_one_user ? STR("") : account);
	hasher_add_part(&hasher, str_from(host.name));
	hasher_add_part(&hasher, digests->is_one_user ? STR("") : upstream->url.base_path);
	hasher_add_number(&hasher, upstream->url.port);
	if (exchange->job.task.len) /* other jobs do not come between a write and its retry */
		hasher_add_part(&hasher, exchange->job.task);
	hasher_end(&hasher, &digests->upstream);
	if (exchange->job.task.len)
		request_digests_group(exchange, &digests->upstream);
	digests->former_upstream = former_upstream_digest(upstream->name, exchange, account);
}

static enum header_role role_of(const struct request *request, struct str name)
{
	return request->headers.role_of(request->headers.context,
					(struct header_name){HEADER_PLAIN, name});
}

/* Does its action tell requests apart by a header that the other forms could leave out? */
static bool selects_other_headers(const struct request *request)
{
	const struct action *action = request->policy.action;

	for (size_t i = 0; action && i < action->header_count; i++) {
		enum header_role role = role_of(request, action->headers[i]);

		if ((role == HEADER_IGNORED || role == HEADER_UNKNOWN) &&
		    request_header(request, action->headers[i]).len)
			return true;
	}
	return false;
}

static bool has_signature(const struct request *request, struct str query)
{
	struct query_pair pair;

	while (query_pair_next(&query, &pair)) {
		if (text_contains_nocase(pair.name, STR("sig")) && name_is_credential(pair.name) &&
		    role_of(request, pair.name) == HEADER_IGNORED)
			return true;
	}
	return false;
}

/*
 * A signature in the query comes with a time or a nonce. An exact digest keeps whatever may be
 * data, such as projectKey. `at` is NULL without memory.
 */
static struct str without_credentials(const struct request *request, struct str target,
				      int strictness)
{
	size_t mark = str_find(target, '?');
	struct str query = str_from_index(target, mark + 1);
	bool is_signed = strictness == EXACT ? has_signature(request, query)
					     : text_contains_nocase(query, STR("sig"));
	struct query_pair pair;
	struct buf rest;

	buf_init(&rest, target.len + 2);
	buf_printf(&rest, "%.*s?", STR_ARG(str_of(target.at, mark)));
	while (query_pair_next(&query, &pair)) {
		bool is_credential =
			name_is_account_credential(pair.name) &&
			(strictness == VARIANT || is_signed || name_is_secret(pair.name));

		if (!is_credential && !(is_signed && role_of(request, pair.name) == HEADER_IGNORED))
			buf_printf(&rest, "%.*s&", STR_ARG(pair.text));
	}
	return text_take(&rest, request->mem);
}

static int read_intent(const struct request *request, const struct intent_request *sent,
		       struct form *form, int strictness)
{
	return form->is_declared ? action_intent_of(request, *sent, &form->intents[strictness])
				 : intent_of(sent, &form->intents[strictness]);
}

/* Most requests have nothing that a variant leaves out, and are parsed once. */
static int read_form(const struct request *request, struct form *form)
{
	const struct exchange *exchange = request->owner;
	bool is_in_run = interception_of(exchange) != NULL;
	bool differs = is_in_run && request->input.caller.evidence.is_in_query;
	struct str target = is_in_run ? exchange->full_target : request->input.target;
	struct intent_request sent = request_as_sent(
		request, differs ? without_credentials(request, target, VARIANT) : target);

	sent.omitted = form->omitted;
	sent.out_was_trimmed = is_in_run ? &differs : NULL;
	if (!sent.target.at || read_intent(request, &sent, form, VARIANT) != 0)
		return FAIL_MEMORY;
	form->intents[EXACT] = form->intents[VARIANT];
	sent.target = target;
	sent.out_was_trimmed = NULL;
	return differs ? read_intent(request, &sent, form, EXACT) : 0;
}

/* It tells two intended writes apart, but its header is not compared. */
static void add_chosen_key(const struct request *request, struct hasher *hasher)
{
	struct str key = request_key_in_other_header(request);

	if (key.len && !key_is_uuid(key))
		hasher_add_part(hasher, key);
}

/* Anonymous clients share an account, and anyone can guess a request. Their addresses differ. */
static void add_serve_context(const struct request *request, int strictness, bool is_former,
			      struct hasher *hasher)
{
	struct header_check check = request->headers;

	check.digests = is_former ? check.former : check.digests;
	hasher_add_number(hasher, (uint64_t)request->input.caller.tenant);
	hasher_add_part(hasher, request->account);
	if (strictness == EXACT && request->input.job.run)
		add_chosen_key(request, hasher);
	if (strictness == EXACT && request->input.caller.evidence.is_anonymous &&
	    !is_private_to_job(request))
		hasher_add_part(hasher,
				headers_client_address(request->owner, request->policy.settings));
	header_digests_hash(&check, strictness == EXACT ? 0 : 1u << HEADER_UNKNOWN, hasher);
}

void request_digests_add_tenant(const struct request *request, struct hasher *hasher)
{
	static const struct settings_upstream plain; /* preserve_host would enter the tenant */
	const struct exchange *exchange = request->owner;
	struct caller caller = {0};

	if (exchange->adoption)
		tenant_identify(request->policy.settings, &plain, &exchange->request, &caller);
	else /* nothing else covers the Host header */
		caller.tenant = request->input.caller.tenant;
	hasher_add_number(hasher, (uint64_t)caller.tenant);
}

/* A host that the settings send to another server is another origin with each such server. */
void request_digests_add_host(const struct request *request, struct hasher *hasher)
{
	const struct interception *run = interception_of(request->owner);
	const struct destination *destination = run ? &run->destination : NULL;
	const struct settings_upstream *upstream = policy_upstream(&request->policy);

	if (!run) {
		hasher_add_part(hasher, upstream_first_url(upstream)->text);
		return;
	}
	hasher_add_number(hasher, destination->host.port);
	hasher_add_part(hasher, str_from(destination->host.name));
	hasher_add_part(hasher,
			destination_is_url(destination, upstream) ? STR("") : upstream->url.text);
}

static void add_run_context(const struct request *request, int strictness, struct hasher *hasher)
{
	const struct exchange *exchange = request->owner;
	uint64_t signer = request->input.caller.evidence.signer;
	bool is_remembered =
		request->input.tasks[TASK_OF_RUN].run || request_kind_matches_once(request);

	if (adoption_is_remote(exchange->adoption))
		hasher_add_part(hasher, request->account);
	request_digests_add_tenant(request, hasher);
	request_digests_add_host(request, hasher);
	if (task_exception_runs_again(request)) /* also if an earlier run was killed during it */
		hasher_add_number(hasher, (uint64_t)request->input.tasks[TASK_OF_RUN].run);
	if (strictness == VARIANT) {
		header_digests_hash(&request->headers,
				    1u << HEADER_UNKNOWN | 1u << HEADER_CREDENTIAL, hasher);
		return;
	}
	if (is_remembered)
		add_chosen_key(request, hasher);
	hasher_add_number(hasher, signer);
	hasher_add_part(hasher, signer ? STR("") : request->account);
	header_digests_hash(&request->headers, 0, hasher);
}

/* Everything but the method, target and body. */
static struct hash context_of(const struct request *request, int strictness, bool is_former)
{
	bool is_in_run = interception_of(request->owner) != NULL;
	struct hasher hasher = hasher_of(is_in_run ? STR("run") : STR("serve"));

	hasher_add_number(&hasher, (uint64_t)strictness);
	if (is_in_run)
		add_run_context(request, strictness, &hasher);
	else
		add_serve_context(request, strictness, is_former, &hasher);
	/* Another task's identical write is a new one. */
	if (is_private_to_job(request))
		hasher_add(&hasher, &request->input.job.task, HASH_SIZE);
	else if (request->input.tasks[TASK_OF_RUN].run && !policy_has_named_key(&request->policy) &&
		 request_kind_is_exact(request))
		hasher_add(&hasher, &request->input.tasks[TASK_OF_RUN].task, HASH_SIZE);
	return hasher_result(&hasher);
}

static struct hash digest_of(const struct request *request, const struct hash *context,
			     const struct form *form, int strictness)
{
	struct hasher hasher;

	hasher_init(&hasher);
	hasher_add(&hasher, context, HASH_SIZE);
	hasher_add(&hasher, &form->intents[strictness].target, HASH_SIZE);
	hasher_add(&hasher, &form->intents[strictness].content, HASH_SIZE);
	if (form->is_declared)
		action_intent_add_headers(request, &hasher);
	return hasher_result(&hasher);
}

/* Such as X-Routing-Key. */
static bool may_be_data_key(const struct request *request, struct str name)
{
	return role_of(request, name) == HEADER_CREDENTIAL && name_has_ending(name, "*key") &&
	       name_is_account_credential(name) && !name_is_secret(name) &&
	       !name_is_listed(name, &request->policy.settings->accounts.credential_headers);
}

/* A sum, because the order of headers does not count. */
static uint64_t data_keys_digest(const struct request *request)
{
	uint64_t sum = 0;

	for (size_t i = 0; i < request->input.field_count; i++) {
		const struct http_field *field = &request->input.fields[i];
		struct hasher hasher;

		if (!may_be_data_key(request, field->name))
			continue;
		hasher_init(&hasher);
		name_hash(&hasher, field->name);
		hasher_add_part(&hasher, field->value);
		sum += (uint64_t)hasher_end_number(&hasher);
	}
	return sum;
}

/* Taking data for a credential would replay another write's result. The opposite only holds it. */
int request_digests_of_task(const struct request *request, struct str field_key, struct hash *out)
{
	const struct exchange *exchange = request->owner;
	bool has_authorization = request_header(request, STR("Authorization")).len > 0;
	struct str target = exchange->full_target;
	struct intent_request sent = request_as_sent(
		request, has_authorization ? target : without_credentials(request, target, EXACT));
	struct form form = {.is_declared = selects_other_headers(request) ||
					   action_intent_uses_fields(request)};
	struct hasher hasher;
	struct hash context;

	sent.omitted = field_key;
	if (!sent.target.at || read_intent(request, &sent, &form, EXACT) != 0)
		return FAIL_MEMORY;
	hasher_init(&hasher);
	header_digests_hash(&request->headers, 1u << HEADER_CREDENTIAL, &hasher);
	hasher_add_number(&hasher, has_authorization ? data_keys_digest(request) : 0);
	hasher_end(&hasher, &context);
	*out = digest_of(request, &context, &form, EXACT);
	return 0;
}

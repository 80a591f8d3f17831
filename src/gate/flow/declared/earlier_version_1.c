/*
 * Looks a request up under version 1's keys, and decides who gets such a write's result.
 *
 * A key depended on the entrance and the mode that made it, so each form that it can have is tried.
 * It also keeps its answers: the key alone decides, whatever the other fields are.
 */
#include "gate/flow/declared/earlier.h"

#include "base/err.h"
#include "gate/caller/account.h"
#include "gate/caller/former_caller.h"
#include "gate/caller/principal.h"
#include "gate/caller/tenant.h"
#include "gate/flow/recognise.h"

#include <endian.h>

/* NULL without memory. */
static struct former_caller *former_of(struct request *request)
{
	const struct request_input *input = &request->input;
	bool is_tool = request->policy.transport != NULL;
	const struct http_request head = {
		.parts = input->parts,
		.host = input->sender.host,
		.fields = (struct http_field *)(is_tool ? input->sender.headers : input->fields),
		.field_count = is_tool ? input->sender.header_count : input->field_count};

	if (request->former)
		return request->former;
	request->former = former_caller_of(request->policy.settings, &head, request->mem);
	if (request->former) {
		/* The headers that name such an account were never a tenant's. */
		request->former->settings.accounts.from = request->policy.settings->accounts.from;
		tenant_identify(&request->former->settings, policy_upstream(&request->policy),
				&request->former->head, &request->former->caller);
		request->former->settings.accounts.from = SETTINGS_ACCOUNTS_CREDENTIAL;
	}
	return request->former;
}

static struct tenant_digests tenant_under(const struct request *request, struct text_list headers)
{
	struct settings settings = *request->policy.settings;

	settings.version = 1;
	settings.accounts.tenant_headers = headers;
	return tenant_digests_of(&settings, &request->former->head);
}

/* Lookups */

struct search {
	struct request *request;
	struct declared_write *write;
	const struct key_definition *old;
	struct str accounts[4];
	bool is_guard;
	int failure;
};

static void add(struct search *it, enum lookup_kind kind, const struct hash *key)
{
	if (earlier_add_lookup(it->request, it->write,
			       (struct declared_lookup){kind, *key, .is_guard = it->is_guard}) != 0)
		it->failure = FAIL_MEMORY;
}

static void add_plain(struct search *it, enum lookup_kind kind, const struct business_key *key,
		      struct str account)
{
	struct hash digests[2];

	if (business_key_hashes(key, account, digests) != 0)
		it->failure = FAIL_MEMORY;
	add(it, kind, &digests[0]);
	add(it, kind, &digests[1]);
}

static void find_plain(struct search *it, const struct named_request *subject)
{
	const struct settings *settings = it->request->policy.settings;
	struct business_key key = {.action = it->old->name, .realm = it->old->realm};
	uint64_t action = htole64((uint64_t)hash_to_int(key.action));
	char account[2 * HASH_SIZE + 1];
	struct str unused;

	for (; key.count < it->old->unique.count; key.count++) {
		const struct rule_part *part = &it->old->unique.by[key.count];
		int r = named_key_part(part, subject, it->request->mem, &unused,
				       &key.parts[key.count]);

		it->failure = r < 0 ? r : 0;
		if (r != 0)
			return;
		key.ignores_case[key.count] = part->ignores_case;
	}
	for (size_t i = 0; i < 4 && it->accounts[i].len; i++)
		add_plain(it, LOOKUP_PLAIN_KEY, &key, it->accounts[i]);
	for (size_t i = 0; i < settings->named.former_count; i++) {
		hex_write(settings->named.former[i].account.bytes, HASH_SIZE, account);
		if (settings->named.former[i].action == action &&
		    str_equal(it->request->account, STR(ACCOUNT_LOCAL)))
			add_plain(it, LOOKUP_FORMER_KEY, &key, str_of(account, 2 * HASH_SIZE));
	}
	key.is_global = true;
	add_plain(it, LOOKUP_PLAIN_KEY, &key, it->accounts[0]);
}

/* With and without the types and ignore_case of an action. */
static void add_named(struct search *it, struct named_request subject)
{
	for (int form = 0; form < 2; form++, subject.command = NULL, subject.is_plain = true) {
		for (size_t i = 0; i < 3; i++) {
			struct str unused;
			struct hash key;
			int r;

			subject.target.account = it->accounts[i];
			r = named_key_of(&it->old->unique, &subject, it->request->mem, &key,
					 &unused);
			if (r == 0)
				add(it, LOOKUP_NAMED_KEY, &key);
			else if (r < 0)
				it->failure = r;
		}
	}
}

static void find_named(struct search *it, struct named_request subject,
		       struct tenant_digests tenant)
{
	const struct request *request = it->request;
	const struct str servers[] = {request->input.named.target.server,
				      request->input.named.former_server};
	struct payload payload = *subject.payload;

	if (!it->old->name.len) /* a pattern counts the whole path */
		subject.route = NULL;
	subject.target.tenant = tenant.plain;
	for (size_t i = 0; i < 2; i++) {
		subject.target.server = servers[i];
		if (servers[i].len)
			add_named(it, subject);
	}
	subject.target.server = subject.target.tool.len ? request->policy.server : it->old->server;
	add_named(it, subject);
	if (policy_upstream(&request->policy)->preserve_host) { /* in a run, and on a listener */
		subject.target.tenant += (uint64_t)hash_to_int(request->input.sender.host);
		add_named(it, subject);
		subject.target.tenant = request->former->caller.evidence.tenant;
		add_named(it, subject);
	}
	if (!it->old->name.len)
		return;
	/* The proxy listener's wider key, without what the file did not declare. */
	payload.operations.text = it->old->name;
	subject.payload = &payload;
	subject.method = STR("guard");
	subject.target.tenant = tenant.plain - tenant.guessed;
	it->is_guard = true;
	add_named(it, subject);
	it->is_guard = false;
}

int version_1_add_lookups(struct request *request, struct declared_write *write,
			  const struct key_definition *old, struct named_request subject)
{
	const struct former_caller *former = former_of(request);
	struct search it = {request, write, old, {request->account, STR(""), STR(ACCOUNT_LOCAL)}};
	struct payload payload = write->payload;

	if (!former)
		return FAIL_MEMORY;
	it.accounts[1] = former->caller.account;
	it.accounts[3] = former->caller.evidence.legacy_account;
	payload.spells_numbers = false;
	subject.payload = &payload;
	if (old->format == KEY_FORMAT_PLAIN)
		find_plain(&it, &subject);
	/* The move may have added tenant headers to the list. */
	for (size_t i = 0; old->format == KEY_FORMAT_NAMED && i <= old->tenant_header_count; i++)
		find_named(&it, subject,
			   tenant_under(request, (struct text_list){old->tenant_headers,
								    old->tenant_header_count - i}));
	return it.failure;
}

/* Callers */

static bool has_tenant_of(const struct request *request, const struct store_operation *write)
{
	const struct tenant_digests undeclared = tenant_under(request, (struct text_list){0});

	return !write->tenant || write->tenant == request->input.caller.tenant ||
	       write->tenant == request->former->caller.tenant ||
	       write->tenant == (int64_t)((undeclared.plain + undeclared.secret) >> 1 | 1);
}

static bool is_in_account(const struct request *request, const struct store_operation *write)
{
	const struct caller *former = &request->former->caller;

	return str_equal(write->account, request->account) ||
	       str_equal(write->account, former->account);
}

/* An API key's account is never the renewal of a credential. */
static bool may_be_one_user(const struct request *request, const struct store_operation *write)
{
	struct hash unused;

	return former_account_read(write->account, &unused) &&
	       (str_equal(request->account, STR(ACCOUNT_LOCAL)) ||
		former_account_read(request->account, &unused));
}

/* Only a principal was stored. That of Basic authentication is its password. */
static bool may_name_other_user(const struct former_caller *former,
				const struct store_operation *write)
{
	const struct caller_evidence *evidence = &former->caller.evidence;

	return principal_request_user(&former->settings, &former->head) &&
	       (evidence->is_password ||
		write->origin.principal != origin_principal(&write->origin, &evidence->principal));
}

bool version_1_is_renewal(const struct request *request, const struct store_operation *write)
{
	return policy_upstream(&request->policy)->same_user && may_be_one_user(request, write) &&
	       !request->former->caller.evidence.is_anonymous &&
	       !may_name_other_user(request->former, write);
}

/* As in store/logic/keys/named_keys.c, where same_user stands for accounts.from: project. */
static enum sender_relation relate_attached(const struct request *request,
					    const struct declared_lookup *lookup,
					    bool has_same_headers)
{
	const struct former_caller *former = request->former;
	const struct store_operation *write = lookup->hit.record;
	int64_t user = request->input.named.user, credential = request->input.named.credential;

	if (!is_in_account(request, write) && !may_be_one_user(request, write))
		return SENDER_OTHER_ACCOUNT;
	if (!request->policy.transport) {
		user = principal_request_user(&former->settings, &former->head);
		credential = (int64_t)former->caller.evidence.signer;
	}
	if (user && user != lookup->first.user)
		return request->input.sender.destination ? SENDER_OTHER_DESTINATION
							 : SENDER_OTHER_USER;
	if (has_same_headers && (lookup->first.credential == (credential | 1) ||
				 (is_in_account(request, write) &&
				  lookup->first.credential == (hash_to_int(write->account) | 1))))
		return SENDER_SAME;
	/* A listener's client could name any task. */
	if (!is_in_account(request, write) && !str_equal(request->account, STR(ACCOUNT_LOCAL)))
		return version_1_is_renewal(request, write) ? SENDER_SAME : SENDER_OTHER_CREDENTIAL;
	return lookup->is_same_task || policy_upstream(&request->policy)->same_user
		       ? SENDER_SAME
		       : SENDER_OTHER_CREDENTIAL;
}

static enum sender_relation relate_plain(const struct request *request,
					 const struct declared_lookup *lookup)
{
	const struct store_operation *write = lookup->hit.record;

	if (is_in_account(request, write) || version_1_is_renewal(request, write))
		return SENDER_SAME;
	if (!may_be_one_user(request, write))
		return SENDER_OTHER_ACCOUNT;
	if (may_name_other_user(request->former, write))
		return SENDER_OTHER_USER;
	return lookup->is_same_task && str_equal(request->account, STR(ACCOUNT_LOCAL))
		       ? SENDER_SAME
		       : SENDER_OTHER_CREDENTIAL;
}

int version_1_compare(struct request *request, const struct declared_lookup *lookup,
		      struct declared_match *match)
{
	const struct store_operation *write = lookup->hit.record;
	bool is_by_client_key = lookup->kind < LOOKUP_PLAIN_KEY, differs;
	struct header_difference difference = {{HEADER_FACT, STR("")}, HEADER_CREDENTIAL};
	struct header_check check;

	if (!former_of(request) ||
	    former_caller_headers(request->former, request_header_subject(request), write->account,
				  request->mem, &check) != 0)
		return FAIL_MEMORY;
	differs = header_digests_differ(write->header_digests, &check,
					is_by_client_key ? HEADERS_FOR_RETRY : HEADERS_FOR_REUSE,
					&difference) ||
		  (header_digests_are_private(write->header_digests, &check) &&
		   !recognise_has_content_of(request, write));
	match->has_other_key = is_by_client_key && !recognise_has_content_of(request, write);
	match->sender.credential = difference.name;
	/* A run's named key is narrower than the plain one that it also stored, and decides. */
	if (lookup->is_attached && lookup->kind != LOOKUP_NAMED_KEY)
		match->has_other_key =
			lookup->kind == LOOKUP_FORMER_KEY || is_in_account(request, write);
	if (lookup->is_attached && lookup->kind == LOOKUP_NAMED_KEY &&
	    (difference.role != HEADER_TENANT || has_tenant_of(request, write)) &&
	    !lookup->is_guard) {
		match->sender.relation = relate_attached(request, lookup, !differs);
		return 0;
	}
	match->sender.relation = relate_plain(request, lookup);
	if (match->sender.relation != SENDER_SAME)
		return 0;
	if (differs && difference.role != HEADER_CREDENTIAL)
		differences_add(&match->sender.headers, difference.name.text);
	else if (differs || lookup->is_guard || !has_tenant_of(request, write))
		match->sender.relation = SENDER_OTHER_USER;
	return 0;
}

/* Idempotency keys */

int version_1_origin(struct request *request, struct hash *out)
{
	const struct former_caller *former = former_of(request);
	const struct caller_evidence *evidence = former ? &former->caller.evidence : NULL;
	struct hasher hasher;

	if (!former ||
	    request_unscoped_fingerprint(
		    request, evidence->is_in_query ? evidence->query : request->input.parts.query,
		    out) < 0)
		return FAIL_MEMORY;
	hasher_init(&hasher);
	hasher_add(&hasher, out, HASH_SIZE);
	hasher_add(&hasher, &(uint64_t){htobe64(evidence->tenant)}, sizeof(uint64_t));
	hasher_add_part(&hasher, request->token);
	hasher_end(&hasher, out);
	return 0;
}

int version_1_adapt_retry(struct request *request)
{
	const struct store_operation *write = &request->command.operation;
	struct header_request subject = request_header_subject(request);

	if (!former_of(request))
		return FAIL_MEMORY;
	if (write->tenant && has_tenant_of(request, write))
		request->input.caller.tenant = write->tenant;
	subject.flags =
		header_digests_flags(request->headers.digests) & ~(unsigned)HEADERS_SECTIONS;
	return former_caller_headers(request->former, subject, write->account, request->mem,
				     &request->headers);
}

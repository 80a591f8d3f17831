/* Adds the history of its business key to a claim (see key_history.h). */
#include "gate/flow/version_1/key_history.h"

#include "base/err.h"
#include "gate/caller/principal.h"
#include "gate/stored_v1/key_declaration.h"
#include "gate/view/search_terms.h"

#include <endian.h>

static bool is_of_run(const struct request *request)
{
	return request->input.run.len &&
	       (!request->input.job.run || request->input.named.is_attached);
}

static int add_declarations(struct request *request, struct store_claim *claim)
{
	const struct policy *policy = &request->policy;
	struct key_declaration it = {.action = policy->action,
				     .upstream =
					     policy->transport ? NULL : policy_upstream(policy)};
	int64_t terms[2];
	size_t count = 0;

	if (it.action && it.action->unique.count)
		terms[count++] = key_declaration_term(&it);
	for (size_t i = 0; i < policy->settings->named.count; i++) {
		it.pattern = &policy->settings->named.patterns[i];
		if (&it.pattern->unique == policy->named_by)
			terms[count++] = key_declaration_term(&it);
	}
	return search_terms_add(claim, terms, count, request->mem);
}

/* A search cannot recompute a named key, nor that of a run whose file is no longer loaded. */
static int add_terms(struct request *request, struct store_claim *claim)
{
	const struct action *action = request->policy.action;
	struct key_terms own = request->named ? *request->key_terms : (struct key_terms){0};
	struct business_key key = {0};

	if (!request->named && action &&
	    business_key_of(action, request->reading->path, request->reading->command, request->mem,
			    &key) != 0)
		return FAIL_MEMORY;
	if (key.count)
		search_key_add(request->worker->gate->vault, action, &action->unique, key.parts,
			       &own);
	if (search_terms_add(claim, own.terms, own.count, request->mem) != 0)
		return FAIL_MEMORY;
	return is_of_run(request) ? add_declarations(request, claim) : 0;
}

static int add_former_keys(struct request *request, struct store_former *former)
{
	const struct settings *settings = request->policy.settings;
	uint64_t action = htole64((uint64_t)hash_to_int(request->policy.action->name));
	struct business_key key;
	int r = business_key_of(request->policy.action, request->reading->path,
				request->reading->command, request->mem, &key);

	former->keys =
		arena_alloc(request->mem, 2 * settings->named.former_count * sizeof(struct hash));
	if (r != 0 || !former->keys)
		return FAIL_MEMORY;
	key.is_global = false; /* the claim's own hash finds those */
	for (size_t i = 0; r == 0 && key.count && i < settings->named.former_count; i++) {
		struct hash *pair = &former->keys[former->count];
		char account[2 * HASH_SIZE + 1];

		if (settings->named.former[i].action != action)
			continue;
		hex_write(settings->named.former[i].account.bytes, HASH_SIZE, account);
		r = business_key_hashes(&key, str_of(account, sizeof(account) - 1), pair);
		former->count += hash_equal(&pair[0], &pair[1]) ? 1 : 2;
	}
	return r;
}

static int add_former(struct request *request)
{
	struct store_former *former = arena_zalloc(request->mem, sizeof(*former));
	struct str authorization = request_header(request, STR("Authorization"));
	int64_t user = request->named->caller.user;

	if (!former)
		return FAIL_MEMORY;
	request->named->former = former;
	former->is_in_task = request->input.tasks[TASK_OF_RUN].run != 0;
	/* The principal of Basic authentication is its password, which two users may share. */
	if (user && !str_starts_with_nocase(authorization, STR("Basic")) &&
	    user == (int64_t)principal_user(authorization))
		former->subject = request->input.caller.evidence.principal;
	return request->policy.settings->named.former_count ? add_former_keys(request, former) : 0;
}

int key_history_add(struct request *request, struct store_claim *claim)
{
	const struct policy *policy = &request->policy;
	const struct store_named *named = request->named;
	int r;

	if (!request->rules.has_unique || request->declared || (!named && !request->input.run.len))
		return 0;
	r = add_terms(request, claim);
	if (r != 0 || !is_of_run(request) || !named || !named->is_attached || named->former ||
	    !policy->action || !policy->action->unique.count ||
	    policy->settings->accounts.from != SETTINGS_ACCOUNTS_CREDENTIAL)
		return r;
	return add_former(request);
}

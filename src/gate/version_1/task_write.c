/* The HTTP face's part of a task (see task_write.h). */
#include "gate/version_1/task_write.h"

#include "base/err.h"
#include "config/profiles.h"
#include "core/graphql_mutation.h"
#include "core/path.h"
#include "core/rules/template.h"
#include "core/version_1/sign_in.h"
#include "gate/caller/carriers.h"
#include "gate/caller/header_check.h"
#include "gate/caller/names.h"
#include "gate/caller/principal.h"
#include "gate/caller/random_key.h"
#include "gate/flow/version_1/delivery.h"
#include "gate/flow/version_1/task.h"
#include "gate/flow/version_1/task_scan.h"
#include "gate/interception.h"
#include "gate/reads.h"
#include "gate/upstream/default_reference.h"
#include "gate/version_1/keyless.h"
#include "gate/version_1/request_digests.h"
#include "gate/version_1/request_key.h"
#include "gate/version_1/request_kind.h"
#include "gate/version_1/task_exception.h"

enum { ASSET_MEMORY_PART = 5 };

/* `at` is NULL without memory. */
static struct str path_of(struct request *request)
{
	const struct exchange *exchange = request->owner;
	struct str path = str_of(exchange->full_target.at, str_find(exchange->full_target, '?'));
	struct fingerprint_error unused;

	if (path_normalise_unrouted(path, request->mem, &path, &unused) < 0)
		return str_of(NULL, 0);
	if (path.len > 1 && path.at[path.len - 1] == '/')
		path.len--;
	return path;
}

/* NULL if it has none, or its document cannot be read. */
static const struct graphql_mutation *mutations_of(const struct request *request, struct arena *mem)
{
	const struct exchange *exchange = request->owner;
	const struct routed_request routed = {.head = &exchange->request,
					      .body = request->input.body,
					      .has_body = true,
					      .is_collected = true};
	const struct json_value *body = reads_graphql_body(request->policy.settings, &routed, mem);
	struct graphql_mutation *first = NULL;

	if (!body || body->type != JSON_OBJECT || graphql_list_mutations(body, mem, &first) != 0)
		return NULL;
	return first;
}

/* A document that cannot be read adds no name, which only widens its route. */
static void add_mutations(const struct request *request, struct store_task *task,
			  struct hasher *hasher)
{
	const struct action *action = request->policy.action;
	const struct graphql_mutation *mutation;
	struct arena mem;

	if (action && action->mutation.len) {
		hasher_add_part(hasher, action->mutation);
		return;
	}
	arena_init(&mem, request->policy.settings->limits.request_memory);
	mutation = mutations_of(request, &mem);
	task->may_sign_in |= mutation != NULL;
	for (; mutation; mutation = mutation->next) {
		hasher_add_part(hasher, mutation->name);
		task->may_sign_in &= sign_in_is_name(mutation->name);
	}
	arena_fini(&mem);
}

static struct hash route_of(const struct request *request, struct store_task *task)
{
	struct hasher hasher;
	struct hash route;

	hasher_init(&hasher);
	request_digests_add_tenant(request, &hasher);
	header_digests_hash(&request->headers, ~(1u << HEADER_TENANT | 1u << HEADER_OPERATION),
			    &hasher);
	hasher_add(&hasher, &task->host, HASH_SIZE);
	hasher_add_part(&hasher, request->input.method);
	hasher_add_part(&hasher, task->path);
	add_mutations(request, task, &hasher);
	hasher_end(&hasher, &route);
	return route;
}

static int64_t target_of(const struct request *request)
{
	const struct action *action = request->policy.action;
	struct str name = profile_target(policy_upstream(&request->policy)->profile, action);
	struct str value = {0};

	if (name.len)
		(void)template_fill(arena_printf(request->mem, "?{%.*s}", STR_ARG(name)), action,
				    request->reading->path, STR(""), request->reading->command,
				    request->mem, &value);
	return value.len ? hash_to_int(value) : 0;
}

/* Is it a POST or PATCH in a run's task that only a profile can make idempotent? */
static bool may_be_profile_edit(const struct policy *policy, struct exchange *exchange)
{
	const struct interception *run = interception_of(exchange);

	return (exchange->job.task.len || (run && run->task_run.run)) && !policy->action &&
	       name_is_among(exchange->request.method, "POST PATCH") &&
	       policy_upstream(policy)->profile.len && !request_kind_matches_idempotent(exchange);
}

static bool is_asset_path(struct str path)
{
	return str_contains(path, STR("/releases/")) && str_ends_with(path, STR("/assets"));
}

/* The upstream refuses a second merge or asset, so a restart needs the first response. */
static bool is_replayed_edit(const struct request *request)
{
	struct exchange *exchange = request->owner;
	struct str path = exchange->request.parts.path;
	const struct graphql_mutation *mutation;
	struct arena mem;
	bool is_merge;

	if (!request->input.repeat.match || !may_be_profile_edit(&request->policy, exchange))
		return false;
	if (is_asset_path(path) || task_exception_is_final_edit(request->input.method, path))
		return true;
	arena_init(&mem, request->policy.settings->limits.request_memory);
	mutation = mutations_of(request, &mem);
	is_merge =
		mutation && !mutation->next && str_equal(mutation->name, STR("mergePullRequest"));
	arena_fini(&mem);
	return is_merge;
}

/*
 * Being refused for memory would be worse than not being remembered. So such bodies get a part of
 * the budget, and each is charged once more in advance, for the uploads that start beside it.
 */
void task_write_admit_asset(struct memory_budget *budget, const struct policy *policy,
			    struct exchange *exchange)
{
	const struct http_request *http = &exchange->request;
	struct memory_stats memory;
	struct media_type type;

	if (http->framing != HTTP_LENGTH || http->length <= policy->max_body ||
	    http->length > policy->settings->limits.max_arguments ||
	    !may_be_profile_edit(policy, exchange) || !is_asset_path(http->parts.path) ||
	    !reads_media_type(http, &type) || media_type_kind(&type) != BODY_OPAQUE)
		return;
	memory = memory_read(budget);
	if (memory.used + http->length > memory.limit / ASSET_MEMORY_PART)
		return;
	memory_track(budget, &exchange->mem, 0);
	memory_add(&exchange->mem, http->length);
	exchange->is_large_asset = true;
}

static bool names_sign_in(const struct request *request, struct str path)
{
	const struct exchange *exchange = request->owner;

	return sign_in_is_request(path, exchange->request.parts.query, request->input.body,
				  request->mem) ||
	       sign_in_is_name(request_header(request, STR("X-Amz-Target")));
}

/* The upstream's credential, also where an API key of the gateway gives the account. */
static int read_credential(const struct request *request, struct store_task *task)
{
	const struct exchange *exchange = request->owner;
	struct caller caller = request->input.caller;
	struct hasher hasher;

	if (request->policy.settings->accounts.from != SETTINGS_ACCOUNTS_CREDENTIAL &&
	    carriers_identify(request->policy.settings, request->owner, &caller) != 0)
		return FAIL_MEMORY;
	hasher_init(&hasher);
	hasher_add_number(&hasher, caller.evidence.signer);
	hasher_add_part(&hasher, caller.evidence.signer ? STR("") : caller.account);
	header_digests_hash(&request->headers, ~(1u << HEADER_CREDENTIAL), &hasher);
	task->credential = hasher_end_number(&hasher) & INT64_MAX;
	task->user = principal_exchange_user(request->policy.settings, exchange);
	return 0;
}

/* Only a --guard pattern holds a write that has a new signature, or a key that an SDK drew. */
static void read_key(const struct request *request, struct store_task *task)
{
	bool is_drawn = keyless_is_drawn(request, request->token);
	bool is_chosen = !is_drawn && !str_starts_with(request->token, STR(KEYLESS_KEY_PREFIX));
	bool counts_drawn = task->runs[TASK_OF_RUN].is_exact && !task->runs[TASK_OF_CALL].run;
	struct str key = request_key_unscoped(request, request->token);
	struct str other = request_key_in_other_header(request);

	if (!is_chosen && other.len && (!key_is_uuid(other) || (counts_drawn && !is_drawn))) {
		key = other;
		is_chosen = !key_is_uuid(key);
		task->key = hash_to_int(key);
		task->is_key_in_other_header = true;
	} else if (is_chosen || (is_drawn && counts_drawn)) {
		task->key = hash_to_int(request->token);
	}
	task->is_key_random = key_is_uuid(key);
	if (task->key && task->is_key_random && !key_is_automatic(key))
		task->key_place = key.at == other.at ? KEY_IN_OTHER_HEADER : KEY_IN_HEADER;
	task->is_key_hex = task->key && key_is_hex(key);
	task->is_guarded = !is_chosen && (request_kind_matches_guard(request) ||
					  (request_kind_of(request) == REPEAT_GUARDED &&
					   !is_drawn && !request->input.caller.evidence.signer));
}

/* A random key in a field is treated like one in the header, and so is no part of the content. */
static int read_content(const struct request *request, struct store_task *task)
{
	struct str key = task->is_final_edit ? STR("") : request_key_in_field(request);
	int r = request_digests_of_task(request, STR(""), &task->content);

	if (r != 0 || !key.len)
		return r;
	task->keyed_content = task->content;
	if (!task->key) {
		task->key = hash_to_int(key);
		task->is_key_random = true;
		task->key_place = KEY_IN_FIELD;
		task->is_guarded = request_kind_matches_once(request);
	}
	return request_digests_of_task(request, key, &task->content);
}

static int describe(struct request *request, struct store_task *task)
{
	struct hasher hasher;

	hasher_init(&hasher);
	request_digests_add_host(request, &hasher);
	hasher_end(&hasher, &task->host);
	task->path = path_of(request);
	if (!task->path.at)
		return FAIL_MEMORY;
	if (!task->may_create)
		return 0;
	task->is_declared = request->policy.action || request->policy.is_named ||
			    request_kind_pattern(request->owner) == PATTERN_GUARD;
	task->guesses_reference =
		request->policy.action && default_reference_applies(&request->policy);
	task->is_named = request->policy.is_named || request_kind_matches_guard(request) ||
			 request_kind_of(request) == REPEAT_GUARDED;
	task->may_sign_in = names_sign_in(request, task->path);
	task->is_read = !task->is_declared &&
			!str_starts_with(request->token, STR(KEYLESS_KEY_PREFIX)) &&
			request_kind_is_read(request);
	task->route = route_of(request, task);
	task->may_sign_in &= !request_kind_matches_once(request);
	task->target = target_of(request);
	if (task->is_final_edit) /* an asset is deleted on another host */
		task->host = (struct hash){0};
	read_key(request, task);
	return read_credential(request, task) == 0 ? read_content(request, task) : FAIL_MEMORY;
}

/* The digests of headers have their data directory's key, which another machine lacks. */
static int prepare_scan(struct request *request, struct store_task task)
{
	struct task_scans *scans = interception_of(request->owner)->scans;
	const struct action *action = request->policy.action;
	const struct header_check keyed = request->headers;
	const struct header_request unkeyed = {.settings = request->policy.settings,
					       .caller = &request->input.caller,
					       .fields = request->input.fields,
					       .field_count = request->input.field_count,
					       .target = request->input.target};
	int r;

	if (!scans || !task.may_create || !action || !action->probe.scan.is_declared)
		return 0;
	r = header_check_make(&unkeyed, request->mem, &request->headers);
	if (r == 0)
		r = describe(request, &task);
	request->headers = keyed;
	return r == 0 ? task_scan_prepare(request, scans, &task) : r;
}

/* A new token is a new account with an empty task, which must not send the write again. */
static void make_exclusive(const struct request *request, struct store_task *task)
{
	struct hasher hasher = hasher_of(request->input.task);

	if (request->named) {
		hasher_add(&hasher, &request->input.named.unscoped_key, HASH_SIZE);
	} else {
		hasher_add(&hasher, &task->route, HASH_SIZE);
		hasher_add(&hasher, &task->content, HASH_SIZE);
	}
	task->exclusive.write = hasher_result(&hasher);
	task->exclusive.credential = task->credential | 1;
	request_digests_group(request->owner, &task->exclusive.write);

	/* The account does not cover a second credential, such as a cookie. */
	hasher_init(&hasher);
	hasher_add(&hasher, &task->content, HASH_SIZE);
	hasher_add_number(&hasher, (uint64_t)task->credential);
	task->content = hasher_result(&hasher);
}

/* A listener has many users, so the account alone says who gets a result. Nothing is guessed. */
static void describe_on_listener(const struct request *request, struct store_task *task)
{
	if (request->policy.settings->accounts.from == SETTINGS_ACCOUNTS_CREDENTIAL)
		make_exclusive(request, task);
	task->credential = 0;
	task->keyed_content = (struct hash){0};
	task->is_only_exact = true;
	request_digests_group(request->owner, &task->content);
}

int task_write_before_claim(struct request *request)
{
	struct exchange *exchange = request->owner;
	bool is_delete = str_equal(request->input.method, STR("DELETE")), may_create;
	struct store_task *task;

	/* The other run's credential may have expired, and its write may need to be reconciled. */
	if (request->input.repeat.task_use == TASK_JOINS && !request->has_waited)
		request->command.caller.credentials = carriers_of(
			request->policy.settings, policy_upstream(&request->policy), exchange);
	/* An inbox event is known by its ID, and has no digests of its headers. */
	if (!request_has_task(request) || request->input.repeat.task ||
	    policy_is_inbox(&request->policy))
		return 0;
	may_create = request_kind_of(request) != REPEAT_IDEMPOTENT;
	if (may_create ? task_exception_runs_again(request)
		       : !is_delete && !is_replayed_edit(request))
		return 0;
	task = request_task_new(request);
	if (!task)
		return FAIL_MEMORY;
	task->is_final_edit = !may_create && !is_delete;
	task->may_create = may_create || task->is_final_edit;
	task->is_delete = is_delete;
	task->query = exchange->request.parts.query;
	task->body = request->input.body;
	request->input.observes_repeats |= exchange->keyless && exchange->keyless->observes;
	if (describe(request, task) != 0)
		return FAIL_MEMORY;
	if (!exchange->adoption && task->may_create)
		describe_on_listener(request, task);
	task->has_unread_route = adoption_is_remote(exchange->adoption);
	return request->input.job.run ? 0 : prepare_scan(request, *task);
}

const struct store_task *task_write_of_recorded(struct request *request)
{
	bool is_noted =
		request_has_task(request) && name_is_among(request->input.method, "DELETE PATCH");
	struct store_task *task = is_noted ? request_task_new(request) : NULL;

	if (!task)
		return NULL;
	task->is_delete = str_equal(request->input.method, STR("DELETE"));
	task->query = request->input.parts.query;
	task->body = task->is_delete ? request->input.body : STR("");
	return describe(request, task) == 0 ? task : NULL;
}

void task_write_before_step(struct request *request)
{
	const struct store_task *task = request->input.repeat.task;
	const struct request_result *result = &request->result;
	const struct store_receipt receipt = {.task = task, .is_task_only = true};

	if (request->step == STEP_ANSWER && task && task->key && !request->input.keyless &&
	    result->has_operation && !result->problem.problem && !request->is_gone &&
	    (result->state == STATE_COMPLETED || (result->status == 202 && !result->is_report)))
		delivery_store(request->worker, &receipt, &result->id);
}

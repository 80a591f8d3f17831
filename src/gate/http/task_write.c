/* The HTTP face's part of a task (see task_write.h). */
#include "gate/http/task_write.h"

#include "base/err.h"
#include "core/graphql_mutation.h"
#include "core/path.h"
#include "gate/caller/carriers.h"
#include "gate/caller/names.h"
#include "gate/caller/random_key.h"
#include "gate/flow/delivery.h"
#include "gate/flow/task.h"
#include "gate/http/keyless.h"
#include "gate/http/request_digests.h"
#include "gate/http/request_kind.h"
#include "gate/interception.h"
#include "gate/reads.h"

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

/* A document that cannot be read adds no name, which only widens its route. */
static void add_mutations(const struct request *request, struct hasher *hasher)
{
	const struct exchange *exchange = request->owner;
	const struct routed_request routed = {.head = &exchange->request,
					      .body = request->input.body,
					      .has_body = true,
					      .is_collected = true};
	const struct action *action = request->policy.action;
	struct graphql_mutation *mutation = NULL;
	const struct json_value *body;
	struct arena mem;

	if (action && action->mutation.len) {
		hasher_add_part(hasher, action->mutation);
		return;
	}
	arena_init(&mem, request->policy.settings->limits.request_memory);
	body = reads_graphql_body(request->policy.settings, &routed, &mem);
	if (body && body->type == JSON_OBJECT &&
	    graphql_list_mutations(body, &mem, &mutation) == 0) {
		for (; mutation; mutation = mutation->next)
			hasher_add_part(hasher, mutation->name);
	}
	arena_fini(&mem);
}

static struct hash route_of(const struct request *request, const struct store_task *task)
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
	add_mutations(request, &hasher);
	hasher_end(&hasher, &route);
	return route;
}

static int64_t chosen_key(const struct request *request)
{
	if (str_starts_with(request->token, STR(KEYLESS_KEY_PREFIX)) ||
	    key_is_automatic(request->token))
		return 0;
	return hash_to_int(request->token);
}

/* Only a --guard pattern holds a write that has a new signature, or a key that an SDK drew. */
static bool is_guarded(const struct request *request)
{
	return request_kind_matches_guard(request) ||
	       (request_kind_of(request) == REPEAT_GUARDED && !key_is_automatic(request->token) &&
		!request->input.caller.evidence.signer);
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
	task->is_declared = request->policy.action || request_kind_matches_guard(request);
	task->route = route_of(request, task);
	task->key = chosen_key(request);
	task->is_guarded = !task->key && is_guarded(request);
	return request_digests_of_task(request, &task->content);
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
	if (!request_has_task(request) || request->input.repeat.task)
		return 0;
	may_create = request_kind_of(request) != REPEAT_IDEMPOTENT;
	if (!may_create && !is_delete)
		return 0;
	task = request_task_new(request);
	if (!task)
		return FAIL_MEMORY;
	task->may_create = may_create;
	task->is_delete = is_delete;
	request->input.observes_repeats |= interception_of(exchange)->keyless->observes;
	return describe(request, task);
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

/* What a run adds to a write's claim: its host, its server and the lost writes on its route. */
#include "gate/http/version_1/intercepted_claim.h"

#include "base/err.h"
#include "gate/flow/version_1/task.h"
#include "gate/version_1/keyless.h"
#include "gate/version_1/recent_writes.h"
#include "gate/version_1/request_kind.h"

enum { LOST_MAX = 2 * RECENT_WRITES_MAX }; /* the ring's, and as many that are still in flight */

/* The upstream or the action already stands for the host of its URL, but not for an alias. */
void intercepted_identify(struct request *request)
{
	const struct interception *interception = interception_of(request->owner);
	struct caller *caller = &request->input.caller;
	uint64_t digest;

	if (!interception)
		return;
	request_task_scope(request, interception->task, &request->input.tasks[TASK_OF_RUN]);
	if (destination_is_url(&interception->destination, policy_upstream(&request->policy)))
		return;
	digest = (uint64_t)hash_to_int(str_from(interception->destination.host.name));
	caller->evidence.tenant += digest;
	caller->tenant = (int64_t)(((uint64_t)caller->tenant ^ digest >> 1) | 1);
}

/* Another API key may be another account, and another project may send the host elsewhere. */
static int64_t route_digest(const struct request *request, struct str server)
{
	const struct exchange *exchange = request->owner;
	struct str target = exchange->full_target;
	struct hasher hasher = hasher_of(interception_of(exchange)->key);

	hasher_add_part(&hasher, interception_of(exchange)->keyless->host);
	hasher_add_part(&hasher, server);
	if (exchange->job.task.len) /* earlier releases have stored this digest without it */
		hasher_add_part(&hasher, exchange->job.task);
	hasher_add_part(&hasher, exchange->request.method);
	hasher_add_part(&hasher, str_of(target.at, str_find(target, '?')));
	return hasher_end_number(&hasher);
}

/* Runs share one user, so a lost write's key and request are its retry under any credential. */
static int add_lost(struct request *request, struct str server, bool has_key)
{
	const struct interception *interception = interception_of(request->owner);
	struct store_one_user *user = &request->command.claim.one_user;
	struct recent_write like = {.run = hash_to_int(interception->run)};
	struct operation_id lost[LOST_MAX], *copy;
	bool is_first_claim = !request->input.route;
	size_t count;

	if (is_first_claim)
		request->input.route = route_digest(request, server);
	like.digest = request->input.route;
	count = recent_find_lost(interception->recent, &like, env_wall_ms(request->loop->env),
				 LOST_MAX, lost);
	/* An operator may have found that one did not happen. Then this write is no duplicate. */
	for (size_t i = count; is_first_claim && interception->check_lost && i > 0; i--)
		interception->check_lost(interception, &lost[i - 1]);
	request->repeat.of_key = (struct repeat_decision){0};
	if (!has_key || interception->adoption.is_remote ||
	    request_kind_of(request) == REPEAT_IDEMPOTENT)
		return 0;
	user->decision = &request->repeat.of_key;
	user->observes = interception->keyless->observes;
	if (!count)
		return 0;
	copy = arena_alloc(request->mem, count * sizeof(*copy));
	if (!copy)
		return FAIL_MEMORY;
	user->lost = memcpy(copy, lost, count * sizeof(*copy));
	user->lost_count = count;
	return 0;
}

/* An upstream may be declared between a write and its retry, so its name must not count. */
int intercepted_before_claim(struct request *request)
{
	const struct interception *interception = interception_of(request->owner);
	const struct settings_upstream *upstream = policy_upstream(&request->policy);
	struct host server;
	char text[HOST_TEXT_SIZE];
	struct hasher hasher;
	struct str name;

	if (!interception)
		return 0;
	server = host_of_url(&upstream->url);
	name = str_from(host_write(&server, 0, text));
	if (str_starts_with(request->token, STR(KEYLESS_KEY_PREFIX)))
		return add_lost(request, name, false);
	hasher = hasher_of(name);
	if (!destination_is_url(&interception->destination, upstream))
		hasher_add_part(&hasher, upstream->url.base_path);
	request->command.claim.repeat.server = hasher_end_number(&hasher);
	return add_lost(request, name, true);
}

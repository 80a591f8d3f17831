/* Ties a protected request to its run and its host (see intercepted.h). */
#include "gate/http/intercepted.h"

#include "gate/caller/names.h"
#include "gate/flow/request.h"
#include "gate/http/keyless.h"
#include "gate/interception.h"

void intercepted_begin(struct request *request)
{
	const struct interception *interception = interception_of(request->owner);

	if (!interception)
		return;
	request->input.run = interception->run;
	request->input.client = interception->client;
	atomic_fetch_add(&interception->counters->writes, 1);
}

/* The upstream or the action already stands for the host of its URL, but not for an alias. */
void intercepted_identify(struct request *request)
{
	const struct interception *interception = interception_of(request->owner);
	struct caller *caller = &request->input.caller;
	struct hasher hasher;
	uint64_t digest;

	if (!interception ||
	    destination_is_url(&interception->destination, policy_upstream(&request->policy)))
		return;
	hasher_init(&hasher);
	hasher_add_part(&hasher, str_from(interception->destination.host.name));
	digest = (uint64_t)hasher_end_number(&hasher);
	caller->evidence.tenant += digest;
	caller->tenant = (int64_t)(((uint64_t)caller->tenant ^ digest >> 1) | 1);
}

static void count_repeat(const struct request *request, struct run_counters *counters)
{
	struct keyless_repeat repeat;

	if (!keyless_find_repeat(request, &repeat))
		return;
	if (repeat.is_observed)
		atomic_fetch_add(&counters->observed, 1);
	else if (repeat.result != KEYLESS_REPLAYED)
		atomic_fetch_add(&counters->stopped, 1);
}

void intercepted_before_step(struct request *request)
{
	const struct interception *interception = interception_of(request->owner);

	if (!interception || request->step != STEP_ANSWER)
		return;
	if (request->result.has_operation && request->result.state == STATE_AWAITING_APPROVAL)
		atomic_fetch_add(&interception->counters->unapproved, 1);
	else if (request->result.problem.problem)
		atomic_fetch_add(&interception->counters->failed, 1);
	else if (request->result.is_replay)
		atomic_fetch_add(&interception->counters->replayed, 1);
	count_repeat(request, interception->counters);
	atomic_fetch_add(&interception->counters->answered, 1);
}

/* How long a profile's unknown write is probed before a model's retry may be sent. Pure. */
#include "gate/next/next_action.h"

#include "base/env.h"

#include <sys/param.h>

/* How long an API may take to commit a write that it has answered with an error. */
enum { LATE_COMMIT_MS = 60 * 1000 };

/* Each retry restarts `settle` under rejects_repeat, so there the first send counts. */
int64_t next_doubt_counts_ms(const struct next_facts *facts)
{
	const struct store_operation *write = facts->operation;
	const struct action *action = facts->policy.action;
	int64_t settled_ms = next_settled_ms(facts);

	if (!action || !action->is_implicit || !write->has_hold)
		return settled_ms;
	return MAX(settled_ms, time_add(action->rejects_repeat ? write->sent_ms : write->updated_ms,
					facts->gained_ms + LATE_COMMIT_MS));
}

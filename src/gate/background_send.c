/* The times and obstacles of `finish` (see background_send.h). */
#include "gate/background_send.h"

#include "base/env.h"
#include "core/rules/recovery_record.h"

static bool has_search(const struct store_operation *write)
{
	return recovery_record_read(write->probe).question.len > 0;
}

int64_t finish_deadline_ms(const struct action *action, const struct store_operation *write)
{
	return record_is_finishing(write) && action && action->finish_ms
		       ? time_add(write->sent_ms, action->finish_ms)
		       : 0;
}

const char *finish_obstacle(const struct action *action, const struct store_operation *write,
			    int64_t now_ms)
{
	if (!action || !action->finish_ms)
		return "its action no longer has `finish`";
	if (write->was_restored)
		return "the store was restored from a backup";
	if (write->was_released)
		return "an operator released its lock";
	if (now_ms >= finish_deadline_ms(action, write) || write->has_lapsed_key)
		return "its deadline has passed";
	if (record_is_unconfirmed(write))
		return "the upstream took the request, so no probe can prove it absent";
	return has_search(write) ? NULL : "the request lacks a value or marker for the probe";
}

/* An attempt that certainly did not execute leaves nothing to wait for. */
int64_t background_settle_ms(const struct action *action, const struct store_operation *write)
{
	return action && !write->is_proven_absent ? action->probe.settle_ms : 0;
}

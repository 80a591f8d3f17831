/* Decides whether the gateway sends a write by itself (see background_send.h). */
#include "gate/background_send.h"

#include "base/env.h"
#include "core/rules/recovery_record.h"

static bool has_search(const struct store_operation *write)
{
	return recovery_record_read(write->probe).question.len > 0;
}

/* A resend that is in flight may still succeed, whatever the time. */
static bool will_finish(const struct action *action, const struct store_operation *write,
			int64_t now_ms)
{
	return !finish_obstacle(action, write, now_ms) &&
	       (write->state == STATE_RUNNING ||
		time_add(write->updated_ms, background_settle_ms(action, write)) <
			finish_deadline_ms(action, write));
}

static bool will_dispatch_again(const struct action *action, const struct store_operation *write)
{
	const struct rule_downstream_key *key = &action->downstream_key;

	if (!write->due_ms || write->due_ms == INT64_MAX || write->has_lapsed_key ||
	    write->job.accepted_ms)
		return false;
	if ((key->header.len || key->field.len) && !key->is_retry_only)
		return true;
	return action_can_prove_absence(action) && has_search(write) && !write->was_released &&
	       !record_is_unconfirmed(write);
}

bool background_will_send(const struct action *action, const struct store_operation *write,
			  int64_t now_ms)
{
	if (record_is_finishing(write))
		return will_finish(action, write, now_ms);
	if (!write->is_version_2 || !write->is_dispatched)
		return false;
	return write->state == STATE_QUEUED ||
	       (write->state == STATE_UNKNOWN && action && !write->has_finish &&
		will_dispatch_again(action, write));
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

/* The members of an operation's JSON that say who acts next (see pending_json.h). */
#include "gate/view/pending_json.h"

#include "gate/next/next_action.h"
#include "store/blocking.h"

/* Why an unknown operation needs no operator; or NULL. */
static const char *unblocked_by(const struct store_operation *operation,
				const struct action *action)
{
	if (!operation->blocks_nothing)
		return record_is_left_to_client(operation, action) ? "tool_error" : NULL;
	if (record_is_superseded(operation))
		return "later_success";
	switch (blocking_of(operation).kind) {
	case BLOCKING_IDEMPOTENT:
		return "idempotent";
	case BLOCKING_REPEATED:
		return "repeated";
	default:
		return "repeat_window";
	}
}

static bool is_or_was_the_gateways(const struct store_operation *operation)
{
	return operation->is_version_2 &&
	       (operation->state == STATE_QUEUED || operation->state == STATE_UNKNOWN) &&
	       (operation->is_dispatched || operation->is_suspended || operation->is_stopped);
}

void sending_members_json(struct json_writer *json, const struct store_operation *operation,
			  const struct action *action)
{
	int64_t deadline_ms = finish_deadline_ms(action, operation);

	if (operation->is_unfinished) {
		json_name(json, "unfinished");
		json_boolean(json, true);
	}
	if (deadline_ms)
		json_put_time(json, "finish_by", deadline_ms);
	if (record_is_finishing(operation) || is_or_was_the_gateways(operation) ||
	    (operation->will_send && operation->is_version_2)) {
		json_name(json, "will_send");
		json_boolean(json, operation->will_send);
	}
}

void blocking_members_json(struct json_writer *json, const struct store_operation *operation,
			   const struct action *action)
{
	int64_t end_ms = blocking_end_ms(operation);

	if (operation->state != STATE_UNKNOWN)
		return;
	json_name(json, "needs_operator");
	json_boolean(json, !unblocked_by(operation, action) &&
				   (!record_is_finishing(operation) || operation->obstacle));
	json_name(json, "blocks_until");
	if (end_ms == INT64_MAX)
		json_null(json);
	else
		json_time(json, end_ms);
	json_name(json, "unblocked_by");
	json_text(json, unblocked_by(operation, action));
}

/* The admin API's verbs that end it; NULL if nothing is left to decide. */
static const char *remedies_of(const struct store_operation *operation)
{
	if (operation->is_unfinished && operation_is_terminal(operation->state))
		return "[\"dismiss\"]";
	if (record_is_finishing(operation))
		return operation->state == STATE_UNKNOWN ? "[\"cancel\",\"resolve\"]"
							 : "[\"cancel\"]";
	if (operation->state == STATE_AWAITING_APPROVAL)
		return "[\"approve\",\"deny\",\"cancel\"]";
	if (operation->state == STATE_QUEUED)
		return record_is_suspended(operation) && !operation->obstacle
			       ? "[\"send\",\"cancel\"]"
			       : "[\"cancel\"]";
	return operation->state == STATE_UNKNOWN || record_is_running_job(operation)
		       ? "[\"resolve\"]"
		       : NULL;
}

static struct str unfinished_cause(const struct store_operation *operation)
{
	if (operation->state == STATE_UNKNOWN)
		return STR("the gateway could not finish it, and its outcome is unknown");
	if (operation->state == STATE_QUEUED)
		return STR("it was not made, and the gateway will not send it by itself");
	if (operation->is_reported)
		return STR("it failed in the background, after its client was told to go on");
	return operation->state == STATE_FAILED
		       ? STR("it failed in the background, and its client may not know")
		       : STR("the gateway cancelled it unmade, and its client may not know");
}

struct str stall_cause(const struct store_operation *operation)
{
	if (operation->obstacle)
		return str_from(operation->obstacle);
	if (operation->is_unfinished)
		return unfinished_cause(operation);
	if (!record_is_suspended(operation))
		return operation->reason.len ? operation->reason : STR("it has made no progress");
	if (operation->is_dispatched)
		return STR("the upstream rejects its client's credential (401)");
	return str_equal(operation->decided_by, STR("probe"))
		       ? STR("a probe found nothing after op release, and its client has not "
			     "retried")
		       : STR("another write took its lock after a 401, and its client has not "
			     "retried");
}

void remedies_members_json(struct json_writer *json, const struct store_operation *operation,
			   const struct action *action)
{
	bool is_stalled =
		operation->obstacle || operation->is_unfinished || record_is_stalled(operation);
	struct str cause = stall_cause(operation);

	if (!remedies_of(operation) || unblocked_by(operation, action))
		return;
	json_name(json, "remedies");
	json_raw(json, str_from(remedies_of(operation)));
	if (!is_stalled)
		return;
	if (operation->state != STATE_UNKNOWN) { /* otherwise it is a blocking member */
		json_name(json, "needs_operator");
		json_boolean(json, true);
	}
	cause.len -= str_ends_with(cause, STR("."));
	json_pair(json, "stalled_by", cause);
}

/* Words an operation's next action (see pending_json.h). */
#include "gate/view/pending_json.h"

#include "store/blocking.h"

static const struct {
	const char *name, *by;
} steps[NEXT_STEP_COUNT] = {
	[NEXT_NOTHING] = {"none", NULL},
	[NEXT_DISPATCH] = {"send", "gateway"},
	[NEXT_AWAIT_RESPONSE] = {"await_response", "gateway"},
	[NEXT_POLL] = {"poll", "gateway"},
	[NEXT_PROBE] = {"probe", "gateway"},
	[NEXT_RESEND] = {"resend", "gateway"},
	[NEXT_WAIT] = {"wait", "gateway"},
	[NEXT_CLIENT_RETRY] = {"retry", "client"},
	[NEXT_APPROVER] = {"approve", "approver"},
	[NEXT_OPERATOR] = {"decide", "operator"},
};

static const char *const exemptions[] = {
	[EXEMPT_TOOL_ERROR] = "tool_error",	  [EXEMPT_LATER_SUCCESS] = "later_success",
	[EXEMPT_IDEMPOTENT] = "idempotent",	  [EXEMPT_REPEATED] = "repeated",
	[EXEMPT_REPEAT_WINDOW] = "repeat_window", [EXEMPT_TOOL_CALL] = "tool_call",
	[EXEMPT_STOPPED_CALL] = "stopped_call",	  [EXEMPT_CONFIRM] = "confirm",
};

/* In the order of enum next_remedy. */
static const char *const remedies[] = {"approve", "deny", "send", "cancel", "resolve", "dismiss"};

static const char *const stalls[] = {
	[STALL_DORMANT] = "the gateway sends nothing until a run or an MCP wrapper uses it",
	[STALL_NO_UPSTREAM] = "no loaded file declares its upstream or MCP server",
	[STALL_DISCONNECTED] = "its MCP server is not connected; start the MCP host to send it",
	[STALL_NEVER_RETRIED] = ("a probe found nothing, and no retry has sent it since; a write "
				 "with another idempotency key may have replaced it"),
	[STALL_NO_PROGRESS] = "it has made no progress",
	[STALL_UNAUTHORIZED] = "the upstream rejects its client's credential (401)",
	[STALL_ABSENT_AFTER_RELEASE] =
		"a probe found nothing after op release, and its client has not retried",
	[STALL_LOCK_TAKEN] =
		"another write took its lock after a 401, and its client has not retried",
};

static const enum next_stall obstacles[] = {[OBSTACLE_DORMANT] = STALL_DORMANT,
					    [OBSTACLE_NO_UPSTREAM] = STALL_NO_UPSTREAM,
					    [OBSTACLE_DISCONNECTED] = STALL_DISCONNECTED};

/* A reader may expect the gateway to send such a write, so `false` is worth saying. */
static bool is_or_was_the_gateways(const struct store_operation *operation)
{
	return record_is_finishing(operation) ||
	       (operation->is_version_2 &&
		(operation->state == STATE_QUEUED || operation->state == STATE_UNKNOWN) &&
		(operation->is_dispatched || operation->is_suspended || operation->is_stopped));
}

void pending_members_json(struct json_writer *json, const struct store_operation *operation,
			  const struct next_action *next)
{
	if (operation->state == STATE_UNKNOWN) {
		json_put_boolean(json, "needs_operator", next->needs_operator);
		json_name(json, "blocks_until");
		if (blocking_end_ms(operation) == INT64_MAX)
			json_null(json);
		else
			json_time(json, blocking_end_ms(operation));
		json_put_text(json, "unblocked_by", str_from(exemptions[next->exemption]));
	}
	if (operation->is_unfinished)
		json_put_boolean(json, "unfinished", true);
	if (next->finish_by_ms)
		json_put_time(json, "finish_by", next->finish_by_ms);
	if (next->send == SEND_PLANNED || is_or_was_the_gateways(operation))
		json_put_boolean(json, "will_send", next->send == SEND_PLANNED);
}

void retry_member_json(struct json_writer *json, const struct next_action *next)
{
	json_put_object(json, "retry");
	json_pair(json, "advice", str_from(advice_name(next->advice)));
	json_put_integer(json, "after", next->advice_after_s);
	json_close_object(json);
}

static const char *given_up_text(const struct store_operation *operation)
{
	if (operation->state == STATE_UNKNOWN)
		return "the gateway could not finish it, and its outcome is unknown";
	if (operation->state == STATE_QUEUED)
		return "it was not made, and the gateway will not send it by itself";
	if (operation->is_reported)
		return "it failed in the background, after its client was told to go on";
	return operation->state == STATE_FAILED
		       ? "it failed in the background, and its client may not know"
		       : "the gateway cancelled it unmade, and its client may not know";
}

struct str stall_text(const struct store_operation *operation, const struct next_action *next)
{
	struct str reason = operation->reason;

	if (next->stall == STALL_FINISH_OVERDUE)
		return str_from(next->finish_end);
	if (next->stall == STALL_GIVEN_UP)
		return str_from(given_up_text(operation));
	reason.len -= str_ends_with(reason, STR("."));
	return next->stall == STALL_NO_PROGRESS && reason.len ? reason
							      : str_from(stalls[next->stall]);
}

static void write_step(struct json_writer *json, const struct store_operation *operation,
		       const struct next_action *next)
{
	json_put_object(json, "next_action");
	json_pair(json, "what", str_from(steps[next->step].name));
	json_put_text(json, "by", str_from(steps[next->step].by));
	if (next->at_ms)
		json_put_time(json, "at", next->at_ms);
	if (operation->state == STATE_UNKNOWN || next->remedies & REMEDY_RESOLVE)
		json_pair(json, "if_not_executed", str_from(steps[next->if_not_executed].name));
	if (operation->state == STATE_UNKNOWN && next->needs_response)
		json_put_boolean(json, "needs_response", true);
	if (next->hold_end_ms)
		json_put_time(json, "retry_sent_from", next->hold_end_ms);
	if (next->may_be_repeated)
		json_put_boolean(json, "may_be_repeated", true);
	json_close_object(json);
}

void operator_members_json(struct json_writer *json, const struct store_operation *operation,
			   const struct next_action *next)
{
	if (next->step || operation_is_open(operation->state))
		write_step(json, operation, next);
	if (operation->obstacle && (next->step == NEXT_APPROVER || next->step == NEXT_DISPATCH))
		json_pair(json, "obstacle", str_from(stalls[obstacles[operation->obstacle]]));
	if (!next->remedies)
		return;
	json_put_array(json, "remedies");
	for (size_t i = 0; i < sizeof(remedies) / sizeof(remedies[0]); i++) {
		if (next->remedies >> i & 1)
			json_text(json, remedies[i]);
	}
	json_close_array(json);
	if (next->stall && operation->state != STATE_UNKNOWN)
		json_put_boolean(json, "needs_operator", true);
	if (next->stall)
		json_pair(json, "stalled_by", stall_text(operation, next));
}

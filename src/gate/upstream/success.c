/*
 * Decides a response below 400 by succeeded_when (see success.h).
 *
 * The other declared conditions and statuses come first. A body that is too large or is not JSON
 * satisfies no condition on a field.
 */
#include "gate/upstream/success.h"

#include "gate/upstream/error_classes.h"

enum success_match { MATCHES_NOTHING, MATCHES_HEAD, MATCHES_BODY };

static bool is_decided(const struct forward *forward);
static enum success_match match_of(const struct forward *forward);

void success_apply(struct forward *forward)
{
	const struct action *action = forward->policy->action;
	enum success_match match;

	if (!action || !action->response.succeeded_when.count || is_decided(forward))
		return;
	match = match_of(forward);
	/* The client repeats such a request at the new address, so its key must be free. */
	if (match == MATCHES_NOTHING && forward->event != EVENT_SUCCEEDED &&
	    outcome_is_elsewhere(forward->status))
		return;
	if (match == MATCHES_NOTHING) {
		forward->event = EVENT_LOST_SIGHT;
		forward->failure = UNCONFIRMED_TEXT;
		forward->is_unconfirmed = true;
		return;
	}
	/* Only its body makes a 2xx an error, and a status or header cannot refute that. */
	if (forward->event == EVENT_SUCCEEDED || (match == MATCHES_HEAD && forward->status < 300))
		return;
	forward->event = action->job.is_declared ? EVENT_ACCEPTED : EVENT_SUCCEEDED;
	forward->rpc = RPC_NO_ERROR;
	forward->failure = NULL;
}

static bool is_decided(const struct forward *forward)
{
	const struct status_classes *statuses = forward->policy->statuses;
	const struct response_facts *facts = &forward->facts;
	int status = forward->status;

	return status < 200 || status >= 400 || forward->has_error_class || facts->is_unknown ||
	       facts->exists || response_shows_failure(facts) ||
	       status_class_has(statuses->failed, status) ||
	       status_class_has(statuses->unknown, status) ||
	       status_class_has(statuses->not_sent, status);
}

static enum success_match match_of(const struct forward *forward)
{
	const struct rule_conditions *conditions =
		&forward->policy->action->response.succeeded_when;
	enum success_match match = MATCHES_NOTHING;

	for (size_t i = 0; i < conditions->count; i++) {
		const struct rule_condition *condition = &conditions->items[i];

		if (condition->statuses && !status_class_has(condition->statuses, forward->status))
			continue;
		if (forward->facts.confirms >> i & 1)
			return MATCHES_BODY;
		if (condition->header.len
			    ? condition_header_holds(condition,
						     buf_str(&forward->call.answer.fields))
			    : !condition->pointer.at)
			match = MATCHES_HEAD;
	}
	return match;
}

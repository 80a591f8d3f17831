/* Version 1 writes that had no key, after the move to a version 2 file. */
#include "contract.h"

static const char silent[] = "22. A retry that version 1 would have stopped is not silently sent";
static const char unjustified[] = "22. Only a version 1 write without a key causes a hold";
static const char unconfirmed[] = "22. Only a version 1 business key needs a confirmed move";

/* A business key that was freed or has expired leaves its write without one. */
static bool may_lack_key(const struct submission *write)
{
	return write->some_file & VERSION_1 &&
	       (!has_business_key(write) || write->freed.is_sent || may_have_expired(0));
}

bool moved_justifies_refusal(void)
{
	bool is_of_task = str_contains(gateway_refusal(), STR(" task"));
	bool is_of_content = str_contains(gateway_refusal(), STR("matched by its content"));

	for_each_submission (each) {
		if (may_lack_key(each) &&
		    ((is_of_task && each->task) || (is_of_content && !each->key)))
			return true;
	}
	return false;
}

void moved_check_confirmation(void)
{
	bool has_cause = false;

	for_each_submission (each)
		has_cause |= each->some_file & VERSION_1 && has_business_key(each);
	if (!has_cause)
		violate(unconfirmed, gateway_refusal());
	count("move: is confirmed");
}

bool moved_may_be_refused(void)
{
	for_each_submission (each) {
		if (may_lack_key(each) && (each->task || !each->key))
			return true;
	}
	return false;
}

/* Under KEYED, such a write is retained for ever. */
static bool is_certainly_unknown(const struct submission *write)
{
	return (write->every_file & (VERSION_1 | KEYED)) == (VERSION_1 | KEYED) && !write->key &&
	       !has_business_key(write) && (write->executed || write->in_progress) &&
	       !write->is_revealed && !write->is_risk_accepted && !contract.has_jumped &&
	       !(contract.has_tools && write->some_file & NO_ACTION && write->error);
}

void moved_check_arrival(const struct submission *request)
{
	for_each_submission (each) {
		if (is_certainly_unknown(each) && each->action == request->action &&
		    each->content[IN_PATH] == request->content[IN_PATH])
			violate(silent, text_of("#%d is still unknown", each->number));
	}
}

void moved_check_hold(const struct submission *request)
{
	bool has_cause = false;

	for_each_submission (each)
		has_cause |= may_lack_key(each) && !each->key && each->action == request->action;
	if (!has_cause || request->arrivals || (request->status && request->status != 503))
		violate(unjustified, text_of("#%d is held", request->number));
	count(names(request, "has ended") ? "move: holds a retry" : "move: holds a path");
}

bool moved_follow_remedy(const struct submission *request)
{
	struct submission cause = *request;
	struct str id = str_after(request->text, STR("may repeat "));

	if (names(request, "has ended"))
		return false;
	cause.operation = str_cut(id, str_find(id, ' '));
	if (names(request, "op resolve"))
		command_start(&cause, RESOLVE, WITH_RESPONSE);
	else if (names(request, "op cancel"))
		command_start(&cause, CANCEL, 1);
	return true;
}

/* Offers only the settings that the loader would accept for an action (see choices.h). */
#include "drill/choices.h"

struct choices choices_of(const struct action *action)
{
	const struct rule_unique *unique = &action->unique;
	bool is_open = action->contract == CONTRACT_BUSINESS_KEY && !unique->has_hold &&
		       !action->finish_ms && !action->is_outbox && !action->inbox.is_declared &&
		       !action_may_resend(action);

	return (struct choices){
		.can_finish =
			is_open && !action->tool.len && action->rejects_repeat == REJECTS_NO_REPEAT,
		.can_hold = is_open && unique->is_per_content && !action->probe.get.len &&
			    !action->lock.count && !action->budget.is_declared &&
			    !action->job.is_declared,
		.needs_probe = !action_can_prove_absence(action),
		.needs_period = unique->is_per_content && !unique->for_ms,
		.waits = !unique->has_hold && !action_can_prove_absence(action) &&
			 !action_may_resend(action),
	};
}

void choices_write(const struct choices *choices, struct buf *out)
{
	if (choices->can_finish)
		buf_printf(
			out,
			"%s`finish: 10m`%s, the gateway makes a missing write by itself.\nDo not "
			"use `finish` if the client rolls back after an error, or if a late write "
			"could undo a newer one.\n",
			choices->needs_probe ? "With a probe that can prove absence and " : "With ",
			choices->needs_period ? ", which needs `for`" : "");
	if (choices->can_hold)
		buf_printf(
			out,
			"Without a search, if losing it is worse than repeating it, add `hold: 0s` "
			"to `unique`. A retry is then sent.\n");
	if (choices->waits)
		buf_printf(out,
			   "Without a search%s keep the default, and have an operator use `op "
			   "resolve`.\n",
			   choices->can_hold ? ", if repeating it is worse," : ",");
}

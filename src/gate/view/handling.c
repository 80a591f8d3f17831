/* Classifies attempts (handling.h). */
#include "gate/view/handling.h"

const char *attempt_handling(const struct store_attempt *attempt, bool is_first)
{
	enum outcome outcome = attempt->outcome;

	if (!attempt->sends && attempt->by != ACTOR_CALLER)
		return NULL;
	if (outcome == OUTCOME_REPLAYED || outcome == OUTCOME_REUSED)
		return "replayed";
	if (!attempt->sends)
		return is_first ? "held" : "blocked";
	return OUTCOMES_FORWARDED >> outcome & 1 ? "forwarded" : "not_executed";
}

/* The restore hold (see hold.h). */
#include "store/logic/hold.h"

enum {
	RECHECK_MS = 1000,    /* another gateway may receive the acknowledgement */
	FENCES_PER_MS = 1000, /* more than a lock can issue, yet tokens stay below 2^53 */
};

/* An expired approval request advises a new key, but it may have been approved in the gap. */
bool hold_defers(const struct ledger *ledger, struct store_command *command)
{
	if ((command->kind != STORE_TAKE && command->kind != STORE_LAPSE) ||
	    !engine_is_held(&ledger->engine))
		return false;
	if (command->kind == STORE_TAKE) {
		command->take.errand_count = command->take.cancelled_count = 0;
		command->take.due_ms = ledger->now_ms + RECHECK_MS;
	} else {
		command->lapse.cancelled_count = 0;
		command->lapse.has_more = false;
		command->lapse.due_ms = ledger->now_ms + RECHECK_MS;
	}
	command->result = 0;
	return true;
}

bool hold_forbids_move(const struct ledger *ledger, const struct store_command *command)
{
	if (!engine_is_held(&ledger->engine))
		return false;
	return command->move.event == EVENT_RESENT || command->move.event == EVENT_PICKED_UP ||
	       (command->move.event == EVENT_CANCELLED && command->attempt.by != ACTOR_OPERATOR);
}

uint64_t hold_next_fence(const struct ledger *ledger, uint64_t last)
{
	uint64_t lost = (uint64_t)ledger->engine.acknowledged_ms * FENCES_PER_MS;

	return (last > lost ? last : lost) + 1;
}

int hold_acknowledge(struct ledger *ledger, struct store_command *command)
{
	int64_t at_ms = ledger->engine.restored_ms;
	int r;

	if (!engine_is_held(&ledger->engine))
		return STORE_ABSENT;
	if (at_ms < ledger->now_ms)
		at_ms = ledger->now_ms;
	command->administration.event = "restore_acknowledged";
	r = ledger->rows->acknowledgement_put(ledger, at_ms);
	if (r == 0)
		r = ledger_say_administration(ledger, &command->administration);
	if (r == 0)
		ledger->engine.acknowledged_ms = at_ms;
	return r;
}

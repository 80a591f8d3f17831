/* Finds the earlier write that a recorded one repeats. Only reports depend on it. */
#include "store/logic/version_1/evidence.h"

/* Would a pattern without `by` have stopped it? Its task then replays under any credential. */
static enum repeat_again relation(const struct store_recorded *write,
				  const struct recorded_alias *last, bool is_late)
{
	if ((uint32_t)last->form != write->headers)
		return AGAIN_VARIANT;
	if (write->task.run && last->run != write->run)
		return AGAIN_IDENTICAL;
	if ((uint64_t)last->form >> 32 != write->sender)
		return AGAIN_VARIANT;
	return is_late ? AGAIN_LATE : AGAIN_IDENTICAL;
}

/* STORE_ABSENT also if it had no effect. */
static int read_effective(struct ledger *ledger, int64_t op, struct store_operation *out)
{
	int r = op ? ledger->rows->operation_get(ledger, op, NULL, out) : STORE_ABSENT;

	return r == 0 && claim_may_retry(out) ? STORE_ABSENT : r;
}

int match_recorded(struct ledger *ledger, struct store_command *command)
{
	const struct store_recorded *write = command->claim.repeat.recorded;
	struct recorded_alias last = {0},
			      own = {.op = id_op(&command->record->id), .run = write->run};
	struct store_operation earlier = {0};
	int r = alias_read(ledger, alias_recorded(write, &last));
	bool is_late;

	if (r == 0)
		r = read_effective(ledger, last.op, &earlier);
	if (r == STORE_ABSENT)
		r = read_effective(ledger, last.repeated, &earlier);
	if (r < 0)
		return r;
	is_late = ledger->now_ms - earlier.updated_ms >= command->claim.repeat.window_ms;
	if (r == 0 && (!is_late || write->task.run || (write->run && last.run == write->run))) {
		command->claim.earlier.again = relation(write, &last, is_late);
		command->claim.earlier.passed = earlier.id;
		own.repeated = id_op(&earlier.id);
	}
	own.form = (int64_t)((uint64_t)write->sender << 32 | write->headers);
	return alias_write(ledger, alias_recorded(write, &own));
}

/* Stores an item that a scan found as a completed write of another run (see store_claim.import). */
#include "store/logic/version_1/task_list.h"

int task_import(struct ledger *ledger, struct store_command *command)
{
	struct store_command settle = *command->claim.import;
	struct task_marked known;
	bool changes;
	int r = alias_read(ledger, alias_task_marked(command->claim.marker, &known));

	if (r == 0 && known.op && (!known.is_provisional || command->claim.is_provisional))
		return STORE_LOST;
	if (r == 0)
		r = ledger_claim(ledger, command, false, &changes);
	if (r == 0 && known.op)
		r = task_mark(ledger, TASK_EVERY_RUN, (struct task_mark){known.op, ledger->now_ms});
	if (r == 0)
		r = task_add(ledger, command);
	if (r != 0)
		return r;
	settle.mem = command->mem;
	settle.operation.id = command->record->id;
	settle.operation.epoch = command->record->epoch;
	settle.attempt_number = command->attempt_number;
	command->record->state = STATE_COMPLETED;
	return ledger_settle(ledger, &settle);
}

/* The entry points that combine several parts of this folder (see entry.h). */
#include "store/logic/version_1/entry.h"

#include "store/logic/version_1/task_list.h"

int version_1_meet_key(struct ledger *ledger, struct store_command *command,
		       struct store_operation *record, enum claim_way *way)
{
	int r = task_passes_key(ledger, command, record);

	if (r > 0)
		*way = CLAIM_IS_NEW;
	if (r != 0 || *way != CLAIM_IS_TAKEN || claim_may_retry(record) ||
	    !command->claim.repeat.task || command->claim.rules.has_unique)
		return failure_of(r);
	/* The users of one gateway API key share its account, and so its keys. */
	r = task_names_other_user(ledger, command->claim.repeat.task->user, id_op(&record->id));
	return r > 0 ? STORE_CREDENTIAL_CHANGED : r;
}

int version_1_track(struct ledger *ledger, struct store_command *command, int result)
{
	bool is_retry = result == STORE_EXISTS ||
			(result == STORE_REUSED &&
			 operation_id_equal(&command->claim.earlier.lost, &command->record->id));
	int r = 0;

	if (result == 0 || (is_retry && claim_is_tracked(command)))
		r = ledger_track(ledger, command, result == 0);
	if (r == 0 && command->claim.repeat.task && result == 0)
		r = task_add(ledger, command);
	if (r == 0 && command->claim.repeat.task && result == STORE_EXISTS)
		r = task_describe(ledger, command);
	if (r == 0 && result == 0 && command->claim.permitted)
		r = ledger_mark_repeated(ledger, command->claim.permitted);
	if (r == 0 && result == 0 && command->claim.permitted)
		r = receipts_take_permit(ledger, command->claim.permitted, PERMIT_USED);
	return r;
}

int version_1_carry_out(struct ledger *ledger, struct store_command *command)
{
	if (command->kind == STORE_CLAIM)
		return task_import(ledger, command);
	if (command->kind == STORE_PERMIT && command->frees_key)
		return task_replace(ledger, id_op(&command->operation.id), true);
	return command->kind == STORE_DELIVERED ? receipts_store(ledger, command)
						: receipts_permit(ledger, command);
}

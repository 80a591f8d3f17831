/* Frees the business key of a finished operation (see freed_keys.h). */
#include "store/logic/keys/freed_keys.h"

#include "store/logic/repeat/entry.h"

int freed_keys_add(struct ledger *ledger, struct store_command *command)
{
	const struct operation_id *id = &command->operation.id;
	struct freed_key freed = {id_op(id), ledger->now_ms};
	struct store_operation *record;
	int r = ledger_read_id(ledger, id, command->operation.account, command->mem, &record);

	if (r != 0)
		return r;
	command->record = record;
	if (!operation_is_terminal(record->state))
		return STORE_LOST;
	/* It holds no business key in version 1, but stops its task. */
	if (record_is_forbidden(record) && record->origin.flags & ORIGIN_TASK) {
		command->permit = PERMIT_REPLACEMENT;
		r = alias_write(ledger, alias_freed_key(freed.op, &freed));
	}
	r = command->permit ? r : ledger_read_owner(ledger, command, freed.op, NULL, &record);
	if (r != 0)
		return r < 0 ? r : STORE_EXISTS;
	r = command->permit ? version_1_carry_out(ledger, command)
			    : alias_write(ledger, alias_freed_key(freed.op, &freed));
	return r == 0 ? ledger_say_administration(ledger, &command->administration) : r;
}

int freed_keys_find(struct ledger *ledger, int64_t op, int64_t *out_ms)
{
	struct freed_key freed = {0};
	int r = op_has_rule(op) ? alias_read(ledger, alias_freed_key(op, &freed)) : 0;

	if (out_ms)
		*out_ms = freed.at_ms;
	return r < 0 ? r : freed.op != 0;
}

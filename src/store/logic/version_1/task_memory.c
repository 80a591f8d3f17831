/* Records with an operation whether its task remembers it (see enum task_memory). */
#include "store/logic/version_1/task.h"

#include <sys/param.h>

/* See store_task.is_final_edit. A task's other idempotent writes are DELETE requests, which it
 * keeps. */
static bool is_final_edit(const struct store_operation *record)
{
	return blocking_of(record).kind == BLOCKING_IDEMPOTENT &&
	       !(record->origin.flags & ORIGIN_TASK_KEPT);
}

enum task_memory task_memory_of(const struct store_operation *record)
{
	unsigned stored = blocking_of(record).kind;

	if (is_final_edit(record))
		return record->state == STATE_RUNNING ? TASK_SUCCESS : TASK_FAILURE;
	if (record->state != STATE_COMPLETED)
		return operation_is_open(record->state) && !record_is_dormant(record) &&
				       stored != BLOCKING_REPEATED
			       ? TASK_CREATION
			       : TASK_FAILURE;
	if (record->origin.flags & ORIGIN_TASK_KEPT)
		return TASK_CREATION;
	return stored > BLOCKING_REPEATED ? (enum task_memory)stored : TASK_UNCLEAR;
}

bool task_remembers(enum task_kind of, const struct store_operation *record)
{
	enum task_memory memory = task_memory_of(record);

	return memory == TASK_CREATION || (memory == TASK_SUCCESS && of == TASK_OF_RUN);
}

/* A write that was once unknown has no response of its own to show that it created nothing. */
static enum task_memory memory_at_end(const struct store_command *command,
				      const struct store_operation *record)
{
	if (is_final_edit(record))
		return command->move.answer.status / 100 == 2 ? TASK_SUCCESS : TASK_FAILURE;
	if (command->kind == STORE_MOVE || record->was_uncertain)
		return TASK_CREATION;
	if (command->move.task_memory)
		return command->move.task_memory;
	if (record->origin.flags & ORIGIN_TASK_KEPT)
		return TASK_CREATION;
	return command->move.answer.status / 100 == 2 ? TASK_SUCCESS : TASK_UNCLEAR;
}

static void set_memory(uint64_t *flags, enum task_memory memory)
{
	if (memory == TASK_CREATION)
		*flags |= ORIGIN_TASK_KEPT;
	else if (memory >= TASK_SUCCESS)
		*flags = ((uint32_t)*flags & ~(uint32_t)ORIGIN_TASK_KEPT) |
			 (*flags & ORIGIN_ERASED) | (uint64_t)memory << BLOCKING_KIND_SHIFT;
}

int version_1_end(struct ledger *ledger, const struct store_command *command,
		  struct store_operation *record, int64_t claimed_ms)
{
	bool is_delete = str_equal(record->method, STR("DELETE"));
	struct proof proof = {id_op(&record->id), .value = command->move.is_named};
	int r = 0;

	if (record->state == STATE_COMPLETED && command->move.has_error)
		r = alias_write(ledger, alias_proof(PROOF_ERROR, NULL, proof.op, &proof));
	else if (command->move.handle)
		r = alias_write(ledger,
				alias_proof(PROOF_HANDLE, NULL, command->move.handle, &proof));
	if (r < 0 || !(record->origin.flags & ORIGIN_TASK) || !operation_is_terminal(record->state))
		return r;
	if (record->state == STATE_COMPLETED)
		set_memory(&record->origin.flags, memory_at_end(command, record));
	/* The tombstone of an error's key would refuse the restart. */
	if (is_delete || record_is_forbidden(record) || task_remembers(TASK_OF_RUN, record) ||
	    (record->state == STATE_COMPLETED && record->origin.flags & ORIGIN_REUSABLE_KEY &&
	     command->move.task_memory == TASK_FAILURE))
		record->expires_ms =
			MAX(record->expires_ms, time_add(record->updated_ms, claimed_ms));
	return ledger->rows->origin_flags_put(ledger, id_op(&record->id), record->origin.flags);
}

int task_find_error(struct ledger *ledger, int64_t op, enum task_obstacle *obstacle)
{
	struct proof error;
	int r = alias_read(ledger, alias_proof(PROOF_ERROR, NULL, op, &error));

	if (error.op && !*obstacle)
		*obstacle = TASK_ERROR;
	return r;
}

int task_fail_handle(struct ledger *ledger, int64_t handle)
{
	struct store_operation record = {0};
	struct proof call;
	int r = alias_read(ledger, alias_proof(PROOF_HANDLE, NULL, handle, &call));

	if (r != 0 || !call.op)
		return r;
	if (call.value)
		return alias_write(ledger, alias_proof(PROOF_ERROR, NULL, call.op, &call));
	r = ledger->rows->operation_get(ledger, call.op, NULL, &record);
	set_memory(&record.origin.flags, TASK_FAILURE);
	return r != 0 ? failure_of(r)
		      : ledger->rows->origin_flags_put(ledger, call.op, record.origin.flags);
}

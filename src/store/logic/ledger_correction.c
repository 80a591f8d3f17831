/*
 * Corrected retries: a new operation takes over the key of one that the upstream refused.
 *
 * The refused operation stays failed, and its successor names it as retry_of. The key leads to the
 * newest operation, and only that one can be corrected, so at most one of them executes. The
 * request flow decides what counts as a correction.
 */
#include "store/logic/ledger.h"

#include "base/err.h"
#include "store/logic/task_access.h"

bool claim_corrects(const struct store_command *claim, const struct store_operation *record)
{
	struct operation_id id;

	return claim->claim.is_correction && record->state == STATE_FAILED && record->refusal.len &&
	       operation_id_read(claim->operation.retry_of, &id) &&
	       operation_id_equal(&id, &record->id);
}

/* The operation whose key `record` took over. 0; STORE_ABSENT. */
static int read_predecessor(struct ledger *ledger, const struct store_operation *record,
			    struct arena *mem, struct store_operation **out_record)
{
	struct operation_id id;
	int r;

	if (!operation_id_read(record->retry_of, &id))
		return STORE_ABSENT;
	r = ledger_read_id(ledger, &id, record->account, mem, out_record);
	if (r == 0 &&
	    (!(*out_record)->refusal.len || !str_equal((*out_record)->token, record->token)))
		return STORE_ABSENT;
	return r;
}

int ledger_read_corrected(struct ledger *ledger, struct store_command *command,
			  struct store_operation *record)
{
	struct store_operation *earlier = record, **chain = NULL;
	bool is_repeat = claim_repeats(command, record);
	size_t count = 0;
	int r = 0;

	command->claim.predecessor_count = 0;
	if (!record->refusal.len && is_repeat)
		return 0;
	while (r == 0 && count < STORE_CORRECTIONS_MAX &&
	       (r = read_predecessor(ledger, earlier, command->mem, &earlier)) == 0) {
		r = task_access_is_denied(ledger, command, earlier);
		if (r != 0)
			break;
		if (!chain)
			chain = arena_alloc(command->mem, STORE_CORRECTIONS_MAX * sizeof(void *));
		if (!chain)
			return FAIL_MEMORY;
		chain[count++] = earlier;
		r = ledger_read_answer(ledger, command->mem, earlier);
	}
	if (r >= 0 && !is_repeat && (count || record->refusal.len))
		r = ledger_read_answer(ledger, command->mem, record);
	if (r < 0)
		return r;
	command->claim.predecessors = chain;
	command->claim.predecessor_count = count;
	return 0;
}

int ledger_check_corrected_origins(struct ledger *ledger, struct store_command *command)
{
	const struct store_origin own = command->operation.origin;
	struct store_operation *earlier = &command->operation;
	bool unused;
	int r = 0;

	if (!command->claim.is_correction || !own.flags)
		return 0;
	for (int i = 0; r == 0 && i < STORE_CORRECTIONS_MAX; i++) {
		r = read_predecessor(ledger, earlier, command->mem, &earlier);
		if (r != 0)
			break;
		command->operation.origin = earlier->origin;
		r = ledger_check_origin(ledger, command, &unused);
	}
	command->operation.origin = own;
	return r == STORE_ABSENT ? 0 : r;
}

int ledger_read_is_corrected(struct ledger *ledger, struct store_operation *record)
{
	int64_t newest;
	int r = record->refusal.len
			? ledger->rows->find_token(ledger, record->account, record->token, &newest)
			: STORE_ABSENT;

	record->is_corrected = r == 0 && newest != id_op(&record->id);
	return r < 0 ? r : 0;
}

int ledger_read_successor(struct ledger *ledger, struct arena *mem, struct store_operation **record)
{
	struct store_operation *newest;
	int64_t op;
	int r = ledger->rows->find_token(ledger, (*record)->account, (*record)->token, &op);

	if (r == 0)
		r = ledger_read(ledger, op, mem, &newest);
	if (r == 0 && newest->retry_of.len) {
		newest->origin = (*record)->origin;
		*record = newest;
	}
	return r < 0 ? r : 0;
}

/*
 * Tells the UUID keys that a job keeps from those that it draws for each attempt. Once two runs
 * have sent one key, a new key on that route and in that place names a new write.
 */
#include "store/logic/version_1/task_list.h"

/* Stores that `op` proves it, or without one looks for an earlier proof. 0 or KEY_IS_KEPT. */
static int store_or_find_proof(struct ledger *ledger, enum proof_kind kind, const struct hash *of,
			       int64_t by, int64_t op)
{
	struct proof proof = {.op = op};
	const struct alias alias = alias_proof(kind, of, by, &proof);
	int r = op ? alias_write(ledger, alias) : alias_read(ledger, alias);

	return r == 0 && proof.op ? KEY_IS_KEPT : r;
}

int task_walk_note_key(struct task_walk *content)
{
	const struct hash route = alias_list_name(content->task, content->of, LIST_ROUTE);
	struct task_entry *entry = &content->entry;
	struct proof lent;
	int r = alias_read(content->ledger,
			   alias_proof(PROOF_LENT, &route, content->task->key, &lent));
	int64_t sender = lent.op ? lent.value : entry->run;
	bool is_second_run = sender != content->run && (sender & 1); /* an import's is even */

	if (r == 0)
		r = store_or_find_proof(content->ledger, PROOF_KEPT_KEYS, &route,
					content->task->key_place, is_second_run ? entry->op : 0);
	content->keeps_keys = r == KEY_IS_KEPT;
	if (content->keeps_keys && lent.op == entry->op && lent.key)
		*entry = (struct task_entry){0};
	return failure_of(r);
}

int match_once_note_key(struct ledger *ledger, const struct store_command *command, int64_t op)
{
	const struct store_repeat *repeat = &command->claim.repeat;
	const struct hash *host = &repeat->digests->upstream;
	int64_t route = repeat->once_route;
	struct str run = command->attempt.run;
	int r = 0;

	if (repeat->is_key_hex) /* among digests, one that looks like a UUID is a digest too */
		r = store_or_find_proof(ledger, PROOF_DIGEST_KEYS, host, route,
					repeat->matches_new_key ? 0 : op);
	if (r != 0 || repeat->task) /* which has its own evidence */
		return r;
	r = op ? ledger->rows->attempt_run(ledger, op, &run) : 0;
	op = r == 0 && !str_equal(run, command->attempt.run) ? op : 0;
	return r < 0 ? r : store_or_find_proof(ledger, PROOF_KEPT_KEYS, host, route, op);
}

/*
 * Budgets: what was opened, and what is spent of it by those that have not failed.
 *
 * A budget is a row of its own, under a key of its own, found by the hash of whose it is. It
 * outlives the operation that opened it; when its time is over it is as if it had never been.
 * An operation that spends knows the key, and gives back to that row alone, whatever is opened
 * under the same name later. Who opened it is known by its key alone, and only until that is
 * forgotten; of one that an earlier version opened, not at all.
 */
#include "store/logic/ledger.h"

#include "base/err.h"

int ledger_find_budget(struct ledger *ledger, const struct hash *hash, int64_t now_ms,
		       struct ledger_budget *out_budget)
{
	struct ledger_budget budget;
	int64_t key;
	int r = ledger->rows->find_hash(ledger, KIND_BUDGET, hash, &key);

	*out_budget = (struct ledger_budget){0};
	if (r == 0)
		r = ledger->rows->budget_get(ledger, key, &budget);
	if (r == 0 && hash_equal(hash, &budget.hash) && budget.until_ms > now_ms)
		*out_budget = budget;
	return r < 0 ? r : 0;
}

int ledger_open_budget(struct ledger *ledger, const struct hash *hash,
		       const struct ledger_rule *rule, const struct ledger_step *step)
{
	struct ledger_budget budget;
	struct operation_id id;
	int r = ledger_find_budget(ledger, hash, lapse_now(&ledger->lapse, ledger->env), &budget);

	if (r < 0 || budget.key || hash_equal(hash, &(struct hash){0})) /* zero: it has no ID */
		return r;
	ledger->rows->new_id(ledger, false, &id);
	budget = (struct ledger_budget){.key = id_op(&id),
					.opener = step->op,
					.hash = *hash,
					.until_ms = time_add(step->now_ms, rule->budget_ms),
					.facts.total = rule->opens.minor_units};
	memcpy(budget.facts.currency, rule->opens.currency, sizeof(budget.facts.currency));
	return ledger->rows->budget_insert(ledger, &budget);
}

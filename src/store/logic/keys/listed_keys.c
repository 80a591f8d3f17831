/* Follows an idempotency key to its own operation and to those it replayed (see listed_keys.h). */
#include "store/logic/keys/listed_keys.h"

int listed_keys_next(struct ledger *ledger, const struct store_command *list, int64_t before,
		     struct listed_key *out)
{
	struct listed_key next = {0, list->page.filter_account, list->list.filter_token};
	int r = ledger->rows->find_token(ledger, next.account, next.token, &next.op);

	if (r == STORE_ABSENT) {
		r = ledger_find_legacy(ledger, list, next.token, &next.op);
		next.account = r == 0 ? list->caller.legacy_account : next.account;
	}
	if (r != 0 || next.op >= before)
		next.op = 0;
	for (size_t i = 0; r >= 0 && i < list->list.replayed_key_count; i++) {
		int64_t op;

		r = alias_read(ledger, alias_replayed_key(&list->list.replayed_keys[i], &op));
		if (op > next.op && op < before)
			next = (struct listed_key){op, list->page.filter_account, STR("")};
	}
	if (r < 0)
		return r;
	*out = next;
	return 0;
}

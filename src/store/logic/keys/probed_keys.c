/* The lists of operations whose probes search for the same client's key (see probed_keys.h). */
#include "store/logic/keys/probed_keys.h"

#include "store/logic/keys/erasure.h"

enum { LINKS_MAX = 64 };

int probed_keys_add(struct ledger *ledger, const struct store_command *command)
{
	struct search_link newest,
		own = {id_op(&command->record->id), command->claim.probed_request};
	int r;

	if (!own.request)
		return 0;
	r = alias_read(ledger, alias_search(command->record, &newest));
	if (r == 0 && newest.op)
		r = alias_write(ledger, alias_earlier_search(newest.op, &newest));
	own.previous = newest.op;
	return r < 0 ? r : alias_write(ledger, alias_search(command->record, &own));
}

/* A write that failed can leave a failed result, such as a declined payment. */
static bool may_have_made(const struct store_operation *other, const struct store_command *move,
			  struct str action)
{
	struct str found = move->operation.reference;

	if (!other->sent_ms || record_awaits_retry(other))
		return false;
	if (found.len && other->reference.len && str_equal(other->action, action))
		return str_equal(other->reference, found);
	return !claim_may_retry(other) || move->move.event == EVENT_FOUND_FAILED ||
	       move->move.event == EVENT_JOB_CANCELLED;
}

static int check_other(struct ledger *ledger, const struct store_command *move, struct str action,
		       int64_t op)
{
	struct store_operation *other;
	int r = ledger_read(ledger, op, move->mem, &other);

	if (r < 0)
		return r;
	return r == STORE_ABSENT || may_have_made(other, move, action) ? STORE_REUSED : 0;
}

static int check_key_term(struct ledger *ledger, const struct store_command *move,
			  const struct store_operation *record, int64_t term)
{
	const struct row_scan scan = {SCAN_KEY_TERM, .to = INT64_MAX, .of = term};
	struct row_hit hits[LINKS_MAX];
	int count = ledger->rows->scan(ledger, &scan, hits, LINKS_MAX), r = count;

	for (int i = 0; r >= 0 && i < count; i++) {
		struct store_operation *other;

		r = ledger_read(ledger, hits[i].key, move->mem, &other);
		if (r == 0 && hits[i].key != id_op(&record->id) &&
		    (move->move.checks_all_tenants || other->tenant == record->tenant) &&
		    str_equal(other->path, record->path) &&
		    may_have_made(other, move, record->action))
			return STORE_REUSED;
	}
	if (r < 0)
		return r;
	return count == LINKS_MAX ? STORE_REUSED : 0;
}

int probed_keys_check(struct ledger *ledger, const struct store_command *move,
		      const struct store_operation *record)
{
	int64_t op = id_op(&record->id);
	struct search_link link, own;
	bool has_met_own = false;
	int r = alias_read(ledger, alias_search(record, &link));

	if (r == 0 && move->move.key_term) {
		r = check_key_term(ledger, move, record, move->move.key_term);
		/* An erased write may have had any key. */
		return r != 0 ? r : check_key_term(ledger, move, record, erasure_term(record));
	}
	own = link;
	if (r == 0 && own.op != op)
		r = alias_read(ledger, alias_earlier_search(op, &own));
	if (r < 0 || !own.op)
		return r;
	for (int i = 0; r == 0 && link.op && i < LINKS_MAX; i++) {
		has_met_own |= link.op == op;
		if (link.request != own.request)
			r = check_other(ledger, move, record->action, link.op);
		if (r != 0 || (has_met_own && !link.previous))
			return r;
		r = alias_read(ledger, alias_earlier_search(link.previous, &link));
	}
	return r < 0 ? r : STORE_REUSED;
}

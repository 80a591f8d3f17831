/*
 * Finds the operations of other accounts that have the key and request of a claim.
 *
 * Where the credential is the account, a retry with a new one looks like a new operation. It is
 * found by its origin, a digest of key and request. The first operation of an origin is in the
 * token index, which costs no random write; the rare later ones are found by a scan.
 */
#include "store/logic/keys/gap.h"
#include "store/logic/ledger.h"

enum {
	REPEATS_MAX = 1024, /* candidates examined; a claim with more is rejected */
	RECORD_MEMORY = 16 * 1024 * 1024,
};

/* The same caller's retry must not run again, unless the upstream deduplicates it. */
static int judge(struct ledger *ledger, struct store_command *claim,
		 const struct store_operation *other)
{
	int is_shared = ledger_share_key(ledger, claim, other);

	if (is_shared != 0)
		return is_shared < 0 ? is_shared : 0;
	if (!claim_changes_credential(claim, other))
		return 0;
	if (claim_may_duplicate(claim, other, ledger->now_ms))
		return STORE_CREDENTIAL_CHANGED;
	return claim->claim.doubts_clock &&
			       claim_may_duplicate(claim, other, gap_trusted_ms(ledger, other))
		       ? gap_refuse(ledger, claim)
		       : 0;
}

static int check_other(struct ledger *ledger, struct store_command *claim, int64_t op)
{
	struct store_operation *other;
	[[gnu::cleanup(arena_fini)]] struct arena mem = {.ceiling = RECORD_MEMORY};
	int r;

	r = ledger_read(ledger, op, &mem, &other);
	if (r == 0 && other->refusal.len && !str_equal(other->account, claim->operation.account))
		r = ledger_read_successor(ledger, &mem, &other);
	if (r == 0)
		r = ledger_read_status(ledger, other);
	if (r == 0)
		r = judge(ledger, claim, other);
	if (r == STORE_CREDENTIAL_CHANGED && other->state == STATE_QUEUED &&
	    ledger_read(ledger, id_op(&other->id), claim->mem, &claim->record) == 0)
		claim->record->answer.status = other->answer.status; /* a 401 lets it be replaced */
	return r == STORE_ABSENT ? 0 : r;
}

static int check_repeats(struct ledger *ledger, struct store_command *claim)
{
	const struct store_origin *origin = &claim->operation.origin;
	bool any_principal = origin->flags & (ORIGIN_IMPLICIT | ORIGIN_RANDOM_KEY);
	const struct row_scan scan = {.kind = SCAN_REPEATS,
				      .from = any_principal ? INT64_MIN : origin->principal,
				      .to = any_principal ? INT64_MAX : origin->principal,
				      .origin = origin->request};
	struct row_hit hits[REPEATS_MAX + 1];
	int count = ledger->rows->scan(ledger, &scan, hits, REPEATS_MAX + 1);
	int r = 0;

	if (count > REPEATS_MAX)
		return STORE_CREDENTIAL_CHANGED;
	for (int i = 0; r == 0 && i < count; i++)
		r = check_other(ledger, claim, hits[i].key);
	return count < 0 ? count : r;
}

static int check_origin(struct ledger *ledger, struct store_command *claim, bool *out_is_repeated)
{
	const struct store_origin *origin = &claim->operation.origin;
	int64_t first;
	int r;

	*out_is_repeated = false;
	if (!origin_is_set(origin))
		return 0;
	r = ledger->rows->find_hash(ledger, KIND_ORIGIN, &origin->request, &first);
	/* Otherwise every retry of a refused write would add to the scan. */
	*out_is_repeated = r == 0 && first != id_op(&claim->claim.replaces);
	if (r == 0)
		r = check_other(ledger, claim, first);
	return r == 0 || r == STORE_ABSENT ? check_repeats(ledger, claim) : r;
}

int ledger_check_origin(struct ledger *ledger, struct store_command *claim, bool *out_is_repeated)
{
	const struct store_origin own = claim->operation.origin;
	int r = check_origin(ledger, claim, out_is_repeated);
	bool unused;

	if (r != 0 || !claim->claim.former_origin.flags)
		return r;
	claim->operation.origin = claim->claim.former_origin;
	r = check_origin(ledger, claim, &unused);
	claim->operation.origin = own;
	return r;
}

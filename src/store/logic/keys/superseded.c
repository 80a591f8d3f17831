/* Links and marks the unknown writes that an equal one follows (see superseded.h). */
#include "store/logic/keys/superseded.h"

#include "store/logic/keys/alias.h"

#include <sys/param.h>

enum { CHAIN_MAX = 256 }; /* bounds one transaction; older writes stay listed */

/* *out_op is 0 if the write follows none. */
static int read_link(struct ledger *ledger, const struct store_operation *write, int64_t *out_op)
{
	struct followed_write link = {0};
	int r = 0;

	if (blocking_of(write).kind < BLOCKING_WINDOW && write->origin.flags & BLOCKING_FOLLOWS)
		r = alias_read(ledger, alias_followed_write(id_op(&write->id), &link));
	*out_op = link.earlier;
	return r;
}

/* A retry that was not made, as after a 429, passes on its own link. */
static int find_earlier(struct ledger *ledger, const struct store_declared *declared,
			int64_t *out_op)
{
	const struct store_operation *last = declared->lookups[0].hit.record;

	for (size_t i = 0; i < declared->count; i++) {
		const struct store_operation *hit = declared->lookups[i].hit.record;

		/* One that was sent without `hold` may still have a lock or a budget. */
		if (hit && hit->has_hold && operation_id_equal(&hit->id, &declared->follows))
			*out_op = id_op(&hit->id);
	}
	if (*out_op || !last || !last->has_hold || last->state == STATE_COMPLETED)
		return 0;
	return read_link(ledger, last, out_op);
}

int superseded_link(struct ledger *ledger, struct store_command *claim)
{
	struct store_operation *write = claim->record;
	struct followed_write link = {id_op(&write->id)};
	struct alias alias = alias_followed_write(link.op, &link);
	int r;

	if (!claim->claim.declared->has_hold)
		return 0;
	r = find_earlier(ledger, claim->claim.declared, &link.earlier);
	if (r != 0 || !link.earlier)
		return r;
	alias.is_new = true;
	r = alias_write(ledger, alias);
	if (r != 0)
		return r;
	write->origin.flags |= BLOCKING_FOLLOWS;
	return ledger->rows->origin_flags_put(ledger, link.op, write->origin.flags);
}

int superseded_find_first(struct ledger *ledger, struct store_command *claim)
{
	int64_t op, *first = &claim->claim.declared->first_unknown;
	int r = read_link(ledger, claim->record, &op);

	*first = 0;
	for (int i = 0; r == 0 && op && i < CHAIN_MAX; i++) {
		struct store_operation write = {0};

		r = ledger->rows->operation_get(ledger, op, NULL, &write);
		if (r != 0 || write.state == STATE_COMPLETED)
			break;
		if (write.state == STATE_UNKNOWN)
			*first = op;
		r = read_link(ledger, &write, &op);
	}
	return MIN(r, 0);
}

int superseded_mark(struct ledger *ledger, int64_t op)
{
	int r = 0;

	for (int i = 0; r == 0 && op && i <= CHAIN_MAX; i++) {
		struct store_operation write = {0};

		r = ledger->rows->operation_get(ledger, op, NULL, &write);
		if (r != 0 || record_is_superseded(&write))
			break;
		if (i && write.state == STATE_UNKNOWN && blocking_of(&write).kind < BLOCKING_WINDOW)
			r = ledger->rows->origin_flags_put(
				ledger, op, write.origin.flags | BLOCKING_SUPERSEDED);
		if (r == 0)
			r = read_link(ledger, &write, &op);
	}
	return MIN(r, 0);
}

int superseded_mark_beneath(struct ledger *ledger, int64_t op)
{
	struct store_operation call = {0}, earlier = {0};
	int r = ledger->rows->operation_get(ledger, op, NULL, &call);

	if (r == 0)
		r = read_link(ledger, &call, &op);
	if (r != 0 || !op)
		return MIN(r, 0);
	r = ledger->rows->operation_get(ledger, op, NULL, &earlier);
	if (r == 0 && earlier.state == STATE_UNKNOWN &&
	    blocking_of(&earlier).kind < BLOCKING_WINDOW)
		r = ledger->rows->origin_flags_put(ledger, op,
						   earlier.origin.flags | BLOCKING_BENEATH);
	return MIN(r, 0);
}

int superseded_unmark(struct ledger *ledger, struct store_operation *write)
{
	write->origin.flags &= ~(BLOCKING_SUPERSEDED | BLOCKING_LEFT_TO_MODEL);
	write->blocks_nothing = false;
	return ledger->rows->origin_flags_put(ledger, id_op(&write->id), write->origin.flags);
}

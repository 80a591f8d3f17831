/* Finds the earlier operation of an HTTP write, by the digests that its claim brings. */
#include "store/logic/version_1/evidence.h"

enum { RUNNING_MAX = 16 }; /* with so many older operations, assume that one of them overlaps */

static int read_newest(struct ledger *ledger, const struct store_digests *digests, bool is_variant,
		       struct request_alias *out)
{
	struct request_alias alias = {0};
	int r = 0;

	*out = (struct request_alias){0};
	for (size_t i = 0; r == 0 && i < digests->count; i++) {
		if (digests->of_request[i].is_variant != is_variant)
			continue;
		r = alias_read(ledger, alias_digest(&digests->of_request[i], &alias));
		if (alias.op > out->op || (alias.op == out->op && alias.delivered_ms))
			*out = alias;
	}
	return r;
}

/* A new key that was taken for a retry of `op` but got no response is free again after a permit. */
static int match_bound(struct ledger *ledger, struct store_command *command, int64_t op,
		       struct store_operation **out_record)
{
	struct store_operation *record;
	int r = ledger_read(ledger, op, command->mem, out_record);

	if (r != 0 || !command->claim.repeat.matches_new_key)
		return r;
	record = *out_record;
	r = receipts_find_permit(ledger, command, &record->id);
	if (r != 0)
		return failure_of(r);
	r = ledger_read_answer(ledger, command->mem, record);
	if (r >= 0 && !record->answer.is_kept && !record_is_erased(record))
		*out_record = NULL;
	return failure_of(r);
}

static int match_content(struct ledger *ledger, struct store_command *command,
			 struct store_operation **out_record)
{
	const struct store_digests *digests = command->claim.repeat.digests;
	struct request_alias call, exact = {0}, variant;
	int r = match_read(ledger, command, ALIAS_CALL, &call);

	if (r == 0 && call.op)
		r = match_bound(ledger, command, call.op, out_record);
	if (r == 0 && !*out_record)
		r = match_once(ledger, command, out_record);
	if (r != 0 || *out_record)
		return r;
	r = read_newest(ledger, digests, false, &exact);
	if (r == 0 && !command->claim.repeat.resumes)
		r = match_alias(ledger, command, &exact, CANDIDATE_IN_SCOPE, out_record);
	/* Headers that were seen before do not vary with each attempt. */
	if (r != 0 || (exact.op && !digests->is_one_user))
		return r;
	/* Sending a dormant operation at last would repeat a variant that was made since. */
	if (*out_record && !record_is_dormant(*out_record))
		return 0;
	r = read_newest(ledger, digests, true, &variant);
	if (r != 0 || variant.op == exact.op)
		return r;
	return match_alias(ledger, command, &variant, CANDIDATE_ANYWHERE, out_record);
}

/* May another key have succeeded since `op`, which has the claim's key? */
static int must_match_again(struct ledger *ledger, const struct store_claim *claim, int64_t op)
{
	struct store_operation record = {0};
	int r;

	if (!claim->repeat.matches_refused_key)
		return false;
	if (id_op(&claim->replaces) || claim->is_correction)
		return true;
	r = ledger->rows->operation_get(ledger, op, NULL, &record);
	return r < 0 ? r : r == 0 && record_awaits_retry(&record);
}

int match_http(struct ledger *ledger, struct store_command *command,
	       struct store_operation **out_record)
{
	struct repeat_facts it = {0};
	int64_t op = 0;
	bool is_known;
	int must_match, r;

	if (command->claim.repeat.match == MATCH_CONTENT || command->claim.repeat.resumes)
		return match_content(ledger, command, out_record);
	if (command->claim.repeat.match || !command->claim.repeat.matches_new_key)
		return 0;
	r = ledger_find_key(ledger, command, &op);
	is_known = r == 0;
	if (r >= 0 && command->claim.repeat.once_route)
		r = match_once_note_key(ledger, command, is_known ? op : 0);
	if (r < 0 || r == KEY_IS_KEPT)
		return failure_of(r);
	must_match = is_known ? must_match_again(ledger, &command->claim, op) : true;
	if (must_match <= 0)
		return failure_of(must_match);
	r = match_content(ledger, command, out_record);
	it.key.is_shared = *out_record && ledger_has_same_client_key(ledger, command, *out_record);
	if (repeat_runs(&it) || (*out_record && id_op(&(*out_record)->id) == op)) {
		command->claim.earlier = (struct store_earlier){0};
		*out_record = NULL;
	}
	if (command->claim.earlier.found_by)
		command->claim.may_pick_up = false; /* it would be sent under the other key */
	return r;
}

/* `last_write` names only one older write, and the others report themselves when they end. */
static int check_running(struct ledger *ledger, struct store_command *command)
{
	struct store_operation *record = command->record, *older;
	const struct row_scan scan = {SCAN_STATE, .to = id_op(&record->id) - 1,
				      .of = STATE_RUNNING};
	bool *is_overlapped = &command->claim.earlier.is_overlapped;
	struct row_hit hits[RUNNING_MAX];
	int count = ledger->rows->scan(ledger, &scan, hits, RUNNING_MAX), r = failure_of(count);

	*is_overlapped = count == RUNNING_MAX;
	for (int i = 0; i < count && r >= 0 && !*is_overlapped; i++) {
		r = ledger_read(ledger, hits[i].key, command->mem, &older);
		*is_overlapped = r == 0 && str_equal(older->upstream, record->upstream) &&
				 !hash_equal(&older->fingerprint, &record->fingerprint) &&
				 (command->claim.repeat.digests->is_one_user ||
				  str_equal(older->account, record->account));
	}
	return failure_of(r);
}

static int check_followed(struct ledger *ledger, struct store_command *command)
{
	const struct store_digests *digests = command->claim.repeat.digests;
	struct store_earlier *earlier = &command->claim.earlier;
	struct store_operation *record = command->record, *older;
	struct last_write last = {0};
	int r = alias_read(ledger, alias_last_write(digests->upstream, &last));

	if (r == 0 && !last.op) /* no claim since the upgrade */
		r = alias_read(ledger, alias_last_write(digests->former_upstream, &last));
	/* A receipt can trail the next claim, so only the operation shows when it ended. */
	if (r == 0 && last.older_op && last.op == id_op(&record->id)) {
		r = ledger_read(ledger, last.older_op, command->mem, &older);
		earlier->is_overlapped = r == 0 && (older->state == STATE_RUNNING ||
						    older->updated_ms > record->created_ms);
	}
	if (r >= 0 && last.op == id_op(&record->id) && !earlier->is_delivered &&
	    !earlier->is_overlapped && command->claim.blocking.kind == BLOCKING_IDEMPOTENT)
		r = check_running(ledger, command);
	earlier->is_followed = last.bypassed_ms && match_precedes(record, last.bypassed_ms);
	return r < 0 ? r : match_followed(ledger, command, ALIAS_SCOPE, last.op);
}

int match_http_describe(struct ledger *ledger, struct store_command *command)
{
	int r = receipts_attend(ledger, command);

	if (r < 0 || !(command->claim.earlier.found_by || command->claim.repeat.once_route ||
		       command->claim.rules.has_once))
		return r;
	r = check_followed(ledger, command);
	if (r == 0 && command->claim.earlier.found_by && !claim_repeats(command, command->record))
		r = ledger_read_answer(ledger, command->mem, command->record);
	return r;
}

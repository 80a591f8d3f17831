/*
 * Retries that arrive with another credential.
 *
 * Where the credential is the account, such a retry looks like a new operation. It is found by its
 * origin, a digest of key and request. The first operation of an origin is in the token index,
 * which costs no random write; the rare later ones are found by a scan.
 *
 * Where accounts are stable, the retry finds its operation and renews the stored credential.
 */
#include "store/logic/ledger.h"

#include "base/arena.h"
#include "base/err.h"
#include "store/logic/repeat/rule.h"

enum {
	REPEATS_MAX = 1024, /* candidates examined; a claim with more is rejected */
	RECORD_MEMORY = 16 * 1024 * 1024,
};

/* A failure's status tells whether it may have executed. Nothing else of the response is needed. */
static int read_status(struct ledger *ledger, int64_t op, struct store_operation *record)
{
	struct store_answer answer = {0};
	bool is_sealed;
	int r = ledger->rows->answer_get(ledger, op, &answer, &is_sealed);

	record->answer.status = answer.status;
	return r < 0 ? r : 0;
}

/* An unknown write stays lost if a probe or an operator completes it. A job's client has a 202. */
static bool is_lost(const struct store_one_user *user, const struct store_operation *other)
{
	for (size_t i = 0; i < user->lost_count; i++) {
		if (operation_id_equal(&user->lost[i], &other->id))
			return true;
	}
	if (other->job.accepted_ms || record_awaits_retry(other))
		return false;
	return operation_is_open(other->state) ? other->was_uncertain : other->decided_by.len > 0;
}

static int judge_other(struct ledger *ledger, struct store_command *claim,
		       const struct store_operation *other)
{
	struct store_one_user *user = &claim->claim.one_user;
	int r = ledger_share_key(ledger, claim, other);
	const struct repeat_facts it = {
		.is_unsent = record_awaits_retry(other),
		.request.is_observed = user->observes,
		.key.matches =
			claim_may_duplicate(claim, other, lapse_now(&ledger->lapse, ledger->env)),
		.key.is_shared = r > 0,
		.key.is_same_caller = claim_changes_credential(claim, other),
		.key.is_same_user = user->decision != NULL,
		.key.is_lost = is_lost(user, other),
	};
	const struct repeat_decision decision = repeat_decide(&it);

	if (r < 0 || !it.key.matches)
		return r < 0 ? r : 0;
	if (user->decision && decision.reason == REASON_SAME_USER && !user->decision->withheld) {
		*user->decision = decision;
		user->other = other->id;
	}
	return decision.verdict == REPEAT_RUN ? 0 : STORE_CREDENTIAL_CHANGED;
}

static int check_other(struct ledger *ledger, struct store_command *claim, int64_t op)
{
	struct store_operation *other;
	struct store_place place;
	struct arena mem;
	int r = ledger_read_server(ledger, claim, op, &place);

	if (r != 0 || (place.server && place.server != claim->claim.repeat.server))
		return r;
	arena_init(&mem, RECORD_MEMORY);
	r = ledger_read(ledger, op, &mem, &other);
	if (r == 0 && other->refusal.len && !str_equal(other->account, claim->operation.account))
		r = ledger_read_successor(ledger, &mem, &other);
	if (r == 0 && other->state == STATE_FAILED)
		r = read_status(ledger, id_op(&other->id), other);
	if (r == 0)
		r = judge_other(ledger, claim, other);
	arena_fini(&mem);
	return r == STORE_ABSENT ? 0 : r;
}

static int scan_repeats(struct ledger *ledger, const struct store_origin *origin,
			bool any_principal, struct row_hit hits[REPEATS_MAX + 1])
{
	const struct row_scan scan = {.kind = SCAN_REPEATS,
				      .from = any_principal ? INT64_MIN : origin->principal,
				      .to = any_principal ? INT64_MAX : origin->principal,
				      .origin = origin->request};

	return ledger->rows->scan(ledger, &scan, hits, REPEATS_MAX + 1);
}

static int check_repeats(struct ledger *ledger, struct store_command *claim)
{
	const struct store_origin *origin = &claim->operation.origin;
	bool any_principal = origin->flags & (ORIGIN_IMPLICIT | ORIGIN_RANDOM_KEY);
	struct row_hit hits[REPEATS_MAX + 1];
	int count =
		scan_repeats(ledger, origin, any_principal || claim->claim.one_user.decision, hits);
	int r = 0;

	/* A key that so many accounts share identifies no caller, whichever write was lost. */
	if (count > REPEATS_MAX && !any_principal)
		count = scan_repeats(ledger, origin, false, hits);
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
	*out_is_repeated = r == 0;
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

int ledger_find_legacy(struct ledger *ledger, const struct store_command *command, struct str token,
		       int64_t *out_op)
{
	int r;

	if (!command->caller.legacy_account.len || !ledger->legacy_op)
		return STORE_ABSENT;
	r = ledger->rows->find_token(ledger, command->caller.legacy_account, token, out_op);
	return r == 0 && *out_op > ledger->legacy_op ? STORE_ABSENT : r;
}

int ledger_read_own(struct ledger *ledger, const struct store_command *command,
		    const struct operation_id *id, struct store_operation **out_record)
{
	int r = ledger_read_id(ledger, id, command->operation.account, command->mem, out_record);

	if (r == STORE_ABSENT && command->caller.legacy_account.len &&
	    id_op(id) <= ledger->legacy_op)
		r = ledger_read_id(ledger, id, command->caller.legacy_account, command->mem,
				   out_record);
	return r;
}

/* The upstream refused the old credential: forget that, and send the request now. */
static int retry_now(struct ledger *ledger, struct store_command *command,
		     struct store_operation *record)
{
	record->answer = (struct store_answer){0};
	command->makes_due = record->due_ms && record->due_ms != INT64_MAX;
	if (command->makes_due)
		record->due_ms = ledger->now_ms;
	return ledger_update(ledger, record);
}

static bool next_line(struct str *lines, struct str *out_line)
{
	return lines->len && str_split(lines, '\n', out_line);
}

static bool has_name_of(struct str lines, struct str wanted)
{
	struct str name = str_cut(wanted, str_find(wanted, ':') + 1), line;

	while (next_line(&lines, &line)) {
		if (str_starts_with_nocase(line, name))
			return true;
	}
	return false;
}

static bool has_line(struct str lines, struct str wanted)
{
	struct str line;

	while (next_line(&lines, &line)) {
		if (str_equal(line, wanted))
			return true;
	}
	return false;
}

static size_t write_line(struct str line, char *out)
{
	memcpy(out, line.at, line.len);
	out[line.len] = '\n';
	return line.len + 1;
}

/*
 * Replaces the "Name: value" lines of `stored` that `fresh` names; with `may_add`, also adds those
 * that `stored` lacks. Every other header stays, because an approver may have seen it.
 * 1 and *out_headers in `mem`; 0: nothing would change; FAIL_MEMORY.
 */
static int credentials_merge(struct str stored, struct str fresh, bool may_add, struct arena *mem,
			     struct str *out_headers)
{
	char *merged = arena_alloc(mem, stored.len + fresh.len + 2);
	struct str rest = stored, line;
	bool has_changed = false;
	size_t len = 0;

	if (!merged)
		return FAIL_MEMORY;
	while (next_line(&rest, &line)) {
		if (!has_name_of(fresh, line))
			len += write_line(line, merged + len);
	}
	while (next_line(&fresh, &line)) {
		if (!may_add && !has_name_of(stored, line))
			continue;
		has_changed |= !has_line(stored, line);
		len += write_line(line, merged + len);
	}
	if (has_changed)
		*out_headers = str_of(merged, len);
	return has_changed;
}

int ledger_renew_credentials(struct ledger *ledger, struct store_command *command,
			     struct store_operation *record, bool *out_changes)
{
	int64_t op = id_op(&record->id);
	struct store_request request;
	struct arena mem;
	int r;

	if (!command->caller.credentials.len || !operation_is_open(record->state))
		return 0;
	arena_init(&mem, INT32_MAX); /* the stored body was bounded when it was claimed */
	r = ledger_read_request(ledger, op, &mem, &request);
	if (r == 0 && request.method.len)
		r = credentials_merge(request.headers, command->caller.credentials,
				      command->kind == STORE_CLAIM, &mem, &request.headers);
	if (r > 0 && out_changes) {
		*out_changes = true;
	} else if (r > 0) {
		r = ledger_put_request(ledger, op, &request);
		if (r == 0 && record->state == STATE_QUEUED &&
		    (record->answer.status == 401 || record->answer.status == 403))
			r = retry_now(ledger, command, record);
	}
	arena_fini(&mem);
	return r < 0 ? r : 0;
}

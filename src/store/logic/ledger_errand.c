/*
 * What the gate sees to by itself: operations that are due, and the requests they are sent with.
 *
 * Taking is picking up: state, lock, attempt and epoch in one transaction, before a byte leaves.
 * Where nobody knows whether it was committed, whoever took has the errands nevertheless: it does
 * not send them, and settles each as not sent until it is certain. An epoch is never given twice
 * (claim_epoch()), so this cannot end somebody else's sending.
 *
 * Looking leases: an unknown operation that has been handed out is not due again for
 * STORE_LEASE_MS, unless whoever has it says otherwise. If it dies, that is how long the operation
 * is left alone.
 */
#include "store/logic/ledger.h"

#include "base/err.h"
#include "store/logic/approvals.h"
#include "store/logic/keys/freed_keys.h"
#include "store/logic/pending/unfinished.h"
#include "store/logic/pending/unsent.h"
#include "store/logic/sharing.h"

#include <stdio.h>
#include <sys/param.h>

enum {
	ROUNDS_MAX = 16, /* of one take, each over STORE_ERRANDS_MAX operations at most */
	CANCELLED_MAX = 2 * STORE_ERRANDS_MAX, /* a round is begun while half of it is free */
};

/* 1: it is an errand; 0: it is none; < 0. */
static int take_one(struct ledger *ledger, struct store_command *command, int64_t op,
		    struct store_errand *errand);

static struct vault_place place_of(int64_t op)
{
	return (struct vault_place){"request", op, STR("")};
}

int ledger_put_request(struct ledger *ledger, int64_t op, const struct store_request *request)
{
	const struct str texts[] = {request->target, request->headers, request->body,
				    request->lookup};
	struct store_request row = *request;
	[[gnu::cleanup(arena_fini)]] struct arena mem = {.ceiling = INT32_MAX};
	int r;

	r = ledger_encrypt_path(ledger, &mem, &row.key_place); /* it has the upstream's URL */
	if (r == 0 && ledger->vault) {
		row.target = row.headers = row.lookup = STR("");
		r = ledger_seal(ledger, place_of(op), texts, 4, &row.body);
	}
	if (r == 0)
		r = ledger->rows->request_put(ledger, op, &row, ledger->vault != NULL);
	return r;
}

static int read_sealed(struct ledger *ledger, int64_t op, struct str sealed, struct arena *mem,
		       struct store_request *request)
{
	struct str texts[4];
	int r = ledger_unseal(ledger, place_of(op), sealed, mem, texts, 4);

	if (r < 0)
		return r;
	request->target = texts[0];
	request->headers = texts[1];
	request->body = texts[2];
	request->lookup = texts[3];
	return 0;
}

/* None is no failure: *out_request is zeroed. */
int ledger_read_request(struct ledger *ledger, int64_t op, struct arena *mem,
			struct store_request *out_request)
{
	struct store_request row = {0}; /* a store fills only its columns */
	bool is_sealed;
	int r = op_has_rule(op) ? ledger->rows->request_get(ledger, op, &row, &is_sealed)
				: STORE_ABSENT;

	*out_request = (struct store_request){0};
	if (r != 0)
		return r < 0 ? r : 0;
	if (!arena_keep(mem, &row.method) || !arena_keep(mem, &row.key_place) ||
	    ledger_decrypt_path(ledger, mem, &row.key_place) != 0)
		return FAIL_MEMORY;
	if (is_sealed)
		r = read_sealed(ledger, op, row.body, mem, &row);
	else if (!arena_keep(mem, &row.target) || !arena_keep(mem, &row.headers) ||
		 !arena_keep(mem, &row.body) || !arena_keep(mem, &row.lookup))
		r = FAIL_MEMORY;
	if (r == 0)
		*out_request = row;
	return r;
}

/*
 * Operations whose due time means nothing because the clock was set back: it was stored in what is
 * now the future, or lies further ahead than any backoff. They are due now. Returns how many.
 */
static int read_misdated(struct ledger *ledger, const struct store_command *command,
			 struct row_hit *out_hits, int limit)
{
	bool is_take = command->kind == STORE_TAKE;
	struct row_scan scan = {.kind = is_take ? SCAN_QUEUED_SCHEDULED : SCAN_POLLED_SCHEDULED,
				.from = time_add(ledger->now_ms, CLOCK_SLACK_MS + 1),
				.to = INT64_MAX - 1,
				.upstream = command->operation.upstream};
	int count = ledger->rows->scan(ledger, &scan, out_hits, limit);

	if (count != 0 || !is_take)
		return count;
	scan.kind = SCAN_QUEUED_DUE;
	scan.from = time_add(ledger->now_ms, QUEUED_WAIT_MAX_MS + 1);
	return ledger->rows->scan(ledger, &scan, out_hits, limit);
}

/* Their keys, longest due first, before any of them is changed. */
static int read_due(struct ledger *ledger, const struct store_command *command, int64_t until_ms,
		    struct row_hit *out_hits, int limit)
{
	const struct row_scan scan = {.kind = command->kind == STORE_TAKE ? SCAN_QUEUED_DUE
									  : SCAN_POLLED_DUE,
				      .from = 1,
				      .to = until_ms,
				      .upstream = command->operation.upstream};
	int count = read_misdated(ledger, command, out_hits, limit);

	for (int i = 0; i < count; i++)
		out_hits[i].value = ledger->now_ms;
	return count != 0 ? count : ledger->rows->scan(ledger, &scan, out_hits, limit);
}

static int read_next_due(struct ledger *ledger, struct store_command *command)
{
	struct row_hit next = {0};
	int r = read_due(ledger, command, INT64_MAX - 1, &next, 1);

	command->take.due_ms = next.value;
	return r < 0 ? r : 0;
}

int ledger_has_errand(struct ledger *ledger, struct store_command *command)
{
	int r = read_next_due(ledger, command);

	command->take.errand_count = 0;
	if (r < 0)
		return r;
	return command->take.due_ms && command->take.due_ms <= ledger->now_ms;
}

/* What its owner needs of it. All texts are read before anything is changed, so that an arena
 * which has no room leaves the operation as it is. */
static int fill_errand(struct ledger *ledger, struct store_command *command, int64_t op,
		       struct ledger_rule *out_rule, struct store_errand *errand)
{
	struct store_operation *record;
	int r = ledger_read_rule(ledger, op, out_rule);

	*errand = (struct store_errand){0};
	if (r >= 0)
		r = ledger_read(ledger, op, command->mem, &record);
	if (r == 0)
		r = ledger_count_attempts(ledger, record);
	if (r == 0)
		r = ledger_read_request(ledger, op, command->mem, &errand->request);
	if (r == 0 && command->kind == STORE_TAKE && out_rule->flags & RULE_DECLARED)
		r = freed_keys_list(ledger, &out_rule->identity, command->mem, &errand->request);
	if (r != 0)
		return r < 0 ? r : fail(FAIL_UNPLANNED);
	errand->operation = *record;
	errand->fence = out_rule->fence;
	return 0;
}

static int lease_one(struct ledger *ledger, struct store_command *command, int64_t op,
		     struct store_errand *errand)
{
	int64_t until_ms = time_add(ledger->now_ms, STORE_LEASE_MS);
	struct ledger_rule rule;
	int r = fill_errand(ledger, command, op, &rule, errand);

	if (r == 0)
		r = ledger->rows->due_put(ledger, op, STATE_UNKNOWN, until_ms);
	/* Record the holder, so that other gateways need not wait if it stops before it probes. */
	if (r == 0 && ledger->rows->probe_lease && !command->take.is_deferred)
		r = ledger->rows->probe_lease(ledger, op);
	errand->operation.due_ms = until_ms;
	return r < 0 ? r : 1;
}

/* Errands of what is due now. *out_seen: how many were looked at; what has failed is none. */
static int make_round(struct ledger *ledger, struct store_command *command, size_t *out_seen)
{
	struct row_hit hits[STORE_ERRANDS_MAX];
	int r = read_due(ledger, command, ledger->now_ms, hits,
			 command->take.sharing
				 ? 1
				 : (int)(command->take.limit - command->take.errand_count));
	size_t count;

	if (r > 0 && command->take.sharing)
		r = sharing_pick(ledger, command, hits);
	count = r > 0 ? (size_t)r : 0;
	*out_seen = 0;
	while (r >= 0 && *out_seen < count) {
		struct store_errand *errand = &command->take.errands[command->take.errand_count];
		int64_t op = hits[*out_seen].key;

		r = command->kind == STORE_TAKE ? take_one(ledger, command, op, errand)
						: lease_one(ledger, command, op, errand);
		if (r > 0)
			command->take.errand_count++;
		if (r >= 0)
			++*out_seen;
	}
	return r < 0 ? r : 0;
}

static bool may_go_on(const struct store_command *command)
{
	return command->take.errand_count < command->take.limit &&
	       command->take.cancelled_count + STORE_ERRANDS_MAX <= CANCELLED_MAX;
}

/*
 * Round after round, since one that is cancelled gives its turn to the next; as many as there is
 * memory for, the rest is still due.
 */
int ledger_make_errands(struct ledger *ledger, struct store_command *command)
{
	size_t seen = 1, all = 0;
	int rounds = command->take.sharing ? ROUNDS_MAX * STORE_ERRANDS_MAX : ROUNDS_MAX;
	int r = 0;

	require(command->take.limit >= 1 && command->take.limit <= STORE_ERRANDS_MAX);
	command->take.errand_count = command->take.cancelled_count = 0;
	command->take.errands =
		arena_zalloc(command->mem, command->take.limit * sizeof(*command->take.errands));
	command->take.cancelled =
		arena_zalloc(command->mem, CANCELLED_MAX * sizeof(*command->take.cancelled));
	if (!command->take.errands || !command->take.cancelled)
		return FAIL_MEMORY;
	for (int i = 0; i < rounds && r == 0 && seen && may_go_on(command); i++) {
		r = make_round(ledger, command, &seen);
		all += seen;
	}
	if (r == FAIL_MEMORY && all)
		r = 0;
	return r < 0 ? r : read_next_due(ledger, command);
}

int ledger_list_by_upstream(struct ledger *ledger, struct store_command *command)
{
	const struct row_scan scan = {SCAN_UPSTREAMS, .upstream = command->operation.upstream};
	struct store_list *list = &command->list;
	struct row_hit hits[STORE_ERRANDS_MAX];
	int count = ledger->rows->scan(ledger, &scan, hits, STORE_ERRANDS_MAX), r = count;

	command->page.has_more = count == STORE_ERRANDS_MAX;
	list->found_count = 0;
	list->found = arena_alloc(command->mem, STORE_ERRANDS_MAX * sizeof(*list->found));
	if (!list->found)
		return FAIL_MEMORY;
	for (int i = 0; r >= 0 && i < count; i++) {
		struct store_operation *record;

		r = ledger_read(ledger, hits[i].key, command->mem, &record);
		if (r == 0)
			list->found[list->found_count++] = *record;
	}
	return MIN(r, 0);
}

/* The state changes, and with it everything that hangs on it. */
static int change_state(struct ledger *ledger, struct store_command *command,
			const struct store_operation *record, const struct ledger_rule *rule)
{
	const struct ledger_step step = {
		.op = id_op(&record->id), .before = STATE_QUEUED, .next = record->state};
	int r = ledger_update(ledger, record);

	if (r == 0)
		r = ledger_follow(ledger, rule, &step, command);
	ledger->counts[step.before]--;
	ledger->counts[step.next]++;
	return r;
}

/* The resource has changed since its caller looked: sending it now would be a surprise. */
static int cancel_outdated(struct ledger *ledger, struct store_command *command,
			   struct store_operation *record, struct ledger_rule *rule,
			   const struct ledger_lock *lock)
{
	char reason[160];
	int r;

	snprintf(reason, sizeof(reason),
		 "the lock was at version %llu when the operation was dequeued; expected %lld",
		 (unsigned long long)lock->version, (long long)rule->version);
	if (operation_move(record->state, EVENT_CANCELLED, &record->state) != 0)
		return fail(FAIL_UNPLANNED);
	record->updated_ms = ledger->now_ms;
	record->expires_ms = time_add(ledger->now_ms, rule->plain_ms);
	record->due_ms = 0;
	record_set_reason(record, REASON_OTHER, str_from(reason));
	record_set_decider(record, DECIDER_GATEWAY);
	command->take.cancelled[command->take.cancelled_count++] = record->id;
	r = record->is_version_2 ? unfinished_mark(ledger, command, record, rule) : 0;
	if (r == 0)
		r = change_state(ledger, command, record, rule);
	return r == 0 ? ledger_say_outdated(ledger, record) : r;
}

/* Is it this one's turn? 1 yes; 0 no, and it waits on; < 0. */
static int has_turn(struct ledger *ledger, const struct ledger_rule *rule, int64_t op,
		    struct ledger_lock *out_lock)
{
	int64_t before;
	int r = ledger->rows->lock_get(ledger, rule->lock, out_lock);

	if (r == 0)
		r = ledger_lock_before(ledger, out_lock, &before);
	if (r != 0)
		return r < 0 ? r : fail(FAIL_UNPLANNED);
	if (before == op)
		return 1;
	return ledger->rows->due_put(ledger, op, STATE_QUEUED, INT64_MAX);
}

static int begin_sending(struct ledger *ledger, struct store_command *command,
			 const struct ledger_rule *rule, const struct ledger_lock *lock,
			 struct store_errand *errand)
{
	struct store_operation *record = &errand->operation;
	int64_t op = id_op(&record->id);
	int r = 0;

	record_send(record, ledger->engine.doubts, ledger->now_ms);
	ledger_own(ledger, record);
	if (lock->key)
		r = ledger_take_lock(ledger, lock, op, &errand->fence);
	if (r == 0)
		r = ledger_put_sending(ledger, op, errand->fence, record->sent_ms);
	if (r == 0)
		r = change_state(ledger, command, record, rule);
	errand->attempt_number = record->attempts + 1;
	if (r == 0)
		r = ledger_add_attempt(ledger, record, &command->attempt);
	return r == 0 ? ledger_say_taken(ledger, errand, &command->attempt) : r;
}

/*
 * Looked at once more where it would be sent, whatever brought it into the queue: 1; 0: it was not
 * agreed to, and stays where it is until somebody cancels it; < 0.
 */
static int is_agreed_to(struct ledger *ledger, struct store_command *command,
			struct store_errand *errand)
{
	int64_t op = id_op(&errand->operation.id);
	struct hash agreed;
	int r = ledger_read_approval(ledger, op, command->mem, false, &errand->approval, &agreed);

	if (r < 0)
		return r;
	if (r == 0 && approval_lets(&errand->approval, &agreed, &errand->operation.fingerprint))
		return 1;
	log_note(ledger->log, LOG_ERROR, "store_not_agreed", "operation",
		 FORMAT_ID(&errand->operation.id));
	return ledger->rows->due_put(ledger, op, STATE_QUEUED, INT64_MAX);
}

static int take_one(struct ledger *ledger, struct store_command *command, int64_t op,
		    struct store_errand *errand)
{
	struct ledger_lock lock = {0};
	struct ledger_rule rule;
	int r = fill_errand(ledger, command, op, &rule, errand);

	if (r < 0)
		return r;
	if (errand->operation.state != STATE_QUEUED || !errand->operation.is_dispatched)
		return ledger->rows->due_put(ledger, op, errand->operation.state, 0);
	if (rule.flags & RULE_APPROVAL) {
		r = is_agreed_to(ledger, command, errand);
		if (r <= 0)
			return r;
	}
	if (rule.flags & RULE_LOCK) {
		r = rule.flags & RULE_SUSPENDED
			    ? unsent_has_turn(ledger, command, &errand->operation, &rule, &lock)
			    : has_turn(ledger, &rule, op, &lock);
		if (r <= 0)
			return r;
	}
	if (rule.flags & RULE_VERSION && !version_is(rule.version, lock.version))
		return cancel_outdated(ledger, command, &errand->operation, &rule, &lock);
	r = begin_sending(ledger, command, &rule, &lock, errand);
	if (r == 0)
		r = unsent_begin_attempt(ledger, NULL, &errand->operation, &rule);
	return r < 0 ? r : 1;
}

int ledger_postpone(struct ledger *ledger, struct store_command *command)
{
	struct store_operation *record;
	struct ledger_rule rule;
	int r = ledger_read_whole(ledger, command, &record);

	if (r != 0)
		return r;
	command->record = record;
	if (record_postpone(record, command, ledger->now_ms) != 0)
		return STORE_LOST;
	if (record_is_finishing(record)) {
		r = ledger_read_rule(ledger, id_op(&record->id), &rule);
		r = r == 0 ? unfinished_follow(ledger, command, record, &rule) : MIN(r, 0);
	}
	command->makes_due = record->due_ms && record->due_ms != INT64_MAX;
	if (r == 0)
		r = ledger_update(ledger, record);
	if (r == 0 && command->poll && record_is_running_job(record))
		r = ledger_set_stalled(ledger, record, record->tries >= STALLED_AFTER_POLLS);
	return r < 0 ? r : ledger_record_attempt(ledger, record, &command->attempt);
}

/*
 * Repeats and past requests, for operators (store/history.h).
 *
 * Identical operations form a doubly linked list of aliases, whatever their outcomes. Which of them
 * executed is worked out on reading, so resolving one changes the marks of all.
 * A list of one marks an idempotent write whose record does not show that.
 */
#include "store/logic/ledger.h"

#include "base/err.h"

static int set_earlier(struct ledger *ledger, int64_t op, int64_t earlier)
{
	struct duplicate_link link;
	int r = alias_read(ledger, alias_duplicate(op, &link));

	link.earlier = earlier;
	return r == 0 && link.op ? alias_write(ledger, alias_duplicate(op, &link)) : r;
}

int ledger_link(struct ledger *ledger, const struct store_command *command)
{
	int64_t op = id_op(&command->operation.id), earlier_op = id_op(&command->earlier);
	struct store_operation own = {0}, earlier = {0};
	struct duplicate_link link = {0}, before = {0};
	int r = ledger->rows->operation_get(ledger, op, NULL, &own);

	if (r == 0)
		r = ledger->rows->operation_get(ledger, earlier_op, NULL, &earlier);
	if (r != 0 || own.tenant != earlier.tenant ||
	    !(command->spans_accounts || hash_equal(&own.fingerprint, &earlier.fingerprint)))
		return r;
	r = alias_read(ledger, alias_duplicate(op, &link));
	if (r == 0 && op == earlier_op) {
		link.op = op;
		return alias_write(ledger, alias_duplicate(op, &link));
	}
	if (r == 0)
		r = alias_read(ledger, alias_duplicate(earlier_op, &before));
	if (r != 0 || link.op || (!before.op && claim_may_retry(&earlier)))
		return r;
	link = (struct duplicate_link){op, earlier_op, before.later};
	before = (struct duplicate_link){earlier_op, before.earlier, op};
	if (link.later)
		r = set_earlier(ledger, link.later, op);
	if (r == 0)
		r = alias_write(ledger, alias_duplicate(earlier_op, &before));
	return r == 0 ? alias_write(ledger, alias_duplicate(op, &link)) : r;
}

/* A lookup can complete an operation without sending it. */
static bool has_executed(const struct store_operation *record)
{
	return record->state == STATE_COMPLETED && record->forwarded;
}

/* The fingerprint covers the account, so a duplicate with another one is another account's. */
static int add_duplicates(struct ledger *ledger, const struct store_command *command,
			  const struct store_operation *record, bool is_later,
			  struct store_repeats *repeats)
{
	int64_t op = id_op(&record->id);
	int r = 0;

	for (int step = 0; r == 0 && step < STORE_DUPLICATE_STEPS; step++) {
		struct store_operation other = {0};
		struct duplicate_link link = {0};
		bool is_foreign;

		r = alias_read(ledger, alias_duplicate(op, &link));
		repeats->is_idempotent |= link.op && !link.earlier && !link.later;
		op = is_later ? link.later : link.earlier;
		if (r != 0 || !op)
			break;
		r = ledger->rows->operation_get(ledger, op, NULL, &other);
		if (r == 0)
			r = ledger_count_attempts(ledger, &other);
		if (r == 0)
			r = ledger->rows->attempt_totals(ledger, &other);
		is_foreign = !hash_equal(&other.fingerprint, &record->fingerprint);
		if (r != 0 || !has_executed(&other) || (is_foreign && !command->spans_accounts))
			continue;
		repeats->duplicates[repeats->duplicate_count++] = other.id;
		repeats->spans_accounts |= is_foreign;
	}
	return r < 0 ? r : 0;
}

static bool lists_task(const struct store_command *command)
{
	return command->kind == STORE_LIST && command->list.filter_task.len;
}

static int copy_task_requests(const struct store_command *command, const struct store_find *find,
			      struct store_repeats *repeats)
{
	repeats->requests =
		arena_alloc(command->mem, (find->attempt_count + 1) * sizeof(*repeats->requests));
	for (size_t i = 0; repeats->requests && i < find->attempt_count; i++) {
		const struct store_attempt *attempt = &find->attempts[i];
		struct store_task_request *request = &repeats->requests[repeats->request_count];

		if (attempt->by != ACTOR_CALLER || !attempt->run.len ||
		    !str_equal(attempt->task, command->list.filter_task))
			continue;
		*request = (struct store_task_request){
			arena_str(command->mem, attempt->run), attempt->at_ms,
			attempt->outcome ? attempt->outcome : OUTCOME_RUNNING};
		if (!request->run.at)
			return FAIL_MEMORY;
		repeats->request_count++;
	}
	return repeats->requests ? 0 : FAIL_MEMORY;
}

static int count_retries(struct ledger *ledger, const struct store_command *command,
			 const struct store_operation *record, struct store_repeats *repeats)
{
	struct arena mem;
	struct store_command find = {.mem = &mem};
	int r;

	arena_init(&mem, INT32_MAX);
	r = ledger->rows->list_related(ledger, &find, &(struct store_operation){.id = record->id});
	for (size_t i = 1; r == 0 && i < find.find.attempt_count; i++) {
		const struct store_attempt *attempt = &find.find.attempts[i];

		repeats->held += attempt_is_held(attempt);
		repeats->replayed +=
			attempt->by == ACTOR_CALLER && outcome_is_replay(attempt->outcome);
	}
	if (r == 0 && lists_task(command))
		r = copy_task_requests(command, &find.find, repeats);
	arena_fini(&mem);
	return r;
}

int ledger_read_repeats(struct ledger *ledger, const struct store_command *command,
			struct store_operation *record)
{
	struct store_repeats *repeats = arena_zalloc(command->mem, sizeof(*repeats));
	struct repeat_permit permit = {0};
	int r;

	if (!repeats)
		return FAIL_MEMORY;
	record->repeats = repeats;
	r = record->stopped || lists_task(command) ? count_retries(ledger, command, record, repeats)
						   : 0;
	if (r == 0 && repeats->held)
		r = alias_read(ledger, alias_permit(&record->id, &permit));
	repeats->allowed_ms = permit.at_ms;
	repeats->is_permit_used = permit.taken_by != 0;
	if (r != 0 || !has_executed(record))
		return r;
	repeats->is_idempotent = blocking_of(record).kind == BLOCKING_IDEMPOTENT;
	r = add_duplicates(ledger, command, record, false, repeats);
	return r == 0 ? add_duplicates(ledger, command, record, true, repeats) : r;
}

int ledger_requests(struct ledger *ledger, struct store_command *command)
{
	struct store_requests *requests = &command->requests;
	int r;

	requests->count = 0;
	r = ledger->rows->list(ledger, command);
	for (size_t i = 0; r == 0 && i < requests->count; i++) {
		struct store_request_row *row = &requests->rows[i];
		struct repeat_permit permit = {0};

		if (!row->outcome)
			row->outcome = OUTCOME_RUNNING;
		if (row->is_held && requests->run.len)
			r = alias_read(ledger, alias_permit(&row->id, &permit));
		row->is_allowed = permit.at_ms >= row->at_ms;
	}
	return r;
}

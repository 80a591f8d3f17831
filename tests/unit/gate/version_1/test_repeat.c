/* Shows each row of the repeat rule, and its invariants for all kinds and facts. */
#include "gate_test.h"

#include "store/logic/version_1/rule.h"

enum { KINDS = REPEAT_IDEMPOTENT + 1, SAMPLES = 100000 };

enum {
	RUN = REPEAT_RUN,
	JOIN = REPEAT_JOIN,
	REPLAY = REPEAT_REPLAY,
	HOLD = REPEAT_HOLD,
	BLOCK = REPEAT_BLOCK,
	BUSY = REPEAT_BUSY,
	CONFLICT = REPEAT_CONFLICT,
};

#define UNKNOWN	  .is_open = true, .is_unknown = true
#define CREATION  .task.matches = true, .task.is_remembered = true
#define SAME_USER .key.matches = true, .key.is_same_user = true
#define TOOL	  .request.is_tool_call = true
#define NAMED	  .confirmation.names_it = true
#define NEWEST	  .confirmation.is_of_newest = true
#define CLEARED	  .task.is_route_cleared = true
#define DELIVERED .is_delivered = true

/* `reason` is for the kind in `facts`, which is guarded by default. */
static const struct {
	enum repeat_reason reason;
	unsigned idempotent, repeatable, guarded;
	struct repeat_facts facts;
} rows[] = {
	/* clang-format off */
	{REASON_WINDOW_PASSED, RUN, RUN, RUN, {DELIVERED, .is_past_window = true}},
	{REASON_BUSINESS_KEY, RUN, RUN, RUN, {.has_business_key = true}},
	{REASON_PERMITTED, RUN, RUN, RUN, {UNKNOWN, .has_permit = true}},
	{REASON_PERMITTED, RUN, RUN, RUN, {NAMED}},
	{REASON_PERMITTED, RUN, RUN, RUN, {NAMED, UNKNOWN, .is_elsewhere = true}},
	{REASON_PERMITTED, RUN, RUN, RUN, {NAMED, .is_similar = true, NEWEST}},
	{REASON_PERMITTED, RUN, RUN, RUN, {UNKNOWN, .confirmation.came_later = true}},
	{REASON_PERMITTED, RUN, RUN, RUN, {CREATION, CLEARED, .task.obstacle = TASK_DELETED}},
	{REASON_TASK_DISMISSED, RUN, RUN, RUN, {.task.names_other_user = true}},
	{REASON_TASK_DISMISSED, RUN, RUN, RUN, {.task.is_deleted = true}},
	{REASON_TASK_DISMISSED, RUN, RUN, RUN, {.task.other_run.memory = TASK_FAILURE}},
	{REASON_TASK_DISMISSED, RUN, RUN, RUN, {.task.other_run.memory = TASK_SIGN_IN}},
	{REASON_TASK_DISMISSED, RUN, RUN, RUN, {.task.other_run.is_replaced = true}},
	{REASON_TASK_DISMISSED, RUN, RUN, RUN, {.task.other_run.has_other_credential = true}},
	{REASON_SHARED_KEY, RUN, RUN, RUN, {SAME_USER, .key.is_lost = true, .key.is_shared = true}},
	{REASON_SAME_CALLER, CONFLICT, CONFLICT, CONFLICT, {SAME_USER, .key.is_same_caller = true}},
	{REASON_SAME_USER, CONFLICT, CONFLICT, CONFLICT, {SAME_USER, .key.is_lost = true}},
	{REASON_SAME_USER, RUN, RUN, RUN, {SAME_USER}},
	{REASON_OTHER_ACCOUNT, RUN, RUN, RUN, {.key.matches = true, .key.is_lost = true}},
	{REASON_TASK_NO_CREATION, RUN, RUN, RUN, {.task.matches = true}},
	{REASON_TASK_NO_CREATION, RUN, RUN, RUN, {CREATION, .is_unsent = true, .is_foreign = true}},
	{REASON_TASK_OBSTACLE, HOLD, HOLD, HOLD, {CREATION, .task.obstacle = TASK_DIFFERS}},
	{REASON_TASK_RESERVED, BUSY, BUSY, BUSY, {CREATION, .is_awaited = true}},
	{REASON_TASK_UNKNOWN, JOIN, JOIN, JOIN, {CREATION, UNKNOWN, .is_stale = true}},
	{REASON_TASK_CREATION, JOIN, JOIN, JOIN, {CREATION, .is_open = true}},
	{REASON_TASK_CREATION, REPLAY, REPLAY, REPLAY, {CREATION, .is_other_caller = true}},
	{REASON_RETRY, REPLAY, REPLAY, REPLAY, {DELIVERED, .request.is_retry = true}},
	{REASON_ONCE, REPLAY, REPLAY, REPLAY,
	 {DELIVERED, .is_followed = true, .request.is_once = true}},
	{REASON_ONCE, JOIN, JOIN, JOIN,
	 {.is_open = true, .is_awaited = true, .request.is_once = true}},
	{REASON_RESUMED, RUN, RUN, RUN, {DELIVERED, .is_resumable = true}},
	{REASON_ABANDONED, RUN, HOLD, HOLD,
	 {DELIVERED, .is_similar = true, .request.is_abandoned = true}},
	{REASON_ABANDONED, RUN, HOLD, HOLD,
	 {.is_renewed = true, .is_awaited = true, .request.is_abandoned = true}},
	{REASON_ABANDONED, REPLAY, HOLD, HOLD,
	 {DELIVERED, .request.is_parallel = true, .request.is_abandoned = true}},
	{REASON_RENEWED_IN_PARALLEL, RUN, RUN, RUN, {.is_renewed = true, .is_awaited = true}},
	{REASON_PENDING, JOIN, JOIN, JOIN,
	 {.is_open = true, .is_pending = true, .is_stale = true, .is_foreign = true}},
	{REASON_PENDING, JOIN, JOIN, JOIN, {UNKNOWN, .is_pending = true, .is_stale = true}},
	{REASON_NO_EFFECT, RUN, RUN, RUN, {DELIVERED, .had_no_effect = true}},
	{REASON_NO_EFFECT, RUN, RUN, RUN, {.had_no_effect = true, .request.is_parallel = true}},
	{REASON_NO_EFFECT, RUN, RUN, RUN, {.is_elsewhere = true, .is_other_server = true}},
	{REASON_NO_EFFECT, JOIN, JOIN, JOIN, {.is_open = true, .had_no_effect = true}},
	{REASON_LATE, RUN, RUN, RUN, {.is_stale = true}},
	{REASON_LATE, RUN, RUN, HOLD, {TOOL, .is_stale = true}},
	{REASON_IDEMPOTENT, RUN, REPLAY, REPLAY,
	 {.request.kind = REPEAT_IDEMPOTENT, .is_partial = true}},
	{REASON_SIMILAR, RUN, HOLD, HOLD, {.is_similar = true}},
	{REASON_SIMILAR, RUN, RUN, RUN, {DELIVERED, .is_similar = true}},
	{REASON_SIMILAR, RUN, RUN, RUN, {.is_similar = true, .is_awaited = true}},
	{REASON_SIMILAR, RUN, HOLD, HOLD,
	 {.is_similar = true, .is_awaited = true, .may_be_orphaned = true}},
	{REASON_SIMILAR, RUN, BLOCK, BLOCK, {TOOL, UNKNOWN, .is_similar = true}},
	{REASON_SIMILAR, RUN, RUN, HOLD,
	 {TOOL, DELIVERED, .is_similar = true, .has_other_key = true}},
	{REASON_SIMILAR, RUN, RUN, RUN,
	 {TOOL, .is_similar = true, .has_other_key = true, .is_separate = true}},
	{REASON_ELSEWHERE, RUN, HOLD, HOLD, {.is_elsewhere = true}},
	{REASON_ELSEWHERE, RUN, RUN, HOLD, {.is_elsewhere = true, .is_connected = true}},
	{REASON_ELSEWHERE, RUN, RUN, RUN,
	 {DELIVERED, .is_elsewhere = true, .is_separate = true}},
	{REASON_UNKNOWN, RUN, JOIN, JOIN, {UNKNOWN}},
	{REASON_UNKNOWN, RUN, JOIN, JOIN,
	 {UNKNOWN, .is_renewed = true, .is_awaited = true, .may_be_orphaned = true}},
	{REASON_UNKNOWN, RUN, RUN, JOIN, {UNKNOWN, .is_stale = true}},
	{REASON_RUNNING, JOIN, JOIN, JOIN, {.is_open = true, .is_followed = true}},
	{REASON_RUNNING, RUN, JOIN, JOIN, {.is_open = true, .request.is_overdue = true}},
	{REASON_RUNNING, RUN, BUSY, BUSY, {.is_open = true, .is_awaited = true}},
	{REASON_RUNNING, RUN, JOIN, JOIN, {TOOL, .is_open = true, .is_awaited = true}},
	{REASON_FOLLOWED, RUN, HOLD, HOLD, {.is_followed = true}},
	{REASON_MAYBE_LOST, RUN, HOLD, HOLD, {.may_be_unread = true}},
	{REASON_UNFETCHED, RUN, HOLD, REPLAY, {.is_stale = true, .is_recovered = true}},
	{REASON_UNFETCHED, RUN, HOLD, HOLD, {.is_stale = true, .is_promised = true}},
	{REASON_LOST, REPLAY, REPLAY, REPLAY, {.is_delivered = false}},
	{REASON_LOST, REPLAY, REPLAY, REPLAY, {.is_renewed = true}},
	{REASON_RENEWED, RUN, RUN, RUN, {DELIVERED, .is_renewed = true}},
	{REASON_UNSCOPED, RUN, HOLD, HOLD, {DELIVERED, .is_unscoped = true}},
	{REASON_PARALLEL, RUN, HOLD, HOLD, {DELIVERED, .request.is_parallel = true}},
	{REASON_AFTER_WRITE, RUN, RUN, HOLD,
	 {DELIVERED, .request.kind = REPEAT_AFTER_WRITE, .is_followed = true,
	  .is_same_connection = true}},
	{REASON_UNREAD, RUN, HOLD, HOLD, {DELIVERED, .may_be_unread = true}},
	{REASON_AFTER_ERROR, RUN, RUN, HOLD,
	 {DELIVERED, .request.kind = REPEAT_SETS_STATE, .has_new_error = true}},
	{REASON_DELIVERED, RUN, RUN, HOLD, {DELIVERED}},
	{REASON_OTHER_CALLER, RUN, HOLD, HOLD, {.is_similar = true, .is_other_caller = true}},
	{REASON_OTHER_CALLER, CONFLICT, CONFLICT, CONFLICT, {TOOL, .is_other_caller = true}},
	{REASON_CONFIRMED, RUN, RUN, RUN, {DELIVERED, .request.is_confirmed = true}},
	/* clang-format on */
};

static unsigned verdict_for(struct repeat_facts facts, enum repeat_kind kind)
{
	facts.request.kind = kind;
	return repeat_decide(&facts).verdict;
}

static void every_reason_has_the_verdicts_of_the_manual(void **state)
{
	unsigned last = 0;

	for (size_t i = 0; i < sizeof(rows) / sizeof(rows[0]); i++) {
		const struct repeat_decision decision = repeat_decide(&rows[i].facts);

		assert_in_range(rows[i].reason, last, last + 1);
		last = rows[i].reason;
		assert_int_equal(decision.reason, last);
		assert_int_equal(verdict_for(rows[i].facts, REPEAT_IDEMPOTENT), rows[i].idempotent);
		assert_int_equal(verdict_for(rows[i].facts, REPEAT_FREE), rows[i].repeatable);
		assert_int_equal(verdict_for(rows[i].facts, REPEAT_GUARDED), rows[i].guarded);
		if (last == REASON_AFTER_WRITE || last == REASON_AFTER_ERROR)
			assert_int_equal(decision.verdict, last == REASON_AFTER_WRITE ? RUN : HOLD);
	}
	assert_int_equal(last, REASON_CONFIRMED);
}

/* A late retry, a waiting client and another caller can get different verdicts in each. */
static void both_protocols_follow_the_manual(void **state)
{
	const struct repeat_facts late = {.is_stale = true}, late_call = {TOOL, .is_stale = true};

	for (size_t i = 0; i < sizeof(rows) / sizeof(rows[0]); i++) {
		struct repeat_facts call = rows[i].facts;

		if (rows[i].reason == REASON_LATE || call.is_awaited || call.is_other_caller)
			continue;
		call.request.is_tool_call = true;
		assert_int_equal(verdict_for(call, REPEAT_IDEMPOTENT), rows[i].idempotent);
		assert_int_equal(verdict_for(call, REPEAT_FREE), rows[i].repeatable);
		assert_int_equal(verdict_for(call, REPEAT_GUARDED), rows[i].guarded);
	}
	for (enum repeat_kind kind = REPEAT_GUARDED; kind <= REPEAT_IDEMPOTENT; kind++) {
		assert_int_equal(verdict_for(late, kind), RUN);
		assert_int_equal(verdict_for(late_call, kind), kind == REPEAT_GUARDED ? HOLD : RUN);
	}
}

static void permits_and_dismissals_have_limits(void **state)
{
	const struct repeat_facts stopped[] = {
		{NAMED, UNKNOWN},
		{NAMED, UNKNOWN, .is_elsewhere = true, .confirmation.has_business_key = true},
		{NAMED, UNKNOWN, .is_similar = true, NEWEST},
		{NAMED, .is_similar = true},
		{.is_open = true, .confirmation.came_later = true},
		{CREATION, CLEARED, .task.obstacle = TASK_ERROR},
		{.task.other_run.memory = TASK_SIGN_IN, .task.is_declared = true},
		{.task.other_run.memory = TASK_SUCCESS},
	};

	for (size_t i = 0; i < sizeof(stopped) / sizeof(stopped[0]); i++)
		assert_false(repeat_runs(&stopped[i]));
}

/* A match by content, in which each fact holds in one case of four. */
static struct repeat_facts sample(uint64_t *random)
{
	struct repeat_facts it = {0};
	bool *const facts[] = {
		&it.is_open,
		&it.is_pending,
		&it.is_unknown,
		&it.is_unsent,
		&it.may_be_resent,
		&it.had_no_effect,
		&it.is_stale,
		&it.has_new_error,
		&it.is_partial,
		&it.is_delivered,
		&it.may_be_unread,
		&it.is_awaited,
		&it.may_be_orphaned,
		&it.is_connected,
		&it.is_promised,
		&it.is_recovered,
		&it.is_followed,
		&it.is_similar,
		&it.is_renewed,
		&it.is_foreign,
		&it.is_elsewhere,
		&it.is_unscoped,
		&it.is_same_connection,
		&it.request.is_tool_call,
		&it.request.is_retry,
		&it.request.is_parallel,
		&it.request.is_overdue,
		&it.request.is_abandoned,
	};

	for (size_t i = 0; i < sizeof(facts) / sizeof(facts[0]); i++) {
		*random = *random * 6364136223846793005u + 1442695040888963407u;
		*facts[i] = *random >> 62 == 0;
	}
	it.is_open |= it.is_unknown || it.is_pending;
	it.request.kind = (enum repeat_kind)((*random >> 32) % KINDS);
	return it;
}

/* Calls `check` for the seeded samples that have this verdict; REPEAT_UNDECIDED: for all. */
static void for_each(enum repeat_verdict verdict, void (*check)(struct repeat_facts))
{
	uint64_t random = 1;
	unsigned count = 0;

	for (unsigned i = 0; i < SAMPLES; i++) {
		const struct repeat_facts it = sample(&random);

		if (verdict && repeat_decide(&it).verdict != verdict)
			continue;
		check(it);
		count++;
	}
	assert_true(count > 0);
}

static void check_replay(struct repeat_facts it)
{
	assert_false(it.is_elsewhere || it.is_similar || it.is_open);
	if (it.request.is_retry)
		return;
	assert_false(it.is_followed || it.may_be_unread || it.is_unscoped);
	if (it.request.kind == REPEAT_IDEMPOTENT && it.request.is_abandoned &&
	    it.request.is_parallel)
		assert_false(it.is_partial);
	else
		assert_false(it.is_delivered || it.is_awaited);
}

static void only_a_lost_and_current_result_is_replayed(void **state)
{
	for_each(REPEAT_REPLAY, check_replay);
}

static void check_run(struct repeat_facts it)
{
	bool is_other_write = it.is_similar || it.is_renewed || it.is_elsewhere;
	enum repeat_kind kind = it.request.kind;

	if (!is_other_write)
		assert_false(it.is_pending);
	if (kind == REPEAT_IDEMPOTENT || it.had_no_effect)
		return;
	if (is_other_write && (it.is_delivered || it.is_awaited || it.is_connected))
		return;
	if (it.is_open)
		assert_true(it.is_unknown && it.is_stale && kind != REPEAT_GUARDED &&
			    kind != REPEAT_AFTER_WRITE);
	else if (it.is_delivered)
		assert_true(kind != REPEAT_GUARDED && !it.request.is_parallel);
	else
		assert_true(it.is_stale && !it.is_promised && !it.is_recovered);
}

static void a_lost_or_guarded_write_does_not_run_again_within_the_window(void **state)
{
	for_each(REPEAT_RUN, check_run);
}

static void check_join(struct repeat_facts it)
{
	assert_true(it.is_open && !it.is_elsewhere && !it.is_similar);
}

static void only_the_same_open_write_is_awaited(void **state)
{
	for_each(REPEAT_JOIN, check_join);
}

static void check_refusal(struct repeat_facts it)
{
	assert_int_not_equal(it.request.kind, REPEAT_IDEMPOTENT);
	assert_false(it.had_no_effect);
}

static void only_a_write_that_could_execute_twice_is_refused(void **state)
{
	for_each(REPEAT_HOLD, check_refusal);
	for_each(REPEAT_BLOCK, check_refusal);
	for_each(REPEAT_BUSY, check_refusal);
}

static void check_other_caller(struct repeat_facts it)
{
	unsigned refusal = it.request.is_tool_call ? CONFLICT : HOLD;
	unsigned expected = repeat_runs(&it) ? RUN : refusal;

	it.is_other_caller = true;
	assert_int_equal(repeat_decide(&it).verdict, expected);
}

static void another_caller_never_gets_the_result(void **state)
{
	for_each(REPEAT_UNDECIDED, check_other_caller);
}

static void check_task(struct repeat_facts it)
{
	it.task.matches = it.task.is_remembered = true;
	assert_true(!repeat_runs(&it) || it.is_unsent);
	it.task.obstacle = TASK_DELETED;
	assert_true(repeat_decide(&it).verdict == REPEAT_HOLD || it.is_unsent);
	it.has_permit = true;
	assert_true(repeat_runs(&it));
}

static void a_creation_of_a_task_runs_again_only_with_a_permit(void **state)
{
	for_each(REPEAT_UNDECIDED, check_task);
}

static void check_store_facts(struct repeat_facts it)
{
	bool *const facts[] = {&it.is_past_window, &it.has_business_key, &it.has_permit};

	for (size_t i = 0; i < sizeof(facts) / sizeof(facts[0]); i++) {
		*facts[i] = true;
		assert_true(repeat_runs(&it));
		*facts[i] = false;
	}
}

static void no_further_fact_stops_a_write_that_the_store_passes(void **state)
{
	for_each(REPEAT_UNDECIDED, check_store_facts);
}

static void check_observed(struct repeat_facts it)
{
	const struct repeat_decision enforced = repeat_decide(&it);
	struct repeat_decision observed;

	it.request.is_observed = true;
	observed = repeat_decide(&it);
	assert_int_equal(observed.reason, enforced.reason);
	assert_int_equal(observed.withheld ? observed.withheld : observed.verdict,
			 enforced.verdict);
	if (it.is_pending || it.may_be_resent || it.is_promised || it.had_no_effect)
		assert_int_equal(observed.verdict, enforced.verdict);
	else
		assert_int_equal(observed.verdict, RUN);
}

static void an_observed_write_runs_unless_the_gateway_may_send_the_earlier_one(void **state)
{
	for_each(REPEAT_UNDECIDED, check_observed);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(every_reason_has_the_verdicts_of_the_manual),
		cmocka_unit_test(both_protocols_follow_the_manual),
		cmocka_unit_test(permits_and_dismissals_have_limits),
		cmocka_unit_test(only_a_lost_and_current_result_is_replayed),
		cmocka_unit_test(a_lost_or_guarded_write_does_not_run_again_within_the_window),
		cmocka_unit_test(only_the_same_open_write_is_awaited),
		cmocka_unit_test(only_a_write_that_could_execute_twice_is_refused),
		cmocka_unit_test(another_caller_never_gets_the_result),
		cmocka_unit_test(a_creation_of_a_task_runs_again_only_with_a_permit),
		cmocka_unit_test(no_further_fact_stops_a_write_that_the_store_passes),
		cmocka_unit_test(
			an_observed_write_runs_unless_the_gateway_may_send_the_earlier_one),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}

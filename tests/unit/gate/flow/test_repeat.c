/* Shows the table of the manual, and the promises of repeat detection for all kinds and facts. */
#include "gate_test.h"

#include "store/logic/repeat/rule.h"

enum { KINDS = REPEAT_IDEMPOTENT + 1, FACTS = (REPEAT_TOOL_CALL << 1) - 1, SAMPLES = 400000 };

enum {
	RUN = REPEAT_RUN,
	JOIN = REPEAT_JOIN,
	REPLAY = REPEAT_REPLAY,
	HOLD = REPEAT_HOLD,
	UNKNOWN = REPEAT_OPEN | REPEAT_UNKNOWN,
};

static void both_protocols_follow_the_manual(void **state)
{
	static const struct {
		unsigned facts;
		unsigned idempotent, repeatable, guarded;
	} rows[] = {
		{REPEAT_OPEN | REPEAT_PENDING, JOIN, JOIN, JOIN},
		{REPEAT_OPEN | REPEAT_PENDING | REPEAT_STALE | REPEAT_FOREIGN, JOIN, JOIN, JOIN},
		{UNKNOWN | REPEAT_PENDING | REPEAT_STALE, JOIN, JOIN, JOIN},
		{REPEAT_NO_EFFECT | REPEAT_DELIVERED, RUN, RUN, RUN},
		{REPEAT_NO_EFFECT | REPEAT_JOINED, RUN, RUN, RUN},
		{REPEAT_OPEN | REPEAT_FOLLOWED, JOIN, JOIN, JOIN},
		{REPEAT_OPEN | REPEAT_OVERDUE, RUN, JOIN, JOIN},
		{UNKNOWN, RUN, JOIN, JOIN},
		{UNKNOWN | REPEAT_STALE, RUN, RUN, JOIN},
		{0, REPLAY, REPLAY, REPLAY},
		{REPEAT_PARTIAL, RUN, REPLAY, REPLAY},
		{REPEAT_STALE | REPEAT_RECOVERED, RUN, HOLD, REPLAY},
		{REPEAT_STALE | REPEAT_PROMISED, RUN, HOLD, HOLD},
		{REPEAT_FOLLOWED, RUN, HOLD, HOLD},
		{REPEAT_UNREAD, RUN, HOLD, HOLD},
		{REPEAT_DELIVERED, RUN, RUN, HOLD},
		{REPEAT_SIMILAR, RUN, HOLD, HOLD},
		{REPEAT_SIMILAR | REPEAT_DELIVERED, RUN, RUN, RUN},
		{REPEAT_RENEWED, REPLAY, REPLAY, REPLAY},
		{REPEAT_RENEWED | REPEAT_DELIVERED, RUN, RUN, RUN},
	};

	for (size_t i = 0; i < 2 * sizeof(rows) / sizeof(rows[0]); i++) {
		unsigned facts = rows[i / 2].facts | (i % 2 ? REPEAT_TOOL_CALL : 0u);

		assert_int_equal(repeat_decide(REPEAT_IDEMPOTENT, facts), rows[i / 2].idempotent);
		assert_int_equal(repeat_decide(REPEAT_FREE, facts), rows[i / 2].repeatable);
		assert_int_equal(repeat_decide(REPEAT_GUARDED, facts), rows[i / 2].guarded);
	}
	/* The one difference: the lost result of a guarded tool outlasts the window. */
	for (enum repeat_kind kind = REPEAT_GUARDED; kind <= REPEAT_IDEMPOTENT; kind++) {
		assert_int_equal(repeat_decide(kind, REPEAT_STALE), RUN);
		assert_int_equal(repeat_decide(kind, REPEAT_STALE | REPEAT_TOOL_CALL),
				 kind == REPEAT_GUARDED ? HOLD : RUN);
	}
}

/* Calls `check` for seeded samples that have this verdict. Each fact holds in one of four. */
static void for_each(enum repeat_verdict verdict, void (*check)(enum repeat_kind, unsigned))
{
	uint64_t random = 1;
	unsigned count = 0;

	for (unsigned i = 0; i < SAMPLES; i++) {
		unsigned facts;

		random = random * 6364136223846793005u + 1442695040888963407u;
		facts = (unsigned)(random >> 40 & random >> 16) & FACTS;
		if (facts & (REPEAT_UNKNOWN | REPEAT_PENDING))
			facts |= REPEAT_OPEN;
		if (repeat_decide(i % KINDS, facts) != verdict)
			continue;
		check(i % KINDS, facts);
		count++;
	}
	assert_true(count > 0);
}

static void check_replay(enum repeat_kind kind, unsigned facts)
{
	assert_false(facts & (REPEAT_ELSEWHERE | REPEAT_SIMILAR | REPEAT_OPEN));
	if (!(facts & REPEAT_RETRY))
		assert_false(facts & (REPEAT_FOLLOWED | REPEAT_DELIVERED | REPEAT_AWAITED |
				      REPEAT_UNREAD | REPEAT_UNSCOPED));
}

static void only_a_lost_and_current_result_is_replayed(void **state)
{
	for_each(REPEAT_REPLAY, check_replay);
}

static void check_run(enum repeat_kind kind, unsigned facts)
{
	unsigned other_write = REPEAT_SIMILAR | REPEAT_RENEWED | REPEAT_ELSEWHERE;

	if (!(facts & other_write))
		assert_false(facts & REPEAT_PENDING);
	if (kind == REPEAT_IDEMPOTENT || facts & REPEAT_NO_EFFECT)
		return;
	if (facts & other_write && facts & (REPEAT_DELIVERED | REPEAT_AWAITED | REPEAT_CONNECTED))
		return;
	if (facts & REPEAT_OPEN)
		assert_true(facts & REPEAT_UNKNOWN && facts & REPEAT_STALE &&
			    !repeat_is_guarded(kind));
	else if (facts & REPEAT_DELIVERED)
		assert_true(kind != REPEAT_GUARDED && !(facts & REPEAT_JOINED));
	else
		assert_int_equal(facts & (REPEAT_STALE | REPEAT_PROMISED | REPEAT_RECOVERED),
				 REPEAT_STALE);
}

static void a_lost_or_guarded_write_does_not_run_again_within_the_window(void **state)
{
	for_each(REPEAT_RUN, check_run);
}

static void check_join(enum repeat_kind kind, unsigned facts)
{
	assert_int_equal(facts & (REPEAT_OPEN | REPEAT_ELSEWHERE | REPEAT_SIMILAR), REPEAT_OPEN);
}

static void only_the_same_open_write_is_awaited(void **state)
{
	for_each(REPEAT_JOIN, check_join);
}

static void check_refusal(enum repeat_kind kind, unsigned facts)
{
	assert_int_not_equal(kind, REPEAT_IDEMPOTENT);
	assert_false(facts & REPEAT_NO_EFFECT);
}

static void only_a_write_that_could_execute_twice_is_refused(void **state)
{
	for_each(REPEAT_HOLD, check_refusal);
	for_each(REPEAT_BLOCK, check_refusal);
	for_each(REPEAT_BUSY, check_refusal);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(both_protocols_follow_the_manual),
		cmocka_unit_test(only_a_lost_and_current_result_is_replayed),
		cmocka_unit_test(a_lost_or_guarded_write_does_not_run_again_within_the_window),
		cmocka_unit_test(only_the_same_open_write_is_awaited),
		cmocka_unit_test(only_a_write_that_could_execute_twice_is_refused),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}

/* Shows the promises of repeat detection for every combination of kind and facts. */
#include "gate_test.h"

#include "gate/flow/repeat.h"

enum { COMBINATIONS = REPEAT_UNREAD << 1, KINDS = REPEAT_FREE + 1 };

/* Calls `check` with the facts of every combination that has this verdict. */
static void for_each(enum repeat_verdict verdict, void (*check)(enum repeat_kind, unsigned))
{
	unsigned count = 0;

	for (unsigned i = 0; i < KINDS * COMBINATIONS; i++) {
		if (repeat_decide(i / COMBINATIONS, i % COMBINATIONS) != verdict)
			continue;
		check(i / COMBINATIONS, i % COMBINATIONS);
		count++;
	}
	assert_true(count > 0);
}

static void check_replay(enum repeat_kind kind, unsigned facts)
{
	assert_false(facts & (REPEAT_ELSEWHERE | REPEAT_SIMILAR | REPEAT_OPEN));
	if (!(facts & REPEAT_RETRY))
		assert_false(facts & (REPEAT_FOLLOWED | REPEAT_DELIVERED | REPEAT_AWAITED |
				      REPEAT_UNSCOPED));
}

static void only_a_lost_and_current_result_is_replayed(void **state)
{
	for_each(REPEAT_REPLAY, check_replay);
}

static void check_run(enum repeat_kind kind, unsigned facts)
{
	if (facts & REPEAT_NO_EFFECT)
		return;
	assert_true(facts & REPEAT_DELIVERED ||
		    (facts & REPEAT_ELSEWHERE && facts & REPEAT_CONNECTED));
	if (kind == REPEAT_GUARDED)
		assert_int_equal(facts & (REPEAT_SIMILAR | REPEAT_UNREAD), REPEAT_SIMILAR);
}

static void a_lost_or_guarded_write_never_runs_again(void **state)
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

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(only_a_lost_and_current_result_is_replayed),
		cmocka_unit_test(a_lost_or_guarded_write_never_runs_again),
		cmocka_unit_test(only_the_same_open_write_is_awaited),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}

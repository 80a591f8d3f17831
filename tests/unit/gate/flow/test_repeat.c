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

static void check_route(enum repeat_kind kind, unsigned facts)
{
	enum repeat_verdict verdict = repeat_decide(kind, facts);

	if (facts & REPEAT_NO_EFFECT)
		return;
	if (verdict == REPEAT_REPLAY)
		assert_false(facts & (REPEAT_SIMILAR | REPEAT_OPEN | REPEAT_FOLLOWED |
				      REPEAT_DELIVERED | REPEAT_AWAITED | REPEAT_UNREAD));
	if (verdict != REPEAT_RUN)
		return;
	if (facts & REPEAT_SIMILAR && facts & (REPEAT_DELIVERED | REPEAT_AWAITED))
		return; /* another write */
	if (facts & REPEAT_UNKNOWN)
		assert_true(kind == REPEAT_ROUTE_UNDECLARED && facts & REPEAT_STALE);
	else if (!(facts & REPEAT_STALE))
		assert_true(kind != REPEAT_ROUTE_GUARDED && facts & REPEAT_DELIVERED &&
			    !(facts & (REPEAT_PARALLEL | REPEAT_JOINED)));
}

static void a_route_never_merges_or_duplicates_a_write(void **state)
{
	for (unsigned kind = REPEAT_ROUTE_UNDECLARED; kind <= REPEAT_ROUTE_GUARDED; kind++) {
		for (unsigned facts = 0; facts < REPEAT_PROMISED << 1; facts++)
			check_route(kind, facts & REPEAT_UNKNOWN ? facts | REPEAT_OPEN : facts);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(only_a_lost_and_current_result_is_replayed),
		cmocka_unit_test(a_lost_or_guarded_write_never_runs_again),
		cmocka_unit_test(only_the_same_open_write_is_awaited),
		cmocka_unit_test(a_route_never_merges_or_duplicates_a_write),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}

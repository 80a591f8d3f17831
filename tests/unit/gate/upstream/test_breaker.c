/* What the circuit breaker pauses, and what an outage costs a queue of jobs. */
#include "gate/upstream/breaker.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

enum { SEEDS = 20, JOBS = 300, ATTEMPTS = 7, TICK_MS = 100 };

static struct breaker breaker;
static int64_t now_ms, retry_ms;

static int reset(void **state)
{
	memset(&breaker, 0, sizeof(breaker));
	now_ms = 0;
	return 0;
}

static enum breaker_verdict admit(struct breaker_write *write)
{
	return breaker_admit(&breaker, write, now_ms, &retry_ms);
}

static bool is_sent(int64_t route, int64_t caller, int64_t job, bool fails)
{
	struct breaker_write write = {route, caller, job};

	if (admit(&write) != BREAKER_SEND)
		return false;
	breaker_record(&breaker, &write, fails ? BREAKER_FAILED : BREAKER_ANSWERED, now_ms);
	return true;
}

static void trip(enum breaker_health health)
{
	for (int job = 1; job <= BREAKER_FAILURES; job++)
		assert_true(is_sent(1, 1, job, true));
	assert_int_equal(admit(&(struct breaker_write){1, 1, 9}), BREAKER_PENDING);
	breaker.health = health;
}

struct day {
	int routes, callers, outage_ms;
	bool reads_work;
};

/* Jobs arrive steadily, and back off from one second. An unknown write ends its job. */
static void check_day(struct day day, unsigned seed)
{
	int64_t start_ms = (int64_t)TICK_MS * (rand_r(&seed) % 100);
	int64_t arrivals_ms = day.outage_ms > 50000 ? day.outage_ms : 50000;
	struct {
		int64_t route, caller, due_ms, attempts;
	} jobs[JOBS] = {0};
	int finished = 0, unknown = 0;

	for (int i = 0; i < JOBS; i++) {
		jobs[i].route = 1 + rand_r(&seed) % day.routes;
		jobs[i].caller = 1 + rand_r(&seed) % day.callers;
		jobs[i].due_ms = i * arrivals_ms / JOBS / TICK_MS * TICK_MS;
	}
	for (reset(NULL); now_ms < arrivals_ms + 64000; now_ms += TICK_MS) {
		bool is_down = now_ms >= start_ms && now_ms < start_ms + day.outage_ms;

		if (now_ms % 1000 == 0 || breaker.health == HEALTH_UNKNOWN)
			breaker.health =
				is_down && !day.reads_work ? HEALTH_FAILING : HEALTH_PASSING;
		for (int i = 0; i < JOBS; i++) {
			if (jobs[i].due_ms != now_ms || jobs[i].attempts == ATTEMPTS)
				continue;
			if (!is_sent(jobs[i].route, jobs[i].caller, i + 1, is_down))
				jobs[i].due_ms += 1000 << jobs[i].attempts++;
			else if (is_down)
				unknown++;
			else
				finished++;
		}
	}
	assert_in_range(unknown, BREAKER_FAILURES, 10);
	if (day.outage_ms <= 30000)
		assert_int_equal(finished + unknown, JOBS);
}

static void an_outage_costs_at_most_ten_jobs(void **state)
{
	static const struct day days[] = {
		{1, 1, 30000},	 {1, 1, 300000},   {1, 1, 30000, true}, {1, 1, 300000, true},
		{1, 2, 30000},	 {2, 2, 30000},	   {3, 5, 300000},	{1, 300, 30000},
		{300, 1, 30000}, {50, 50, 300000}, {1, 5, 30000, true}, {1, 300, 300000, true},
	};

	for (unsigned seed = 0; seed < SEEDS; seed++) {
		for (size_t i = 0; i < sizeof(days) / sizeof(days[0]); i++)
			check_day(days[i], seed);
	}
}

/* The others are idle for long stretches. One job of theirs fails too. */
static void one_failing_route_or_caller_stops_no_other(void **state)
{
	for (unsigned i = 0, seed = 0; i < SEEDS; i++) {
		reset(NULL);
		for (int job = 2; job < 2000; job++, now_ms += rand_r(&seed) % 2000) {
			int any = 1 + rand_r(&seed) % 9, own = rand_r(&seed) % 100 ? 1 : 2;
			bool was_sent = i % 2 ? is_sent(own, any, job, own == 1)
					      : is_sent(any, own, job, own == 1);

			assert_true(was_sent || own == 1);
			assert_true(is_sent(2, 2, 1, true));
			breaker.health = i & 2 ? HEALTH_PASSING : HEALTH_FAILING;
		}
	}
}

static void rare_errors_stop_nothing(void **state)
{
	unsigned seed = 1;

	for (int job = 1; job < 100000; job++, now_ms += 10) {
		assert_true(is_sent(1 + job % 3, 1 + job % 7, job, rand_r(&seed) % 100 == 0));
		breaker.health = HEALTH_PASSING;
	}
}

static void waits_double_up_to_five_minutes(void **state)
{
	static const int64_t waits_s[] = {5, 10, 20, 40, 80, 160, 300, 300};

	trip(HEALTH_PASSING);
	for (int i = 0; i < 8; i++, now_ms += retry_ms) {
		assert_true(is_sent(1, 1, 10 + i, true));
		assert_false(is_sent(1, 1, 99, true));
		assert_int_equal(retry_ms, waits_s[i] * 1000);
	}
}

static void a_failing_check_allows_a_trial_every_five_minutes(void **state)
{
	trip(HEALTH_FAILING);
	for (now_ms = 1000; now_ms <= 1200000; now_ms += 1000)
		assert_int_equal(is_sent(1, 1, now_ms, true), now_ms % 300000 == 0);
	breaker.health = HEALTH_PASSING;
	assert_true(is_sent(1, 1, 9, false));
	assert_int_equal(breaker.count, 0);
}

static void bad_jobs_do_not_delay_the_next(void **state)
{
	trip(HEALTH_PASSING);
	assert_true(is_sent(1, 1, 1, true));
	assert_false(is_sent(1, 1, 2, true));
	assert_true(is_sent(1, 1, 9, false));
}

static void a_resendable_trial_is_repeated_soon(void **state)
{
	trip(HEALTH_PASSING);
	for (int i = 0; i < 6; i++, now_ms += retry_ms) {
		struct breaker_write write = {1, 1, 10 + i, .is_resendable = true};

		assert_int_equal(admit(&write), BREAKER_SEND);
		breaker_record(&breaker, &write, BREAKER_FAILED, now_ms);
		assert_int_equal(admit(&(struct breaker_write){1, 1, 99}),
				 i < 3 ? BREAKER_PENDING : BREAKER_REFUSE);
		assert_int_equal(retry_ms, 250 << i);
	}
}

/* A write from before the pause neither ends the trial nor lengthens the wait. */
static void one_trial_runs_at_a_time(void **state)
{
	struct breaker_write trial = {1, 1, 8}, other = {1, 1, 9}, late = {1, 1, 7};

	trip(HEALTH_PASSING);
	assert_int_equal(admit(&trial), BREAKER_SEND);
	breaker_record(&breaker, &late, BREAKER_FAILED, now_ms);
	assert_int_equal(admit(&other), BREAKER_PENDING);
	now_ms += BREAKER_PENDING_MS;
	assert_int_equal(admit(&other), BREAKER_REFUSE);
	breaker_record(&breaker, &trial, BREAKER_NO_EVIDENCE, now_ms);
	assert_int_equal(admit(&other), BREAKER_SEND);
}

/* As after a hang, when thousands of callers time out together. */
static void a_full_table_keeps_the_pause_until_it_is_idle(void **state)
{
	for (int i = 1; i < 2000; i++)
		breaker_record(&breaker, &(struct breaker_write){1, i, i}, BREAKER_FAILED, now_ms);
	assert_false(is_sent(1, 5000, 5000, true));
	breaker_expire(&breaker, BREAKER_FORGET_MS);
	assert_int_equal(breaker.count + breaker.paused_count, 0);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test_setup(an_outage_costs_at_most_ten_jobs, reset),
		cmocka_unit_test_setup(one_failing_route_or_caller_stops_no_other, reset),
		cmocka_unit_test_setup(rare_errors_stop_nothing, reset),
		cmocka_unit_test_setup(waits_double_up_to_five_minutes, reset),
		cmocka_unit_test_setup(a_failing_check_allows_a_trial_every_five_minutes, reset),
		cmocka_unit_test_setup(bad_jobs_do_not_delay_the_next, reset),
		cmocka_unit_test_setup(a_resendable_trial_is_repeated_soon, reset),
		cmocka_unit_test_setup(one_trial_runs_at_a_time, reset),
		cmocka_unit_test_setup(a_full_table_keeps_the_pause_until_it_is_idle, reset),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}

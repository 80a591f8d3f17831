/*
 * Pins the two stored texts that are recognised again, and the numbers that queries spell out.
 * Earlier releases have stored them, so no expected value here may change.
 * docs/internals/storage.md lists the texts.
 */
#include "gate_test.h"

#include "store/blocking.h"
#include "store/cluster/member.h"
#include "store/history.h"
#include "store/migrate/migrate.h"
#include "store/sqlite/ledger.h"

static void reasons_keep_their_codes(void **state)
{
	(void)state;
	assert_int_equal(REASON_UNCONFIRMED, 1);
	assert_int_equal(REASON_REPLACED, 2);
	assert_int_equal(REASON_LAPSED, 3);
	assert_int_equal(REASON_OTHER_AMOUNT, 4);
	assert_int_equal(REASON_TIMEOUT, 5);
}

static void notes_and_deciders_keep_their_codes(void **state)
{
	(void)state;
	assert_int_equal(NOTE_CODE_HELD, 1);
	assert_int_equal(NOTE_CODE_NO_RESPONSE, 2);
	assert_int_equal(NOTE_CODE_DIFFERS, 3);
	assert_int_equal(NOTE_CODE_OTHER_CALLER, 4);
	assert_int_equal(DECIDER_GATEWAY, 1);
	assert_int_equal(DECIDER_PROBE, 2);
	assert_int_equal(DECIDER_JOB, 3);
	assert_int_equal(DECIDER_CLIENT, 4);
	assert_int_equal(DECIDER_OPERATOR, 5);
}

static void gateways_and_migrations_keep_their_phrases(void **state)
{
	(void)state;
	assert_string_equal(MEMBER_NAME_RELEASE, ", release ");
	assert_string_equal(
		MIGRATE_NOTE,
		"This store was migrated to PostgreSQL. Keep this file. Migration id: ");
}

static void states_and_outcomes_keep_their_numbers(void **state)
{
	(void)state;
	assert_int_equal(STATE_AWAITING_APPROVAL, 1);
	assert_int_equal(STATE_QUEUED, 2);
	assert_int_equal(STATE_RUNNING, 3);
	assert_int_equal(STATE_UNKNOWN, 4);
	assert_int_equal(STATE_COMPLETED, 5);
	assert_int_equal(STATE_FAILED, 6);
	assert_int_equal(STATE_CANCELLED, 7);
	assert_int_equal(OUTCOME_CREATED, 1);
	assert_int_equal(OUTCOME_RUNNING, 4);
	assert_int_equal(OUTCOME_UNKNOWN, 11);
	assert_int_equal(OUTCOME_NOT_SENT, 12);
	assert_int_equal(OUTCOMES_REFUSED, 1 << 7 | 1 << 8 | 1 << 9 | 1 << 10 | 1 << 13);
	assert_int_equal(ACTOR_CALLER, 0);
	assert_int_equal(ACTOR_DISPATCHER, 1);
	assert_int_equal(ACTOR_RECONCILER, 2);
	assert_int_equal(APPROVAL_WAITS, 1);
	assert_int_equal(DOCUMENT_KEY, 1);
	assert_int_equal(DOCUMENT_SECRET, 2);
}

static void flags_keep_their_bits(void **state)
{
	(void)state;
	assert_int_equal(RULE_IDENTITY, 1);
	assert_int_equal(RULE_DISPATCHED, 32);
	assert_int_equal(RULE_DECLARED, 1024);
	assert_int_equal(RULE_EXPIRES, 2048);
	assert_int_equal(RULE_UNFINISHED, 1 << 29);
	assert_int_equal(RULE_KEPT_FOR_TASK, 1u << 31);
	assert_int_equal(STORE_TERM_UNFINISHED, 4);
	assert_int_equal(ORIGIN_TRACKED, 1);
	assert_int_equal(ORIGIN_REPEATED, 16);
	assert_int_equal(ORIGIN_TASK, 64);
	assert_int_equal(ORIGIN_ERASED, UINT64_C(1) << 63);
	assert_int_equal(BLOCKING_KIND_SHIFT, 32);
	assert_int_equal(BLOCKING_TIME_SHIFT, 35);
	assert_int_equal(BLOCKING_STALLED, UINT64_C(1) << 35);
	assert_int_equal(BLOCKING_SUPERSEDED, UINT64_C(1) << 36);
	assert_int_equal(BLOCKING_FOLLOWS, UINT64_C(1) << 37);
	assert_int_equal(BLOCKING_UNIT_MS, 100);
	assert_int_equal(BLOCKING_WINDOW, 2);
	assert_int_equal(BLOCKING_IDEMPOTENT, 3);
	assert_int_equal(BLOCKING_REPEATED, 4);
}

static void counters_keep_their_rows(void **state)
{
	(void)state;
	assert_int_equal(COUNTER_INDEXED, 8);
	assert_int_equal(COUNTER_LAST_OP, 9);
	assert_int_equal(COUNTER_WAITING, 10);
	assert_int_equal(COUNTER_SEALED, 11);
	assert_int_equal(COUNTER_LEGACY, 12);
	assert_int_equal(COUNTER_RESTORED, 13);
	assert_int_equal(COUNTER_ACKNOWLEDGED, 14);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(reasons_keep_their_codes),
		cmocka_unit_test(notes_and_deciders_keep_their_codes),
		cmocka_unit_test(gateways_and_migrations_keep_their_phrases),
		cmocka_unit_test(states_and_outcomes_keep_their_numbers),
		cmocka_unit_test(flags_keep_their_bits),
		cmocka_unit_test(counters_keep_their_rows),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}

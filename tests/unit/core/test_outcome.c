/* A status becomes the event the contract says: never "not sent" without certainty. */
#include "core/outcome.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

static struct status_classes defaults(void)
{
	struct status_classes classes;

	status_classes_default(&classes);
	return classes;
}

static void test_every_status_by_default(void **state)
{
	struct status_classes classes = defaults();

	for (int status = -1; status <= 1000; status++) {
		enum operation_event expected = EVENT_LOST_SIGHT;

		if (status == 429)
			expected = EVENT_NOT_SENT;
		else if (status == 408 || status == 500 || (status >= 502 && status <= 504))
			expected = EVENT_LOST_SIGHT;
		else if (status == 509 || (status >= 512 && status <= 599)) /* of no standard */
			expected = EVENT_LOST_SIGHT;
		else if (status == 301 || status == 307 || status == 308) /* to be sent elsewhere */
			expected = EVENT_REFUSED;
		else if (status >= 200 && status <= 399)
			expected = EVENT_SUCCEEDED;
		else if (status >= 400 && status <= 599)
			expected = EVENT_REFUSED;
		assert_int_equal(outcome_of_sending(&classes, SENDING_ANSWERED, status), expected);
	}
}

static void test_status_counts_only_when_answered(void **state)
{
	struct status_classes classes = defaults();

	for (int status = 0; status <= 600; status++) {
		assert_int_equal(outcome_of_sending(&classes, SENDING_NEVER_LEFT, status),
				 EVENT_NOT_SENT);
		assert_int_equal(outcome_of_sending(&classes, SENDING_UNCLEAR, status),
				 EVENT_LOST_SIGHT);
	}
}

static void test_a_status_in_both_classes_is_unknown(void **state)
{
	struct status_classes classes = defaults();

	status_class_add(classes.not_sent, 500);
	assert_int_equal(outcome_of_sending(&classes, SENDING_ANSWERED, 500), EVENT_LOST_SIGHT);
}

static void test_declared_success_may_be_unknown(void **state)
{
	struct status_classes classes = defaults();

	status_class_add(classes.unknown, 202);
	assert_int_equal(outcome_of_sending(&classes, SENDING_ANSWERED, 202), EVENT_LOST_SIGHT);
	assert_int_equal(outcome_of_sending(&classes, SENDING_ANSWERED, 201), EVENT_SUCCEEDED);
}

/* What no standard has follows 500, unless it is declared itself. */
static void test_an_unregistered_status_is_read_as_500(void **state)
{
	struct status_classes classes = defaults();

	status_class_add(classes.not_sent, 521);
	assert_int_equal(outcome_of_sending(&classes, SENDING_ANSWERED, 521), EVENT_NOT_SENT);
	assert_int_equal(outcome_of_sending(&classes, SENDING_ANSWERED, 524), EVENT_LOST_SIGHT);
	memset(&classes, 0, sizeof(classes));
	assert_int_equal(outcome_of_sending(&classes, SENDING_ANSWERED, 524), EVENT_REFUSED);
	status_class_add(classes.unknown, 524);
	assert_int_equal(outcome_of_sending(&classes, SENDING_ANSWERED, 524), EVENT_LOST_SIGHT);
}

static void test_set_has_what_was_added(void **state)
{
	uint64_t set[STATUS_WORDS] = {0};

	for (int status = -5; status <= 1000; status++)
		assert_false(status_class_has(set, status));
	status_class_add(set, 99);
	status_class_add(set, 600);
	status_class_add(set, -1);
	for (int i = 0; i < STATUS_WORDS; i++)
		assert_true(set[i] == 0);
	for (int added = 100; added <= 599; added++) {
		memset(set, 0, sizeof(set));
		status_class_add(set, added);
		for (int status = 90; status <= 620; status++)
			assert_int_equal(status_class_has(set, status), status == added);
	}
}

static void test_names(void **state)
{
	static const char *const outcomes[] = {
		"created",	     "replayed", "reused",  "running", "queued",
		"awaiting_approval", "conflict", "locked",  "refused", "denied",
		"unknown",	     "not_sent", "expired",
	};
	static const char *const advices[] = {"wait", "query", "same_key", "new_key",
					      "fix",  "human", "stop"};

	for (int i = OUTCOME_CREATED; i < OUTCOME_COUNT; i++)
		assert_string_equal(outcome_name((enum outcome)i), outcomes[i - OUTCOME_CREATED]);
	for (int i = ADVICE_WAIT; i <= ADVICE_STOP; i++)
		assert_string_equal(advice_name((enum advice)i), advices[i]);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_every_status_by_default),
		cmocka_unit_test(test_status_counts_only_when_answered),
		cmocka_unit_test(test_a_status_in_both_classes_is_unknown),
		cmocka_unit_test(test_declared_success_may_be_unknown),
		cmocka_unit_test(test_an_unregistered_status_is_read_as_500),
		cmocka_unit_test(test_set_has_what_was_added),
		cmocka_unit_test(test_names),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}

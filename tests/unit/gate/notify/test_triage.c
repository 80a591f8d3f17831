/* When notifications are sent, and how chat messages are spaced. */
#include "gate/notify/triage.h"

#include "store/store.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

enum { NOW_MS = 1000000, GRACE_MS = 60000, POLL_MS = 1000 };

static int64_t send_ms(struct store_notice notice)
{
	static struct settings settings;

	settings.notify.format = SETTINGS_NOTIFY_SLACK;
	settings.notify.events = SETTINGS_NOTIFY_UNKNOWN;
	settings.notify.unknown_after_ms = GRACE_MS;
	return notify_send_ms(&settings, &notice, false, NOW_MS);
}

static void reconciliation_gets_its_time(void **state)
{
	struct store_notice notice = {.event = NOTICE_RECONCILING,
				      .at_ms = NOW_MS - 1,
				      .state = STATE_UNKNOWN,
				      .operation_due_ms = NOW_MS};

	assert_int_equal(send_ms(notice), NOW_MS - 1 + GRACE_MS);
	notice.at_ms = NOW_MS - GRACE_MS;
	assert_int_equal(send_ms(notice), NOW_MS);
	notice.at_ms = 100 * (int64_t)NOW_MS; /* the clock was set back */
	assert_int_equal(send_ms(notice), NOW_MS);
	notice.state = STATE_RUNNING; /* a resend, which may end unknown again */
	assert_true(send_ms(notice) > NOW_MS);
	notice.state = STATE_COMPLETED;
	assert_int_equal(send_ms(notice), 0);
}

static void only_the_latest_attempt_is_reported(void **state)
{
	struct store_notice notice = {.event = NOTICE_UNKNOWN,
				      .number = STORE_NOTICE_UNKNOWN_BASE + 1,
				      .state = STATE_UNKNOWN,
				      .epoch = 1};

	assert_int_equal(send_ms(notice), NOW_MS);
	notice.epoch = 2;
	assert_int_equal(send_ms(notice), 0);
}

/* One event arrives every `every_ms` until `end_ms`. Returns the number of messages. */
static int messages_for(int64_t every_ms, int64_t end_ms)
{
	struct notify_pace pace = {0};
	size_t waiting = 0;
	int messages = 0;

	for (int64_t ms = 0; ms < end_ms + 2 * (int64_t)NOTIFY_INTERVAL_MS; ms += POLL_MS) {
		waiting += ms < end_ms && ms % every_ms == 0;
		if (notify_pace_allows(&pace, waiting, NOW_MS + ms)) {
			messages++;
			waiting = 0;
		}
	}
	assert_int_equal(waiting, 0);
	return messages;
}

static void a_burst_is_one_message_and_a_long_incident_is_paced(void **state)
{
	assert_int_equal(messages_for(1000, 25000), 1);
	assert_in_range(messages_for(1000, 600000), 19, 21);
	assert_in_range(messages_for(4000, 600000), 20, 21 + NOTIFY_BURST);
	assert_int_equal(messages_for(60000, 600000), 10);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(reconciliation_gets_its_time),
		cmocka_unit_test(only_the_latest_attempt_is_reported),
		cmocka_unit_test(a_burst_is_one_message_and_a_long_incident_is_paced),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}

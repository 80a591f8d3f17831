/* Shows when the gate looks again by itself, and when a second sending is one effect. */
#include "gate_test.h"

#include "gate/background/plan.h"

enum { MIDDLE = INT32_MAX }; /* of the random numbers: moves a pause by next to nothing */

#define HOUR INT64_C(3600000)
#define NOW  (1000 * HOUR)

static struct settings_upstream upstream = {.timeout_ms = 30000};

struct world {
	struct settings settings;
	struct action action;
	struct store_operation operation;
	struct store_request request;
	struct next_facts facts;
};

/* An operation that became unknown a minute ago, of an action without any rule. */
static int set_up(void **state)
{
	struct world *world = calloc(1, sizeof(*world));

	upstream.url.text = upstream.service = STR("https://a.test");
	world->settings = (struct settings){
		.upstreams = &upstream,
		.upstream_count = 1,
		.outbox = {.attempts = 3, .first_pause_ms = 1000, .max_pause_ms = 600000},
	};
	world->operation = (struct store_operation){
		.is_version_2 = true,
		.request = &world->request,
		.sent_ms = NOW - 61000,
		.updated_ms = NOW - 60000,
		.probe = STR("/v1/things?key=k"),
	};
	world->action.unique.is_per_task = world->operation.has_declared_key = true;
	world->request.method = STR("POST");
	world->facts = (struct next_facts){
		.policy = {.settings = &world->settings, .action = &world->action},
		.operation = &world->operation,
		.trigger = TRIGGER_SCHEDULE,
		.now_ms = NOW,
	};
	*state = world;
	return 0;
}

static int tear_down(void **state)
{
	free(*state);
	return 0;
}

static void give_probe(struct world *world)
{
	world->action.probe = (struct rule_inquiry){
		.get = STR("/v1/things?key={downstream_key}"),
		.settle_ms = 10000,
		.every_ms = 5000,
		.give_up_ms = 24 * HOUR,
	};
}

static void give_key(struct world *world)
{
	world->facts.policy.downstream_key = (struct rule_downstream_key){
		.header = STR("Idempotency-Key"),
		.for_ms = HOUR,
	};
	world->request.key_place = STR("header Idempotency-Key https://a.test");
}

static void without_any_rule_it_is_a_persons(void **state)
{
	struct world *world = *state;

	assert_int_equal(next_action(&world->facts).step, NEXT_OPERATOR);
}

static void a_question_comes_before_a_second_sending(void **state)
{
	struct world *world = *state;

	give_probe(world);
	give_key(world);
	assert_int_equal(next_action(&world->facts).step, NEXT_PROBE);
}

/* Claimed before its action had a probe: the question was never put together. */
static void no_question_no_asking(void **state)
{
	struct world *world = *state;

	give_probe(world);
	world->operation.probe = STR("");
	assert_int_equal(next_action(&world->facts).step, NEXT_OPERATOR);
}

static void another_profile_gets_no_question(void **state)
{
	struct world *world = *state;
	struct str question;

	give_probe(world);
	world->operation.probe = STR("/v1/things?key=k\n\n\nold");
	world->action.profile_digest = STR("new");
	assert_string_equal(plan_question(&world->facts.policy, &world->operation, &question),
			    "the profile was changed after the request was sent");
}

static void a_known_key_makes_one_effect(void **state)
{
	struct world *world = *state;

	give_key(world);
	assert_int_equal(next_action(&world->facts).step, NEXT_RESEND);
}

static void a_write_without_an_id_is_resent_only_while_its_client_waits(void **state)
{
	struct world *world = *state;

	give_key(world);
	world->action.unique.is_per_task = false;
	for (int trigger = TRIGGER_SCHEDULE; trigger <= TRIGGER_RETRY; trigger++) {
		world->facts.trigger = (enum next_trigger)trigger;
		world->facts.has_waiting_client = false;
		assert_false(next_may_resend(&world->facts));
		world->facts.has_waiting_client = true;
		assert_true(next_may_resend(&world->facts));
	}
}

/* The service may forget the key while the request is under way. */
static void a_key_has_to_outlive_the_sending(void **state)
{
	struct world *world = *state;

	give_key(world);
	world->operation.sent_ms = NOW - HOUR + upstream.timeout_ms + 1;
	assert_true(next_may_resend(&world->facts));
	world->operation.sent_ms -= 1;
	assert_false(next_may_resend(&world->facts));
}

/* Time that has passed counts, also where the clock was set back and does not show it. */
static void a_key_is_forgotten_whatever_the_clock_says(void **state)
{
	struct world *world = *state;

	give_key(world);
	world->operation.sent_ms = NOW - HOUR + upstream.timeout_ms + 1 + 5000;
	world->facts.lost_ms = 5000;
	assert_true(next_may_resend(&world->facts));
	world->facts.lost_ms += 1;
	assert_false(next_may_resend(&world->facts));
}

static void an_actions_own_timeout_counts(void **state)
{
	struct world *world = *state;

	give_key(world);
	world->facts.policy.timeout_ms = 10 * upstream.timeout_ms;
	world->operation.sent_ms = NOW - HOUR + upstream.timeout_ms + 1;
	assert_false(next_may_resend(&world->facts));
}

static void of_one_that_was_never_seen_sent_no_key_is_known(void **state)
{
	struct world *world = *state;

	give_key(world);
	world->operation.sent_ms = 0;
	assert_false(next_may_resend(&world->facts));
}

/* The upstream has another URL since it was sent: who is there now has never seen the key. */
static void another_service_knows_no_key(void **state)
{
	struct world *world = *state;

	give_key(world);
	assert_true(next_may_resend(&world->facts));
	world->request.key_place = STR("header Idempotency-Key https://b.test");
	assert_false(next_may_resend(&world->facts));
}

static void without_its_request_nothing_is_sent(void **state)
{
	struct world *world = *state;

	give_key(world);
	world->request.method = STR("");
	assert_false(next_may_resend(&world->facts));
}

static void a_natural_one_is_sent_again_when_it_is_wished(void **state)
{
	struct world *world = *state;

	world->action.is_natural = true;
	world->operation.sent_ms = NOW - 10000 * HOUR;
	world->request.key_place = STR("none https://a.test");
	assert_int_equal(next_action(&world->facts).step, NEXT_OPERATOR);
	world->facts.trigger = TRIGGER_RETRY;
	assert_int_equal(next_action(&world->facts).step, NEXT_RESEND);
}

/* What it does there would be another effect. */
static void a_natural_one_is_not_sent_elsewhere(void **state)
{
	struct world *world = *state;

	world->action.is_natural = true;
	world->facts.trigger = TRIGGER_RETRY;
	world->request.key_place = STR("none https://b.test");
	assert_int_equal(next_action(&world->facts).step, NEXT_OPERATOR);
	world->request.key_place = STR("");
	assert_int_equal(next_action(&world->facts).step, NEXT_OPERATOR);
}

static void an_absence_counts_once_it_is_late_enough(void **state)
{
	struct world *world = *state;

	give_probe(world);
	world->facts.probe = PROBE_EMPTY;
	world->facts.probed_ms = NOW - 50001;
	assert_int_equal(next_action(&world->facts).step, NEXT_WAIT);
	assert_int_equal(next_action(&world->facts).at_ms, NOW - 50000);
	world->facts.probed_ms = NOW - 50000;
	assert_int_equal(next_action(&world->facts).step, NEXT_RECORD_ABSENCE);
	world->facts.probe_age_ms = 1;
	assert_int_equal(next_action(&world->facts).cause, CAUSE_STALE_RESPONSE);
}

/* Time that has not passed, since the clock was set forward, is not waited for the less. */
static void an_absence_counts_by_time_that_has_passed(void **state)
{
	struct world *world = *state;

	give_probe(world);
	world->facts.gained_ms = 55000;
	assert_int_equal(next_settled_ms(&world->facts), NOW + 5000);
}

static void pauses_double_up_to_ten_minutes(void **state)
{
	static const int64_t pauses_ms[] = {5000,  5000,   10000,  20000,  40000,
					    80000, 160000, 320000, 600000, 600000};
	struct world *world = *state;

	give_probe(world);
	world->operation.updated_ms = NOW - 2 * HOUR;
	for (size_t i = 0; i < sizeof(pauses_ms) / sizeof(pauses_ms[0]); i++) {
		int64_t pause_ms;

		world->operation.tries = (uint32_t)i;
		pause_ms = plan_next_ms(&world->facts, MIDDLE) - NOW;
		assert_in_range(pause_ms, pauses_ms[i] - 1, pauses_ms[i] + 1);
	}
}

/* Its callers may ask as often as they like: the next question comes no later than before. */
static void a_pause_is_no_longer_than_it_has_been_unknown(void **state)
{
	struct world *world = *state;

	give_probe(world);
	world->operation.tries = 50;
	world->operation.updated_ms = NOW - 600000; /* a tenth of it */
	assert_in_range(plan_next_ms(&world->facts, MIDDLE), NOW + 59999, NOW + 60001);
	world->facts.gained_ms = 570000;
	assert_in_range(plan_next_ms(&world->facts, MIDDLE), NOW + 29999, NOW + 30001);
	world->operation.updated_ms = NOW + 1000;
	assert_in_range(plan_next_ms(&world->facts, MIDDLE), NOW + 4999, NOW + 5001);
}

/* Without a probe each sending makes it unknown anew: counted from the first one. */
static void a_pause_is_no_longer_than_since_it_was_sent(void **state)
{
	struct world *world = *state;

	give_key(world);
	world->operation.tries = 50;
	world->operation.updated_ms = NOW;
	world->operation.sent_ms = NOW - 610000;
	assert_in_range(plan_next_ms(&world->facts, MIDDLE), NOW + 60999, NOW + 61001);
}

/* With a probe as well: were they counted from the last sending, no pause would ever be longer than
 * the one before it, and a service that is down be sent it every few seconds. */
static void pauses_between_sendings_grow(void **state)
{
	struct world *world = *state;

	give_probe(world);
	give_key(world);
	world->operation.sent_ms = NOW - HOUR / 2;
	world->operation.updated_ms = NOW - 15000;
	world->operation.tries = 5;
	assert_in_range(plan_next_ms(&world->facts, MIDDLE), NOW + 79999, NOW + 80001);
}

static void the_last_question_is_when_the_time_is_over(void **state)
{
	struct world *world = *state;

	give_probe(world);
	world->operation.tries = 20;
	world->operation.updated_ms = NOW - 24 * HOUR + 1000;
	assert_int_equal(plan_next_ms(&world->facts, MIDDLE), NOW + 1000);
	world->facts.now_ms = NOW + 1000;
	assert_int_equal(plan_next_ms(&world->facts, MIDDLE), INT64_MAX);
}

/* Each sending makes it unknown anew; the time for it is counted from the first. */
static void sending_again_ends_too(void **state)
{
	struct world *world = *state;

	give_key(world);
	world->operation.sent_ms = NOW - 24 * HOUR;
	world->operation.updated_ms = NOW;
	assert_int_equal(plan_next_ms(&world->facts, MIDDLE), INT64_MAX);
}

static void a_clock_at_its_end_does_not_run_over(void **state)
{
	struct world *world = *state;

	give_probe(world);
	world->action.probe.give_up_ms = INT64_MAX;
	world->facts.now_ms = INT64_MAX - 10;
	assert_int_equal(plan_next_ms(&world->facts, MIDDLE), INT64_MAX);
}

static void job_polls_back_off_until_the_deadline(void **state)
{
	const struct rule_job job = {.every_ms = 1000, .give_up_ms = 600000};

	assert_int_equal(plan_poll_ms(&job, NOW, -1, NOW), NOW + 1000);
	assert_int_equal(plan_poll_ms(&job, NOW, 7, NOW), NOW + 7000);
	assert_int_equal(plan_poll_ms(&job, NOW, -1, NOW + 10000), NOW + 15000);
	assert_int_equal(plan_poll_ms(&job, NOW, -1, NOW + 100000), NOW + 130000);
	assert_int_equal(plan_poll_ms(&job, NOW, 86400, NOW), NOW + 600000);
	assert_int_equal(plan_poll_ms(&job, NOW, -1, NOW + 600000), INT64_MAX);
}

static void the_dispatcher_gives_up_after_its_attempts(void **state)
{
	struct world *world = *state;

	assert_false(plan_gives_up(&world->settings, 2));
	assert_true(plan_gives_up(&world->settings, 3));
}

static void a_service_may_ask_for_a_longer_pause(void **state)
{
	struct world *world = *state;

	assert_int_equal(plan_retry_ms(&world->settings, 1, 60, NOW, MIDDLE), NOW + 60000);
}

static void a_service_does_not_shorten_a_pause(void **state)
{
	struct world *world = *state;
	int64_t pause_ms = plan_retry_ms(&world->settings, 4, 1, NOW, MIDDLE) - NOW;

	assert_in_range(pause_ms, 7999, 8001);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

enum {
	KEY = 1 << 0,
	ON_RETRY = 1 << 1,
	PROFILE = 1 << 2,
	NO_ID = 1 << 3,
	OLD_KEY = 1 << 4,
	OTHER_PLACE = 1 << 5,
	OUTBOX = 1 << 6,
	STOPPED = 1 << 7,
	GIVEN_UP = 1 << 8,
	REJECTED = 1 << 9,
	JOB = 1 << 10,
	VERSION_1 = 1 << 11,
	RESENT = 1 << 12,
	BY_CONTENT = 1 << 13,
	APPROVED = 1 << 14,
	IN_BACKGROUND = 1 << 15,
	ID_ADDED = 1 << 16,
	SDK_KEY = 1 << 17,
};

static enum next_send forecast(struct world world, enum operation_state state, unsigned has)
{
	struct store_operation *write = &world.operation;

	if (has & KEY)
		give_key(&world);
	world.action.name = write->action = STR("pay");
	world.action.contract = CONTRACT_BUSINESS_KEY;
	world.action.downstream_key = world.facts.policy.downstream_key;
	world.action.downstream_key.is_retry_only = has & ON_RETRY;
	world.action.downstream_key.is_profiles = has & PROFILE;
	world.settings.actions = &world.action;
	world.settings.action_count = 1;
	if (has & OTHER_PLACE)
		world.request.key_place = STR("header X-Key https://a.test");
	world.action.downstream_key.resends_without_client = has & IN_BACKGROUND;
	world.action.unique.is_per_task = !(has & (NO_ID | BY_CONTENT));
	world.action.unique.is_per_content = write->is_per_content = has & BY_CONTENT;
	write->has_declared_key = !(has & (NO_ID | ID_ADDED | VERSION_1));
	write->is_asked = has & APPROVED;
	if (has & SDK_KEY)
		world.request.headers = STR("User-Agent: Stripe/v1 PythonBindings/12.0\r\n");
	write->token = STR("0b1e6f52-7c1d-4a8e-9d3b-5f2a6c4e8d10");
	write->state = state;
	write->due_ms = has & GIVEN_UP ? INT64_MAX : has & OLD_KEY ? NOW + HOUR : NOW + 1000;
	write->is_version_2 = !(has & VERSION_1);
	write->is_dispatched = has & OUTBOX;
	write->is_stopped = has & STOPPED;
	write->was_uncertain = state == STATE_UNKNOWN || has & RESENT;
	write->epoch = has & REJECTED ? 2 : 1;
	write->answer.status = has & REJECTED ? 400 : 500;
	write->job.accepted_ms = has & JOB ? NOW : 0;
	write->request = &world.request;
	return next_action_of(&world.settings, write, NOW).send;
}

/* Those with a probe are in tests/blackbox/contract/test_will_send.py. */
static void forecast_follows_the_rules_for_sending(void **state)
{
	static const struct {
		enum operation_state state;
		unsigned has;
		enum next_send send;
	} rows[] = {
		{STATE_UNKNOWN, 0, SEND_NEVER},
		{STATE_UNKNOWN, KEY, SEND_PLANNED},
		{STATE_UNKNOWN, KEY | REJECTED, SEND_PLANNED},
		{STATE_UNKNOWN, KEY | ON_RETRY, SEND_NEVER},
		{STATE_UNKNOWN, KEY | OLD_KEY, SEND_NEVER},
		{STATE_UNKNOWN, KEY | OTHER_PLACE, SEND_NEVER},
		{STATE_UNKNOWN, KEY | STOPPED, SEND_NEVER},
		{STATE_UNKNOWN, KEY | GIVEN_UP, SEND_NEVER},
		{STATE_UNKNOWN, KEY | JOB, SEND_NEVER},
		{STATE_UNKNOWN, KEY | VERSION_1, SEND_NEVER},
		{STATE_UNKNOWN, KEY | PROFILE, SEND_PLANNED},
		{STATE_UNKNOWN, KEY | PROFILE | SDK_KEY, SEND_NEVER},
		{STATE_UNKNOWN, KEY | PROFILE | SDK_KEY | OUTBOX, SEND_PLANNED},
		{STATE_UNKNOWN, KEY | NO_ID, SEND_NEVER},
		{STATE_UNKNOWN, KEY | NO_ID | PROFILE, SEND_NEVER},
		{STATE_UNKNOWN, KEY | BY_CONTENT, SEND_NEVER},
		{STATE_UNKNOWN, KEY | ID_ADDED, SEND_NEVER},
		{STATE_UNKNOWN, KEY | NO_ID | OUTBOX, SEND_PLANNED},
		{STATE_UNKNOWN, KEY | NO_ID | APPROVED, SEND_PLANNED},
		{STATE_UNKNOWN, KEY | NO_ID | IN_BACKGROUND, SEND_PLANNED},
		{STATE_UNKNOWN, OUTBOX, SEND_NEVER},
		{STATE_UNKNOWN, OUTBOX | KEY | OLD_KEY, SEND_NEVER},
		{STATE_QUEUED, KEY, SEND_NEVER},
		{STATE_QUEUED, OUTBOX, SEND_PLANNED},
		{STATE_RUNNING, KEY, SEND_NEVER},
		{STATE_RUNNING, KEY | RESENT, SEND_PLANNED},
		{STATE_RUNNING, OUTBOX, SEND_PLANNED},
		{STATE_RUNNING, OUTBOX | JOB, SEND_NEVER},
		{STATE_FAILED, OUTBOX | KEY, SEND_NEVER},
		{STATE_COMPLETED, OUTBOX | KEY, SEND_NEVER},
	};

	for (size_t i = 0; i < sizeof(rows) / sizeof(rows[0]); i++) {
		if (forecast(*(struct world *)*state, rows[i].state, rows[i].has) != rows[i].send)
			fail_msg("row %zu", i);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		TEST(without_any_rule_it_is_a_persons),
		TEST(a_question_comes_before_a_second_sending),
		TEST(no_question_no_asking),
		TEST(another_profile_gets_no_question),
		TEST(a_known_key_makes_one_effect),
		TEST(a_write_without_an_id_is_resent_only_while_its_client_waits),
		TEST(a_key_has_to_outlive_the_sending),
		TEST(an_actions_own_timeout_counts),
		TEST(a_key_is_forgotten_whatever_the_clock_says),
		TEST(of_one_that_was_never_seen_sent_no_key_is_known),
		TEST(another_service_knows_no_key),
		TEST(without_its_request_nothing_is_sent),
		TEST(a_natural_one_is_sent_again_when_it_is_wished),
		TEST(a_natural_one_is_not_sent_elsewhere),
		TEST(an_absence_counts_once_it_is_late_enough),
		TEST(an_absence_counts_by_time_that_has_passed),
		TEST(pauses_double_up_to_ten_minutes),
		TEST(a_pause_is_no_longer_than_it_has_been_unknown),
		TEST(a_pause_is_no_longer_than_since_it_was_sent),
		TEST(pauses_between_sendings_grow),
		TEST(the_last_question_is_when_the_time_is_over),
		TEST(sending_again_ends_too),
		TEST(a_clock_at_its_end_does_not_run_over),
		TEST(job_polls_back_off_until_the_deadline),
		TEST(the_dispatcher_gives_up_after_its_attempts),
		TEST(a_service_may_ask_for_a_longer_pause),
		TEST(a_service_does_not_shorten_a_pause),
		TEST(forecast_follows_the_rules_for_sending),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}

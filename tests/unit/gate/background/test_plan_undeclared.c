/* Shows that under version 2 only a retry resends a write that was stored without an action. */
#include "gate_test.h"

#include "gate/background/plan.h"

enum { HOUR_MS = 3600000 };

static bool may_resend(struct str action, bool is_retry)
{
	struct settings_upstream upstream = {.timeout_ms = 1000, .service = STR("https://a.test")};
	const struct settings settings = {.upstreams = &upstream, .upstream_count = 1};
	const struct policy policy = {
		.settings = &settings,
		.downstream_key = {.header = STR("Idempotency-Key"), .for_ms = HOUR_MS}};
	const struct store_request request = {
		.method = STR("POST"), .key_place = STR("header Idempotency-Key https://a.test")};
	const struct store_operation operation = {
		.action = action, .sent_ms = HOUR_MS, .request = &request};

	return next_may_resend(
		&(struct next_facts){.policy = policy,
				     .operation = &operation,
				     .now_ms = HOUR_MS + 1,
				     .has_waiting_client = true,
				     .trigger = is_retry ? TRIGGER_RETRY : TRIGGER_SCHEDULE});
}

static void a_write_without_an_action_awaits_its_retry(void **state)
{
	assert_false(may_resend(STR(""), false));
	assert_true(may_resend(STR(""), true));
	assert_true(may_resend(STR("removed"), false));
}

/* The write was stored before the upstream's profile declared a key in the body. */
static bool may_resend_body(struct str body)
{
	struct settings_upstream upstream = {
		.timeout_ms = 1000, .service = STR("https://a.test"), .has_profile_key = true};
	const struct settings settings = {.upstreams = &upstream, .upstream_count = 1};
	const struct policy policy = {.settings = &settings,
				      .downstream_key = {.field = STR("key"), .for_ms = HOUR_MS}};
	const struct store_request request = {
		.method = STR("POST"), .body = body, .key_place = STR("none https://a.test")};
	const struct store_operation operation = {.sent_ms = HOUR_MS, .request = &request};

	return next_may_resend(&(struct next_facts){.policy = policy,
						    .operation = &operation,
						    .now_ms = HOUR_MS + 1,
						    .has_waiting_client = true,
						    .trigger = TRIGGER_RETRY});
}

static void only_the_clients_key_in_the_body_allows_a_resend(void **state)
{
	assert_true(may_resend_body(STR("{\"key\":\"k1\"}")));
	assert_false(may_resend_body(STR("{\"key\":\"\"}")));
	assert_false(may_resend_body(STR("{\"other\":\"k1\"}")));
	assert_false(may_resend_body(STR("key=k1")));
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_write_without_an_action_awaits_its_retry),
		cmocka_unit_test(only_the_clients_key_in_the_body_allows_a_resend),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}

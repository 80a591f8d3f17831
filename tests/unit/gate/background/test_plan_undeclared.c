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
	const struct store_operation operation = {.action = action, .sent_ms = HOUR_MS};
	const struct store_request request = {
		.method = STR("POST"), .key_place = STR("header Idempotency-Key https://a.test")};

	return plan_may_resend(&(struct plan_facts){.policy = &policy,
						    .operation = &operation,
						    .request = &request,
						    .now_ms = HOUR_MS + 1,
						    .is_wished = is_retry});
}

static void a_write_without_an_action_awaits_its_retry(void **state)
{
	assert_false(may_resend(STR(""), false));
	assert_true(may_resend(STR(""), true));
	assert_true(may_resend(STR("removed"), false));
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_write_without_an_action_awaits_its_retry),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}

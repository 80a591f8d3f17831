/* Shows that headers which describe one attempt are ignored when a retry is compared. */
#include "../../config/config_test.h"

#include "gate/caller/header_roles.h"

static const char *const names[] = {
	"X-Correlation-ID",
	"x-ms-client-request-id",
	"X-Amzn-Trace-Id",
	"sentry-trace",
	"X-B3-SpanId",
	"baggage",
	"X-Datadog-Parent-Id",
	"X-Amz-Date",
	"amz-sdk-request",
	"X-Retry-Count",
	"X-Attempt",
	"X-Hub-Signature-256",
	"OK-ACCESS-TIMESTAMP",
	"X-Auth-Nonce",
	"DPoP",
	"X-SDK-Version",
	"Via",
	"CF-Ray",
	"Sec-Fetch-Site",
	"Referer",
	"X-CSRF-Token",
	"Content-MD5",
	"Counterfoil-Step",
	"X-Envoy-Attempt-Count",
	"Stripe-Client-Telemetry",
	"Postman-Token",
	"X-Unique-ID",
	"X-Fapi-Interaction-Id",
	"X-Captcha-Token",
	"X-Original-URI",
	"X-Forwarded-Path",
	"Jenkins-Crumb",
	"X-RequestDigest",
	"X-Authenticity-Token",
};

static void a_header_of_the_attempt_may_change(void **state)
{
	struct settings *settings = parse("{}");
	size_t wrong = 0;

	for (size_t i = 0; i < sizeof(names) / sizeof(names[0]); i++) {
		const struct header_name name = {HEADER_PLAIN, str_from(names[i])};

		if (header_role_of(settings, name) != HEADER_IGNORED) {
			print_error("%s is compared\n", names[i]);
			wrong++;
		}
	}
	settings_free(settings);
	assert_int_equal(wrong, 0);
}

int main(void)
{
	const struct CMUnitTest tests[] = {cmocka_unit_test(a_header_of_the_attempt_may_change)};

	return cmocka_run_group_tests(tests, NULL, NULL);
}

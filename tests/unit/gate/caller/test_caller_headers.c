/* What a request's headers say about its caller, also in the digests that version 1 stored. */
#include "gate_test.h"

#include "gate/caller/carriers.h"
#include "gate/caller/header_roles.h"
#include "gate/caller/principal.h"
#include "gate/caller/random_key.h"
#include "gate/caller/sigv4.h"
#include "gate/caller/tenant.h"

#define HEAD "POST / HTTP/1.1\r\nHost: x\r\n"

static void a_token_in_place_of_a_user_names_nobody(void **state)
{
	/* ann:pw, and Zk3q9XvB7mT2LpW8sR4nYc6HdJ1fGa5E:pw */
	assert_int_not_equal(principal_user(STR("Basic YW5uOnB3")), 0);
	assert_int_equal(
		principal_user(STR("Basic WmszcTlYdkI3bVQyTHBXOHNSNG5ZYzZIZEoxZkdhNUU6cHc=")), 0);
}

static void a_hex_key_has_32_digits(void **state)
{
	assert_true(key_is_hex(STR("0123456789abcdef0123456789abcdef")));
	assert_false(key_is_hex(STR("0123456789abcdef0123456789abcdeg")));
}

static void a_signature_without_a_credential_has_no_service(void **state)
{
	struct exchange exchange;

	exchange_from(&exchange, HEAD "Authorization: AWS4-HMAC-SHA256 Signature=1\r\n");
	assert_text(sigv4_service(&exchange.request), STR(""));
	exchange_done(&exchange);
}

static uint64_t signer_of(const char *key, const char *signature)
{
	static const struct settings settings;
	struct adoption adoption = {0};
	struct caller caller = {0};
	struct exchange exchange;
	char head[256];

	snprintf(head, sizeof(head), HEAD "X-Api-Key: %s\r\nX-Signature: %s\r\n", key, signature);
	exchange_from(&exchange, head);
	exchange.adoption = &adoption;
	assert_int_equal(carriers_identify(&settings, &exchange, &caller), 0);
	exchange_done(&exchange);
	return caller.evidence.signer;
}

static void a_signer_is_known_by_its_key(void **state)
{
	assert_int_equal(signer_of("ann", "1"), signer_of("ann", "2"));
	assert_int_not_equal(signer_of("ann", "1"), signer_of("bob", "1"));
}

static void version_1_lets_a_retry_renew_only_credentials(void **state)
{
	static const struct settings settings;

	assert_true(carrier_is_renewable(DIGESTS_VERSION_1, &settings, STR("X-Api-Key")));
	assert_true(carrier_is_renewable(DIGESTS_VERSION_1, &settings,
					 STR("Ocp-Apim-Subscription-Key")));
	assert_false(carrier_is_renewable(DIGESTS_VERSION_1, &settings, STR("X-Project-Key")));
}

static void a_declared_credential_header_is_a_credential(void **state)
{
	const struct header_name name = {HEADER_PLAIN, STR("X-Zone")};
	struct settings settings = {0};
	struct str listed = name.text;

	assert_int_not_equal(header_role_as_stored(&settings, name), HEADER_CREDENTIAL);
	settings.accounts.credential_headers = (struct text_list){.texts = &listed, .count = 1};
	assert_int_equal(header_role_as_stored(&settings, name), HEADER_CREDENTIAL);
}

static bool is_ignored_by(struct str pattern, const char *head)
{
	const struct settings settings = {.tokens.ignore_headers = {.texts = &pattern, .count = 1}};
	struct exchange exchange;
	struct tenant_digests digests;

	exchange_from(&exchange, head);
	digests = tenant_digests_in(DIGESTS_VERSION_1, &settings, &exchange.request);
	exchange_done(&exchange);
	assert_int_not_equal(digests.plain, 0);
	return digests.ignored == digests.plain;
}

static void a_wide_pattern_merges_no_tenants_of_version_1(void **state)
{
	assert_true(is_ignored_by(STR("X-Project-*"), HEAD "X-Project-Id: 1\r\n"));
	assert_false(is_ignored_by(STR("X-*"), HEAD "X-Project-Id: 1\r\n"));
	assert_true(is_ignored_by(STR("X-Amz-Target"), HEAD "X-Amz-Target: Put\r\n"));
	assert_false(is_ignored_by(STR("X-Amz-*"), HEAD "X-Amz-Target: Put\r\n"));
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_token_in_place_of_a_user_names_nobody),
		cmocka_unit_test(a_hex_key_has_32_digits),
		cmocka_unit_test(a_signature_without_a_credential_has_no_service),
		cmocka_unit_test(a_signer_is_known_by_its_key),
		cmocka_unit_test(version_1_lets_a_retry_renew_only_credentials),
		cmocka_unit_test(a_declared_credential_header_is_a_credential),
		cmocka_unit_test(a_wide_pattern_merges_no_tenants_of_version_1),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}

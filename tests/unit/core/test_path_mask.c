/* A credential in a path is hidden, and an ordinary ID stays readable. */
#include "core/path_mask.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>

#include <cmocka.h>

#define RANDOM "a1B2c3D4e5F6g7H8i9J0k1L2"
#define HEX    "0123456789abcdef0123456789abcdef"
#define UUID   "3f2b8c1e-9d4a-4c7b-8e21-5a6f0d9c1b37"

static const char *masked(const char *path)
{
	static char result[sizeof(struct masked_path) + 1];
	struct masked_path room;
	struct str text = path_mask(str_from(path), &room);

	snprintf(result, sizeof(result), "%.*s", STR_ARG(text));
	return result;
}

static void secrets_are_hidden(void **state)
{
	static const char *const cases[][2] = {
		{"/services/T0001/B0001/SECRET", "/services/T0001/B0001/••••"},
		{"/T0001/B0001/XXXXXXXXXXXXXXXXXXXXXXXX", "/T0001/B0001/••••"},
		{"/triggers/T01/123/" RANDOM, "/triggers/T01/123/••••"},
		{"/api/webhooks/123456789012345678/x-Y_" RANDOM "/messages/7",
		 "/api/webhooks/123456789012345678/••••/messages/7"},
		{"/bot123456:ABC-DEF1234ghIkl-zyx57W2v1u123ew11/sendMessage", "/••••/sendMessage"},
		{"/bot1%3A" RANDOM "/sendMessage", "/••••/sendMessage"},
		{"/hooks/catch/123/o8x2k1/", "/hooks/catch/123/••••/"},
		{"/IncomingWebhook/" HEX "/" UUID, "/IncomingWebhook/••••/" UUID},
		{"/bot/v2/hook/" UUID, "/bot/v2/hook/••••"},
		{"/hooks/" HEX, "/hooks/••••"},
		{"/v3/" HEX, "/v3/••••"},
		{"/notify/k3j5h6g7f8d9s0a1q2w3e4r5t6", "/notify/••••"},
		{"/files/ghp_0123456789abcdef", "/files/••••"},
		{"/a/user:sk_live_12345678/b/glpat-" RANDOM, "/a/••••/b/••••"},
		{"/a/ghp_xxxxxxxxxxxxxxxxxxxx", "/a/••••"},
		{"/a/secret_" RANDOM, "/a/••••"},
		{"/verify/eyJhbGciOiJub25lIn0.e30.x", "/verify/••••"},
		{"/cart;access_token=abcdef", "/••••"},
		{"https://a.test/in/" RANDOM "?n=1&token=a&to=" RANDOM,
		 "https://a.test/in/••••?n=1&token=••••&to=••••"},
	};

	for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
		assert_string_equal(masked(cases[i][0]), cases[i][1]);
		assert_string_equal(masked(cases[i][1]), cases[i][1]);
	}
}

static void ordinary_paths_are_returned_as_they_are(void **state)
{
	static const char *const paths[] = {
		"",
		"/",
		"/v1/orders/" UUID "/cancel",
		"/v1/orders/Order-3F2B8C1E-9D4A-4C7B-8E21-5A6F0D9C1B37",
		"/repos/ann/sk-learn-tutorial/statuses/" HEX "01234567",
		"/repos/ann/shop/hooks/12345678901234567890",
		"/v2/shop/blobs/sha256:" HEX HEX,
		"/v1/payment_intents/pi_3MtwBwLkdIwHu7ix28a3tqPa/confirm",
		"/v1/webhooks/we_1Mr5jULkdIwHu7ix1ibLTM0x",
		"/v1/assistants/asst_" RANDOM,
		"/Accounts/AC" HEX "/Messages.json",
		"/jobs/01ARZ3NDEKTSV4RRFFQ69G5FAV",
		"/v4/spreadsheets/1BxiMVs0XRA5nFMdKvBdBZjgmUUqptlbs74OgvE2upms:batchUpdate",
		"/webhooks/" UUID,
		"/bucket/IMG_20240101_123456_HDR.jpg",
		"/actions/secrets/PRODUCTION_DATABASE_URL",
		"/acme.v1.OrderService/CreateOrderV2",
		"/npm_install_package",
		"/orders?page_token=abc&sha=" HEX,
	};
	struct masked_path room;

	for (size_t i = 0; i < sizeof(paths) / sizeof(paths[0]); i++) {
		assert_string_equal(masked(paths[i]), paths[i]);
		assert_ptr_equal(path_mask(str_from(paths[i]), &room).at, paths[i]);
	}
}

static void a_long_path_is_cut_after_masking(void **state)
{
	char path[2 * sizeof(struct masked_path)] = "/" RANDOM "/";
	size_t start = strlen(path);
	const char *result;

	memset(path + start, 'a', sizeof(path) - start - 1);
	result = masked(path);
	assert_memory_equal(result, "/••••/a", strlen("/••••/a"));
	assert_string_equal(result + strlen(result) - strlen("a…"), "a…");
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(secrets_are_hidden),
		cmocka_unit_test(ordinary_paths_are_returned_as_they_are),
		cmocka_unit_test(a_long_path_is_cut_after_masking),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}

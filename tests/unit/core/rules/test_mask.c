/* Masking hides credentials, and leaves the values by which an operator finds a write. */
#include "core/rules/mask.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>

#include <cmocka.h>

enum { TEXT_MAX = 1024 };

static const char *masked(const char *text, size_t max)
{
	static char result[2 * TEXT_MAX];
	struct buf out;

	buf_init(&out, sizeof(result) - 1);
	mask_text(NULL, str_from(text), max, &out);
	snprintf(result, sizeof(result), "%.*s", STR_ARG(buf_str(&out)));
	buf_fini(&out);
	return result;
}

static void credentials_are_hidden(void **state)
{
	static const char *const cases[][2] = {
		{"use sk_test_12345678 now", "use •••• now"},
		{"eyJhbGciOiJub25lIn0.e30.x", "••••"},
		{"0123456789abcdef0123456789abcdef01234567", "••••"},
		{"wJalrXUtnFEMI/K7MDENG/bPxRfiCYEXAMPLEKEY", "••••"},
		{"https://hooks.test/T0/B0/a1B2c3D4e5F6g7H8i9J0k1L2",
		 "https://hooks.test/T0/B0/••••"},
		{"https://a.test/cb?page=2&code=abc", "https://a.test/cb?page=2&code=••••"},
		{"postgres://ann:p@ss@db.test/shop", "postgres://••••@db.test/shop"},
		{"A=1\nDB_PASSWORD=two words\nB=2", "A=1\nDB_PASSWORD=••••\nB=2"},
		{"{\"apiKey\": \"a\\\"b\", \"n\": 1}", "{\"apiKey\": \"••••\", \"n\": 1}"},
		{"secrets: {a: 1,\nb: 2}", "secrets: ••••"},
		{"curl -H 'X: Bearer abc' --password pw -v",
		 "curl -H 'X: Bearer •••• --password •••• -v"},
		{"Basic YW5uOnB3", "Basic ••••"},
		{"ALTER ROLE ann PASSWORD 'a b';", "ALTER ROLE ann PASSWORD '••••';"},
		{"<w:Password Type=\"t\">pw</w:Password><a/>", "<w:Password••••</w:Password><a/>"},
		{"-----BEGIN EC PRIVATE KEY-----\nab\n-----END", "••••-----END"},
		{"card 4242 4242 4242 4242, 378282246310005", "card ••••, ••••"},
	};

	for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++)
		assert_string_equal(masked(cases[i][0], TEXT_MAX), cases[i][1]);
}

static void ordinary_values_stay(void **state)
{
	static const char *const cases[] = {
		"INV-2026-000077 for ann@example.com, 49.00 EUR",
		"550e8400-e29b-41d4-a716-446655440000",
		"/v1/payment_intents/pi_3MtwBwLkdIwHu7ix28a3tqPa/confirm",
		"https://github.com/OctoCat/Hello-World/issues/1347",
		"2026-12-26T09:19:26.123Z 1766740766123 9007199254740993",
		"getCustomerAccountBalanceByIdentifier",
		"Basic plan, key: PROJ-1, author: Ann, max_tokens=5, secretary: Bob",
		"Zürich 東京 src/components/UserProfile/index.test.tsx",
	};

	for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++)
		assert_string_equal(masked(cases[i], TEXT_MAX), cases[i]);
}

static void summaries_keep_ids_and_hide_secrets(void **state)
{
	static const char *const cases[][2] = {
		{"Deploy “0123456789abcdef0123456789abcdef01234567” as “cus_NffrFeUfNV2Hib”", NULL},
		{"Merge “feature/PROJ-1234-fix-login” of “ann/sk-learn-tutorial”", NULL},
		{"File “use ghp_0123456789abcdef.” now", "File “use ••••” now"},
		{"Pay “password=x” 5000 EUR to “Ann”", "Pay “password=••••” 5000 EUR to “Ann”"},
		{"Call “https://hooks.test/services/T1/B1/abc”",
		 "Call “https://hooks.test/services/T1/B1/••••”"},
		{"Use “wJalrXUtnFEMI/K7MDENG/bPxRfiCYEXAMPLEKEY", "Use “••••"},
	};

	for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
		struct buf out;

		buf_init(&out, TEXT_MAX);
		mask_summary(str_from(cases[i][0]), STR(""), false, &out);
		buf_append_byte(&out, '\0');
		assert_string_equal(out.at, cases[i][1] ? cases[i][1] : cases[i][0]);
		buf_fini(&out);
	}
}

/* The search has a shortcut that masking lacks. */
static void the_search_agrees_with_masking(void **state)
{
	static const char *const parts[] = {" ",	" ",	 " ",
					    "the",	"Pump",	 "password",
					    "Bearer",	"basic", "YWxhZGRpbjo=",
					    "=",	":",	 "'",
					    "--token",	"eyJ",	 "AKIA",
					    "abcdefgh", "ghp_",	 "a1B2c3D4e5",
					    "/",	"<pin>", "4242424242424242",
					    "://",	"@",	 "ü"};
	uint64_t seed = 1;

	for (int i = 0; i < 20000; i++) {
		struct buf text, out;

		buf_init(&text, TEXT_MAX);
		buf_init(&out, TEXT_MAX);
		for (int n = 0; n < 6; n++) {
			seed = seed * 6364136223846793005u + 1;
			buf_append_str(
				&text,
				str_from(parts[(seed >> 33) % (sizeof(parts) / sizeof(parts[0]))]));
		}
		mask_value(buf_str(&text), TEXT_MAX, &out);
		assert_int_equal(mask_finds_secret(NULL, buf_str(&text)),
				 !str_equal(buf_str(&text), buf_str(&out)));
		buf_fini(&out);
		buf_fini(&text);
	}
}

/* A rule that read all the remaining text at each step would take hours. */
static void the_search_gets_through_a_long_text(void **state)
{
	enum { SIZE = 2 * 1024 * 1024 };
	static const char *const parts[] = {"x",  "X",	"7",   "7 ",	 "-", "a/",
					    "a.", "<a", "://", "basic ", "ü"};

	for (size_t i = 0; i < sizeof(parts) / sizeof(parts[0]); i++) {
		struct buf text;

		buf_init(&text, (size_t)2 * SIZE);
		while (text.len < SIZE)
			buf_append_str(&text, str_from(parts[i]));
		assert_false(mask_finds_secret(NULL, buf_str(&text)));
		buf_append_str(&text, STR(" password=a"));
		assert_true(mask_finds_secret(NULL, buf_str(&text)));
		buf_fini(&text);
	}
}

static void a_cut_never_shows_the_start_of_a_secret(void **state)
{
	for (size_t max = 0; max < 40; max++)
		assert_null(strchr(masked("see 9f8e7d6c5b4a39281706f5e4d3c2b1a0", max), '9'));
}

/* Random base64 sometimes splits into short or single-case parts. */
static void nearly_all_random_tokens_are_hidden(void **state)
{
	static const char alphabet[] =
		"ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_";
	uint64_t seed = 1;
	int missed = 0;

	for (int round = 0; round < 10000; round++) {
		char token[33] = "";

		for (size_t i = 0; i + 1 < sizeof(token); i++) {
			seed = seed * 6364136223846793005u + 1442695040888963407u;
			token[i] = alphabet[seed >> 58];
		}
		missed += strcmp(masked(token, TEXT_MAX), "••••") != 0;
	}
	assert_in_range(missed, 0, 20);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(credentials_are_hidden),
		cmocka_unit_test(ordinary_values_stay),
		cmocka_unit_test(summaries_keep_ids_and_hide_secrets),
		cmocka_unit_test(the_search_agrees_with_masking),
		cmocka_unit_test(the_search_gets_through_a_long_text),
		cmocka_unit_test(a_cut_never_shows_the_start_of_a_secret),
		cmocka_unit_test(nearly_all_random_tokens_are_hidden),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}

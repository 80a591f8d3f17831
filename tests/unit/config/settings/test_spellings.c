/* Seeded property test: equivalent spellings give the same settings. */
#include "config_test.h"

#include "base/buf.h"

enum { ROUNDS = 100, TEXT_MAX = 4096 };

static unsigned seed = 1;

static int pick(int count)
{
	return rand_r(&seed) % count;
}

static void write_duration(struct buf *out, int minutes)
{
	switch (pick(5)) {
	case 0:
		buf_printf(out, "%dh%dm", minutes / 60, minutes % 60);
		break;
	case 1:
		buf_printf(out, "%d Minutes", minutes);
		break;
	case 2:
		buf_printf(out, "P%dDT%dM", minutes / 1440, minutes % 1440);
		break;
	case 3:
		buf_printf(out, "%d.5 min 30 sec", minutes - 1);
		break;
	default:
		buf_printf(out, ">\n    ${COUNTERFOIL_TEST_UNSET:-%ds}", minutes * 60);
	}
}

static void write_size(struct buf *out, int kib)
{
	switch (pick(3)) {
	case 0:
		buf_printf(out, "%d%s", kib, pick(2) ? "Ki" : " kib");
		break;
	case 1:
		buf_printf(out, "%d.%06d MB", kib * 1024 / 1000000, kib * 1024 % 1000000);
		break;
	default:
		buf_printf(out, "%d", kib * 1024);
	}
}

static void equivalent_spellings_give_the_same_settings(void **state)
{
	static const char *const booleans[2][4] = {{"False", "no", "OFF", "'false'"},
						   {"TRUE", "Yes", "on", "\"true\""}};
	static const char *const layouts[][2] = {
		{"tokens:", ""},
		{"\ufeffx-t: &t", "tokens: *t"},
		{"x-t: &t", "tokens: {<<: [*t, {retention: 9d}]}"},
		{"x-a: &t {}\nx-t: &t", "x-u: &u {<<: *t}\ntokens: {<<: *u}"},
		{"x-t: &t {retention: 9d}\ntokens:", "  <<: *t"},
	};
	static const char *const empty[] = {
		"",	  "actions:",	      "upstreams:", "tls: ~", "notify: null",
		"reads:", "accounts:\n  jwt:"};

	for (int i = 0; i < ROUNDS; i++) {
		int minutes = 60 + pick(10000), kib = 1 + pick(1024), insecure = pick(2);
		const char *const *layout = layouts[pick(5)];
		struct settings *settings;
		struct buf text;

		buf_init(&text, TEXT_MAX);
		buf_printf(&text, "%s\n  max_wait: 1s\n  retention: ", layout[0]);
		write_duration(&text, minutes);
		buf_printf(&text, "\n%s\n%s\nlimits:\r\n  max_body: ", layout[1], empty[pick(7)]);
		write_size(&text, kib);
		buf_printf(&text, "\ninsecure: %s", booleans[insecure][pick(4)]);
		buf_append_byte(&text, '\0');
		settings = parse(text.at);
		assert_int_equal(settings->insecure, insecure);
		assert_int_equal(settings->tokens.retention_ms, INT64_C(60000) * minutes);
		assert_int_equal(settings->limits.max_body, INT64_C(1024) * kib);
		settings_free(settings);
		buf_fini(&text);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(equivalent_spellings_give_the_same_settings)};

	return cmocka_run_group_tests(tests, NULL, NULL);
}

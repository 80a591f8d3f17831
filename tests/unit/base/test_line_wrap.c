/* Prose breaks between words, and what a user may paste stays whole. */
#include "base/line_wrap.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

static void expect(const char *line, size_t columns, const char *rows)
{
	struct buf out;

	buf_init(&out, 4096);
	line_wrap(&out, str_from(line), columns, 2);
	buf_append_byte(&out, '\0');
	assert_false(out.is_spoiled);
	assert_string_equal(out.at, rows);
	buf_fini(&out);
}

static void prose_breaks_between_words(void **state)
{
	expect("", 10, "\n");
	expect("one two three four", 0, "one two three four\n");
	expect("one two three four", 18, "one two three four\n");
	expect("one two three four", 17, "one two three\n  four\n");
	expect("  née  café x", 11, "  née  café\n  x\n");
	expect("支払い 確認 ab", 11, "支払い 確認\n  ab\n");
	expect("key /dev/shop/issues b", 10, "key\n  /dev/shop/issues b\n");
	expect("the run's own client's line", 12, "the run's\n  own\n  client's\n  line\n");
}

static void commands_stay_whole(void **state)
{
	expect("See `op show 1`. Done", 15, "See\n  `op show 1`.\n  Done\n");
	expect("Add 'POST /a by id' to it", 18, "Add\n  'POST /a by id'\n  to it\n");
	expect("Next: counterfoil run -- ./agent --all", 20,
	       "Next:\n  counterfoil run -- ./agent --all\n");
	expect("Run counterfoil serve, or counterfoil run -- ls . -a", 20,
	       "Run\n  counterfoil serve,\n  or\n  counterfoil run -- ls . -a\n");
	expect("counterfoil: a `b c d", 16, "counterfoil: a\n  `b c d\n");
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(prose_breaks_between_words),
		cmocka_unit_test(commands_stay_whole),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}

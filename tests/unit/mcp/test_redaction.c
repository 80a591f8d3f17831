/* Shows which bytes of a server's output are redacted, and that JSON stays well-formed. */
#include "mcp/session/session.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

static const struct {
	enum mcp_mask_scope scope;
	const char *secret, *text, *expected; /* NULL: unchanged */
} vectors[] = {
	{MASK_ANYWHERE, "123456", "123456 \"123456", "[redacted] \"[redacted]"},
	{MASK_ANYWHERE, "nimbus", "\"C:\\nimbus", "\"C:\\[redacted]"},
	{MASK_JSON_STRINGS, "123456", "[123456,\"123456\",123456]",
	 "[123456,\"[redacted]\",123456]"},
	{MASK_JSON_STRINGS, "123456", "\"1123456123456\"", "\"1[redacted][redacted]\""},
	{MASK_JSON_STRINGS, "123456", "[\"\\\"123456\",123456]", "[\"\\\"[redacted]\",123456]"},
	{MASK_JSON_STRINGS, "123456", "[\"\\\\\",123456]", NULL},
	{MASK_JSON_STRINGS, "123456", "\"%3123456 \\u003123456\"", "\"[redacted] [redacted]\""},
	{MASK_JSON_STRINGS, "123456", "\"cut 123456\\", "\"cut [redacted]\\"},
	{MASK_JSON_STRINGS, "nimbus", "\"\\nimbus\"", NULL},
	{MASK_JSON_STRINGS, "nimbus", "\"\\\\nimbus\"", "\"\\\\[redacted]\""},
	{MASK_JSON_STRINGS, "a\"b/cd", "[\"a\\\"b\\/cd\",\"a\\\"b/cd\"]",
	 "[\"[redacted]\",\"[redacted]\"]"},
};

static void only_text_in_scope_is_redacted(void **state)
{
	static struct mcp_session session;
	struct editor editor;

	editor_init(&editor);
	buf_init(&session.secrets, MCP_MESSAGE_MAX);
	for (size_t i = 0; i < sizeof(vectors) / sizeof(vectors[0]); i++) {
		const char *expected = vectors[i].expected ? vectors[i].expected : vectors[i].text;
		struct str got;

		buf_clear(&session.secrets);
		buf_printf(&session.secrets, "%s\n", vectors[i].secret);
		got = mcp_mask_child(&editor, &session, str_from(vectors[i].text),
				     vectors[i].scope);
		if (!str_equal(got, str_from(expected)))
			fail_msg("expected %s, got %.*s", expected, STR_ARG(got));
	}
	buf_fini(&session.secrets);
	editor_fini(&editor);
}

int main(void)
{
	const struct CMUnitTest tests[] = {cmocka_unit_test(only_text_in_scope_is_redacted)};

	return cmocka_run_group_tests(tests, NULL, NULL);
}

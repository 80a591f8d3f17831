/* Which changes of a tool's arguments the loose comparison ignores. */
#include "mcp/protocol/similar.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

/* The vectors are JSON with ' in place of ". */
static const struct {
	const char *first, *second;
	bool is_similar;
} vectors[] = {
	{"{'a':1,'b':2}", "{'b':2,'a':1,'timeout_ms':5,'c':null,'d':'','e':[],'f':{}}", true},
	{"{'title':'Bug'}", "{'title':' \\tBug \\r\\n'}", true},
	{"{'to':['x','y']}", "{'to':['y\\n','x']}", true},
	{"{'ids':[1,2,3]}", "{'ids':[3,1,2]}", true},
	{"{'priority':3}", "{'priority':3.0}", true},

	{"{'title':'a b'}", "{'title':'a  b'}", false},
	{"{'path':'C:'}", "{'path':'C:\\\\n'}", false},
	{"{'path':'C:\\\\'}", "{'path':'C:\\\\n'}", false},
	{"{}", "{'key':' '}", false},
	{"{'key':'\\n'}", "{'key':' '}", false},
	{"{'ids':[1,1,2]}", "{'ids':[1,2,2]}", false},
	{"{'args':['a','b']}", "{'args':['b','a']}", false},
	{"{'steps':[{'a':1},{'b':1}]}", "{'steps':[{'b':1},{'a':1}]}", false},
	{"{}", "{'upsert':false}", false},
};

static struct str json_of(struct editor *editor, const char *text)
{
	struct buf out;

	buf_init(&out, 1024);
	for (; *text; text++)
		buf_append_str(&out, *text == '\'' ? STR("\"") : str_of(text, 1));
	return editor_take(editor, &out);
}

static uint64_t digest(const char *arguments)
{
	struct editor editor;
	uint64_t result;

	editor_init(&editor);
	result = mcp_similar_digest(&editor, json_of(&editor, arguments));
	editor_fini(&editor);
	return result;
}

static void test_vectors(void **state)
{
	for (size_t i = 0; i < sizeof(vectors) / sizeof(vectors[0]); i++) {
		if ((digest(vectors[i].first) == digest(vectors[i].second)) !=
		    vectors[i].is_similar)
			fail_msg("%s and %s", vectors[i].first, vectors[i].second);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_vectors),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}

/* Each schema accepts one value and rejects another. What cannot be decided is rejected. */
#include "mcp/protocol/schema.h"

#include "json/span.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

/* The vectors are JSON with ' in place of ". */
static const struct {
	const char *schema, *accepted, *rejected;
} vectors[] = {
	{"{'type':'integer','title':'n'}", "1e2", "1.5"},
	{"{'type':['string','null']}", "null", "false"},
	{"{'enum':['a',1]}", "1.0", "'1'"},
	{"{'const':true}", "true", "1"},
	{"{'minimum':1,'exclusiveMaximum':2}", "1", "2"},
	{"{'exclusiveMinimum':-1,'maximum':0}", "0", "-1"},
	{"{'maxLength':1}", "'\\u00e9'", "'ab'"},
	{"{'pattern':'^a+$'}", "'aa'", "'ab'"},
	{"{'required':['a']}", "{'a':null}", "{'b':1}"},
	{"{'properties':{'if':{}},'additionalProperties':false}", "{'if':1}", "{'b':1}"},
	{"{'propertyNames':{'minLength':2}}", "{'ab':1}", "{'a':1}"},
	{"{'minItems':1}", "[1]", "[]"},
	{"{'uniqueItems':true}", "[1,2]", "[1,1]"},
	{"{'prefixItems':[{}],'items':{'type':'string'}}", "[1,'a']", "[1,2]"},
	{"{'items':[{}],'additionalItems':false}", "[1]", "[1,2]"},
	{"{'oneOf':[{'minimum':1},{'minimum':2}]}", "1", "2"},
	{"{'allOf':[{'minimum':1},{'not':{'const':2}}]}", "1", "2"},
	{"{'anyOf':[{'$ref':'#/$defs/A'},false],'$defs':{'A':{'type':'array'}}}", "[]", "{}"},
	{"{'items':{'not':{'multipleOf':2}}}", "[]", "[3]"},
	{"{'items':{'$ref':'other.json'}}", "[]", "[1]"},
	{"{'items':{'anyOf':[{'$ref':'#/items'},{'$ref':'#/items'}]}}", "[]", "[1]"},
};

static const struct json_value *parse(struct editor *editor, const char *text)
{
	char json[128] = "";
	const struct json_value *value;

	for (size_t i = 0; text[i]; i++)
		json[i] = (char)(text[i] == '\'' ? '"' : text[i]);
	value = span_parse(editor, editor_copy(editor, str_from(json)));
	assert_non_null(value);
	return value;
}

static void test_vectors(void **state)
{
	struct editor editor;

	editor_init(&editor);
	for (size_t i = 0; i < sizeof(vectors) / sizeof(vectors[0]); i++) {
		const struct json_value *schema = parse(&editor, vectors[i].schema);

		if (!mcp_schema_accepts(schema, parse(&editor, vectors[i].accepted)) ||
		    mcp_schema_accepts(schema, parse(&editor, vectors[i].rejected)))
			fail_msg("%s", vectors[i].schema);
	}
	editor_fini(&editor);
}

/* Only what the added member can break counts. */
static void test_added_member(void **state)
{
	static const struct {
		const char *schema;
		bool is_accepted;
	} cases[] = {
		{"{'properties':{'id':{'multipleOf':2}}}", true},
		{"{'additionalProperties':{'type':'string'},'properties':{'id':{}}}", true},
		{"{'anyOf':[{'required':['id']},false]}", true},
		{"{'additionalProperties':false,'properties':{'id':{}}}", false},
		{"{'additionalProperties':{'type':'number'}}", false},
		{"{'additionalProperties':{'format':'uri'}}", false},
		{"{'propertyNames':{'format':'uuid'}}", false},
		{"{'maxProperties':1}", false},
		{"{'unevaluatedProperties':false,'properties':{'id':{}}}", false},
		{"{'$ref':'#/$defs/A','$defs':{'A':{'maxProperties':1}}}", false},
		{"{'anyOf':[{'properties':{'id':false}},{'maxProperties':1}]}", false},
	};
	struct editor editor;

	editor_init(&editor);
	for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
		if (mcp_schema_accepts_member(parse(&editor, cases[i].schema),
					      parse(&editor, "{'note':'a b','id':2}"),
					      STR("note")) != cases[i].is_accepted)
			fail_msg("%s", cases[i].schema);
	}
	editor_fini(&editor);
}

int main(void)
{
	const struct CMUnitTest tests[] = {cmocka_unit_test(test_vectors),
					   cmocka_unit_test(test_added_member)};

	return cmocka_run_group_tests(tests, NULL, NULL);
}

/* Shows that a call's summary and a request's preview hide the same values. */
#include "gate/preview/body.h"
#include "gate/view/summary.h"
#include "json/span.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

enum { TEXT_MAX = 1024 };

/* JSON with ' in place of ". Each must hide "hunter2" and show "plain". */
static const char *const vectors[] = {
	"{'password':'hunter2','to':'plain'}",
	"{'env':[{'value':'hunter2','name':'DB_PASSWORD'},{'name':'REGION','value':'plain'}]}",
	"{'headers':[['X-Api-Key','hunter2'],['X-Team','plain']]}",
	"{'args':['--password','hunter2','plain']}",
	"{'args':['psql','--user','plain','--password','hunter2']}",
	"{'args':['login','-token','hunter2','plain']}",
	"{'args':['psql','--password=hunter2','plain']}",
	"{'args':['vault','token','plain']}",
	"{'args':['dropdb','--no-password','plain']}",
	"{'args':['login','--password-stdin','plain']}",
	"{'lines':['Steps','- rotate the password','plain']}",
	"{'pair':[7,'plain']}",
};

static void assert_masked(const char *vector, struct str shown)
{
	if (str_contains(shown, STR("hunter2")) || !str_contains(shown, STR("plain")))
		fail_msg("%s is shown as %.*s", vector, STR_ARG(shown));
}

static void both_hide_the_same_values(void **state)
{
	for (size_t i = 0; i < sizeof(vectors) / sizeof(vectors[0]); i++) {
		struct body_preview preview = {.max = TEXT_MAX};
		struct editor editor;
		char json[TEXT_MAX] = "";

		for (size_t at = 0; vectors[i][at]; at++)
			json[at] = (char)(vectors[i][at] == '\'' ? '"' : vectors[i][at]);
		preview.body = str_from(json);
		body_preview(&preview);
		assert_masked(json, buf_str(&preview.text));
		buf_fini(&preview.text);
		editor_init(&editor);
		assert_masked(json, summary_of_json(preview.body, &editor.mem));
		editor_fini(&editor);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {cmocka_unit_test(both_hide_the_same_values)};

	return cmocka_run_group_tests(tests, NULL, NULL);
}

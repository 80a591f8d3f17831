/* Shows which names and credentials are read from the response to a write. */
#include "core/version_1/creation.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>

#include <cmocka.h>

static const struct json_value *parse(const char *text, struct arena *mem)
{
	struct json_value *value;
	struct json_error error;

	arena_init(mem, 1 << 20);
	assert_int_equal(json_read(str_from(text), &json_limits_lenient, mem, &value, &error), 0);
	return value;
}

static void names_are_those_of_the_resource_itself(void **state)
{
	static const char *const cases[][2] = {
		{"{\"title\":\"a\",\"id\":7,\"number\":3,\"count\":1,\"user\":{\"id\":9}}",
		 "7 3 a "},
		{"{\"data\":{\"create\":{\"orderId\":\"o_1\"}}}", "o_1 "},
		{"{\"metadata\":{\"name\":\"pod\",\"uid\":\"u\"}}", "u pod "},
		{"[{\"id\":1},{\"id\":2},{\"id\":1}]", "1 2 "},
		{"{\"url\":\"https://a.test/x/group%2Fb.json/?page=2\"}", "b "},
		{"{\"ts\":\"1700.01\",\"name\":\".env\",\"empty\":\"\"}", "1700.01 .env "},
		{"9007199254740993", "9007199254740993 "},
		{"[[[[[{\"id\":1}]]]]]", ""},
	};

	for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
		struct creation_names names = {0};
		char seen[128] = "";
		struct arena mem;
		size_t len = 0;

		creation_add_names(&names, parse(cases[i][0], &mem), &mem);
		for (size_t n = 0; n < names.count; n++)
			len += (size_t)snprintf(seen + len, sizeof(seen) - len, "%.*s ",
						STR_ARG(names.names[n].text));
		assert_string_equal(seen, cases[i][1]);
		arena_fini(&mem);
	}
}

static void credentials_are_new_secrets(void **state)
{
	static const struct {
		const char *response, *request;
		bool has_credential;
	} cases[] = {
		{"{\"token\":\"t\"}", "{\"tokens\":1}", true},
		{"{\"jwt\":\"a.b.c\"}", "", true},
		{"{\"data\":{\"user\":{\"accessToken\":\"t\"}}}", "", true},
		{"{\"password\":\"p\"}", "{\"password\":\"p\"}", false},
		{"{\"password\":\"pw\"}", "user=a&password=pw", false},
		{"{\"id\":\"1\",\"key\":\"OPS-1\"}", "", false},
		{"{\"temp_clone_token\":\"\",\"secret\":null,\"token\":3}", "", false},
		{"{\"next_page_token\":\"n\",\"author\":\"a\",\"body\":\"token\"}", "", false},
	};

	for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
		struct arena mem;

		if (creation_has_credential(parse(cases[i].response, &mem),
					    str_from(cases[i].request)) != cases[i].has_credential)
			fail_msg("%s", cases[i].response);
		arena_fini(&mem);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(names_are_those_of_the_resource_itself),
		cmocka_unit_test(credentials_are_new_secrets),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}

/* Shows which paths, parameters and bodies call a request a read, and which call it a write. */
#include "core/version_1/named_read.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

#define COUNT(rows) (sizeof(rows) / sizeof((rows)[0]))
#define RPC(method) "{\"jsonrpc\": \"2.0\", \"id\": 1, \"method\": \"" method "\"}"

static void assert_naming(enum naming got, enum naming wanted, const char *text)
{
	if (got != wanted)
		fail_msg("%s: wanted %d, got %d", text, wanted, got);
}

static void only_the_last_segment_of_a_post_names_a_read(void **state)
{
	static const struct {
		const char *method, *path;
		enum naming naming;
	} rows[] = {
		{"POST", "/v1/search", NAMING_READ},
		{"POST", "/logs/_search/", NAMING_READ},
		{"POST", "/api/users.list", NAMING_READ},
		{"POST", "/bot1:a/getUpdates", NAMING_READ},
		{"POST", "/v1/items%3Asearch", NAMING_READ},
		{"POST", "/accounts/Login/", NAMING_READ},
		{"POST", "/", NAMING_NONE},
		{"POST", "/search/saved", NAMING_NONE},
		{"POST", "/login/tokens", NAMING_NONE},
		{"POST", "/lists", NAMING_NONE},
		{"POST", "/query", NAMING_NONE},
		{"POST", "/get_or_create_user", NAMING_NONE},
		{"POST", "/issues;search", NAMING_NONE},
		{"POST", "/issues%3Fsearch", NAMING_NONE},
		{"POST", "/projects/team%2Fsearch", NAMING_NONE},
		{"POST", "/search/..", NAMING_NONE},
		{"POST", "/search%", NAMING_NONE},
		{"PUT", "/files/list", NAMING_NONE},
		{"PUT", "/users/login", NAMING_NONE},
		{"PATCH", "/pages/get-started", NAMING_NONE},
		{"DELETE", "/items/search", NAMING_NONE},
		{"POST", "/apis/authentication.k8s.io/v1/tokenreviews", NAMING_READ},
		{"POST", "/apis/authorization.k8s.io/../../subjects", NAMING_NONE},
		{"PUT", "/v1/auth/approle/login", NAMING_READ},
		{"PUT", "/v1/auth/userpass/login/ann", NAMING_READ},
		{"POST", "/v1/auth/userpass/login/ann", NAMING_READ},
		{"PUT", "/v1/auth/userpass/users/login", NAMING_NONE},
		{"PUT", "/v1/auth/userpass/login/ann/password", NAMING_NONE},
		{"PUT", "/v1/secret/data/login/ann", NAMING_NONE},
		{"DELETE", "/v1/auth/userpass/login/ann", NAMING_NONE},
	};

	for (size_t i = 0; i < COUNT(rows); i++)
		assert_naming(naming_of_path(str_from(rows[i].method), str_from(rows[i].path)),
			      rows[i].naming, rows[i].path);
}

static void parameters_mean_the_same_in_a_url_and_a_form(void **state)
{
	static const struct {
		const char *text;
		enum naming naming;
	} rows[] = {
		{"Action=DescribeInstances&Version=2016-11-15", NAMING_READ},
		{"Version=2011-06-15&Action=GetCallerIdentity", NAMING_READ},
		{"Action=RunInstances&Version=2016-11-15", NAMING_WRITE},
		{"Action=AssumeRoleWithSAML&Version=2011-06-15", NAMING_READ},
		{"Action=AssumeRole&Version=2011-06-15", NAMING_READ},
		{"Action=ListUsers&Version=1&%41ction=CreateUser", NAMING_WRITE},
		{"Action=ListUsers", NAMING_NONE},
		{"action=list", NAMING_NONE},
		{"action=login", NAMING_NONE},
		{"q=a;action=delete", NAMING_WRITE},
		{"q=delete", NAMING_NONE},
		{"", NAMING_NONE},
	};

	for (size_t i = 0; i < COUNT(rows); i++) {
		struct str text = str_from(rows[i].text);

		assert_naming(naming_of_query(text), rows[i].naming, rows[i].text);
		assert_naming(naming_of_body(BODY_FORM, text, NAMING_NONE, NULL), rows[i].naming,
			      rows[i].text);
	}
}

static void a_body_can_name_a_read_or_contradict_the_path(void **state)
{
	static const struct {
		const char *body;
		enum body_kind kind;
		enum naming naming;
	} rows[] = {
		{"grant_type=client_credentials&scope=a", BODY_FORM, NAMING_READ},
		{"note=grant_type%3Da&grant_types=a&grant_type=", BODY_FORM, NAMING_NONE},
		{"{\"grant_type\": \"password\"}", BODY_JSON, NAMING_NONE},
		{RPC("eth_getBalance"), BODY_JSON, NAMING_READ},
		{RPC("tools/list"), BODY_FORM, NAMING_READ},
		{RPC("tools/call"), BODY_JSON, NAMING_WRITE},
		{"[" RPC("host.get") ", " RPC("item.get") "]", BODY_JSON, NAMING_READ},
		{"[" RPC("host.get") ", " RPC("host.create") "]", BODY_JSON, NAMING_WRITE},
		{"[{\"id\": 1}, " RPC("host.get") "]", BODY_JSON, NAMING_WRITE},
		{RPC("host.get") "\n" RPC("host.create"), BODY_JSON, NAMING_WRITE},
		{RPC("a.create\", \"method\": \"a.get"), BODY_JSON, NAMING_WRITE},
		{"{\"jsonrpc\": \"2.0\", \"result\": 1}", BODY_JSON, NAMING_WRITE},
		{"{\"example\": " RPC("host.get") "}", BODY_JSON, NAMING_NONE},
		{"{\"method\": \"get\"}", BODY_JSON, NAMING_NONE},
		{"{\"method\": \"password\"}", BODY_JSON, NAMING_NONE},
		{"{\"action\": \"addItem\"}", BODY_JSON, NAMING_WRITE},
		{"{\"query\": \"mutation { add }\"}", BODY_JSON, NAMING_WRITE},
		{"{\"query\": \"{ mutations }\"}", BODY_JSON, NAMING_NONE},
		{"{\"query\": \"mutation testing\"}", BODY_JSON, NAMING_NONE},
		{"[]", BODY_JSON, NAMING_NONE},
	};
	struct arena mem;

	arena_init(&mem, 1024 * 1024);
	for (size_t i = 0; i < COUNT(rows); i++)
		assert_naming(
			naming_of_body(rows[i].kind, str_from(rows[i].body), NAMING_READ, &mem),
			rows[i].naming, rows[i].body);
	arena_fini(&mem);
}

static void an_ordinary_body_is_not_parsed(void **state)
{
	struct arena none;

	arena_init(&none, 1);
	assert_int_equal(naming_of_body(BODY_JSON, STR("{\"a\": [1]}"), NAMING_NONE, &none),
			 NAMING_NONE);
	assert_int_equal(naming_of_body(BODY_JSON, STR("{\"a\": [1]}"), NAMING_READ, &none),
			 NAMING_WRITE);
	arena_fini(&none);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(only_the_last_segment_of_a_post_names_a_read),
		cmocka_unit_test(parameters_mean_the_same_in_a_url_and_a_form),
		cmocka_unit_test(a_body_can_name_a_read_or_contradict_the_path),
		cmocka_unit_test(an_ordinary_body_is_not_parsed),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}

/* Shows which paths, parameters and bodies call a request a read, and which call it a write. */
#include "core/version_1/named_read.h"
#include "core/inference.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>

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

#define MESSAGES "'messages': [{'role': 'user', 'content': 'hi'}]"
#define CHAT	 "'model': 'm', " MESSAGES
#define INPUT	 "'model': 'm', 'input': 'hi'"
#define CONTENTS "'contents': [{'parts': [{'text': 'hi'}]}]"
#define VERTEX	 "/v1/projects/p/locations/l/publishers"

/* The fields of its body are written with single quotes. */
struct model_request {
	const char *path, *fields;
};

static void assert_inference(const struct model_request *rows, size_t count, bool wanted)
{
	struct arena mem;
	char body[512];

	arena_init(&mem, (size_t)1024 * 1024);
	for (size_t i = 0; i < count; i++) {
		snprintf(body, sizeof(body), "{%s}", rows[i].fields);
		for (char *quote = strchr(body, '\''); quote; quote = strchr(quote, '\''))
			*quote = '"';
		if (inference_is_request(str_from(rows[i].path), str_from(body), &mem) != wanted)
			fail_msg("%s %s: wanted %d", rows[i].path, body, wanted);
	}
	arena_fini(&mem);
}

static void inference_is_a_read_in_each_format(void **state)
{
	static const struct model_request rows[] = {
		{"/v1/chat/completions", CHAT ", 'tools': [{'type': 'function'}]"},
		{"/openai/deployments/d/chat/completions", MESSAGES},
		{"/openai/deployments/d/embeddings", "'input': ['hi']"},
		{"/api/v1/completions", "'model': 'm', 'prompt': 'hi'"},
		{"/v1/embeddings", "'model': 'm', 'input': [[1, 2]]"},
		{"/v1/responses", INPUT ", 'background': false, 'conversation': null, 'tools': []"},
		{"/v1/responses", INPUT ", 'previous_response_id': 'r', 'tools': null"},
		{"/v1/responses",
		 INPUT ", 'tools': [{'type': 'code_interpreter', 'container': {}}]"},
		{"/v1/responses/input_tokens", INPUT},
		{"/v1/responses", "'model': 'm', 'input': [], 'previous_response_id': 'r'"},
		{"/v1/responses/compact", "'model': 'm', 'previous_response_id': 'r'"},
		{"/v1/moderations", INPUT},
		{"/v1/messages", CHAT ", 'mcp_servers': [], 'tools': [{'name': 'mcp__send'}]"},
		{"/v1/messages", CHAT ", 'tools': [{'input_schema': {'background': 1.7e308}}]"},
		{"/v1/messages",
		 CHAT ", 'system': '\\ud83d', 'tools': [{'type': 'bash_20250124'}]"},
		{"/anthropic/v1/messages/count_tokens", CHAT},
		{"/v1beta/models/m:generateContent", CONTENTS ", 'tools': [{'googleSearch': {}}]"},
		{"/v1beta/models/m:countTokens", "'generateContentRequest': {" CONTENTS "}"},
		{"/v1beta/models/m:embedContent", "'content': {}"},
		{"/v1beta/models/m:batchEmbedContents", "'requests': [{}]"},
		{"/v1beta/interactions", INPUT},
		{"/v1beta1/projects/p/locations/l/interactions", INPUT},
		{VERTEX "/google/models/m:streamGenerateContent", CONTENTS},
		{VERTEX "/google/models/text-embedding-005:predict", "'instances': [{}]"},
		{VERTEX "/anthropic/models/m@1:streamRawPredict", MESSAGES},
		{"/model/arn%3Aaws%3Aprofile%2Fm/converse-stream", MESSAGES},
		{"/model/m/invoke", "'inputText': 'hi'"},
		{"/model/m/invoke", "'message': 'hi'"},
		{"/model/m/invoke", "'inputs': [{}]"},
		{"/model/m/invoke", "'images': ['a']"},
		{"/model/m/invoke", "'singleEmbeddingParams': {}"},
		{"/model/m/invoke-with-response-stream", MESSAGES},
		{"/model/m/count-tokens", "'input': {'converse': {}}"},
	};

	assert_inference(rows, COUNT(rows), true);
}

static void inference_that_may_have_effects_is_a_write(void **state)
{
	static const struct model_request rows[] = {
		{"/v1/responses", INPUT ", 'background': true"},
		{"/v1/responses", INPUT ", 'b\\u0061ckground': 'true'"},
		{"/v1/responses", INPUT ", 'background': true, 'background': false"},
		{"/v1/responses", INPUT ", 'conversation': 'c'"},
		{"/v1/responses", INPUT ", 'prompt': {'id': 'p'}"},
		{"/v1/responses", INPUT ", 'tools': [{'type': 'function'}, {'type': '\\u006dcp'}]"},
		{"/v1/responses", INPUT ", 'tools': [{'type': 'mcp'}], 'tools': []"},
		{"/v1/responses", INPUT ", 'tools': [{'type': 'mcp', 'type': 'function'}]"},
		{"/v1/responses", INPUT ", 'tools': [{'type': 'not_yet_invented'}]"},
		{"/v1/responses",
		 INPUT ", 'tools': [{'type': 'code_interpreter', 'container': 'c'}]"},
		{"/v1/responses", INPUT ", 'tools': [{'environment': {'network_policy': {}}}]"},
		{"/v1/responses", "'model': 'm', 'input': [{'approve': true}]"},
		{"/v1/responses",
		 "'model': 'm', 'previous_response_id': 'r', 'input': [{'approve': true}]"},
		{"/v1beta1/projects/p/locations/l/interactions", "'agent': 'a', 'input': 'hi'"},
		{"/v1/responses", "'model': 'm', 'input': [{'tools': [{'type': 'mcp'}]}]"},
		{"/v1/responses", "'input': [{'approve': true}], " INPUT},
		{"/v1/responses", INPUT ", 'Tools': [{}], 'tools': [{'type': 'mcp'}]"},
		{"/v1/messages", CHAT ", 'mcp_servers': [{}]"},
		{"/v1/messages", CHAT ", 'thread': {'type': 'continue'}"},
		{"/v1beta/models/m:generateContent", CONTENTS ", 'tools': [{'mcpServers': [{}]}]"},
		{"/v1beta/models/m:generateContent", CONTENTS ", 'tools': {'mcp_servers': [{}]}"},
		{"/v1beta/interactions", INPUT ", 'tools': [{'type': 'mcp_server'}]"},
		{"/model/m/converse",
		 MESSAGES ", 'additionalModelRequestFields': {'mcp_servers': [{}]}"},
	};

	assert_inference(rows, COUNT(rows), false);
}

static void a_similar_path_or_body_is_not_inference(void **state)
{
	static const struct model_request rows[] = {
		{"/v1/messages", "'to': 'ann', 'text': 'hi'"},
		{"/v1/messages", "'model': 'welcome', 'messages': [{'text': 'hi'}]"},
		{"/v1/messages", MESSAGES},
		{"/v1/messages", CHAT ", 'to': 'ann'"},
		{"/v1/messages", CHAT ", '_method': 'DELETE'"},
		{"/v1/messages", CHAT "} {"},
		{"/v1/messages/batches", CHAT},
		{"/v1/threads/t/messages", CHAT},
		{"/v1/agents/a/chat/completions", CHAT},
		{"/v1/chat/completions/c", CHAT},
		{"/issues;/v1/messages", CHAT},
		{"/surveys/1/responses", "'input': 'yes'"},
		{"/v1/projects/p/interactions", INPUT},
		{"/v1beta/models/m:batchGenerateContent", CONTENTS},
		{VERTEX "/google/models/imagen:predict", "'instances': [{}]"},
		{"/functions/f/invoke", MESSAGES},
		{"/model/../functions/f/invoke", MESSAGES},
	};

	assert_inference(rows, COUNT(rows), false);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(only_the_last_segment_of_a_post_names_a_read),
		cmocka_unit_test(parameters_mean_the_same_in_a_url_and_a_form),
		cmocka_unit_test(a_body_can_name_a_read_or_contradict_the_path),
		cmocka_unit_test(an_ordinary_body_is_not_parsed),
		cmocka_unit_test(inference_is_a_read_in_each_format),
		cmocka_unit_test(inference_that_may_have_effects_is_a_write),
		cmocka_unit_test(a_similar_path_or_body_is_not_inference),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}

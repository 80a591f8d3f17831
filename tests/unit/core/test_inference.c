/* Shows which requests to a model API have no effect. */
#include "core/inference.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>

#include <cmocka.h>

#define COUNT(rows) (sizeof(rows) / sizeof((rows)[0]))
#define MESSAGES    "'messages': [{'role': 'user', 'content': 'hi'}]"
#define CHAT	    "'model': 'm', " MESSAGES
#define INPUT	    "'model': 'm', 'input': 'hi'"
#define CONTENTS    "'contents': [{'parts': [{'text': 'hi'}]}]"
#define VERTEX	    "/v1/projects/p/locations/l/publishers"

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
		cmocka_unit_test(inference_is_a_read_in_each_format),
		cmocka_unit_test(inference_that_may_have_effects_is_a_write),
		cmocka_unit_test(a_similar_path_or_body_is_not_inference),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}

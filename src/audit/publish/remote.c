/*
 * The exchange, by libcurl's easy interface (see remote.h).
 *
 * A handle for each: checkpoints are rare, and a connection that is kept would mostly be found
 * closed.
 */
#include "audit/publish/remote.h"

#include "base/curl_exchange.h"
#include "base/err.h"

#include <stdio.h>

bool remote_is_url(struct str text)
{
	return str_starts_with_nocase(text, STR("http://")) ||
	       str_starts_with_nocase(text, STR("https://"));
}

static int may_go_on(void *state, curl_off_t a, curl_off_t b, curl_off_t c, curl_off_t d)
{
	const atomic_bool *is_stopping = state;

	(void)a, (void)b, (void)c, (void)d;
	return atomic_load(is_stopping) ? 1 : 0;
}

static CURL *open_handle(const struct remote_call *call)
{
	CURL *easy = curl_easy_init();

	if (!easy)
		return NULL;
	curl_easy_setopt(easy, CURLOPT_USERAGENT, "counterfoil");
	if (call->is_stopping) {
		curl_easy_setopt(easy, CURLOPT_NOPROGRESS, 0L);
		curl_easy_setopt(easy, CURLOPT_XFERINFOFUNCTION, may_go_on);
		curl_easy_setopt(easy, CURLOPT_XFERINFODATA, (void *)(uintptr_t)call->is_stopping);
	}
	return easy;
}

static int explain(CURLcode code, const struct curl_exchange *exchange, char *why, size_t why_size)
{
	bool is_too_large = exchange->response->is_spoiled;

	snprintf(why, why_size, "%s", is_too_large ? "the response is too large" : exchange->error);
	if (is_too_large)
		return FAIL_LIMIT;
	return fail(code == CURLE_OUT_OF_MEMORY ? FAIL_MEMORY : FAIL_IO);
}

int remote_ask(const struct remote_call *call, struct remote_answer *answer, char *why,
	       size_t why_size)
{
	static const char *const methods[] = {
		[REMOTE_GET] = "GET", [REMOTE_PUT] = "PUT", [REMOTE_POST] = "POST"};
	struct curl_exchange exchange = {
		.setup = {.url = call->url,
			  .connect_timeout_ms = REMOTE_CONNECT_MS,
			  .timeout_ms = REMOTE_TOTAL_MS},
		.method = methods[call->method],
		.headers = STR("Content-Type: text/plain"),
		.body = call->body,
		.has_body = call->method != REMOTE_GET,
		.response = answer->body,
	};
	CURL *easy = open_handle(call);
	const char *type = NULL;
	CURLcode code;

	buf_clear(answer->body);
	code = curl_exchange_run(easy, &exchange);
	if (code == CURLE_OK) {
		answer->status = exchange.status;
		curl_easy_getinfo(easy, CURLINFO_CONTENT_TYPE, &type);
		snprintf(answer->type, sizeof(answer->type), "%s", type ? type : "");
	}
	curl_easy_cleanup(easy);
	return code == CURLE_OK ? 0 : explain(code, &exchange, why, why_size);
}

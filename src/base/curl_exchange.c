/*
 * The blocking HTTP exchange shared by the admin commands, the client and the audit uploader.
 *
 * Nothing is sent unless every option was set. When the call returns, the handle no longer points
 * at the header list or the error buffer, so it can be reused or closed later.
 */
#include "base/curl_exchange.h"

#include <pthread.h>
#include <signal.h>
#include <stdio.h>
#include <time.h>

enum { HEADER_LINE_MAX = 16 * 1024 };

#define SET(easy, option, value) (curl_easy_setopt((easy), (option), (value)) == CURLE_OK)

static bool list_headers(struct str headers, struct curl_slist **list);
static bool set_options(CURL *easy, struct curl_exchange *exchange, struct curl_slist *headers);
static CURLcode perform(CURL *easy);

CURLcode curl_exchange_run(CURL *easy, struct curl_exchange *exchange)
{
	struct curl_slist *headers = NULL;
	CURLcode code = CURLE_OUT_OF_MEMORY;

	exchange->status = 0;
	exchange->error[0] = '\0';
	if (easy && list_headers(exchange->headers, &headers) &&
	    set_options(easy, exchange, headers)) {
		code = perform(easy);
		curl_easy_getinfo(easy, CURLINFO_RESPONSE_CODE, &exchange->status);
	}
	if (easy) {
		curl_easy_setopt(easy, CURLOPT_HTTPHEADER, NULL);
		curl_easy_setopt(easy, CURLOPT_ERRORBUFFER, NULL);
	}
	curl_slist_free_all(headers);
	if (code != CURLE_OK && !exchange->error[0])
		snprintf(exchange->error, sizeof(exchange->error), "%s", curl_easy_strerror(code));
	return code;
}

static bool append(struct curl_slist **list, const char *text)
{
	struct curl_slist *grown = curl_slist_append(*list, text);

	if (grown)
		*list = grown;
	return grown != NULL;
}

/* libcurl omits a header written "Name:", and sends "Name;" with an empty value. */
static bool append_line(struct curl_slist **list, struct str line)
{
	char text[HEADER_LINE_MAX];
	size_t colon = str_find(line, ':');

	if (line.len >= sizeof(text))
		return false;
	memcpy(text, line.at, line.len);
	text[line.len] = '\0';
	if (colon < line.len && !str_trim(str_from_index(line, colon + 1)).len)
		memcpy(text + colon, ";", 2);
	return append(list, text);
}

static bool list_headers(struct str headers, struct curl_slist **list)
{
	bool has_type = false;
	struct str line;

	while (str_split(&headers, '\n', &line)) {
		if (line.len && line.at[line.len - 1] == '\r')
			line.len--;
		if (line.len && !append_line(list, line))
			return false;
		has_type |= str_starts_with_nocase(line, STR("Content-Type:"));
	}
	return append(list, "Expect:") && (has_type || append(list, "Content-Type:"));
}

static size_t collect(char *bytes, size_t size, size_t count, void *response)
{
	return buf_append(response, bytes, size * count) == 0 ? size * count : CURL_WRITEFUNC_ERROR;
}

static bool set_body(CURL *easy, struct str body)
{
	return SET(easy, CURLOPT_POSTFIELDSIZE_LARGE, (curl_off_t)body.len) &&
	       SET(easy, CURLOPT_POSTFIELDS, body.len ? body.at : "");
}

static bool set_options(CURL *easy, struct curl_exchange *exchange, struct curl_slist *headers)
{
	return curl_setup_apply(easy, &exchange->setup) &&
	       (!exchange->has_body || set_body(easy, exchange->body)) &&
	       SET(easy, CURLOPT_CUSTOMREQUEST, exchange->method) &&
	       SET(easy, CURLOPT_NOBODY, strcmp(exchange->method, "HEAD") == 0 ? 1L : 0L) &&
	       SET(easy, CURLOPT_HTTPHEADER, headers) &&
	       SET(easy, CURLOPT_ERRORBUFFER, exchange->error) &&
	       SET(easy, CURLOPT_WRITEFUNCTION, collect) &&
	       SET(easy, CURLOPT_WRITEDATA, exchange->response);
}

/*
 * OpenSSL may write to a closed connection. The C library runs inside other programs, so SIGPIPE is
 * blocked for this thread only, and one that was already pending is left for the program.
 */
static CURLcode perform(CURL *easy)
{
	const struct timespec now = {0};
	sigset_t pipe_only, before, pending;
	bool was_pending;
	CURLcode code;

	sigemptyset(&pipe_only);
	sigaddset(&pipe_only, SIGPIPE);
	sigpending(&pending);
	was_pending = sigismember(&pending, SIGPIPE) == 1;
	pthread_sigmask(SIG_BLOCK, &pipe_only, &before);
	code = curl_easy_perform(easy);
	if (!was_pending)
		sigtimedwait(&pipe_only, NULL, &now);
	pthread_sigmask(SIG_SETMASK, &before, NULL);
	return code;
}

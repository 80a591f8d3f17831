/*
 * The console's own files, and how a browser is to treat them.
 *
 * The pages run what is served here and nothing else, talk to this listener and nobody else, and
 * may not be framed. `require-trusted-types-for` makes the browser refuse what turns a text into
 * markup: texts of agents are shown in these pages. They are open to all: who may see anything is
 * asked by the API.
 */
#include "admin/api/api.h"

#include "admin/console/console_files.h"
#include "base/err.h"
#include "base/hash.h"

#include <inttypes.h>
#include <stdio.h>

#define CONSOLE_POLICY                                                                             \
	"default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self'; connect-src "    \
	"'self'; base-uri 'none'; form-action 'none'; frame-ancestors 'none'; "                    \
	"require-trusted-types-for 'script'; trusted-types 'none'"

enum { FILE_HEADERS_MAX = 1024, ETAG_SIZE = 19 };

static const struct embedded_file *find(struct str name)
{
	for (size_t i = 0; i < embedded_file_count; i++) {
		if (str_equal(name, str_from(embedded_files[i].name)))
			return &embedded_files[i];
	}
	return NULL;
}

/* A list of tags, or "*" (RFC 9110 § 13.1.2); ours are quoted, so one is not found in another. */
static bool is_known(const struct exchange *exchange, const char *etag)
{
	struct str rest = http_request_value(&exchange->request, STR("If-None-Match")), tag;

	while (rest.len && str_split(&rest, ',', &tag)) {
		tag = str_trim(tag);
		if (str_starts_with(tag, STR("W/")))
			tag = str_from_index(tag, 2);
		if (str_equal(tag, str_from(etag)) || str_equal(tag, STR("*")))
			return true;
	}
	return false;
}

static void answer_file(struct api_call *call, struct str name)
{
	const struct embedded_file *file = find(name);
	const struct str text = str_from(file ? file->text : NULL);
	char etag[ETAG_SIZE];
	[[gnu::cleanup(buf_fini)]] struct buf headers = {.max = FILE_HEADERS_MAX};
	bool is_cached;

	if (!file) {
		api_problem(call, PROBLEM_NOT_FOUND, NULL);
		return;
	}
	snprintf(etag, sizeof(etag), "\"%016" PRIx64 "\"", (uint64_t)hash_to_int(text));
	is_cached = is_known(call->exchange, etag);
	buf_printf(&headers,
		   "Content-Type: %s\r\nETag: %s\r\nCache-Control: no-cache\r\n"
		   "Content-Security-Policy: " CONSOLE_POLICY "\r\n"
		   "X-Content-Type-Options: nosniff\r\nX-Frame-Options: DENY\r\n"
		   "Referrer-Policy: no-referrer\r\nCross-Origin-Opener-Policy: same-origin\r\n"
		   "Cross-Origin-Resource-Policy: same-origin\r\n",
		   file->type, etag);
	if (headers.is_spoiled)
		exchange_abort(call->exchange);
	else
		exchange_answer(call->exchange, is_cached ? 304 : 200, buf_str(&headers),
				is_cached ? STR("") : text);
}

void api_console_page(struct api_call *call)
{
	answer_file(call, STR("index.html"));
}

void api_console_file(struct api_call *call)
{
	answer_file(call, call->parameters[0]);
}

void api_description(struct api_call *call)
{
	answer_file(call, STR("openapi.json"));
}

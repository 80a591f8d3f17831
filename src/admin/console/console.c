/*
 * The console's own files, and how a browser is to treat them.
 *
 * The pages run what is served here and nothing else, talk to this listener and nobody else, and
 * may not be framed. `require-trusted-types-for` makes the browser refuse what turns a text into
 * markup: texts of agents are shown in these pages. They are open to all: who may see anything is
 * asked by the API.
 */
#include "admin/api/api.h"

#include "base/embed.h"
#include "base/err.h"
#include "base/hash.h"

#include <inttypes.h>
#include <stdio.h>

#define CONSOLE_POLICY                                                                             \
	"default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self'; connect-src "    \
	"'self'; base-uri 'none'; form-action 'none'; frame-ancestors 'none'; "                    \
	"require-trusted-types-for 'script'; trusted-types 'none'"

enum { FILE_HEADERS_MAX = 1024, ETAG_SIZE = 19 };

/* Served as they are, from the program itself: the console's pages and the API's description. */
struct embedded_file {
	const char *name; /* "app.js" */
	const char *type; /* media type */
	const char *text;
};

#define SCRIPT "text/javascript; charset=utf-8"

/* clang-format off */
static const struct embedded_file embedded_files[] = {
	{"openapi.json", "application/json", EMBED_BEGIN
#embed "../../../docs/openapi.json"
	EMBED_END},
	{"index.html", "text/html; charset=utf-8", EMBED_BEGIN
#embed "../../../console/index.html"
	EMBED_END},
	{"style.css", "text/css; charset=utf-8", EMBED_BEGIN
#embed "../../../console/style.css"
	EMBED_END},
	{"icon.svg", "image/svg+xml", EMBED_BEGIN
#embed "../../../console/icon.svg"
	EMBED_END},
	{"api.js", SCRIPT, EMBED_BEGIN
#embed "../../../console/api.js"
	EMBED_END},
	{"app.js", SCRIPT, EMBED_BEGIN
#embed "../../../console/app.js"
	EMBED_END},
	{"approvals.js", SCRIPT, EMBED_BEGIN
#embed "../../../console/approvals.js"
	EMBED_END},
	{"charts.js", SCRIPT, EMBED_BEGIN
#embed "../../../console/charts.js"
	EMBED_END},
	{"dom.js", SCRIPT, EMBED_BEGIN
#embed "../../../console/dom.js"
	EMBED_END},
	{"operations.js", SCRIPT, EMBED_BEGIN
#embed "../../../console/operations.js"
	EMBED_END},
	{"steady.js", SCRIPT, EMBED_BEGIN
#embed "../../../console/steady.js"
	EMBED_END},
	{"system.js", SCRIPT, EMBED_BEGIN
#embed "../../../console/system.js"
	EMBED_END},
	{"unknown.js", SCRIPT, EMBED_BEGIN
#embed "../../../console/unknown.js"
	EMBED_END},
	{"verification.js", SCRIPT, EMBED_BEGIN
#embed "../../../console/verification.js"
	EMBED_END},
	{"bulk.js", SCRIPT, EMBED_BEGIN
#embed "../../../console/bulk.js"
	EMBED_END},
	{"list.js", SCRIPT, EMBED_BEGIN
#embed "../../../console/list.js"
	EMBED_END},
	{"contents.js", SCRIPT, EMBED_BEGIN
#embed "../../../console/contents.js"
	EMBED_END},
	{"proof.js", SCRIPT, EMBED_BEGIN
#embed "../../../console/proof.js"
	EMBED_END},
	{"run_report.js", SCRIPT, EMBED_BEGIN
#embed "../../../console/run_report.js"
	EMBED_END},
	{"search.js", SCRIPT, EMBED_BEGIN
#embed "../../../console/search.js"
	EMBED_END},
	{"held.js", SCRIPT, EMBED_BEGIN
#embed "../../../console/held.js"
	EMBED_END},
	{"story.js", SCRIPT, EMBED_BEGIN
#embed "../../../console/story.js"
	EMBED_END},
	{"runs.js", SCRIPT, EMBED_BEGIN
#embed "../../../console/runs.js"
	EMBED_END},
	{"resolve.js", SCRIPT, EMBED_BEGIN
#embed "../../../console/resolve.js"
	EMBED_END},
	{"upstream_search.js", SCRIPT, EMBED_BEGIN
#embed "../../../console/upstream_search.js"
	EMBED_END},
	{"response_check.js", SCRIPT, EMBED_BEGIN
#embed "../../../console/response_check.js"
	EMBED_END},
	{"keys.js", SCRIPT, EMBED_BEGIN
#embed "../../../console/keys.js"
	EMBED_END},
	{"caps.js", SCRIPT, EMBED_BEGIN
#embed "../../../console/caps.js"
	EMBED_END},
	{"notices.js", SCRIPT, EMBED_BEGIN
#embed "../../../console/notices.js"
	EMBED_END},
	{"render.js", SCRIPT, EMBED_BEGIN
#embed "../../../console/render.js"
	EMBED_END},
	{"drafts.js", SCRIPT, EMBED_BEGIN
#embed "../../../console/drafts.js"
	EMBED_END},
	{"form.js", SCRIPT, EMBED_BEGIN
#embed "../../../console/form.js"
	EMBED_END},
	{"decisions.js", SCRIPT, EMBED_BEGIN
#embed "../../../console/decisions.js"
	EMBED_END},
};
/* clang-format on */

static const struct embedded_file *find(struct str name)
{
	for (size_t i = 0; i < sizeof(embedded_files) / sizeof(embedded_files[0]); i++) {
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

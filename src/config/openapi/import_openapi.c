/*
 * From an OpenAPI document to a configuration.
 *
 * Each write that a rule names becomes an action, in the order of the document. The result is put
 * through the check of configurations.
 */
#include "config/openapi/import.h"

#include "base/err.h"
#include "config/openapi/import_parts.h"

#include <stdarg.h>

enum { ACTION_MAX = 128 * 1024, MESSAGE_MAX = 1024 }; /* bytes */

#define PLACEHOLDER_UPSTREAM "upstreams:\n  default:\n    url: \"http://127.0.0.1:9000\"\n"

void import_log(const struct import *import, const char *label, const struct import_write *write,
		const char *format, ...)
{
	char message[MESSAGE_MAX];
	va_list arguments;
	[[gnu::cleanup(buf_fini)]] struct buf line = {.max = 2 * IMPORT_ROUTE_MAX};

	if (!import->options.log)
		return;
	va_start(arguments, format);
	vsnprintf(message, sizeof(message), format, arguments);
	va_end(arguments);
	if (write) {
		buf_printf(&line, "%.*s ", STR_ARG(write->method));
		import_plain(&line, write->path->text, IMPORT_ROUTE_MAX);
		buf_append_str(&line, STR(": "));
	}
	import_plain(&line, str_from(message), MESSAGE_MAX - 8);
	fprintf(import->options.log, "%s: %.*s\n", label, STR_ARG(buf_str(&line)));
}

static int refuse(const struct import *import, const char *what, const char *mend)
{
	report_add(import->report, import->root->place, mend, "%s", what);
	return SETTINGS_WRONG;
}

int import_too_large(const struct import *import)
{
	return refuse(import, "the writes do not fit in one configuration (8192 actions, 8 MiB)",
		      "select some with --tag or --path");
}

int import_open(struct import *import, const struct str *text, const char *name)
{
	struct str swagger;
	int r = text ? import_files_parse(import->files, *text, name, import->report, &import->root)
		     : import_files_open(import->files, name, import->report, &import->root);

	if (r != 0)
		return r;
	swagger = import_text(import, import->root, "swagger");
	import->is_swagger = str_starts_with(swagger, STR("2.")) || str_equal(swagger, STR("2"));
	if (import->is_swagger ||
	    str_starts_with(import_text(import, import->root, "openapi"), STR("3.")))
		return 0;
	return refuse(import, "this is not a Swagger 2.0 or OpenAPI 3 document",
		      "use a document with a version field such as openapi: 3.0.3");
}

/* Does a text pass the check of configurations? 0, SETTINGS_WRONG, FAIL_MEMORY. */
static int passes(struct str text)
{
	[[gnu::cleanup(settings_report_fini)]] struct settings_report ignored = {};
	struct settings *settings = NULL;
	int r;

	r = settings_parse(text, "import", NULL, &settings, &ignored);
	settings_free(settings);
	return r == FAIL_LIMIT ? SETTINGS_WRONG : r;
}

/* The path of a URL whose host is missing or unusable; empty if it has none that is usable. */
static struct str base_path_of(struct import *import, struct str url)
{
	const char *host = url.len ? memmem(url.at, url.len, "://", 3) : NULL, *unused;
	struct route route;

	if (host)
		url = str_from_index(url, (size_t)(host - url.at) + 3);
	url = str_from_index(url, str_find(url, '/'));
	if (str_find(url, '$') < url.len ||
	    route_read(url, &import->files->mem, &route, &unused) != 0)
		return STR("");
	return route.pattern;
}

/* The document's first server. Without a host, its base path becomes part of the routes. */
static int write_upstream(struct import *import, struct buf *out)
{
	struct buf *url = &import->server;
	size_t start = out->len;
	int r = SETTINGS_WRONG;

	import_server_url(import, NULL, url);
	if (url->len == 0)
		import_server_url(import, import->writes, url);
	import->server_path = base_path_of(import, buf_str(url));
	buf_append_str(out, STR("upstreams:\n  default:\n    url: "));
	import_literal(out, buf_str(url));
	buf_append_byte(out, '\n');
	if (!url->is_spoiled && str_find(buf_str(url), '{') == url->len)
		r = passes(buf_str(out));
	if (r == 0)
		import_log(import, "note", NULL, "routes are relative to the upstream URL %.*s",
			   STR_ARG(buf_str(url)));
	if (r != SETTINGS_WRONG)
		return r;
	out->len = start;
	import->base_path = import->server_path;
	import_log(import, "note", NULL,
		   "the document names no usable host; set upstreams.default.url%s%.*s",
		   import->base_path.len ? " without a path, because the routes start with " : "",
		   STR_ARG(import->base_path));
	return buf_append_str(out, STR("# Decide: set the upstream URL. The document has no usable "
				       "server URL.\n" PLACEHOLDER_UPSTREAM));
}

static const char head[] =
	".\n"
	"# Check the url, which is often production. Under `serve`, each client needs an API key\n"
	"# from `counterfoil key create`. Add a `probe` to an action to recover lost responses.\n"
	"# `serve` protects any other write only if it has an Idempotency-Key.\n"
	"version: 2\n"
	"error_format: json   # some SDKs hide the text of application/problem+json\n";

static void write_introduction(const struct import *import, struct buf *out)
{
	buf_append_str(out, STR("# Actions from "));
	import_plain(out, str_from(import->root->place.source), IMPORT_TEXT_MAX);
	buf_append_str(out, str_from(head));
	if (import->options.data)
		buf_printf(out, "data: %s\n", import->options.data);
	buf_append_byte(out, '\n');
}

void import_warn_of_route(const struct import *import, const struct import_write *write)
{
	struct str path = write->path->text;
	[[gnu::cleanup(buf_fini)]] struct buf url = {.max = IMPORT_ROUTE_MAX};

	if (memmem(path.at, path.len, "{+", 2) || memmem(path.at, path.len, "+}", 2) ||
	    memmem(path.at, path.len, "**", 2) || memmem(path.at, path.len, "{*", 2))
		import_log(import, "warning", write,
			   "a parameter matches one segment only; add a route for each depth");
	import_server_url(import, write, &url);
	if (!str_equal(buf_str(&url), buf_str(&import->server)))
		import_log(import, "warning", write,
			   "its server is `%.*s`; set the action's upstream",
			   STR_ARG(buf_str(&url)));
}

static int write_document(struct import *import, struct buf *out)
{
	int r = import_find_writes(import);

	write_introduction(import, out);
	if (r == 0)
		r = write_upstream(import, out);
	if (r == 0)
		r = import_select_writes(import);
	if (r == 0 && !import->write_count)
		return refuse(import, "nothing was imported: the document has no write operations",
			      "use a document with a POST, PUT, PATCH or DELETE under paths");
	return r == 0 ? import_protect(import, out) : r;
}

/* Without `text`, the file `name` is read. */
static int run(const struct str *text, const char *name, const struct import_options *options,
	       struct buf *out, struct settings_report *report)
{
	struct import_files files;
	struct buf action;
	struct import import = {.files = &files, .report = report, .out = &action};
	int r;

	require(out->max >= SETTINGS_FILE_MAX);
	if (options)
		import.options = *options;
	import_files_init(&files);
	buf_init(&action, ACTION_MAX);
	buf_init(&import.server, IMPORT_ROUTE_MAX);
	r = import_open(&import, text, name);
	if (r == 0)
		r = write_document(&import, out);
	if (files.is_out_of_memory)
		r = fail(FAIL_MEMORY);
	buf_fini(&import.server);
	buf_fini(&action);
	import_files_fini(&files);
	if (r == 0) {
		struct settings *settings = NULL;

		r = settings_parse(buf_str(out), "the imported configuration", NULL, &settings,
				   report);
		settings_free(settings);
	}
	if (r != 0)
		buf_clear(out);
	return r;
}

int import_openapi(const char *file, const struct import_options *options, struct buf *out,
		   struct settings_report *report)
{
	return run(NULL, file, options, out, report);
}

int import_openapi_text(struct str text, const char *name, const struct import_options *options,
			struct buf *out, struct settings_report *report)
{
	return run(&text, name, options, out, report);
}

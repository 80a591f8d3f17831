/*
 * From an OpenAPI document to a configuration.
 *
 * Each selected write becomes an action, in the order of the document. If the actions do not fit
 * in one configuration, the largest lose detail until they do. Each is then put through the check
 * of configurations, and written again with fewer rules if it does not pass. So the whole passes,
 * whatever the document holds.
 */
#include "config/openapi/import.h"

#include "base/err.h"
#include "config/openapi/import_parts.h"

#include <stdarg.h>

enum {
	ACTION_MAX = 128 * 1024,		 /* bytes of one action */
	ACTIONS_MAX = SETTINGS_FILE_MAX / 4 * 3, /* of all; the rest is for the user's rules */
	BYTES_PER_NODE = SETTINGS_FILE_MAX / SETTINGS_NODES_MAX,
	MESSAGE_MAX = 1024,
};

#define PLACEHOLDER_UPSTREAM "upstreams:\n  default:\n    url: \"http://127.0.0.1:9000\"\n"

void import_log(const struct import *import, const char *label, const struct import_write *write,
		const char *format, ...)
{
	char message[MESSAGE_MAX];
	va_list arguments;
	struct buf line;

	if (!import->options.log)
		return;
	va_start(arguments, format);
	vsnprintf(message, sizeof(message), format, arguments);
	va_end(arguments);
	buf_init(&line, 2 * IMPORT_ROUTE_MAX);
	if (write) {
		buf_printf(&line, "%.*s ", STR_ARG(write->method));
		import_plain(&line, write->path->text, IMPORT_ROUTE_MAX);
		buf_append_str(&line, STR(": "));
	}
	import_plain(&line, str_from(message), MESSAGE_MAX - 8);
	fprintf(import->options.log, "%s: %.*s\n", label, STR_ARG(buf_str(&line)));
	buf_fini(&line);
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
static int passes(struct str head, struct str tail)
{
	struct settings_report ignored;
	struct settings *settings = NULL;
	struct buf text;
	int r;

	buf_init(&text, SETTINGS_FILE_MAX);
	settings_report_init(&ignored);
	r = buf_append_str(&text, head);
	if (r == 0)
		r = buf_append_str(&text, tail);
	if (r == 0)
		r = settings_parse(buf_str(&text), "import", NULL, &settings, &ignored);
	settings_free(settings);
	settings_report_fini(&ignored);
	buf_fini(&text);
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
		r = passes(buf_str(out), STR(""));
	if (r == 0)
		import_log(import, "note", NULL, "routes are relative to the upstream URL %.*s",
			   STR_ARG(buf_str(url)));
	if (r != SETTINGS_WRONG)
		return r;
	out->len = start;
	if (import->options.adds_base_path)
		import->base_path = import->server_path;
	import_log(import, "note", NULL,
		   "the document names no usable host; set upstreams.default.url%s%.*s",
		   import->base_path.len ? " without a path, because the routes start with " : "",
		   STR_ARG(import->base_path));
	return buf_append_str(out, STR("# Decide: set the upstream URL. The document has no usable "
				       "server URL.\n" PLACEHOLDER_UPSTREAM));
}

static const char version_2_head[] =
	".\n"
	"# Check the url, which is often production. Under `serve`, each client needs an API key\n"
	"# from `counterfoil key create`. Add a `probe` to an action to recover lost responses.\n"
	"version: 2\n"
	"error_format: json   # some SDKs hide the text of application/problem+json\n"
	"undeclared: keyed    # any other write is protected only if it has an Idempotency-Key\n\n";

static void write_introduction(const struct import *import, struct buf *out)
{
	buf_append_str(out, STR("# Actions from "));
	import_plain(out, str_from(import->root->place.source), IMPORT_TEXT_MAX);
	if (import->options.is_version_2) {
		buf_append_str(out, str_from(version_2_head));
		return;
	}
	buf_append_str(
		out,
		STR(".\n"
		    "#\n"
		    "# An OpenAPI document describes routes and fields, but not the rules that "
		    "protect them.\n"
		    "# Review each `Decide` comment below, and check for each action:\n"
		    "#   - Which fields form a business key that must not execute twice (unique)?\n"
		    "#   - Which fields are money, in which currency and unit?\n"
		    "#   - How can a lost response be reconciled: does the upstream accept an "
		    "idempotency key\n"
		    "#     (downstream_key), or can the resource be looked up (probe)?\n"
		    "#   - Should undeclared fields be rejected (unknown_fields)?\n"
		    "# Adding a rule to an action turns off its `lenient` and "
		    "`other_bodies`.\n\n"));
}

/* Its share of the limit on bytes or on nodes, whichever is larger. */
static size_t size_of(const struct buf *action)
{
	size_t nodes = 0;

	if (action->is_spoiled)
		return SIZE_MAX;
	for (size_t i = 0; i < action->len; i++)
		nodes += action->at[i] == '\n' ? 2 : action->at[i] == ',' ? 1 : 0;
	return nodes * BYTES_PER_NODE > action->len ? nodes * BYTES_PER_NODE : action->len;
}

/* Descriptions go first, then the deepest fields. */
static void shrink(struct import *import, struct import_write *write, size_t limit)
{
	struct import_detail *detail = &write->detail;

	while (write->size == 0 || (write->size > limit && detail->depth > 0)) {
		if (write->size == 0)
			*detail =
				(struct import_detail){IMPORT_ALL, SETTINGS_FIELD_DEPTH_MAX, true};
		else if (detail->has_comments)
			detail->has_comments = false;
		else
			detail->depth = detail->depth > 4 ? 4 : detail->depth - 1;
		import->size_limit = limit;
		import_action(import, write);
		write->size = size_of(import->out);
	}
	import->size_limit = ACTION_MAX;
}

static int fit_actions(struct import *import)
{
	size_t limit = (size_t)4 * ACTIONS_MAX / (import->action_count + 1);

	for (limit = limit < ACTION_MAX ? limit : ACTION_MAX; limit > 0; limit = limit * 3 / 4) {
		size_t total = 0;

		for (struct import_write *write = import->writes; write; write = write->next) {
			if (write->has_action)
				shrink(import, write, limit);
			total += write->size;
		}
		if (total <= ACTIONS_MAX)
			return 0;
	}
	return import_too_large(import);
}

/* Write it with as many rules as pass the check. */
static int write_passing(struct import *import, struct import_write *write)
{
	for (;;) {
		int r = SETTINGS_WRONG;

		import_action(import, write);
		if (!import->out->is_spoiled)
			r = passes(STR(PLACEHOLDER_UPSTREAM "actions:\n"), buf_str(import->out));
		if (r != SETTINGS_WRONG || write->detail.depth == 0)
			return r;
		if (write->detail.rules == IMPORT_TYPES)
			write->detail.depth = 0;
		write->detail.rules =
			write->detail.rules == IMPORT_ALL ? IMPORT_NO_DEFAULTS : IMPORT_TYPES;
	}
}

static const char *why_no_fields(const struct import_write *write)
{
	if (write->is_shared)
		return "several operations share its route";
	if (write->is_graphql)
		return "it is a GraphQL endpoint";
	if (!write->body.schema)
		return "the document describes no JSON object or form";
	if (write->body.has_conflict)
		return "its media types have different schemas";
	if (write->detail.depth == 0)
		return "its schema is too large or invalid";
	return "its schema has no fixed properties";
}

static void log_limitations(const struct import *import, const struct import_write *write)
{
	if (!write->has_fields && write->body.is_declared)
		import_log(import, "note", write, "the body is not validated: %s",
			   why_no_fields(write));
	if (write->has_fields && import->is_truncated)
		import_log(import, "note", write,
			   "some fields are not validated: the schema is too large");
	if (write->has_fields && write->detail.rules != IMPORT_ALL)
		import_log(import, "note", write, "its %s are not imported: some are invalid",
			   write->detail.rules == IMPORT_TYPES ? "constraints" : "defaults");
	import_warn_of_route(import, write);
}

void import_warn_of_route(const struct import *import, const struct import_write *write)
{
	struct str path = write->path->text;
	struct buf url;

	if (memmem(path.at, path.len, "{+", 2) || memmem(path.at, path.len, "+}", 2) ||
	    memmem(path.at, path.len, "**", 2) || memmem(path.at, path.len, "{*", 2))
		import_log(import, "warning", write,
			   "a parameter matches one segment only; add a route for each depth");
	buf_init(&url, IMPORT_ROUTE_MAX);
	import_server_url(import, write, &url);
	if (!str_equal(buf_str(&url), buf_str(&import->server)))
		import_log(import, "warning", write,
			   "its server is `%.*s`; set the action's upstream",
			   STR_ARG(buf_str(&url)));
	buf_fini(&url);
}

static int write_action(struct import *import, struct import_write *write, struct buf *out)
{
	int r = write_passing(import, write);

	if (r == SETTINGS_WRONG) {
		write->error = "its route is reserved for the gateway or invalid";
		import->action_count--;
		return 0;
	}
	if (r != 0)
		return r;
	log_limitations(import, write);
	r = buf_append_str(out, buf_str(import->out));
	return r == FAIL_LIMIT ? import_too_large(import) : r;
}

static void omit(const struct import *import, const struct import_write *write, const char *why,
		 struct buf *out)
{
	import_log(import, "omitted", write, "%s", why);
	if (out->len > ACTIONS_MAX)
		return;
	buf_printf(out, "  # left out: %.*s ", STR_ARG(write->method));
	import_plain(out, write->path->text, IMPORT_TEXT_MAX);
	buf_append_str(out, STR(": "));
	import_plain(out, str_from(why), IMPORT_TEXT_MAX);
	buf_append_byte(out, '\n');
}

/* Does the route of `a` match every path of `b`? A parameter in braces stands for any value. */
static bool covers(const struct import_write *a, const struct import_write *b)
{
	return route_matches(&a->route, b->route.pattern, NULL);
}

/* Accounts for every write: it is imported, omitted or not selected. */
static int summarise(const struct import *import, struct buf *out)
{
	size_t imported = 0, omitted = 0;

	for (const struct import_write *write = import->writes; write; write = write->next) {
		const char *error = write->shares ? write->shares->error : write->error;

		if (!write->is_selected)
			continue;
		if (write->shares && !covers(write->shares, write))
			error = "its route partly overlaps another, and neither is more specific";
		if (error)
			omit(import, write, error, out);
		else if (write->shares)
			import_log(import, "note", write,
				   "shares the action %s, which has the same route",
				   write->shares->name);
		omitted += error != NULL;
		imported += error == NULL;
	}
	if (import->options.log)
		fprintf(import->options.log,
			"imported %zu of %zu write operations as %zu action%s (%zu omitted, %zu "
			"not selected)\n",
			imported, import->write_count, import->action_count,
			import->action_count == 1 ? "" : "s", omitted,
			import->write_count - imported - omitted);
	if (imported > 0)
		return 0;
	if (import->write_count == 0)
		return refuse(import, "nothing was imported: the document has no write operations",
			      "use a document with a POST, PUT, PATCH or DELETE under paths");
	return refuse(import, "nothing was imported",
		      omitted ? "correct the omitted operations"
			      : "widen --tag or --path, which must both match");
}

/* Lists the first GraphQL endpoint, so that its queries stay reads. */
static int write_graphql(struct import *import, struct buf *out)
{
	struct import_write *write = import->writes;
	size_t start = out->len;
	int r;

	while (write && !(write->has_action && str_equal(write->method, STR("POST")) &&
			  str_ends_with(write->route.pattern, STR("/graphql"))))
		write = write->next;
	if (!write)
		return 0;
	buf_append_str(out, STR("    graphql: ["));
	import_literal(out, write->route.pattern);
	buf_append_str(out, STR("]\n"));
	r = passes(buf_str(out), STR(""));
	write->is_graphql = r == 0;
	if (r != 0)
		out->len = start;
	return r == SETTINGS_WRONG ? 0 : r;
}

static int write_document(struct import *import, struct buf *out)
{
	int r = import_find_writes(import);

	write_introduction(import, out);
	if (r == 0)
		r = write_upstream(import, out);
	if (r == 0 && import->options.is_version_2)
		r = buf_append_str(out, STR("    timeout: 10m   # a slower write gets 504, and its "
					    "outcome is unknown\n"));
	if (r == 0)
		r = import_select_writes(import);
	if (r == 0 && import->options.is_version_2 && import->write_count)
		return import_protect(import, out);
	if (r == 0)
		r = write_graphql(import, out);
	for (struct import_write *write = import->writes; r == 0 && write; write = write->next) {
		if (write->has_action)
			import_name(import, write);
	}
	if (r == 0)
		r = fit_actions(import);
	buf_append_str(out, STR("\nactions:\n"));
	for (struct import_write *write = import->writes; r == 0 && write; write = write->next) {
		if (write->has_action)
			r = write_action(import, write, out);
	}
	return r == 0 ? summarise(import, out) : r;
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

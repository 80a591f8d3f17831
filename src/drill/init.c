/*
 * `drill init`.
 *
 * A draft is filled from the command line, from answers, or from an action that the import makes
 * of an OpenAPI document; then it is written with what can be added as comments. Everything that
 * came from outside is written as a quoted scalar or as JSON that was read first.
 *
 * Can fail: an answer that is no write, no JSON, no pointer; a description that cannot be read.
 */
#include "drill/init.h"

#include "base/err.h"
#include "config/openapi/import.h"
#include "drill/scenario/sample.h"
#include "drill/wire/target.h"
#include "json/json.h"

#include <stdlib.h>

enum {
	LINE_MAX_BYTES = 4096,
	MEMORY_MAX = 32 * 1024 * 1024,
	CONFIG_MAX = SETTINGS_FILE_MAX,
	FETCH_MS = 20000,
	SCENARIOS_MAX = 256,
};

struct draft {
	struct str name, target, method, path, body, id, count_get, count;
};

static int from_answers(const struct drill_init_options *options, FILE *in, FILE *out,
			struct arena *mem);
static int from_description(const struct drill_init_options *options, FILE *out, struct arena *mem);
static void write_draft(const struct draft *draft, FILE *out);

static int unfit(const char *what, struct str text)
{
	fprintf(stderr, "counterfoil: %s: %.*s\n", what, STR_ARG(text));
	return DRILL_INIT_UNFIT;
}

int drill_init(const struct drill_init_options *options, FILE *in, FILE *out)
{
	[[gnu::cleanup(arena_fini)]] struct arena mem = {.ceiling = MEMORY_MAX};

	if (strncmp(options->url, "http://", 7) != 0 && strncmp(options->url, "https://", 8) != 0)
		return unfit("the API's URL must start with http:// or https://",
			     str_from(options->url));
	return options->openapi ? from_description(options, out, &mem)
				: from_answers(options, in, out, &mem);
}

/* -- asking -------------------------------------------------------------------------- */

/* What the command line says, else what is answered, else the default. */
static struct str ask(const struct drill_init_options *options, FILE *in, const char *given,
		      const char *question, struct str usual, struct arena *mem)
{
	char line[LINE_MAX_BYTES];
	struct str answer;

	if (given)
		return str_from(given);
	if (options->is_sure)
		return usual;
	fprintf(stderr, "%s [%.*s]: ", question, STR_ARG(usual));
	fflush(stderr);
	if (!fgets(line, sizeof(line), in))
		return usual;
	answer = str_trim(str_from(line));
	return answer.len ? arena_str(mem, answer) : usual;
}

static bool is_pointer(struct str text)
{
	return text.len && text.at[0] == '/' && json_is_utf8(text);
}

/* A member whose text is the marker alone: what a list can be asked for. */
static struct str marked_member(struct str body, struct arena *mem)
{
	struct json_value *value = json_parse(body, mem);

	if (!value || value->type != JSON_OBJECT)
		return STR("");
	for (size_t i = 0; i < value->object.count; i++) {
		const struct json_member *member = &value->object.members[i];

		if (member->value->type == JSON_STRING &&
		    str_equal(member->value->string, STR("{marker}")))
			return member->name;
	}
	return STR("");
}

static struct str usual_count(const struct draft *draft, struct arena *mem)
{
	struct str member = marked_member(draft->body, mem);

	if (!member.len)
		return draft->path;
	return arena_printf(mem, "%.*s?%.*s={marker}", STR_ARG(draft->path), STR_ARG(member));
}

static int check_draft(const struct draft *draft, struct arena *mem)
{
	if (!draft->method.len || !draft->path.len || draft->path.at[0] != '/')
		return unfit("the write must be a method and a path, such as POST /v1/tickets",
			     draft->path);
	if (!json_parse(draft->body, mem))
		return unfit("the body is not JSON", draft->body);
	if (!is_pointer(draft->id))
		return unfit("the ID must be a JSON pointer, such as /id", draft->id);
	if (!is_pointer(draft->count))
		return unfit("the count must be a JSON pointer, such as /data", draft->count);
	return 0;
}

static int from_answers(const struct drill_init_options *options, FILE *in, FILE *out,
			struct arena *mem)
{
	struct draft draft = {.target = str_from(options->url)};
	struct str write =
		ask(options, in, options->write, "Write request", STR("POST /v1/tickets"), mem);
	int r;

	draft.name = write;
	str_split(&write, ' ', &draft.method);
	draft.path = str_trim(write);
	draft.body =
		ask(options, in, options->body, "Request body, with {marker} in a free-text field",
		    STR("{\"project\": \"drill\", \"title\": \"{marker}\"}"), mem);
	draft.id = ask(options, in, options->id, "JSON pointer to the ID in the response",
		       STR("/id"), mem);
	draft.count_get = ask(options, in, options->count_get, "Path that lists the effects",
			      usual_count(&draft, mem), mem);
	draft.count = ask(options, in, options->count, "JSON pointer to that list or count",
			  STR("/data"), mem);
	r = check_draft(&draft, mem);
	if (r == 0)
		write_draft(&draft, out);
	return r;
}

/* -- a description ------------------------------------------------------------------- */

static int import(const char *openapi, const struct import_visitor *visitor,
		  struct settings_report *report, struct arena *mem)
{
	const struct target_request request = {.method = STR("GET"),
					       .url = str_from(openapi),
					       .verify = true,
					       .timeout_ms = FETCH_MS};
	struct target_answer answer;
	int r;

	if (strncmp(openapi, "http://", 7) != 0 && strncmp(openapi, "https://", 8) != 0)
		return import_describe_writes(NULL, openapi, visitor, report);
	r = target_ask(&request, mem, &answer);
	if (r != 0)
		return r;
	if (answer.status != 200)
		return unfit("the OpenAPI document could not be fetched", request.url);
	return import_describe_writes(&answer.body, openapi, visitor, report);
}

/* The sample with its marker as {marker}. */
static struct str with_marker(struct str text, struct str marker, struct arena *mem)
{
	[[gnu::cleanup(buf_fini)]] struct buf out = {.max = CONFIG_MAX};

	while (marker.len && str_contains(text, marker)) {
		buf_printf(&out, "%.*s{marker}", (int)str_index(text, marker), text.at);
		text = str_after(text, marker);
	}
	buf_append_str(&out, text);
	return arena_str(mem, buf_str(&out));
}

static int draft_action(const struct drill_init_options *options, const struct action *action,
			struct arena *mem, struct draft *out_draft)
{
	char why[SAMPLE_WHY_MAX];
	struct sample sample;
	int r = sample_make(action, mem, &sample, why);

	if (r == SAMPLE_IMPOSSIBLE)
		return unfit(why, action->name);
	if (r != 0)
		return r;
	*out_draft =
		(struct draft){.name = action->name,
			       .target = str_from(options->url),
			       .method = action->method,
			       .path = with_marker(sample.path, sample.marker, mem),
			       .body = with_marker(sample.body, sample.marker, mem),
			       .id = options->id ? str_from(options->id) : STR("/id"),
			       .count = options->count ? str_from(options->count) : STR("/data")};
	out_draft->count_get =
		options->count_get ? str_from(options->count_get) : usual_count(out_draft, mem);
	return 0;
}

static bool is_wanted(const struct drill_init_options *options, const struct action *action,
		      struct arena *mem)
{
	struct str route = arena_printf(mem, "%.*s %.*s", STR_ARG(action->method),
					STR_ARG(action->route.pattern));

	if (options->write)
		return str_equal(route, str_from(options->write));
	return str_equal(action->method, STR("POST"));
}

struct drafting {
	const struct drill_init_options *options;
	FILE *out;
	struct arena *mem;
	size_t count;
};

static int write_action(void *context, const struct action *action)
{
	struct drafting *it = context;
	struct draft draft;
	int r;

	if (it->count == SCENARIOS_MAX || !is_wanted(it->options, action, it->mem))
		return 0;
	r = draft_action(it->options, action, it->mem, &draft);
	if (r != 0)
		return r < 0 ? r : 0;
	if (it->count++)
		fprintf(it->out, "---\n");
	write_draft(&draft, it->out);
	return 0;
}

static int from_description(const struct drill_init_options *options, FILE *out, struct arena *mem)
{
	struct drafting drafting = {options, out, mem};
	[[gnu::cleanup(settings_report_fini)]] struct settings_report report = {};
	int r;

	r = import(options->openapi, &(struct import_visitor){write_action, &drafting}, &report,
		   mem);
	settings_report_print(&report, stderr);
	if (r == 0 && !drafting.count)
		return unfit("the OpenAPI document has no such write",
			     str_from(options->write ? options->write : "POST"));
	return r < 0 ? r : r == 0 ? 0 : DRILL_INIT_UNFIT;
}

/* -- writing ------------------------------------------------------------------------- */

static void put_quoted(FILE *out, const char *before, struct str text, const char *after)
{
	struct json_writer writer;
	[[gnu::cleanup(buf_fini)]] struct buf quoted = {.max = CONFIG_MAX};

	json_writer_init(&writer, &quoted);
	json_string(&writer, text);
	fprintf(out, "%s%.*s%s", before, STR_ARG(buf_str(&quoted)), after);
}

static void write_comments(FILE *out)
{
	fputs("\n# Optional settings, most of which enable more cases\n"
	      "# (see examples/drill/README.md and `counterfoil drill cases`):\n"
	      "#\n"
	      "# The created resource, checked after each success:\n"
	      "# resource: {get: \"/v1/tickets/{id}\", equals: {/title: \"{marker}\"}}\n"
	      "#\n"
	      "# A second caller, who must never see the first caller's response:\n"
	      "# second_account: {headers: {Authorization: Bearer b}}\n"
	      "#\n"
	      "# A second write, to test the same key on another route:\n"
	      "# other_write: {path: /v1/payments, body: {note: \"{marker}\"}}\n"
	      "#\n"
	      "# A server that the drill may start, kill and restart:\n"
	      "# server: {start: ./server, ready: {get: /healthz, within: 20s}}\n"
	      "#\n"
	      "# When keys expire, and how an expired key is handled:\n"
	      "# expiry: {after: 3s, then: refused}\n"
	      "#\n"
	      "# How to alter the body, and how many concurrent duplicates to send:\n"
	      "# change: {/title: \"{marker} changed\"}\n"
	      "# copies: 20\n"
	      "#\n"
	      "# The request timeout, and how long to wait for a count to settle:\n"
	      "# timeout: 10s\n"
	      "# settle: 5s\n",
	      out);
}

static void write_draft(const struct draft *draft, FILE *out)
{
	fputs("# A scenario for `counterfoil drill`. It sends real writes, so point it at a\n"
	      "# test environment.\n",
	      out);
	put_quoted(out, "name: ", draft->name, "\n");
	put_quoted(out, "target: ", draft->target, "\n");
	fputs("\n# The write request. {marker} is unique to each logical operation.\n"
	      "write:\n",
	      out);
	put_quoted(out, "  method: ", draft->method, "\n");
	put_quoted(out, "  path: ", draft->path, "\n");
	fputs("  # headers: {Authorization: Bearer a}\n", out);
	fprintf(out, "  body: %.*s\n", STR_ARG(draft->body));
	fputs("\n# The idempotency key header. Set required: false if it is optional.\n"
	      "key: {header: Idempotency-Key, required: true, max_length: 255}\n\n"
	      "# JSON pointer to the created resource's ID in the response.\n",
	      out);
	put_quoted(out, "id: ", draft->id, "\n");
	fputs("\n# How to count effects, ideally bypassing the system under test. `count` points\n"
	      "# to a list or a number. A command that prints a number also works:\n"
	      "# effects: {command: \"psql -tAc 'select count(*) from ticket'\"}\n",
	      out);
	put_quoted(out, "effects: {get: ", draft->count_get, ", ");
	put_quoted(out, "count: ", draft->count, "}\n");
	write_comments(out);
}

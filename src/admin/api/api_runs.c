/* Lists agent runs, newest first. attach/record.c writes the documents. */
#include "admin/api/api.h"

#include "admin/api/run_writes.h"
#include "base/shell_word.h"
#include "gate/peers/peers.h"
#include "gate/query.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

enum {
	FURTHER_PAGES_MAX = 63, /* in one call, beyond the first page of each run */
	LISTED_MAX = STORE_REQUESTS_MAX + 512,
};

struct listed_run {
	struct str id;
	struct str position; /* in the list; the ID of a local run */
	const struct store_document *stored;
	struct json_value *document;
	struct run_totals totals;
};

struct listing {
	size_t limit;
	struct str cursor, id;
	struct live_gateways live; /* empty with SQLite, where no other gateway can be running */
	struct listed_run runs[STORE_LIST_MAX + 1]; /* one may fall off the page */
	size_t count, counted;
	bool has_more;
	char data[PATH_MAX]; /* the data directory; empty if the caller must not learn it */
	int further_pages;
	struct store_requests listed;					/* of one run at a time */
	struct store_request_row rows[LISTED_MAX + STORE_REQUESTS_MAX]; /* those, then a page */
};

static bool is_remote(const struct json_value *run)
{
	return json_member(run, STR("position")) != NULL;
}

/* A gateway that died could not record the end of its runs. */
static const char *state_of(const struct api_call *call, const struct json_value *run)
{
	const struct listing *listing = call->state;
	struct str gateway = json_member_str(run, "gateway");
	char id[sizeof(call->admin->gate->id)];

	if (json_member_str(run, "ended").len)
		return "ended";
	if (is_remote(run))
		return "unreported"; /* it may go on through any gateway */
	for (int i = 0; i < listing->live.count; i++) {
		snprintf(id, sizeof(id), "%" PRId64, listing->live.ids[i]);
		if (str_equal(gateway, str_from(id)))
			return "open";
	}
	return str_equal(gateway, str_from(call->admin->gate->id)) ? "open" : "interrupted";
}

static void copy_member(struct json_writer *json, const struct json_value *run, const char *name,
			struct arena *mem)
{
	const struct json_value *value = json_member(run, str_from(name));

	json_name(json, name);
	json_tree(json, value, mem);
}

static void write_totals(struct json_writer *json, const struct run_totals *totals)
{
	json_put_object(json, "counts");
	json_put_integer(json, "writes", totals->writes);
	json_put_integer(json, "replayed", totals->replayed);
	json_put_integer(json, "held", totals->held);
	json_put_integer(json, "unknown", totals->unknown);
	if (totals->unlisted)
		json_put_integer(json, "unlisted", totals->unlisted);
	if (totals->duplicates || totals->has_more_duplicates) {
		json_put_integer(json, "duplicates", totals->duplicates);
		json_put_boolean(json, "duplicates_partial", totals->has_more_duplicates);
	}
	json_put_boolean(json, "truncated",
			 totals->has_more || totals->is_trimmed || totals->has_jobs);
	json_close_object(json);
}

static void write_run(struct json_writer *json, struct api_call *call,
		      const struct listed_run *listed)
{
	static const char *const names[] = {"client", "client_version", "server", "account",
					    "agent",  "started",	"ended",  "task"};
	const struct json_value *run = listed->document;
	struct listing *listing = call->state;

	json_open_object(json);
	json_pair(json, "id", listed->id);
	if (is_remote(run))
		json_pair(json, "record", listed->stored->name);
	json_pair(json, "state", str_from(state_of(call, run)));
	for (size_t i = 0; i < sizeof(names) / sizeof(names[0]); i++)
		json_put_text(json, names[i], json_member_str(run, names[i]));
	copy_member(json, run, "attention", call->command.mem);
	copy_member(json, run, "replayed", call->command.mem);
	if (listed->totals.has_jobs)
		copy_member(json, run, "has_jobs", call->command.mem);
	write_totals(json, &listed->totals);
	if (listing->id.len) {
		json_name(json, "writes");
		run_writes_json(json, &listing->listed);
	}
	json_close_object(json);
}

static void answer(struct api_call *call)
{
	const struct listing *listing = call->state;
	struct json_writer json;
	struct buf body;

	json_begin_object(&json, &body, API_ANSWER_MAX);
	json_put_array(&json, "runs");
	for (size_t i = 0; i < listing->count; i++)
		write_run(&json, call, &listing->runs[i]);
	json_close_array(&json);
	json_put_text(&json, "next",
		      listing->has_more ? listing->runs[listing->count - 1].position : STR(""));
	json_close_object(&json);
	api_json_end(call, 200, &body);
}

/* Commands are in backticks. Returns `text` unchanged if memory runs out. */
static struct str with_data_option(struct str text, const char *data, struct arena *mem)
{
	struct str rest = text, done = {0}, part;
	struct buf out;

	buf_init(&out, STORE_DOCUMENT_VALUE_MAX);
	for (size_t i = 0; str_split(&rest, '`', &part); i++) {
		buf_printf(&out, "%s%.*s", i ? "`" : "", STR_ARG(part));
		if (str_starts_with(part, STR("counterfoil ")))
			buf_printf(&out, " --data %s", SHELL_WORD(data));
	}
	if (!out.is_spoiled && out.len > text.len)
		done = arena_str(mem, buf_str(&out));
	buf_fini(&out);
	return done.at ? done : text;
}

/* A stored report has no path: other roles read it too, and the directory may have moved. */
static void complete_commands(struct api_call *call, const struct json_value *lines)
{
	const struct listing *listing = call->state;

	if (!listing->data[0] || !lines || lines->type != JSON_ARRAY)
		return;
	for (size_t i = 0; i < lines->array.count; i++) {
		struct json_value *next = json_member(lines->array.items[i], STR("next"));

		if (next && next->type == JSON_STRING)
			next->string =
				with_data_option(next->string, listing->data, call->command.mem);
	}
}

static void count_next(struct api_call *call);

/* The first page, and the older rows that may need an operator. */
static void keep_rows(struct store_requests *listed, const struct store_requests *page)
{
	for (size_t i = 0; i < page->count && listed->count < LISTED_MAX; i++) {
		const struct store_request_row row = page->rows[i];

		if (listed->count < STORE_REQUESTS_MAX || row.is_held || row.state == STATE_UNKNOWN)
			listed->rows[listed->count++] = row;
	}
}

static void counted(struct store_command *command)
{
	struct api_call *call = api_call_of(command);
	struct listing *listing = call->state;
	struct listed_run *run = &listing->runs[listing->counted];
	struct json_value *attention = json_member(run->document, STR("attention"));
	bool is_open = strcmp(state_of(call, run->document), "open") == 0;

	if (api_failed(call, NULL))
		return;
	run_writes_count(&command->requests, &run->totals);
	keep_rows(&listing->listed, &command->requests);
	if (run->totals.has_more && listing->further_pages++ < FURTHER_PAGES_MAX) {
		struct store_requests next = command->requests;

		next.after = next.rows[next.count - 1];
		call->command =
			(struct store_command){.kind = STORE_REQUESTS,
					       .spans_accounts = call->caller.has_all_accounts,
					       .requests = next};
		api_ask(call, counted);
		return;
	}
	listing->counted++;
	run->totals.has_jobs = json_member(run->document, STR("has_jobs")) != NULL;
	run_writes_add_trimmed(run->document, &run->totals);
	run_writes_update_report(&listing->listed, &run->totals, is_open, attention);
	complete_commands(call, json_member(attention, STR("items")));
	complete_commands(call, json_member(run->document, STR("replayed")));
	count_next(call);
}

/* One command for each page, so that writes never wait for more than one. */
static void count_next(struct api_call *call)
{
	struct listing *listing = call->state;
	const struct listed_run *run = &listing->runs[listing->counted];

	if (listing->counted == listing->count) {
		answer(call);
		return;
	}
	listing->listed = (struct store_requests){.rows = listing->rows};
	call->command = (struct store_command){
		.kind = STORE_REQUESTS,
		.spans_accounts = call->caller.has_all_accounts,
		.requests = {.run = run->id, .rows = listing->rows + LISTED_MAX},
	};
	if (is_remote(run->document)) {
		call->command.requests.account = json_member_str(run->document, "account");
		call->command.requests.task = json_member_str(run->document, "task");
	}
	api_ask(call, counted);
}

static bool read_run(const struct store_document *stored, struct arena *mem, struct listed_run *out)
{
	struct json_error unused;

	*out = (struct listed_run){.id = stored->name, .position = stored->name, .stored = stored};
	if (json_read(stored->value, &json_limits_default, mem, &out->document, &unused) != 0)
		return false;
	if (is_remote(out->document)) {
		out->id = json_member_str(out->document, "id");
		out->position = json_member_str(out->document, "position");
	}
	return true;
}

/* Keeps the page sorted. A position has no escapes, so it points into the stored text. */
static void consider(struct api_call *call, const struct listed_run *run)
{
	struct listing *listing = call->state;
	size_t at = listing->count;

	if ((listing->cursor.len && str_compare(run->position, listing->cursor) >= 0) ||
	    !caller_may_see(&call->caller, json_member_str(run->document, "account")))
		return;
	if (listing->id.len) { /* clients can share an ID, but not take another record's name */
		if (str_equal(run->stored->name, listing->id) ||
		    (!at && str_equal(run->id, listing->id))) {
			listing->runs[0] = *run;
			listing->count = 1;
		}
		return;
	}
	for (; at && str_compare(listing->runs[at - 1].position, run->position) < 0; at--)
		listing->runs[at] = listing->runs[at - 1];
	listing->runs[at] = *run;
	listing->has_more = listing->count == listing->limit;
	listing->count += !listing->has_more;
}

static void select_runs(struct store_command *command)
{
	struct api_call *call = api_call_of(command);
	struct listing *listing = call->state;

	if (api_failed(call, NULL))
		return;
	for (size_t i = command->kept.document_count; i-- > 0;) {
		struct listed_run run;
		struct arena scratch;

		arena_init(&scratch, INT32_MAX);
		if (read_run(&command->kept.documents[i], &scratch, &run))
			consider(call, &run);
		arena_fini(&scratch);
	}
	for (size_t i = 0; i < listing->count; i++) {
		if (!read_run(listing->runs[i].stored, command->mem, &listing->runs[i])) {
			api_problem(call, PROBLEM_OVERLOADED, NULL);
			return;
		}
	}
	count_next(call);
}

/* Gateways are listed after the runs, so that one that has just started is not taken for dead. */
static void listed(struct store_command *command)
{
	struct api_call *call = api_call_of(command);
	struct listing *listing = call->state;

	command->done = select_runs;
	if (command->result != 0 || !call->admin->gate->peers)
		select_runs(command);
	else if (!peers_list_live(call->admin->gate, &listing->live, command))
		api_problem(call, PROBLEM_OVERLOADED, NULL);
}

static const char *read_parameter(void *state, struct str name, struct str value)
{
	struct api_call *call = state;

	if (str_equal(name, STR("limit")))
		return query_limit(value, &((struct listing *)call->state)->limit);
	if (str_equal(name, STR("id"))) {
		((struct listing *)call->state)->id = value;
		return value.len ? NULL : "id must be the ID of a run.";
	}
	if (!str_equal(name, STR("cursor")))
		return "This list accepts only id, limit and cursor.";
	((struct listing *)call->state)->cursor = value;
	return str_starts_with(value, STR("run_"))
		       ? NULL
		       : "cursor must be the `next` value of the previous page.";
}

void api_list_runs(struct api_call *call)
{
	struct listing *listing;
	const char *wrong;

	if (!api_state_new(call, sizeof(struct listing)))
		return;
	call->command = (struct store_command){.kind = STORE_KEPT, .kept.kind = DOCUMENT_RUN};
	listing = call->state;
	listing->limit = STORE_LIST_MAX;
	/* The admin token and console links come from that directory. */
	if (!str_equal(call->caller.credential, api_operator.credential) ||
	    !realpath(gate_settings(call->admin->gate)->data.at, listing->data))
		listing->data[0] = '\0';
	wrong = query_read_all(call->exchange->request.parts.query, &call->exchange->mem,
			       read_parameter, call);
	if (wrong)
		api_problem(call, PROBLEM_QUERY_MALFORMED, wrong);
	else
		api_ask(call, listed);
}

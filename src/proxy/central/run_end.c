/*
 * POST /.counterfoil/run?connections=N&elapsed_ms=N ends a run, and returns its report.
 *
 *   control ─► first worker ─► the run's worker ─► store ─► control
 *
 * If this gateway's sessions served all N connections, they have the whole report. Otherwise the
 * store gives the counts, and the sessions only what cannot have changed elsewhere. Unknown,
 * running and unapproved writes always come from the store, where they may have been resolved.
 */
#include "gate/flow/request.h"
#include "gate/message/query.h"
#include "gate/project/project.h"
#include "gate/project/run_report.h"
#include "gate/report/declared_report.h"
#include "gate/report/open_writes.h"
#include "gate/report/replay_text.h"
#include "gate/report/run_figures.h"
#include "gate/report/sending_text.h"
#include "proxy/central/central.h"
#include "proxy/central/sessions.h"
#include "json/json.h"

#include <sodium.h>
#include <stdlib.h>

enum {
	ENDINGS_MAX = 1024,
	NOTES_MS = 1100,  /* other gateways store their replays and holds within a second */
	STORED_LINES = 5, /* GET /api/runs loads every record */
};

struct ending {
	struct loop_post post;
	struct central *central;
	struct exchange *exchange;
	struct central_agent agent;
	uint64_t connections, elapsed_ms; /* as the client says */

	struct worker *worker;
	struct generation *generation; /* held, so that shutdown waits */
	struct loop_timer timer;
	struct store_command command;
	struct arena mem;
	struct buf body;
	bool is_partial;
	struct report_item stored[REPORT_LINES_MAX];
	size_t stored_count, described, reviewed;
	struct store_request_row rows[STORE_REQUESTS_MAX];
	struct central_tally tally;
	struct run_figures figures;
};

static void respond(struct loop_post *post)
{
	struct ending *it = list_entry(post, struct ending, post);

	central_respond_json(it->exchange, &it->body);
	it->central->ending_count--;
	buf_fini(&it->body);
	sodium_memzero(&it->agent, sizeof(it->agent));
	free(it);
}

static void finish(struct ending *it)
{
	struct generation *generation = it->generation;

	arena_fini(&it->mem);
	station_post(&it->central->gate->control, &it->post, respond);
	generation_drop(generation);
}

/* The report of a remote client, who has no options for rules and may use several gateways. */

enum { ADVICE_MAX = 1024 };

static const struct {
	bool is_final;	    /* such a line stays true, whatever the run did on other gateways */
	const char *advice; /* or NULL */
} kinds[REPORT_KINDS] = {
	[REPORT_UNKNOWN] = {false,
			    "Retry later if its action has a probe. Otherwise the gateway's "
			    "operator must check the upstream. If it happened, op resolve "
			    "--response gives a retry its result; otherwise --did-not lets it run"},
	[REPORT_UNAPPROVED] = {false, "Once it is approved, an identical request gets its result"},
	[REPORT_CA_REJECTED] = {true, "Make it trust the file in $SSL_CERT_FILE"},
	[REPORT_UNVERIFIED] = {true, "The gateway's operator can set the upstream's ca_file"},
	[REPORT_REJECTED] = {true, "See the error that its client got"},
	[REPORT_MCP_UNSUPPORTED] = {true},
	[REPORT_UNRECORDED] = {true},
	[REPORT_REPLAYED] = {true},
	[REPORT_TOLERATED] = {true},
	[REPORT_REFUSED] = {true},
	[REPORT_DELETED] = {true},
	[REPORT_UNDONE] = {true},
	[REPORT_OVERTAKEN] = {true},
	[REPORT_RESENT] = {true},
	[REPORT_UNDECLARED] = {true},
	[REPORT_SENT_AGAIN] = {true},
	[REPORT_CONTENT_REPEAT] = {true},
	[REPORT_SHARED_RESULT] = {true},
	[REPORT_FOLLOWS_UNKNOWN] = {true},
	[REPORT_FAILED] = {true},
};

static void advise(const struct report_item *line, struct buf *out)
{
	if ((line->kind == REPORT_REJECTED || line->kind == REPORT_UNKNOWN ||
	     line->kind >= REPORT_REPLAYED) &&
	    report_note(line).len)
		report_write_note(line, out);
	else
		buf_append_str(out, str_from(kinds[line->kind].advice));
	if (!operation_id_equal(&line->id, &(struct operation_id){0}))
		buf_printf(out, "%sOn the gateway, see `counterfoil op show %s`",
			   out->len ? ". " : "", FORMAT_ID(&line->id));
	report_advise_cancel(line, NULL, out);
	report_advise_free_key(line, NULL, out);
	if (!out->len)
		buf_printf(out, "Ask the gateway's operator");
}

/*
 * Writes an object like a run's `attention`, with at most `max` of the lines or replays of `shown`.
 * Those that a text report omits have the member `redundant`.
 */
static void remote_report_json(struct json_writer *json, const struct run_report *report,
			       const struct report_lines *shown, bool of_replays, size_t max)
{
	const struct report_item *lines = of_replays ? shown->replays : shown->lines;
	size_t count = of_replays ? shown->replay_count : shown->count;
	uint64_t omitted = of_replays ? 0 : shown->omitted;
	[[gnu::cleanup(buf_fini)]] struct buf next = {.max = ADVICE_MAX};

	json_open_object(json);
	json_put_array(json, "items");
	for (size_t i = 0; i < count && i < max; i++) {
		buf_clear(&next);
		advise(&lines[i], &next);
		json_open_object(json);
		report_write_members(json, &lines[i], buf_str(&next));
		buf_clear(&next);
		report_write_rows(shown, &lines[i], &next);
		json_put_text(json, "rows", buf_str(&next));
		if (run_report_is_redundant(report, shown, &lines[i]))
			json_put_boolean(json, "redundant", true);
		json_close_object(json);
	}
	for (size_t i = max; i < count; i++)
		omitted += lines[i].count;
	json_close_array(json);
	json_put_integer(json, "omitted", (int64_t)omitted);
	json_close_object(json);
}

static void write_report(struct ending *it)
{
	const struct run_counters *sum = &it->tally.counters;
	struct report_lines shown;
	struct json_writer json;

	run_figures_complete(&it->figures, sum);
	run_report_read(&it->tally.report, true, &shown);
	declared_drop_error_quotes(&shown);
	json_writer_init(&json, &it->body);
	if (shown.count)
		remote_report_json(&json, &it->tally.report, &shown, false, STORED_LINES);
	central_sessions_record_end(it->central, &it->agent, (int64_t)it->elapsed_ms, &it->tally,
				    buf_str(&it->body));
	/* The client gets the quotes and the business keys. */
	run_report_read(&it->tally.report, true, &shown);
	buf_clear(&it->body);
	buf_printf(&it->body,
		   "{\"partial\":%d,\"requests\":%llu,\"writes\":%llu,\"answered\":%llu,"
		   "\"replayed\":%llu,"
		   "\"failed\":%llu,\"unapproved\":%llu,\"stopped\":%llu,\"summary\":\"",
		   it->is_partial, sum->requests + it->is_partial, sum->writes, sum->answered,
		   sum->replayed, sum->failed, sum->unapproved, sum->stopped);
	run_figures_write(&it->figures, "still in flight", &it->body);
	buf_append_str(&it->body, STR("\","));
	json_writer_init(&json, &it->body);
	json_put_integer(&json, "version", 2);
	json_put_integer(&json, "made", it->figures.made);
	json_put_integer(&json, "last_result_ms", it->tally.report.last.at_ms);
	json_put_integer(&json, "last_refused",
			 !it->is_partial && it->tally.report.last.is_refusal);
	json_name(&json, "replays");
	remote_report_json(&json, &it->tally.report, &shown, true, REPORT_LINES_MAX);
	json_name(&json, "attention");
	remote_report_json(&json, &it->tally.report, &shown, false, REPORT_LINES_MAX);
	json_close_object(&json);
}

static void ask(struct ending *it, struct store_command command, store_done done)
{
	arena_fini(&it->mem);
	arena_init(&it->mem, INT32_MAX); /* for one stored operation */
	it->command = command;
	it->command.mem = &it->mem;
	it->command.done = done;
	gate_ask(&it->worker->station, &it->command);
}

static void on_reviewed(struct store_command *command);

/* The store says how each open write stands by now. */
static void review_next(struct ending *it)
{
	struct store_command find = {.kind = STORE_FIND, .find.by_id = true};

	if (run_report_next_unknown(&it->tally.report, &it->reviewed, &find.operation.id)) {
		ask(it, find, on_reviewed);
		return;
	}
	if (!it->is_partial)
		it->tally.counters.unapproved =
			run_report_count(&it->tally.report, REPORT_UNAPPROVED);
	write_report(it);
	finish(it);
}

static void on_reviewed(struct store_command *command)
{
	struct ending *it = list_entry(command, struct ending, command);

	if (command->result == 0)
		open_write_review(it->generation->settings, command,
				  env_wall_ms(it->worker->gate->env), &it->tally.report);
	review_next(it);
}

static void advise_on_unknown(struct ending *it, const struct store_operation *write,
			      struct report_item *line)
{
	bool is_tool = str_equal(write->method, STR(TOOL_CALL_METHOD));

	if (record_is_left_to_client(write, operation_action(it->generation->settings, write)))
		report_set_note(line, STR(TOOL_ERROR_ADVICE));
	else if (record_is_left_to_model(write))
		report_set_note(line, STR(MODEL_ADVICE));
	else
		declared_note_error(line, declared_error_advice(&write->answer, is_tool, &it->mem));
}

static void describe_next(struct store_command *command)
{
	struct ending *it = list_entry(command, struct ending, command);

	if (command->kind == STORE_FIND) {
		struct report_item *line = &it->stored[it->described++];

		if (command->result == 0)
			open_write_place(it->generation->settings, &command->operation,
					 &line->place);
		if (command->result == 0 && line->kind == REPORT_UNKNOWN)
			advise_on_unknown(it, &command->operation, line);
		run_report_add(&it->tally.report, line);
	}
	if (it->described < it->stored_count) {
		ask(it,
		    (struct store_command){.kind = STORE_FIND,
					   .operation.id = it->stored[it->described].id,
					   .find.by_id = true},
		    describe_next);
		return;
	}
	review_next(it);
}

/* Takes the run's last attempt of an operation. */
static void list_row(struct ending *it, const struct store_request_row *row)
{
	struct report_item line = {.id = row->id};

	/* The sessions know which clients got their results. */
	if ((run_report_find(&it->tally.report, &row->id) ||
	     (!it->is_partial && operation_is_terminal(row->state))))
		return;
	if (row->state == STATE_UNKNOWN)
		line.kind = REPORT_UNKNOWN;
	else if (row->state == STATE_RUNNING && row->outcome != OUTCOME_CREATED)
		line.kind = REPORT_IN_FLIGHT;
	else if (row->state == STATE_AWAITING_APPROVAL)
		line.kind = REPORT_UNAPPROVED;
	else if (row->outcome == OUTCOME_AWAITING_APPROVAL)
		line.kind = REPORT_DECIDED;
	else if (it->is_partial && row->state == STATE_QUEUED)
		line.kind = REPORT_QUEUED; /* the review drops it unless the gateway sends it */
	if (it->is_partial || !it->tally.has_jobs)
		it->tally.counters.unapproved += row->state == STATE_AWAITING_APPROVAL;
	if (line.kind && it->stored_count < REPORT_LINES_MAX)
		it->stored[it->stored_count++] = line;
	else if (line.kind)
		it->tally.report.dropped++;
}

static void on_page(struct store_command *command)
{
	struct ending *it = list_entry(command, struct ending, command);
	struct store_requests *page = &command->requests;

	if (command->result != 0) {
		finish(it);
		return;
	}
	run_figures_count(&it->figures, page);
	if (it->is_partial)
		it->tally.counters = (struct run_counters){
			.writes = (uint64_t)it->figures.writes,
			.answered = (uint64_t)(it->figures.writes - it->figures.running),
			.replayed = (uint64_t)it->figures.replayed,
			.stopped = (uint64_t)it->figures.held,
			.unapproved = it->tally.counters.unapproved,
			.failed = (uint64_t)(it->figures.held + it->figures.refused +
					     it->figures.errors)};
	for (size_t i = 0; i < page->count; i++) {
		if (!operation_id_equal(&page->rows[i].id, &page->after.id))
			list_row(it, &page->rows[i]);
		page->after = page->rows[i];
	}
	if (page->count == STORE_REQUESTS_MAX)
		ask(it, (struct store_command){.kind = STORE_REQUESTS, .requests = *page}, on_page);
	else
		describe_next(command);
}

static void read_store(struct loop_timer *timer)
{
	struct ending *it = list_entry(timer, struct ending, timer);
	const struct store_requests own = {.run = str_from(it->agent.given.attempt),
					   .account = str_from(it->agent.account),
					   .task = str_from(it->agent.given.task),
					   .rows = it->rows};

	ask(it, (struct store_command){.kind = STORE_REQUESTS, .requests = own}, on_page);
}

/* The store has the writes of jobs under their own attempts, so their lines stay. */
static void drop_stale(struct ending *it)
{
	for (size_t i = 0; i < it->tally.report.used; i++) {
		enum report_kind *kind = &it->tally.report.items[i].kind;

		if (*kind == REPORT_UNKNOWN || *kind == REPORT_IN_FLIGHT
			    ? !it->tally.has_jobs && it->is_partial
			    : it->is_partial && !kinds[*kind].is_final)
			*kind = REPORT_NONE;
	}
	if (it->is_partial)
		it->tally.counters = (struct run_counters){0};
	else if (!it->tally.has_jobs)
		it->tally.counters.unapproved = 0;
}

static void collect(struct loop_post *post)
{
	struct ending *it = list_entry(post, struct ending, post);
	struct worker *own =
		central_sessions_tally(it->central, it->worker, &it->agent, &it->tally);

	if (own != it->worker) {
		it->worker = own;
		station_post(&own->station, &it->post, collect);
	} else if (own->is_draining) {
		station_post(&own->gate->control, &it->post, respond);
	} else {
		it->is_partial = it->tally.connections != it->connections;
		drop_stale(it);
		it->generation = own->generation;
		generation_hold(it->generation);
		loop_timer_init(&it->timer, read_store);
		loop_timer_start(&own->station.loop, &it->timer,
				 it->is_partial && own->gate->peers ? NOTES_MS : 0);
	}
}

static uint64_t parameter(struct exchange *exchange, struct str name, uint64_t otherwise)
{
	struct str text;
	uint64_t number;

	return query_value(exchange->request.parts.query, name, &exchange->mem, &text) &&
			       str_to_u64(text, (uint64_t)exchange->began_wall_ms, &number)
		       ? number
		       : otherwise;
}

void central_end_run(struct central *central, struct exchange *exchange,
		     const struct central_agent *agent)
{
	struct ending *it = central->ending_count < ENDINGS_MAX ? calloc(1, sizeof(*it)) : NULL;

	if (!it) {
		central_respond_json(exchange, &(struct buf){0});
		return;
	}
	central->ending_count++;
	it->central = central;
	it->exchange = exchange;
	it->agent = *agent;
	it->connections = parameter(exchange, STR("connections"), UINT64_MAX);
	it->elapsed_ms = parameter(exchange, STR("elapsed_ms"), 0);
	it->worker = central->gate->workers;
	arena_init(&it->mem, INT32_MAX);
	buf_init(&it->body, (size_t)2 * STORE_DOCUMENT_VALUE_MAX);
	station_post(&it->worker->station, &it->post, collect);
}

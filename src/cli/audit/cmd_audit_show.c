/*
 * counterfoil audit show, audit export: what the entries of the log say.
 *
 * Both read files and the data key, and nothing of the gate: they work while it runs, and on a copy
 * of its data directory. One entry may tell of several events.
 */
#include "audit/search/audit_read.h"
#include "base/arena.h"
#include "base/env.h"
#include "base/err.h"
#include "base/terminal.h"
#include "cli/audit/audit_fetch.h"
#include "cli/audit/audit_here.h"
#include "cli/command.h"
#include "cli/local_gateway.h"
#include "cli/view/op_view.h"
#include "core/command/timestamp.h"
#include "core/path_mask.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdlib.h>
#include <unistd.h>

enum {
	SHOW_DATA,
	SHOW_OP,
	SHOW_TOKEN,
	SHOW_ACCOUNT,
	SHOW_AGENT,
	SHOW_CREDENTIAL,
	SHOW_TASK,
	SHOW_RUN,
	SHOW_REFERENCE,
	SHOW_FINGERPRINT,
	SHOW_EVENT,
	SHOW_SINCE,
	SHOW_UNTIL,
	SHOW_JSON,
	SHOW_CONFIG
};
enum { EXPORT_CONFIG };
enum { LINE_MAX_SIZE = 1 << 20, TIME_TEXT = 25, SINCE_MEMORY = 4096 };
enum { EVENTS_MAX = 64, EVENT_TEXT_MAX = 32 };

static const struct command_option show_options[] = {
	{"--data", "DIR", "data directory; the same as DIR"},
	{"--op", "OP", "filter by operation ID, or its last eight characters"},
	{"--token", "T", "filter by idempotency key"},
	{"--account", "A", "filter by account"},
	{"--agent", "A", "filter attempts, decisions and API keys by agent"},
	{"--credential", "C", "filter attempts by credential"},
	{"--task", "T", "filter attempts by task"},
	{"--run", "R", "filter by agent run"},
	{"--reference", "R", "filter by upstream resource ID"},
	{"--fingerprint", "F", "filter by request fingerprint"},
	{"--event", "E", "filter by event: attempted, sent, completed, replayed, …"},
	{"--since", "TIME", "only entries since this time, as in op list"},
	{"--until", "TIME", "only entries before this time"},
	{"--json", NULL, "print a JSON object for each entry"},
	{"--config", "FILE", "read the data directory and master_key from this configuration"},
};

static const struct command_option export_options[] = {
	{"--config", "FILE", "read master_key from this configuration"},
};

/* The events that the log tells of, so that who asks for another one learns their names. */
struct told {
	char names[EVENTS_MAX][EVENT_TEXT_MAX];
	size_t count;
};

struct show {
	/* empty: any */
	char op[OPERATION_ID_TEXT + 1];
	struct str token, account, agent, credential, task, fingerprint, event, since, until;
	struct str run, reference;
	bool is_json;
	struct told told;
	FILE *out;
	struct buf line;
	bool has_failed; /* to write */
};

/* -- which ------------------------------------------------------------------------- */

static bool has_told(const struct told *told, struct str event)
{
	for (size_t i = 0; i < told->count; i++)
		if (str_equal(str_from(told->names[i]), event))
			return true;
	return false;
}

static void note_events(struct told *told, const struct json_value *events)
{
	for (size_t i = 0; i < op_count(events) && told->count < EVENTS_MAX; i++) {
		struct str event = json_str_at(events->array.items[i], STR(""));

		if (event.len && event.len < EVENT_TEXT_MAX && !has_told(told, event))
			memcpy(told->names[told->count++], event.at, event.len);
	}
}

/* Both in UTC; as texts they are in the order of time once the Z is gone. */
static int compare_time(const char *time, struct str with)
{
	return strncmp(time, with.at, with.at[with.len - 1] == 'Z' ? with.len - 1 : with.len);
}

static bool is_in_time(const struct show *show, const char *time)
{
	return (!show->since.len || compare_time(time, show->since) >= 0) &&
	       (!show->until.len || compare_time(time, show->until) < 0);
}

static bool is_wanted(struct show *show, const struct audit_record *record, const char *time)
{
	if (show->event.len)
		note_events(&show->told, op_member(record->value, "events"));
	return is_in_time(show, time) && audit_record_has(record, "events", show->event) &&
	       audit_record_has(record, "operation", str_from(show->op)) &&
	       audit_record_has(record, "token request_token", show->token) &&
	       audit_record_has(record, "run subject", show->run) &&
	       audit_record_has(record, "reference", show->reference) &&
	       audit_record_has(record, "account", show->account) &&
	       audit_record_has(record, "agent answerer", show->agent) &&
	       audit_record_has(record, "credential", show->credential) &&
	       audit_record_has(record, "task", show->task) &&
	       audit_record_has(record, "fingerprint", show->fingerprint);
}

/* -- how --------------------------------------------------------------------------- */

static void append_json(struct show *show, const struct audit_record *record, const char *time)
{
	struct str text = record->text;

	buf_printf(&show->line, "{\"seq\":%" PRIu64 ",\"time\":\"%s\",\"type\":\"%s\"",
		   record->entry.seq, time, entry_type_text(record->entry.type));
	if (text.len > 2) { /* an object of ours, with members */
		buf_append_byte(&show->line, ',');
		terminal_append_json(&show->line, str_from_index(text, 1));
	} else {
		buf_append_str(&show->line,
			       record->is_erased ? STR(",\"erased\":true}") : STR("}"));
	}
}

static void append_member(struct show *show, const struct json_value *value, const char *label,
			  const char *name)
{
	const struct json_value *member = json_member(value, str_from(name));
	int64_t number;

	if (!member)
		return;
	if (member->type == JSON_NUMBER && json_number_to_i64(&member->number, &number)) {
		buf_printf(&show->line, "  %s %" PRId64, label, number);
	} else if (member->type == JSON_STRING) {
		buf_printf(&show->line, "  %s ", label);
		terminal_append(&show->line, member->string);
	}
}

static void append_events(struct show *show, const struct json_value *value, enum entry_type type)
{
	const struct json_value *events = json_member(value, STR("events"));

	if (!events)
		buf_append_str(&show->line, str_from(entry_type_text(type)));
	for (size_t i = 0; events && events->type == JSON_ARRAY && i < events->array.count; i++) {
		if (events->array.items[i]->type != JSON_STRING)
			continue;
		if (i > 0)
			buf_append_byte(&show->line, '+');
		terminal_append(&show->line, events->array.items[i]->string);
	}
}

static void append_move(struct show *show, const struct json_value *value)
{
	struct str from = json_member_str(value, "from"), to = json_member_str(value, "to");

	if (!to.len)
		return;
	buf_append_str(&show->line, STR("  "));
	terminal_append(&show->line, from.len ? from : STR("new"));
	buf_append_byte(&show->line, '>');
	terminal_append(&show->line, to);
}

static void append_text(struct show *show, const struct audit_record *record, const char *time)
{
	static const char *const names[][2] = {
		{"by", "by"},
		{"answerer", "answerer"},
		{"role", "role"},
		{"attempt", "attempt"},
		{"outcome", "outcome"},
		{"status", "status"},
		{"answer", "digest"},
		{"reference", "reference"},
		{"resource", "resource"},
		{"subject", "subject"},
		{"agent", "agent"},
		{"credential", "credential"},
		{"task", "task"},
		{"step", "step"},
		{"request", "request"},
		{"token", "token"},
		{"action", "action"},
		{"fingerprint", "fingerprint"},
		{"account", "account"},
		{"retry of", "retry_of"},
		{"reason", "reason"},
		{"note", "note"},
		{"trace", "trace_id"},
		{"run", "run"},
		{"sent key", "request_token"},
	};
	const struct json_value *value = record->value;

	buf_printf(&show->line, "%s  ", time);
	if (!value) {
		buf_printf(&show->line, "(%s, entry %" PRIu64 ", %s)",
			   entry_type_text(record->entry.type), record->entry.seq,
			   record->is_erased ? "its key is erased" : "of another key");
		return;
	}
	append_events(show, value, record->entry.type);
	buf_append_str(&show->line, STR("  "));
	terminal_append(&show->line, json_member_str(value, "operation"));
	append_move(show, value);
	buf_append_str(&show->line, STR("  "));
	terminal_append(&show->line, json_member_str(value, "method"));
	buf_append_byte(&show->line, ' ');
	terminal_append(&show->line,
			path_mask(json_member_str(value, "path"), &(struct masked_path){0}));
	for (size_t i = 0; i < sizeof(names) / sizeof(names[0]); i++)
		append_member(show, value, names[i][0], names[i][1]);
}

static int show_record(void *state, const struct audit_record *record)
{
	struct show *show = state;
	char time[TIME_TEXT];

	time_format(audit_record_time(record), time);
	if (!is_wanted(show, record, time))
		return 0;
	buf_clear(&show->line);
	if (show->is_json)
		append_json(show, record, time);
	else
		append_text(show, record, time);
	buf_append_byte(&show->line, '\n');
	show->has_failed = show->line.is_spoiled ||
			   fwrite(show->line.at, 1, show->line.len, show->out) != show->line.len;
	return show->has_failed ? FAIL_IO : 0;
}

/* -- the commands ------------------------------------------------------------------ */

/* An event that nothing tells of may be misspelled. */
static void say_events(struct show *show)
{
	if (!show->event.len || has_told(&show->told, show->event))
		return;
	buf_clear(&show->line);
	for (size_t i = 0; i < show->told.count; i++) {
		buf_append_str(&show->line, i ? STR(", ") : STR("; it contains "));
		terminal_append(&show->line, str_from(show->told.names[i]));
	}
	command_message("the log has no event \"%.*s\"%.*s", (int)show->event.len, show->event.at,
			(int)show->line.len, show->line.at);
}

static int read_all(struct show *show, const char *data, struct vault *vault)
{
	struct audit_reading reading = {
		.data = data, .vault = vault, .on_record = show_record, .state = show};
	int r;

	reading.query.term = show->op[0] ? str_from(show->op) : show->token;
	if (!reading.query.term.len)
		reading.query.term = show->reference;
	reading.query.from_ms = timestamp_ms(show->since);
	reading.query.to_ms = timestamp_ms(show->until);
	buf_init(&show->line, LINE_MAX_SIZE);
	/* A terminal, or a pipe that may end in one, is not seekable. */
	reading.hides_progress = ftello(show->out) < 0;
	r = audit_read(&reading);
	if (reading.why[0])
		command_message("%s", reading.why);
	if (reading.why[0] && access(data, F_OK) != 0)
		local_list_projects();
	if (fflush(show->out) != 0)
		show->has_failed = true;
	if (r == 0 && !reading.skipped)
		say_events(show);
	buf_fini(&show->line);
	if (show->has_failed)
		command_message("the entries could not be written: %s", strerror(errno));
	if (r != 0 || show->has_failed)
		return EXIT_NOT_SO;
	if (reading.unreadable)
		command_message("%" PRIu64
				" entries cannot be decrypted with the available data keys",
				reading.unreadable);
	if (reading.erased || reading.pruned)
		command_message("%" PRIu64 " entries are unreadable and %" PRIu64
				" were pruned because their key was erased",
				reading.erased, reading.pruned);
	command_message("%" PRIu64
			" entries as of the latest checkpoint; later events are not published yet",
			reading.size);
	return reading.unreadable ? EXIT_NOT_SO : EXIT_DONE;
}

static int run(struct show *show, const char *config, const char *data)
{
	struct vault *vault = NULL;
	[[gnu::cleanup(data_place_fini)]] struct data_place place = {};
	int status = audit_find_place(config, data, &place);

	if (status == EXIT_DONE)
		status = data_place_vault(&place, &vault);
	if (status == EXIT_DONE)
		status = audit_expand_id(place.data, vault, show->op);
	if (status == EXIT_DONE)
		status = read_all(show, place.data, vault);
	vault_close(vault);
	return status;
}

/* A time as an option gives it; false after a message. */
static bool read_time(const struct command_call *call, int which, struct arena *mem,
		      struct str *out_time)
{
	char room[COMMAND_TIME_SIZE];
	const char *text;

	return command_read_time(call, (size_t)which, room, &text) &&
	       (!text || timestamp_read(arena_str(mem, str_from(text)), mem, out_time) == 0);
}

static int run_show(const struct command_call *call)
{
	struct show show = {.token = str_from(call->options[SHOW_TOKEN]),
			    .account = str_from(call->options[SHOW_ACCOUNT]),
			    .agent = str_from(call->options[SHOW_AGENT]),
			    .credential = str_from(call->options[SHOW_CREDENTIAL]),
			    .task = str_from(call->options[SHOW_TASK]),
			    .run = str_from(call->options[SHOW_RUN]),
			    .reference = str_from(call->options[SHOW_REFERENCE]),
			    .fingerprint = str_from(call->options[SHOW_FINGERPRINT]),
			    .event = str_from(call->options[SHOW_EVENT]),
			    .is_json = call->options[SHOW_JSON] != NULL,
			    .out = stdout};
	const char *data = call->options[SHOW_DATA];
	[[gnu::cleanup(arena_fini)]] struct arena mem = {.ceiling = SINCE_MEMORY};
	int status = EXIT_USAGE;

	if (data && call->operand_count)
		return command_misused(call->command, "give either DIR or --data, not both");
	if (!data && call->operand_count)
		data = call->operands[0];
	if (call->options[SHOW_OP] &&
	    !command_read_operation(call, call->options[SHOW_OP], show.op))
		return EXIT_USAGE;
	if (read_time(call, SHOW_SINCE, &mem, &show.since) &&
	    read_time(call, SHOW_UNTIL, &mem, &show.until))
		status = run(&show, call->options[SHOW_CONFIG], data);
	return status;
}

static int run_export(const struct command_call *call)
{
	const char *path = call->operands[1];
	struct show show = {.is_json = true};
	int fd = open(path, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
	int status;

	show.out = fd < 0 ? NULL : fdopen(fd, "w");
	if (!show.out) {
		command_message("cannot create %s: %s", path, strerror(errno));
		if (fd >= 0)
			close(fd);
		return EXIT_NOT_SO;
	}
	status = run(&show, call->options[EXPORT_CONFIG], call->operands[0]);
	if (fclose(show.out) != 0) {
		command_message("%s cannot be written: %s", path, strerror(errno));
		status = EXIT_NOT_SO;
	}
	return status;
}

const struct command command_audit_show = {
	.name = "audit show",
	.summary = "prints audit log entries, one per line",
	.usage = "[DIR | --data DIR] [OPTIONS]",
	.text = "DIR is the data directory (default counterfoil-data). The gateway can keep\n"
		"running. Entries after the latest checkpoint are omitted.\n",
	.options = show_options,
	.option_count = sizeof(show_options) / sizeof(show_options[0]),
	.operands_max = 1,
	.run = run_show,
};

const struct command command_audit_export = {
	.name = "audit export",
	.summary = "exports the decrypted audit log as JSON lines",
	.usage = "DIR OUT [--config FILE]",
	.text = "DIR is the data directory. OUT is created as a new file that only its owner can "
		"read.\n",
	.options = export_options,
	.option_count = sizeof(export_options) / sizeof(export_options[0]),
	.operands_min = 2,
	.operands_max = 2,
	.run = run_export,
};

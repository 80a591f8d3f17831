/*
 * Results of calls, for programs, and the journal, for people.
 *
 * Always true: nothing in it could move a terminal's cursor. Can fail: no memory.
 */
#include "cli/call/call_view.h"

#include "base/terminal.h"
#include "cli/admin/admin_call.h"
#include "cli/command.h"
#include "cli/view/table.h"
#include "client/result_json.h"
#include "json/json.h"

enum {
	VIEW_MAX = 1024 * 1024 * 1024, /* bytes of what is printed */
	COLUMNS = 7,
};

int call_exit(const struct delivery_result *result)
{
	static const struct {
		const char *outcome;
		int status;
	} table[] = {
		{"created", EXIT_DONE},	   {"replayed", EXIT_DONE},
		{"reused", EXIT_DONE},	   {"running", EXIT_OPEN},
		{"queued", EXIT_OPEN},	   {"locked", EXIT_OPEN},
		{"unknown", EXIT_UNKNOWN}, {"conflict", EXIT_CONFLICT},
		{"failed", EXIT_FAILED},   {"refused", EXIT_FAILED},
		{"denied", EXIT_FAILED},   {"expired", EXIT_UNKNOWN},
		{"not_sent", EXIT_FAILED}, {"awaiting_approval", EXIT_WAITING},
	};

	for (size_t i = 0; i < sizeof(table) / sizeof(table[0]); i++)
		if (str_equal(result->outcome, str_from(table[i].outcome)))
			return table[i].status;
	return EXIT_UNKNOWN;
}

int call_print(const struct delivery_result *result)
{
	[[gnu::cleanup(buf_fini)]] struct buf text = {.max = VIEW_MAX};

	result_json_write(&(struct json_writer){&text}, result);
	return admin_print_document(&text);
}

/* -- the journal --------------------------------------------------------------------- */

static void write_entry(struct json_writer *json, const struct journal_entry *entry)
{
	result_json_step(json, &entry->step);
	json_put_text(json, "state", str_from(entry_state_text(entry->state)));
	json_put_text(json, "outcome", entry->outcome);
	json_put_text(json, "operation", entry->operation);
	json_put_boolean(json, "current", entry->is_current);
	json_put_boolean(json, "under_way", entry->is_owner_alive);
	json_put_boolean(json, "gate", entry->is_gate);
	json_put_integer(json, "attempts", entry->attempts);
	json_put_time(json, "created", entry->created_ms);
	json_put_time(json, "changed", entry->changed_ms);
	result_json_retry(json, entry->advice, entry->after_s);
	json_put_text(json, "reason", entry->reason);
}

static int print_list_json(const struct journal_entry *entries, size_t count)
{
	[[gnu::cleanup(buf_fini)]] struct buf text = {.max = VIEW_MAX};
	struct json_writer *json = &(struct json_writer){&text};

	json_open_object(json);
	json_put_array(json, "entries");
	for (size_t i = 0; i < count; i++) {
		json_open_object(json);
		write_entry(json, &entries[i]);
		json_close_object(json);
	}
	json_close_array(json);
	json_close_object(json);
	return admin_print_document(&text);
}

int call_print_list(const struct journal_entry *entries, size_t count, bool is_json,
		    struct arena *mem)
{
	static const struct table_column columns[COLUMNS] = {
		{"STATE", 10},	 {"TASK", 24}, {"STEP", 24},	{"REQUEST", 48},
		{"ATTEMPTS", 8}, {"KEY", 36},  {"CHANGED", 24},
	};
	struct table table;
	[[gnu::cleanup(buf_fini)]] struct buf out = {.max = VIEW_MAX};

	if (is_json)
		return print_list_json(entries, count);
	if (!table_begin(&table, columns, COLUMNS, count, mem))
		return command_failed("out of memory");
	for (size_t i = 0; i < count; i++) {
		const struct journal_entry *entry = &entries[i];
		struct str cells[COLUMNS] = {
			entry->is_owner_alive ? STR("in flight")
					      : str_from(entry_state_text(entry->state)),
			entry->step.task,
			entry->step.step,
			arena_printf(mem, "%.*s %.*s", STR_ARG(entry->step.method),
				     STR_ARG(entry->step.url)),
			arena_printf(mem, "%lld", (long long)entry->attempts),
			entry->step.token,
			str_from(FORMAT_TIME(entry->changed_ms)),
		};

		table_add(&table, cells);
	}
	table_write(&table, &out);
	fwrite(out.at, 1, out.len, stdout);
	return EXIT_DONE;
}

static int print_entry_json(const struct journal_entry *entry, const struct journal_event *events,
			    size_t count)
{
	[[gnu::cleanup(buf_fini)]] struct buf text = {.max = VIEW_MAX};
	struct json_writer *json = &(struct json_writer){&text};

	json_open_object(json);
	write_entry(json, entry);
	result_json_answer(json, &entry->answer);
	json_put_array(json, "events");
	for (size_t i = 0; i < count; i++) {
		json_open_object(json);
		json_put_time(json, "at", events[i].at_ms);
		json_put_text(json, "what", events[i].what);
		json_put_text(json, "note", events[i].note);
		json_close_object(json);
	}
	json_close_array(json);
	json_close_object(json);
	return admin_print_document(&text);
}

static void print_line(const char *name, struct str value)
{
	if (!value.len)
		return;
	printf("%-12s ", name);
	terminal_print(stdout, value);
	putchar('\n');
}

int call_print_entry(const struct journal_entry *entry, const struct journal_event *events,
		     size_t count, bool is_json)
{
	if (is_json)
		return print_entry_json(entry, events, count);
	print_line("Token", entry->step.token);
	print_line("Task", entry->step.task);
	print_line("Step", entry->step.step);
	printf("%-12s ", "Request");
	terminal_print(stdout, entry->step.method);
	putchar(' ');
	terminal_print(stdout, entry->step.url);
	putchar('\n');
	print_line("State", entry->is_owner_alive ? STR("in flight")
						  : str_from(entry_state_text(entry->state)));
	print_line("Outcome", entry->outcome);
	print_line("Operation", entry->operation);
	print_line("Advice", entry->advice);
	print_line("Reason", entry->reason);
	print_line("Made", str_from(FORMAT_TIME(entry->created_ms)));
	for (size_t i = 0; i < count; i++) {
		printf("  %s  %.*s%s", FORMAT_TIME(events[i].at_ms), STR_ARG(events[i].what),
		       events[i].note.len ? ": " : "");
		terminal_print(stdout, events[i].note);
		putchar('\n');
	}
	return EXIT_DONE;
}

/*
 * counterfoil drill: rehearses contested writes against an API.
 *
 * All scenarios are read before anything is sent, and all that is wrong with them is said at
 * once. Reports are made when the last case is over, so one that cannot be written costs no run
 * halfway.
 */
#include "cli/command.h"
#include "cli/drill/command_drill.h"
#include "cli/local_gateway.h"
#include "cli/serve/run_options.h"
#include "cli/suggest.h"

#include "base/env.h"
#include "base/line_wrap.h"
#include "config/version.h"
#include "drill/cases/case.h"
#include "drill/drill.h"
#include "drill/report/report.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

enum { EXIT_NOT_JUDGED = 3 };
enum { REPORTS_MAX = 8, REPORT_BYTES_MAX = 64 * 1024 * 1024 };
enum {
	OPTION_TARGET,
	OPTION_KILL,
	OPTION_START,
	OPTION_CASE,
	OPTION_SKIP,
	OPTION_REPORT,
	OPTION_OUTPUT,
	OPTION_JSON,
	OPTION_CONFIG,
	OPTION_OF_COMMAND, /* and all that follow */
};

static const struct command_option options[] = {
	{"--target", "URL", "override the scenario's target URL"},
	{"--kill", "COMMAND", "shell command that kills the API, as server.kill"},
	{"--start", "COMMAND", "shell command that starts the API, as server.start"},
	{"--case", "NAME", "run only this case, or this route of a command", true},
	{"--skip", "NAME", "skip this case, action or route", true},
	{"--report", "FORM[=FILE]",
	 "table (default), tap, junit, json or html, written to\n"
	 "FILE or stdout",
	 true},
	{"--output", "FILE", "default output file for reports"},
	{"--json", NULL, "the same as --report json"},
	{"--config", "FILE", "the command's configuration"},
	{"--reset", "COMMAND", "restore the test environment before each case"},
	{"--check", "COMMAND", "judge each case's final state, instead of the count"},
	{"--strict", NULL,
	 "also fail if a retry is held, if unique.hold allows a\n"
	 "repeat, or if a recovered response is incomplete"},
	{"--yes", NULL, "write to hosts beyond loopback without asking"},
	{"--timeout", "DURATION",
	 "limit each start of the command (default: 5m, and\n"
	 "less once its usual time is known)"},
	{"--data", "DIR", "the data directory whose secrets the command needs"},
	RUN_RULE_OPTIONS,
};

/* -- reports ------------------------------------------------------------------------- */

static void write_plain_table(const struct drill_report *report, struct buf *out)
{
	report_table(report, false, 0, out);
}

static const struct form {
	const char *name;
	void (*write)(const struct drill_report *report, struct buf *out);
} forms[] = {
	{"table", write_plain_table}, {"tap", report_tap},   {"junit", report_junit},
	{"json", report_json},	      {"html", report_html},
};

struct wanted {
	const struct form *form;
	const char *file; /* NULL: stdout */
};

struct wish {
	struct wanted reports[REPORTS_MAX];
	size_t report_count;
	struct drill_choice choice;
};

static int add_report(const struct command_call *call, const char *word, struct wish *wish)
{
	size_t len = strcspn(word, "=");
	const char *file = word[len] ? word + len + 1 : call->options[OPTION_OUTPUT];

	if (wish->report_count == REPORTS_MAX)
		return command_misused(call->command, "more than %d reports", REPORTS_MAX);
	for (size_t i = 0; i < sizeof(forms) / sizeof(forms[0]); i++) {
		if (strlen(forms[i].name) == len && strncmp(forms[i].name, word, len) == 0) {
			wish->reports[wish->report_count++] = (struct wanted){&forms[i], file};
			return 0;
		}
	}
	return command_misused(
		call->command,
		"unknown report format \"%.*s\": use table, tap, junit, json or html", (int)len,
		word);
}

static int read_reports(const struct command_call *call, struct wish *wish)
{
	const char *word;
	size_t at = 0;
	int r = 0;

	if (call->options[OPTION_JSON])
		r = add_report(call, "json", wish);
	while (r == 0 && (word = command_next_value(call, OPTION_REPORT, &at)))
		r = add_report(call, word, wish);
	if (r == 0 && !wish->report_count)
		r = add_report(call, "table", wish);
	return r;
}

static int read_names(const struct command_call *call, size_t option, const char **names,
		      size_t *count)
{
	struct suggestion suggestion;
	const char *name;
	size_t at = 0;

	while ((name = command_next_value(call, option, &at))) {
		if (*count == DRILL_NAMES_MAX)
			return command_misused(call->command, "more than %d names",
					       DRILL_NAMES_MAX);
		if (call->program || drill_case_find(str_from(name))) {
			names[(*count)++] = name;
			continue;
		}
		suggest_begin(&suggestion, name);
		for (size_t i = 0; drill_case_at(i); i++)
			suggest_offer(&suggestion, drill_case_at(i)->name);
		return command_misused(call->command, "unknown case \"%s\"%s%s%s", name,
				       suggestion.best ? "; did you mean \"" : "",
				       suggestion.best ? suggestion.best
						       : ": see counterfoil drill cases",
				       suggestion.best ? "\"?" : "");
	}
	return 0;
}

static int write_to_file(const char *file, const struct buf *text)
{
	FILE *out = fopen(file, "we");
	bool is_written = out && fwrite(text->at, 1, text->len, out) == text->len;
	int error = errno;

	if (out && fclose(out) != 0 && is_written) {
		is_written = false;
		error = errno;
	}
	if (is_written)
		return EXIT_DONE;
	command_message("the report could not be written to %s: %s", file, strerror(error));
	return EXIT_NOT_JUDGED;
}

static int write_report(const struct drill_report *report, const struct wanted *wanted)
{
	[[gnu::cleanup(buf_fini)]] struct buf text = {.max = REPORT_BYTES_MAX};

	if (wanted->form->write == write_plain_table && !wanted->file)
		report_table(report, isatty(STDOUT_FILENO) && !getenv("NO_COLOR"),
			     line_columns(stdout), &text);
	else
		wanted->form->write(report, &text);
	if (text.is_spoiled) {
		command_message("the report is too large");
		return EXIT_NOT_JUDGED;
	}
	if (wanted->file)
		return write_to_file(wanted->file, &text);
	fwrite(text.at, 1, text.len, stdout);
	return EXIT_DONE;
}

/* All reports that were asked for. The exit status: what the report means, or that one could not
 * be written. */
static int conclude(const struct drill_report *report, const struct wish *wish)
{
	int status = drill_status(report), written;

	for (size_t i = 0; i < wish->report_count; i++) {
		written = write_report(report, &wish->reports[i]);
		status = written == EXIT_DONE ? status : written;
	}
	return status;
}

/* -- the run ------------------------------------------------------------------------- */

/* 0, or the exit status: all errors of all files have been printed. */
static int load_scenarios(const struct command_call *call, struct arena *mem,
			  struct scenario *scenarios)
{
	const struct scenario_override override = {.target = call->options[OPTION_TARGET],
						   .kill = call->options[OPTION_KILL],
						   .start = call->options[OPTION_START]};
	int status = EXIT_DONE;

	for (size_t i = 0; i < call->operand_count; i++) {
		[[gnu::cleanup(settings_report_fini)]] struct settings_report report = {};
		int r;

		r = scenario_load(call->operands[i], &override, mem, &scenarios[i], &report);
		settings_report_print(&report, stderr);
		if (r != 0)
			status = EXIT_USAGE;
	}
	return status;
}

/* EXIT_DONE with the report's scenarios in `mem`, or the exit status. */
static int run_scenarios(const struct command_call *call, const struct drill_choice *choice,
			 struct arena *mem, struct drill_report *report)
{
	struct scenario *scenarios = arena_zalloc(mem, call->operand_count * sizeof(*scenarios));
	struct interrupt interrupt;
	bool is_fine;

	report->scenarios = arena_zalloc(mem, call->operand_count * sizeof(*report->scenarios));
	report->scenario_count = call->operand_count;
	if (!scenarios || !report->scenarios)
		return EXIT_NOT_JUDGED;
	if (load_scenarios(call, mem, scenarios) != EXIT_DONE)
		return EXIT_USAGE;
	is_fine = interrupt_begin(&interrupt);
	for (size_t i = 0; is_fine && i < call->operand_count; i++)
		is_fine = drill_run(&scenarios[i], choice, &interrupt, mem,
				    &report->scenarios[i]) == 0;
	interrupt_end(&interrupt);
	return is_fine ? EXIT_DONE : EXIT_NOT_JUDGED;
}

/* The program and its script. Reports are shared, and other arguments may contain secrets. */
static struct str name_command(char *const *words, struct arena *mem)
{
	bool has_script = words[1] && access(words[1], F_OK) == 0;

	return arena_printf(mem, "%s%s%s%s", words[0], has_script ? " " : "",
			    has_script ? words[1] : "", words[1 + has_script] ? " …" : "");
}

/* The first that is given; or NULL. */
static const char *option_of_command(const struct command_call *call)
{
	for (size_t i = OPTION_OF_COMMAND; i < call->command->option_count; i++) {
		if (call->options[i])
			return options[i].name;
	}
	return NULL;
}

static bool is_scenario(const char *word)
{
	return str_ends_with(str_from(word), STR(".yaml")) ||
	       str_ends_with(str_from(word), STR(".yml")) ||
	       str_ends_with(str_from(word), STR(".json")) ||
	       (access(word, F_OK) == 0 && access(word, X_OK) != 0);
}

/* Before a scenario, and without a command's options, -- only ends the options. */
static void take_scenarios(struct command_call *call)
{
	if (!call->program ||
	    (call->program[0] && (call->options[OPTION_CONFIG] || option_of_command(call) ||
				  !is_scenario(call->program[0]))))
		return;
	for (; *call->program && call->operand_count < COMMAND_OPERANDS_MAX; call->program++)
		call->operands[call->operand_count++] = *call->program;
	call->program = NULL;
}

/* Scenarios or a command, each with its own options. 0, or the exit status. */
static int check_line(const struct command_call *call)
{
	bool has_config = call->options[OPTION_CONFIG];

	if (call->program && (call->operand_count || call->options[OPTION_TARGET] ||
			      call->options[OPTION_KILL] || call->options[OPTION_START]))
		return command_misused(call->command, "scenarios, --target, --kill and --start "
						      "cannot be used with a command");
	if (call->program)
		return has_config ? EXIT_DONE : command_needs_config("a command's drill");
	if (option_of_command(call))
		return command_misused(call->command,
				       "%s needs a command to drill; give it after --",
				       option_of_command(call));
	if (call->operand_count > DRILL_SCENARIOS_MAX)
		return command_misused(call->command, "more than %d scenarios",
				       DRILL_SCENARIOS_MAX);
	if (has_config || !call->operand_count) {
		command_message("drill needs either a command or a scenario; run one of these:");
		fputs("  counterfoil drill --config FILE -- COMMAND   tests your agent\n"
		      "  counterfoil drill SCENARIO                   tests your API\n",
		      stderr);
		return EXIT_USAGE;
	}
	return EXIT_DONE;
}

static int run_drill(const struct command_call *call)
{
	struct drill_report report = {.program_version = STR(COUNTERFOIL_VERSION),
				      .began_ms = env_wall_ms(&env_machine)};
	struct wish wish = {0};
	[[gnu::cleanup(arena_fini)]] struct arena mem = {.ceiling = DRILL_MEMORY_MAX};
	int status = check_line(call);

	if (status == 0)
		status = read_reports(call, &wish);
	if (status == 0)
		status = read_names(call, OPTION_CASE, wish.choice.only, &wish.choice.only_count);
	if (status == 0)
		status = read_names(call, OPTION_SKIP, wish.choice.skip, &wish.choice.skip_count);
	if (status == 0)
		status = (call->program ? command_drill_run : run_scenarios)(call, &wish.choice,
									     &mem, &report);
	if (status != 0)
		return status;
	if (call->program)
		report.command = name_command(call->program, &mem);
	return conclude(&report, &wish);
}

static int run(const struct command_call *given)
{
	struct command_call call = *given;
	int status;

	take_scenarios(&call);
	if (!call.options[OPTION_CONFIG] && (given->program || !call.operand_count))
		local_name_unused_file("");
	status = run_drill(&call);
	if (status == EXIT_USAGE && given->program && !call.program)
		command_message("to drill a command, give --config FILE before --");
	return status;
}

static int run_cases(const struct command_call *call)
{
	const struct drill_case *row;

	for (size_t i = 0; (row = drill_case_at(i)); i++)
		printf("%s%s\n  %s.\n  Why: %s.\n", i ? "\n" : "", row->name, row->what, row->why);
	return EXIT_DONE;
}

static const struct command command_cases = {
	.name = "drill cases",
	.summary = "lists the cases, what each proves and why it matters",
	.usage = "",
	.run = run_cases,
};

static const struct command *const drill_commands[] = {&command_cases, &command_drill_init, NULL};

static const struct command_section sections[] = {
	{"Options for a command",
	 "--strict --reset --check --task --timeout --yes --data --host --profile"},
	{"Options for a scenario", "--target --kill --start"},
	{0},
};

const struct command command_drill = {
	.name = "drill",
	.summary = "tests an agent or an API by injecting faults and counting effects",
	.usage = "--config FILE [OPTIONS] -- COMMAND | SCENARIO... [OPTIONS]",
	.text = "To test a command with its file:\n"
		"  counterfoil drill --strict --config counterfoil.yaml -- ./agent\n"
		"Two unprotected runs show which writes to expect. Each route then meets a\n"
		"timeout, a lost response, errors and restarts. A case ends as once, held, twice,\n"
		"missing, stuck, wrong or undone. Held means that a retry was not sent, because\n"
		"the write's outcome is unknown.\n\n"
		"To test an API with a scenario, which describes a write and how to count it:\n"
		"  counterfoil drill scenario.yaml\n\n"
		"Both make real writes, some of them twice, so use a test environment.\n\n"
		"Exit status: 0 every case passed or did not apply, 1 a case failed, 2 invalid\n"
		"scenario or configuration (nothing was sent), 3 a case could not be evaluated.\n",
	.options = options,
	.option_count = sizeof(options) / sizeof(options[0]),
	.sections = sections,
	.operands_max = DRILL_SCENARIOS_MAX,
	.takes_program = true,
	.commands = drill_commands,
	.run = run,
	.removed_options = VERSION_1_OPTIONS " --gate",
};

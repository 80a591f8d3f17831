/* counterfoil init: runs a command once, lists its writes, and writes a file that names them. */
#include "base/shell_word.h"
#include "cli/drill/init_choices.h"
#include "cli/drill/trial.h"
#include "cli/local_gateway.h"
#include "config/profiles.h"

#include <errno.h>
#include <libgen.h>
#include <sys/stat.h>
#include <unistd.h>

enum { OPTION_HOST, OPTION_PROFILE, OPTION_ONLY, OPTION_IDEMPOTENT, OPTION_READ, OPTION_OUTPUT };
enum { DRAFTS_MAX = 1000 };

static const struct command_option options[] = {
	{"--host", "NAME", "watch this host, on every port or as NAME:PORT", .is_list = true},
	{"--profile", "NAME",
	 "watch an API and use its profile; give a self-hosted\n"
	 "one as NAME=HOST",
	 .is_list = true},
	{"--only", "PATTERN",
	 "these writes must not repeat, as in\n"
	 "'POST /v1/payments by invoice_id'",
	 .is_list = true},
	{"--idempotent", "PATTERN", "repeating these writes is harmless", .is_list = true},
	{"--read", "PATTERN", "these requests change nothing", .is_list = true},
	{"--output", "FILE", "the file to write (default: counterfoil.yaml)", .alias = "--config"},
};

/* The run gets only the hosts, with the profile of each known one. False after a message. */
static bool read_options(const struct command_call *call, struct trial *trial,
			 struct init_choices *choices)
{
	static const enum marking markings[] = {[OPTION_ONLY] = MARKED_NAMED,
						[OPTION_IDEMPOTENT] = MARKED_IDEMPOTENT,
						[OPTION_READ] = MARKED_READ};
	const struct run_shared *run;
	struct trial given = {0};

	for (size_t i = 0; i < call->value_count; i++)
		trial_add_option(&given, options[call->values[i].option].name,
				 call->values[i].value);
	run = trial_check(&given, call);
	if (!run)
		return false;
	for (size_t i = 0; i < call->value_count; i++) {
		struct init_answer *answer = &choices->answers[choices->answer_count];

		answer->marking = markings[call->values[i].option];
		choices->answer_count +=
			answer->marking && !named_pattern_read(str_from(call->values[i].value),
							       choices->mem, &answer->named);
	}
	for (size_t i = 0; i < run->target_count; i++) {
		struct profile known = {.name = str_from(run->targets[i].profile)};
		bool has_profile = known.name.len ||
				   profile_for_host(str_from(run->targets[i].host.name), &known);
		char host[HOST_TEXT_SIZE];

		host_write(&run->targets[i].host, 0, host);
		if (has_profile)
			trial_add_option(
				trial, "--profile",
				arena_printf(choices->mem, "%.*s=%s", STR_ARG(known.name), host)
					.at);
		else
			trial_add_option(trial, "--host",
					 arena_str(choices->mem, str_from(host)).at);
	}
	trial_add_option(trial, "--observe", NULL);
	return true;
}

static void print_lines(struct str lines)
{
	struct str line;

	while (lines.len && str_split(&lines, '\n', &line))
		command_message("%.*s", STR_ARG(line));
}

/* A file that fails its check is written all the same, because another run would write again. */
static int save(const char *file, const struct buf *text)
{
	FILE *out = fopen(file, "wxe");
	bool is_written = out && fwrite(text->at, 1, text->len, out) == text->len;
	struct settings *settings = NULL;
	struct settings_report report;
	int r;

	if ((out && fclose(out) != 0) || !is_written) {
		command_message("cannot write %s: %s", file, strerror(errno));
		if (out)
			unlink(file);
		return EXIT_NOT_SO;
	}
	settings_report_init(&report);
	r = settings_parse(buf_str(text), file, &(struct settings_override){.is_background = true},
			   &settings, &report);
	settings_report_print(&report, stderr);
	settings_report_fini(&report);
	settings_free(settings);
	if (r != 0)
		command_message("wrote %s; correct the lines above before you use it", file);
	return r == 0 ? EXIT_DONE : EXIT_NOT_SO;
}

/* Spares the user another run. Under the file's own name, a draft would look like protection. */
static int save_draft(const char *file, const struct buf *text)
{
	char draft[2 * PATH_MAX];
	struct stat unused;

	snprintf(draft, sizeof(draft), "%s.draft", file);
	for (int i = 2; i <= DRAFTS_MAX && lstat(draft, &unused) == 0; i++)
		snprintf(draft, sizeof(draft), "%s.draft%d", file, i);
	if (save(draft, text) == EXIT_DONE)
		command_message("wrote only a draft, %s. Correct its actions and rename it to %s; "
				"running init again would repeat these writes",
				draft, file);
	return EXIT_NOT_SO;
}

static void print_next_steps(const char *file, const char *folder, struct arena *mem)
{
	const char *earlier = local_user_directory();
	const char *own = arena_printf(mem, "%s/counterfoil-data", folder).at;
	struct stat one, two;

	printf("\nWrote %s. The gateway does not remember the writes of this run.\n",
	       SHELL_WORD(file));
	if (earlier && access(arena_printf(mem, "%s/counterfoil.db", earlier).at, F_OK) == 0 &&
	    (stat(earlier, &one) != 0 || stat(own, &two) != 0 || one.st_ino != two.st_ino ||
	     one.st_dev != two.st_dev))
		printf("The file keeps its records in %s, so the writes of your earlier runs can "
		       "be made again.\n"
		       "To keep using their records, add --data %s to each run.\n",
		       SHELL_WORD(own), SHELL_WORD(earlier));
	printf("Next, in a test environment:\n  counterfoil drill --config %s -- COMMAND\n",
	       SHELL_WORD(file));
}

static int discover(const struct command_call *call, const char *file, struct trace *trace,
		    struct arena *mem)
{
	struct trial trial = {.command = call->program, .kind = TRIAL_DISCOVERY};
	struct init_choices choices = {.trace = trace, .mem = mem};
	bool is_complete;
	struct buf text;
	int status;

	if (!read_options(call, &trial, &choices))
		return EXIT_USAGE;
	trace->lists_reads = true;
	trial_run(&trial, trace);
	print_lines(trace->failure);
	print_lines(trace->gaps);
	print_lines(trace->uncovered);
	if (trace->status)
		command_message("the command %s, so it may have other writes too",
				trace->ending.at);
	if (trace->failure.len || !init_choices_list(&choices) || trace->status) {
		command_message("no file was written");
		return EXIT_NOT_SO;
	}
	is_complete = init_choices_complete(&choices, isatty(STDIN_FILENO));
	buf_init(&text, SETTINGS_FILE_MAX);
	init_file_write(&choices.all, mem, &text);
	status = is_complete ? save(file, &text) : save_draft(file, &text);
	buf_fini(&text);
	return status;
}

static int run(const struct command_call *call)
{
	const char *file = call->options[OPTION_OUTPUT] ? call->options[OPTION_OUTPUT]
							: "counterfoil.yaml",
		   *folder;
	int status = EXIT_NOT_SO;
	struct trace *trace;
	char path[PATH_MAX];
	struct stat unused;
	struct arena mem;

	if (!call->program || !call->program[0])
		return command_misused(call->command, "give the command to run after --");
	if (!call->options[OPTION_HOST] && !call->options[OPTION_PROFILE])
		return command_misused(call->command,
				       "give --host for each host that the command writes to; "
				       "`counterfoil run -- COMMAND` lists them");
	if (lstat(file, &unused) == 0)
		return command_misused(
			call->command,
			"%s already exists; move it, or name another file with --output", file);
	snprintf(path, sizeof(path), "%s", file);
	folder = dirname(path);
	if (errno != ENOENT || access(folder, W_OK) != 0)
		return command_misused(call->command,
				       "cannot write %s: %s; name another file with --output", file,
				       strerror(errno));
	arena_init(&mem, TRACE_PARSE_MEMORY);
	trace = trace_new();
	if (trace)
		status = discover(call, file, trace, &mem);
	else
		command_message("out of memory");
	if (status == EXIT_DONE)
		print_next_steps(file, folder, &mem);
	trace_free(trace);
	arena_fini(&mem);
	return status;
}

const struct command command_init = {
	.name = "init",
	.summary = "runs a command once, and writes a file that names its writes",
	.usage = "--host NAME... [OPTIONS] -- COMMAND [ARGUMENTS]",
	.text = "Runs the command without protection, so its writes are real, and lists them by\n"
		"route, operation or tool. On a terminal, it asks which must not repeat, which\n"
		"fields identify each, and which are harmless. --only, --idempotent and --read\n"
		"answer in advance, with the patterns of run. The file has no credential and no\n"
		"value of a field. An existing file is never overwritten. Test the result with\n"
		"counterfoil drill.\n"
		"Exit status: 0 the file was written, 1 the command failed or does not fit the\n"
		"answers, 2 invalid options (the command was not run).\n",
	.options = options,
	.option_count = sizeof(options) / sizeof(options[0]),
	.takes_program = true,
	.run = run,
};

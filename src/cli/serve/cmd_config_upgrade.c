/* counterfoil config upgrade: prints the version 2 form of a file, and what it changes. */
#include "cli/command.h"

#include "config/upgrade/upgrade.h"

static void print_list(const char *heading, const struct buf *lines)
{
	struct str rest = buf_str(lines), line;

	if (rest.len)
		fprintf(stderr, "%s\n", heading);
	while (rest.len && str_split(&rest, '\n', &line))
		fprintf(stderr, "  - %.*s\n", STR_ARG(line));
}

static int print_upgrade(struct str text, struct config_upgrade *upgrade,
			 struct settings_report *report)
{
	int r;

	if (!text.len) {
		command_message("%s is empty; name a configuration, and redirect the output to "
				"another file",
				upgrade->name);
		return EXIT_USAGE;
	}
	r = config_upgrade(text, upgrade, report);
	if (r == SETTINGS_WRONG) {
		settings_report_print(report, stderr);
		return EXIT_USAGE;
	}
	if (r < 0) {
		command_message("there is not enough memory to upgrade %s", upgrade->name);
		return EXIT_NOT_SO;
	}
	if (fwrite(upgrade->text.at, 1, upgrade->text.len, stdout) != upgrade->text.len ||
	    fflush(stdout) != 0) {
		command_message("cannot write to standard output");
		return EXIT_NOT_SO;
	}
	if (!upgrade->changes.len)
		command_message("%s is already a version 2 file", upgrade->name);
	print_list("What changes in version 2:", &upgrade->changes);
	print_list("Writes that need a key, because version 2 does not guess one:",
		   &upgrade->questions);
	if (r == 0)
		return EXIT_DONE;
	fputs("Correct this before you use the result:\n", stderr);
	settings_report_print(report, stderr);
	return EXIT_NOT_SO;
}

static int run(const struct command_call *call)
{
	struct config_upgrade upgrade = {.name = call->operands[0], .may_read_profiles = true};
	struct buf text, *buffers[] = {&text, &upgrade.text, &upgrade.changes, &upgrade.questions};
	struct settings_report report;
	int status = EXIT_USAGE;

	settings_report_init(&report);
	for (size_t i = 0; i < sizeof(buffers) / sizeof(buffers[0]); i++)
		buf_init(buffers[i], (size_t)2 * SETTINGS_FILE_MAX);
	if (command_read_file(upgrade.name, &text))
		status = print_upgrade(buf_str(&text), &upgrade, &report);
	for (size_t i = 0; i < sizeof(buffers) / sizeof(buffers[0]); i++)
		buf_fini(buffers[i]);
	settings_report_fini(&report);
	return status;
}

const struct command command_config_upgrade = {
	.name = "config upgrade",
	.summary = "prints the version 2 form of a configuration",
	.usage = "FILE",
	.text = "Keeps the comments, variables and business keys of FILE, and does not change it.\n"
		"Lists on stderr what changes, and the writes that need a business key.\n"
		"The variables that FILE uses must be set. Exits 1 if the result needs a\n"
		"correction, and 2 if FILE has an error that must be corrected first.\n",
	.operands_min = 1,
	.operands_max = 1,
	.run = run,
};

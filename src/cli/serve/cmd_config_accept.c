/*
 * counterfoil config accept: lets a file load although it frees business keys.
 *
 * It leaves a file for the next load, so it needs neither a running gateway nor the store's lock.
 */
#include "base/file_owner.h"
#include "base/shell_word.h"
#include "cli/command.h"
#include "cli/local_gateway.h"
#include "config/store_variables.h"
#include "gate/server/changes/changes.h"
#include "json/json.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

enum { OPTION_DATA, OPTION_CONFIG, OPTION_WHY };
enum { WHY_MAX = 500 };

static const struct command_option options[] = {
	{"--data", "DIR", "data directory of the gateway that refused the file"},
	{"--config", "FILE", "the refused file, instead of --data"},
	{"--why", "TEXT", "reason, for the audit log"},
};

/* The gateway may be another user than the administrator, and must be able to read it. */
static bool write_acceptance(const char *path, const char *why)
{
	int fd = file_owner_open(AT_FDCWD, path,
				 O_WRONLY | O_CREAT | O_TRUNC | O_NOFOLLOW | O_CLOEXEC, 0600);
	bool is_written = fd >= 0 && dprintf(fd, "uid:%ld\n%s", (long)getuid(), why) > 0 &&
			  fchmod(fd, 0644) == 0;

	return fd >= 0 && close(fd) == 0 && is_written;
}

static int run(const struct command_call *call)
{
	const char *data = call->options[OPTION_DATA];
	const char *why = call->options[OPTION_WHY] ? call->options[OPTION_WHY] : "";
	struct str code = str_from(call->operand_count == 1 ? call->operands[0] : "");
	const char *file = call->options[OPTION_CONFIG];
	char path[PATH_MAX], own[PATH_MAX];

	/* The job that was refused had another machine, and perhaps another home directory. */
	if (!data && file && realpath(file, path) && found_file_data(path, own) &&
	    !strstr(own, "${"))
		data = own;
	if (code.len != CHANGES_CODE_DIGITS || str_span(code, "0123456789abcdef") != code.len ||
	    !data)
		return command_misused(call->command, "give the code from the message that refused "
						      "the file, and --data or that file");
	if (strlen(why) > WHY_MAX || !json_is_utf8(str_from(why)))
		return command_misused(call->command, "--why takes at most %d bytes of UTF-8",
				       WHY_MAX);
	if (store_variables() && local_make_directory(data) != EXIT_DONE)
		return EXIT_NOT_SO;
	errno = ENAMETOOLONG;
	if (snprintf(path, sizeof(path), "%s/" CHANGES_ACCEPTED_PREFIX "%s", data, code.at) >=
		    (int)sizeof(path) ||
	    !write_acceptance(path, why))
		return command_failed(
			"cannot write to %s: %s; run this on the gateway's host, as its user", data,
			strerror(errno));
	if (store_variables())
		printf("Other machines see this acceptance once this one has loaded the file:\n"
		       "  counterfoil run --config %s -- true\n",
		       file ? SHELL_WORD(file) : "FILE");
	else
		puts("Start or reload with the file again. That load records this acceptance in "
		     "the audit log.");
	return EXIT_DONE;
}

const struct command command_config_accept = {
	.name = "config accept",
	.summary = "lets a file load although it frees business keys",
	.usage = "CODE --data DIR [--why TEXT]",
	.text = "A gateway refuses a file under which earlier writes could be sent again, and "
		"prints\n"
		"this command. It applies once, to that change only, and needs no running "
		"gateway.\n",
	.options = options,
	.option_count = sizeof(options) / sizeof(options[0]),
	.operands_max = 1,
	.run = run,
};

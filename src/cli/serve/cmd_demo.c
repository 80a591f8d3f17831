/* counterfoil demo: runs demo.sh, which is embedded so that the one downloaded file is enough. */
#include "cli/command.h"

#include <errno.h>
#include <limits.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

static const char *const script[] = {
#include "cli/serve/demo_text.h"
};

static int run(const struct command_call *call)
{
	char program[PATH_MAX];

	if (realpath("/proc/self/exe", program))
		execl("/bin/sh", "sh", "-c", script[0], "counterfoil", program, (char *)NULL);
	command_message("the demo needs /proc and /bin/sh: %s", strerror(errno));
	return EXIT_NOT_SO;
}

const struct command command_demo = {
	.name = "demo",
	.summary = "shows a duplicate payment, first without and then with the gateway",
	.usage = "",
	.text = "Starts a sandbox API whose first response is late, and sends it one payment\n"
		"with curl --retry: directly, and then under counterfoil run. It needs curl,\n"
		"uses no account or network, and leaves nothing behind.\n",
	.run = run,
};

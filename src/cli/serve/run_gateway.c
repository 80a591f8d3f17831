/* Checks the options, takes the API key, and asks the gateway for its hosts and CA. */
#include "cli/serve/run_gateway.h"

#include "auth/key.h"
#include "core/rules/task_marker.h"
#include "proxy/process/enclosing.h"

#include <sodium.h>
#include <stdlib.h>
#include <sys/prctl.h>
#include <unistd.h>

static int check_options(const struct supervision *run, const struct command_call *call)
{
	const struct command *command = call->command;

	for (size_t i = 0; i < command->option_count; i++) {
		const char *name = command->options[i].name;
		const char *advice = "its operator sets hosts and rules in the gateway's file";

		if (strcmp(name, "--data") == 0)
			advice = "the gateway keeps the records";
		if (strcmp(name, "--exact") == 0)
			advice = "the gateway's tasks are always exact";
		if (call->options[i] && strcmp(name, "--gateway") != 0 &&
		    strcmp(name, "--task") != 0)
			return command_misused(command,
					       "%s cannot be used with --gateway; remove it: %s",
					       name, advice);
	}
	if (run->secret.is_set)
		return command_misused(command, TASK_SECRET_VARIABLE
				       " cannot be used with --gateway; unset it: the gateway "
				       "remembers a task for all machines");
	return EXIT_DONE;
}

/* Removes every variable that holds it, also from /proc/PID/environ. */
static bool take_key(char out[KEY_TEXT + 1])
{
	struct str key = str_from(getenv("COUNTERFOIL_KEY"));
	char **kept = environ;

	key.len -= str_ends_with(key, STR("\n")); /* as in a secret that was made from a file */
	if (!key_is_whole(key))
		return false;
	prctl(PR_SET_DUMPABLE, 0);
	snprintf(out, KEY_TEXT + 1, "%.*s", STR_ARG(key));
	for (char **variable = environ; *variable; variable++) {
		if (strstr(*variable, out))
			sodium_memzero(*variable, strlen(*variable));
		else
			*kept++ = *variable;
	}
	*kept = NULL;
	return true;
}

static int fetch_setup(struct remote *remote, struct run_shared *shared)
{
	char why[REMOTE_WHY_SIZE] = "out of memory";
	const char *wrong = why;
	struct buf body;

	buf_init(&body, REMOTE_BODY_MAX);
	if (curl_global_init(CURL_GLOBAL_DEFAULT) == CURLE_OK &&
	    remote_call(remote, "GET", "/.counterfoil/run", &body, why))
		wrong = remote_read_setup(buf_str(&body), remote, shared);
	buf_fini(&body);
	if (wrong)
		command_message("cannot use the gateway at %s: %s", remote->url, wrong);
	return wrong ? EXIT_NOT_SO : EXIT_DONE;
}

int run_gateway_prepare(struct supervision *run, const struct command_call *call)
{
	struct remote *remote = &run->remote;
	struct link *link = &run->link;
	char key[KEY_TEXT + 1];
	int status = check_options(run, call);

	if (status != EXIT_DONE)
		return status;
	if (!remote_set_url(remote, str_from(command_value(call, "--gateway"))))
		return command_misused(
			call->command,
			"--gateway takes http://HOST:PORT or https://HOST:PORT, without "
			"a path or credentials");
	if (!take_key(key))
		return command_misused(
			call->command,
			"--gateway needs an agent's API key in COUNTERFOIL_KEY; the "
			"gateway's operator can make one with `counterfoil key create`");
	status = supervision_read(run, call);
	if (status != EXIT_DONE)
		return status;
	run->listener.remote = remote;
	remote->roots_path = link->roots_path;
	remote_identify(remote, link->shared, link->attach.hello.task.id, key);
	status = fetch_setup(remote, link->shared);
	if (status == EXIT_DONE && remote->task[0])
		status =
			run_task_name(call->command, remote->task, link->shared->id, &link->attach);
	return status;
}

int run_gateway_refuse_local(const char *what, const char *advice)
{
	if (!enclosing_is_remote())
		return EXIT_DONE;
	command_message(
		"%s cannot start under `counterfoil run --gateway`, because its writes could "
		"bypass that gateway; %s",
		what, advice);
	return EXIT_USAGE;
}

/*
 * counterfoil sandbox: the practice API.
 */
#include "cli/command.h"
#include "sandbox/sandbox.h"

enum { OPTION_LISTEN };

static const struct command_option options[] = {
	{"--listen", "ADDRESS", "listen address (default 127.0.0.1:9000; port 0: any free port)"},
};

static int run(const struct command_call *call)
{
	struct str listen = STR("127.0.0.1:9000");
	struct sockaddr_storage address;
	const char *why;

	if (call->options[OPTION_LISTEN])
		listen = str_from(call->options[OPTION_LISTEN]);
	if (!address_parse(listen, &address))
		return command_misused(
			call->command,
			"invalid address \"%.*s\": use the form 127.0.0.1:9000 or [::1]:9000",
			STR_ARG(listen));
	if (sandbox_main(&address, &why) == 0)
		return EXIT_DONE;
	command_message(
		"the sandbox cannot serve on %.*s: %s; stop an earlier sandbox, or pass --listen",
		STR_ARG(listen), why);
	return EXIT_NOT_SO;
}

const struct command command_sandbox = {
	.name = "sandbox",
	.summary = "runs a sandbox API for trying out the gateway",
	.usage = "[--listen ADDRESS]",
	.text = "Serves tickets, payments, payment_intents, refunds, deployments, rollbacks and\n"
		"orders under /v1, and webhooks at /hooks/NAME. It does not deduplicate writes.\n"
		"GET /effects counts the effects; DELETE /effects resets all data.\n\n"
		"Inject faults with PUT /faults or a Sandbox-Fault header on a write: drop, "
		"reset,\n"
		"half, hang, hang;work, decline, delay=MS, hide=MS, twice, status=N,\n"
		"status=N;work. See counterfoil(1).\n",
	.options = options,
	.option_count = sizeof(options) / sizeof(options[0]),
	.run = run,
};

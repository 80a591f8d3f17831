/*
 * The temporary gateway of a drill run: a background gateway with a tap, and with settings that
 * reach neither the user's store nor anyone whom the user's gateway informs.
 */
#include "base/err.h"
#include "cli/drill/drill_run.h"
#include "cli/serve/cmd_serve.h"
#include "config/mcp.h"
#include "drill/command/tap.h"
#include "gate/caller/keys.h"
#include "gate/credential/credential.h"

#include <errno.h>
#include <fcntl.h>
#include <libgen.h>
#include <stdlib.h>
#include <sys/prctl.h>
#include <unistd.h>

struct drill_run_gateway {
	const struct drill_run *drill;
	struct trace *trace;
	struct drill_tap tap;
};

/* A file is drilled before it is deployed, and so before its accounts exist. */
static void allow_all_accounts(struct settings *settings)
{
	for (size_t i = 0; i < settings->upstream_count + settings->mcp.server_count; i++)
		settings->upstreams[i].accounts.is_restricted = false;
	for (size_t i = 0; i < settings->mcp.server_count; i++)
		settings->mcp.servers[i].accounts.is_restricted = false;
}

static void isolate(struct settings *settings)
{
	settings->store = SETTINGS_STORE_SQLITE;
	settings->store_url = settings->audit.key_directory = settings->audit.origin = STR("");
	settings->master_key = (struct vault_master){0};
	settings->audit.anchors.count = settings->audit.witnesses.count = 0;
	settings->notify.url.text = settings->console.url.text = STR("");
	settings->notify.events = 0;
	settings->mcp.idle_ms = SETTINGS_FOREVER_MS;
	for (size_t i = 0; i < settings->upstream_count; i++)
		settings->upstreams[i].pause = false; /* injected faults are no outage */
	if (!getenv("COUNTERFOIL_KEY"))
		allow_all_accounts(settings);
}

static void isolate_without_keys(struct settings *settings)
{
	isolate(settings);
	for (size_t i = 0; i < settings->action_count; i++) {
		settings->actions[i].unique.count = 0;
		settings->actions[i].unique.is_per_task = false;
		settings->actions[i].unique.is_per_content = false;
		settings->actions[i].unique.has_hold = false;
		settings->actions[i].without_key = NULL;
		settings->actions[i].finish_ms = 0;
		settings->actions[i].contract = CONTRACT_IDEMPOTENCY_KEY;
		settings->actions[i].lookup.get = STR("");
	}
}

/* Only in the flow does a write keep its profile's action, which init reports. */
static void only_record(struct settings *settings)
{
	isolate_without_keys(settings);
	for (size_t i = 0; i < settings->action_count; i++)
		settings->actions[i].is_key_optional = false;
	settings->undeclared = SETTINGS_UNDECLARED_RECORD;
}

static int add_credentials(struct gate *gate, const struct stored_credentials *credentials,
			   char *why, size_t why_size)
{
	for (size_t i = 0; i < credentials->count; i++) {
		struct store_command keep = {.kind = STORE_KEEP,
					     .mem = credentials->mem,
					     .keep.document = credentials->documents[i]};

		gate_ask_now(gate->store, &keep);
		if (keep.result != 0)
			return FAIL_STORE;
	}
	return credentials_load(gate->store, gate->secrets) == 0 ? keys_load(gate, why, why_size)
								 : FAIL_STORE;
}

static int prepare(void *owner, struct gate *gate, char *why, size_t why_size)
{
	struct drill_run_gateway *own = owner;

	snprintf(why, why_size, "it lacks memory or disk space");
	if (!drill_tap_install(&own->tap, gate, own->trace))
		return FAIL_MEMORY;
	own->tap.supplies_keys = own->drill->kind != DRILL_RUN_CASE;
	return own->drill->credentials
		       ? add_credentials(gate, own->drill->credentials, why, why_size)
		       : 0;
}

static int serve(const struct drill_run *drill, const char *data, struct trace *trace)
{
	static void (*const adjust[])(struct settings *) = {[DRILL_RUN_DISCOVERY] = only_record,
							    [DRILL_RUN_BASELINE] =
								    isolate_without_keys,
							    [DRILL_RUN_CASE] = isolate};
	const struct settings_override overrides = {.admin = "127.0.0.1:0",
						    .data = data,
						    .is_background = true,
						    .adjust = adjust[drill->kind]};
	struct drill_run_gateway own = {drill, trace};
	char path[PATH_MAX];
	sigset_t none;

	setpgid(0, 0);
	prctl(PR_SET_PDEATHSIG, SIGKILL);
	sigemptyset(&none);
	sigprocmask(SIG_SETMASK, &none, NULL);
	unsetenv("COUNTERFOIL_KEY");
	snprintf(path, sizeof(path), "%s", drill->file ? drill->file : "/");
	if (chdir(data) != 0 || !freopen("/dev/null", "w", stderr))
		return EXIT_NOT_SO;
	return chdir(dirname(path)) == 0 ? serve_gateway(drill->file, &overrides, prepare, &own)
					 : EXIT_NOT_SO;
}

/* The gateway closes its standard output when it is ready, or writes there why it is not. */
pid_t drill_run_start_gateway(const struct drill_run *drill, const char *data, struct trace *trace)
{
	char why[512] = "the temporary gateway did not start: ";
	size_t len = strlen(why);
	int report[2];
	pid_t pid = pipe2(report, O_CLOEXEC) == 0 ? fork() : -1;

	if (pid == 0) {
		dup2(report[1], STDOUT_FILENO);
		close(report[1]);
		printf(" (status %d)", serve(drill, data, trace));
		_exit(fflush(stdout) != 0);
	}
	if (pid < 0) {
		snprintf(why + len, sizeof(why) - len, "%s", strerror(errno));
	} else {
		close(report[1]);
		if (!attach_await(report[0], ATTACH_MS) ||
		    read(report[0], why + len, sizeof(why) - len - 1) != 0)
			pid = -1;
		close(report[0]);
	}
	if (pid < 0)
		trace->failure = trace_copy(trace, str_from(why));
	return pid < 0 ? 0 : pid;
}

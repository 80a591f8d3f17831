/*
 * Runs a command under `counterfoil run`, with a temporary gateway and store of its own.
 *
 * Call these from a process with one thread. SIGINT, SIGTERM and SIGHUP end that process, after
 * everything that was started has ended and the store is deleted.
 */
#ifndef CLI_DRILL_DRILL_RUN_H
#define CLI_DRILL_DRILL_RUN_H

#include "cli/command.h"
#include "drill/command/trace.h"
#include "proxy/protocol.h"
#include "store/migrate/credentials.h"

enum { DRILL_RUN_OPTIONS_MAX = 2 * (COMMAND_VALUES_MAX + COMMAND_OPTIONS_MAX + RUN_TARGETS_MAX) };

struct drill_run {
	const char *options[DRILL_RUN_OPTIONS_MAX]; /* of `run`; a NULL ends them */
	size_t option_count;
	char *const *command;
	const char *file; /* the configuration's absolute path; or NULL */
	const struct stored_credentials *credentials; /* or NULL */
	enum {
		DRILL_RUN_DISCOVERY, /* writes are only recorded; the command has the terminal */
		DRILL_RUN_BASELINE,  /* without business keys and lookups */
		DRILL_RUN_CASE,	     /* a command that fails or is killed is started once more */
	} kind;
	int64_t timeout_ms; /* of each start; 0: none */
	struct str step;    /* what the progress line says; or empty */
};

void drill_run_add_option(struct drill_run *drill, const char *name, const char *value);

/* Checks the options as `run` does, and returns the hosts that they name. NULL after a message. */
const struct run_shared *drill_run_check(const struct drill_run *drill,
					 const struct command_call *given);

/* Fills the trace, or sets its `failure`. */
void drill_run_execute(const struct drill_run *drill, struct trace *trace);

/* Runs `sh -c`. Returns nothing, or how it failed, such as "exits with status 1". */
struct str drill_run_shell(const char *command, int64_t timeout_ms, struct arena *mem);

/* drill_run_gateway.c: forks the gateway and waits until it is ready. 0 after a trace->failure. */
pid_t drill_run_start_gateway(const struct drill_run *drill, const char *data, struct trace *trace);

#endif

/* The steps of `counterfoil run`, which `counterfoil mcp` also takes for its server. */
#ifndef CLI_SERVE_CMD_RUN_H
#define CLI_SERVE_CMD_RUN_H

#include "cli/command.h"
#include "cli/serve/container.h"
#include "cli/serve/live_report.h"
#include "cli/serve/run_task.h"
#include "proxy/process/monitor.h"
#include "proxy/process/wrappers.h"

/* The listener's threads use it until the process exits. */
struct supervision {
	struct link link;
	struct remote remote; /* with --gateway */
	struct proxy_listener listener;
	struct environment environment;
	struct monitor monitor;
	struct run_wrappers wrappers;
	struct live_report live;
	struct container container;
	struct task_offer task_offer;
	const char *shown_data; /* the --data that the report's commands need; or NULL */
};

/* In this order. A result is an exit status, and any error has been printed. */

/* Reads a call with the options of `run`. */
[[nodiscard]] int supervision_read(struct supervision *run, const struct command_call *call);

/* Complete link.attach first, with mcp_config_prepare(). */
[[nodiscard]] int supervision_attach(struct supervision *run);

/* After a fork, in the process that will not serve the listener. The other one goes on below. */
void supervision_leave(struct supervision *run);

/* `pid` exits with the command. */
[[nodiscard]] int supervision_build_environment(struct supervision *run, pid_t pid);

/* Once the command has started. Starts the threads. */
[[nodiscard]] int supervision_start(struct supervision *run);

/* Once the command has exited. Prints the summary. */
void supervision_report(struct supervision *run);

/* Deletes the run's files. Call it after a failure to build or start too. */
void supervision_end(struct supervision *run);

#endif

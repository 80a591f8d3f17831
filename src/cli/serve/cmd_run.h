/* The steps of `counterfoil run`, which `counterfoil mcp` also takes for its server. */
#ifndef CLI_SERVE_CMD_RUN_H
#define CLI_SERVE_CMD_RUN_H

#include "cli/command.h"
#include "proxy/process/environment.h"

/* The listener's threads use it until the process exits. */
struct supervision {
	struct link link;
	struct proxy_listener listener;
	struct environment environment;
	size_t suggested_count; /* of the first targets, which may get a profile suggested */
	bool shows_data;	/* the commands that the summary suggests need --data */
};

/* In this order. The first three return an exit status, after printing any error. */

/* Reads a call with the options of `run`. */
int supervision_read(struct supervision *run, const struct command_call *call);

/* Complete link.attach first, with mcp_config_prepare(). */
int supervision_attach(struct supervision *run);

/* In the process that will serve the listener. After a failure, call environment_fini(). */
int supervision_build_environment(struct supervision *run);

/* Once the command has exited. Deletes the run's files and prints its summary. */
void supervision_end(struct supervision *run);

#endif

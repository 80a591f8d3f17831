/*
 * The run that carries a wrapped server's HTTP traffic. `--profile` and `--host` ask for one, and
 * so does a server command that starts with `counterfoil run`. Either way the server's supervisor
 * serves it, on the wrapper's gateway. Stored calls name the server by the whole command.
 */
#ifndef CLI_MCP_SERVER_PROXY_H
#define CLI_MCP_SERVER_PROXY_H

#include "cli/serve/cmd_run.h"
#include "mcp/process/wrapper.h"

struct server_proxy {
	char *const *command;	   /* the server's own */
	const char *data, *config; /* for both layers; or NULL */
	bool is_wanted;

	struct command_call call; /* of `run` */
	struct supervision run;
	struct mcp_companion companion;
};

/* Reads a call of `mcp --wrap`. EXIT_DONE, or EXIT_USAGE after a message. */
[[nodiscard]] int server_proxy_read(struct server_proxy *proxy, const struct command_call *call);

/* Adds the server's `profile` setting, which must outlive `proxy`. Returns an exit status. */
[[nodiscard]] int server_proxy_add_profile(struct server_proxy *proxy, const char *profile);

/*
 * Takes back the variables of an enclosing run that the host did not pass on. Sets *out_has_joined
 * unless it lacks that run's API key. EXIT_USAGE after a message: it also has no file of its own.
 */
[[nodiscard]] int server_proxy_join_run(const struct server_proxy *proxy, bool *out_has_joined);

/*
 * Attaches the run with the wrapper's prepared settings, and fills `companion`. Returns an exit
 * status, after printing any error.
 */
[[nodiscard]] int server_proxy_attach(struct server_proxy *proxy, struct attach_client *wrapper);

#endif

/*
 * Tells a wrapped MCP server's traffic from the rest of a run's, however `run` and `mcp` are
 * nested.
 *
 * A server's ID is the inode of its input pipe. Its processes get each run's secret as SECRET.ID,
 * so the listener knows their connections. The wrapper creates a file for the server in the data
 * directory. It starts with one byte for each flag, which is 1 if it is set. A line "RULES PIPE"
 * follows for each run that names the server's connections (see proxy/process/hooks.h).
 */
#ifndef PROXY_SERVER_LINK_H
#define PROXY_SERVER_LINK_H

#include "base/arena.h"
#include "base/str.h"

/* Offsets in the file. The hooks know them too. */
enum server_flag {
	SERVER_SENT_ELSEWHERE, /* set before bytes go to another host; the gateway clears it */
	SERVER_UNOBSERVABLE,   /* from now on, it may send bytes without setting the other flag */
	SERVER_FLAGS,
};

/* `input_fd` is either end of the server's input pipe. 0 if it is no pipe. */
uint64_t server_link_id(int input_fd);

/* In the wrapper and in a run */

/* Without the file, the server is not linked, and its calls are treated like any other's. */
void server_link_create(const char *data, uint64_t id);

/*
 * Adds the ID to the secrets in `variables`, if the server has a file. Only the innermost runs that
 * use `data` are changed. New strings live in `mem`.
 */
void server_link_environment(char **variables, const char *data, uint64_t id, struct arena *mem);

/* In a run and in the gateway */

/* `data` is canonical. -1: see errno. */
int server_link_open(const char *data, uint64_t id);

/* `fd` may be -1. */
void server_link_set(int fd, enum server_flag flag);

/* In the gateway */

/* Whether anything may have gone to another host since the last call. */
bool server_link_take_elsewhere(int fd);

/* `fd` may be -1. */
bool server_link_has_run(int fd);

/* A digest of what its runs intercept. 0: it has none, one has ended, or it is unobservable. */
int64_t server_link_rules(int fd);

void server_link_delete(const char *data, uint64_t id);

/* Deletes the files that a killed gateway has left. */
void server_link_delete_all(const char *data);

#endif

/*
 * A wrapped server that posts one comment under Gitea's profile, and a host that repeats the call.
 *
 * The script has one client of kind `mcp`, and one step: `comment`, or `command`, which can carry
 * no marker. Each attempt is a call. With `tools`, the tool has an action with `hold`.
 * The server replies after `hesitate`. The host cancels at `timeout`, or with `disconnect` goes;
 * 2: the server crashes instead. Without `tools`, `cancel` crosses the result.
 *
 * A client of kind `run` stands for `queue` jobs, which start `pause` apart and post that comment
 * themselves. They take the attempts in turn. With `new_run`, a timeout restarts the job.
 */
#ifndef SIMULATION_SERVER_H
#define SIMULATION_SERVER_H

#include "../world.h"

const struct endpoint *server_route_named(struct str name); /* or NULL */
bool script_is_server(const struct script *script);
void server_generate(uint64_t seed, struct script *out);
void server_start(void);

#endif

/*
 * A wrapped server that makes one write under a profile, and a host that repeats the call.
 *
 * The script has one client of kind `mcp`, and one step. On Gitea it is `comment`, `review`,
 * whose probe proves no absence, or `command`, which can carry no marker. On Resend it is `email`,
 * or `keyed_email`, which has a new idempotency key in each call.
 * Each attempt is a call. With `tools`, the tool has an action with `hold`.
 * The server replies after `hesitate`. The host cancels at `timeout`, or with `disconnect` goes;
 * 2: the server crashes instead. Without `tools`, `cancel` crosses the result.
 *
 * A client of kind `run` stands for `queue` jobs, which start `pause` apart and post a comment
 * themselves. They take the attempts in turn. With `new_run`, a timeout restarts the job.
 */
#ifndef SIMULATION_SERVER_H
#define SIMULATION_SERVER_H

#include "../world.h"

const struct endpoint *server_route_named(struct str name); /* or NULL */
bool script_is_server(const struct script *script);
const char *server_profile(void);
void server_generate(uint64_t seed, struct script *out);
void server_start(void);

#endif

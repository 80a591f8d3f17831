/*
 * A wrapped server that posts one comment under Gitea's profile, and a host that repeats the call.
 *
 * The script has one client of kind `mcp`, and one step: `comment`, or `command`, which can carry
 * no marker. Each attempt is a call. With `tools`, the tool has an action with `hold`.
 */
#ifndef SIMULATION_SERVER_H
#define SIMULATION_SERVER_H

#include "../world.h"

const struct endpoint *server_route_named(struct str name); /* or NULL */
bool script_is_server(const struct script *script);
void server_generate(uint64_t seed, struct script *out);
void server_start(void);

#endif

/*
 * Gateways of protocol 1 and before: release 0.3.0 and earlier. They cannot be asked to stop, and
 * read one configuration with their own environment. `directory` is the data directory.
 */
#ifndef ATTACH_RELEASE_1_H
#define ATTACH_RELEASE_1_H

#include "attach/client.h"

/* By gate.json, which every release writes. False for `counterfoil serve`. */
bool release_1_is_background(int directory);

/* With the turn, for a background gateway. True: nothing was using it, and it is stopping. */
bool release_1_stop_if_idle(int directory);

/* With the turn: undoes what a command did that died in release_1_stop_if_idle(). */
void release_1_restore_socket(int directory);

/* Whether its configuration is what the command would get. Otherwise `why` has a verb phrase. */
bool release_1_can_honour(const struct attach_client *attach, int directory, char *why,
			  size_t size);

/* Whether the reply advises killing the gateway. Then `why` has the cause, as a verb phrase. */
bool release_1_refusal(const struct attach_reply *reply, char *why, size_t size);

#endif

/* The per-user data directories of `serve --upstream`, one for each listening address. */
#ifndef CLI_SERVE_STORE_H
#define CLI_SERVE_STORE_H

#include "cli/local_gateway.h"

/* Below the home directory, before the address. */
#define SERVE_STORE_PREFIX LOCAL_PROJECTS "serve-"

/*
 * The directory for this address, or NULL if LOCAL_DIRECTORY applies. `listen` is NULL for the
 * default address. Static memory.
 */
const char *serve_store_choose(const char *listen);

/* Records that the gateway on `data` was started in the working directory, if it is one of them. */
void serve_store_record_start(const char *data);

/*
 * Of those that were last started in the working directory, or of all: the only one that runs, or
 * else the only one. NULL if there is no such directory, or LOCAL_DIRECTORY exists. Static memory.
 */
const char *serve_store_find(bool is_started_here);

#endif

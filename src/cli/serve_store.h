/* The per-user data directories of `serve --upstream`, one for each listening address. */
#ifndef CLI_SERVE_STORE_H
#define CLI_SERVE_STORE_H

#include "cli/local_gateway.h"
#include "config/settings.h"

/* Below the home directory, before the address. */
#define SERVE_STORE_PREFIX LOCAL_PROJECTS "serve-"

/*
 * The directory for this address, or NULL if LOCAL_DIRECTORY applies. `listen` is NULL for the
 * default address. Static memory.
 */
const char *serve_store_choose(const char *listen);

/* Records the working directory in the store, if serve_store_choose() chose that. */
void serve_store_record_start(const struct settings_override *overrides);

/*
 * Of those that were last started in the working directory, or of all: the only one that runs, or
 * else the only one. NULL if there is no such directory, or LOCAL_DIRECTORY exists. Static memory.
 */
const char *serve_store_find(bool is_started_here);

#endif

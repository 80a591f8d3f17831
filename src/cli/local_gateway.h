/* Finds the data directory that `counterfoil mcp` and the operator commands share. */
#ifndef CLI_LOCAL_GATEWAY_H
#define CLI_LOCAL_GATEWAY_H

#include "mcp/process/attach.h"

/* The per-user data directory, which may not exist; NULL without a home directory. */
const char *local_user_directory(void);

/* `usual`, unless it is absent and the per-user directory exists. */
const char *local_default_directory(const char *usual);

/* The functions below return an exit status, after printing any error. */

/* Creates a private data directory and its parents. */
int local_make_directory(const char *data);

/* Sends a hello that has no pipes. */
int local_gateway_ask(struct mcp_attach *attach);

/* Restarts the directory's background gateway, if it had one. */
int local_gateway_resume(const char *data);

#endif

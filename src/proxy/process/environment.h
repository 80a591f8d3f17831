/* The command's environment: proxy variables, start-up hooks, and CA files in a temporary
 * directory. */
#ifndef PROXY_ENVIRONMENT_H
#define PROXY_ENVIRONMENT_H

#include "proxy/process/hooks.h"
#include "proxy/process/listener.h"

struct environment {
	char **variables; /* for execve() */
	size_t count;
	char directory[PATH_MAX]; /* empty until it exists */
	struct hooks hooks;
	int hooks_error; /* why they are not installed; or 0 */
	struct arena mem;
};

/*
 * Builds it from this process's environment, which stays as it is: a gateway that is started later
 * must not inherit the secret. `data` is the gateway's directory. False: see errno.
 */
bool environment_build(struct environment *environment, const struct proxy_listener *listener,
		       struct str ca_pem, const char *data);

/* Whether a proxy or CA variable with this value was set by a run. */
bool environment_is_runs_value(const char *value);

/* The command to execute. `node --permission` also gets the permission to read its hook. */
char *const *environment_adapt_command(struct environment *environment, char *const *command);

/* Deletes the files. Call it after a failed build too. */
void environment_fini(struct environment *environment);

#endif

/* The command's environment: proxy variables, start-up hooks and CA files. */
#ifndef PROXY_ENVIRONMENT_H
#define PROXY_ENVIRONMENT_H

#include "proxy/process/git_roots.h"
#include "proxy/process/hooks.h"
#include "proxy/process/listener.h"
#include "proxy/process/run_files.h"

struct environment {
	char **variables; /* for execve() */
	size_t count;
	struct run_files files;
	struct git_roots git;
	struct buf java_roots; /* in PEM */
	int java_fd;	       /* their trust store, among `files`; or -1 */
	struct hooks hooks;
	int hooks_error; /* why they are not installed; or 0 */
	struct arena mem;
};

/*
 * Builds it from this process's environment, which stays as it is: a gateway that is started later
 * must not inherit the secret. `pid` exits with the command. False: see errno.
 */
[[nodiscard]] bool environment_build(struct environment *environment,
				     const struct proxy_listener *listener, struct str ca_pem,
				     pid_t pid);

/* If the enclosing runs have ended, gives this process the user's proxy variables back. */
void environment_leave_ended_runs(void);

/* With the hooks installed, these check for deleted files, and write them again. */
bool environment_is_intact(const struct environment *environment);
void environment_restore(struct environment *environment);

/* Adds it to every CA file. */
void environment_add_ca(struct environment *environment, struct str ca_pem);

/* Whether the command's NO_PROXY may take a client past the listener for this host. */
bool environment_exempts(const struct environment *environment, const struct host *host);

/* Whether this process has the variable, and it is not empty. */
bool environment_is_set(const char *variable);

/* Whether a proxy or CA variable with this value was set by a run. */
bool environment_is_runs_value(const char *value);

/* The command to execute. `node --permission` also gets the permission to read its hook. */
char *const *environment_adapt_command(struct environment *environment, char *const *command);

/* Deletes the files. Call it after a failed build too. */
void environment_fini(struct environment *environment);

#endif

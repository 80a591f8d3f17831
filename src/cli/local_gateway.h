/* Finds the data directory that `counterfoil mcp` and the operator commands share. */
#ifndef CLI_LOCAL_GATEWAY_H
#define CLI_LOCAL_GATEWAY_H

#include "attach/client.h"
#include "cli/found_file.h"

/* Below the home directory: the parent of the data directories in generated files. */
#define LOCAL_USER     "/.local/state/counterfoil/gate"
#define LOCAL_PROJECTS "/.local/state/counterfoil/projects/"

/* The value of COUNTERFOIL_DATA; NULL if it is unset or empty. */
const char *local_named_directory(void);

/* That, or else the per-user data directory. It may not exist. NULL without a home directory. */
const char *local_user_directory(void);

/*
 * The data directory of a command that was given none: the named one, or else the first in use of
 * LOCAL_DIRECTORY, found_file()'s or LOCAL_SERVED_FILE's, the packaged service's and the per-user
 * one, which is named on stderr, except in a terminal beside its file. NULL if none is. *out_config
 * is the packaged service's configuration if it applies, or NULL.
 *
 * The store of a `serve --upstream` that was started here stands for LOCAL_DIRECTORY, and one that
 * was started elsewhere comes last.
 *
 * If the first two both exist, it warns, and takes the file's if only that has a running gateway.
 * A file's directory that does not exist yet still comes before the per-user one. If it has a
 * variable, the result is NULL, and *out_config is that file.
 */
const char *local_default_directory(const char **out_config);

/* The same, but skips LOCAL_DIRECTORY of a stopped `serve`. Not for what a script may ask. */
const char *local_gateway_directory(const char **out_config);

/* Whether `config` is a project's file from *out_config of those two, which must be trusted. */
bool local_is_found_file(const char *config);

/* The per-user directory, if it exists and a stopped `serve` has LOCAL_DIRECTORY; or NULL. */
const char *local_hidden_directory(void);

/* Whether a command finds `data` without --data or COUNTERFOIL_DATA, whichever gateways run. */
bool local_is_only_default(const char *data);

/* Names found_file(), unless its absolute path is `used`. True: it did. */
bool local_name_unused_file(const char *used);

/* The `data` of a file that is printed in the working directory, as YAML. Static memory. */
const char *local_printed_data(void);

/* Lists this user's data directories on stderr, each with the option that selects it. */
void local_list_projects(void);

/* Whether both paths exist, and lead to the same place. */
bool local_is_same_path(const char *one, const char *other);

/* Does a gateway run on that data directory? */
bool local_is_running(const char *data);

/* Does it lack a SQLite store? */
bool local_has_no_store(const char *data);

/* The functions below return an exit status, after printing any error. */

/* Creates a private data directory and its parents. */
[[nodiscard]] int local_make_directory(const char *data);

/*
 * Sends an operator's hello. If the directory had a background gateway, it is restarted with its
 * last file, or with the command's `config`, which may be NULL, if that one is gone.
 */
[[nodiscard]] int local_gateway_ask(struct attach_client *attach, const char *config);

/* Restarts the directory's background gateway, if it had one. */
[[nodiscard]] int local_gateway_resume(const char *data, const char *config);
/* The directory whose background gateway that call reached, or NULL. */
const char *local_gateway_resumed(void);

/* Is the directory gone, while a gateway that was started on it still runs? */
bool local_is_deleted(const char *data);

#endif

/* What commands need to know about the versions of a configuration file. */
#ifndef CONFIG_VERSION_H
#define CONFIG_VERSION_H

#include <stddef.h>

/* The file that a run names. It also applies to the run's MCP servers that it lists. */
#define RUN_CONFIG_VARIABLE "COUNTERFOIL_RUN_CONFIG"

/* What applies to `serve --upstream` without a file. */
#define SETTINGS_BUILT_IN_SERVE                                                                    \
	"version: 2\nundeclared: keyed\nclient_mode: auto\naccounts: {from: credential}\n"

/* What to do instead of using this setting or option. NULL: it still exists. */
const char *version_replacement(const char *name);

/*
 * Whether the file has `version: 2` and, unless `server` is NULL, lists that MCP server. The file
 * need not be valid, and its variables need not be set. Blocks.
 */
bool file_is_version_2(const char *file, const char *server);

/* Likewise reads only the `data` of such a file, and expands only ${HOME}. False: it has none. */
bool file_version_2_data(const char *file, char *out, size_t size);

/* Likewise, whether a file of either version has the setting with this dotted name. */
bool file_has_setting(const char *file, const char *name);

#endif

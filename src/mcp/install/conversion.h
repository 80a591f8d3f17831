/*
 * Turns a remote entry into a wrapper around mcp-remote, and back. No I/O.
 *
 * Members change in place, so the others stay, and restoring needs no saved state:
 *
 *   url                    command, and args with the URL
 *   type                   "stdio"
 *   headers                env, where each value keeps its spelling under a variable's name
 *   bearer_token_env_var   env_vars, which also gets the variables of env_http_headers
 *
 * opencode has a list in `command`, the type "local", and `environment`.
 * A member whose new name is taken gives its place to args. Each CONVERSION_MARK option has the
 * form NEW=OLD, and records what one member was. No header's value is ever among the arguments.
 */
#ifndef MCP_INSTALL_CONVERSION_H
#define MCP_INSTALL_CONVERSION_H

#include "mcp/install/editing.h"
#include "mcp/install/rewrite.h"

/* The entry's url, httpUrl or serverUrl; or NULL. */
const struct document_node *conversion_url(const struct document_node *table);

/* Why this remote entry cannot be converted, and the remedy; or NULL. */
const char *conversion_obstacle(const struct editing *editing, const struct rewrite_entry *entry);

/* Between these two, append the wrapper's first arguments. The entry must have no obstacle. */
void conversion_begin(struct editing *editing, const struct rewrite_entry *entry);
void conversion_end(struct editing *editing, const struct rewrite_entry *entry);

/* For an entry that has the mark. False, without an edit, if its arguments have no URL. */
[[nodiscard]] bool conversion_restore(struct editing *editing, const struct rewrite_entry *entry);

#endif

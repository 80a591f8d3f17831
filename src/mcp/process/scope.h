/*
 * Identifies where a wrapped server runs. Calls without a key are replayed only within one scope,
 * and the gateway sends a stored call only to a server of the scope that it came from. Scopes that
 * differ only in credentials, or in variables that name no destination, may be one server.
 */
#ifndef MCP_PROCESS_SCOPE_H
#define MCP_PROCESS_SCOPE_H

#include "attach/control.h"
#include "base/buf.h"

/* The scope of the gateway's own tools, and of the servers that it starts or connects to. */
enum { MCP_SCOPE_GATEWAY = 1 };

/* Stored with a request, followed by the scope in decimal. No server receives it. */
#define MCP_SCOPE_HEADER "Counterfoil-Scope: "

/* Sets the digests in `hello` for a server that this process starts with `command`.
 * hello->directory_path may have the project that the host names, which then counts too. */
void mcp_scope_identify(char *const *command, struct attach_hello *hello);

/* Appends the variable as it was before any run changed it; nothing if a run added it. */
void mcp_scope_undo_run(const char *variable, struct buf *out);

/* Add a variable, or the argument after `previous`, if it has a secret or names a destination. */
void mcp_identity_add_variable(struct attach_hello *hello, struct str name, struct str value);
void mcp_identity_add_argument(struct attach_hello *hello, struct str previous,
			       struct str argument);

/* Adds a header of a remote server. One that is no credential counts as a destination. */
void mcp_identity_add_header(struct attach_hello *hello, struct str name, struct str value);

/* For an installed entry: its whole command, and the variables with these NUL-terminated names. */
void mcp_identity_set_arguments(struct attach_hello *hello, char *const *command);
void mcp_identity_set_variables(struct attach_hello *hello, struct str names);

/* The scope among the header lines of a stored request; 0 if an earlier release stored it. */
int64_t mcp_scope_read(struct str lines);

#endif

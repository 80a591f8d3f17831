/*
 * Binds the sessions of a declared MCP server to accounts of the proxy listener.
 *
 * With a stored credential, the server takes all accounts for one user, and would let each resume
 * or end the others' sessions. So the ID that a client sees starts with a MAC of its account, which
 * every gateway of a cluster can verify. Other requests are not affected.
 */
#ifndef GATE_CALLER_SESSION_BINDING_H
#define GATE_CALLER_SESSION_BINDING_H

#include "config/settings.h"
#include "net/server.h"

#define SESSION_BINDING_HEADER "Mcp-Session-Id"

/* Replaces the server's ID in a response's headers. */
void session_binding_sign(const struct exchange *exchange, const struct settings *settings,
			  struct buf *lines);

/* The server's ID. Empty if `id` was not issued to the request's account. */
struct str session_binding_open(const struct exchange *exchange, const struct settings *settings,
				struct str id);

#endif

/*
 * Adds the gateway's notes to a tool result. Some hosts show a model only its content, and others
 * only its structuredContent. No I/O. Returned results live in the editor.
 */
#ifndef MCP_NOTICE_H
#define MCP_NOTICE_H

#include "mcp/session/session.h"

/* The call is a wrapper's with --installed, outside a run, so its client is a model. */
bool mcp_notice_is_for_model(const struct mcp_call *call);

/*
 * The replay `result`, with a note if it could pass for this call's own success. For a model, it
 * becomes an error that quotes `stored` if its structured content cannot take the note.
 */
struct str mcp_notice_mark_replay(struct mcp_call *call, struct str result, struct str stored);

/* The result with the note that one of its server's HTTP writes was replayed. */
struct str mcp_notice_mark_server_replay(struct mcp_call *call, struct str result);

/* The result with a first text item. A model's structured content gets it too, if it fits. */
struct str mcp_notice_prepend(struct mcp_call *call, struct str result, struct str text);

#endif

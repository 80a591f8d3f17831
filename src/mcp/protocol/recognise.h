/* Tells MCP from other HTTP traffic by a request's body and headers. No I/O. */
#ifndef MCP_RECOGNISE_H
#define MCP_RECOGNISE_H

#include "mcp/protocol/message.h"

enum mcp_body_kind {
	MCP_BODY_OTHER,
	MCP_BODY_REGISTRATION, /* of an OAuth client (RFC 7591) */
	MCP_BODY_MESSAGE,
	MCP_BODY_UNSUPPORTED, /* a batch, an extension, a newer revision or an ambiguous message */
};

struct mcp_body {
	/* The caller fills these, and zeroes the rest. */
	struct str text;
	struct str version; /* MCP-Protocol-Version; or empty */
	bool is_expected;   /* its headers or earlier messages show that the server speaks MCP */

	enum mcp_body_kind kind;
	struct mcp_message message; /* as far as it was read; of a batch, its first */
	bool is_batch;
	bool is_extension;	  /* its method is not one of the core protocol */
	struct str newer_version; /* as JSON, if that makes it unsupported */
};

void mcp_recognise(struct editor *editor, struct mcp_body *body);

/* False only if no server could read a JSON-RPC request in this text. */
bool mcp_may_be_request(struct editor *editor, struct str text);

/* Whether a server could find in this message or batch a call of a tool that `matches`. */
bool mcp_may_call(struct str text, bool (*matches)(void *owner, struct str tool), void *owner);

/* Zeroed at first. */
struct mcp_call_search {
	char seen[256]; /* the latest visible ASCII, unescaped and in lower case */
	size_t len;
	bool is_other_format; /* the text does not start like JSON */
};

/* Whether this piece completes the name tools/call, in any encoding of JSON. */
bool mcp_search_call(struct mcp_call_search *search, struct str piece);

#endif

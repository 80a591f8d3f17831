/* JSON-RPC messages of MCP: one object per line. No I/O. */
#ifndef MCP_MESSAGE_H
#define MCP_MESSAGE_H

#include "json/span.h"

enum { MCP_MESSAGE_MAX = 32 * 1024 * 1024, MCP_ID_MAX = 1024, MCP_TOOL_NAME_MAX = 256 };
enum { MCP_VERSION_SIZE = 32 };
enum { MCP_SMALL_MESSAGE = 64 * 1024 }; /* is read however short memory is */

enum {
	RPC_PARSE_ERROR = -32700,
	RPC_INVALID_REQUEST = -32600,
	RPC_METHOD_NOT_FOUND = -32601,
	RPC_INVALID_PARAMS = -32602,
	RPC_INTERNAL_ERROR = -32603,
	RPC_HEADER_MISMATCH = -32020,
	RPC_MISSING_CAPABILITY = -32021,
	RPC_UNSUPPORTED_VERSION = -32022,
	RPC_SIGN_IN_REQUIRED = -32042, /* the host must open a URL before the tool can run */
};

#define MCP_MODERN	      "2026-07-28"
#define MCP_LEGACY	      "2025-11-25"
#define MCP_REMOTE_PACKAGE    "mcp-remote@0.18.3"
#define MCP_META_SUBSCRIPTION "io.modelcontextprotocol/subscriptionId"
#define MCP_META_VERSION      "io.modelcontextprotocol/protocolVersion"
#define MCP_META_CAPABILITIES "io.modelcontextprotocol/clientCapabilities"
#define MCP_META_CLIENT	      "io.modelcontextprotocol/clientInfo"

/* Splits a byte stream into lines. `line.max` is the limit; blank lines are skipped. */
struct mcp_framer {
	struct buf line;
	bool is_skipping; /* the rest of an oversized line */
	bool is_refused;  /* by may_keep() */
	char tail[128];	  /* the last bytes of the line */
	/* An oversized line is reported at its end, with its first bytes and `is_cut`. */
	void (*on_line)(void *owner, struct str line, bool is_cut);
	/* Optional: asked beyond MCP_SMALL_MESSAGE. False makes the line oversized. */
	bool (*may_keep)(void *owner);
	void *owner;
};
void mcp_framer_feed(struct mcp_framer *framer, struct str bytes);

/* Spans of `text`. */
struct mcp_message {
	struct str text, id, method, params, result, error;
};

/* Fills in what it finds. False: the line is not a JSON-RPC message. */
bool mcp_message_split(struct str line, struct mcp_message *out);
/* For the oversized line being reported. Reads both ends: the TypeScript SDK puts the id last. */
void mcp_message_split_cut(const struct mcp_framer *framer, struct mcp_message *out);

/*
 * Splits a client's line, which no server may be able to read differently. Returns 0, or a
 * JSON-RPC error code with *out_why.
 */
[[nodiscard]] int mcp_message_read(struct editor *editor, struct str line, struct mcp_message *out,
				   const char **out_why);

/* Puts JSON on one line, in place. Line breaks become tabs, so invalid JSON stays invalid. */
struct str mcp_flatten(char *text, size_t len);

static inline bool mcp_is_modern(const struct mcp_message *request)
{
	return SPAN_AT(request->params, "_meta", MCP_META_VERSION).len > 0;
}

static inline bool mcp_is_too_new(struct editor *editor, struct str version)
{
	return str_compare(span_text(editor, version), STR(MCP_MODERN)) > 0;
}

static inline bool mcp_is_extension_result(struct str result)
{
	struct str type = SPAN_AT(result, "resultType");

	return span_opens(type, '"') && !span_is(type, "complete") &&
	       !span_is(type, "input_required");
}

/* 0 if the error has no integer code. */
int64_t mcp_error_code(struct editor *editor, struct str error);

/* One spelling for equal ids; empty unless the id is a string or an integer. */
struct str mcp_id_key(struct editor *editor, struct str id);

struct str mcp_error(struct editor *editor, int code, const char *text);
/* `kind` is "result" or "error". An empty id is left out. */
struct str mcp_response(struct editor *editor, struct str id, const char *kind, struct str value);

#endif

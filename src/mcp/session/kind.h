/* Decides whether a wrapped server's tool reads, is repeatable or is guarded. No I/O. */
#ifndef MCP_WRITE_KIND_H
#define MCP_WRITE_KIND_H

#include "attach/control.h"
#include "base/str.h"
#include "config/mcp.h"
#include "config/named.h"
#include "store/logic/version_1/rule.h"

/* What a tool's definition says. Merging two definitions with | never makes a tool less guarded. */
enum {
	TOOL_WRITES = 1,
	TOOL_HAS_OUTPUT_SCHEMA = 2,
	TOOL_NOT_IDEMPOTENT = 4,
	TOOL_OPEN_WORLD = 8,
	TOOL_CLOSED_OUTPUT = 16, /* its structured content cannot take another field */
	TOOL_CLAIMS_WRITE = 32,	 /* an annotation says so, which outweighs a name that reads */
	TOOL_UNLISTED = TOOL_WRITES | TOOL_NOT_IDEMPOTENT | TOOL_OPEN_WORLD | TOOL_CLOSED_OUTPUT,
};

struct mcp_kind {
	bool is_read;
	bool is_by_name; /* it is a read only by its name, which exempts it from no rule */
	bool may_create; /* only its verb makes it repeatable, so a task still remembers it */
	bool is_chosen;	 /* the user has asked for its protection, so `undeclared: record` keeps it
			  */
	enum repeat_kind repeat; /* of a write, and of such a read if it is recorded */
	const char *reason;	 /* a constant */
};

unsigned mcp_tool_flags(struct str definition);

/* `name` is NUL-terminated. */
struct mcp_kind mcp_tool_kind(const struct settings *settings, const struct attach_hello *hello,
			      struct str name, unsigned flags);

/* The kind of a named write without a business key. */
struct mcp_kind mcp_named_kind(const struct settings *settings, const struct attach_hello *hello,
			       struct str name);

/* Its tool: pattern of --only; or NULL. */
const struct named_pattern *mcp_tool_pattern(const struct settings *settings, struct str tool,
					     enum pattern_fit *out_fit);

/* A bit for each pattern of --only, and then each named action of the server, that matches it. */
uint64_t mcp_tool_matches(const struct settings *settings, const char *server, struct str tool);

/* Appends a warning line for each tool: pattern or action whose bit is not set. */
void mcp_write_unmatched(const struct settings *settings, const char *server, uint64_t matched,
			 struct buf *out);

/* Whether the user has declared it idempotent. `tool` ends in a NUL. */
bool mcp_idempotent_matches(const struct settings *settings, const struct attach_hello *hello,
			    struct str tool);

/* Whether a --guard pattern matches it. `tool` ends in a NUL. */
bool mcp_guard_matches(const struct attach_hello *hello, struct str tool);

/* --approve ignores case and surrounding spaces, as a server may. `tool` ends in a NUL. */
bool mcp_approve_matches(const struct attach_hello *hello, struct str tool);

/* version_1/tool_name.c */
enum mcp_name_meaning {
	NAME_UNCLEAR,
	NAME_PAYS,
	NAME_CREATES, /* or sends */
	NAME_EDITS,
	NAME_READS,
	NAME_LOOKS_UP, /* probably reads, as find and query do, but may write */
	NAME_SETS_STATE,
	NAME_DRIVES_SESSION,
	NAME_REPLACES_STATE, /* probably sets it, as patch, move and git push do */
};
enum mcp_name_meaning mcp_name_meaning(struct str name);

struct mcp_write_name {
	enum mcp_name_meaning meaning;
	/* Sets state only if no word may create or send: `update_issue`, but not `update_order`. */
	enum mcp_name_meaning cautious;
};
/* For a tool that is known to write, so never NAME_READS. */
struct mcp_write_name mcp_name_meaning_as_write(struct str name);

#endif

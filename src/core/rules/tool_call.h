/* Tool calls in the terms of HTTP requests, in which they are stored and matched to rules. */
#ifndef CORE_TOOL_CALL_H
#define CORE_TOOL_CALL_H

#include "core/command/action.h"

/* No HTTP request can have this method. */
#define TOOL_CALL_METHOD "tools/call"

/* Responses are stored under HTTP statuses. The numbers never change. */
enum {
	MCP_STORED_RESULT = 200,
	MCP_STORED_REJECTION = 400, /* a JSON-RPC error that proves that the tool did not run */
	MCP_STORED_SIGN_IN = 401,   /* RPC_SIGN_IN_REQUIRED: the operation stays queued */
	MCP_STORED_NO_INPUT = 408,  /* input_required, and nobody continued it */
	MCP_STORED_TOOL_ERROR = 422,
	MCP_STORED_RPC_ERROR = 424, /* any other JSON-RPC error */
	MCP_STORED_UNCLEAR = 500,
};

/* The stored status of what a probe or lookup found, which is not a tool result. */
enum { TOOL_CALL_FOUND = 203 };

/* A tool result's structured content, or else the JSON in its text; or NULL. */
const struct json_value *tool_call_content(const struct json_value *result, struct arena *mem);

/* The functions below return a string in `mem`, whose `at` is NULL on failure. */

/* "/SERVER/TOOL" */
struct str tool_call_path(struct str server, struct str tool, struct arena *mem);

/* A probe's `call` and `with` as a template: "/TOOL?name={field}&…", one pair for each scalar. */
struct str tool_call_template(const struct rule_inquiry *inquiry, struct arena *mem);

/*
 * The probe's arguments as JSON, from that template after it was filled. A string that is only the
 * placeholder of a numeric or boolean field takes that field's type.
 */
struct str tool_call_arguments(const struct action *action, const struct rule_inquiry *inquiry,
			       const struct json_value *const key[RULE_PARTS_MAX],
			       struct str target, struct arena *mem);

#endif

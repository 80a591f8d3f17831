/* Texts of refused tool calls. No I/O. Returned strings live in the call's editor. */
#ifndef MCP_REFUSAL_TEXT_H
#define MCP_REFUSAL_TEXT_H

#include "mcp/session/intercepted.h"

/* The whole text for a result that has a problem. `id` is its operation's. */
struct str mcp_describe_refusal(struct mcp_call *call, struct request_result result,
				const char *id);

/* In result.c */

/* The upstream's response in the form in which the agent sees it. */
struct str mcp_shown_answer(struct mcp_call *call, const struct store_answer *answer);

/* Appends the line "label: text", unless `text` is empty. */
void mcp_write_detail(struct buf *out, const char *label, struct str text);

/* The error that left the call's write open; or empty. */
struct str mcp_quote_last_error(struct mcp_call *call);

void mcp_write_data_option(struct buf *out, const struct mcp_call *call);
void mcp_write_lock_holder(struct buf *out, const struct problem_facts *problem);

#endif

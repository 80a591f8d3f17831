/* Reads the JSON messages in a server-sent event stream. No I/O. */
#ifndef MCP_EVENTS_H
#define MCP_EVENTS_H

#include "base/buf.h"

enum { MCP_EVENT_ID_SIZE = 512 };

struct mcp_events {
	/* The data of each complete `message` event, on one line. */
	void (*on_message)(void *owner, struct str data);
	void *owner;
	struct buf *copy; /* gets the stream, less the data that on_message() gets; or NULL */
	char last_id[MCP_EVENT_ID_SIZE]; /* of the last complete event; empty if unusable */
	uint64_t retry_ms;
	bool has_endpoint; /* the event with which the HTTP+SSE transport begins */

	struct buf line, data;
	char id[MCP_EVENT_ID_SIZE];
	bool is_after_cr, has_other_type;
};

/* Starts a stream. last_id and retry_ms are kept from an earlier one. */
void mcp_events_begin(struct mcp_events *events, size_t max);
/* False: an event exceeds the limit, and the rest of the stream is ignored. */
bool mcp_events_feed(struct mcp_events *events, struct str bytes);
/* From on_message(): the data of that event in the copy. */
void mcp_events_copy_data(struct mcp_events *events, struct str data);
void mcp_events_fini(struct mcp_events *events);

#endif

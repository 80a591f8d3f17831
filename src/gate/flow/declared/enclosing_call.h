/*
 * The tool calls during which a wrapped server sends its own HTTP writes. First worker only.
 *
 * Nothing in a request names its call, so it belongs to every call that its server had open when it
 * arrived. The flow leaves notes at those calls, and mcp/write/server_writes.c presents them.
 */
#ifndef GATE_ENCLOSING_CALL_H
#define GATE_ENCLOSING_CALL_H

#include "base/list.h"
#include "gate/problem.h"

struct request;

enum { CALL_REFUSAL_SIZE = 1536 };

struct enclosing_call {
	/* The session's. It is linked while the server has the call. */
	struct list link;
	struct str run; /* that carries the server's requests; empty if it was never linked */
	int64_t sent_us, ends_us; /* monotonic; the latter is the end of mcp.wait */

	/* The flow's. */
	bool is_shared;		       /* a note may be about another call's write */
	int64_t replayed_ms;	       /* when a replayed write was made; or 0 */
	bool is_by_profile;	       /* that write has the profile's own protection */
	enum problem problem;	       /* of the last write that was left open; or none */
	struct operation_id operation; /* that write */
	char refusal[CALL_REFUSAL_SIZE];
};

/* Sets input.calls if `calls` has an open one of the run, and then fits the request's wait
 * to it. */
void enclosing_call_find(struct request *request, struct list *calls, struct str run);

/* Is it a write that a profile protects by itself, during a tool call? The call's rule applies. */
bool enclosing_call_decides(const struct request *request);

/* Is one of its calls still open, to take a refusal to the model? */
bool enclosing_call_is_open(const struct request *request);

/* Has one of its calls been refused for that write? Its model cannot have read that yet. */
bool enclosing_call_was_refused(const struct request *request, const struct operation_id *write);

/* Once its result is worded: notes a replay or a refusal at its calls, and shortens the refusal. */
void enclosing_call_note(struct request *request);

#endif

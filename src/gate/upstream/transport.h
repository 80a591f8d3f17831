/*
 * A transport carries a write to one kind of upstream and says what the response means. Collecting
 * the response and settling the operation are the same for all of them: see forward.c.
 */
#ifndef GATE_TRANSPORT_H
#define GATE_TRANSPORT_H

#include "gate/upstream/forward.h"

enum { FORWARD_LINES_MAX = 256 * 1024 }; /* the largest head, and what is added to it */

struct ask;

struct transport {
	/* Sends the request at most once. forward_done() always follows. */
	void (*start)(struct generation *generation, struct forward *forward);
	/* At shutdown: ends every current and later call to this upstream. */
	void (*cancel)(struct generation *generation, size_t upstream);
	/* Ends this one call. forward_done() follows. */
	void (*abandon)(struct forward *forward);
	/* Offers the piece that forward_data() refused again. */
	void (*resume)(struct forward *forward);
	/* From now on the timeout limits each silence, not the whole call. Returns the
	 * milliseconds that remained of the total timeout; 0 if there was none. */
	int64_t (*be_patient)(struct forward *forward);
	/* Sets event and invites_retry: at the head, and again for a complete response. */
	void (*classify)(struct forward *forward);
	void (*fini)(struct forward *forward); /* optional */
	/* Sends a probe or lookup. ask_answered() or ask_failed() always follows. */
	void (*ask)(struct ask *ask);
	void (*abandon_ask)(struct ask *ask); /* optional */
	/* MCP only, from any thread: whether a client has brought a server of that name. */
	bool (*is_attached)(struct gate *gate, struct str server);
};

extern const struct transport transport_http;
void ask_http_start(struct ask *ask);
void ask_http_abandon(struct ask *ask);

/* `upstream` may be the entry of an MCP server, which is not ready until it is attached. */
const struct transport *transport_of(const struct generation *generation, size_t upstream);
bool transport_is_ready(const struct generation *generation, size_t upstream);
/* The same, from any thread. */
bool transport_reaches(struct gate *gate, const struct settings *settings, size_t upstream);
struct gate *generation_gate(const struct generation *generation);

/*
 * A transport reports with these, on the generation's loop and never from inside its hooks.
 * Head: status, declared_length and the response headers are filled. Data: a piece of at most
 * CALL_PIECE_MAX bytes; false pauses the call. Done: the transport's outputs are filled.
 */
void forward_head(struct forward *forward);
bool forward_data(struct forward *forward, struct str piece);
void forward_done(struct forward *forward, enum sending sending);

/* Likewise. The whole response is in ask->body. */
void ask_answered(struct ask *ask, int status, struct str headers);
void ask_failed(struct ask *ask, const char *why);

#endif

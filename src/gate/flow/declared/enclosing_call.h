/*
 * The tool calls during which a wrapped server sends its own HTTP writes. First worker only.
 *
 * Nothing in a request names its call, so call_owners.c ties it to the calls that may have made it.
 * The flow leaves notes at those calls, and mcp/write/server_writes.c presents them.
 */
#ifndef GATE_ENCLOSING_CALL_H
#define GATE_ENCLOSING_CALL_H

#include "base/buf.h"
#include "base/list.h"
#include "gate/problem.h"

struct request;
struct store_operation;

enum { CALL_REFUSAL_SIZE = 1536, CALL_WRITE_SIZE = 200, CALL_GIVEN_MAX = 16 };

enum call_tie {
	TIE_ONLY,      /* no other call can have made the write */
	TIE_IDENTICAL, /* others can, which have the same arguments */
	TIE_SHARED
};

struct call_note {
	enum call_tie tie;
	struct operation_id operation;
	char write[CALL_WRITE_SIZE]; /* its method and path */
};

struct enclosing_call {
	/* The session's. It is linked while the server has the call. */
	struct list link;
	struct str run; /* that carries the server's requests; empty if it was never linked */
	uint64_t number;
	int64_t sent_us;      /* monotonic */
	int64_t ends_us;      /* of mcp.wait, which restarts when the call is lost */
	struct buf arguments; /* canonical JSON, while it is linked */
	/* It repeats unknown calls: id_op() of the oldest, and of its own operation. Or 0. */
	int64_t first_op, own_op;
	bool is_answered;
	bool is_lost; /* a copy of a call whose client gets no response */

	/* The flow's. */
	struct operation_id sent; /* its latest write */
	/* The latest writes whose result or `possible-repeat` its server got. */
	struct operation_id given[CALL_GIVEN_MAX];
	unsigned given_count;
	bool has_write;	 /* of its own, which the run has counted */
	bool met_write;	 /* such a write was the retry of an earlier one */
	bool has_resent; /* and was sent although that one is unknown */

	struct call_note replay;
	int64_t replayed_ms; /* when that write was made; or 0 */
	bool is_by_profile;  /* it has the profile's own protection */
	bool may_repeat;     /* calling again makes a second one */

	struct call_note open; /* the last write that was left open */
	enum problem problem;  /* or none */
	char refusal[CALL_REFUSAL_SIZE];
};

/* The calls that may have made a request. They may have ended since. */
struct call_owners {
	struct list *all;
	struct str run;
	enum call_tie tie;
	int64_t ends_us; /* their latest */
	bool has_twin;	 /* an identical call, even a cancelled one, may send the write too */
	size_t count;
	uint64_t numbers[];
};

/* call_owners.c */

void enclosing_call_open(struct list *calls, struct enclosing_call *call);
/* The server may still write for a cancelled call, so a copy takes its place and its arguments. */
void enclosing_call_lose(struct list *calls, struct enclosing_call *call, int64_t ends_us);
/* Frees those copies, except the newest `kept`. `run` is the session's own string. */
void enclosing_call_forget(struct list *calls, const char *run, size_t kept);

/* Sets input.calls if `calls` has one of the run, and then fits the request's wait to it.
 * 0, FAIL_MEMORY. */
int enclosing_call_find(struct request *request, struct list *calls, struct str run);
/* Once its body is read: keeps the calls whose arguments have its values. 0, FAIL_MEMORY. */
int enclosing_call_match(struct request *request);

/* enclosing_call.c */

/* Is it a write that a profile protects by itself, during a tool call? The call's rule applies. */
bool enclosing_call_decides(const struct request *request);

/* Was one of its calls cancelled? Then its response may reach no model. */
bool enclosing_call_is_lost(const struct request *request);

/* Will each of its open calls take its refusal to the model, and is there one? */
bool enclosing_call_can_tell(const struct request *request);

/* Has one of its calls had that write's refusal or result? Its model cannot have read that yet. */
bool enclosing_call_was_given(const struct request *request, const struct operation_id *write);

/* Did that write's result or refusal last go to a cancelled call, or perhaps to a twin? */
bool enclosing_call_was_lost(const struct request *request, const struct operation_id *write);

/* Was that write made since a call that its own repeats, and whose outcome is unknown? */
bool enclosing_call_repeats(const struct request *request, const struct store_operation *write);

/* Once its result is worded: notes a replay or a refusal at its calls, and shortens the refusal. */
void enclosing_call_note(struct request *request);

#endif

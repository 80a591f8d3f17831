/*
 * The decision table of repeat detection, for HTTP and MCP. The first row that applies decides.
 *
 * Always true, outside a task: a result is replayed only in its own scope, to an identical request,
 * with no other write in between. Within the window, a write that may have executed is run again
 * only if it is idempotent, or if a client has its result or is about to get it. An idempotent
 * write is never refused.
 */
#include "store/logic/repeat/rule.h"

#include <stddef.h>

enum {
	AFTER_WRITE = 1 << REPEAT_AFTER_WRITE,
	SETS_STATE = 1 << REPEAT_SETS_STATE,
	IDEMPOTENT = 1 << REPEAT_IDEMPOTENT,
	GUARDED = 1 << REPEAT_GUARDED,
	REPEATABLE = SETS_STATE | 1 << REPEAT_FREE,
	ANY = GUARDED | AFTER_WRITE | REPEATABLE | IDEMPOTENT,

	NOT_THIS_WRITE = REPEAT_ELSEWHERE | REPEAT_SIMILAR,
	MAYBE_LOST = REPEAT_DELIVERED | REPEAT_UNREAD,
	HAS_CLIENT = REPEAT_DELIVERED | REPEAT_AWAITED,
	NOT_REPLAYABLE = NOT_THIS_WRITE | HAS_CLIENT | REPEAT_UNREAD | REPEAT_OPEN |
			 REPEAT_FOLLOWED | REPEAT_UNSCOPED,
	OUTLASTS_WINDOW = REPEAT_OPEN | REPEAT_PROMISED | REPEAT_RECOVERED | REPEAT_DELIVERED |
			  REPEAT_UNSCOPED,
	NOT_WORTH_A_WAIT = NOT_THIS_WRITE | HAS_CLIENT | REPEAT_UNKNOWN | REPEAT_OVERDUE,
	IN_PARALLEL = REPEAT_JOINED | REPEAT_AWAITED,
};

static const struct {
	unsigned kinds;
	unsigned all_of, none_of;
	enum repeat_verdict verdict;
} rows[] = {
	/* clang-format off */
	{ANY,         REPEAT_IN_TASK | REPEAT_NO_EFFECT,   0,                REPEAT_RUN},
	{ANY,         REPEAT_IN_TASK | REPEAT_PARTIAL,     0,                REPEAT_HOLD},
	{ANY,         REPEAT_IN_TASK | REPEAT_AWAITED,     0,                REPEAT_BUSY},
	{ANY,         REPEAT_IN_TASK | REPEAT_OPEN,        0,                REPEAT_JOIN},
	{ANY,         REPEAT_IN_TASK,                      0,                REPEAT_REPLAY},

	{ANY,         REPEAT_RETRY | REPEAT_OPEN,          NOT_THIS_WRITE,   REPEAT_JOIN},
	{ANY,         REPEAT_RETRY,                        NOT_THIS_WRITE,   REPEAT_REPLAY},

	/* The server's HTTP writes are replayed or sent again, as in another run of a task. */
	{ANY,         REPEAT_RESUMES,                      0,                REPEAT_RUN},

	/* A new signature or key is a new write, unless the earlier one is lost or unknown. */
	{ANY,         REPEAT_RENEWED | REPEAT_AWAITED,     0,                REPEAT_RUN},

	/* The gateway may still send it. */
	{ANY,         REPEAT_PENDING,                      NOT_THIS_WRITE,   REPEAT_JOIN},

	/* It did not execute. If it is still open, this request sends it under its key. */
	{ANY,         REPEAT_NO_EFFECT | REPEAT_OPEN,      NOT_THIS_WRITE | REPEAT_FOREIGN,
	                                                                     REPEAT_JOIN},
	{ANY,         REPEAT_NO_EFFECT,                    0,                REPEAT_RUN},

	/* The window has passed. A model may resume much later, and can easily confirm. */
	{GUARDED,     REPEAT_STALE | REPEAT_TOOL_CALL,     OUTLASTS_WINDOW | NOT_THIS_WRITE,
	                                                                     REPEAT_HOLD},
	{ANY,         REPEAT_STALE,                        OUTLASTS_WINDOW,  REPEAT_RUN},
	{REPEATABLE,  REPEAT_STALE | REPEAT_UNKNOWN,       REPEAT_PENDING | REPEAT_UNSCOPED,
	                                                                     REPEAT_RUN},

	{IDEMPOTENT,  REPEAT_OPEN,                         NOT_WORTH_A_WAIT, REPEAT_JOIN},
	{IDEMPOTENT,  0,                  NOT_REPLAYABLE | REPEAT_STALE | REPEAT_PARTIAL,
	                                                                     REPEAT_REPLAY},
	{IDEMPOTENT,  0,                                   0,                REPEAT_RUN},

	/* The difference may select another write, or change with each attempt of this one. */
	{ANY,         REPEAT_SIMILAR | REPEAT_AWAITED,     REPEAT_TOOL_CALL, REPEAT_RUN},
	{ANY,         REPEAT_SIMILAR | MAYBE_LOST,         REPEAT_FOLLOWED,  REPEAT_HOLD},
	{GUARDED,     REPEAT_SIMILAR | MAYBE_LOST,         0,                REPEAT_HOLD},
	{ANY,         REPEAT_SIMILAR | REPEAT_DELIVERED,   0,                REPEAT_RUN},
	{ANY,         REPEAT_SIMILAR | REPEAT_UNKNOWN | REPEAT_TOOL_CALL, 0, REPEAT_BLOCK},
	{ANY,         REPEAT_SIMILAR,                      0,                REPEAT_HOLD},

	/* A host that restarts after losing a result may come back with another environment. */
	{REPEATABLE,  REPEAT_ELSEWHERE | REPEAT_DELIVERED, 0,                REPEAT_RUN},
	{REPEATABLE,  REPEAT_ELSEWHERE | REPEAT_CONNECTED, 0,                REPEAT_RUN},
	{ANY,         REPEAT_ELSEWHERE,                    0,                REPEAT_HOLD},

	/* It is running, or its outcome is unknown. Joining reconciles it, or is refused. */
	{ANY,         REPEAT_OPEN | REPEAT_AWAITED,        REPEAT_TOOL_CALL | REPEAT_UNKNOWN,
	                                                                     REPEAT_BUSY},
	{ANY,         REPEAT_OPEN,                         0,                REPEAT_JOIN},

	/* Its result reached no client. Long after, a repeatable write may well be a new one. */
	{ANY,         0,                   NOT_REPLAYABLE | REPEAT_STALE,    REPEAT_REPLAY},
	{GUARDED,     REPEAT_RECOVERED,    NOT_REPLAYABLE | REPEAT_PROMISED, REPEAT_REPLAY},
	{ANY,         0,                                   REPEAT_DELIVERED, REPEAT_HOLD},

	/* Its result was delivered. */
	{ANY,         REPEAT_RENEWED,                      0,                REPEAT_RUN},
	{ANY,         REPEAT_UNSCOPED,                     0,                REPEAT_HOLD},
	{AFTER_WRITE, REPEAT_FOLLOWED | REPEAT_SAME_CONNECTION, IN_PARALLEL, REPEAT_RUN},
	{SETS_STATE,  REPEAT_ERRED,                        0,                REPEAT_HOLD},
	{REPEATABLE,  0,                      IN_PARALLEL | REPEAT_UNREAD,   REPEAT_RUN},
	/* clang-format on */
};

enum repeat_verdict repeat_decide(enum repeat_kind kind, unsigned facts)
{
	for (size_t i = 0; i < sizeof(rows) / sizeof(rows[0]); i++) {
		if (rows[i].kinds & (1u << kind) && (facts & rows[i].all_of) == rows[i].all_of &&
		    !(facts & rows[i].none_of))
			return rows[i].verdict;
	}
	return REPEAT_HOLD;
}

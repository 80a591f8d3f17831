/*
 * The decision table of repeat detection. The first row that applies decides.
 *
 * Always true: a result is replayed only in its own scope, to an identical request, with no other
 * write in between. A write that may have executed is run again only if it is repeatable.
 */
#include "gate/flow/repeat.h"

#include <stddef.h>

enum {
	GUARDED = 1 << REPEAT_GUARDED,
	AFTER_WRITE = 1 << REPEAT_AFTER_WRITE,
	SETS_STATE = 1 << REPEAT_SETS_STATE,
	FREE = SETS_STATE | 1 << REPEAT_FREE | 1 << REPEAT_IDEMPOTENT,
	ANY_TOOL = GUARDED | AFTER_WRITE | FREE,

	UNDECLARED = 1 << REPEAT_ROUTE_UNDECLARED,
	MAY_REPEAT = UNDECLARED | 1 << REPEAT_ROUTE_REPEATABLE,
	ANY_ROUTE = MAY_REPEAT | 1 << REPEAT_ROUTE_GUARDED,

	MAYBE_LOST = REPEAT_DELIVERED | REPEAT_UNREAD,
	NOT_THIS_WRITE = REPEAT_ELSEWHERE | REPEAT_SIMILAR,
	NOT_REPLAYABLE = REPEAT_DELIVERED | REPEAT_AWAITED | REPEAT_FOLLOWED | REPEAT_UNSCOPED,
};

static const struct {
	unsigned kinds;
	unsigned all_of, none_of;
	enum repeat_verdict verdict;
} rows[] = {
	/* clang-format off */
	{ANY_TOOL,    REPEAT_OPEN,                         NOT_THIS_WRITE,  REPEAT_JOIN},
	{ANY_TOOL,    REPEAT_RETRY,                        NOT_THIS_WRITE,  REPEAT_REPLAY},
	{ANY_TOOL,    REPEAT_JOINED,                       NOT_REPLAYABLE | NOT_THIS_WRITE,
	                                                                    REPEAT_REPLAY},
	{ANY_TOOL,    REPEAT_JOINED,                       0,               REPEAT_HOLD},
	{ANY_TOOL,    REPEAT_NO_EFFECT,                    0,               REPEAT_RUN},

	{ANY_TOOL,    REPEAT_SIMILAR | MAYBE_LOST,         REPEAT_FOLLOWED, REPEAT_HOLD},
	{GUARDED,     REPEAT_SIMILAR | MAYBE_LOST,         0,               REPEAT_HOLD},
	{ANY_TOOL,    REPEAT_SIMILAR | REPEAT_DELIVERED,   0,               REPEAT_RUN},
	{ANY_TOOL,    REPEAT_SIMILAR | REPEAT_UNKNOWN,     0,               REPEAT_BLOCK},
	{ANY_TOOL,    REPEAT_SIMILAR,                      0,               REPEAT_HOLD},

	/* A host that restarts after losing a result may come back with another environment. */
	{FREE,        REPEAT_ELSEWHERE | REPEAT_DELIVERED, 0,               REPEAT_RUN},
	{FREE,        REPEAT_ELSEWHERE | REPEAT_CONNECTED, 0,               REPEAT_RUN},
	{ANY_TOOL,    REPEAT_ELSEWHERE,                    0,               REPEAT_HOLD},

	{ANY_TOOL,    0,                    NOT_REPLAYABLE | REPEAT_STALE,  REPEAT_REPLAY},
	{ANY_TOOL,    0,                                   REPEAT_DELIVERED, REPEAT_HOLD},
	{ANY_TOOL,    REPEAT_AWAITED,                      0,               REPEAT_HOLD},
	{ANY_TOOL,    REPEAT_UNSCOPED,                     0,               REPEAT_HOLD},

	{FREE,        REPEAT_UNREAD,                       REPEAT_FOLLOWED, REPEAT_HOLD},
	{SETS_STATE,  REPEAT_ERRED,                        REPEAT_FOLLOWED, REPEAT_HOLD},
	{FREE,        0,                                   0,               REPEAT_RUN},
	{AFTER_WRITE, REPEAT_FOLLOWED | REPEAT_SAME_CONNECTION, 0,          REPEAT_RUN},

	/* Routes. First what outlasts the window, and what ends with it. */
	{UNDECLARED,  REPEAT_UNKNOWN | REPEAT_STALE,       0,               REPEAT_RUN},
	{ANY_ROUTE,   REPEAT_STALE,         REPEAT_OPEN | REPEAT_PROMISED | REPEAT_DELIVERED,
	                                                                    REPEAT_RUN},

	/* An unknown header may select another write, or change with each attempt of this one. */
	{ANY_ROUTE,   REPEAT_SIMILAR,       REPEAT_NO_EFFECT | REPEAT_DELIVERED | REPEAT_AWAITED,
	                                                                    REPEAT_HOLD},
	{ANY_ROUTE,   REPEAT_SIMILAR,                      0,               REPEAT_RUN},

	{ANY_ROUTE,   REPEAT_NO_EFFECT | REPEAT_OPEN,      0,               REPEAT_JOIN},
	{ANY_ROUTE,   REPEAT_NO_EFFECT | REPEAT_JOINED,    0,               REPEAT_REPLAY},
	{ANY_ROUTE,   REPEAT_NO_EFFECT,                    0,               REPEAT_RUN},
	{ANY_ROUTE,   REPEAT_UNKNOWN,                      0,               REPEAT_JOIN},
	{ANY_ROUTE,   REPEAT_OPEN | REPEAT_AWAITED,        0,               REPEAT_BUSY},
	{ANY_ROUTE,   REPEAT_OPEN,          NOT_REPLAYABLE | REPEAT_UNREAD, REPEAT_JOIN},
	{ANY_ROUTE,   0,     NOT_REPLAYABLE | REPEAT_UNREAD | REPEAT_STALE, REPEAT_REPLAY},
	{MAY_REPEAT,  REPEAT_DELIVERED,     REPEAT_PARALLEL | REPEAT_JOINED, REPEAT_RUN},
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

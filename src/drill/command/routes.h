/* The routes that a command writes, and how often the upstream accepted a write on each. */
#ifndef DRILL_COMMAND_ROUTES_H
#define DRILL_COMMAND_ROUTES_H

#include "drill/command/trace.h"

enum { WRITTEN_ROUTES_MAX = 256 };

struct route_count {
	int accepted;  /* those with one downstream key are one write */
	int effects;   /* of those, the ones that are not marked as idempotent */
	int identical; /* of those accepted, the ones that repeat another byte for byte */
	int allowed;   /* besides those accepted: the repeats that `hold` let through */
	int refused;   /* as repeats of a success, under `confirm` */
	int replayed;
	bool is_partial; /* the command failed, so it may have had more to write */
	const struct traced_request *sent; /* the last; or NULL */
	const struct trace_event
		*withheld; /* the last that was refused, or else replayed; or NULL */
};

struct written_route {
	struct str name;
	const struct traced_request *request; /* the first, in a trace that is still there */
	struct route_count expected;
	int last_write; /* its number, with the rules */
};

struct written_routes {
	struct written_route routes[WRITTEN_ROUTES_MAX];
	size_t count;
};

/* Adds those that have an accepted write, or one that awaits approval. False: too many. */
[[nodiscard]] bool routes_add(struct written_routes *all, const struct trace *trace);

/* Joins the routes that the two runs wrote under different names, such as random slugs. */
void routes_join(struct written_routes *all, const struct trace *first, const struct trace *second,
		 struct arena *mem);

/* NULL if there is none. */
const struct written_route *routes_find(const struct written_routes *all,
					const struct traced_request *request);

/* With a `route` of NULL, counts the writes that are on none of them. */
struct route_count routes_count(const struct written_routes *all, const struct written_route *route,
				const struct trace *trace);

/* An accepted write on none of the routes, between a write and *out_replay of it; or NULL. */
const struct traced_request *routes_find_undoing(const struct trace *trace,
						 const struct traced_request **out_replay);

/* Whether the upstream accepted some attempt of the write that met the fault. */
bool routes_fault_was_made(const struct trace *trace);

static inline bool route_needs_approval(const struct route_count *count)
{
	return count->withheld && count->withheld->problem == PROBLEM_APPROVAL_PENDING;
}

#endif

/* Groups and counts the writes of a trace (see routes.h). */
#include "drill/command/routes.h"

#include "drill/command/shape.h"

static bool matches(const struct written_route *route, const struct traced_request *request,
		    bool is_loose)
{
	struct str host = route->request->host;

	if ((route->request->is_local || request->is_local) &&
	    !str_equal(route->request->server, request->server))
		return false;
	return (!host.len || !request->host.len || str_equal(host, request->host)) &&
	       shape_matches(route->name, request->route, is_loose);
}

static const struct written_route *find(const struct written_routes *all,
					const struct traced_request *request, bool is_loose)
{
	for (size_t i = 0; i < all->count; i++) {
		if (matches(&all->routes[i], request, is_loose))
			return &all->routes[i];
	}
	return NULL;
}

const struct written_route *routes_find(const struct written_routes *all,
					const struct traced_request *request)
{
	const struct written_route *route = find(all, request, false);

	return route ? route : find(all, request, true);
}

static bool is_accepted(const struct trace_event *event)
{
	return event->kind == TRACE_SENT && !event->is_refused;
}

bool routes_add(struct written_routes *all, const struct trace *trace)
{
	for (size_t i = 0; i < trace_count(trace); i++) {
		const struct trace_event *event = &trace->events[i];

		if ((!is_accepted(event) && event->problem != PROBLEM_APPROVAL_PENDING) ||
		    find(all, &event->request, false))
			continue;
		if (all->count == WRITTEN_ROUTES_MAX)
			return false;
		all->routes[all->count++] =
			(struct written_route){event->request.route, &event->request};
	}
	return true;
}

static bool has_route(const struct trace *trace, const struct written_route *route)
{
	for (size_t i = 0; i < trace_count(trace); i++) {
		if (trace->events[i].kind >= TRACE_SENT &&
		    matches(route, &trace->events[i].request, false))
			return true;
	}
	return false;
}

/* `lone` is a route of `trace` only. */
static bool absorb(struct written_route *route, const struct written_route *lone,
		   const struct trace *trace, struct arena *mem)
{
	struct str wider = shape_widen(route->name, lone->name, mem);

	if (route == lone || !wider.len || !str_equal(route->request->host, lone->request->host) ||
	    !str_equal(shape_fields(route->request, mem), shape_fields(lone->request, mem)))
		return false;
	if (matches(route, lone->request, true))
		return true;
	if (has_route(trace, route))
		return false;
	route->name = wider;
	return true;
}

void routes_join(struct written_routes *all, const struct trace *first, const struct trace *second,
		 struct arena *mem)
{
	for (size_t i = all->count; i-- > 0;) {
		struct written_route *lone = &all->routes[i];
		bool is_in_first = has_route(first, lone), is_joined = false;

		if (is_in_first && has_route(second, lone))
			continue;
		for (size_t j = 0; j < all->count && !is_joined; j++)
			is_joined =
				absorb(&all->routes[j], lone, is_in_first ? first : second, mem);
		if (is_joined)
			memmove(lone, lone + 1, (--all->count - i) * sizeof(*lone));
	}
}

enum { SET_SIZE = 2 * TRACE_EVENTS_MAX };

/* Adds a digest to a hash set, and says whether it was there. 0 is never there. */
static bool was_seen(int64_t *set, size_t size, int64_t digest)
{
	size_t at = (size_t)((uint64_t)digest % size);
	bool is_there;

	while (set[at] && set[at] != digest)
		at = (at + 1) % size;
	is_there = set[at] != 0;
	set[at] = digest;
	return is_there;
}

static bool is_of(const struct trace_event *event, const struct operation_id *id)
{
	return !operation_id_equal(id, &(struct operation_id){0}) &&
	       operation_id_equal(&event->request.operation, id);
}

bool routes_fault_was_made(const struct trace *trace)
{
	const struct trace_event *fault = &trace->events[trace->fault_event];

	for (size_t i = 0; trace->has_fired && i < trace_count(trace); i++) {
		if (is_accepted(&trace->events[i]) &&
		    (i == trace->fault_event ||
		     is_of(&trace->events[i], &fault->request.operation)))
			return true;
	}
	return false;
}

struct route_count routes_count(const struct written_routes *all, const struct written_route *route,
				const struct trace *trace)
{
	static int64_t digests[SET_SIZE + 1]; /* too large for the stack */
	size_t size = 2 * trace_count(trace) + 1;
	struct route_count count = {.is_partial = trace->status != 0};

	memset(digests, 0, size * sizeof(*digests));
	for (size_t i = 0; i < trace_count(trace); i++) {
		const struct trace_event *event = &trace->events[i];

		if (event->kind < TRACE_SENT || routes_find(all, &event->request) != route)
			continue;
		count.replayed += event->kind == TRACE_WITHHELD && !event->problem;
		count.refused +=
			event->kind == TRACE_WITHHELD && event->problem == PROBLEM_POSSIBLE_REPEAT;
		if (event->kind == TRACE_SENT && !(count.sent && event->request.is_resend))
			count.sent = &event->request;
		if (event->kind == TRACE_WITHHELD &&
		    (!count.withheld || (event->problem && !route_needs_approval(&count))))
			count.withheld = event;
		if (!is_accepted(event) || was_seen(digests, size, event->request.key))
			continue;
		if (is_of(event, &trace->follower) && routes_fault_was_made(trace)) {
			count.allowed++;
			continue;
		}
		count.accepted++;
		count.effects += count.sent->marking != MARKED_IDEMPOTENT;
		count.identical += was_seen(digests, size, event->request.content);
	}
	return count;
}

const struct traced_request *routes_find_undoing(const struct trace *trace,
						 const struct traced_request **out_replay)
{
	const struct trace_event *first = trace->events, *extra = first;

	for (const struct trace_event *event = first; event < first + trace_count(trace); event++) {
		if (is_accepted(event) && !routes_find(trace->routes, &event->request))
			extra = event;
		if (event->kind != TRACE_WITHHELD || event->problem)
			continue;
		for (const struct trace_event *write = first; write < extra; write++) {
			if (is_accepted(write) && operation_id_equal(&write->request.operation,
								     &event->request.operation)) {
				*out_replay = &event->request;
				return &extra->request;
			}
		}
	}
	return NULL;
}

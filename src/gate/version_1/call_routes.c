/* Follows the retry of a tool call along the routes of its earlier attempts (see call_routes.h). */
#include "gate/version_1/call_routes.h"

#include "gate/caller/names.h"
#include "gate/interception.h"

enum { ROUTES_MAX = 1024 };

struct call_route {
	int64_t host, method, path; /* digests */
	unsigned effects;	    /* writes that executed, or may have */
	bool is_ahead;		    /* it has effects, and this attempt has not reached it */
};

static struct call_route route_of(const struct exchange *exchange)
{
	const struct host *host = &interception_of(exchange)->destination.host;
	struct str target = exchange->full_target;
	char text[HOST_TEXT_SIZE];

	return (struct call_route){
		.host = hash_to_int(str_from(host_write(host, 0, text))),
		.method = hash_to_int(exchange->request.method),
		.path = hash_to_int(str_of(target.at, str_find(target, '?'))),
	};
}

/* NULL past the end. */
static struct call_route *route_at(const struct call_routes *routes, size_t index)
{
	struct call_route *list = (void *)routes->list.at;

	return index < routes->list.len / sizeof(*list) ? &list[index] : NULL;
}

static struct call_route *find(const struct call_routes *routes, struct call_route wanted)
{
	struct call_route *route;

	for (size_t i = 0; (route = route_at(routes, i)); i++) {
		if (route->host == wanted.host && route->method == wanted.method &&
		    route->path == wanted.path)
			break;
	}
	return route;
}

struct repeat_facts call_routes_facts(const struct call_routes *routes,
				      const struct exchange *exchange)
{
	const struct call_route own = route_of(exchange), *route;
	struct repeat_facts it = {.task.matches = true};

	for (size_t i = 0; (route = route_at(routes, i)); i++)
		it.task.is_remembered |= route->is_ahead && route->method == own.method;
	it.task.obstacle = find(routes, own) ? TASK_REPLAYABLE : TASK_NEW_PATH;
	return it;
}

/* A server that reaches a later step has skipped the earlier ones, having found their results. */
bool call_routes_add(struct call_routes *routes, const struct exchange *exchange)
{
	struct call_route own = route_of(exchange), *known = find(routes, own);

	if (!known) {
		own.effects = 1;
		return buf_append(&routes->list, &own, sizeof(own)) == 0;
	}
	known->effects++;
	for (struct call_route *route = routes->is_unordered ? known : route_at(routes, 0);
	     route <= known; route++)
		route->is_ahead = false;
	return true;
}

void call_routes_discount(struct call_routes *routes, const struct exchange *exchange)
{
	struct call_route *route = find(routes, route_of(exchange));

	if (route)
		route->effects--;
}

bool call_routes_has_effect_at(const struct call_routes *routes, const struct exchange *exchange)
{
	const struct call_route own = route_of(exchange), *route;

	for (size_t i = 0; (route = route_at(routes, i)); i++) {
		if (route->effects && route->host == own.host)
			return true;
	}
	return false;
}

bool call_routes_init(struct call_routes *routes, const struct call_routes *earlier)
{
	struct call_route *route;

	routes->is_unordered = earlier && earlier->is_unordered;
	buf_init(&routes->list, ROUTES_MAX * sizeof(*route));
	if (earlier && earlier->list.len &&
	    buf_append_str(&routes->list, buf_str(&earlier->list)) != 0)
		return false;
	for (size_t i = 0; (route = route_at(routes, i)); i++)
		route->is_ahead = route->effects > 0;
	return true;
}

void call_routes_fini(struct call_routes *routes)
{
	buf_fini(&routes->list);
}

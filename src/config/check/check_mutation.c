/*
 * Actions that match one GraphQL mutation. Their route is a `graphql` endpoint of their upstream,
 * whether or not the file lists it, so that a mutation cannot pass there as a read.
 */
#include "config/settings/table.h"

#include "base/err.h"
#include "core/graphql_lexer.h"

static int add_endpoint(struct arena *mem, struct route_list *endpoints, const struct route *route)
{
	struct settings_route *routes;

	for (size_t i = 0; i < endpoints->count; i++) {
		if (route_overlaps(&endpoints->routes[i].route, route))
			return 0;
	}
	routes = arena_zalloc(mem, (endpoints->count + 1) * sizeof(*routes));
	if (!routes)
		return fail(FAIL_MEMORY);
	for (size_t i = 0; i < endpoints->count; i++)
		routes[i] = endpoints->routes[i];
	routes[endpoints->count].route = *route;
	*endpoints = (struct route_list){routes, endpoints->count + 1};
	return 0;
}

/* Another upstream with the same URL leads to the same endpoint. */
static int add_endpoints(struct settings *settings, const struct action *action)
{
	int r = 0;

	for (size_t i = 0; r == 0 && i < settings->upstream_count; i++) {
		struct settings_upstream *upstream = &settings->upstreams[i];

		if (str_equal(upstream->url.text, settings->upstreams[action->upstream].url.text))
			r = add_endpoint(&settings->mem, &upstream->graphql, &action->route);
	}
	return r;
}

static void reject_settings(struct reading *reading, const struct action_draft *draft,
			    const char *const *names, size_t count, const char *beside)
{
	for (size_t i = 0; i < count; i++) {
		if (draft_gives(draft, names[i]))
			report_add(reading->report, draft_place(draft, names[i]), "remove it",
				   "%s cannot be combined with %s", names[i], beside);
	}
}

static void check_operation(struct reading *reading, struct action_draft *draft)
{
	static const char *const excluded[] = {"mutation", "tool", "inbox"};

	draft->action.own_tool = STR(""); /* its fields may not name the operation */
	reject_settings(reading, draft, excluded, sizeof(excluded) / sizeof(excluded[0]),
			"operation");
	if (strpbrk(draft->action.operation.at, "*? "))
		report_add(reading->report, draft_place(draft, "operation"),
			   "name one operation, such as SendMessage",
			   "operation has a wildcard or a space");
}

int check_mutation(struct reading *reading, struct action_draft *draft)
{
	static const char *const excluded[] = {"tool", "inbox", "assume_natural", "token.pointer",
					       "downstream_key.field"};
	struct settings *settings = reading->settings;
	struct action *action = &draft->action;

	if (action->operation.len)
		check_operation(reading, draft);
	if (!action->mutation.len)
		return 0;
	action->own_tool = STR(""); /* its fields alone do not make a GraphQL request */
	if (!graphql_is_name(action->mutation))
		report_add(reading->report, draft_place(draft, "mutation"),
			   "use one field of the schema's Mutation type, such as issueCreate",
			   "mutation is `%s`, which is not a GraphQL name",
			   QUOTE(action->mutation));
	reject_settings(reading, draft, excluded, sizeof(excluded) / sizeof(excluded[0]),
			"mutation");
	if (!action->method.len || action->upstream >= settings->upstream_count)
		return 0;
	if (!str_equal(action->method, STR("POST")))
		report_add(reading->report, draft_place(draft, "route"),
			   "use a route such as POST /graphql", "a mutation needs a POST route");
	return add_endpoints(settings, action);
}

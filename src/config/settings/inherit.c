/*
 * Settings that an upstream inherits from the top level. They are resolved once the whole file has
 * been read, so that request handling only has to look at the upstream.
 */
#include "config/settings/table.h"

#include "base/err.h"
#include "config/hosts.h"

static int add_routes(struct arena *mem, struct route_list *list, const struct route_list *more)
{
	struct settings_route *routes;

	if (more->count == 0)
		return 0;
	routes = arena_alloc(mem, (list->count + more->count) * sizeof(*routes));
	if (!routes)
		return fail(FAIL_MEMORY);
	memcpy(routes, more->routes, more->count * sizeof(*routes));
	for (size_t i = 0; i < list->count; i++)
		routes[more->count + i] = list->routes[i];
	*list = (struct route_list){routes, list->count + more->count};
	return 0;
}

int upstreams_inherit(struct reading *reading)
{
	int r = upstreams_inherit_from(reading, 0);

	upstreams_claim_url_hosts(reading->settings);
	return r;
}

/* A client that still calls the old address would otherwise bypass the keys that moved. */
static int add_former_host(struct settings *settings, struct settings_upstream *upstream)
{
	const struct host hosts[] = {host_of_url(&upstream->url),
				     host_of_url(&upstream->moved_from)};
	struct str *texts;

	if (host_equal(&hosts[0], &hosts[1]))
		return 0;
	texts = arena_alloc(&settings->mem, 2 * sizeof(*texts));
	for (size_t n = 0; texts && n < 2; n++)
		texts[n] = arena_str(&settings->mem, str_from(FORMAT_HOST(&hosts[n], 0)));
	if (!texts || !texts[0].at || !texts[1].at)
		return FAIL_MEMORY;
	upstream->hosts = (struct text_list){texts, 2};
	return 0;
}

int upstreams_inherit_from(struct reading *reading, size_t first)
{
	struct settings *settings = reading->settings;
	const struct node *upstreams = node_at(reading->root, "upstreams");
	int r = 0;

	for (size_t i = first; r == 0 && i < settings->upstream_count; i++) {
		struct settings_upstream *upstream = &settings->upstreams[i];
		const struct node *key = node_key(upstreams, upstream->name);
		const struct node *map = key ? key->value : NULL;

		upstream->has_default_host = !node_at(map, "hosts");
		if (!node_at(map, "pause"))
			upstream->pause = true;
		if (!node_at(map, "client_mode"))
			upstream->client_mode = settings->client_mode;
		r = add_routes(&settings->mem, &upstream->reads, &settings->reads);
		if (r == 0 && upstream->has_default_host && !upstream->hosts.count &&
		    upstream->url.text.len && upstream->moved_from.text.len)
			r = add_former_host(settings, upstream);
		if (r == 0)
			r = add_routes(&settings->mem, &upstream->graphql, &settings->graphql);
		if (r == 0)
			r = add_routes(&settings->mem, &upstream->websockets,
				       &settings->websockets);
	}
	return r;
}

static void set_bases(struct route *route, const struct route *bases, size_t count)
{
	route->bases = bases;
	route->base_count = count;
}

static int add_bases(struct settings *settings, size_t index)
{
	struct settings_upstream *upstream = &settings->upstreams[index];
	struct route_list *lists[] = {&upstream->reads, &upstream->graphql, &upstream->creates};
	size_t count = upstream->base_paths.count;
	struct route *bases = arena_alloc(&settings->mem, count * sizeof(*bases));

	if (!bases)
		return fail(FAIL_MEMORY);
	for (size_t i = 0; i < count; i++)
		bases[i] = upstream->base_paths.routes[i].route;
	for (size_t i = 0; i < sizeof(lists) / sizeof(lists[0]); i++) {
		for (size_t j = 0; j < lists[i]->count; j++)
			set_bases(&lists[i]->routes[j].route, bases, count);
	}
	for (size_t i = 0; i < settings->action_count; i++) {
		if (settings->actions[i].upstream == index && !settings->actions[i].tool.len)
			set_bases(&settings->actions[i].route, bases, count);
	}
	return 0;
}

int upstreams_add_bases(struct settings *settings)
{
	int r = 0;

	for (size_t i = 0; r == 0 && i < settings->upstream_count; i++) {
		if (settings->upstreams[i].base_paths.count)
			r = add_bases(settings, i);
	}
	return r;
}

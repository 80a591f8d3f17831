/* Adds upstreams to loaded settings (see implicit_upstream.h). */
#include "config/implicit_upstream.h"

#include "base/err.h"
#include "config/settings/table.h"
#include "config/settings/values.h"

/* The client sets the real limit: a request that worked without the gateway must not time out. */
enum { TIMEOUT_MS = 10 * 60 * 1000, CONNECT_TIMEOUT_MS = 60 * 1000 };

static int fill(struct reading *reading, struct settings_upstream *upstream, struct str url)
{
	struct value_refusal unused;

	if (read_defaults(reading, upstream, OWNER_UPSTREAM) != 0 ||
	    value_url(url, &reading->settings->mem, &upstream->url, &unused) != 0)
		return fail(FAIL_MEMORY);
	upstream->name = upstream->service = upstream->url.text;
	upstream->is_implicit = true;
	upstream->preserve_host = true;
	upstream->auth_check = STR("none");
	upstream->timeout_ms = TIMEOUT_MS;
	upstream->connect_timeout_ms = CONNECT_TIMEOUT_MS;
	return 0;
}

int settings_add_implicit_upstreams(struct settings *settings, const struct str *urls, size_t count)
{
	size_t first = settings->upstream_count;
	struct settings_report report;
	struct reading reading = {.settings = settings, .report = &report};
	struct settings_upstream *all =
		arena_zalloc(&settings->mem, (first + count + 1) * sizeof(*all));
	int r = 0;

	if (!all)
		return fail(FAIL_MEMORY);
	for (size_t i = 0; i < first; i++)
		all[i] = settings->upstreams[i];
	settings_report_init(&report);
	for (size_t i = 0; r == 0 && i < count; i++)
		r = fill(&reading, &all[first + i], urls[i]);
	settings_report_fini(&report);
	settings->upstreams = all;
	settings->upstream_count += count;
	/* The entries of MCP servers follow the upstreams, so they move up. */
	for (size_t i = 0; i < settings->action_count; i++) {
		if (settings->actions[i].upstream >= first)
			settings->actions[i].upstream += count;
	}
	if (r == 0)
		r = upstreams_inherit_from(&reading, first);
	return r == 0 ? append_mcp_upstreams(settings) : r;
}

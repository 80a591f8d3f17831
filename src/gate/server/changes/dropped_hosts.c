/*
 * Warns when a file no longer intercepts a host that live business keys may have come
 * through. A run would send their retries directly.
 *
 * A write does not store the host that its client named. So a document has a line for each host of
 * an upstream, "SERVER HOST FROM_MS TO_MS", and the upstream's writes of that time count. SERVER is
 * the digest in action_keys, and TO_MS is 0 while the host is listed.
 */
#include "gate/server/changes/load.h"

#include "config/hosts.h"
#include "config/mcp.h"
#include "gate/server/documents.h"

#include <inttypes.h>

#define DOCUMENT "intercepted-hosts"

struct period {
	struct host host; /* port 0: as in `hosts` */
	uint64_t server, from_ms, to_ms;
	bool has_keys;
};

static bool read_period(struct str line, struct period *out);
static void add_period(const struct period *period, struct buf *out);
static bool review(struct load *load, const char *file, struct period *period);
static void add_hosts(const struct load *load, size_t action, uint64_t from_ms, struct buf *out);

void load_warn_of_dropped_hosts(struct load *load, const char *file)
{
	[[gnu::cleanup(buf_fini)]] struct buf stored = {.max = STORE_DOCUMENT_VALUE_MAX};
	[[gnu::cleanup(buf_fini)]] struct buf next = {.max = STORE_DOCUMENT_VALUE_MAX};
	struct period period;

	load->failure = documents_read(load->gate, DOCUMENT, &stored);
	for (struct str rest = buf_str(&stored), line; rest.len && str_split(&rest, '\n', &line);) {
		if (read_period(line, &period) && review(load, file, &period))
			add_period(&period, &next);
	}
	for (size_t i = 0; i < load->settings->action_count; i++)
		add_hosts(load, i, stored.len ? (uint64_t)load->now_ms : 0, &next);
	if (!load->failure && !next.is_spoiled && !str_equal(buf_str(&next), buf_str(&stored)))
		documents_write(load->gate, DOCUMENT, buf_str(&next));
}

static bool read_period(struct str line, struct period *out)
{
	struct str word;

	*out = (struct period){0};
	return str_split(&line, ' ', &word) && str_to_u64(word, UINT64_MAX, &out->server) &&
	       str_split(&line, ' ', &word) && host_read(word, &out->host) &&
	       str_split(&line, ' ', &word) && str_to_u64(word, INT64_MAX, &out->from_ms) &&
	       str_to_u64(line, INT64_MAX, &out->to_ms);
}

/* Unless `out` has a line for that server and host. */
static void add_period(const struct period *period, struct buf *out)
{
	char start[2 * HOST_TEXT_SIZE];

	snprintf(start, sizeof(start), "%" PRIu64 " %s ", period->server,
		 FORMAT_HOST(&period->host, 0));
	if (!str_contains(buf_str(out), str_from(start)))
		buf_printf(out, "%s%" PRIu64 " %" PRIu64 "\n", start, period->from_ms,
			   period->to_ms);
}

/* NULL for a local tool, and for an action without business keys. */
static const struct settings_upstream *upstream_of(const struct load *load, size_t action)
{
	const struct settings *settings = load->settings;
	const struct settings_mcp_server *server =
		settings_mcp_server(settings, settings->actions[action].server);
	size_t index =
		server && server->is_remote ? server->upstream : settings->actions[action].upstream;

	return load->keys->actions[action].own.id && index < settings->upstream_count
		       ? &settings->upstreams[index]
		       : NULL;
}

static void add_hosts(const struct load *load, size_t action, uint64_t from_ms, struct buf *out)
{
	const struct settings_upstream *upstream = upstream_of(load, action);
	struct period period = {.server = (uint64_t)load->keys->actions[action].server,
				.from_ms = from_ms};

	if (!upstream_has_hosts(upstream))
		return;
	period.host = host_of_url(&upstream->url);
	if (upstream_intercepts_url(upstream))
		add_period(&period, out);
	for (size_t i = 0; i < upstream->hosts.count; i++) {
		if (host_read(upstream->hosts.texts[i], &period.host))
			add_period(&period, out);
	}
}

/* For an entry without a port, one of its ports is enough. */
static bool still_intercepts(const struct settings_upstream *upstream, struct host host)
{
	const uint16_t listed = host.port, ports[] = {443, 80, upstream->url.port};

	for (size_t i = 0; i < sizeof(ports) / sizeof(ports[0]); i++) {
		host.port = listed ? listed : ports[i];
		if (upstream_intercepts(upstream, &host))
			return true;
	}
	return false;
}

/* The oldest key comes first. */
static bool note_key(void *context, const struct live_key *key, struct arena *mem)
{
	struct period *period = context;

	period->has_keys = key->write->created_ms <= (int64_t)period->to_ms;
	return false;
}

/* Returns whether to keep the line. A server that this file does not have may be another file's. */
static bool review(struct load *load, const char *file, struct period *period)
{
	const struct settings_upstream *upstream = NULL;

	for (size_t i = 0; i < load->settings->action_count; i++) {
		if ((uint64_t)load->keys->actions[i].server != period->server ||
		    !upstream_of(load, i))
			continue;
		upstream = upstream_of(load, i);
		if (still_intercepts(upstream, period->host)) {
			period->to_ms = 0;
			return true;
		}
	}
	if (upstream && !period->to_ms)
		period->to_ms = (uint64_t)load->now_ms;
	for (size_t i = 0; i < load->index.count && !period->has_keys; i++) {
		const struct definition_entry *entry = &load->index.entries[i];
		struct store_live_keys page = {entry->id, (int64_t)period->from_ms};

		if ((uint64_t)entry->server != period->server || !load_is_first_entry(load, i))
			continue;
		if (!upstream)
			return true;
		load_visit_keys(load, &page, note_key, period);
	}
	if (upstream && period->has_keys)
		load_warn(load, WARN_RUN, file,
			  arena_printf(&load->mem,
				       "the hosts of upstream %s no longer include %s, which has "
				       "live business keys, so a retry to that host is sent again",
				       upstream->name.at, FORMAT_HOST(&period->host, 443)),
			  "list it in `hosts` again, unless no program calls it any more");
	return period->has_keys;
}

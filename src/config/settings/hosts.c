/* Reads host names, checks `upstreams.NAME.hosts`, and adds upstreams for --host (see hosts.h). */
#include "config/hosts.h"

#include "base/err.h"
#include "config/settings/table.h"
#include "config/settings/values.h"

#include <arpa/inet.h>

struct host host_of_url(const struct settings_url *url)
{
	struct host host = {.port = url->port};
	struct str name = url->host;
	struct in6_addr address;

	if (name.len && name.at[name.len - 1] == '.')
		name.len--;
	for (size_t i = 0; i < name.len && i < sizeof(host.name) - 1; i++)
		host.name[i] = ascii_lower(name.at[i]);
	if (inet_pton(AF_INET6, host.name, &address) == 1)
		inet_ntop(AF_INET6, &address, host.name, sizeof(host.name));
	return host;
}

static bool has_port(struct str text)
{
	size_t bracket = str_find(text, ']');

	return bracket < text.len ? bracket + 1 < text.len : str_find(text, ':') < text.len;
}

bool host_read(struct str text, struct host *out)
{
	struct str after_colon = str_from_index(text, str_find(text, ':') + 1);
	bool is_bare_ipv6 =
		!str_starts_with(text, STR("[")) && str_find(after_colon, ':') < after_colon.len;
	char bracketed[HOST_TEXT_SIZE];
	struct settings_url url;

	if (!value_is_url_text(text) || text.len + strlen("http://") >= HOST_TEXT_SIZE)
		return false;
	if (is_bare_ipv6) {
		snprintf(bracketed, sizeof(bracketed), "[%.*s]", STR_ARG(text));
		text = str_from(bracketed);
	}
	if (!value_authority(text, &url))
		return false;
	*out = host_of_url(&url);
	if (!has_port(text))
		out->port = 0;
	return true;
}

const char *host_write(const struct host *host, uint16_t usual_port, char out[HOST_TEXT_SIZE])
{
	int len =
		snprintf(out, HOST_TEXT_SIZE, strchr(host->name, ':') ? "[%s]" : "%s", host->name);

	if (host->port && host->port != usual_port)
		snprintf(out + len, HOST_TEXT_SIZE - (size_t)len, ":%u", (unsigned)host->port);
	return out;
}

bool host_synonym(const struct host *host, size_t index, struct host *out)
{
	static const char *const names[] = {"127.0.0.1", "localhost", "::1"};
	const size_t count = sizeof(names) / sizeof(names[0]);

	for (size_t i = 0; index < count && i < count; i++) {
		if (strcmp(host->name, names[i]) != 0)
			continue;
		*out = (struct host){.port = host->port};
		snprintf(out->name, sizeof(out->name), "%s", names[index]);
		return true;
	}
	return false;
}

bool host_is_same(const struct host *a, const struct host *b)
{
	struct host unused;

	return a->port == b->port &&
	       (host_equal(a, b) || (host_synonym(a, 0, &unused) && host_synonym(b, 0, &unused)));
}

size_t upstream_hosts_at(const struct settings_upstream *upstream, size_t index,
			 struct host out[UPSTREAM_HOSTS_PER_ENTRY])
{
	const uint16_t ports[UPSTREAM_HOSTS_PER_ENTRY] = {443, 80, upstream->url.port};
	struct host host;

	if (index >= upstream->hosts.count || !host_read(upstream->hosts.texts[index], &host))
		return 0;
	for (size_t i = 0; i < UPSTREAM_HOSTS_PER_ENTRY; i++) {
		out[i] = host;
		out[i].port = host.port ? host.port : ports[i];
	}
	return host.port ? 1 : UPSTREAM_HOSTS_PER_ENTRY;
}

bool upstream_lists_host(const struct settings_upstream *upstream, const struct host *host)
{
	struct host listed[UPSTREAM_HOSTS_PER_ENTRY];
	size_t count;

	for (size_t i = 0; (count = upstream_hosts_at(upstream, i, listed)); i++) {
		while (count--) {
			if (host_equal(&listed[count], host))
				return true;
		}
	}
	return false;
}

/* The entry that is spelled like `host`, or else one that is the same host. */
static bool find_listed(const struct settings_upstream *upstream, const struct host *host,
			struct host *out)
{
	*out = *host;
	for (size_t i = 0; !upstream_lists_host(upstream, out); i++) {
		if (!host_synonym(host, i, out))
			return false;
	}
	return true;
}

struct host upstream_spell_host(const struct settings_upstream *upstream, const struct host *host)
{
	const struct host own = host_of_url(&upstream->url);
	struct host listed;

	if (find_listed(upstream, host, &listed))
		return listed;
	return host_is_same(&own, host) ? own : *host;
}

bool upstream_intercepts(const struct settings_upstream *upstream, const struct host *host)
{
	const struct host own = host_of_url(&upstream->url);
	struct host listed;

	return find_listed(upstream, host, &listed) ||
	       (upstream_intercepts_url(upstream) && host_is_same(&own, host));
}

static bool shares_url_host(const struct settings *settings, const struct settings_upstream *own)
{
	const struct host host = host_of_url(&own->url);

	for (size_t i = 0; i < settings->upstream_count; i++) {
		const struct settings_upstream *other = &settings->upstreams[i];
		struct host its = host_of_url(&other->url);

		if (other != own && (host_is_same(&its, &host) || find_listed(other, &host, &its)))
			return true;
	}
	return false;
}

/* Only `hosts` says where a stored credential is lent, and which upstream has a shared host. */
void upstreams_claim_url_hosts(struct settings *settings)
{
	for (size_t i = 0; i < settings->upstream_count; i++) {
		struct settings_upstream *upstream = &settings->upstreams[i];

		upstream->has_url_host =
			upstream->has_default_host ||
			(upstream->url.port && !upstream_lends_credential(upstream) &&
			 !shares_url_host(settings, upstream));
	}
}

bool settings_intercepts(const struct settings *settings, const struct host *host)
{
	for (size_t i = 0; i < settings->upstream_count; i++) {
		if (upstream_intercepts(&settings->upstreams[i], host))
			return true;
	}
	return false;
}

bool tunnel_entry_read(struct str text, struct host *out)
{
	const char *last_label;
	struct host domain;

	if (!str_starts_with(text, STR("*.")))
		return host_read(text, out);
	if (!host_read(str_from_index(text, 2), &domain) || strchr(domain.name, ':'))
		return false;
	out->port = domain.port;
	if (snprintf(out->name, sizeof(out->name), "*.%s", domain.name) >= HOST_NAME_SIZE)
		return false;
	last_label = strrchr(out->name, '.') + 1;
	return *last_label >= 'a' && *last_label <= 'z'; /* or it could cover IP addresses */
}

bool tunnel_entry_covers(const struct host *entry, const struct host *host)
{
	return (entry->name[0] == '*'
			? str_ends_with(str_from(host->name), str_from(entry->name + 1))
			: strcmp(entry->name, host->name) == 0) &&
	       (entry->port ? entry->port == host->port : host->port == 443 || host->port == 80);
}

/* With `is_any_port`, the name alone decides. */
static const char *upstream_at(const struct settings *settings, struct host entry, bool is_any_port)
{
	for (size_t i = 0; i < settings->upstream_count; i++) {
		const struct settings_upstream *upstream = &settings->upstreams[i];
		struct host hosts[UPSTREAM_HOSTS_PER_ENTRY] = {host_of_url(&upstream->url)};

		for (size_t at = 0, count = 1; count;
		     count = upstream_hosts_at(upstream, at++, hosts)) {
			while (count--) {
				entry.port = is_any_port ? hosts[count].port : entry.port;
				if (tunnel_entry_covers(&entry, &hosts[count]))
					return upstream->name.at;
			}
		}
	}
	return NULL;
}

const char *tunnel_bypassed_upstream(const struct settings *settings, const struct host *host)
{
	return upstream_at(settings, *host, false);
}

bool settings_tunnels(const struct settings *settings, const struct host *host)
{
	struct host entry;

	for (size_t i = 0; i < settings->proxy.tunnel.count; i++) {
		if (tunnel_entry_read(settings->proxy.tunnel.texts[i], &entry) &&
		    tunnel_entry_covers(&entry, host) &&
		    (entry.name[0] != '*' || !upstream_at(settings, *host, true)))
			return true;
	}
	return false;
}

static bool has_former_host(const struct settings_upstream *upstream)
{
	return upstream->has_default_host && upstream->moved_from.text.len;
}

/* Does a request for the URL in moved_from still reach this upstream's routes? */
static bool gets_former_url(const struct settings *settings, const struct settings_upstream *own)
{
	const struct host former = host_of_url(&own->moved_from);

	for (size_t i = 0; i < settings->upstream_count; i++) {
		const struct settings_upstream *other = &settings->upstreams[i];
		const struct host host = host_of_url(&other->url);

		if (other != own &&
		    (host_equal(&host, &former)
			     ? str_equal(other->url.base_path, own->moved_from.base_path)
			     : !has_former_host(other) && upstream_lists_host(other, &former)))
			return false;
	}
	return str_equal(own->url.base_path, own->moved_from.base_path);
}

/* An upstream before `index` that lists one of these hosts; NULL if there is none. */
static const char *listed_earlier(const struct settings *settings, size_t index,
				  const struct host *hosts, size_t count)
{
	for (size_t i = 0; i < index; i++) {
		if (has_former_host(&settings->upstreams[i]))
			continue;
		for (size_t j = 0; j < count; j++) {
			if (upstream_lists_host(&settings->upstreams[i], &hosts[j]))
				return settings->upstreams[i].name.at;
		}
	}
	return NULL;
}

static void check_entry(struct reading *reading, size_t index, size_t entry, struct place place)
{
	const struct settings_upstream *upstream = &reading->settings->upstreams[index];
	struct host hosts[UPSTREAM_HOSTS_PER_ENTRY];
	size_t count = upstream_hosts_at(upstream, entry, hosts);
	const char *other = listed_earlier(reading->settings, index, hosts, count);
	char shown[QUOTE_SIZE];

	quote(shown, upstream->hosts.texts[entry]);
	if (!count)
		report_add(reading->report, place, HOST_ADVICE,
			   "hosts lists `%s`, which is not a host", shown);
	else if (other)
		report_add(reading->report, place, "list it once, or give each entry its own port",
			   "hosts lists `%s`, which already leads to the upstream %s", shown,
			   other);
}

void check_hosts(struct reading *reading)
{
	const struct node *upstreams = node_at(reading->root, "upstreams");

	for (size_t i = 0; i < reading->settings->upstream_count; i++) {
		const struct settings_upstream *upstream = &reading->settings->upstreams[i];
		const struct node *list =
			upstream->hosts.count
				? node_at(node_key(upstreams, upstream->name)->value, "hosts")
				: NULL;
		size_t entry = 0;

		if (has_former_host(upstream) && !gets_former_url(reading->settings, upstream))
			reading_warn_to(
				WARN_RUN, reading, node_key(upstreams, upstream->name)->place,
				"point every program at the new URL, then set `hosts`",
				"a program that still calls the moved_from URL of %s bypasses "
				"its keys, because that URL has another path or leads to "
				"another upstream",
				upstream->name.at);
		if (!list || list->is_refused)
			continue;
		for (const struct node *item = list->first; item && entry < upstream->hosts.count;
		     item = item->next)
			check_entry(reading, i, entry++, item->place);
	}
}

/* The client sets the real limit: a request that worked without the gateway must not time out. */
enum { CONNECT_TIMEOUT_MS = 60 * 1000 };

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
	upstream->has_timeout = true;
	upstream->connect_timeout_ms = CONNECT_TIMEOUT_MS;
	return 0;
}

int settings_add_implicit_upstreams(struct settings *settings, const struct str *urls, size_t count)
{
	size_t first = settings->upstream_count;
	[[gnu::cleanup(settings_report_fini)]] struct settings_report report = {};
	struct reading reading = {.settings = settings, .report = &report};
	struct settings_upstream *all =
		arena_zalloc(&settings->mem, (first + count + 1) * sizeof(*all));
	int r = 0;

	if (!all)
		return fail(FAIL_MEMORY);
	for (size_t i = 0; i < first; i++)
		all[i] = settings->upstreams[i];
	for (size_t i = 0; r == 0 && i < count; i++)
		r = fill(&reading, &all[first + i], urls[i]);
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

bool host_read_origin(struct str text, struct host *out)
{
	if (str_starts_with_nocase(text, STR("http://")) ||
	    str_starts_with_nocase(text, STR("https://"))) {
		text = str_from_index(text, str_find(text, '/') + 2);
		text.len -= str_ends_with(text, STR("/"));
	}
	return host_read(text, out);
}

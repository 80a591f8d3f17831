/*
 * Puts what the runs need into each new generation of settings.
 *
 * An origin with a profile goes into the configuration before it is read, and any other is appended
 * afterwards. The name of either depends only on the origin, so a retry from a later run meets the
 * same operations. Plain origins have one upstream for each way of reaching them, with equal names.
 *
 * The background thread also uses upstreams that have actions, so each of those has one proxy and
 * one set of roots: its own, or else those of a run that intercepts it.
 */
#include "proxy/gateway/runs.h"

#include "base/err.h"
#include "config/implicit_upstream.h"
#include "gate/reload.h"

#include <stdlib.h>

enum { OVERRIDES_MEMORY = 16 * 1024 * 1024, NAME_DIGEST_BYTES = 6 };

static struct str url_of(const struct run_handover *origin, struct arena *mem)
{
	char host[HOST_TEXT_SIZE];

	return arena_printf(mem, "%s://%s", origin->is_https ? "https" : "http",
			    host_write(&origin->target.host, origin->is_https ? 443 : 80, host));
}

static size_t count_origins(struct proxy_runs *runs)
{
	struct list *link, *after;
	size_t count = 0;

	list_for_each (link, after, &runs->list)
		count += list_entry(link, struct run, link)->origin_count;
	return count;
}

/* The name prefixes its actions' names, which are short, so it has a digest of the URL. */
static bool add_profile(struct settings_run_upstream *list, size_t *count,
			const struct run_handover *origin, struct arena *mem)
{
	char digits[2 * NAME_DIGEST_BYTES + 1] = "";
	struct str url = url_of(origin, mem), name;
	struct hash digest;

	if (!url.at)
		return false;
	hash_bytes(url.at, url.len, &digest);
	hex_write(digest.bytes, NAME_DIGEST_BYTES, digits);
	name = arena_printf(mem, "%s-%s", origin->target.profile, digits);
	for (size_t i = 0; name.at && i < *count; i++) {
		if (strcmp(list[i].name, name.at) == 0)
			return true;
	}
	list[*count] = (struct settings_run_upstream){
		name.at, arena_str(mem, str_from(origin->target.profile)).at, url.at};
	return name.at && list[(*count)++].profile;
}

static bool list_profiles(struct proxy_runs *runs, struct settings_override *out, struct arena *mem)
{
	struct settings_run_upstream *list =
		arena_alloc(mem, (count_origins(runs) + 1) * sizeof(*list));
	struct list *link, *after;

	if (!list)
		return false;
	out->run_upstreams = list;
	out->run_upstream_count = 0;
	list_for_each (link, after, &runs->list) {
		const struct run *run = list_entry(link, struct run, link);

		for (size_t i = 0; i < run->origin_count; i++) {
			if (run->origins[i].target.profile[0] &&
			    !add_profile(list, &out->run_upstream_count, &run->origins[i], mem))
				return false;
		}
	}
	return true;
}

/* Overrides that fail to load must not stay, or every later reload would fail too. */
bool runs_reload(struct proxy_runs *runs)
{
	struct gate *gate = runs->gate;
	const struct settings_override before = gate->overrides;
	struct arena mem;

	arena_init(&mem, OVERRIDES_MEMORY);
	if (list_profiles(runs, &gate->overrides, &mem) && gate_reload_for_run(gate)) {
		arena_fini(&runs->mem);
		runs->mem = mem;
		return true;
	}
	gate->overrides.run_upstreams = before.run_upstreams;
	gate->overrides.run_upstream_count = before.run_upstream_count;
	arena_fini(&mem);
	return false;
}

static const char *proxy_for(const struct run *run, const struct settings_upstream *upstream)
{
	const struct host host = host_of_url(&upstream->url);

	return egress_proxy(&run->egress, &host, upstream->url.is_tls);
}

static bool takes_roots(const struct settings_upstream *upstream)
{
	return upstream->url.is_tls && upstream->verify && !upstream->ca_file.len;
}

static int apply_egress(struct settings *settings, struct settings_upstream *upstream,
			const struct run *run)
{
	if (!upstream->proxy.len)
		upstream->proxy = arena_str(&settings->mem, str_from(proxy_for(run, upstream)));
	if (takes_roots(upstream) && run->egress.roots) {
		upstream->ca_file = arena_printf(&settings->mem, "/proc/self/fd/%d", run->roots_fd);
		if (!upstream->ca_file.at)
			return fail(FAIL_MEMORY);
	}
	return upstream->proxy.at ? 0 : fail(FAIL_MEMORY);
}

static bool intercepts(const struct run *run, const struct settings_upstream *upstream)
{
	const struct host host = host_of_url(&upstream->url);
	const struct run_target *target = run_target_find(run->targets, run->target_count, &host);

	if (upstream->is_implicit)
		return target && str_equal(upstream->profile, str_from(target->profile));
	return target || upstream_has_hosts(upstream);
}

static bool would_differ(const struct settings_upstream *upstream, const struct run *a,
			 const struct run *b)
{
	return (!upstream->proxy.len &&
		strcmp(proxy_for(a, upstream), proxy_for(b, upstream)) != 0) ||
	       (takes_roots(upstream) && a->egress.roots != b->egress.roots);
}

/* The oldest live run that intercepts it, or else the one that ended last. */
static const struct run *choose_run(struct proxy_runs *runs,
				    const struct settings_upstream *upstream)
{
	const struct run *chosen = NULL;
	struct list *link, *after;

	list_for_each (link, after, &runs->list) {
		struct run *run = list_entry(link, struct run, link);

		if (!intercepts(run, upstream))
			continue;
		if (!chosen || chosen->has_ended)
			chosen = run;
		else if (!run->has_ended && would_differ(upstream, chosen, run))
			snprintf(run->conflict, sizeof(run->conflict), "%s", upstream->name.at);
	}
	return chosen;
}

static void mark_if_added(const struct settings_override *overrides,
			  struct settings_upstream *upstream)
{
	for (size_t i = 0; i < overrides->run_upstream_count; i++) {
		if (!str_equal(upstream->name, str_from(overrides->run_upstreams[i].name)))
			continue;
		upstream->is_implicit = true;
		upstream->auth_check =
			STR("none"); /* it must not get other upstreams' credentials */
	}
}

struct plain_origins {
	struct str *urls;
	const struct run **runs;
	size_t count;
};

static bool add_plain(struct plain_origins *plain, const struct run *run,
		      const struct run_handover *origin, struct arena *mem)
{
	struct str url = url_of(origin, mem);

	for (size_t i = 0; url.at && i < plain->count; i++) {
		if (str_equal(plain->urls[i], url) &&
		    plain->runs[i]->egress_digest == run->egress_digest)
			return true;
	}
	plain->urls[plain->count] = url;
	plain->runs[plain->count++] = run;
	return url.at != NULL;
}

/* A path outside a declared upstream's base path is on the same server, and is reached alike. */
static void copy_connection(const struct settings *settings, struct settings_upstream *upstream)
{
	for (size_t i = 0; i < settings->upstream_count; i++) {
		const struct settings_upstream *declared = &settings->upstreams[i];

		if (declared->is_implicit || declared->url.is_tls != upstream->url.is_tls ||
		    !str_equal(declared->url.authority, upstream->url.authority))
			continue;
		upstream->ca_file = declared->ca_file;
		upstream->verify = declared->verify;
		upstream->proxy = declared->proxy;
		return;
	}
}

static int add_plain_upstreams(struct proxy_runs *runs, struct settings *settings)
{
	size_t most = count_origins(runs) + 1, first = settings->upstream_count;
	struct plain_origins plain = {arena_alloc(&settings->mem, most * sizeof(struct str)),
				      arena_alloc(&settings->mem, most * sizeof(struct run *)), 0};
	struct list *link, *after;
	int r;

	if (!plain.urls || !plain.runs)
		return fail(FAIL_MEMORY);
	list_for_each (link, after, &runs->list) {
		const struct run *run = list_entry(link, struct run, link);

		for (size_t i = 0; i < run->origin_count; i++) {
			if (!run->origins[i].target.profile[0] &&
			    !add_plain(&plain, run, &run->origins[i], &settings->mem))
				return fail(FAIL_MEMORY);
		}
	}
	r = plain.count ? settings_add_implicit_upstreams(settings, plain.urls, plain.count) : 0;
	for (size_t i = 0; r == 0 && i < plain.count; i++) {
		struct settings_upstream *upstream = &settings->upstreams[first + i];

		upstream->egress = plain.runs[i]->egress_digest;
		copy_connection(settings, upstream);
		r = apply_egress(settings, upstream, plain.runs[i]);
	}
	return r;
}

/* A run's environment never changes the declared upstreams of `serve`, which has other clients. */
int runs_extend_settings(void *owner, struct settings *settings)
{
	struct proxy_runs *runs = owner;
	const struct settings_override *overrides = &runs->gate->overrides;
	size_t loaded = settings->upstream_count;
	int r;

	for (size_t i = 0; i < loaded; i++)
		mark_if_added(overrides, &settings->upstreams[i]);
	r = add_plain_upstreams(runs, settings);
	for (size_t i = 0; r == 0 && i < loaded; i++) {
		struct settings_upstream *upstream = &settings->upstreams[i];
		const struct run *run = upstream->is_implicit || overrides->is_background
						? choose_run(runs, upstream)
						: NULL;

		if (run)
			r = apply_egress(settings, upstream, run);
	}
	return r;
}

static bool add_target(struct run_shared *shared, const struct host *host)
{
	if (run_target_find(shared->targets, shared->target_count, host))
		return true;
	if (shared->target_count >= RUN_TARGETS_MAX)
		return false;
	shared->targets[shared->target_count++] = (struct run_target){.host = *host};
	return true;
}

bool runs_add_configured_hosts(const struct settings *settings, struct run_shared *shared)
{
	bool fits = true;

	for (size_t i = 0; i < settings->upstream_count; i++) {
		const struct settings_upstream *upstream = &settings->upstreams[i];
		struct host hosts[UPSTREAM_HOSTS_PER_ENTRY] = {host_of_url(&upstream->url)};
		size_t count;

		if (upstream_has_hosts(upstream) && !upstream->hosts.count)
			fits &= add_target(shared, &hosts[0]);
		for (size_t entry = 0; (count = upstream_hosts_at(upstream, entry, hosts));
		     entry++) {
			for (size_t j = 0; j < count; j++)
				fits &= add_target(shared, &hosts[j]);
		}
	}
	return fits;
}

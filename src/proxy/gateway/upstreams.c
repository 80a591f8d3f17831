/*
 * Puts what a run needs into each load of its settings (see upstreams.h).
 *
 * An origin with a profile goes into the configuration before it is read, and any other is appended
 * afterwards. The name of either depends only on the origin. An upstream that gets the run's proxy
 * or roots is marked with their digest, so no other run's are ever used for its operations.
 */
#include "proxy/gateway/upstreams.h"

#include "base/err.h"
#include "config/hosts.h"

#include <fcntl.h>
#include <sodium.h>
#include <stdlib.h>
#include <unistd.h>

enum { NAME_DIGEST_BYTES = 6 };

/* The name prefixes its actions' names, which are short, so it has a digest of the URL. */
static void describe(struct run_origin *origin)
{
	const struct run_handover *handover = &origin->handover;
	char digits[2 * NAME_DIGEST_BYTES + 1] = "";
	struct hash digest;

	snprintf(origin->url, sizeof(origin->url), "%s://%s", handover->is_https ? "https" : "http",
		 FORMAT_HOST(&handover->target.host, handover->is_https ? 443 : 80));
	hash_bytes(origin->url, strlen(origin->url), &digest);
	hex_write(digest.bytes, NAME_DIGEST_BYTES, digits);
	snprintf(origin->name, sizeof(origin->name), "%s-%s", handover->target.profile, digits);
}

void run_upstreams_truncate(struct run_upstreams *upstreams, size_t count)
{
	size_t profiles = 0;

	for (size_t i = 0; i < count; i++) {
		const struct run_origin *origin = &upstreams->origins[i];

		if (origin->handover.target.profile[0])
			upstreams->profiles[profiles++] = (struct settings_run_upstream){
				origin->name, origin->handover.target.profile, origin->url,
				upstreams->confirms};
	}
	upstreams->origin_count = count;
	upstreams->extension.upstream_count = profiles;
}

bool run_upstreams_add(struct run_upstreams *upstreams, const struct run_handover *origin)
{
	size_t count = upstreams->origin_count;

	for (size_t i = 0; i < count; i++) {
		const struct run_handover *known = &upstreams->origins[i].handover;

		if (known->is_https == origin->is_https &&
		    host_equal(&known->target.host, &origin->target.host))
			return true;
	}
	if (count == RUN_ORIGINS_MAX)
		return false;
	upstreams->origins[count].handover = *origin;
	describe(&upstreams->origins[count]);
	run_upstreams_truncate(upstreams, count + 1);
	return true;
}

static void mark_route(struct settings_upstream *upstream, struct str added)
{
	struct hasher hasher;

	hasher_init(&hasher);
	hasher_add(&hasher, &upstream->route, sizeof(upstream->route));
	hasher_add_part(&hasher, added);
	upstream->route = hasher_end_number(&hasher);
}

static int apply_egress(struct settings *settings, struct settings_upstream *upstream,
			const struct egress *egress)
{
	const struct host host = host_of_url(&upstream->url);
	struct str proxy = str_from(egress_proxy(egress, &host, upstream->url.is_tls));

	if (!upstream->proxy.len && proxy.len) {
		upstream->proxy = arena_str(&settings->mem, proxy);
		if (!upstream->proxy.at)
			return fail(FAIL_MEMORY);
		mark_route(upstream, proxy);
	}
	if (upstream->url.is_tls && upstream->verify && !upstream->ca_file.len && egress->roots) {
		upstream->ca_file = arena_printf(&settings->mem, "/proc/self/fd/%d",
						 settings->project.roots_fd);
		if (!upstream->ca_file.at)
			return fail(FAIL_MEMORY);
		mark_route(upstream, str_of((const char *)&egress->roots, sizeof(egress->roots)));
	}
	return 0;
}

static void mark_if_added(const struct project_extension *extension,
			  struct settings_upstream *upstream)
{
	for (size_t i = 0; i < extension->upstream_count; i++) {
		if (!str_equal(upstream->name, str_from(extension->upstreams[i].name)))
			continue;
		upstream->is_implicit = true;
		upstream->auth_check =
			STR("none"); /* it must not get other upstreams' credentials */
	}
}

/* A path outside a declared upstream's base path is on the same server, and is reached alike. */
static void copy_connection(const struct settings *settings, struct settings_upstream *upstream)
{
	for (size_t i = 0; i < settings->upstream_count; i++) {
		const struct settings_upstream *declared = &settings->upstreams[i];

		if (declared->is_implicit || declared->url.is_tls != upstream->url.is_tls ||
		    !upstream_shares_host(upstream, declared))
			continue;
		upstream->ca_file = declared->ca_file;
		upstream->verify = declared->verify;
		upstream->proxy = declared->proxy;
		return;
	}
}

static int add_plain_upstreams(const struct run_upstreams *upstreams, struct settings *settings)
{
	struct str urls[RUN_ORIGINS_MAX];
	size_t count = 0, first = settings->upstream_count;
	int r;

	for (size_t i = 0; i < upstreams->origin_count; i++) {
		if (!upstreams->origins[i].handover.target.profile[0])
			urls[count++] = str_from(upstreams->origins[i].url);
	}
	r = count ? settings_add_implicit_upstreams(settings, urls, count) : 0;
	for (size_t i = 0; r == 0 && i < count; i++)
		copy_connection(settings, &settings->upstreams[first + i]);
	return r;
}

static bool intercepts(const struct run_upstreams *upstreams,
		       const struct settings_upstream *upstream)
{
	const struct host host = host_of_url(&upstream->url);

	for (size_t i = 0; i < upstreams->origin_count; i++) {
		if (strcmp(upstreams->origins[i].handover.target.host.name, host.name) == 0)
			return true;
	}
	return upstream_has_hosts(upstream);
}

/* A run's environment never changes the declared upstreams of `serve`, which has other clients. */
static int extend(struct project_extension *extension, struct settings *settings)
{
	const struct run_upstreams *upstreams =
		list_entry(extension, struct run_upstreams, extension);
	int r;

	if (upstreams->egress.roots) {
		settings->project.roots_fd = fcntl(upstreams->roots_fd, F_DUPFD_CLOEXEC, 1);
		if (settings->project.roots_fd < 0)
			return fail(FAIL_IO);
	}
	for (size_t i = 0; i < settings->upstream_count; i++)
		mark_if_added(extension, &settings->upstreams[i]);
	r = add_plain_upstreams(upstreams, settings);
	for (size_t i = 0; r == 0 && i < settings->upstream_count; i++) {
		struct settings_upstream *upstream = &settings->upstreams[i];

		if (upstream->is_implicit ||
		    (upstreams->is_background && intercepts(upstreams, upstream)))
			r = apply_egress(settings, upstream, &upstreams->egress);
	}
	return r;
}

static void release(struct project_extension *extension)
{
	struct run_upstreams *upstreams = list_entry(extension, struct run_upstreams, extension);

	close(upstreams->roots_fd);
	sodium_memzero(&upstreams->egress, sizeof(upstreams->egress));
	free(upstreams);
}

struct run_upstreams *run_upstreams_new(const struct egress *egress, int roots_fd,
					bool is_background)
{
	struct run_upstreams *upstreams = calloc(1, sizeof(*upstreams));

	if (!upstreams)
		return NULL;
	upstreams->roots_fd = fcntl(roots_fd, F_DUPFD_CLOEXEC, 0);
	if (upstreams->roots_fd < 0) {
		free(upstreams);
		return NULL;
	}
	upstreams->extension = (struct project_extension){
		.upstreams = upstreams->profiles, .extend = extend, .release = release};
	upstreams->is_background = is_background;
	upstreams->egress = *egress;
	return upstreams;
}

static bool add_target(struct run_shared *shared, const struct host *host,
		       enum run_target_kind kind)
{
	if (run_target_find(shared->targets, shared->target_count, host))
		return true;
	if (shared->target_count >= RUN_TARGETS_MAX)
		return false;
	shared->targets[shared->target_count++] = (struct run_target){.host = *host, .kind = kind};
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
			fits &= add_target(shared, &hosts[0], TARGET_NAMED);
		for (size_t entry = 0; (count = upstream_hosts_at(upstream, entry, hosts));
		     entry++) {
			for (size_t j = 0; j < count; j++)
				fits &= add_target(shared, &hosts[j], TARGET_NAMED);
		}
	}
	for (size_t i = 0; i < settings->upstream_count; i++) {
		const struct host own = host_of_url(&settings->upstreams[i].url);

		if (upstream_intercepts_url(&settings->upstreams[i]))
			fits &= add_target(shared, &own, TARGET_URL);
	}
	for (size_t i = 0, count = shared->target_count; i < count; i++) {
		const struct host *host = &shared->targets[i].host;
		struct host synonym;

		for (size_t n = 0; host->port && host_synonym(host, n, &synonym); n++)
			fits &= add_target(shared, &synonym, TARGET_SYNONYM);
	}
	return fits;
}

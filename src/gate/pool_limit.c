/*
 * A pool opens a connection whenever a request finds none idle, so its limit only has to keep the
 * process within its descriptors and memory. Upstreams without max_connections divide these evenly,
 * so that a slow one cannot starve the others.
 */
#include "gate/pool_limit.h"

#include "gate/memory_limit.h"

#include <sys/resource.h>

enum {
	CONNECTION_BYTES = 64 * 1024, /* with TLS, at the peak of its handshake */
	HTTPS_PROXY_COST = 4,	      /* a second TLS session, and libcurl's descriptors */
	SMALLEST_SHARE = 256,	      /* with many upstreams, few are busy at the same time */
};

static uint64_t smaller(uint64_t a, uint64_t b)
{
	return a < b ? a : b;
}

struct pool_resources pool_resources_read(const struct settings *settings)
{
	struct rlimit files = {.rlim_cur = RLIM_INFINITY};

	getrlimit(RLIMIT_NOFILE, &files);
	return (struct pool_resources){files.rlim_cur, memory_limit_budget(settings)};
}

/* What limits.max_connections leaves. If that setting is out of reach anyway, a quarter. */
static uint64_t spare_files(const struct settings *settings, uint64_t files)
{
	uint64_t taken = (uint64_t)settings->limits.max_connections + POOL_OTHER_FILES;

	return files > taken && files - taken > files / 4 ? files - taken : files / 4;
}

size_t pool_limit(const struct settings *settings, size_t upstream, struct pool_resources resources)
{
	const struct settings_upstream *own = &settings->upstreams[upstream];
	uint64_t total = smaller(spare_files(settings, resources.files),
				 resources.memory_budget / CONNECTION_BYTES);
	uint64_t share, sharers = 1;

	if (own->max_connections)
		return own->max_connections;
	for (size_t i = 0; i < settings->upstream_count; i++)
		sharers += i != upstream && !settings->upstreams[i].max_connections;
	if (str_starts_with_nocase(own->proxy, STR("https:")))
		total /= HTTPS_PROXY_COST;
	share = total / sharers < SMALLEST_SHARE ? smaller(total, SMALLEST_SHARE) : total / sharers;
	return share ? (size_t)share : 1;
}

/*
 * Fits the memory budget and the connection pools to the resources of the process.
 *
 * The budget is at most half of what the operating system allows the process. The other half is
 * for thread stacks, the store's caches, connections and allocator fragmentation.
 *
 * A pool opens a connection whenever a request finds none idle, so its limit only has to keep the
 * process within its descriptors and memory. Upstreams without max_connections divide these evenly,
 * so that a slow one cannot starve the others.
 */
#include "gate/resource_limits.h"

#include "gate/project.h"

#include <sys/param.h>
#include <sys/resource.h>

static uint64_t process_limit(void)
{
	uint64_t bytes = uv_get_constrained_memory(); /* the cgroup's; 0: none */
	struct rlimit limit;

	if (!bytes)
		bytes = UINT64_MAX;
	if (getrlimit(RLIMIT_DATA, &limit) == 0 && limit.rlim_cur < bytes)
		bytes = limit.rlim_cur;
	if (getrlimit(RLIMIT_AS, &limit) == 0 && limit.rlim_cur < bytes)
		bytes = limit.rlim_cur;
	return bytes;
}

/* limits.memory, or less if the operating system allows less. */
static size_t memory_limit_budget(const struct settings *settings)
{
	uint64_t allowed = process_limit() / 2;

	return settings->limits.memory < allowed ? settings->limits.memory : (size_t)allowed;
}

void memory_limit_apply(struct gate *gate)
{
	const struct settings *largest = gate_settings(gate), *settings = NULL;
	struct log_line line;
	size_t bytes;

	while ((settings = gate_next_settings(gate, settings))) {
		if (settings->limits.memory > largest->limits.memory)
			largest = settings;
	}
	bytes = memory_limit_budget(largest);
	if (bytes < largest->limits.memory) {
		log_begin(&line, gate->log, LOG_WARNING, "memory-budget-reduced");
		log_int(&line, "bytes", (int64_t)bytes);
		log_text(&line, "what",
			 "limits.memory is more than half of this process's memory limit; raise "
			 "that limit or lower the setting");
		log_end(&line);
	}
	memory_set_limit(&gate->memory, bytes);
}

enum {
	CONNECTION_BYTES = 64 * 1024, /* with TLS, at the peak of its handshake */
	HTTPS_PROXY_COST = 4,	      /* a second TLS session, and libcurl's descriptors */
	SMALLEST_SHARE = 256,	      /* with many upstreams, few are busy at the same time */
};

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
	uint64_t files = spare_files(settings, resources.files);
	uint64_t total = MIN(files, resources.memory_budget / CONNECTION_BYTES);
	uint64_t share, sharers = 1;

	if (own->max_connections)
		return own->max_connections;
	for (size_t i = 0; i < settings->upstream_count; i++)
		sharers += i != upstream && !settings->upstreams[i].max_connections;
	if (str_starts_with_nocase(own->proxy, STR("https:")))
		total /= HTTPS_PROXY_COST;
	share = total / sharers < SMALLEST_SHARE ? MIN(total, SMALLEST_SHARE) : total / sharers;
	return share ? (size_t)share : 1;
}

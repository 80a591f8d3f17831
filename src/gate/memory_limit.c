/*
 * The budget is at most half of what the operating system allows the process. The other half is
 * for thread stacks, the store's caches, connections and allocator fragmentation.
 */
#include "gate/memory_limit.h"
#include "gate/project.h"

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

size_t memory_limit_budget(const struct settings *settings)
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

/* Leases and permits (see lease.h). */
#include "base/lease.h"

#include <time.h>

int64_t lease_clock_ms(void)
{
	struct timespec now;

	clock_gettime(CLOCK_BOOTTIME, &now);
	return (int64_t)now.tv_sec * 1000 + now.tv_nsec / 1000000;
}

void lease_extend(struct lease *lease, int64_t until_ms)
{
	if (lease_clock_ms() >= lease->until_ms)
		lease->term++;
	lease->until_ms = until_ms;
}

struct permit lease_permit(const struct lease *lease)
{
	return (struct permit){lease, lease->term};
}

/* The term is read last, because lease_extend() writes it first. */
bool permit_is_valid(struct permit permit)
{
	if (permit.lease && permit.lease->confirm)
		permit.lease->confirm(permit.lease);
	return !permit.lease ||
	       (lease_clock_ms() < permit.lease->until_ms && permit.lease->term == permit.term);
}

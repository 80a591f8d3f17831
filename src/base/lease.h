/*
 * A lease that one thread renews and any thread checks. Its clock keeps running while the process
 * is stopped or the machine is suspended.
 */
#ifndef BASE_LEASE_H
#define BASE_LEASE_H

#include <stdint.h>

struct lease {
	_Atomic int64_t until_ms;
	_Atomic uint64_t term; /* grows whenever the lease is regained after expiring */
	void (*confirm)(const struct lease *lease); /* optional: called at each check */
};

/* Valid while the lease is held without interruption. A zeroed permit is always valid. */
struct permit {
	const struct lease *lease;
	uint64_t term;
};

int64_t lease_clock_ms(void);
void lease_extend(struct lease *lease, int64_t until_ms);
struct permit lease_permit(const struct lease *lease);
bool permit_is_valid(struct permit permit);

#endif

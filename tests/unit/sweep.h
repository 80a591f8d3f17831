/*
 * Samples of long sweeps. `make test` sets COUNTERFOIL_ROTATION to select one. Without that
 * variable, every variant runs.
 */
#ifndef TESTS_SWEEP_H
#define TESTS_SWEEP_H

#include <stdint.h>
#include <stdlib.h>

/* True for one of any `one_in` consecutive variants. */
static inline bool sweep_includes(uint64_t variant, uint64_t one_in)
{
	const char *rotation = getenv("COUNTERFOIL_ROTATION");

	return !rotation || (strtoull(rotation, NULL, 16) + variant) % one_in == 0;
}

#endif

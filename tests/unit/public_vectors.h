/* Locate published test data that is not part of this repository (see tests/README.md). */
#ifndef TESTS_UNIT_PUBLIC_VECTORS_H
#define TESTS_UNIT_PUBLIC_VECTORS_H

#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

enum { PUBLIC_VECTORS_SKIPPED = 77, PUBLIC_VECTORS_PATH_MAX = 4096 };

/*
 * Find the directory `name` in $COUNTERFOIL_VECTORS. If that is unset, look in shared/vectors
 * beside the checkout ($COUNTERFOIL_SOURCE) or one of its parents. On false, the reason has been
 * printed, and the program should exit with PUBLIC_VECTORS_SKIPPED.
 */
static inline bool public_vectors_find(const char *name, char path[PUBLIC_VECTORS_PATH_MAX])
{
	static const char *const parents[] = {"..", "../..", "../../..", "../../../.."};
	const char *root = getenv("COUNTERFOIL_VECTORS"), *source = getenv("COUNTERFOIL_SOURCE");

	if (root) {
		snprintf(path, PUBLIC_VECTORS_PATH_MAX, "%s/%s", root, name);
		if (access(path, R_OK) == 0)
			return true;
	}
	for (size_t i = 0; !root && source && i < sizeof(parents) / sizeof(parents[0]); i++) {
		snprintf(path, PUBLIC_VECTORS_PATH_MAX, "%s/%s/shared/vectors/%s", source,
			 parents[i], name);
		if (access(path, R_OK) == 0)
			return true;
	}
	fprintf(stderr, "skipped: the public vectors are missing; "
			"set COUNTERFOIL_VECTORS as tests/README.md describes\n");
	return false;
}

#endif

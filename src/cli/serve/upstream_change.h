/* Keeps `serve --upstream` from replaying one API's responses for another. */
#ifndef CLI_SERVE_UPSTREAM_CHANGE_H
#define CLI_SERVE_UPSTREAM_CHANGE_H

#include "gate/gate.h"

/*
 * Records the upstream's URL in the store of a gateway that is open, but not started. Returns 0, or
 * sets `why`: FAIL_CONFIG if --data is missing and the store has live writes for another URL, or
 * the store's failure.
 */
[[nodiscard]] int upstream_change_check(struct gate *gate, char *why, size_t why_size);

#endif

/* The body of `counterfoil serve`, which a drill also runs. */
#ifndef CLI_SERVE_CMD_SERVE_H
#define CLI_SERVE_CMD_SERVE_H

#include "gate/gate.h"

/* Runs between opening and starting the gateway. 0, or a failure with `why`. */
typedef int serve_prepare(void *owner, struct gate *gate, char *why, size_t why_size);

/* Serves until it is stopped, and returns the exit status. `file` and `prepare` may be NULL. */
[[nodiscard]] int serve_gateway(const char *file, const struct settings_override *overrides,
				serve_prepare *prepare, void *owner);

#endif

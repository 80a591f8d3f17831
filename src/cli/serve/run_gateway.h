/* The start of `counterfoil run --gateway`. Results are exit statuses, after any message. */
#ifndef CLI_SERVE_RUN_GATEWAY_H
#define CLI_SERVE_RUN_GATEWAY_H

#include "cli/serve/cmd_run.h"

/* Takes the place of the steps up to supervision_attach(). */
[[nodiscard]] int run_gateway_prepare(struct supervision *run, const struct command_call *call);

/* Under such a run, refuses `what`, whose local gateway could write around the remote one. */
[[nodiscard]] int run_gateway_refuse_local(const char *what, const char *advice);

#endif

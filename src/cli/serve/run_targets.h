/* The hosts that `counterfoil run` is told to intercept, and their profiles. */
#ifndef CLI_SERVE_RUN_TARGETS_H
#define CLI_SERVE_RUN_TARGETS_H

#include "cli/command.h"

struct run_shared;

/* Fills shared->targets from the two options. EXIT_DONE, or EXIT_USAGE after a message. */
[[nodiscard]] int run_targets_read(const struct command_call *call, size_t host_option,
				   size_t profile_option, struct run_shared *shared);

/* The same, without keeping them. */
[[nodiscard]] int run_targets_check(const struct command_call *call, size_t host_option,
				    size_t profile_option);

#endif

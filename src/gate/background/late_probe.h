/* Applies a probe that was declared or changed after a version 2 write was sent. Pure. */
#ifndef GATE_LATE_PROBE_H
#define GATE_LATE_PROBE_H

#include "gate/policy.h"
#include "store/command.h"

struct vault;

/*
 * Gives found->operation the question of the policy's present probe, in found->mem and not in the
 * store. *out_key_term is then for store_move.key_term. Returns why that probe cannot be used, or
 * NULL, also if there is nothing to change.
 */
const char *late_probe_apply(const struct policy *policy, const struct vault *vault,
			     struct store_command *found, int64_t *out_key_term);

#endif

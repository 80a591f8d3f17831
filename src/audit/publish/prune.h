/*
 * What is left of a pruned bundle.
 *
 * Verification needs certificates, epoch seals and erasure entries for ever. If a bundle holds any,
 * pruning replaces it with NNN.kept: the same bundle, with every encrypted entry made empty.
 */
#ifndef AUDIT_PRUNE_H
#define AUDIT_PRUNE_H

#include "audit/files/log_reader.h"

#include <stdint.h>

/* Replaces `out` with the kept entries of bundle `index`; empty if there are none. 0, or < 0. */
[[nodiscard]] int prune_read_kept(const struct log_reader *log, uint64_t index, struct buf *out);

#endif

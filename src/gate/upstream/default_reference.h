/*
 * The reference of a write that has no action, or a named one: the `id` in its response, or the end
 * of its Location.
 *
 * It is a guess that helps operators find the write, so it may rule out a probe's hit, but never
 * prove one. References are stored unencrypted and shown to every role, so a value that would be
 * masked is not used.
 */
#ifndef GATE_UPSTREAM_DEFAULT_REFERENCE_H
#define GATE_UPSTREAM_DEFAULT_REFERENCE_H

#include "gate/upstream/forward.h"

bool default_reference_applies(const struct policy *policy);

/* Call it once the write has succeeded. The result is in forward->mem, or empty. */
struct str default_reference(const struct forward *forward);

/* The same for the JSON that a probe or lookup found for the write to `target`. */
struct str default_reference_of_hit(struct str target, struct str hit, struct arena *mem);

#endif

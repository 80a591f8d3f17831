/*
 * Keeps a stored response from a request that has the write's account and credential, but may
 * still be another user's: it lacks a secret or a header that the write had.
 */
#ifndef GATE_FLOW_CONCEALMENT_H
#define GATE_FLOW_CONCEALMENT_H

#include "config/settings.h"
#include "core/fingerprint/header_digests.h"
#include "store/record.h"

struct vault;

/* `asker` is a status query, or a request that differs from the write. In doubt, it is due. */
bool concealment_is_due(const struct settings *settings, struct vault *vault,
			const struct store_operation *write, const struct header_check *asker,
			struct arena *mem);

/* Has it no key, like a recorded write? Then a repeat would be sent, instead of replayed. */
bool concealment_is_final(const struct settings *settings, const struct store_operation *write);

/* Removes the response, and what was copied from it. */
void concealment_apply(struct store_operation *write);

#endif

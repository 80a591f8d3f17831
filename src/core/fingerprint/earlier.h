/*
 * Recognise a request that was fingerprinted before some of its fields became server_assigned, or
 * before a profile declared its action. That action has no rules, and has the `method` of such an
 * undeclared write as `undeclared_as`.
 */
#ifndef CORE_FINGERPRINT_EARLIER_H
#define CORE_FINGERPRINT_EARLIER_H

#include "core/fingerprint/fingerprint.h"

/*
 * Whether `request` has the fingerprint `stored` without its action, or if some of the
 * server_assigned fields count after all. A match means that those fields are unchanged too. Each
 * try parses the request in an arena of at most `memory_max` bytes.
 */
bool fingerprint_matches_earlier(const struct fingerprint_request *request,
				 const struct hash *stored, size_t memory_max);

#endif

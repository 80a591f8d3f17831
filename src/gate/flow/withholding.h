/*
 * Keeps a stored response from a request that has the write's account and credential, but may
 * still be another user's: it lacks a secret or a header that the write had.
 */
#ifndef GATE_FLOW_WITHHOLDING_H
#define GATE_FLOW_WITHHOLDING_H

#include "config/settings.h"
#include "core/fingerprint/header_digests.h"
#include "store/record.h"

struct request;
struct vault;

/* `asker` is a status query, or a request that differs from the write. In doubt, it applies. */
bool withholding_applies(const struct settings *settings, struct vault *vault,
			 const struct store_operation *write, const struct header_check *asker,
			 struct arena *mem);

/* May a request with a business key see another write's values and result? In doubt, it may not. */
bool withholding_is_callers(const struct request *request, const struct store_operation *write);

/* Did the write have a secret that no status query can show, such as one in its path? */
bool withholding_needs_request(const struct settings *settings,
			       const struct store_operation *write);

/* Would a repeat of the write's request get its response, instead of being sent? */
bool withholding_is_replayable(const struct settings *settings, const struct store_operation *write,
			       const struct store_rule_view *view, int64_t now_ms);

/* Removes the response, and what was copied from it. */
void withhold_response(struct store_operation *write);

#endif

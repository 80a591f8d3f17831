/* The flow's part of a named write with a business key (see config/named.h). */
#ifndef GATE_FLOW_KEYS_NAMED_H
#define GATE_FLOW_KEYS_NAMED_H

#include "gate/flow/request.h"

#define NAMED_TOO_LARGE                                                                            \
	"This write is too large to protect, and was not sent. Raise limits.max_body, or its "     \
	"action's max_body, in the configuration file."

/* Sets request->named, and adds the key to request->rules. STEP_CLAIM, or STEP_ANSWER to refuse. */
enum step named_read_keys(struct request *request);

/* May the request take the business key from the operation that its claim met? */
bool named_may_replace(const struct request *request);

/* After STORE_FOREIGN: why the first result is not shown, and the ways out; or NULL. */
const char *named_explain_refusal(const struct request *request);

enum { NAMED_DIFFERS_IN_CREDENTIAL = 1, NAMED_DIFFERS_IN_FIELDS = 2 };

/* Once it has its result: how it differs from the write whose result it got by its key; or 0. */
unsigned named_differences(struct request *request);

/* Has its version 1 business key led it to a write with other fields? */
bool named_is_discarded(struct request *request);

/* If that write is pending: what this means for the request, and the way out. Otherwise NULL. */
const char *named_explain_pending(struct request *request);

#endif

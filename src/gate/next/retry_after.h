/*
 * The upstream's Retry-After for an unknown write. It is the end of the operation's
 * reason, so operators see it, and it holds after a restart and on every gateway.
 */
#ifndef GATE_RETRY_AFTER_H
#define GATE_RETRY_AFTER_H

#include "gate/policy.h"

enum { RETRY_AFTER_LIMIT_S = 3600 };

struct retry_after {
	int64_t until_ms; /* Unix time; 0: there is none */
	bool is_of_probe; /* and not of the write or a resend */
};

/* When a Retry-After of `seconds` ends; 0 if it is not positive. */
int64_t retry_after_end_ms(int seconds, int64_t now_ms);

/* `reason` with this wait in place of any earlier one. */
struct str retry_after_write(struct str reason, struct retry_after wait, struct arena *mem);
struct retry_after retry_after_read(struct str reason, int64_t now_ms);

/*
 * Why the last probe after probe.settle was inconclusive. It stands in the reason before the wait,
 * which writing it removes. An empty `why` removes an earlier one.
 */
struct str probe_doubt_write(struct str reason, struct str why, struct arena *mem);
struct str probe_doubt_read(struct str reason);

#endif

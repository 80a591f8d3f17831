/* What clients and operators are told about a write without an idempotency key. */
#ifndef GATE_REPORT_KEYLESS_REPORT_H
#define GATE_REPORT_KEYLESS_REPORT_H

#include "gate/version_1/keyless.h"

/* How repeat detection stopped a request. */
enum keyless_result {
	KEYLESS_REPLAYED, /* it got the earlier response */
	KEYLESS_HELD,	  /* it was rejected as a possible repeat */
	KEYLESS_RUNNING,  /* the earlier request is in progress */
	KEYLESS_UNKNOWN,  /* the earlier outcome is unknown */
};

static inline const char *keyless_result_name(enum keyless_result result)
{
	static const char *const names[METRICS_REPEAT_RESULTS] = {"replayed", "held", "running",
								  "unknown"};

	return names[result];
}

struct keyless_repeat {
	enum keyless_result result;
	bool is_observed; /* it was only reported, and the write ran */
	struct operation_id earlier;
};

/* Before a keyless request is answered: explains its problem to a client that has no key. */
void keyless_explain(struct request *request);

/* Once it is answered: logs and counts it, if it matched an earlier write. */
void keyless_report(const struct request *request);

/* For keyless_begin(): the same, after telling its run whether the client missed the response. */
void keyless_report_receipt(struct request *request, bool is_missed);

/* Once the request has its result. False: it was not stopped, and would not have been. */
bool keyless_find_repeat(const struct request *request, struct keyless_repeat *out);

/* Once it has its result: is it a blocked retry that --idempotent would let run? */
bool keyless_suggests_idempotent(const struct request *request);

/* Once the request has its result: did it start a write that takes effect, or may? */
bool keyless_may_take_effect(const struct request *request);

#endif

/*
 * HTTP writes without an idempotency key (without_token). The gateway generates a key, and tells
 * the flow's repeat detection what makes two requests identical and which client got a response.
 */
#ifndef GATE_HTTP_KEYLESS_H
#define GATE_HTTP_KEYLESS_H

#include "gate/flow/face.h"
#include "gate/metrics.h"
#include "gate/policy.h"

#define KEYLESS_KEY_PREFIX "generated-"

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

/*
 * exchange->keyless, which must outlive the exchange. With it, `without_token: auto` means
 * generate.
 */
struct keyless_options {
	bool observes;	 /* generate means observe */
	struct str host; /* part of a request's identity; or empty */
	/* Optional. Called on the exchange's worker, at most once for a request. */
	void (*on_repeat)(const struct keyless_options *options,
			  const struct keyless_repeat *repeat);
	void *owner;
};

#endif

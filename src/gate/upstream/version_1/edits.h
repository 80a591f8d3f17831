/* The `edits` and `creates` settings: which undeclared writes are idempotent. Pure. */
#ifndef GATE_EDITS_H
#define GATE_EDITS_H

#include "gate/policy.h"

enum edit_kind {
	EDIT_UNLISTED, /* its method decides */
	EDIT_PLAIN,    /* it only sets values */
	EDIT_CREATES,  /* it may create something, whatever its method */
};

/* A request from a client or from the store. Method overrides in its headers are not covered. */
struct edit_request {
	struct str method, target;
	struct str content_type, content_encoding;
	struct str body;
	bool is_listed; /* by --idempotent, which counts as an entry of `edits` */
};

/* For the policy's upstream. Running out of memory never gives EDIT_PLAIN. */
enum edit_kind edits_classify(const struct policy *policy, const struct edit_request *request);

/* The same for a client's request, with as much of its body as is collected. */
enum edit_kind edits_classify_exchange(const struct policy *policy, const struct exchange *exchange,
				       bool is_listed);

/* Sets may_be_edit. For `is_listed`, see struct edit_request. */
void policy_detect_edit(struct policy *policy, const struct exchange *exchange, bool is_listed);

#endif

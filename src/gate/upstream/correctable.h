/*
 * What is stored of a request that the upstream refused without executing it, so that the retry
 * which the refusal asks for can be recognised (flow/step_43_correct.c). Only digests are stored.
 */
#ifndef GATE_CORRECTABLE_H
#define GATE_CORRECTABLE_H

#include "core/fingerprint/intent.h"
#include "gate/upstream/forward.h"

/* What the refusal lets a retry change. The numbers are stored. */
enum correctable_flag : uint8_t {
	CORRECTABLE_LOCATION = 1, /* the target, to `location` */
	CORRECTABLE_HEADERS = 2,  /* a CSRF token, a precondition, or a header that it names */
	CORRECTABLE_QUERY = 4,	  /* a persisted query, to its text */
};

/* Stored as it is, so it holds only bytes. */
struct correctable_digests {
	enum correctable_flag flags;
	struct intent intent;
	struct hash location;  /* as intent.target */
	struct hash authority; /* of the location; zero: the client follows it to this gateway */
};

struct correctable {
	struct correctable_digests digests;
	struct str headers; /* header digests, with CSRF tokens and other per-attempt headers */
};

/* A request as it goes upstream. */
struct correctable_request {
	const struct policy *policy;
	const struct vault *vault;
	struct str method, target, lines, body;
};

/* Fills `intent` and `headers`, which lives in `mem`. 0; FAIL_MEMORY. */
[[nodiscard]] int correctable_describe(const struct correctable_request *request, struct arena *mem,
				       struct correctable *out_refused);

/* The store_operation.refusal of a finished HTTP attempt, in its memory. Empty: there is none. */
struct str correctable_write(const struct forward *forward);

/* False: the operation has none. */
[[nodiscard]] bool correctable_read(const struct store_operation *operation,
				    struct correctable *out_refused);

/* The digest of host[:port], as in `authority`. */
void correctable_authority(struct str authority, struct hash *out_hash);

#endif

/* Where a redirect leads, and whether a 303 leads to the result of a write. */
#ifndef CORE_REDIRECT_H
#define CORE_REDIRECT_H

#include "base/arena.h"
#include "base/str.h"

struct redirect {
	struct str location;  /* of the response */
	struct str authority; /* of the upstream: host[:port] */
	struct str path;      /* of the request, without its query */
	struct str body;      /* of the request */
};

/* True only on evidence that the location is a resource. False: it may be a sign-in page. */
bool redirect_shows_result(const struct redirect *redirect);

struct redirect_target {
	struct str authority; /* empty: the request's */
	struct str target;    /* path and query */
	bool is_relative;     /* the path was resolved against the request's */
};

/* Resolves `location` against a request's `target` (RFC 3986 § 5.2), in `mem`. 0; FAIL_MEMORY. */
[[nodiscard]] int redirect_resolve(struct str location, struct str target, struct arena *mem,
				   struct redirect_target *out_next);

/* `target` without the upstream's `base` path, if it is below that. */
struct str redirect_without_base(struct str target, struct str base, struct arena *mem);

#endif

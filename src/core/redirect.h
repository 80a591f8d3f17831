/* Decide whether a 303 leads to the result of a write. */
#ifndef CORE_REDIRECT_H
#define CORE_REDIRECT_H

#include "base/str.h"

struct redirect {
	struct str location;  /* of the response */
	struct str authority; /* of the upstream: host[:port] */
	struct str path;      /* of the request, without its query */
	struct str body;      /* of the request */
};

/* True only on evidence that the location is a resource. False: it may be a sign-in page. */
bool redirect_shows_result(const struct redirect *redirect);

#endif

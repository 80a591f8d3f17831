/*
 * Splits URLs with libcurl, which also normalises them: `0x7f.1` becomes `127.0.0.1`. That differs
 * between its versions, so a URL that is part of a stored digest must not be read here.
 */
#ifndef BASE_URL_H
#define BASE_URL_H

#include "base/arena.h"
#include "base/str.h"

/* Each part ends with a NUL. One that the URL lacks has `at` NULL. */
struct url {
	bool is_https;
	struct str user, password; /* decoded */
	struct str host;	   /* an IPv6 address has its brackets */
	struct str authority;	   /* the host, and the port unless it is the scheme's own */
	uint16_t port;		   /* if none is written, the scheme's own */
	struct str path;	   /* at least "/" */
	struct str query;
};

enum url_flag {
	URL_GUESSES_SCHEME = 1, /* it may be missing, as in a proxy's address */
	URL_KEEPS_DOTS = 2,	/* dot segments stay in the path */
};

/* False if it is invalid, or `mem` is full. The parts are in `mem`. */
[[nodiscard]] bool url_read(struct str text, unsigned flags, struct arena *mem, struct url *out);

/* The same for a reference, which may be relative to `base` (RFC 3986, section 5). */
[[nodiscard]] bool url_resolve(struct str base, struct str reference, struct arena *mem,
			       struct url *out);

#endif

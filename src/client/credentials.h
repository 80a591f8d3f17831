/* The caller's credentials: sent with every request, never written to the journal. */
#ifndef CLIENT_CREDENTIALS_H
#define CLIENT_CREDENTIALS_H

#include "base/arena.h"
#include "client/payload.h"

enum {
	CREDENTIAL_DIGITS = 16,
	CREDENTIALS_PREFIX = 2 * CREDENTIAL_DIGITS + 1,
	CREDENTIALS_MARK_SIZE = CREDENTIALS_PREFIX + 2 * CREDENTIAL_MARK + 2,
};

/* Stored when the gateway reports an attempt under some other credential. It matches no mark. */
#define CREDENTIALS_MARK_FOREIGN "-"

struct url_credentials {
	struct str redacted; /* the URL with "REDACTED" for the value of each secret */
	struct str query;    /* the parameters that may be credentials, joined by "&"; or empty */
};

/* Separate a URL from the credentials in its query. 0 or FAIL_MEMORY. */
[[nodiscard]] int credentials_split_url(struct str url, struct arena *mem,
					struct url_credentials *out);

/* The same as in release 0.4.0, which also redacted a hardware pin such as pin=17. */
[[nodiscard]] int credentials_split_url_formerly(struct str url, struct arena *mem,
						 struct url_credentials *out);

/*
 * The part of a URL's `query` that the mark of its journal entry covers. A secret that an older
 * client left in `stored_url` was not in its mark, and is omitted. `at` is NULL without memory.
 */
struct str credentials_to_mark(struct str query, struct str stored_url, struct arena *mem);

/* Does `url` have another value for such a secret? The mark cannot tell. */
bool credentials_differ_from_stored(struct str url, struct str stored_url);

/*
 * A digest of everything that may select the account; or empty. It has 16 digits for the header
 * lines, 16 for the query's credentials, a colon, and the short mark of releases up to 0.6.0.
 */
void credentials_mark(struct str key, struct str headers, struct str query,
		      char out[CREDENTIALS_MARK_SIZE]);

/* Is `stored` the mark `now`, or its short form? */
bool credentials_match(struct str stored, const char *now);

/* Did the request marked `before` have credentials in its URL that differ from those of `now`? */
bool credentials_url_changed(struct str before, struct str now);

#endif

/* A request's caller as version 1 saw it, to find and compare the writes from before a move. */
#ifndef GATE_FORMER_CALLER_H
#define GATE_FORMER_CALLER_H

#include "gate/caller/header_check.h"
#include "net/server.h"

struct former_caller {
	struct settings settings;   /* a shallow copy, with accounts of credentials */
	struct http_request head;   /* without the gateway's API key */
	struct caller caller;	    /* its account is that of its credential */
	struct former_caller *next; /* the same under other credential_headers; or NULL */
};

/* In `mem`, and it borrows from the other two. NULL without memory. */
struct former_caller *former_caller_of(const struct settings *settings,
				       const struct http_request *head, struct arena *mem);

/* Sets evidence.legacy_account while accounts of credentials have keys. 0, FAIL_MEMORY. */
[[nodiscard]] int former_caller_add_account(const struct settings *settings, int64_t now_ms,
					    struct exchange *exchange, struct caller *caller);

/* As header_check_make(), for a version 1 write of `account`. */
[[nodiscard]] int former_caller_headers(const struct former_caller *former,
					struct header_request subject, struct str account,
					struct arena *mem, struct header_check *out);

#endif

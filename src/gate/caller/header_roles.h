/*
 * Decide what a request header, cookie or preference means when two requests are compared.
 */
#ifndef GATE_CALLER_HEADER_ROLES_H
#define GATE_CALLER_HEADER_ROLES_H

#include "config/settings.h"
#include "core/fingerprint/header_digests.h"

/* The role of `name`, whether or not the operator ignores it. Any thread. */
enum header_role header_role_of(const struct settings *settings, struct header_name name);

/* Its role in release 0.3.0, which decides whether a digest of it is stored. */
enum header_role header_role_as_stored(const struct settings *settings, struct header_name name);

/* Do the built-in lists say that it describes the transport or the attempt? */
bool header_is_transport(struct header_name name);

/* It changes with each attempt, but may be all that authenticates the request. */
bool header_is_signature(struct str name);

/* Is it a second factor, such as X-TOTP, that needs a new value for each attempt? */
bool header_is_single_use(const struct settings *settings, struct header_name name);

/* Is it listed in tokens.ignore_headers or tokens.ignore_cookies, or is it a vendor's routing or
 * analytics cookie? */
bool header_is_ignored(const struct settings *settings, struct header_name name);

/* Is its digest stored, but skipped when a retry is compared with a version 2 write? */
bool header_is_skipped(const struct settings *settings, struct header_name name);

/* Is it a credential from the query? Its name then starts with "?". */
bool header_is_parameter(struct header_name name);

#endif

/*
 * Request headers that select a tenant, or the user to act as, under one credential. Headers that
 * select the upstream's operation are treated in the same way.
 */
#ifndef GATE_TENANT_H
#define GATE_TENANT_H

#include "config/settings.h"
#include "core/caller.h"
#include "gate/caller/digest_format.h"
#include "http/http.h"

/* Is it a well-known tenant header, or listed in accounts.tenant_headers? */
bool tenant_may_select(const struct settings *settings, struct str name);

/* Does it tell the upstream what to do, as X-Amz-Target does? Then only the write carries it. */
bool tenant_selects_operation(const struct settings *settings, struct str name);

/* Is it one to show to approvers: neither a secret nor the caller's own identity? */
bool tenant_is_header(const struct settings *settings, struct str name);

/*
 * Set caller->tenant, never to 0, and its evidence. With preserve_host the host name counts too,
 * since it selects the virtual host or bucket.
 */
void tenant_identify(const struct settings *settings, const struct settings_upstream *upstream,
		     const struct http_request *request, struct caller *caller);

/* Of the tenant headers alone. A secret one, such as X-Account-Token, may also be renewed. */
struct tenant_digests {
	uint64_t plain, secret;
	uint64_t guessed; /* the part of `plain` that is undeclared, or is not forwarded */
	uint64_t ignored; /* the part of `guessed` that does not separate business keys */
};

struct tenant_digests tenant_digests_in(enum digest_format format, const struct settings *settings,
					const struct http_request *request);

/* tenant_identify() in a given format. */
void tenant_identify_in(enum digest_format format, const struct settings *settings,
			const struct settings_upstream *upstream,
			const struct http_request *request, struct caller *caller);

#endif

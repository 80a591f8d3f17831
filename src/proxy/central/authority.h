/*
 * The proxy listener's CA. It is the secret SECRET_PROXY_CA, so it is encrypted, shared by a
 * cluster, backed up and replaced like any other. If there is none, the first gateway to store a
 * new one wins.
 */
#ifndef PROXY_CENTRAL_AUTHORITY_H
#define PROXY_CENTRAL_AUTHORITY_H

#include "config/hosts.h"
#include "gate/gate.h"
#include "net/x509.h"

#define AUTHORITY_MISSING "The gateway has no usable CA. Retry, or see proxy-ca-invalid in its log."

struct authority {
	struct gate *gate;
	uint64_t version;    /* of the secret that was loaded */
	struct x509_pair ca; /* zero if that is missing or invalid */
	struct leaf *leaves;
	int64_t renew_ms; /* monotonic; then the leaves are issued again */

	/* of a new CA on its way to the store */
	struct store_command command;
	struct arena mem;
	struct buf text;
	bool is_storing;
};

/* Blocks until the secret exists. False: the store failed. */
[[nodiscard]] bool authority_open(struct authority *authority, struct gate *gate);
void authority_close(struct authority *authority);

/* Follows a change of the secret. False: there is no CA at the moment. */
[[nodiscard]] bool authority_refresh(struct authority *authority);

/* For a host that the settings list. The caller frees it. NULL on failure. */
struct tls_context *authority_context(struct authority *authority, const struct host *host);

#endif

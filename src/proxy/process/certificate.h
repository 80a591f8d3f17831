/* The run's certificate authority, which issues one certificate and then loses its key. */
#ifndef PROXY_CERTIFICATE_H
#define PROXY_CERTIFICATE_H

#include "proxy/protocol.h"

/*
 * Fills shared->identity for the run's targets, and appends the CA's certificate to `out_pem`.
 * False: OpenSSL failed.
 */
[[nodiscard]] bool certificate_issue(struct run_shared *shared, struct buf *out_pem);

#endif

/* Converts between Java's trust stores and PEM. */
#ifndef PROXY_JAVA_ROOTS_H
#define PROXY_JAVA_ROOTS_H

#include "base/buf.h"

#define JAVA_PASSWORD_PROPERTY "javax.net.ssl.trustStorePassword"
#define JAVA_PASSWORD	       "changeit" /* of the run's store, as of a JDK's */

/* Appends the certificates of the store in the user's Java variables. False: they name none. */
bool java_roots_add_users(struct buf *out);

/* Appends those that Java would trust without the run. False: the user's store is unreadable. */
[[nodiscard]] bool java_roots_add(struct buf *out);

/* Appends the certificates of a JKS or PKCS #12 file. */
void java_roots_read(struct str file, const char *password, struct buf *out);

/* Fills the empty `out` with a JKS file, which every JVM reads, of the certificates in `pem`. */
void java_roots_write(struct str pem, struct buf *out);

#endif

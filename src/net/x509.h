/* Certificates for intercepting TLS. After each function with a pair as `out`, call its fini. */
#ifndef NET_X509_H
#define NET_X509_H

#include "base/buf.h"

#include <openssl/x509.h>

enum { X509_LEAF_DAYS = 390 }; /* some clients reject more than 398 */
enum { X509_WHY_SIZE = 1024 };

struct x509_pair {
	X509 *certificate;
	EVP_PKEY *key;
	STACK_OF(X509) * chain; /* of an intermediate CA and its leaves: that CA and its issuers */
};

struct x509_subject {
	const char *organisation, *name;
};

/* `constraints`, which may be NULL, and `names` are in OpenSSL's syntax. False: OpenSSL failed. */
[[nodiscard]] bool x509_make_ca(struct x509_subject subject, long days, const char *constraints,
				struct x509_pair *out);
[[nodiscard]] bool x509_make_leaf(const struct x509_pair *ca, struct x509_subject subject,
				  const char *names, struct x509_pair *out);
/* A leaf for one name or IP address. */
[[nodiscard]] bool x509_make_host_leaf(const struct x509_pair *ca, struct x509_subject subject,
				       const char *host, struct x509_pair *out);
void x509_pair_fini(struct x509_pair *pair);

/* Appends it in PEM. */
[[nodiscard]] bool x509_write_certificate(X509 *certificate, struct buf *out);

/* A CA as one line, which a secret can hold: both parts in PEM, without line breaks. */
[[nodiscard]] bool x509_write_ca(const struct x509_pair *ca, struct buf *out);
/* Also reads its issuers, in any order. Returns NULL, or a sentence that says why it cannot be
 * used. */
const char *x509_read_ca(struct str text, struct x509_pair *out);

/* The last certificate of its chain, which clients must trust. */
X509 *x509_anchor(const struct x509_pair *ca);

/* Verifies a leaf for `host`, or for none if that is NULL, as a strict client does. */
[[nodiscard]] bool x509_verify_ca(const struct x509_pair *ca, const char *host,
				  char why[X509_WHY_SIZE]);

#endif

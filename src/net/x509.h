/* Certificates for intercepting TLS. After each function with a pair as `out`, call its fini. */
#ifndef NET_X509_H
#define NET_X509_H

#include "base/buf.h"

#include <openssl/x509.h>

enum { X509_LEAF_DAYS = 390 }; /* some clients reject more than 398 */

struct x509_pair {
	X509 *certificate;
	EVP_PKEY *key;
};

struct x509_subject {
	const char *organisation, *name;
};

/* `constraints`, which may be NULL, and `names` are in OpenSSL's syntax. False: OpenSSL failed. */
bool x509_make_ca(struct x509_subject subject, long days, const char *constraints,
		  struct x509_pair *out);
bool x509_make_leaf(const struct x509_pair *ca, struct x509_subject subject, const char *names,
		    struct x509_pair *out);
void x509_pair_fini(struct x509_pair *pair);

/* Appends it in PEM. */
bool x509_write_certificate(X509 *certificate, struct buf *out);

/* A CA as one line, which a secret can hold: both parts in PEM, without line breaks. */
bool x509_write_ca(const struct x509_pair *ca, struct buf *out);
/* Returns NULL, or a sentence that says why it cannot be used. */
const char *x509_read_ca(struct str text, struct x509_pair *out);

#endif

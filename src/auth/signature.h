/*
 * Public keys and signatures in the formats of JWS: RSA and ECDSA (RFC 7518) on OpenSSL, and
 * Ed25519 (RFC 8037) on libsodium.
 *
 * Any thread. OpenSSL's error queue is left empty, or the thread's next TLS call would fail.
 */
#ifndef AUTH_SIGNATURE_H
#define AUTH_SIGNATURE_H

#include "auth/jwks.h"

#include <openssl/types.h>

enum { SIGNATURE_COORDINATE_MAX = 66 }; /* bytes, of P-521 */

/* From big-endian integers. NULL: not a key, or vulnerable to ROCA. Free with EVP_PKEY_free(). */
EVP_PKEY *signature_rsa_key(struct str modulus, struct str exponent);

/* The coordinates have the curve's size. NULL: they are not a point of that curve ("P-256"). */
EVP_PKEY *signature_ec_key(const char *curve, struct str x, struct str y);

/* The key must be of the algorithm's type. The signature may have any length. */
[[nodiscard]] bool signature_verify(const struct jwks_key *key,
				    const struct jwks_algorithm *algorithm, struct str input,
				    struct str signature);

#endif

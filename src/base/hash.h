/*
 * SHA-256, the only hash that leaves the process: fingerprints, digests, accounts.
 */
#ifndef BASE_HASH_H
#define BASE_HASH_H

#include "base/str.h"

/* The plain calls of OpenSSL: no allocation, no look-up of providers, the processor's own SHA. */
#define OPENSSL_SUPPRESS_DEPRECATED
#include <openssl/sha.h>
#include <stdint.h>

enum { HASH_SIZE = 32 };

struct hash {
	uint8_t bytes[HASH_SIZE];
};

/* SHA-256 (FIPS 180-4) in pieces. */
struct hasher {
	SHA256_CTX state;
};

void hasher_init(struct hasher *hasher);
void hasher_add(struct hasher *hasher, const void *bytes, size_t len);
void hasher_end(struct hasher *hasher, struct hash *out_hash);

/* A 32-bit big-endian length, then the bytes: so that two parts never run into one. */
void hasher_add_part(struct hasher *hasher, struct str part);

/* Eight bytes, big-endian. */
void hasher_add_number(struct hasher *hasher, uint64_t number);

/* Begin with one part, and finish by value. */
struct hasher hasher_of(struct str part);
struct hash hasher_result(struct hasher *hasher);

/* Finish the digest and return its first bits as a positive, odd number. */
int64_t hasher_end_number(struct hasher *hasher);

/* That number for a single part. */
int64_t hash_to_int(struct str text);

/* All at once. */
void hash_bytes(const void *bytes, size_t len, struct hash *out_hash);

static inline int hash_equal(const struct hash *a, const struct hash *b)
{
	return memcmp(a->bytes, b->bytes, HASH_SIZE) == 0;
}

/* For qsort(), on items that start with a hash. */
static inline int hash_compare(const void *a, const void *b)
{
	return memcmp(a, b, HASH_SIZE);
}

#endif

/*
 * SHA-256 from OpenSSL, behind our own names: it uses the processor's instructions for it,
 * which libsodium does not, and every request is hashed more than once.
 */
#include "base/hash.h"

#include "base/err.h"

#include <endian.h>

void hasher_init(struct hasher *hasher)
{
	SHA256_Init(&hasher->state);
}

void hasher_add(struct hasher *hasher, const void *bytes, size_t len)
{
	if (len)
		SHA256_Update(&hasher->state, bytes, len);
}

void hasher_end(struct hasher *hasher, struct hash *out_hash)
{
	SHA256_Final(out_hash->bytes, &hasher->state);
}

void hasher_add_part(struct hasher *hasher, struct str part)
{
	require(part.len <= UINT32_MAX);
	hasher_add(hasher, &(uint32_t){htobe32((uint32_t)part.len)}, sizeof(uint32_t));
	hasher_add(hasher, part.at, part.len);
}

void hasher_add_number(struct hasher *hasher, uint64_t number)
{
	hasher_add(hasher, &(uint64_t){htobe64(number)}, sizeof(number));
}

struct hasher hasher_of(struct str part)
{
	struct hasher hasher;

	hasher_init(&hasher);
	hasher_add_part(&hasher, part);
	return hasher;
}

struct hash hasher_result(struct hasher *hasher)
{
	struct hash hash;

	hasher_end(hasher, &hash);
	return hash;
}

int64_t hasher_end_number(struct hasher *hasher)
{
	struct hash hash;

	hasher_end(hasher, &hash);
	return (int64_t)(bytes_to_u64(hash.bytes) >> 1 | 1);
}

int64_t hash_to_int(struct str text)
{
	struct hasher hasher = hasher_of(text);

	return hasher_end_number(&hasher);
}

void hash_bytes(const void *bytes, size_t len, struct hash *out_hash)
{
	struct hasher hasher;

	hasher_init(&hasher);
	hasher_add(&hasher, bytes, len);
	hasher_end(&hasher, out_hash);
}

/*
 * SHA-256 from OpenSSL, behind our own names: it uses the processor's instructions for it,
 * which libsodium does not, and every request is hashed more than once.
 */
#include "base/hash.h"

#include "base/err.h"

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
	uint8_t length[4];

	require(part.len <= UINT32_MAX);
	for (int i = 0; i < 4; i++)
		length[i] = (uint8_t)(part.len >> (24 - 8 * i));
	hasher_add(hasher, length, sizeof(length));
	hasher_add(hasher, part.at, part.len);
}

void hasher_add_number(struct hasher *hasher, uint64_t number)
{
	uint8_t bytes[8];

	for (int i = 7; i >= 0; i--, number >>= 8)
		bytes[i] = (uint8_t)number;
	hasher_add(hasher, bytes, sizeof(bytes));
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

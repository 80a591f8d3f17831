/*
 * Strict base64 decoding (RFC 4648): each variant has one spelling, without spare bits.
 *
 * libsodium 1.0.18 takes bytes over 127 for a slash, so its answer alone is not enough.
 */
#ifndef BASE_BASE64_H
#define BASE_BASE64_H

#include "base/arena.h"

#include <stddef.h>
#include <stdint.h>

enum base64_variant {
	BASE64_PADDED,
	BASE64_UNPADDED,
	BASE64_URL, /* unpadded, as in RFC 7515 § 2 */
};

/* Decode padded base64 to at most `size` bytes. False: malformed or too long. */
[[nodiscard]] bool base64_read(struct str text, uint8_t *out, size_t size, size_t *out_len);

/* Decode into `mem`. {NULL, 0}: malformed, or out of memory. */
struct str base64_decode(struct str text, enum base64_variant variant, struct arena *mem);

#endif

/*
 * Copies short runs of bytes, in front of musl's memcpy. Only the static program links it.
 *
 * On x86-64, musl uses string instructions, which take longer to start than most copies need. Here
 * the last piece overlaps the one before it, so no byte is copied alone.
 *
 * musl calls it before there is a thread pointer, so it is built without a stack protector. It is
 * also built without builtins, which would turn its loop into a call to itself.
 */
#include "short_copy.h"

enum { PIECE = 16, SHORT_MAX = 512 };

#define COPY(at, size) __builtin_memcpy((char *)to + (at), (const char *)from + (at), size)

void *short_copy(void *to, const void *from, size_t len)
{
	if (len > SHORT_MAX)
		return short_copy_real(to, from, len);
	if (len >= PIECE) {
		for (size_t at = 0; at < len - PIECE; at += PIECE)
			COPY(at, PIECE);
		COPY(len - PIECE, PIECE);
	} else if (len >= 8) {
		COPY(0, 8);
		COPY(len - 8, 8);
	} else if (len >= 4) {
		COPY(0, 4);
		COPY(len - 4, 4);
	} else if (len) {
		COPY(0, 1);
		COPY(len / 2, 1);
		COPY(len - 1, 1);
	}
	return to;
}

/*
 * Content codings, by zlib.
 *
 * A compressed body can be a thousand times larger than it looks, so the output grows in
 * pieces and stops one byte over the limit. What comes behind the end of the compressed data
 * is refused, a second gzip member too: some readers go on with it, others stop.
 */
#include "core/fingerprint/coding.h"

#include "base/err.h"
#include "core/text.h"

#include <limits.h>
#include <stdio.h>
#include <zlib.h>

enum {
	PIECE = 16 * 1024,
	WINDOW_ZLIB = 15,
	WINDOW_GZIP = 15 + 16, /* zlib's way to ask for the gzip format alone */
};

static int window_of(struct str coding);
static int inflate_body(z_stream *stream, struct str body, size_t max, struct buf *room,
			struct fingerprint_error *out_error);
static int refuse_size(size_t max, struct fingerprint_error *out_error);

int coding_decode(struct str coding, struct str body, size_t max, struct buf *room,
		  struct str *out_body, struct fingerprint_error *out_error)
{
	z_stream stream = {0};
	int window = window_of(str_trim(coding));
	int r;

	if (window < 0) {
		snprintf(out_error->detail, sizeof(out_error->detail),
			 "Unsupported Content-Encoding. Send the body uncompressed, or with either "
			 "gzip or deflate.");
		return FINGERPRINT_CODING;
	}
	if (body.len > max)
		return refuse_size(max, out_error);
	if (window == 0 || body.len == 0) {
		*out_body = body;
		return 0;
	}
	if (inflateInit2(&stream, window) != Z_OK)
		return fail(FAIL_MEMORY);
	r = inflate_body(&stream, body, max, room, out_error);
	inflateEnd(&stream);
	if (r == 0)
		*out_body = buf_str(room);
	return r;
}

/* What zlib is told; 0: nothing to decode; -1: not known. */
static int window_of(struct str coding)
{
	if (coding.len == 0 || str_equal_nocase(coding, STR("identity")))
		return 0;
	if (str_equal_nocase(coding, STR("gzip")) || str_equal_nocase(coding, STR("x-gzip")))
		return WINDOW_GZIP;
	return str_equal_nocase(coding, STR("deflate")) ? WINDOW_ZLIB : -1;
}

static int refuse_size(size_t max, struct fingerprint_error *out_error)
{
	snprintf(out_error->detail, sizeof(out_error->detail),
		 "The body exceeds the limit of %zu bytes.", max);
	return FINGERPRINT_TOO_LARGE;
}

static int refuse_end(int result, const z_stream *stream, struct fingerprint_error *out_error)
{
	if (result == Z_STREAM_END)
		return fingerprint_refuse(out_error,
					  "The compressed body has %u trailing bytes; send a "
					  "single compressed stream.",
					  stream->avail_in);
	if (result == Z_OK || result == Z_BUF_ERROR)
		return fingerprint_refuse(out_error, "The compressed body is truncated.");
	return fingerprint_refuse(
		out_error, "The compressed body is corrupt or does not match Content-Encoding.");
}

/* Each turn takes input or gives output, so the loop ends with the smaller of both bounds. */
static int inflate_body(z_stream *stream, struct str body, size_t max, struct buf *room,
			struct fingerprint_error *out_error)
{
	int result = Z_OK;

	if (body.len > UINT_MAX || max > SIZE_MAX - 1)
		return refuse_size(max, out_error);
	buf_init(room, max + 1);
	stream->next_in = (z_const Bytef *)body.at;
	stream->avail_in = (uInt)body.len;
	while (result == Z_OK) {
		size_t piece = max + 1 - room->len < PIECE ? max + 1 - room->len : PIECE;
		char *at = buf_reserve(room, piece);

		if (!at)
			return fail(FAIL_MEMORY);
		stream->next_out = (Bytef *)at;
		stream->avail_out = (uInt)piece;
		result = inflate(stream, Z_NO_FLUSH);
		buf_commit(room, piece - stream->avail_out);
		if (room->len > max)
			return refuse_size(max, out_error);
		if (result == Z_MEM_ERROR)
			return fail(FAIL_MEMORY);
	}
	if (result != Z_STREAM_END || stream->avail_in > 0)
		return refuse_end(result, stream, out_error);
	return 0;
}

/* Takes "SIZE[;extension]" and its CRLF off *rest. False: malformed, or the chunk is cut off. */
static bool take_chunk_size(struct str *rest, size_t *out_size)
{
	size_t end = str_find(*rest, '\r'), size = 0, at = 0;

	for (; at < end && hex_digit(rest->at[at]) >= 0; at++) {
		if (size > rest->len / 16)
			return false;
		size = size * 16 + (size_t)hex_digit(rest->at[at]);
	}
	if (at == 0 || (at < end && rest->at[at] != ';') ||
	    !str_starts_with(str_from_index(*rest, end), STR("\r\n")))
		return false;
	*rest = str_from_index(*rest, end + 2);
	*out_size = size;
	return size <= rest->len;
}

static bool has_only_aws_trailers(struct str rest)
{
	struct str line;

	while (str_split(&rest, '\n', &line)) {
		if (line.len && !str_equal(line, STR("\r")) &&
		    !str_starts_with_nocase(line, STR("x-amz-checksum-")) &&
		    !str_starts_with_nocase(line, STR("x-amz-trailer-signature:")))
			return false;
	}
	return true;
}

bool coding_digest_aws_chunks(struct str coding, struct str body, struct hash *out_digest)
{
	struct hasher hasher;
	size_t size;

	if (!text_contains_nocase(coding, STR("aws-chunked")))
		return false;
	hasher_init(&hasher);
	while (take_chunk_size(&body, &size)) {
		if (size == 0) {
			hasher_end(&hasher, out_digest);
			return has_only_aws_trailers(body);
		}
		if (!str_starts_with(str_from_index(body, size), STR("\r\n")))
			return false;
		hasher_add(&hasher, body.at, size);
		body = str_from_index(body, size + 2);
	}
	return false;
}

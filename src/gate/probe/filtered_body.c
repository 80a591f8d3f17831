/*
 * Runs the marker filter under a content encoding (see filtered_body.h).
 *
 * A compressed body is compressed again in the same format, so little input never makes much
 * output.
 */
#include "gate/probe/filtered_body.h"

#include "core/probe/marker_filter.h"
#include "core/text.h"

#define ZLIB_CONST
#include <zlib.h>

enum {
	PIECE = 16 * 1024,
	GZIP = 16,	   /* added to zlib's window bits */
	DEFLATE_BITS = 13, /* these two keep the compressor within 80 KiB */
	DEFLATE_MEMORY_LEVEL = 6,
};

struct filtered_body {
	struct marker_filter *filter;
	struct arena *mem;
	bool is_compressed, is_gzip;
	bool has_begun, is_complete; /* the compressed input */
	z_stream inflater, deflater;
};

struct filtered_body *filtered_body_new(const struct hidden_markers *markers, struct str coding,
					size_t length, struct arena *mem)
{
	struct filtered_body *body = arena_zalloc(mem, sizeof(*body));

	if (!body)
		return NULL;
	body->mem = mem;
	body->is_compressed = coding.len > 0;
	body->is_gzip = text_contains_nocase(coding, STR("gzip"));
	body->filter = marker_filter_new(markers, coding.len ? SIZE_MAX : length, mem);
	return body->filter ? body : NULL;
}

bool filtered_body_has_changed(const struct filtered_body *body)
{
	return marker_filter_has_removed(body->filter);
}

static void *zlib_allocate(void *mem, uInt count, uInt size)
{
	return arena_alloc(mem, (size_t)count * size);
}

static void zlib_keep(void *mem, void *block)
{
}

/* Some servers send "deflate" without the zlib header, whose first byte ends in Z_DEFLATED. */
static bool begin_coding(struct filtered_body *body, char first)
{
	const z_stream fresh = {.zalloc = zlib_allocate, .zfree = zlib_keep, .opaque = body->mem};
	int sign = body->is_gzip || (first & 0x0f) == Z_DEFLATED ? 1 : -1;
	int gzip = body->is_gzip ? GZIP : 0;

	body->inflater = body->deflater = fresh;
	body->has_begun =
		inflateInit2(&body->inflater, sign * MAX_WBITS + gzip) == Z_OK &&
		deflateInit2(&body->deflater, Z_BEST_SPEED, Z_DEFLATED, sign * DEFLATE_BITS + gzip,
			     DEFLATE_MEMORY_LEVEL, Z_DEFAULT_STRATEGY) == Z_OK;
	return body->has_begun;
}

/* Empties `plain`. */
static void compress_into(z_stream *stream, struct buf *plain, int flush, struct buf *out)
{
	char room[PIECE];

	out->is_spoiled |= plain->is_spoiled;
	stream->next_in = (const Bytef *)plain->at;
	stream->avail_in = (uInt)plain->len;
	do {
		stream->next_out = (Bytef *)room;
		stream->avail_out = sizeof(room);
		(void)deflate(stream, flush);
		buf_append(out, room, sizeof(room) - stream->avail_out);
	} while (!stream->avail_out);
	buf_clear(plain);
}

static bool recode(struct filtered_body *body, struct str piece, struct buf *plain, struct buf *out)
{
	z_stream *stream = &body->inflater;
	char room[PIECE];
	int r;

	stream->next_in = (const Bytef *)piece.at;
	stream->avail_in = (uInt)piece.len;
	do {
		stream->next_out = (Bytef *)room;
		stream->avail_out = sizeof(room);
		r = inflate(stream, Z_NO_FLUSH);
		if (r != Z_OK && r != Z_STREAM_END && r != Z_BUF_ERROR)
			return false;
		marker_filter_feed(body->filter, str_of(room, sizeof(room) - stream->avail_out),
				   plain);
		compress_into(&body->deflater, plain, Z_NO_FLUSH, out);
		body->is_complete = r == Z_STREAM_END;
		if (body->is_complete) /* gzip may go on with another member */
			inflateReset(stream);
	} while (stream->avail_in || (!stream->avail_out && !body->is_complete));
	compress_into(&body->deflater, plain, Z_SYNC_FLUSH, out);
	return true;
}

bool filtered_body_feed(struct filtered_body *body, struct str piece, struct buf *out)
{
	[[gnu::cleanup(buf_fini)]] struct buf plain = {.max = SIZE_MAX / 2};
	bool is_valid = true;

	if (!body->is_compressed)
		marker_filter_feed(body->filter, piece, out);
	else if (piece.len)
		is_valid = (body->has_begun || begin_coding(body, piece.at[0])) &&
			   recode(body, piece, &plain, out);
	return is_valid && !out->is_spoiled;
}

bool filtered_body_end(struct filtered_body *body, struct buf *out)
{
	[[gnu::cleanup(buf_fini)]] struct buf plain = {.max = SIZE_MAX / 2};

	if (!body->has_begun) {
		marker_filter_end(body->filter, out);
		return !out->is_spoiled;
	}
	marker_filter_end(body->filter, &plain);
	compress_into(&body->deflater, &plain, Z_FINISH, out);
	return body->is_complete && !out->is_spoiled;
}

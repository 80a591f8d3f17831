/*
 * Rejects prior-knowledge HTTP/2 with a 505 that an HTTP/2 client can read (RFC 9113).
 *
 * The client's frames are not parsed. After a short delay, in which it opens its first stream, it
 * gets a fixed response on that stream, followed by GOAWAY.
 */
#include "net/connection.h"

#define PREFACE STR("PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n")

enum { FRAME_DATA = 0, FRAME_HEADERS = 1, FRAME_SETTINGS = 4, FRAME_GOAWAY = 7 };
enum { FLAG_END_STREAM = 1, FLAG_END_HEADERS = 4 };
enum { FRAMES_MAX = 256 };

static const struct http_refusal unsupported = {
	.status = 505,
	.detail = "HTTP/2 is not supported. Use HTTP/1.1.",
};

/* The preface, alone or followed by a frame, whose length starts with a zero byte. */
bool connection_is_http2(struct str input)
{
	return str_starts_with(input, PREFACE) &&
	       (input.len == PREFACE.len || input.at[PREFACE.len] == '\0');
}

/* Only for payloads shorter than 256 bytes. */
static void write_frame(struct buf *out, uint8_t type, uint8_t flags, uint8_t stream,
			struct str payload)
{
	const uint8_t header[] = {0, 0, (uint8_t)payload.len, type, flags, 0, 0, 0, stream};

	buf_append(out, header, sizeof(header));
	buf_append_str(out, payload);
}

void connection_refuse_http2(struct connection *connection, struct str input)
{
	struct str status_505 = STR("\010\003505"); /* HPACK: literal value for :status */
	struct str http_1_1_required = STR("\0\0\0\1\0\0\0\15"); /* last stream, error code */
	[[gnu::cleanup(buf_fini)]] struct buf frames = {.max = FRAMES_MAX};

	if (input.len == PREFACE.len) { /* without frames, it is not an HTTP/2 client */
		connection_refuse(connection, &unsupported);
		return;
	}
	connection_log_refusal(connection, &unsupported);
	write_frame(&frames, FRAME_SETTINGS, 0, 0, STR(""));
	write_frame(&frames, FRAME_HEADERS, FLAG_END_HEADERS, 1, status_505);
	write_frame(&frames, FRAME_DATA, FLAG_END_STREAM, 1, str_from(unsupported.detail));
	write_frame(&frames, FRAME_GOAWAY, 0, 0, http_1_1_required);
	connection->is_last = true;
	if (connection_send(connection, buf_str(&frames), STR("")))
		connection_answered(connection);
}

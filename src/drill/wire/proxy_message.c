/*
 * Reading messages until they are whole.
 *
 * The proxy reads what the drill's own client writes, and what a server answers to a request that
 * ends its connection; so a length, chunks or the end of the connection say where a body ends
 * (RFC 9112 § 6.3), and nothing more has to be understood.
 *
 * Always true: no more than PROXY_MESSAGE_MAX bytes are kept. Can fail: the other side goes, is
 * silent for too long, or writes more.
 */
#include "drill/wire/proxy_message.h"

#include "http/http.h"

#include <string.h>

enum { PIECE = 64 * 1024, STATUS_AT = 9, STATUS_DIGITS = 3 };

static const struct str head_end = {"\r\n\r\n", 4};

/* One more piece. 1; 0: it has ended; -1: broken off. */
static int read_piece(struct proxy_wire *wire, struct buf *out)
{
	char *at = buf_reserve(out, PIECE);
	ssize_t n = at ? proxy_wire_read(wire, at, PIECE) : -1;

	if (n > 0)
		buf_commit(out, (size_t)n);
	return n > 0 ? 1 : (int)n;
}

/* A head from `from` on, its empty line included. False: it never came. */
static bool read_head(struct proxy_wire *wire, struct buf *out, size_t from, size_t *out_end)
{
	struct str rest = str_from_index(buf_str(out), from);
	size_t at = str_index(rest, head_end);

	while (at == rest.len) {
		if (read_piece(wire, out) <= 0)
			return false;
		rest = str_from_index(buf_str(out), from);
		at = str_index(rest, head_end);
	}
	*out_end = from + at + head_end.len;
	return true;
}

/* How the body after `head` is framed. False: the head does not say. */
static bool read_framing(struct str head, struct http_body *out_body)
{
	uint64_t length;

	if (str_equal_nocase(http_line_value(head, STR("Transfer-Encoding")), STR("chunked")))
		http_body_init(out_body, HTTP_CHUNKED, 0);
	else if (str_to_u64(http_line_value(head, STR("Content-Length")), PROXY_MESSAGE_MAX,
			    &length))
		http_body_init(out_body, HTTP_LENGTH, length);
	else
		return false;
	return true;
}

/* Read the body that starts at `from`. HTTP_BODY_END, HTTP_REFUSED; HTTP_MORE: it was cut off. */
static int read_body(struct proxy_wire *wire, struct buf *out, size_t from, struct http_body *body)
{
	do {
		struct http_refusal refusal;
		struct str piece;
		size_t used;
		int r = http_body_read(body, str_from_index(buf_str(out), from), &used, &piece,
				       &refusal);

		if (r != 0)
			return r;
		from += used;
	} while (from < out->len || read_piece(wire, out) > 0);
	return HTTP_MORE;
}

/* "Connection: close" behind the first line, and no Connection of the client's own. */
static void close_after(struct buf *out, struct str message)
{
	size_t first = str_index(message, STR("\r\n")) + 2, end = str_index(message, head_end) + 2;
	struct str lines = str_of(message.at + first, end - first), line;

	buf_append(out, message.at, first);
	buf_append_str(out, STR("Connection: close\r\n"));
	while (lines.len && str_split(&lines, '\n', &line))
		if (!str_starts_with_nocase(line, STR("Connection:"))) {
			buf_append_str(out, line);
			buf_append_byte(out, '\n');
		}
	buf_append_str(out, str_from_index(message, end));
}

bool proxy_read_request(struct proxy_wire *client, struct buf *out)
{
	struct buf bytes;
	size_t body = 0;
	struct http_body framing;
	bool is_fine;

	buf_init(&bytes, PROXY_MESSAGE_MAX);
	is_fine = read_head(client, &bytes, 0, &body);
	if (is_fine && read_framing(str_of(bytes.at, body), &framing))
		is_fine = read_body(client, &bytes, body, &framing) == HTTP_BODY_END;
	if (is_fine)
		close_after(out, buf_str(&bytes));
	buf_fini(&bytes);
	return is_fine && !out->is_spoiled;
}

/* Of a head that begins at `from`: 100–999, or 0. */
static int status_of(struct str message, size_t from)
{
	struct str digits = str_of(str_from_index(message, from + STATUS_AT).at, STATUS_DIGITS);
	uint64_t status;

	if (message.len < from + STATUS_AT + STATUS_DIGITS || !str_to_u64(digits, 999, &status))
		return 0;
	return (int)status;
}

enum proxy_answer proxy_read_answer(struct proxy_wire *server, struct buf *out, int *out_status)
{
	size_t from = 0, body = 0;
	struct http_body framing;
	int got = 1;

	*out_status = 0;
	do { /* interim answers go along with the final one */
		from = body;
		if (!read_head(server, out, from, &body))
			return out->len ? PROXY_ANSWER_HALF : PROXY_ANSWER_NONE;
		*out_status = status_of(buf_str(out), from);
	} while (*out_status >= 100 && *out_status < 200);
	if (*out_status == 204 || *out_status == 304)
		return PROXY_ANSWER_WHOLE;
	if (read_framing(str_of(out->at + from, body - from), &framing)) {
		int r = read_body(server, out, body, &framing);

		if (r != HTTP_REFUSED)
			return r == HTTP_BODY_END ? PROXY_ANSWER_WHOLE : PROXY_ANSWER_HALF;
	}
	while (got > 0) /* without usable framing, the response ends with its connection */
		got = read_piece(server, out);
	return got == 0 ? PROXY_ANSWER_WHOLE : PROXY_ANSWER_HALF;
}

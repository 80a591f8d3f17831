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
#include "http/response_reader.h"

#include <string.h>

enum { PIECE = 64 * 1024 };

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

/* The head, its empty line included. False: it never came. */
static bool read_head(struct proxy_wire *wire, struct buf *out, size_t *out_end)
{
	while (!str_contains(buf_str(out), head_end)) {
		if (read_piece(wire, out) <= 0)
			return false;
	}
	*out_end = str_index(buf_str(out), head_end) + head_end.len;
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
	[[gnu::cleanup(buf_fini)]] struct buf bytes = {.max = PROXY_MESSAGE_MAX};
	size_t body = 0;
	struct http_body framing;
	bool is_fine;

	is_fine = read_head(client, &bytes, &body);
	if (is_fine && read_framing(str_of(bytes.at, body), &framing))
		is_fine = read_body(client, &bytes, body, &framing) == HTTP_BODY_END;
	if (is_fine)
		close_after(out, buf_str(&bytes));
	return is_fine && !out->is_spoiled;
}

enum proxy_answer proxy_read_answer(struct proxy_wire *server, struct buf *out, int *out_status)
{
	struct response_reader reader = {0};
	enum response_step step = RESPONSE_STEP_NONE;
	struct http_answer head;
	size_t used = 0;
	int got = 1;

	http_answer_init(&head);
	while (reader.stage != RESPONSE_COMPLETE && step != RESPONSE_STEP_INVALID && got > 0) {
		struct str rest = str_from_index(buf_str(out), used), data;

		step = response_reader_step(&reader, &head, &rest, SIZE_MAX, &data);
		used = out->len - rest.len;
		if (step == RESPONSE_STEP_NONE)
			got = read_piece(server, out);
	}
	*out_status = head.status;
	http_answer_fini(&head);
	while (step == RESPONSE_STEP_INVALID && got > 0) /* it ends with its connection */
		got = read_piece(server, out);
	if (reader.stage == RESPONSE_COMPLETE ||
	    (got == 0 && (step == RESPONSE_STEP_INVALID || reader.stage == RESPONSE_UNTIL_CLOSE)))
		return PROXY_ANSWER_WHOLE;
	return out->len ? PROXY_ANSWER_HALF : PROXY_ANSWER_NONE;
}

/* Stores, classifies and sends response trailers (see trailers.h). */
#include "gate/message/trailers.h"

#include "core/text.h"
#include "gate/message/headers.h"

#define STORED_NAME "Operation-Trailer"

enum { LINES_MAX = 256 * 1024 };

static void write_stored(const struct buf *trailers, struct buf *out)
{
	struct str lines = buf_str(trailers);
	struct http_field field;

	out->is_spoiled |= trailers->is_spoiled;
	while (http_next_line(&lines, &field)) {
		buf_append_str(out, STR(STORED_NAME ": "));
		http_write_field(out, field.name, field.value);
	}
}

void trailers_keep(struct str trailers, struct buf *kept, struct buf *first_only)
{
	[[gnu::cleanup(buf_fini)]] struct buf replayed = {.max = LINES_MAX};
	[[gnu::cleanup(buf_fini)]] struct buf once = {.max = LINES_MAX};

	if (!trailers.len)
		return;
	headers_from_upstream(trailers, &replayed, &once);
	write_stored(&replayed, kept);
	write_stored(&once, first_only);
}

void trailers_restore(struct str lines, struct buf *out)
{
	struct http_field field;

	while (http_next_line(&lines, &field)) {
		if (!str_equal(field.name, STR(STORED_NAME)))
			continue;
		buf_append_str(out, field.value);
		buf_append_str(out, STR("\r\n"));
	}
}

bool trailers_report_error(struct str trailers)
{
	struct http_field field;

	while (http_next_line(&trailers, &field)) {
		if (text_contains_any(field.name, "error|exception") && field.value.len &&
		    !text_equals_any(field.value, "0|false|no|none|null|ok|[]|{}"))
			return true;
	}
	return false;
}

void trailers_announce(const struct exchange *exchange, struct str lines, struct buf *out)
{
	struct http_field field;

	while (exchange->request.minor > 0 && http_next_line(&lines, &field)) {
		if (str_equal_nocase(field.name, STR("Trailer")))
			http_write_field(out, field.name, field.value);
	}
}

static void write_head(const struct exchange *exchange, struct str lines, struct buf *out)
{
	struct http_field field;

	while (http_next_line(&lines, &field)) {
		if (!str_equal(field.name, STR(STORED_NAME)))
			http_write_field(out, field.name, field.value);
		else if (exchange->request.minor > 0)
			http_write_field(out, STR("Trailer"), str_before(field.value, ':'));
	}
}

void trailers_answer(struct exchange *exchange, int status, struct str lines, struct str body)
{
	[[gnu::cleanup(buf_fini)]] struct buf head = {.max = LINES_MAX};
	[[gnu::cleanup(buf_fini)]] struct buf trailers = {.max = LINES_MAX};

	if (!str_contains(lines, STR(STORED_NAME))) {
		exchange_answer(exchange, status, lines, body);
		return;
	}
	write_head(exchange, lines, &head);
	trailers_restore(lines, &trailers);
	if (head.is_spoiled || trailers.is_spoiled) {
		exchange_abort(exchange);
	} else if (exchange->request.minor == 0) {
		exchange_answer(exchange, status, buf_str(&head), body);
	} else {
		exchange_start(exchange, status, buf_str(&head), EXCHANGE_UNKNOWN_LENGTH);
		(void)exchange_write(exchange, body);
		exchange_end_with(exchange, buf_str(&trailers));
	}
}

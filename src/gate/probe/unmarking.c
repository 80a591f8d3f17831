/*
 * Selects the responses that may show a marker, and filters them (see unmarking.h).
 *
 * ETag stays: the filtered body depends only on the upstream's, and If-Match must keep working.
 */
#include "gate/probe/unmarking.h"

#include "base/err.h"
#include "core/text.h"
#include "gate/caller/signed_headers.h"
#include "gate/probe/filtered_body.h"
#include "gate/upstream/stored_encoding.h"
#include "http/inflater.h"

enum {
	HELD_MAX = 256 * 1024,	     /* a response up to this length keeps a Content-Length */
	FILTER_MEMORY = 1024 * 1024, /* for one filtered_body */
};

/* A response on its way to a client. It lives in the exchange's arena. */
struct unmarking {
	struct hidden_markers markers;
	struct filtered_body *body; /* NULL while a short response is collected: */
	int status;
	struct str lines;
	char *held;
	size_t held_len, held_max;
};

/* Which responses. */

static bool is_marked(const struct unmarking_request *request, const struct action *action)
{
	return action->marker.at.len && !action->tool.len && action->upstream == request->upstream;
}

/* What is left of `path` after the segments that it shares with the route. */
static struct str beyond_route(struct str path, struct str route, bool *out_is_whole)
{
	while (path.len && route.len) {
		struct str have = str_from_index(path, 1), want = str_from_index(route, 1);

		have.len = str_find(have, '/');
		want.len = str_find(want, '/');
		if (!str_starts_with(want, STR("{")) && !str_equal(have, want))
			break;
		path = str_from_index(path, have.len + 1);
		route = str_from_index(route, want.len + 1);
	}
	*out_is_whole = !route.len;
	return path;
}

/* For servers that send a JSON file without Content-Disposition. */
static bool names_file(struct str path)
{
	struct str segment;

	while (str_split(&path, '/', &segment)) {
		if (str_equal(segment, STR("raw")) || str_equal(segment, STR("download")) ||
		    str_equal(segment, STR("media")) || str_equal(segment, STR("contents")))
			return true;
	}
	return false;
}

/* False: the response has no marker. *out_is_list: the path is that of a marked route. */
static bool find_markers(const struct unmarking_request *request, struct hidden_markers *markers,
			 bool *out_is_list)
{
	struct str shortest = request->path; /* without an owner or repository named "raw" */

	markers->count = 0;
	*out_is_list = false;
	for (size_t i = 0; i < request->settings->action_count; i++) {
		const struct action *action = &request->settings->actions[i];
		struct str rest;
		bool is_whole;

		if (!is_marked(request, action))
			continue;
		hidden_markers_add(markers, &action->marker, &action->probe.scan,
				   action->mutation.len > 0);
		rest = beyond_route(request->path, action->route.pattern, &is_whole);
		*out_is_list |= is_whole && !rest.len;
		if (rest.len < shortest.len)
			shortest = rest;
	}
	return markers->count && !names_file(shortest);
}

/* Not a raw file, an RPC with length prefixes, or a manifest that is named by its digest. */
static bool is_json_type(struct str type)
{
	type = str_before(type, ';');
	return !text_contains_any(type, ".raw|/grpc|/connect+|.oci.|.docker.") &&
	       text_contains_nocase(type, STR("json"));
}

static struct str coding_of(struct str lines)
{
	struct str coding = http_line_value(lines, STR("Content-Encoding"));

	return str_equal_nocase(coding, STR("identity")) ? STR("") : coding;
}

static bool is_api_json(struct str lines)
{
	struct str disposition = http_line_value(lines, STR("Content-Disposition"));

	return is_json_type(http_line_value(lines, STR("Content-Type"))) &&
	       !str_starts_with_nocase(disposition, STR("attachment")) &&
	       !text_contains_nocase(disposition, STR("filename")) &&
	       !str_starts_with_nocase(http_line_value(lines, STR("Content-Range")),
				       STR("bytes")) &&
	       (!coding_of(lines).len || inflater_reads(coding_of(lines)));
}

/* False: a response with these header lines is left alone. */
static bool is_filtered(const struct unmarking_request *request, struct str lines,
			struct hidden_markers *markers)
{
	bool is_list;

	if (!find_markers(request, markers, &is_list) || !is_api_json(lines))
		return false;
	if (str_contains(request->body, STR("\"query\"")))
		hidden_markers_add_aliases(markers, request->body);
	return true;
}

/* Headers. */

static void replace_lines(struct buf *lines, struct buf *with)
{
	with->is_spoiled |= lines->is_spoiled;
	buf_fini_wiped(lines);
	*lines = *with;
}

static void write_readable_codings(struct str codings, struct buf *out)
{
	const char *separator = "";
	struct str member;

	buf_append_str(out, STR("Accept-Encoding: "));
	while (str_split(&codings, ',', &member)) {
		struct str coding = str_trim(str_before(member, ';'));

		if (!inflater_reads(coding))
			continue;
		buf_printf(out, "%s%.*s", separator, STR_ARG(str_trim(member)));
		separator = ", ";
	}
	buf_append_str(out, *separator ? STR("\r\n") : STR("identity\r\n"));
}

void unmarking_prepare(const struct unmarking_request *request, const struct http_request *http,
		       struct buf *lines)
{
	struct str rest = buf_str(lines);
	struct hidden_markers markers;
	struct http_field field;
	struct buf out;
	bool is_list;

	if (!find_markers(request, &markers, &is_list) ||
	    signed_headers_cover(http, STR("Accept-Encoding")) ||
	    signed_headers_cover(http, STR("Range")))
		return;
	buf_init(&out, lines->max);
	while (http_next_line(&rest, &field)) {
		if (str_equal_nocase(field.name, STR("Accept-Encoding")))
			write_readable_codings(field.value, &out);
		else if (!is_list || !str_equal_nocase(field.name, STR("Range")) ||
			 !str_starts_with_nocase(field.value, STR("bytes")))
			http_write_field(&out, field.name, field.value);
	}
	replace_lines(lines, &out);
}

/* Removes the header or trailer lines that describe the unfiltered bytes. */
static void drop_digests(struct buf *lines)
{
	struct str rest = buf_str(lines);
	struct http_field field;
	struct buf out;

	buf_init(&out, lines->max);
	while (http_next_line(&rest, &field)) {
		if (!stored_encoding_is_digest(field.name) &&
		    !str_equal_nocase(field.name, STR("Accept-Ranges")))
			http_write_field(&out, field.name, field.value);
	}
	replace_lines(lines, &out);
}

/* Whole responses. */

static void filter_whole(const struct hidden_markers *markers, struct arena *mem, struct str *lines,
			 struct str *text)
{
	struct str new_lines = {0}, new_text = {0};
	struct filtered_body *body;
	[[gnu::cleanup(buf_fini)]] struct buf filtered = {.max = SIZE_MAX / 2};
	[[gnu::cleanup(buf_fini)]] struct buf head = {.max = SIZE_MAX / 2};
	[[gnu::cleanup(arena_fini)]] struct arena scratch = {.ceiling = FILTER_MEMORY};

	body = filtered_body_new(markers, coding_of(*lines), text->len, &scratch);
	if (body && filtered_body_feed(body, *text, &filtered) &&
	    filtered_body_end(body, &filtered) && filtered_body_has_changed(body)) {
		buf_append_str(&head, *lines);
		drop_digests(&head);
		new_lines = arena_str(mem, buf_str(&head));
		new_text = arena_str(mem, buf_str(&filtered));
	}
	if (new_lines.at && new_text.at && !head.is_spoiled) {
		*lines = new_lines;
		*text = new_text;
	}
}

void unmarking_whole(const struct unmarking_request *request, struct arena *mem, struct str *lines,
		     struct str *body)
{
	struct hidden_markers markers;

	if (is_filtered(request, *lines, &markers))
		filter_whole(&markers, mem, lines, body);
}

/* Responses in pieces. */

static bool hold(struct exchange *exchange, int status, struct str lines, size_t length)
{
	struct unmarking *unmarking = exchange->unmarking;

	unmarking->status = status;
	unmarking->lines = arena_str(&exchange->mem, lines);
	unmarking->held = arena_alloc(&exchange->mem, length);
	unmarking->held_max = length;
	return unmarking->lines.at && unmarking->held;
}

static bool begin_stream(struct exchange *exchange, int status, struct buf *lines)
{
	struct unmarking *unmarking = exchange->unmarking;

	unmarking->body = filtered_body_new(&unmarking->markers, coding_of(buf_str(lines)),
					    SIZE_MAX, &exchange->mem);
	drop_digests(lines);
	if (!unmarking->body || lines->is_spoiled)
		return false;
	exchange_start(exchange, status, buf_str(lines), EXCHANGE_UNKNOWN_LENGTH);
	return true;
}

void unmarking_start(const struct unmarking_request *request, struct exchange *exchange, int status,
		     struct buf *lines, int64_t length)
{
	bool is_held = length > 0 && length <= HELD_MAX && status != 204 && status != 304 &&
		       !str_equal(exchange->request.method, STR("HEAD"));
	struct hidden_markers markers;

	if (length == 0 || !is_filtered(request, buf_str(lines), &markers)) {
		exchange_start(exchange, status, buf_str(lines), length);
		return;
	}
	exchange->unmarking = arena_alloc(&exchange->mem, sizeof(*exchange->unmarking));
	if (exchange->unmarking)
		*exchange->unmarking = (struct unmarking){.markers = markers};
	if (!exchange->unmarking ||
	    !(is_held ? hold(exchange, status, buf_str(lines), (size_t)length)
		      : begin_stream(exchange, status, lines)))
		exchange_abort(exchange);
}

bool unmarking_write(struct exchange *exchange, struct str piece)
{
	struct unmarking *unmarking = exchange->unmarking;
	bool has_room = true;
	[[gnu::cleanup(buf_fini)]] struct buf out = {.max = SIZE_MAX / 2};

	if (!unmarking)
		return exchange_write(exchange, piece);
	if (!unmarking->body) {
		require(piece.len <= unmarking->held_max - unmarking->held_len);
		if (piece.len)
			memcpy(unmarking->held + unmarking->held_len, piece.at, piece.len);
		unmarking->held_len += piece.len;
		return true;
	}
	if (filtered_body_feed(unmarking->body, piece, &out))
		has_room = exchange_write(exchange, buf_str(&out));
	else
		exchange_abort(exchange);
	return has_room;
}

void unmarking_end(struct exchange *exchange, struct buf *trailers)
{
	struct unmarking *unmarking = exchange->unmarking;
	[[gnu::cleanup(buf_fini)]] struct buf out = {.max = SIZE_MAX / 2};

	if (!unmarking) {
		exchange_end_with(exchange, buf_str(trailers));
		return;
	}
	if (!unmarking->body) {
		struct str text = str_of(unmarking->held, unmarking->held_len);

		filter_whole(&unmarking->markers, &exchange->mem, &unmarking->lines, &text);
		exchange_answer(exchange, unmarking->status, unmarking->lines, text);
		return;
	}
	drop_digests(trailers);
	if (filtered_body_end(unmarking->body, &out) && !trailers->is_spoiled) {
		(void)exchange_write(exchange, buf_str(&out));
		exchange_end_with(exchange, buf_str(trailers));
	} else {
		exchange_abort(exchange);
	}
}

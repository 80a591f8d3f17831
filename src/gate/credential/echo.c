/*
 * The filter that masks an echoed credential (see echo.h).
 *
 * A body is decompressed if necessary, masked, and cut to the range that the client asked for. The
 * upstream is asked for a wider range, so that a credential on its edge is seen whole.
 */
#include "gate/credential/echo.h"

#include "core/name_words.h"
#include "core/redact/secret_match.h"
#include "core/secret.h"
#include "core/text.h"
#include "gate/credential/confinement.h"
#include "http/inflater.h"
#include "http/range.h"
#include "net/call_filter.h"

#include <inttypes.h>
#include <stdlib.h>
#include <sys/param.h>

#define NO_MEMORY "out of memory while masking the upstream credential"
#define UNREADABLE_ENCODING                                                                        \
	"the gateway withheld the response body, because it cannot decode it to mask the stored "  \
	"credential; make the upstream honour Accept-Encoding: identity"
#define UNREADABLE_RANGE                                                                           \
	"the gateway cannot mask the stored credential in this partial response; request the "     \
	"whole resource"

enum { BUFFER_MAX = 1024 * 1024 };

struct echo {
	struct call_filter filter;
	const struct credential *credential;
	struct redactor redactor;
	bool is_withheld; /* the upstream's body is discarded */

	struct inflater *inflater; /* NULL: the body is not compressed */
	enum inflater_result inflated;

	struct range range; /* margin 0: none was requested */
	bool is_partial;
	struct range_part part; /* `skip` and `length` count down */
};

static struct echo *echo_of(const struct call *call)
{
	return list_entry(call->filter, struct echo, filter);
}

/* The secrets. */

static void add_forms(struct redactor *redactor, const struct credential *credential,
		      struct str secret)
{
	size_t colon = str_find(secret, ':');
	struct str password = str_from_index(secret, colon + 1);
	struct buf encoded;

	redactor_add(redactor, secret);
	if (credential->upstream->credential.as != SETTINGS_AS_BASIC) {
		/* It may begin with a scheme, as in "Token abc". */
		redactor_add(redactor, str_from_index(secret, str_find(secret, ' ') + 1));
		return;
	}
	buf_init(&encoded, 2 * secret.len + 4);
	(void)buf_reserve(&encoded, encoded.max);
	text_append_base64(&encoded, secret);
	redactor_add(redactor, buf_str(&encoded));
	redactor_add(redactor, password.len < SECRET_MIN ? str_of(secret.at, colon) : password);
	redactor->has_failed |= encoded.is_spoiled;
	buf_fini_wiped(&encoded);
}

void echo_add_secrets(struct redactor *redactor, const struct credential *credential)
{
	[[gnu::cleanup(buf_fini_wiped)]] struct buf secret = {.max = SECRET_VALUE_MAX};
	[[gnu::cleanup(buf_fini_wiped)]] struct buf previous = {.max = SECRET_VALUE_MAX};
	struct str name = credential->upstream->credential.secret;
	struct token *tokens[GRANT_RECENT] = {0};
	uint64_t version;

	secrets_read(credential->secrets, name, &secret, &version);
	if (secret.len)
		add_forms(redactor, credential, buf_str(&secret));
	secrets_read_previous(credential->secrets, name, &previous);
	if (previous.len)
		add_forms(redactor, credential, buf_str(&previous));
	redactor->has_failed |= secret.is_spoiled || previous.is_spoiled;
	if (credential->grant)
		grant_recent(credential->grant, tokens);
	for (size_t i = 0; i < GRANT_RECENT; i++) {
		if (tokens[i])
			redactor_add(redactor, str_of(tokens[i]->text, tokens[i]->len));
		token_drop(tokens[i]);
	}
}

/* The response's headers. */

/* Removes the headers that describe the body as it arrived. `length` is the new one, or -1. */
static void reframe(struct http_answer *answer, int64_t length)
{
	struct buf old = answer->fields;
	struct str lines = buf_str(&old);
	struct http_field field;

	buf_init(&answer->fields, old.max);
	while (http_next_line(&lines, &field)) {
		if (!name_is_among(field.name, "Content-Length Content-Encoding Content-MD5 "
					       "Content-Digest Repr-Digest Digest") &&
		    !(str_equal_nocase(field.name, STR("Content-Range")) &&
		      str_starts_with_nocase(field.value, STR("bytes"))))
			http_copy_field(&answer->fields, &field);
	}
	answer->length = length;
	buf_fini_wiped(&old);
}

/* Empty if the body is not encoded. */
static struct str encoding_of(struct str lines)
{
	struct str encoding = STR("");
	struct http_field field;

	while (http_next_line(&lines, &field)) {
		if (str_equal_nocase(field.name, STR("Content-Encoding")) && field.value.len &&
		    !str_equal_nocase(field.value, STR("identity")))
			encoding = encoding.len ? STR("several") : field.value;
	}
	return encoding;
}

/* Some APIs also return 206 for a page of a list. */
static bool is_byte_range(const struct echo *echo, const struct http_answer *answer)
{
	struct str lines = buf_str(&answer->fields);

	return answer->status == 206 &&
	       (echo->range.margin ||
		str_starts_with_nocase(http_line_value(lines, STR("Content-Range")),
				       STR("bytes")) ||
		str_starts_with_nocase(http_line_value(lines, STR("Content-Type")),
				       STR("multipart/")));
}

static void begin_range(struct echo *echo, struct http_answer *answer)
{
	struct str lines = buf_str(&answer->fields);
	struct range_part *part = &echo->part;

	echo->is_partial =
		echo->range.margin && !encoding_of(lines).len &&
		range_locate(&echo->range, http_line_value(lines, STR("Content-Range")), part);
	if (!echo->is_partial) {
		echo->filter.failure = UNREADABLE_RANGE;
		return;
	}
	reframe(answer, (int64_t)part->length);
	if (part->length) {
		buf_printf(&answer->fields,
			   "Content-Range: bytes %" PRIu64 "-%" PRIu64 "/%" PRIu64 "\r\n",
			   part->first, part->first + part->length - 1, part->total);
	} else {
		answer->status = 416;
		buf_printf(&answer->fields, "Content-Range: bytes */%" PRIu64 "\r\n", part->total);
	}
}

static void begin_body(struct echo *echo, struct call *call)
{
	struct str encoding = encoding_of(buf_str(&call->answer.fields));

	if (is_byte_range(echo, &call->answer)) {
		begin_range(echo, &call->answer);
	} else if (inflater_reads(encoding)) {
		echo->inflater = inflater_new();
		echo->filter.failure = echo->inflater ? NULL : NO_MEMORY;
		reframe(&call->answer, -1);
	} else if (encoding.len && !call->is_stored && str_equal(call->method, STR("GET"))) {
		echo->filter.failure = UNREADABLE_ENCODING;
	} else if (encoding.len) { /* the status still tells a write's outcome */
		echo->is_withheld = true;
		buf_append_str(&echo->filter.out, STR(UNREADABLE_ENCODING));
		reframe(&call->answer, -1);
	}
}

static void mask_lines(struct echo *echo, struct buf *lines)
{
	echo->redactor.left = 0; /* the body may have broken off inside a match */
	redactor_run(&echo->redactor, lines->at, lines->len, true);
}

static void on_head(struct call *call)
{
	struct echo *echo = echo_of(call);

	echo_add_secrets(&echo->redactor, echo->credential); /* it may have been replaced */
	if (call->transfer.reader.stage != RESPONSE_COMPLETE)
		begin_body(echo, call);
	mask_lines(echo, &call->answer.fields);
	if (echo->redactor.has_failed || call->answer.fields.is_spoiled)
		echo->filter.failure = NO_MEMORY;
}

static void on_end(struct call *call)
{
	mask_lines(echo_of(call),
		   call->answer.is_whole ? &call->answer.trailers : &call->answer.fields);
}

/* The response's body. */

/* Moves one piece from `in` to `out`. */
static void decode(struct echo *echo)
{
	struct call_filter *filter = &echo->filter;
	struct str input = buf_str(&filter->in);
	char piece[CALL_PIECE_MAX];
	size_t len = sizeof(piece);

	if (!echo->inflater) {
		if (!echo->is_withheld)
			buf_append_str(&filter->out, input);
		buf_clear(&filter->in);
	} else if (input.len || echo->inflated == INFLATER_HAS_MORE) {
		echo->inflated = inflater_run(echo->inflater, &input, piece, &len);
		buf_consume(&filter->in, filter->in.len - input.len);
		buf_append(&filter->out, piece, len);
	}
}

static void drop_margins(struct echo *echo)
{
	struct call_filter *filter = &echo->filter;
	struct range_part *part = &echo->part;
	size_t skipped = MIN(part->skip, filter->ready);

	buf_consume(&filter->out, part->length ? skipped : filter->out.len);
	filter->ready = MIN(filter->ready - skipped, part->length);
	part->skip -= skipped;
	part->length -= filter->ready;
}

static void on_body(struct call *call, bool is_end)
{
	struct echo *echo = echo_of(call);
	struct call_filter *filter = &echo->filter;

	do {
		decode(echo);
		filter->ready = redactor_run(&echo->redactor, filter->out.at, filter->out.len,
					     is_end && echo->inflated == INFLATER_ENDED);
	} while (!filter->ready && echo->inflated == INFLATER_HAS_MORE);
	if (echo->is_partial)
		drop_margins(echo);
	if (filter->out.is_spoiled)
		filter->failure = NO_MEMORY;
	else if (echo->inflated == INFLATER_FAILED ||
		 (is_end && echo->inflated == INFLATER_NEEDS_INPUT))
		filter->failure = UNREADABLE_ENCODING;
	else if (is_end && echo->part.length)
		filter->failure = UNREADABLE_RANGE;
}

/* The request. */

/* RPC protocols have an Accept-Encoding of their own, and some routers follow X-Forwarded-Host. */
static bool is_dropped(const struct echo *echo, const struct http_field *field)
{
	return text_contains_nocase(field->name, STR("Accept-Encoding")) ||
	       text_names_header(field->name, STR("Accept-Charset")) ||
	       (text_names_header(field->name, STR("X-Forwarded-Host")) &&
		!confinement_allows_host(echo->credential->upstream, field->value));
}

/* A Range that cannot be widened is ignored, as any server may do. */
static void rewrite_request(struct echo *echo, struct str method, struct buf *headers)
{
	struct buf old = *headers;
	struct str lines = buf_str(&old);
	struct http_field field;

	buf_init(headers, old.max);
	while (http_next_line(&lines, &field)) {
		bool is_range = str_equal(method, STR("GET")) &&
				str_equal_nocase(field.name, STR("Range")) &&
				str_starts_with_nocase(field.value, STR("bytes"));

		if (is_range && !echo->range.margin)
			(void)range_widen(field.value, (uint32_t)echo->redactor.reach + 1, headers,
					  &echo->range);
		else if (!is_range && !is_dropped(echo, &field))
			http_copy_field(headers, &field);
	}
	buf_append_str(headers, STR("Accept-Encoding: identity\r\n"));
	buf_fini_wiped(&old);
}

bool echo_start(struct credential_use *use, struct str sent)
{
	struct echo *echo = malloc(sizeof(*echo));

	if (!echo)
		return false;
	*echo = (struct echo){
		.filter = {.head = on_head, .body = on_body, .end = on_end},
		.credential = use->credential,
		.inflated = INFLATER_ENDED,
	};
	buf_init(&echo->filter.in, BUFFER_MAX);
	buf_init(&echo->filter.out, BUFFER_MAX);
	add_forms(&echo->redactor, use->credential, sent);
	echo_add_secrets(&echo->redactor, use->credential);
	rewrite_request(echo, use->call->method, use->headers);
	use->call->filter = &echo->filter;
	return !echo->redactor.has_failed;
}

void echo_end(struct call *call)
{
	struct echo *echo = echo_of(call);

	call->filter = NULL;
	redactor_fini(&echo->redactor);
	inflater_free(echo->inflater);
	buf_fini_wiped(&echo->filter.in);
	buf_fini_wiped(&echo->filter.out);
	free(echo);
}

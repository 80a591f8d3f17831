/*
 * Multipart bodies: ordered parts, without the boundary that holds them.
 *
 * Readers of multipart differ where the text is sloppy, so the sloppy is refused: text before
 * the first boundary or behind the last, a boundary after a bare line feed, one with more on
 * its line, no closing one, folded headers, a header twice, an encoded content. What is left
 * has one reading: CRLF, two dashes and the boundary end a content, nothing else does.
 *
 * Of a part count its Content-Disposition (name, file name), its media type, any other header,
 * and its bytes. Content-Transfer-Encoding says nothing once it is the identity.
 */
#include "core/fingerprint/multipart.h"

#include "base/err.h"
#include "base/hash.h"
#include "core/text.h"

struct part_header {
	struct str name;
	struct str value;
};

struct part {
	struct part_header headers[MULTIPART_HEADERS_MAX]; /* ordered by name */
	size_t header_count;
	struct str content;
};

/* Where the reading stands: always right behind a boundary. */
struct reader {
	struct str rest;     /* what has not been read */
	struct str boundary; /* with the two dashes before it */
	bool is_form;	     /* multipart/form-data: every part has a name */
	size_t part;	     /* from 1, for errors */
	struct fingerprint_error *error;
};

static int read_boundary(const struct media_type *media_type, char *room, struct str *out_boundary,
			 struct fingerprint_error *out_error);
static int open_body(struct reader *reader);
static int read_part(struct reader *reader, struct part *out_part);
static int write_part(const struct reader *reader, const struct part *part, struct buf *out);
static int close_body(struct reader *reader);
static bool is_taken(const struct multipart_filter *filter, const struct part *part);

int multipart_canonical(struct str body, const struct media_type *media_type, struct buf *out,
			struct fingerprint_error *out_error)
{
	return multipart_canonical_without(body, media_type, NULL, out, out_error);
}

int multipart_canonical_without(struct str body, const struct media_type *media_type,
				const struct multipart_filter *filter, struct buf *out,
				struct fingerprint_error *out_error)
{
	char room[2 + MULTIPART_BOUNDARY_MAX];
	struct reader reader = {.rest = body, .error = out_error};
	struct part part;
	int r = read_boundary(media_type, room, &reader.boundary, out_error);

	reader.is_form = str_equal_nocase(media_type->subtype, STR("form-data"));
	if (r == 0)
		r = open_body(&reader);
	while (r == 0 && !str_starts_with(reader.rest, STR("--"))) {
		r = read_part(&reader, &part);
		if (r == 0 && !(filter && is_taken(filter, &part)))
			r = write_part(&reader, &part, out);
	}
	if (r == 0)
		r = close_body(&reader);
	if (r != 0)
		return r;
	return buf_append_byte(out, 'e') == 0 ? 0 : FAIL_MEMORY;
}

static int read_boundary(const struct media_type *media_type, char *room, struct str *out_boundary,
			 struct fingerprint_error *out_error)
{
	struct str boundary = parameters_value(&media_type->parameters, STR("boundary"));
	bool is_good = boundary.len > 0 && boundary.len <= MULTIPART_BOUNDARY_MAX &&
		       boundary.at[boundary.len - 1] != ' ';

	if (!is_good || !str_is_word(boundary, "'()+_,-./:=? "))
		return fingerprint_refuse(out_error,
					  "The Content-Type needs a valid boundary of 1 to %d "
					  "characters (RFC 2046 section 5.1.1).",
					  MULTIPART_BOUNDARY_MAX);
	memcpy(room, "--", 2);
	memcpy(room + 2, boundary.at, boundary.len);
	*out_boundary = str_of(room, boundary.len + 2);
	return 0;
}

/* One line break before the first boundary is an empty preamble; anything more is refused. */
static int open_body(struct reader *reader)
{
	if (str_starts_with(reader->rest, STR("\r\n")))
		reader->rest = str_from_index(reader->rest, 2);
	if (!str_starts_with(reader->rest, reader->boundary))
		return fingerprint_refuse(reader->error,
					  "The multipart body does not begin with its boundary.");
	reader->rest = str_from_index(reader->rest, reader->boundary.len);
	return 0;
}

static int close_body(struct reader *reader)
{
	struct str behind = str_from_index(reader->rest, 2);

	if (behind.len == 0 || str_equal(behind, STR("\r\n")))
		return 0;
	return fingerprint_refuse(reader->error,
				  "The multipart body has data after its closing boundary.");
}

static int read_headers(struct reader *reader, struct part *part);
static int find_content(const struct reader *reader, size_t *out_len);

static int read_part(struct reader *reader, struct part *out_part)
{
	size_t len = 0;
	int r;

	if (++reader->part > MULTIPART_PARTS_MAX)
		return fingerprint_refuse(reader->error,
					  "The multipart body has more than %d parts.",
					  MULTIPART_PARTS_MAX);
	if (!str_starts_with(reader->rest, STR("\r\n")))
		return fingerprint_refuse(
			reader->error,
			"The boundary before part %zu must be followed directly by CRLF.",
			reader->part);
	reader->rest = str_from_index(reader->rest, 2);
	r = read_headers(reader, out_part);
	if (r == 0)
		r = find_content(reader, &len);
	if (r != 0)
		return r;
	out_part->content = str_of(reader->rest.at, len);
	reader->rest = str_from_index(reader->rest, len + 2 + reader->boundary.len);
	return 0;
}

/* The content ends where CRLF and the boundary follow. */
static int find_content(const struct reader *reader, size_t *out_len)
{
	struct str rest = reader->rest;
	size_t from = 0;

	while (from < rest.len) {
		const char *hit = memmem(rest.at + from, rest.len - from, reader->boundary.at,
					 reader->boundary.len);
		size_t at = hit ? (size_t)(hit - rest.at) : 0;

		if (!hit)
			break;
		if (at >= 2 && hit[-2] == '\r' && hit[-1] == '\n') {
			*out_len = at - 2;
			return 0;
		}
		if (at == 0 || hit[-1] == '\r' || hit[-1] == '\n')
			return fingerprint_refuse(
				reader->error,
				"Part %zu contains a boundary line that does not follow CRLF.",
				reader->part);
		from = at + 1;
	}
	return fingerprint_refuse(reader->error, "Part %zu is not terminated by a boundary.",
				  reader->part);
}

static int read_header(const struct reader *reader, struct str line,
		       struct part_header *out_header);
static int insert_header(const struct reader *reader, struct part *part,
			 const struct part_header *header);

static int read_headers(struct reader *reader, struct part *part)
{
	part->header_count = 0;
	for (;;) {
		struct str rest = reader->rest;
		const char *end = rest.len ? memmem(rest.at, rest.len, "\r\n", 2) : NULL;
		struct part_header header;
		int r;

		if (!end)
			return fingerprint_refuse(
				reader->error,
				"The headers of part %zu do not end with an empty line.",
				reader->part);
		rest.len = (size_t)(end - rest.at);
		reader->rest = str_from_index(reader->rest, rest.len + 2);
		if (rest.len == 0)
			return 0;
		r = read_header(reader, rest, &header);
		if (r == 0)
			r = insert_header(reader, part, &header);
		if (r != 0)
			return r;
	}
}

static bool has_control(struct str text)
{
	for (size_t i = 0; i < text.len; i++) {
		if (text_is_control(text.at[i]))
			return true;
	}
	return false;
}

static int read_header(const struct reader *reader, struct str line, struct part_header *out_header)
{
	size_t colon = str_find(line, ':');

	out_header->name = str_of(line.at, colon);
	out_header->value = str_trim(str_from_index(line, colon + 1));
	if (colon == line.len || !text_is_token(out_header->name) ||
	    has_control(out_header->value) || str_starts_with(line, reader->boundary))
		return fingerprint_refuse(reader->error,
					  "Part %zu has a malformed header; name: value is "
					  "expected, on one line.",
					  reader->part);
	return 0;
}

static int insert_header(const struct reader *reader, struct part *part,
			 const struct part_header *header)
{
	size_t at = 0;

	if (part->header_count == MULTIPART_HEADERS_MAX)
		return fingerprint_refuse(reader->error, "Part %zu has more than %d headers.",
					  reader->part, MULTIPART_HEADERS_MAX);
	while (at < part->header_count &&
	       text_order_nocase(part->headers[at].name, header->name) < 0)
		at++;
	if (at < part->header_count && str_equal_nocase(part->headers[at].name, header->name))
		return fingerprint_refuse(reader->error, "Part %zu has a header twice.",
					  reader->part);
	memmove(&part->headers[at + 1], &part->headers[at],
		(part->header_count - at) * sizeof(part->headers[0]));
	part->headers[at] = *header;
	part->header_count++;
	return 0;
}

/* --- writing --- */

static int write_disposition(const struct reader *reader, const struct part *part, struct buf *out);
static int write_media_type(const struct reader *reader, const struct part *part, struct buf *out);
static int write_others(const struct reader *reader, const struct part *part, struct buf *out);

static int write_part(const struct reader *reader, const struct part *part, struct buf *out)
{
	struct hash digest;
	int r;

	(void)buf_append_byte(out, 'p');
	r = write_disposition(reader, part, out);
	if (r == 0)
		r = write_media_type(reader, part, out);
	if (r == 0)
		r = write_others(reader, part, out);
	if (r != 0)
		return r;
	hash_bytes(part->content.at, part->content.len, &digest);
	(void)buf_append(out, digest.bytes, HASH_SIZE);
	return out->is_spoiled ? FAIL_MEMORY : 0;
}

static const struct part_header *find_header(const struct part *part, struct str name)
{
	for (size_t i = 0; i < part->header_count; i++) {
		if (str_equal_nocase(part->headers[i].name, name))
			return &part->headers[i];
	}
	return NULL;
}

static bool is_taken(const struct multipart_filter *filter, const struct part *part)
{
	const struct part_header *header = find_header(part, STR("content-disposition"));
	struct fingerprint_error unused;
	struct parameters parameters;

	return header &&
	       parameters_read(str_from_index(header->value, str_find(header->value, ';')), "",
			       &parameters, &unused) == 0 &&
	       !parameters_value(&parameters, STR("filename")).at &&
	       filter->takes(filter->context, parameters_value(&parameters, STR("name")),
			     part->content);
}

static bool is_form_field(struct str type, const struct parameters *parameters)
{
	return str_equal_nocase(type, STR("form-data")) &&
	       parameters_value(parameters, STR("name")).at != NULL;
}

static int refuse_nameless(const struct reader *reader)
{
	return fingerprint_refuse(reader->error,
				  "Part %zu has no Content-Disposition: form-data with a name.",
				  reader->part);
}

/* Content-Disposition, with its parameters (name, file name and any other) ordered. */
static int write_disposition(const struct reader *reader, const struct part *part, struct buf *out)
{
	const struct part_header *header = find_header(part, STR("content-disposition"));
	size_t opened = text_open(out);

	if (header) {
		struct parameters parameters;
		size_t end = str_find(header->value, ';');
		struct str type = str_trim(str_of(header->value.at, end));
		int r = parameters_read(str_from_index(header->value, end),
					"A Content-Disposition of the multipart body", &parameters,
					reader->error);

		if (r != 0)
			return r;
		if (!text_is_token(type))
			return fingerprint_refuse(
				reader->error, "The Content-Disposition of part %zu is malformed.",
				reader->part);
		if (reader->is_form && !is_form_field(type, &parameters))
			return refuse_nameless(reader);
		text_append_lower(out, type);
		parameters_write(&parameters, STR(""), STR(""), out);
	} else if (reader->is_form) {
		return refuse_nameless(reader);
	}
	text_close(out, opened);
	return 0;
}

static int write_media_type(const struct reader *reader, const struct part *part, struct buf *out)
{
	const struct part_header *header = find_header(part, STR("content-type"));
	size_t opened = text_open(out);
	struct media_type media_type;
	int r;

	if (header) {
		r = media_type_read(header->value, "A Content-Type of the multipart body",
				    &media_type, reader->error);
		if (r != 0)
			return r;
		media_type_write(&media_type, out);
	}
	text_close(out, opened);
	return 0;
}

static bool is_identity(struct str coding)
{
	return str_equal_nocase(coding, STR("binary")) || str_equal_nocase(coding, STR("8bit")) ||
	       str_equal_nocase(coding, STR("7bit")) || str_equal_nocase(coding, STR("identity"));
}

static void write_other(const struct part_header *header, struct buf *out)
{
	size_t opened = text_open(out);

	text_append_lower(out, header->name);
	text_close(out, opened);
	opened = text_open(out);
	(void)buf_append_str(out, header->value);
	text_close(out, opened);
}

/* All other headers, ended by an empty name. */
static int write_others(const struct reader *reader, const struct part *part, struct buf *out)
{
	for (size_t i = 0; i < part->header_count; i++) {
		const struct part_header *header = &part->headers[i];

		if (str_equal_nocase(header->name, STR("content-disposition")) ||
		    str_equal_nocase(header->name, STR("content-type")))
			continue;
		if (!str_equal_nocase(header->name, STR("content-transfer-encoding"))) {
			write_other(header, out);
			continue;
		}
		if (!is_identity(header->value))
			return fingerprint_refuse(reader->error,
						  "Part %zu is encoded; send raw bytes without "
						  "Content-Transfer-Encoding.",
						  reader->part);
	}
	text_close(out, text_open(out));
	return 0;
}

static void write_escaped(struct str text, char end, struct buf *out)
{
	for (size_t i = 0; i < text.len; i++) {
		char escape[3];

		text_escape((unsigned char)text.at[i], escape);
		if (strchr("%&=+", text.at[i]))
			buf_append(out, escape, sizeof(escape));
		else
			buf_append_byte(out, text.at[i]);
	}
	buf_append_byte(out, end);
}

struct forms {
	struct buf *fields, *files;
};

static int write_as_pair(const struct reader *reader, const struct part *part, void *context)
{
	const struct forms *forms = context;
	struct buf *fields = forms->fields, *files = forms->files;
	const struct part_header *header = find_header(part, STR("content-disposition"));
	struct parameters parameters = {0};
	struct buf canonical;
	bool is_text;
	int r = 0;

	if (header && reader->is_form)
		r = parameters_read(str_from_index(header->value, str_find(header->value, ';')), "",
				    &parameters, reader->error);
	if (r != 0)
		return r;
	is_text = reader->is_form && !parameters_value(&parameters, STR("filename")).at &&
		  !parameters_value(&parameters, STR("filename*")).at;
	buf_init(&canonical, files->max);
	if (!is_text)
		r = write_part(reader, part, &canonical);
	write_escaped(parameters_value(&parameters, STR("name")), '=', is_text ? fields : files);
	write_escaped(is_text ? part->content : buf_str(&canonical), '&', is_text ? fields : files);
	buf_fini(&canonical);
	return r;
}

/* Stops at the first part for which `take` does not return 0. */
static int each_part(struct str body, const struct media_type *media_type,
		     int (*take)(const struct reader *, const struct part *, void *), void *context)
{
	char room[2 + MULTIPART_BOUNDARY_MAX];
	struct fingerprint_error unused;
	struct reader reader = {.rest = body, .error = &unused};
	struct part part;
	int r = read_boundary(media_type, room, &reader.boundary, &unused);

	reader.is_form = str_equal_nocase(media_type->subtype, STR("form-data"));
	if (r == 0)
		r = open_body(&reader);
	while (r == 0 && !str_starts_with(reader.rest, STR("--"))) {
		r = read_part(&reader, &part);
		if (r == 0)
			r = take(&reader, &part, context);
	}
	return r == 0 ? close_body(&reader) : r;
}

int multipart_as_forms(struct str body, const struct media_type *media_type, struct buf *fields,
		       struct buf *files)
{
	return each_part(body, media_type, write_as_pair, &(struct forms){fields, files});
}

struct str multipart_content_id(struct str value)
{
	return value.len > 2 && value.at[0] == '<' && value.at[value.len - 1] == '>'
		       ? str_of(value.at + 1, value.len - 2)
		       : value;
}

/* Some clients end the Content-Disposition with an unquoted file name, even if it has spaces. */
static int describe_part(const struct reader *reader, const struct part *part,
			 struct multipart_part *out)
{
	const struct part_header *header = find_header(part, STR("content-disposition"));
	const struct part_header *id = find_header(part, STR("content-id"));
	struct str value = header ? header->value : STR("");
	struct str text = str_from_index(value, str_find(value, ';'));
	struct str bare = str_after(text, STR("filename="));
	struct parameters parameters;
	int r = parameters_read(text, "", &parameters, reader->error);

	*out = (struct multipart_part){.id = id ? multipart_content_id(id->value) : STR(""),
				       .content = part->content};
	if (r != 0 && bare.len && str_find(bare, '"') == bare.len &&
	    str_find(bare, ';') == bare.len && str_find(bare, '\\') == bare.len) {
		out->bare_file_name = bare;
		r = parameters_read(str_cut(text, str_index(text, STR("filename="))), "",
				    &parameters, reader->error);
	}
	if (r != 0)
		return r;
	out->name = parameters_value(&parameters, STR("name"));
	out->file_names[0] =
		out->bare_file_name.len ? bare : parameters_value(&parameters, STR("filename"));
	out->file_names[1] = parameters_value(&parameters, STR("filename*"));
	out->is_file = out->file_names[0].at || out->file_names[1].at;
	out->is_field = reader->is_form && !out->is_file;
	return 0;
}

struct visitor {
	void (*visit)(void *context, const struct multipart_part *part);
	void *context;
};

static int visit_part(const struct reader *reader, const struct part *part, void *context)
{
	const struct visitor *visitor = context;
	struct multipart_part described;
	int r = describe_part(reader, part, &described);

	if (r == 0)
		visitor->visit(visitor->context, &described);
	return r;
}

int multipart_visit(struct str body, const struct media_type *media_type,
		    void (*visit)(void *context, const struct multipart_part *part), void *context)
{
	return each_part(body, media_type, visit_part, &(struct visitor){visit, context});
}

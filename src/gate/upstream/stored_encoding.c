/* Decodes a stored response for a client that did not ask for its encoding. */
#include "gate/upstream/stored_encoding.h"

#include "core/name_words.h"
#include "core/text.h"
#include "gate/upstream/forward.h"

static bool is_negotiated(struct str headers)
{
	struct http_field field;

	while (http_next_line(&headers, &field)) {
		if (str_equal_nocase(field.name, STR("Vary")) &&
		    text_contains_nocase(field.value, STR("Accept-Encoding")))
			return true;
	}
	return false;
}

void stored_encoding_mark(struct str request_lines, struct buf *headers)
{
	if (http_line_value(buf_str(headers), STR("Content-Encoding")).len &&
	    !str_equal(http_line_value(request_lines, STR("Accept-Encoding")), STR("identity")) &&
	    !is_negotiated(buf_str(headers)))
		http_write_field(headers, STR("Vary"), STR("Accept-Encoding"));
}

bool stored_encoding_is_digest(struct str name)
{
	return name_is_among(name, "Content-MD5 Content-Digest Repr-Digest Digest X-Amz-Crc32");
}

static struct str decoded_headers(struct str headers, struct arena *mem)
{
	struct http_field field;
	struct buf out;

	buf_init(&out, 2 * headers.len);
	while (http_next_line(&headers, &field)) {
		if (!str_equal_nocase(field.name, STR("Content-Encoding")) &&
		    !stored_encoding_is_digest(field.name))
			http_write_field(&out, field.name, field.value);
	}
	return text_take(&out, mem);
}

/* An encoding with a weight counts as not accepted, which only costs its decoding. */
void stored_encoding_adapt(const struct http_request *request, size_t max, struct arena *mem,
			   struct str *headers, struct str *body)
{
	struct str coding = http_line_value(*headers, STR("Content-Encoding")), lines, decoded;

	if (!coding.len || !is_negotiated(*headers) ||
	    (request && http_field_lists(request->fields, request->field_count,
					 STR("Accept-Encoding"), coding)) ||
	    !forward_decode(*headers, *body, max, mem, &decoded))
		return;
	lines = decoded_headers(*headers, mem);
	if (!lines.at)
		return;
	*headers = lines;
	*body = decoded;
}

/*
 * Fuzzing the canonical form of multipart bodies.
 *
 * An input is a Content-Type, a line feed and the body. Of a body that is accepted, the same
 * one with a line break more or less at its end is the same, and one that is cut before the
 * end of its closing boundary is refused. Relabelling keeps it acceptable.
 */
#include "base/err.h"
#include "core/fingerprint/multipart_links.h"

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t size);

enum { INPUT_MAX = 1 << 16, OUT_MAX = 1 << 24 };

/* Append the canonical form of `body`; false when it is refused. */
static bool canonical_of(struct str body, const struct media_type *media_type, struct buf *out)
{
	struct fingerprint_error error = {""};
	int r = multipart_canonical(body, media_type, out, &error);

	require(r == 0 || (r == FINGERPRINT_REFUSED && error.detail[0]));
	if (r == 0)
		require(out->len && out->at[out->len - 1] == 'e');
	return r == 0;
}

/* `body` was accepted, as `canonical`. */
static void check_its_end(struct str body, const struct media_type *media_type,
			  struct str canonical)
{
	struct buf other, longer;

	buf_init(&other, OUT_MAX);
	buf_init(&longer, INPUT_MAX + 2);
	if (body.at[body.len - 1] == '\n')
		body.len -= 2;
	(void)buf_append_str(&longer, body);
	(void)buf_append_str(&longer, STR("\r\n"));
	require(canonical_of(buf_str(&longer), media_type, &other));
	require(str_equal(buf_str(&other), canonical));
	buf_clear(&other);
	require(canonical_of(body, media_type, &other));
	require(str_equal(buf_str(&other), canonical));
	for (size_t cut = 1; cut <= 3; cut++) {
		buf_clear(&other);
		require(!canonical_of(str_of(body.at, body.len - cut), media_type, &other));
	}
	buf_fini(&other);
	buf_fini(&longer);
}

static void check_relabelling(struct str content_type, struct str body, bool is_accepted)
{
	struct buf type, relabelled, canonical;
	struct fingerprint_error error;
	struct media_type media_type;
	int r;

	buf_init(&type, OUT_MAX);
	buf_init(&relabelled, OUT_MAX);
	buf_init(&canonical, OUT_MAX);
	r = multipart_relabel(content_type, body, &type, &relabelled);
	require(r == 0 || r == MULTIPART_UNCHANGED);
	if (r == 0) {
		require(media_type_read(buf_str(&type), "", &media_type, &error) == 0);
		require(canonical_of(buf_str(&relabelled), &media_type, &canonical) ||
			!is_accepted);
	}
	buf_fini(&type);
	buf_fini(&relabelled);
	buf_fini(&canonical);
}

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t size)
{
	struct str input = str_of((const char *)bytes, size), body;
	size_t line = str_find(input, '\n');
	struct fingerprint_error error;
	struct media_type media_type;
	struct buf out;
	bool is_accepted;

	if (size > INPUT_MAX ||
	    media_type_read(str_of(input.at, line), "The Content-Type", &media_type, &error) != 0)
		return 0;
	body = str_from_index(input, line + 1);
	buf_init(&out, OUT_MAX);
	is_accepted = canonical_of(body, &media_type, &out);
	if (is_accepted)
		check_its_end(body, &media_type, buf_str(&out));
	check_relabelling(str_of(input.at, line), body, is_accepted);
	buf_fini(&out);
	return 0;
}

/*
 * The canonical form of a multipart body (RFC 2046 § 5.1, RFC 7578).
 */
#ifndef CORE_MULTIPART_H
#define CORE_MULTIPART_H

#include "base/buf.h"
#include "base/str.h"
#include "core/fingerprint/media_type.h"

enum {
	MULTIPART_PARTS_MAX = 1000,
	MULTIPART_HEADERS_MAX = 16, /* of one part */
	MULTIPART_BOUNDARY_MAX = 70,
};

/*
 * Append it to `out`: for each part in order "p", then Content-Disposition, Content-Type and
 * the other headers (lower-case name, value) ordered by name, each text with a 32-bit
 * big-endian length before it, an empty name, and the SHA-256 of the content; at the end "e".
 * 0; FINGERPRINT_REFUSED (malformed, or read differently by different servers); FAIL_MEMORY.
 */
int multipart_canonical(struct str body, const struct media_type *media_type, struct buf *out,
			struct fingerprint_error *out_error);

/* Sees each form field's name and content. True: leave that part out. */
struct multipart_filter {
	bool (*takes)(void *context, struct str name, struct str content);
	void *context;
};

/* The same without the parts that `filter`, which may be NULL, takes. */
int multipart_canonical_without(struct str body, const struct media_type *media_type,
				const struct multipart_filter *filter, struct buf *out,
				struct fingerprint_error *out_error);

/*
 * Appends the text fields to `fields` as a URL-encoded form, and the other parts to `files`, with
 * digests as their values. Returns likewise.
 */
int multipart_as_forms(struct str body, const struct media_type *media_type, struct buf *fields,
		       struct buf *files);

/* Everything points into the body. */
struct multipart_part {
	struct str name, id;	   /* its field name and Content-ID; either may be empty */
	struct str file_names[2];  /* `filename` and `filename*`; or empty */
	struct str bare_file_name; /* one that lacks the quotes that it needs; or empty */
	struct str content;
	bool is_file;  /* it has a file name */
	bool is_field; /* it is in a form, and has none */
};

/* Visits the parts in order. 0; FINGERPRINT_REFUSED, possibly after some of them. */
int multipart_visit(struct str body, const struct media_type *media_type,
		    void (*visit)(void *context, const struct multipart_part *part), void *context);

/* Without its angle brackets. */
struct str multipart_content_id(struct str value);

#endif

/* Renders a request or response body as masked, bounded text. Pure. */
#ifndef GATE_PREVIEW_BODY_H
#define GATE_PREVIEW_BODY_H

#include "core/rules/mask.h"

struct body_preview {
	/* in */
	const struct action *action; /* for its secret fields; or NULL */
	struct str content_type, content_encoding, body;
	size_t max; /* bytes of text, roughly; a quarter of it for one value */

	/* out */
	struct buf text; /* the caller finishes it */
	bool is_cut;
	const char *omitted; /* why there is no text; or NULL */
};

/*
 * JSON is indented, a form or multipart body has a line for each field, other text stays as it is,
 * and binary data is omitted. Failures show in text.is_spoiled.
 */
void body_preview(struct body_preview *preview);

/* False for binary data. */
bool body_is_text(struct str bytes);

#endif

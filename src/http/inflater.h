/* Decodes a gzip or deflate response body piece by piece, in constant memory. */
#ifndef HTTP_INFLATER_H
#define HTTP_INFLATER_H

#include "base/str.h"

struct inflater;

enum inflater_result {
	INFLATER_HAS_MORE,    /* run it again, even if no input is left */
	INFLATER_NEEDS_INPUT, /* all input is decoded, and the data is unfinished */
	INFLATER_ENDED,	      /* the same, but it is complete; gzip may go on with another member */
	INFLATER_FAILED,      /* the data is not in this format */
};

/* Whether it can decode this Content-Encoding. */
bool inflater_reads(struct str coding);

/* NULL: out of memory. */
struct inflater *inflater_new(void);

/* Consumes the start of `input`. *len is the room at `out`, and then the number of bytes there. */
[[nodiscard]] enum inflater_result inflater_run(struct inflater *inflater, struct str *input,
						char *out, size_t *len);

/* Safe on NULL. */
void inflater_free(struct inflater *inflater);

#endif

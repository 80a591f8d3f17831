/*
 * Finds the head, the body and the end of an HTTP/1.1 response in a byte stream (RFC 9112 § 6.3).
 *
 * Chunk framing is read more leniently than in requests (blanks after the size, bare LF): the
 * upstream has already acted, so rejecting its response would lose the result.
 */
#ifndef HTTP_RESPONSE_READER_H
#define HTTP_RESPONSE_READER_H

#include "http/answer.h"

#define RESPONSE_HEAD_TOO_LARGE                                                                    \
	"the upstream's response headers are too large (over 64 KiB or 256 headers)"

enum response_stage {
	RESPONSE_IN_HEAD,
	RESPONSE_IN_BODY,
	RESPONSE_UNTIL_CLOSE, /* the end of the stream completes it */
	RESPONSE_CHUNK_SIZE,
	RESPONSE_IN_CHUNK,
	RESPONSE_CHUNK_END,
	RESPONSE_TRAILERS,
	RESPONSE_COMPLETE,
};

/* Zero it and set `is_to_head`. Restoring a copy undoes a step that returned body data. */
struct response_reader {
	bool is_to_head; /* the request's method was HEAD */
	enum response_stage stage;
	bool keeps_alive;   /* valid after the head */
	uint64_t left;	    /* bytes of the body or the chunk */
	size_t overhead;    /* bytes of lines since the last body data */
	bool is_over_limit; /* of those bytes */
};

enum response_step {
	RESPONSE_STEP_NONE, /* nothing consumed: more input is needed, or the response is complete
			     */
	RESPONSE_STEP_LINE,
	RESPONSE_STEP_HEAD, /* `head` is now the final head */
	RESPONSE_STEP_DATA, /* *out_data is the next piece of the body */
	RESPONSE_STEP_INVALID,
};

/* Consume one line, or at most `max` bytes of body data, from the front of *input. */
[[nodiscard]] enum response_step response_reader_step(struct response_reader *reader,
						      struct http_answer *head, struct str *input,
						      size_t max, struct str *out_data);

/* After RESPONSE_STEP_INVALID: was the size or the number of the headers the reason? */
bool response_head_is_too_large(const struct response_reader *reader,
				const struct http_answer *head);

#endif

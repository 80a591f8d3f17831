/*
 * The head of an upstream's answer, line by line.
 *
 * response_reader.h finds where the body ends. This reader says what may be passed on, and rejects
 * a head that another parser could frame differently.
 */
#ifndef HTTP_ANSWER_H
#define HTTP_ANSWER_H

#include "base/buf.h"
#include "base/str.h"

#include <stdint.h>

enum {
	HTTP_ANSWER_FIELDS_MAX = 256,	      /* fields of a head */
	HTTP_ANSWER_HEAD_MAX = 64 * 1024,     /* bytes of its fields */
	HTTP_ANSWER_TRAILERS_MAX = 16 * 1024, /* bytes; those that do not fit are dropped */
};

/* Outcomes of a line, besides HTTP_REFUSED. */
enum { HTTP_ANSWER_WHOLE = 4 };

struct http_answer {
	bool may_switch; /* for the caller to set: the request asked for an upgrade */

	/* of the head that was begun last, for the caller to read */
	int status;	     /* 100–999; 0: none yet */
	struct buf fields;   /* "Name: value\r\n" lines as they came, checked */
	int64_t length;	     /* Content-Length, or -1 */
	bool is_whole;	     /* the final head is here, and sound */
	struct buf trailers; /* lines like `fields`, without the framing fields */

	/* the reader's */
	bool is_refused;
	bool is_in_head; /* between a status line and an empty line */
	bool has_coding; /* Transfer-Encoding */
	unsigned field_count;
};

void http_answer_init(struct http_answer *answer);
void http_answer_fini(struct http_answer *answer);

/*
 * The next line, with or without its line end.
 *   0                  go on: lines of the head, interim (1xx) heads, and trailers
 *   HTTP_ANSWER_WHOLE  that was the end of the final head; said once
 *   HTTP_REFUSED       no answer, or one that could be read in two ways; so is every line after it.
 *                      101 is a final head with `may_switch`, and is refused without
 *
 * A line of the head that is no field is passed over, and so kept from whoever reads after us.
 */
int http_answer_line(struct http_answer *answer, struct str line);

#endif

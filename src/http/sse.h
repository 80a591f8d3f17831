/*
 * Finds the part of a server-sent event stream that a client may see before the outcome is
 * durable: complete events, up to the first one that announces the end of the stream.
 */
#ifndef HTTP_SSE_H
#define HTTP_SSE_H

#include "base/str.h"

enum { SSE_LINE_PREFIX = 64 };

/* As much of one line as a piece of the stream holds. */
struct sse_line_part {
	struct str text; /* without the line ending */
	bool ends_line;
	bool skipped_lf; /* before the text: the second byte of the previous line's CR LF */
};

/* Takes the next part from `piece`, which is not empty. *is_after_cr starts as false. */
struct sse_line_part sse_read_line(struct str *piece, bool *is_after_cr);

/* Zero it to start. */
struct sse_scanner {
	size_t held; /* bytes at the end of the input so far that must not be sent yet */
	bool has_terminal_event;
	bool is_after_cr;
	bool is_in_line, is_in_event;
	char line[SSE_LINE_PREFIX]; /* the start of the current line, without spaces */
	size_t line_len;
};

/* Do these response headers describe an uncompressed event stream? */
bool sse_is_stream(struct str headers);

/* Is it a name that vendors give to the last event, such as message_stop? */
bool sse_is_terminal_name(struct str name);

/* Scans the next piece. The result does not depend on where the input is split. */
void sse_scan(struct sse_scanner *scanner, struct str piece);

/* Whether the input so far ends inside an event. The last event may omit its empty line. */
bool sse_is_cut(const struct sse_scanner *scanner);

#endif

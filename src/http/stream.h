/*
 * Recognises responses that are streams, and finds the part of one that a client may see before
 * the outcome is durable: everything but an unfinished record and a record that announces the end.
 * A compressed stream is decoded only to find that part; the client gets the original bytes.
 */
#ifndef HTTP_STREAM_H
#define HTTP_STREAM_H

#include "core/grpc_web.h"
#include "http/cut_check.h"
#include "http/sse.h"

enum stream_format {
	STREAM_NONE,	 /* it has a length */
	STREAM_EVENTS,	 /* server-sent events */
	STREAM_LINES,	 /* NDJSON and other sequences of JSON values */
	STREAM_JSON,	 /* one document, unless a second one follows */
	STREAM_GRPC_WEB, /* ends with a frame of trailers */
	STREAM_BYTES,	 /* anything else of unknown length */
};

enum stream_coding { STREAM_PLAIN, STREAM_DEFLATED, STREAM_UNREADABLE };

struct stream_scanner {
	enum stream_format format;
	size_t held;	  /* bytes at the end of the input so far that must not be sent yet */
	uint64_t records; /* JSON objects and arrays that have begun at the top level */

	/* the scanner's own */
	size_t text_held; /* `held`, in decoded bytes */
	struct sse_scanner events;
	struct grpc_scanner grpc;
	bool is_in_trailers;
	struct cut_check json;
	char start[SSE_LINE_PREFIX]; /* of the current record, without white space */
	size_t start_len;
	size_t done_len; /* how much of "done":true the input ends with */
	bool is_terminal;

	enum stream_coding coding;
	struct inflater *inflater; /* NULL until the first byte */
	size_t marked;		   /* held bytes that are released next */
	size_t text_after_mark;	   /* decoded from the bytes after them */
};

/* From the response's header lines and its Content-Length, or -1. */
void stream_scan_start(struct stream_scanner *scanner, struct str headers, int64_t length);

/* Scans the next piece. The result does not depend on where the input is split. */
void stream_scan(struct stream_scanner *scanner, struct str piece);

/* Safe on a zeroed scanner. */
void stream_scan_fini(struct stream_scanner *scanner);

#endif

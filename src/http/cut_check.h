/*
 * Tells from its content whether a close-delimited body was cut short.
 *
 * HTTP cannot distinguish such a body's end from a crashed server. JSON, sequences of JSON values
 * and compressed data show where they end. Any other content is taken as complete. The check works
 * on a stream in constant memory, because a large body is never held whole.
 */
#ifndef HTTP_CUT_CHECK_H
#define HTTP_CUT_CHECK_H

#include "json/scan.h"

enum cut_content { CUT_CONTENT_OPAQUE, CUT_CONTENT_JSON, CUT_CONTENT_COMPRESSED };

/* A zeroed check accepts every body. */
struct cut_check {
	enum cut_content content;

	/* JSON */
	struct json_scanner scanner;
	bool is_in_word;
	char word[sizeof("false")]; /* the start of the last top-level number or literal */
	size_t word_len;	    /* 0: the last top-level value is something else */
	char last;		    /* the last byte outside strings that is not white space */

	/* compressed data */
	struct inflater *inflater; /* NULL: out of memory */
	bool has_ended;
};

/* Choose the check from the response's "Name: value\r\n" lines. */
void cut_check_start(struct cut_check *check, struct str lines);
void cut_check_add(struct cut_check *check, struct str piece);
bool cut_check_is_cut(const struct cut_check *check);
/* Leaves it zeroed. */
void cut_check_fini(struct cut_check *check);

#endif

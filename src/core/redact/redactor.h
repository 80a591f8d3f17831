/*
 * Overwrites secrets in a stream with "[redacted]" and asterisks, keeping its length.
 *
 * The result does not depend on how the stream is split. The end of a piece is held back whether or
 * not it resembles a secret: otherwise a client could have its guesses echoed, and learn the secret
 * byte by byte from which of them are delayed. A complete line is never held back.
 */
#ifndef CORE_REDACT_REDACTOR_H
#define CORE_REDACT_REDACTOR_H

#include "base/buf.h"

#include <limits.h>

enum { REDACTOR_SECRETS_MAX = 16 };

/* Starts zeroed. */
struct redactor {
	struct buf secrets[REDACTOR_SECRETS_MAX];
	size_t count;
	size_t reach;		       /* bytes of the longest spelling of any secret */
	bool has_failed;	       /* a secret could not be added */
	bool may_start[UCHAR_MAX + 1]; /* by byte: a spelling can begin with it */
	bool is_used[UCHAR_MAX + 1];   /* by byte: a secret contains it */

	size_t left;	   /* bytes of the current match that are not overwritten yet */
	const char *label; /* what to write there first */
	char fill;	   /* and after that */
};

/* Copies the secret, unless it is already there or shorter than SECRET_MIN. */
void redactor_add(struct redactor *redactor, struct str secret);

/*
 * Masks in place, and returns how many bytes are final: all of them if `is_end`. The next call's
 * text must begin with the others, of which there are at most `reach`.
 */
size_t redactor_run(struct redactor *redactor, char *text, size_t len, bool is_end);

/* Wipes the secrets. */
void redactor_fini(struct redactor *redactor);

#endif

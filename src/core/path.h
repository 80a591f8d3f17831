/* The canonical form of a path, and the errors of routes and fingerprints. */
#ifndef CORE_PATH_H
#define CORE_PATH_H

#include "base/arena.h"
#include "base/str.h"

enum {
	FINGERPRINT_REFUSED = 1,   /* 400: ambiguous or malformed; never guessed at */
	FINGERPRINT_TOO_LARGE = 2, /* 413: over the body limit once decoded */
	FINGERPRINT_CODING = 3,	   /* 415: a coding or media type that is not understood here */
	FINGERPRINT_COMMAND = 4,   /* 422: the command breaks the action's fields; see its faults */
};

struct fingerprint_error {
	char detail[240]; /* a sentence: what is wrong, where, how to mend it */
};

/*
 * The path in its one spelling: unreserved escapes decoded, the others upper-cased, %2F kept.
 * 0 and *out_path (in `mem`); FINGERPRINT_REFUSED (no slash at its start, dot segments also
 * behind %2F and %5C, control bytes, NUL, blanks, \ ? #, broken escapes); FAIL_MEMORY.
 */
[[nodiscard]] int path_normalise(struct str path, struct arena *mem, struct str *out_path,
				 struct fingerprint_error *out_error);

/*
 * The same for a path that matches no action. It may have escaped control bytes other than NUL, as
 * the name of a stored object can.
 */
[[nodiscard]] int path_normalise_unrouted(struct str path, struct arena *mem, struct str *out_path,
					  struct fingerprint_error *out_error);

/* The last segment that is not empty; or an empty text. */
struct str path_last_segment(struct str path);

/* The last segment of a URL, path or ID, decoded and without an extension such as ".json". */
struct str path_resource_name(struct str text, struct arena *mem);

/* Write the sentence and return FINGERPRINT_REFUSED: `return fingerprint_refuse(…);`. */
int fingerprint_refuse(struct fingerprint_error *out_error, const char *format, ...)
	__attribute__((format(printf, 2, 3)));

#endif

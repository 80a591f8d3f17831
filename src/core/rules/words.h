/* Match the name of a field or header by its words, whatever its case and punctuation. */
#ifndef CORE_WORDS_H
#define CORE_WORDS_H

#include "base/str.h"

enum { WORDS_NAME_MAX = 64 }; /* a longer name matches no list */

/* Lower case, with a space before and after each word. Lists have the same form. */
struct words {
	char whole[WORDS_NAME_MAX + 3];	    /* " nextpagekey " */
	char split[2 * WORDS_NAME_MAX + 3]; /* " next page key " */
};

/* Words end at anything but a letter, and before a capital that follows a lower-case letter. */
struct words words_of(struct str text);

/* Whether the whole name is in `list`. */
bool words_are(const char *list, const struct words *name);

/* Whether any of its words, or its last word, is in `list`. */
bool words_include(const char *list, const struct words *name);
bool words_end_in(const char *list, const struct words *name);

#endif

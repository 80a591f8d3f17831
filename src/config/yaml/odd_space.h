/* Spaces that look ordinary but are text to YAML. Pages and chats put them into copied examples. */
#ifndef CONFIG_ODD_SPACE_H
#define CONFIG_ODD_SPACE_H

#include "base/str.h"

/* Each returns a name such as "a no-break space (U+00A0)", or NULL if there is none. */
const char *odd_space_within(struct str text);
const char *odd_space_at_edge(struct str text);

/* In `key:` and such a space, which YAML reads as one word with what follows. */
const char *odd_space_after_key(struct str text);

#endif

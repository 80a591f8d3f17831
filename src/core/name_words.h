/*
 * Split a name into words, and match it against lists. Pure.
 *
 * Vendors spell one idea in many ways (X-Api-Key, PRIVATE-TOKEN, apiKey), so names are matched by
 * their words. A list is separated by spaces, and its letter case does not count. A leading or
 * final '*' in an entry matches any text.
 */
#ifndef CORE_NAME_WORDS_H
#define CORE_NAME_WORDS_H

#include "base/str.h"

enum { WORDS_MAX = 32, WORDS_NAME_MAX = 64 };

/* Case must not count in a header's name, because a proxy may change it between two attempts. */
enum name_case { NAME_CASE_IGNORED, NAME_CASE_SPLITS };

/* Takes the next run of ASCII letters off *rest. False: there is none. */
bool name_next_word(struct str *rest, enum name_case mode, struct str *out_word);

/* Is the whole name in `list`? */
bool name_is_among(struct str name, const char *list);

/* The same for a protocol's identifiers: case counts, and '*' is not special. */
bool name_is_exactly_among(struct str name, const char *list);

/* Is one of its words, with or without a final "id", in `list`? Case does not split words. */
bool name_has_word(struct str name, const char *list);

/*
 * `name` without the first of the lower-case `endings` that it has. Only letters are compared, so
 * "pagetoken" ends next_page_token. An ending starts at a word unless it has a leading '*'.
 */
struct str name_without_ending(struct str name, const char *endings);
bool name_has_ending(struct str name, const char *endings);

/* Does one of the lower-case `parts` occur anywhere in `text`, apart from any of -_$ within it? */
bool name_contains(struct str text, const char *parts);

/* The words of a name, split by case too. They point into the name. */
struct words {
	struct str at[WORDS_MAX];
	size_t count;
};

/* Of a tool or an operation. A name that is not ASCII, or has too many words, has none. */
struct words words_of_operation(struct str name);

/* Of a field or a short text. One that is longer than WORDS_NAME_MAX has none. */
struct words words_of(struct str text);

/* Is the whole name, any of its words, or its last word in `list`? */
bool words_are(const char *list, const struct words *name);
bool words_include(const char *list, const struct words *name);
bool words_end_in(const char *list, const struct words *name);

#endif

/* Split a name into words, and match words against lists. The classes are in name.h. Pure. */
#ifndef CORE_NAME_WORDS_H
#define CORE_NAME_WORDS_H

#include "base/str.h"

enum { NAME_WORDS_MAX = 16 };

/* Case must not count in a header's name, because a proxy may change it between two attempts. */
enum name_case { NAME_CASE_IGNORED, NAME_CASE_SPLITS };

/* Takes the next run of ASCII letters off *rest. False: there is none. */
bool name_next_word(struct str *rest, enum name_case mode, struct str *out_word);

struct name_words {
	struct str at[NAME_WORDS_MAX];
	size_t count;
};

/* The words of an operation's name. False: it has too many, or is not ASCII. */
bool name_split(struct str name, struct name_words *out);

/* Is it one of the space-separated `names`? A leading or final '*' matches any text. */
bool name_is_among(struct str name, const char *names);

/* The rows of name_table.c, which describes them. */
enum word_list {
	WORDS_READ,
	WORDS_READ_VERB,
	WORDS_WRITE,
	WORDS_WRITE_OR_NOUN,
	WORDS_PARTICLE,
	WORDS_CONJUNCTION,
	WORDS_KIND_OF_LIST,
	WORDS_HAS_STATUS,
	WORD_LIST_COUNT,
};

extern const char *const name_table[WORD_LIST_COUNT];

static inline bool word_is(struct str word, enum word_list list)
{
	return name_is_among(word, name_table[list]);
}

#endif

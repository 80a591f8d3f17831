/* Quotes the arguments of commands that a user pastes into a POSIX shell. */
#ifndef BASE_SHELL_WORD_H
#define BASE_SHELL_WORD_H

#include <limits.h>

struct shell_word {
	char text[4 * PATH_MAX + 3];
};

/* Returns `word` if it needs no quotes, and otherwise its first PATH_MAX bytes, quoted in `out`. */
const char *shell_word_quote(const char *word, struct shell_word *out);

/* The result lives until the end of the enclosing block. */
#define SHELL_WORD(word) shell_word_quote(word, &(struct shell_word){0})

#endif

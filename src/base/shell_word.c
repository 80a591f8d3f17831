/* Shell quoting (see shell_word.h). */
#include "base/shell_word.h"

#include <string.h>

const char *shell_word_quote(const char *word, struct shell_word *out)
{
	static const char plain[] = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ"
				    "0123456789/-._:=";
	static const char quote[] = "'\\''";
	char *end = out->text;

	if (word[0] && !word[strspn(word, plain)])
		return word;
	*end++ = '\'';
	for (size_t i = 0; i < PATH_MAX && word[i]; i++) {
		if (word[i] == '\'')
			end = mempcpy(end, quote, strlen(quote));
		else
			*end++ = word[i];
	}
	memcpy(end, "'", sizeof("'"));
	return out->text;
}

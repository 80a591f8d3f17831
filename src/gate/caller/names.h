/*
 * Match and hash the names of headers, cookies and query parameters, ignoring case.
 */
#ifndef GATE_NAMES_H
#define GATE_NAMES_H

#include "config/settings.h"
#include "core/name_words.h"

/* Is `name` one of the configured names? */
bool name_is_listed(struct str name, const struct text_list *names);

/* A header of most requests that names neither a credential nor a tenant. Saves the word search. */
bool name_is_routine(struct str name);

/* Is one of its words, with or without a final "id", among the space-separated `words`? */
bool name_has_word(struct str name, const char *words);

/*
 * `name` without the first of the space-separated `endings` that it has. Only letters are compared,
 * so "pagetoken" ends next_page_token. An ending starts at a word unless it has a leading '*'.
 */
struct str name_without_ending(struct str name, const char *endings);
bool name_has_ending(struct str name, const char *endings);

/* Does it name a token or a password, whatever its other words are? */
bool name_is_secret(struct str name);

/* Add `name` in lower case. */
void name_hash(struct hasher *hasher, struct str name);

/* Finish the digest and return its first bits as a positive number. */
int64_t hasher_end_number(struct hasher *hasher);

#endif

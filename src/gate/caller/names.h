/*
 * Compare and hash the names of headers, ignoring case. core/name.h says what a name means.
 */
#ifndef GATE_NAMES_H
#define GATE_NAMES_H

#include "base/hash.h"
#include "config/settings.h"
#include "core/name.h"
#include "core/name_cache.h"
#include "core/name_words.h"

/* Is `name` one of the configured names? */
bool name_is_listed(struct str name, const struct text_list *names);

/* Is it tokens.header or its alias, as a CGI server reads names? */
bool name_is_key_header(const struct settings *settings, struct str name);

/* A header of most requests that names neither a credential nor a tenant. Saves the word search. */
bool name_is_routine(struct str name);

/* Add `name` in lower case. */
void name_hash(struct hasher *hasher, struct str name);

#endif

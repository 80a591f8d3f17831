/* Secrets, credentials and CSRF tokens (see name.h). */
#include "core/name.h"
#include "core/name_cache.h"
#include "core/name_table.h"
#include "core/text.h"

#include <ctype.h>

enum {
	NAME_KEPT = 512,    /* of a longer name, the end is looked at */
	CSRF_NAME_MAX = 96, /* letters and digits */
};

/* A name without its escapes. Some words, as in `passWord`, are found in only one of the two. */
struct spelling {
	struct str encoded;
	struct str plain;
	struct str spaced; /* with a space wherever its case starts a word */
	bool is_mixed;	   /* its case does start one */
	char plain_room[NAME_KEPT], spaced_room[2 * NAME_KEPT];
};

static void spell(struct str name, struct spelling *out)
{
	struct str rest, word;
	size_t len = 0;

	out->encoded = str_from_index(name, name.len > NAME_KEPT ? name.len - NAME_KEPT : 0);
	text_decode(out->encoded, false, out->plain_room, &out->plain);
	out->is_mixed = false;
	for (rest = out->plain; name_next_word(&rest, NAME_CASE_SPLITS, &word); len += word.len) {
		out->is_mixed |= rest.len && isalpha((unsigned char)rest.at[0]);
		if (len)
			out->spaced_room[len++] = ' ';
		memcpy(out->spaced_room + len, word.at, word.len);
	}
	out->spaced = str_of(out->spaced_room, len);
}

static bool is_password(struct str name)
{
	struct str rest = name, last = STR("");

	while (name_next_word(&rest, NAME_CASE_IGNORED, &last))
		continue;
	return name_has_word(name, name_table.password_words) ||
	       name_is_among(last, name_table.password_endings);
}

/* As in secret_value and token_v2. */
static bool names_value(struct str name, const char *endings)
{
	return name_has_ending(name_without_ending(name, "*value *v"), endings);
}

static bool is_token(const struct spelling *name)
{
	struct str rest = name->plain, word;

	if (!names_value(name->plain, name_table.token_endings))
		return false;
	while (name_next_word(&rest, NAME_CASE_IGNORED, &word)) {
		if (name_is_among(word, name_table.paging_words))
			return false;
	}
	return !name_contains(name->encoded, name_table.paging_parts);
}

static bool is_secret(const struct spelling *name)
{
	return is_token(name) || is_password(name->plain) ||
	       (name->is_mixed && is_password(name->spaced)) ||
	       name_has_ending(name->spaced, name_table.secret_endings) ||
	       names_value(name->spaced, name_table.secret_endings);
}

bool name_is_secret(struct str name)
{
	struct spelling spelling;

	spell(name, &spelling);
	return is_secret(&spelling);
}

static bool has_credential_word(struct str name)
{
	return name_is_account_credential(name) || name_has_word(name, name_table.credential_words);
}

static bool is_credential(const struct spelling *name)
{
	return has_credential_word(name->plain) ||
	       (name->is_mixed && has_credential_word(name->spaced)) || is_secret(name) ||
	       (name_contains(name->plain, name_table.credential_parts) &&
		!name_contains(name->plain, "secretar"));
}

bool name_is_credential(struct str name)
{
	struct spelling spelling;

	spell(name, &spelling);
	return name_is_csrf_token(spelling.plain) ? name_is_account_credential(spelling.plain)
						  : is_credential(&spelling);
}

bool name_is_csrf_token(struct str name)
{
	size_t length = 0;
	bool ends_in_digit = false;

	if (name_is_exactly_among(name, "_token") ||
	    str_starts_with(name, STR(".AspNetCore.Antiforgery.")) ||
	    str_ends_with(name, STR("[_token]")))
		return true;
	for (size_t i = 0; i < name.len; i++) {
		if (isalnum((unsigned char)name.at[i])) {
			ends_in_digit = isdigit((unsigned char)name.at[i]);
			length++;
		}
	}
	return length < CSRF_NAME_MAX && !ends_in_digit &&
	       name_has_ending(name, name_table.csrf_endings);
}

static uint8_t is_sensitive(struct str name)
{
	struct spelling spelling;

	spell(name, &spelling);
	return name_is_csrf_token(spelling.plain) || is_credential(&spelling);
}

/* Every name in every write is asked about, also within its strings. */
bool name_is_sensitive(struct str name)
{
	static thread_local struct name_cache cache;

	return name_cache_get(&cache, name, is_sensitive);
}

bool name_is_account_secret(struct str name)
{
	return name_has_word(name, name_table.token_words) ||
	       name_has_ending(name, name_table.password_endings);
}

bool name_is_account_credential(struct str name)
{
	return (name_is_account_secret(name) || name_has_word(name, name_table.auth_words) ||
		name_has_word(name, name_table.key_words)) &&
	       !name_has_word(name, name_table.not_account_words) &&
	       !name_is_among(name, name_table.not_account_names) &&
	       (!name_has_ending(name, name_table.data_endings) ||
		name_has_word(name, name_table.access_words));
}

bool name_is_digested_secret(struct str name)
{
	struct spelling spelling;

	spell(name, &spelling);
	return is_password(spelling.plain) || is_token(&spelling);
}

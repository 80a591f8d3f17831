/* Compares and hashes header names (see names.h). */
#include "gate/caller/names.h"

#include "core/text.h"

bool name_is_listed(struct str name, const struct text_list *names)
{
	for (size_t i = 0; i < names->count; i++) {
		if (text_names_header(name, names->texts[i]))
			return true;
	}
	return false;
}

bool name_is_key_header(const struct settings *settings, struct str name)
{
	return text_names_header(name, settings->tokens.header) ||
	       (name.len && text_names_header(name, settings->tokens.alias));
}

bool name_is_routine(struct str name)
{
	return str_equal_nocase(name, STR("Host")) || str_equal_nocase(name, STR("Accept")) ||
	       str_equal_nocase(name, STR("Accept-Encoding")) ||
	       str_equal_nocase(name, STR("Connection")) ||
	       str_equal_nocase(name, STR("Content-Length")) ||
	       str_equal_nocase(name, STR("Content-Type")) ||
	       str_equal_nocase(name, STR("Idempotency-Key")) ||
	       str_equal_nocase(name, STR("User-Agent"));
}

void name_hash(struct hasher *hasher, struct str name)
{
	for (size_t i = 0; i < name.len; i++)
		hasher_add(hasher, &(char){ascii_lower(name.at[i])}, 1);
}

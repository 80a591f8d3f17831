/* Connection-based authentication (see connection_auth.h). */
#include "http/connection_auth.h"

#include "http/reader.h"

/* The length of such a scheme's name at the start of `text`, or 0. */
static size_t scheme_length(struct str text)
{
	static const char *const schemes[] = {"NTLM", "Negotiate", "Kerberos", "Nego2", "PKU2U"};

	for (size_t i = 0; i < sizeof(schemes) / sizeof(schemes[0]); i++) {
		if (str_starts_with_nocase(text, str_from(schemes[i])))
			return strlen(schemes[i]);
	}
	return 0;
}

/* Any member of a list counts, because a server may split the value at commas. */
bool connection_auth_is_used(const struct http_field *field)
{
	struct str rest = field->value, member;

	if (!str_equal_nocase(field->name, STR("Authorization")))
		return false;
	while (str_split(&rest, ',', &member)) {
		if (scheme_length(str_trim(member)))
			return true;
	}
	return false;
}

bool connection_auth_continues(struct str lines)
{
	struct http_field field;
	struct str challenge;

	while (http_next_line(&lines, &field)) {
		if (!str_equal_nocase(field.name, STR("WWW-Authenticate")))
			continue;
		while (http_next_member(&field.value, &challenge)) {
			size_t len = scheme_length(challenge);

			if (len && challenge.len > len)
				return true;
		}
	}
	return false;
}

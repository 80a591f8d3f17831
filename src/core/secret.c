/*
 * Names and values of secrets (see secret.h).
 */
#include "core/secret.h"

bool secret_name_is_fine(struct str name)
{
	return name.len > 0 && name.len <= SECRET_NAME_MAX && ascii_is_word(name.at[0], "") &&
	       str_is_word(name, ".-_");
}

struct str secret_join_lines(struct str name, struct str value)
{
	if (!str_equal(name, STR(SECRET_PROXY_CA)))
		return value;
	for (size_t i = 0; i < value.len; i++) {
		if (value.at[i] == '\n' || value.at[i] == '\r' || value.at[i] == '\t')
			((char *)value.at)[i] = ' ';
	}
	return str_trim(value);
}

const char *secret_value_fault(struct str value)
{
	if (value.len == 0)
		return "The secret is empty.";
	if (value.len > SECRET_VALUE_MAX)
		return "The secret is longer than 16 KiB.";
	for (size_t i = 0; i < value.len; i++) {
		unsigned char c = (unsigned char)value.at[i];

		if (c < 0x20 || c == 0x7f)
			return "The secret contains a line break or another control character; it "
			       "has to be one line of text.";
	}
	if (value.at[0] == ' ' || value.at[value.len - 1] == ' ')
		return "The secret begins or ends with a blank, which no header would keep.";
	return NULL;
}

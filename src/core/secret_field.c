/*
 * The Python and npm clients have the same rules, and tests/vectors/secret-names.json holds them
 * and the gateway together. A name must never leave these lists: a journal entry whose URL was
 * redacted by it would no longer be found.
 */
#include "core/secret_field.h"

#include "core/text.h"

enum { NAME_KEPT = 512 }; /* of a longer name, the end is looked at */

/* Three forms of a name, all in lower case. For Api-Key[2]: */
struct name_forms {
	char words[NAME_KEPT + 3];   /* " api key " */
	char letters[NAME_KEPT + 1]; /* "apikey" */
	char plain[NAME_KEPT + 1];   /* "apikey[2]" */
};

static void read_forms(struct str name, struct name_forms *out)
{
	size_t words = 1, letters = 0, plain = 0;

	*out = (struct name_forms){.words = " "};
	for (size_t i = 0; i < name.len; i++) {
		if (!strchr("-_$", name.at[i]))
			out->plain[plain++] = ascii_lower(name.at[i]);
	}
	while (name.len) {
		char c = ascii_lower(text_take_decoded(&name));

		if (c >= 'a' && c <= 'z')
			out->words[words++] = out->letters[letters++] = c;
		else if (out->words[words - 1] != ' ')
			out->words[words++] = ' ';
	}
	if (out->words[words - 1] != ' ')
		out->words[words] = ' ';
}

/* `parts` are separated by "|". */
static bool contains(const char *text, const char *parts)
{
	struct str rest = str_from(parts), part;

	while (str_split(&rest, '|', &part)) {
		if (memmem(text, strlen(text), part.at, part.len))
			return true;
	}
	return false;
}

static bool ends_with(struct str text, const char *endings)
{
	struct str rest = str_from(endings), ending;

	while (str_split(&rest, '|', &ending)) {
		if (text.len >= ending.len &&
		    str_equal(str_from_index(text, text.len - ending.len), ending))
			return true;
	}
	return false;
}

bool field_holds_secret(struct str name)
{
	struct name_forms forms;
	struct str letters;

	read_forms(name.len > NAME_KEPT ? str_from_index(name, name.len - NAME_KEPT) : name,
		   &forms);
	if (contains(forms.words, "password |passwd |pwd |passphrase |passcode |bearer | wsse |"
				  "passwordid |passwdid |pwdid |passphraseid |passcodeid |bearerid "
				  "| wsseid ") ||
	    ends_with(str_from(forms.words), " pat | pass "))
		return true;
	if (contains(forms.words, " page | next | sync ") ||
	    contains(forms.plain, "clienttoken|continuation|idempot|pagetoken|nexttoken|synctoken"))
		return false;
	letters = str_from(forms.letters);
	if (ends_with(letters, "value|v")) /* secret_value, token_v2 */
		letters.len -= ends_with(letters, "v") ? 1 : strlen("value");
	return ends_with(letters,
			 "accesskey|apikey|appkey|auth|authentication|authkey|authorization|"
			 "credential|credentials|hmac|jwt|passphrase|passwd|password|"
			 "privatekey|secret|secretkey|session|sig|signature|"
			 "subscriptionkey|token");
}

/* The names of sign-ins (see sign_in_name.h). */
#include "core/redact/sign_in_name.h"

#include "core/name_words.h"
#include "core/path.h"

/* The index of the word after its last one for authentication; or 0. */
static size_t find_authentication(const struct words *words)
{
	for (size_t i = words->count; i > 0; i--) {
		if (name_is_among(words->at[i - 1],
				  "auth authn oauth authenticat* login logon signin") ||
		    (i > 1 && name_is_among(words->at[i - 2], "sign log") &&
		     name_is_among(words->at[i - 1], "in on")))
			return i;
	}
	return 0;
}

/* Does the next word say how or who, as in login.cgi, loginCustomer and auth-with-password? */
static bool is_qualifier(struct str name, struct str word)
{
	return word.at[-1] == '.' ||
	       (name_is_among(name, "login* signin*") && word.at[0] != ascii_lower(word.at[0])) ||
	       name_is_among(
		       word,
		       "with by via as v user password request check verify callback challenge");
}

/* Neither token-transfers nor auth-service is one, nor a payment's pre-auth or authorization. */
static bool sign_in_is_name(struct str name)
{
	const struct words words = words_of_operation(name);
	struct str thing = name_without_ending(name, "json xml php *create new *exchange renew");
	size_t next = find_authentication(&words);

	if (words_include("pre signup register", &words))
		return false;
	if (next && (next == words.count || is_qualifier(name, words.at[next])))
		return true;
	return words_include("assume authenticate", &words) ||
	       name_has_ending(thing, "*token *tokens *session *sessions jwt refresh");
}

bool sign_in_is_path(struct str path)
{
	return sign_in_is_name(path_last_segment(path)) ||
	       name_has_ending(path,
			       "authtokencreate jwtcreate tokenrenew tokenrenewself oauthexchange");
}

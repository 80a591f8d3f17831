/* The word lists of the name classifier. name_table.c describes them. */
#ifndef CORE_NAME_TABLE_H
#define CORE_NAME_TABLE_H

#include "core/name_words.h"

struct name_table {
	const char *reads, *never_nouns, *writes, *writes_or_nouns, *particles, *conjunctions,
		*kinds_of_list, *subjects;
	const char *session_namespaces, *service_namespaces, *browsers, *git_verbs, *read_verbs,
		*read_nouns, *other_verbs, *state_verbs, *session_verbs, *gestures,
		*gesture_objects, *general_verbs, *session_objects, *bare_names, *editing_words,
		*filing_verbs, *fillers, *relative_words, *creating_verbs, *paying_words,
		*sending_words, *billing_words, *final_verbs, *movable_objects;
	const char *secret_endings, *credential_words, *credential_parts, *csrf_endings;
	const char *token_words, *password_endings, *auth_words, *key_words, *not_account_words,
		*not_account_names, *data_endings, *access_words, *signature_words;
	const char *password_words, *paging_words, *paging_parts, *token_endings, *marked_parts,
		*credential_header_endings, *credential_cookie_words, *csrf_words;
};

extern const struct name_table name_table;

#endif

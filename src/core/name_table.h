/* The word lists of the name classifier. name_table.c describes them. */
#ifndef CORE_NAME_TABLE_H
#define CORE_NAME_TABLE_H

#include "core/name_words.h"

struct name_table {
	const char *secret_endings, *credential_words, *credential_parts, *csrf_endings;
	const char *token_words, *password_endings, *auth_words, *key_words, *not_account_words,
		*not_account_names, *data_endings, *access_words, *signature_words;
	const char *password_words, *paging_words, *paging_parts, *token_endings, *marked_parts,
		*credential_header_endings, *credential_cookie_words, *csrf_words;
};

extern const struct name_table name_table;

#endif

/*
 * The name classifier: what the name of a header, parameter or field says. Pure.
 * Its words are in name_table.c, and tests/vectors/names.json has examples of every class.
 */
#ifndef CORE_NAME_H
#define CORE_NAME_H

#include "base/str.h"

/*
 * The names may be percent-encoded. Names of data, such as issue_key and pageToken, have
 * none of these classes.
 */

/* Is its value never to be stored or shown? The Python and npm clients have the same rule. */
bool name_is_secret(struct str name);

/* May its value authenticate a caller? That is wider: session_id is a credential but no secret. */
bool name_is_credential(struct str name);

/* Is it a CSRF token, which a retry may renew? This name is taken as it is. */
bool name_is_csrf_token(struct str name);

/* Does it have any of those three classes, so that people must not see its value? */
bool name_is_sensitive(struct str name);

/* Stored data depends on the following subsets, so they must never change. */

/* A credential that an account is derived from, and a token or password among those. */
bool name_is_account_credential(struct str name);
bool name_is_account_secret(struct str name);

/* A secret that the header digests may cover when it is in a query. */
bool name_is_digested_secret(struct str name);

#endif

/*
 * The name classifier: what the name of a tool, operation, header, parameter or field says. Pure.
 * Its words are in name_table.c, and tests/vectors/names.json has examples of every class.
 */
#ifndef CORE_NAME_H
#define CORE_NAME_H

#include "base/str.h"

/*
 * Does a path segment, JSON-RPC method or other operation name say that it only reads? Its first
 * word (after any vendor's prefix) or its last word is get, list, describe or search, and no word
 * writes. Pass the name percent-decoded. A read is not recorded, so a doubtful name gives false.
 */
bool name_is_read(struct str name);

/* The same for a tool, where `job_status` and `todo_list` are reads too. */
bool name_is_read_tool(struct str name);

/* The same for an AWS operation or X-Amz-Target. `is_verb_first`: it is certainly one of AWS's. */
bool name_is_read_aws(struct str target, bool is_verb_first);

/* Could this word be a verb that writes, or make the next word an object? */
bool word_may_act(struct str word);
bool word_is_plural(struct str word);

/*
 * The names below may be percent-encoded. Names of data, such as issue_key and pageToken, have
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

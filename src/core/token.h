/*
 * The token: the client's opaque name for one intended action.
 *
 * A structured-field string ("abc", RFC 8941 § 3.3.3) and the same bare (abc) are one and
 * the same token. 1–255 visible ASCII characters (0x21–0x7e), so no blank inside either.
 */
#ifndef CORE_TOKEN_H
#define CORE_TOKEN_H

#include "base/arena.h"
#include "base/str.h"

/* Starts each idempotency key that the gateway generates. */
#define KEYLESS_KEY_PREFIX "generated-"

enum { TOKEN_MAX = 255 };
enum { TOKEN_MALFORMED = 1 };

/*
 * Read the value of one header line. 0 and *out_token (in `mem` when it had escapes, else
 * inside `value`); TOKEN_MALFORMED and *out_detail, a constant sentence that says how to mend
 * it; FAIL_MEMORY. A list, parameters and a quote inside a bare token are malformed.
 */
int token_read(struct str value, struct arena *mem, struct str *out_token, const char **out_detail);

/* The same for version 2, which also takes spaces and non-ASCII bytes: see token_of_text(). */
int token_read_text(struct str value, struct arena *mem, struct str *out_token,
		    const char **out_detail);

/*
 * A key with a space or a non-ASCII byte is stored and shown as "key#" and its SHA-256, in `mem`;
 * .at is NULL without memory. Any other text, valid or not, is returned as it is.
 */
struct str token_of_text(struct str key, struct arena *mem);
bool token_is_digest(struct str token);

/* Is this text, as it is, a token: 1 to 255 visible ASCII characters? */
bool token_is_fine(struct str text);

/*
 * A key of the API's own, which may be any text, as a token for one action: "ACTION:KEY", or with
 * the key's SHA-256 if that would not be a valid token. In `mem`; .at is NULL without memory.
 */
struct str token_scoped(struct str action, struct str key, struct arena *mem);

struct json_value;

/* A key in a body: a string, or a number in its canonical spelling. False if it is invalid. */
bool token_from_json(const struct json_value *value, struct arena *mem, struct str *out_token);

#endif

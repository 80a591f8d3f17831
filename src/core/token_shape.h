/* Recognises a credential by its value, whatever it is called. Pure. */
#ifndef CORE_TOKEN_SHAPE_H
#define CORE_TOKEN_SHAPE_H

#include "base/str.h"

/*
 * Does `word` have a vendor's token prefix, or look random? UUIDs and Stripe's object IDs do not,
 * since operators search by them. Other random IDs cannot be told from tokens.
 */
bool token_shape_matches(struct str word);

/*
 * A narrower test, for text that operators search. It also passes over hexadecimal IDs such as
 * commit hashes, ULIDs and prefixed IDs.
 */
bool token_shape_is_secret(struct str word);

/* Does a vendor's token start anywhere in `text`? A name such as sk-learn-intro is none. */
bool token_shape_has_vendor_token(struct str text);

/* Is it a short type name and a random part, as in asst_…? */
bool token_shape_is_prefixed_id(struct str word);

/* The length of the payment card number that `text` starts with, separators included; or 0. */
size_t token_shape_card(struct str text);

#endif

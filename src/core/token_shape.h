/* Recognises a credential by its value, whatever it is called. Pure. */
#ifndef CORE_TOKEN_SHAPE_H
#define CORE_TOKEN_SHAPE_H

#include "base/str.h"

/*
 * Does `word` have a vendor's token prefix, or look random? UUIDs and Stripe's object IDs do not,
 * since operators search by them. Other random IDs cannot be told from tokens.
 */
bool token_shape_matches(struct str word);

/* The length of the payment card number that `text` starts with, separators included; or 0. */
size_t token_shape_card(struct str text);

#endif

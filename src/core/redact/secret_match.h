/* Recognises a secret in text, where each byte may be plain, JSON-escaped or percent-encoded. */
#ifndef CORE_REDACT_SECRET_MATCH_H
#define CORE_REDACT_SECRET_MATCH_H

#include "base/str.h"

enum {
	SECRET_MIN = 6,		 /* shorter ones would match ordinary text */
	SECRET_SPELLING_MAX = 8, /* bytes of text for one byte of a secret */
};

/* How many bytes at the start of `text` spell `secret`; 0 if they do not. */
size_t secret_match(struct str text, struct str secret);

#endif

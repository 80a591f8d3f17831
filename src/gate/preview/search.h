/*
 * Looks for a value in a stored response, as an operator would see it: masked values never match.
 * The value must be a whole word or phrase in the body or the Location header. Pure.
 */
#ifndef GATE_PREVIEW_SEARCH_H
#define GATE_PREVIEW_SEARCH_H

#include "core/command/action.h"
#include "store/record.h"

enum preview_match {
	PREVIEW_ABSENT,
	PREVIEW_FOUND,
	PREVIEW_UNREADABLE, /* the body is not stored, is binary or cannot be decoded */
};

/* `value` is not empty, and `action` may be NULL. Adds the bytes read and decoded to *read_bytes.
 */
[[nodiscard]] enum preview_match preview_search(const struct action *action,
						const struct store_answer *response,
						struct str value, size_t *read_bytes);

#endif

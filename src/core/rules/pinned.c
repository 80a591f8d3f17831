/* One part on each line. Earlier versions stored only the first, the question. */
#include "core/rules/pinned.h"

struct str pinned_write(const struct pinned *pinned, struct arena *mem)
{
	if (!pinned->marker.len && !pinned->unmarked.len && !pinned->profile.len &&
	    !pinned->key_source)
		return pinned->question.len ? pinned->question : STR("");
	return arena_printf(
		mem, "%.*s\n%.*s\n%.*s\n%.*s\n%.*s\n%d\n%.*s", STR_ARG(pinned->question),
		STR_ARG(pinned->marker), STR_ARG(pinned->unmarked), STR_ARG(pinned->profile),
		STR_ARG(pinned->gateway), (int)pinned->key_source, STR_ARG(pinned->key));
}

static struct str take_line(struct str *text)
{
	struct str line = str_of(text->at, str_find(*text, '\n'));

	*text = str_from_index(*text, line.len + 1);
	return line;
}

struct pinned pinned_read(struct str stored)
{
	struct pinned pinned;
	uint64_t source;

	pinned.question = take_line(&stored);
	pinned.marker = take_line(&stored);
	pinned.unmarked = take_line(&stored);
	pinned.profile = take_line(&stored);
	pinned.gateway = take_line(&stored);
	pinned.key_source = str_to_u64(take_line(&stored), PINNED_KEY_DERIVED, &source)
				    ? (enum pinned_key)source
				    : PINNED_KEY_NONE;
	pinned.key = stored;
	return pinned;
}

/* Reads a pattern with its business key (see config/named_pattern.h). */
#include "config/named_pattern.h"

#include "config/settings/table.h"
#include "config/settings/values.h"

#define EXAMPLE	  "as in 'POST /v1/payments by invoice_id,/payer/id for 90d'"
#define NO_MEMORY "there is not enough memory to read it"

enum { SHORTEST_MS = 1000 };

/* Cuts `text` before a later word that equals `keyword`, and returns the rest. NULL: it has none.
 */
static struct str cut_at(struct str *text, struct str keyword)
{
	struct str rest = *text, word;

	while (rest.len && str_split(&rest, ' ', &word)) {
		if (word.at != text->at && str_equal(word, keyword)) {
			*text = str_trim(str_of(text->at, (size_t)(word.at - text->at)));
			return rest.len ? str_trim(rest) : STR("");
		}
	}
	return str_of(NULL, 0);
}

static const char *read_fields(struct str list, struct arena *mem, struct rule_unique *out)
{
	struct str name;

	out->by = arena_zalloc(mem, RULE_PARTS_MAX * sizeof(*out->by));
	while (out->by && str_split(&list, ',', &name)) {
		struct str pointer;

		name = str_trim(name);
		if (!value_is_member(name) || str_find(name, ' ') < name.len)
			return "after by, list the fields with commas between them, " EXAMPLE;
		if (name.at[0] == '/' && !value_is_pointer(name))
			return "in a JSON pointer, write ~ as ~0";
		if (out->count == RULE_PARTS_MAX)
			return "it has too many fields; list only those that identify the write";
		pointer = payload_pointer(name, mem);
		if (!pointer.at)
			return NO_MEMORY;
		for (size_t i = 0; i < out->count; i++) {
			if (str_equal(out->by[i].pointer, pointer))
				return "it lists a field twice; remove one of them";
		}
		out->by[out->count++] = (struct rule_part){.name = name, .pointer = pointer};
	}
	return out->by ? NULL : NO_MEMORY;
}

const char *named_pattern_read(struct str text, struct arena *mem, struct named_pattern *out)
{
	char pattern[REQUEST_PATTERNS_SIZE];
	struct str fields, duration;
	const char *wrong;

	text = arena_str(mem, str_trim(text));
	if (!text.at)
		return NO_MEMORY;
	*out = (struct named_pattern){.text = text};
	fields = cut_at(&text, STR("by"));
	if (cut_at(&text, STR("for")).at)
		return "a duration comes after by and its fields, " EXAMPLE;
	wrong = pattern_read(text, pattern);
	if (wrong)
		return wrong;
	out->pattern =
		arena_str(mem, str_of(pattern, strlen(pattern) + 1 + strlen(pattern_glob(pattern))))
			.at;
	if (!out->pattern || !fields.at)
		return out->pattern ? NULL : NO_MEMORY;

	duration = cut_at(&fields, STR("for"));
	if (!duration.at)
		duration = str_from(setting_find(STR(ACTION_PREFIX "unique.for"))->default_value);
	if (!value_duration(duration, &out->unique.for_ms) || out->unique.for_ms < SHORTEST_MS ||
	    out->unique.for_ms > SETTINGS_FOREVER_MS)
		return "after for, give a duration from 1s to forever, such as 12h or 90d";
	return read_fields(fields, mem, &out->unique);
}

/* Reads and matches the patterns of --only (see config/named.h). */
#include "config/named.h"

#include "base/err.h"
#include "config/settings/table.h"
#include "config/settings/values.h"

#define EXAMPLE	  "as in 'POST /v1/payments by invoice_id,/payer/id for 90d'"
#define NO_MEMORY "there is not enough memory to read it"

enum { PATTERN_MEMORY = 256 * 1024, SHORTEST_MS = 1000 };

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
	char list[REQUEST_PATTERNS_SIZE] = "";
	struct str fields, duration;
	const char *wrong;

	text = arena_str(mem, str_trim(text));
	if (!text.at)
		return NO_MEMORY;
	*out = (struct named_pattern){.text = text};
	fields = cut_at(&text, STR("by"));
	if (cut_at(&text, STR("for")).at)
		return "a duration comes after by and its fields, " EXAMPLE;
	wrong = pattern_list_add(list, PATTERN_GUARD, text);
	if (wrong)
		return wrong;
	out->pattern = arena_str(mem, str_of(list, (size_t)(pattern_next(list) - list))).at;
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

struct str named_list_text(const char *list)
{
	size_t used = 0;

	while (list[used])
		used += strlen(list + used) + 1;
	return str_of(list, used);
}

const char *named_list_add(char list[REQUEST_PATTERNS_SIZE], struct str text)
{
	size_t used = named_list_text(list).len;
	struct named_pattern added, other;
	struct arena mem;
	const char *wrong;

	if (used + text.len + 2 > REQUEST_PATTERNS_SIZE)
		return "the patterns of this option exceed 8 KiB; combine some with *";
	arena_init(&mem, PATTERN_MEMORY);
	wrong = named_pattern_read(text, &mem, &added);
	for (const char *at = list; !wrong && added.unique.count && *at; at += strlen(at) + 1) {
		wrong = named_pattern_read(str_from(at), &mem, &other);
		if (!wrong && other.unique.count && !str_equal(other.text, added.text) &&
		    strcmp(other.pattern, added.pattern) == 0 &&
		    strcmp(pattern_glob(other.pattern), pattern_glob(added.pattern)) == 0)
			wrong = "an earlier --only gives this write another business key; keep one "
				"of them";
	}
	if (!wrong)
		memcpy(list + used, text.at, text.len);
	arena_fini(&mem);
	return wrong;
}

int settings_name_writes(struct settings *settings, struct str list)
{
	struct named_pattern *patterns;
	struct str text;

	if (!list.len)
		return 0;
	patterns = arena_alloc(&settings->mem, NAMED_PATTERNS_MAX * sizeof(*patterns));
	if (!patterns)
		return fail(FAIL_MEMORY);
	while (list.len && str_split(&list, '\0', &text)) {
		if (settings->named.count == NAMED_PATTERNS_MAX ||
		    named_pattern_read(text, &settings->mem, &patterns[settings->named.count++]))
			return fail(FAIL_LIMIT);
	}
	settings->named.patterns = patterns;
	settings->named.has_keys = true;
	if (settings->undeclared != SETTINGS_UNDECLARED_DENY)
		settings->undeclared = SETTINGS_UNDECLARED_RECORD;
	return 0;
}

const struct named_pattern *settings_named_pattern(const struct settings *settings,
						   struct pattern_subject *subject,
						   enum pattern_fit *out_fit)
{
	const struct named_pattern *best = NULL;

	*out_fit = FIT_NONE;
	for (size_t i = 0; i < settings->named.count; i++) {
		const struct named_pattern *named = &settings->named.patterns[i];
		enum pattern_fit fit = pattern_fit(named->pattern, subject);
		bool has_key = named->unique.count > 0;

		/* A wider pattern without `by` must not let a request around a business key. */
		if (fit &&
		    (!best || (has_key == (best->unique.count > 0) ? fit > *out_fit : has_key))) {
			best = named;
			*out_fit = fit;
		}
	}
	return best;
}

bool settings_names_action(const struct settings *settings, const struct action *action)
{
	if (settings_is_version_2(settings) || !action_may_be_named(action) || action->is_inherited)
		return false;
	return action->unique.count ? settings->named.has_keys
				    : settings->undeclared == SETTINGS_UNDECLARED_RECORD ||
					      settings_has_proxy(settings);
}

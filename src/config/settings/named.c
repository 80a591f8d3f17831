/* Lists and matches the patterns of --only (see config/named.h). */
#include "config/named.h"

#include "base/err.h"

enum { PATTERN_MEMORY = 256 * 1024 };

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

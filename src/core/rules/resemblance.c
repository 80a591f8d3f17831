/*
 * Compares an unmarked item with a request (see resemblance.h).
 *
 * The upstream may have ignored the marker's field, or an edit may have removed the marker. A wrong
 * "no" then sends the write twice, while a wrong "yes" only leaves it unknown. So an item resembles
 * the request if it shows one of its phrases, or agrees in as many values as it contradicts. Names
 * only pair a value with the field that contradicts it, because lists rename and nest fields.
 */
#include "core/rules/resemblance.h"

#include "core/rules/hit_age.h"
#include "core/rules/match.h"
#include "core/rules/response.h"
#include "core/text.h"

/* Limits on the work for one item. */
enum { VALUES_MAX = 64, SEARCHED_MAX = 64 };

struct comparison {
	const struct rule_scan *rule;
	const struct json_value *item;
	struct str marked_name; /* of the request's field that took the marker */
	struct arena *mem;
	size_t values, agreements, contradictions;
	bool shows_phrase, shows_marked_text;
};

static void compare(struct comparison *comparison, struct str name, const struct json_value *sent);

enum resemblance resemblance_of(const struct rule_scan *rule, const struct inquiry_input *input,
				const struct json_value *item, struct arena *mem)
{
	enum same_fields same = resemblance_of_fields(rule, input->request, item);
	struct comparison comparison = {.rule = rule,
					.item = item,
					.marked_name = inquiry_last_step(input->marker->rule.at),
					.mem = mem};

	if (same == SAME_EQUAL)
		return RESEMBLANCE_CLOSE;
	if (input->request)
		compare(&comparison, STR(""), input->request);
	if (same == SAME_DIFFERENT)
		return comparison.shows_marked_text ? RESEMBLANCE_CLOSE : RESEMBLANCE_NONE;
	if (comparison.shows_phrase || comparison.values > VALUES_MAX)
		return RESEMBLANCE_CLOSE;
	if (comparison.contradictions > comparison.agreements)
		return RESEMBLANCE_NONE;
	return comparison.agreements ? RESEMBLANCE_CLOSE : RESEMBLANCE_UNKNOWN;
}

bool resemblance_is_cut(struct str shown, struct str sent)
{
	const size_t ellipsis = strlen("...");

	return shown.len >= RESEMBLANCE_CUT_MIN && shown.len < sent.len + ellipsis &&
	       str_starts_with(sent, str_cut(shown, shown.len - ellipsis)) &&
	       (str_starts_with(sent, shown) || str_ends_with(shown, STR("...")) ||
		str_ends_with(shown, STR("…")));
}

static bool is_same_value(const struct json_value *sent, const struct json_value *shown)
{
	if (sent->type != JSON_STRING || shown->type != JSON_STRING)
		return json_is_same_scalar(sent, shown);
	return request_marker_is_same_text(sent->string, shown->string) ||
	       resemblance_is_cut(shown->string, sent->string);
}

enum same_fields resemblance_of_fields(const struct rule_scan *rule,
				       const struct json_value *request,
				       const struct json_value *item)
{
	enum same_fields result = SAME_NOT_SENT;

	for (size_t i = 0; rule->same && request && i < rule->same->array.count; i++) {
		struct str pointer = rule->same->array.items[i]->string;
		const struct json_value *sent = json_at(request, pointer);
		const struct json_value *shown = json_at(item, pointer);

		if (!response_is_set(sent) || sent->type > JSON_STRING)
			continue;
		if (!shown || !is_same_value(sent, shown))
			return SAME_DIFFERENT;
		result = SAME_EQUAL;
	}
	return result;
}

static bool is_phrase(struct str text)
{
	return str_find(text, ' ') < text.len || str_find(text, '\n') < text.len;
}

/* An edit or a rendering may have added to a phrase. The JSON depth limit bounds the recursion. */
static bool shows_text(const struct json_value *shown, const struct json_value *sent)
{
	for (size_t i = 0; shown->type == JSON_ARRAY && i < shown->array.count; i++) {
		if (shows_text(shown->array.items[i], sent))
			return true;
	}
	for (size_t i = 0; shown->type == JSON_OBJECT && i < shown->object.count; i++) {
		if (shows_text(shown->object.members[i].value, sent))
			return true;
	}
	if (shown->type != JSON_STRING)
		return false;
	return is_same_value(sent, shown) ||
	       (is_phrase(sent->string) && shown->string.len >= sent->string.len &&
		text_contains_nocase(shown->string, str_cut(sent->string, SEARCHED_MAX)));
}

/* An inner object with an id is another resource, such as the author. */
static const struct json_value *field_named(const struct json_value *object, struct str name)
{
	const struct json_value *found = json_member(object, name);

	for (size_t i = 0; !found && object->type == JSON_OBJECT && i < object->object.count; i++) {
		const struct json_value *inner = object->object.members[i].value;

		if (!json_member(inner, STR("id")))
			found = field_named(inner, name);
	}
	return found;
}

static void compare_scalar(struct comparison *comparison, struct str name,
			   const struct json_value *sent)
{
	const struct json_value *shown = field_named(comparison->item, name);
	bool is_marked = str_equal(name, comparison->marked_name);
	struct instant unused;

	if (sent->type == JSON_STRING && shows_text(comparison->item, sent)) {
		comparison->agreements++;
		comparison->shows_phrase |= is_phrase(sent->string);
		comparison->shows_marked_text |= is_marked;
		return;
	}
	if (!shown && is_marked && comparison->rule->marker.len)
		shown = json_at(comparison->item, comparison->rule->marker);
	if (!response_is_set(shown) || (shown->type != JSON_STRING && shown->type != JSON_NUMBER))
		return;
	if (match_values(sent, shown, comparison->mem))
		comparison->agreements++;
	else if (!hit_time(sent, comparison->mem, &unused)) /* upstreams round times */
		comparison->contradictions++;
}

/* The JSON depth limit bounds the recursion. */
static void compare(struct comparison *comparison, struct str name, const struct json_value *sent)
{
	for (size_t i = 0; sent->type == JSON_ARRAY && i < sent->array.count; i++)
		compare(comparison, name, sent->array.items[i]);
	for (size_t i = 0; sent->type == JSON_OBJECT && i < sent->object.count; i++)
		compare(comparison, sent->object.members[i].name, sent->object.members[i].value);
	if ((sent->type == JSON_STRING || sent->type == JSON_NUMBER) && response_is_set(sent) &&
	    ++comparison->values <= VALUES_MAX)
		compare_scalar(comparison, name, sent);
}

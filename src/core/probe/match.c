/*
 * Compares a search result with the request that was sent.
 *
 * Searches are often fuzzy, so a hit may be somebody else's object. Servers also normalise what
 * they store, so case, white space, number and time formats, list order, masked values and ids
 * expanded into objects are not differences. A dropped value or an extra list item is one: the hit
 * may be an earlier order of the same customer.
 */
#include "core/probe/match.h"

#include "core/command/alike.h"
#include "core/command/timestamp.h"
#include "core/name_words.h"
#include "core/probe/distinct.h"
#include "core/query.h"
#include "core/rules/response.h"
#include "core/rules/template.h"
#include "core/text.h"

enum {
	WORK_MAX = 4 * 1024 * 1024, /* bytes and members compared for one hit */
	ADDRESS_MAX = 512,	    /* bytes of an email address with its display name */
	DATE_LENGTH = sizeof("2026-01-01") - 1,
	SECONDS_LENGTH = sizeof("2026-01-01T00:00:00") - 1,
};

struct comparison {
	const struct match_input *input;
	const struct action *action;
	struct arena *mem;
	size_t work;
	const struct json_value *root; /* the hit itself, unlike an object inside it */
	bool is_searched;	       /* the field being compared is in the template */
	struct str path;	       /* to the latest contradiction, built while returning */
	struct str field;	       /* the first one that counted */
};

static enum match stronger(enum match a, enum match b)
{
	return a > b ? a : b;
}

/* Prepend a step to the path of a contradiction. */
static enum match within(struct comparison *comparison, struct str name, enum match match)
{
	if (match == MATCH_CONTRADICTS)
		comparison->path = arena_printf(comparison->mem, "/%.*s%.*s", STR_ARG(name),
						STR_ARG(comparison->path));
	return match;
}

/* Record a contradiction below `pointer` as the one to report. */
static enum match reported(struct comparison *comparison, struct str pointer, enum match match)
{
	if (match == MATCH_CONTRADICTS && !comparison->field.len)
		comparison->field = arena_printf(comparison->mem, "%.*s%.*s", STR_ARG(pointer),
						 STR_ARG(comparison->path));
	return match;
}

static bool spend(struct comparison *comparison, size_t work)
{
	comparison->work += work;
	return comparison->work <= WORK_MAX;
}

static struct str skip_space(struct str text)
{
	while (text.len && (unsigned char)text.at[0] <= ' ')
		text = str_from_index(text, 1);
	return text;
}

static struct str next_word(struct str *text)
{
	struct str rest = skip_space(*text);
	size_t len = 0;

	while (len < rest.len && (unsigned char)rest.at[len] > ' ')
		len++;
	*text = str_from_index(rest, len);
	return str_of(rest.at, len);
}

static bool have_same_words(struct str a, struct str b, struct arena *mem)
{
	if (alike_plain(a, mem, &a) != 0 || alike_plain(b, mem, &b) != 0)
		return false;
	while (a.len || b.len) {
		if (!str_equal_nocase(next_word(&a), next_word(&b)))
			return false;
	}
	return true;
}

/* Equal to the second, or to the day if one of them is only a date. */
static bool is_same_time(struct str a, struct str b, struct arena *mem)
{
	struct str utc_a, utc_b;
	bool has_a = timestamp_read(a, mem, &utc_a) == 0;
	bool has_b = timestamp_read(b, mem, &utc_b) == 0;

	if (has_a && has_b)
		return str_equal(str_cut(utc_a, SECONDS_LENGTH), str_cut(utc_b, SECONDS_LENGTH));
	return (has_a && str_equal(str_cut(a, DATE_LENGTH), b)) ||
	       (has_b && str_equal(str_cut(b, DATE_LENGTH), a));
}

static bool read_number(const struct json_value *value, struct arena *mem, struct json_number *out)
{
	if (value->type == JSON_STRING)
		return json_number_read(value->string, &json_limits_default, mem, out) == 0;
	if (value->type != JSON_NUMBER)
		return false;
	*out = value->number;
	return true;
}

/* 1, 0, or -1 if it is no boolean. Forms send booleans as text. */
static int read_boolean(const struct json_value *value)
{
	struct str text = value->type == JSON_STRING ? value->string : STR("");

	if (value->type == JSON_TRUE || str_equal_nocase(text, STR("true")))
		return 1;
	return value->type == JSON_FALSE || str_equal_nocase(text, STR("false")) ? 0 : -1;
}

/* "****4242" shows only the end of a value. */
static bool fits_mask(struct str sent, struct str masked)
{
	size_t shown = 0;

	while (shown < masked.len && !strchr("* -", masked.at[masked.len - 1 - shown]))
		shown++;
	return str_ends_with_nocase(sent, str_from_index(masked, masked.len - shown));
}

static enum match compare_scalars(struct comparison *comparison, const struct action_field *field,
				  const struct json_value *sent, const struct json_value *got)
{
	bool are_strings = sent->type == JSON_STRING && got->type == JSON_STRING, is_equal;
	struct arena *mem = comparison->mem;
	struct json_number a, b;

	if (!spend(comparison, (sent->type == JSON_STRING ? sent->string.len : 0) +
				       (got->type == JSON_STRING ? got->string.len : 0)))
		return MATCH_CONTRADICTS;
	if (read_boolean(sent) >= 0 && read_boolean(got) >= 0)
		return read_boolean(sent) == read_boolean(got) ? MATCH_COMMON : MATCH_CONTRADICTS;
	/* "49.10" and "49.1" are the same amount, but different versions. */
	if ((!are_strings || distinct_is_amount(field)) && read_number(sent, mem, &a) &&
	    read_number(got, mem, &b))
		is_equal = json_number_compare(&a, &b) == 0;
	else if (!are_strings || !sent->string.len)
		return MATCH_NO_EVIDENCE;
	else if (str_starts_with(got->string, STR("****")))
		return fits_mask(sent->string, got->string) ? MATCH_NO_EVIDENCE : MATCH_CONTRADICTS;
	else
		is_equal = have_same_words(sent->string, got->string, mem) ||
			   is_same_time(sent->string, got->string, mem);
	return is_equal ? distinct_grade(comparison->action, field, sent, comparison->is_searched)
			: MATCH_CONTRADICTS;
}

static bool is_agreement(enum match match)
{
	return match != MATCH_NO_EVIDENCE && match != MATCH_CONTRADICTS;
}

bool match_values(const struct json_value *sent, const struct json_value *got, struct arena *mem)
{
	static const struct action no_action;
	struct comparison comparison = {.action = &no_action, .mem = mem};

	/* Normalising does not change a length much, and this saves copying long texts. */
	if (sent->type == JSON_STRING && got->type == JSON_STRING &&
	    (sent->string.len / 4 > got->string.len || got->string.len / 4 > sent->string.len))
		return false;
	return is_agreement(compare_scalars(&comparison, &(struct action_field){0}, sent, got));
}

/* The declaration of a member, or of a list's items if `name` is empty. */
static struct action_field child_of(const struct action_field *parent, struct str name)
{
	const struct action_field *field = action_field(parent->fields, parent->field_count, name);

	return field ? *field : (struct action_field){.name = name, .type = FIELD_ANY};
}

static bool is_status(const struct action_field *field)
{
	return str_equal_nocase(field->name, STR("status")) ||
	       str_equal_nocase(field->name, STR("state"));
}

static bool is_not_compared(const struct action *action, const struct action_field *field)
{
	struct str rest;

	return field->is_server_assigned || field->is_secret ||
	       (action->job.is_declared &&
		text_pointer_enters(action->job.state, field->name, &rest) && !rest.len);
}

static bool may_change(const struct action *action, const struct action_field *field)
{
	return is_status(field) || is_not_compared(action, field);
}

/* A new object moves on from its first status. Any other status is what the write was to set. */
static bool may_have_advanced(const struct comparison *comparison, const struct json_value *sent,
			      const struct json_value *object)
{
	const struct words status = words_of(sent->type == JSON_STRING ? sent->string : STR(""));

	return (comparison->input->is_identified && object == comparison->root) ||
	       (comparison->input->is_create &&
		words_are(" new open opened draft pending created queued submitted requested ",
			  &status));
}

static struct str skip_separators(struct str name)
{
	return str_from_index(name, str_span(name, "_-"));
}

/* invoice_id, invoiceId and InvoiceID are one name. A leading underscore makes another. */
static bool is_same_name(struct str a, struct str b)
{
	while (a.len && b.len && ascii_lower(a.at[0]) == ascii_lower(b.at[0])) {
		a = skip_separators(str_from_index(a, 1));
		b = skip_separators(str_from_index(b, 1));
	}
	return !a.len && !b.len;
}

/* The member of that name, or else of that name in another style; or NULL. */
static const struct json_value *counterpart(const struct json_value *object, struct str name)
{
	const struct json_value *value = json_member(object, name);

	for (size_t i = 0; !value && object->type == JSON_OBJECT && i < object->object.count; i++) {
		if (is_same_name(object->object.members[i].name, name))
			value = object->object.members[i].value;
	}
	return value;
}

static enum match compare(struct comparison *comparison, const struct action_field *field,
			  const struct json_value *sent, const struct json_value *got);

static enum match compare_objects(struct comparison *comparison, const struct action_field *field,
				  const struct json_value *sent, const struct json_value *got)
{
	enum match match = MATCH_NO_EVIDENCE;

	for (size_t i = 0; i < sent->object.count && match != MATCH_CONTRADICTS; i++) {
		const struct json_member *member = &sent->object.members[i];
		const struct action_field child = child_of(field, member->name);
		enum match own;

		comparison->work += got->object.count;
		if (!comparison->input->is_money && is_not_compared(comparison->action, &child))
			continue;
		own = compare(comparison, &child, member->value, counterpart(got, member->name));
		if (own != MATCH_CONTRADICTS || !is_status(&child) ||
		    !may_have_advanced(comparison, member->value, got))
			match = stronger(match, within(comparison, member->name, own));
	}
	return match;
}

/* Each item sent needs its own item in the hit, in any order, and none may be left over. */
static enum match compare_lists(struct comparison *comparison, const struct action_field *field,
				const struct json_value *sent, const struct json_value *got)
{
	struct action_field item = child_of(field, STR(""));
	enum match match = MATCH_NO_EVIDENCE;
	size_t count = got->array.count;
	bool *is_paired;

	item.name = field->name;
	if (count != sent->array.count || !spend(comparison, count))
		return MATCH_CONTRADICTS;
	if (!count)
		return MATCH_NO_EVIDENCE;
	is_paired = arena_zalloc(comparison->mem, count * sizeof(*is_paired));
	if (!is_paired)
		return MATCH_CONTRADICTS;
	for (size_t i = 0; i < count && match != MATCH_CONTRADICTS; i++) {
		enum match best = MATCH_CONTRADICTS;

		for (size_t j = 0; j < count && best == MATCH_CONTRADICTS; j++) {
			size_t at = (i + j) % count;

			if (!spend(comparison, 1))
				return MATCH_CONTRADICTS;
			if (is_paired[at])
				continue;
			best = compare(comparison, &item, sent->array.items[i],
				       got->array.items[at]);
			is_paired[at] = best != MATCH_CONTRADICTS;
		}
		match = stronger(match, best);
	}
	comparison->path = STR(""); /* items have no fixed order, so the list is what differs */
	return match;
}

/* Whether the server should have stored something. Clients send 0, false and "" for "none". */
static bool has_content(struct comparison *comparison, const struct action_field *field,
			const struct json_value *sent)
{
	struct json_number number;

	if (!spend(comparison, 1 + (sent->type == JSON_STRING ? sent->string.len : 0)))
		return true;
	for (size_t i = 0; sent->type == JSON_OBJECT && i < sent->object.count; i++) {
		const struct json_member *member = &sent->object.members[i];
		const struct action_field child = child_of(field, member->name);

		if (!may_change(comparison->action, &child) &&
		    has_content(comparison, &child, member->value))
			return true;
	}
	if (sent->type == JSON_OBJECT || field->is_secret || read_boolean(sent) == 0)
		return false;
	if (read_number(sent, comparison->mem, &number))
		return number.digits.len > 0;
	return sent->type == JSON_STRING ? skip_space(sent->string).len > 0 : response_is_set(sent);
}

/* An id or name that the server expanded into a resource must still be one of its fields. */
static enum match compare_expanded(struct comparison *comparison, const struct action_field *field,
				   const struct json_value *sent, const struct json_value *got)
{
	if (!spend(comparison, got->object.count))
		return MATCH_CONTRADICTS;
	if (!(json_member(got, STR("id")) || json_member(got, STR("name")) ||
	      json_member(got, STR("login"))) ||
	    read_boolean(sent) >= 0 || !has_content(comparison, field, sent))
		return MATCH_NO_EVIDENCE;
	for (size_t i = 0; i < got->object.count; i++) {
		if (is_agreement(
			    compare_scalars(comparison, field, sent, got->object.members[i].value)))
			return MATCH_NO_EVIDENCE;
	}
	return MATCH_CONTRADICTS;
}

static bool is_container(const struct json_value *value)
{
	return value->type == JSON_OBJECT || value->type == JSON_ARRAY;
}

/* The member or item at `index`; NULL after the last one, and for a scalar. */
static const struct json_value *part_at(const struct json_value *value, size_t index)
{
	if (value->type == JSON_OBJECT)
		return index < value->object.count ? value->object.members[index].value : NULL;
	return value->type == JSON_ARRAY && index < value->array.count ? value->array.items[index]
								       : NULL;
}

/* Whether any value inside `sent` appears inside `got`, under whatever name. */
static bool shares_value(struct comparison *comparison, const struct json_value *sent,
			 const struct json_value *got)
{
	static const struct action_field any = {.type = FIELD_ANY};
	bool splits_sent = is_container(sent);
	const struct json_value *whole = splits_sent ? sent : got, *part;

	if (!spend(comparison, 1))
		return false;
	if (!is_container(whole))
		return read_boolean(sent) < 0 && has_content(comparison, &any, sent) &&
		       is_agreement(compare_scalars(comparison, &any, sent, got));
	for (size_t i = 0; (part = part_at(whole, i)); i++) {
		if (shares_value(comparison, splits_sent ? part : sent, splits_sent ? got : part))
			return true;
	}
	return false;
}

/* The email address of "a@b" or "Name <a@b>"; empty for any other value. */
static struct str address_of(const struct json_value *value)
{
	struct str text = value->type == JSON_STRING ? value->string : STR("");
	size_t at;

	if (text.len > ADDRESS_MAX)
		return STR("");
	if (text.len && text.at[text.len - 1] == '>')
		text = str_from_index(str_of(text.at, text.len - 1), str_find(text, '<') + 1);
	at = str_find(text, '@');
	return at && at < text.len && str_find(text, ' ') == text.len &&
			       str_find(text, '/') == text.len
		       ? text
		       : STR("");
}

/* Whether `value` holds the address `wanted`, or any address if that is empty. */
static bool holds_address(struct comparison *comparison, const struct json_value *value,
			  struct str wanted)
{
	struct str address = address_of(value);
	const struct json_value *part;

	if (!spend(comparison, 1 + address.len))
		return !wanted.len;
	for (size_t i = 0; (part = part_at(value, i)); i++) {
		if (holds_address(comparison, part, wanted))
			return true;
	}
	return address.len && (!wanted.len || str_equal_nocase(address, wanted));
}

/* Whether `got` shows email addresses, but not one that `sent` holds. */
static bool shows_other_address(struct comparison *comparison, const struct json_value *sent,
				const struct json_value *got)
{
	struct str address = address_of(sent);
	const struct json_value *part;

	if (!spend(comparison, 1))
		return true;
	for (size_t i = 0; (part = part_at(sent, i)); i++) {
		if (shows_other_address(comparison, part, got))
			return true;
	}
	return address.len && holds_address(comparison, got, STR("")) &&
	       !holds_address(comparison, got, address);
}

/*
 * APIs rename fields between request and response, as in {"Email": a} and {"Address": b}. Such
 * objects must still share a field or a value, and must not show different mail addresses.
 */
static bool are_unrelated(struct comparison *comparison, const struct action_field *field,
			  const struct json_value *sent, const struct json_value *got)
{
	bool has_any = false, has_common = false;

	for (size_t i = 0; i < sent->object.count; i++) {
		const struct json_member *member = &sent->object.members[i];
		const struct action_field child = child_of(field, member->name);

		if (may_change(comparison->action, &child) ||
		    !has_content(comparison, &child, member->value))
			continue;
		has_any = true;
		if (counterpart(got, member->name) || shares_value(comparison, member->value, got))
			has_common = true;
		else if (address_of(member->value).len &&
			 shows_other_address(comparison, member->value, got))
			return true;
	}
	return has_any && !has_common;
}

static enum match compare_nested(struct comparison *comparison, const struct action_field *field,
				 const struct json_value *sent, const struct json_value *got)
{
	enum match match = compare_objects(comparison, field, sent, got);

	if (match == MATCH_CONTRADICTS || got == comparison->root || comparison->input->is_money ||
	    !are_unrelated(comparison, field, sent, got))
		return match;
	comparison->path = STR("");
	return MATCH_CONTRADICTS;
}

/* A value against a list of values, as with "a,b" and ["a", "b"]: they must have one in common. */
static enum match compare_with_list(struct comparison *comparison, const struct action_field *field,
				    const struct json_value *single, const struct json_value *list)
{
	for (size_t i = 0; i < list->array.count; i++) {
		const struct json_value *item = list->array.items[i];

		if (compare_scalars(comparison, field, single, item) != MATCH_CONTRADICTS ||
		    (address_of(item).len && holds_address(comparison, single, address_of(item))) ||
		    (single->type == JSON_STRING && item->type == JSON_STRING &&
		     spend(comparison, single->string.len * item->string.len) &&
		     text_contains_nocase(single->string, item->string)))
			return MATCH_NO_EVIDENCE;
	}
	return list->array.count && has_content(comparison, field, single) ? MATCH_CONTRADICTS
									   : MATCH_NO_EVIDENCE;
}

/* Servers turn a value into an object or a list, and back. That never counts as agreement. */
static enum match compare_reshaped(struct comparison *comparison, const struct action_field *field,
				   const struct json_value *sent, const struct json_value *got)
{
	if (shows_other_address(comparison, sent, got))
		return MATCH_CONTRADICTS;
	if (sent->type == JSON_ARRAY)
		return compare_with_list(comparison, field, got, sent);
	if (got->type == JSON_ARRAY)
		return compare_with_list(comparison, field, sent, got);
	if (sent->type == JSON_STRING || sent->type == JSON_NUMBER)
		return compare_expanded(comparison, field, sent, got);
	return MATCH_NO_EVIDENCE;
}

/* The JSON reader's depth limit bounds the recursion. */
static enum match compare(struct comparison *comparison, const struct action_field *field,
			  const struct json_value *sent, const struct json_value *got)
{
	comparison->path = STR("");
	if (!spend(comparison, 1))
		return MATCH_CONTRADICTS;
	if (!sent || !got)
		return MATCH_NO_EVIDENCE;
	if (got->is_uncertain || (!response_is_set(got) && has_content(comparison, field, sent)))
		return MATCH_CONTRADICTS;
	if (sent->type == JSON_OBJECT && got->type == JSON_OBJECT)
		return compare_nested(comparison, field, sent, got);
	if (sent->type == JSON_ARRAY && got->type == JSON_ARRAY)
		return compare_lists(comparison, field, sent, got);
	if (is_container(sent) || is_container(got))
		return compare_reshaped(comparison, field, sent, got);
	return compare_scalars(comparison, field, sent, got);
}

/* An object that has no value for what was searched for is a different object. */
static enum match compare_identifier(struct comparison *comparison,
				     const struct action_field *field,
				     const struct json_value *sent, const struct json_value *got)
{
	enum match match;

	comparison->is_searched = true;
	match = compare(comparison, field, sent, got);
	comparison->is_searched = false;
	if (got && got->type == JSON_NULL && response_is_set(sent) && !field->is_secret)
		return MATCH_CONTRADICTS;
	return match;
}

static enum match compare_named(struct comparison *comparison, const struct action_field *field,
				const struct json_value *sent, const struct json_value *hit)
{
	enum match match =
		compare_identifier(comparison, field, sent, counterpart(hit, field->name));

	return reported(comparison, STR(""), within(comparison, field->name, match));
}

/* Compare one field that identifies the object. */
static enum match compare_at(struct comparison *comparison, struct str pointer,
			     const struct json_value *request, const struct json_value *hit)
{
	struct action_field field = {.fields = comparison->action->fields,
				     .field_count = comparison->action->field_count};
	struct str rest = pointer;

	if (!pointer.len) /* a route parameter */
		return MATCH_NO_EVIDENCE;
	while (rest.len) {
		const struct action_field *child =
			action_field_enter(field.fields, field.field_count, &rest);

		field = child ? *child : (struct action_field){.type = FIELD_ANY};
	}
	return reported(comparison, pointer,
			compare_identifier(comparison, &field, json_at(request, pointer),
					   json_at(hit, pointer)));
}

static enum match compare_bodies(struct comparison *comparison, const struct rule_inquiry *inquiry,
				 const struct json_value *request, const struct json_value *hit)
{
	const struct action *action = comparison->action;
	const struct action_field root = {.fields = action->fields,
					  .field_count = action->field_count};
	struct str text = inquiry->get, literal, name;
	enum match match = MATCH_NO_EVIDENCE;

	while (template_next(&text, &literal, &name) && name.len) {
		const struct action_field field = child_of(&root, name);

		match = stronger(match, name.at[0] == '/'
						? compare_at(comparison, name, request, hit)
						: compare_named(comparison, &field,
								json_member(request, name), hit));
	}
	for (size_t i = 0; i < action->unique.count; i++)
		match = stronger(
			match, compare_at(comparison, action->unique.by[i].pointer, request, hit));
	return inquiry == &action->lookup && !comparison->input->is_money
		       ? match
		       : stronger(match,
				  reported(comparison, STR(""),
					   compare_objects(comparison, &root, request, hit)));
}

/* The envelope of a body such as {"issue": {...}}: its only member that is an object. */
static const struct json_member *envelope_of(const struct json_value *body)
{
	const struct json_member *envelope = NULL;

	for (size_t i = 0; i < body->object.count; i++) {
		if (body->object.members[i].value->type != JSON_OBJECT)
			continue;
		if (envelope)
			return NULL;
		envelope = &body->object.members[i];
	}
	return envelope;
}

/* Compare as if the hit were {name: hit}. */
static enum match compare_wrapped(struct comparison *comparison, const struct rule_inquiry *inquiry,
				  const struct json_value *request, struct str name,
				  const struct json_value *hit)
{
	struct json_value copy = *hit;
	struct json_member member = {.name = name, .value = &copy};
	const struct json_value wrapped = {.type = JSON_OBJECT,
					   .object = {.members = &member, .count = 1}};
	enum match match;

	comparison->root = &copy;
	match = compare_bodies(comparison, inquiry, request, &wrapped);
	comparison->root = hit;
	return match;
}

static enum match compare_request(struct comparison *comparison, const struct rule_inquiry *inquiry,
				  const struct json_value *request, const struct json_value *hit)
{
	const struct json_member *envelope;
	enum match match;

	match = compare_bodies(comparison, inquiry, request, hit);
	if (inquiry->found_wrap.len)
		match = stronger(match, compare_wrapped(comparison, inquiry, request,
							inquiry->found_wrap, hit));
	envelope = envelope_of(request);
	if (match == MATCH_NO_EVIDENCE && envelope)
		match = compare_wrapped(comparison, inquiry, request, envelope->name, hit);
	envelope = envelope_of(hit);
	if (match != MATCH_NO_EVIDENCE || !envelope)
		return match;
	comparison->root = envelope->value;
	return compare_bodies(comparison, inquiry, request, envelope->value);
}

/* A search value against the hit's field `name`, unless the request body has that field too. */
static enum match compare_filter(struct comparison *comparison, struct str name, struct str encoded,
				 const struct json_value *request, const struct json_value *hit)
{
	const struct action_field field = {.name = name, .type = FIELD_ANY};
	const struct json_member *envelope = envelope_of(request);
	struct json_value sent = {.type = JSON_STRING};

	if (json_member(request, name) || (envelope && json_member(envelope->value, name)) ||
	    str_equal(name, STR("id")) || may_change(comparison->action, &field))
		return MATCH_NO_EVIDENCE;
	if (text_unescape_all(encoded, comparison->mem, &sent.string) != 0)
		return MATCH_CONTRADICTS;
	return compare_named(comparison, &field, &sent, hit);
}

static struct str after(struct str text, char separator)
{
	return str_from_index(text, str_find(text, separator) + 1);
}

static bool is_full_text_search(struct str parameter)
{
	return str_equal(parameter, STR("q")) || str_equal(parameter, STR("query")) ||
	       str_equal(parameter, STR("search"));
}

/*
 * Servers match by prefix and ignore filters that they do not know, so check each `field={value}`
 * of the query. This covers route parameters, renamed fields and the operation's own keys. Values
 * are percent-encoded, so the template and the target have the same parameters in the same order.
 */
static enum match compare_query(struct comparison *comparison, struct str template,
				struct str target, const struct json_value *request,
				const struct json_value *hit)
{
	struct str patterns = after(template, '?'), pairs = after(target, '?');
	struct query_pair pattern, pair;
	enum match match = MATCH_NO_EVIDENCE;

	while (query_pair_next(&patterns, &pattern) && query_pair_next(&pairs, &pair)) {
		struct str field = pattern.name, rest = pattern.value, literal, name;

		if (!template_next(&rest, &literal, &name) || literal.len || rest.len)
			continue;
		if (is_full_text_search(field) && !template_names_operation(pattern.text))
			field = name;
		match = stronger(match,
				 compare_filter(comparison, field, pair.value, request, hit));
	}
	return match;
}

enum match match_hit(const struct match_input *input, struct arena *mem, struct str *out_field)
{
	static const struct json_value no_fields = {.type = JSON_OBJECT};
	struct comparison comparison = {
		.input = input, .action = input->action, .mem = mem, .root = input->renamed};
	const struct json_value *request = input->request;
	enum match match;

	if (input->hit->type != JSON_OBJECT)
		return MATCH_NO_EVIDENCE;
	if (!request || request->type != JSON_OBJECT)
		request = &no_fields;
	match = compare_request(&comparison, input->inquiry, request, input->renamed);
	match = stronger(match, compare_query(&comparison, input->inquiry->get, input->target,
					      request, input->hit));
	*out_field = comparison.field;
	return match;
}

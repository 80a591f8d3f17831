/* The forms of markers in responses, and where a text contains one (see hidden_marker.h). */
#include "core/probe/hidden_marker.h"

#include "base/base32.h"
#include "core/probe/inquiry.h"
#include "core/probe/request_marker.h"
#include "core/text.h"

enum { UUID_LENGTH = 36, ESCAPE_LENGTH = 6 };
enum { TASK_MARKER_LENGTH = 64 }; /* upstreams still have those that version 1 sent for tasks */

static bool is_blank(uint32_t c)
{
	return c == ' ' || c == '\t' || c == '\r' || c == '\n';
}

static bool names_gateway(const struct json_value *value)
{
	return value->type == JSON_STRING &&
	       text_contains_nocase(value->string, STR("counterfoil")) &&
	       !text_contains_nocase(value->string, STR(MARKER_PLACEHOLDER));
}

static void add(struct hidden_markers *markers, struct hidden_marker form)
{
	for (size_t i = 0; i < markers->count; i++) {
		struct hidden_marker *known = &markers->items[i];

		if (known->kind == form.kind && str_equal(known->name, form.name) &&
		    str_equal(known->text, form.text) && known->format == form.format &&
		    known->length == form.length) {
			known->is_null |= form.is_null;
			known->is_text_in_graphql |= form.is_text_in_graphql;
			return;
		}
	}
	if (form.name.len && markers->count < HIDDEN_MARKERS_MAX)
		markers->items[markers->count++] = form;
}

/* Clients' texts also end in hashes and UUIDs, so those need a word beside them. */
static bool is_distinctive(const struct rule_marker *rule)
{
	size_t letters = 0;

	for (size_t i = 0; i < rule->append->string.len; i++)
		letters += ascii_is_letter(rule->append->string.at[i]);
	return rule->format == MARKER_BASE32 || letters > strlen("marker");
}

static const struct json_member *label_of(const struct json_value *object)
{
	for (size_t i = 0; object && object->type == JSON_OBJECT && i < object->object.count; i++) {
		if (names_gateway(object->object.members[i].value))
			return &object->object.members[i];
	}
	return NULL;
}

struct str hidden_marker_own_object(const struct rule_marker *rule)
{
	const struct json_member *label = label_of(rule->defaults);
	struct str parent;

	if (!label || !rule->hides)
		return STR("");
	parent = str_of(label->name.at, label->name.len - inquiry_last_step(label->name).len);
	return str_starts_with(rule->at, parent) ? str_of(parent.at, parent.len - 1) : STR("");
}

static void add_object(struct hidden_markers *markers, const struct json_member *label,
		       size_t field_count)
{
	add(markers, (struct hidden_marker){.kind = HIDDEN_OBJECT,
					    .name = inquiry_last_step(label->name),
					    .text = label->value->string,
					    .field_count = field_count});
}

void hidden_markers_add(struct hidden_markers *markers, const struct rule_marker *rule,
			const struct rule_scan *scan, bool is_mutation)
{
	const struct json_member *label = label_of(rule->add);
	struct hidden_marker form = {.kind = HIDDEN_FIELD,
				     .name = inquiry_last_step(rule->at),
				     .format = (enum marker_format)rule->format,
				     .length = rule->length};

	if (!rule->at.len || !rule->hides)
		return;
	if (hidden_marker_own_object(rule).len)
		add_object(markers, label_of(rule->defaults), rule->defaults->object.count + 1);
	if (rule->append && is_distinctive(rule)) {
		form.kind = HIDDEN_TEXT;
		form.text = rule->append->string;
		form.is_null = rule->null_if_empty;
		form.is_text_in_graphql = is_mutation && !rule->null_if_empty;
		add(markers, form);
		form.name = inquiry_last_step(scan->marker);
		add(markers, form);
	} else if (label) {
		/* A list of keys and values may be returned as an object. */
		add_object(markers, label, rule->add->object.count);
		form.name = label->value->string;
		add(markers, form);
	} else if (!rule->append && !rule->add && !rule->adopts &&
		   text_contains_nocase(form.name, STR("counterfoil"))) {
		add(markers, form);
	}
}

/* Reading JSON strings. Malformed input yields some character, and always makes progress. */

static uint32_t take_plain(struct str *text)
{
	uint32_t c = (unsigned char)text->at[0];
	size_t len = 1, more = (size_t)(c >= 0xc0) + (c >= 0xe0) + (c >= 0xf0);

	if (more)
		c &= 0x3fu >> more;
	for (; len <= more && len < text->len && (text->at[len] & 0xc0) == 0x80; len++)
		c = c << 6 | (text->at[len] & 0x3f);
	*text = str_from_index(*text, len);
	return c;
}

/* The value of a \uXXXX at the start of `source`; else 0. */
static uint32_t unit_at(struct str source)
{
	uint8_t bytes[2];

	if (source.len < ESCAPE_LENGTH || !str_starts_with(source, STR("\\u")) ||
	    !hex_read(str_of(source.at + 2, 4), bytes, sizeof(bytes)))
		return 0;
	return (uint32_t)bytes[0] << 8 | bytes[1];
}

static uint32_t take(struct str *source)
{
	static const char names[] = "bfnrt", values[] = "\b\f\n\r\t";
	uint32_t unit, low;
	size_t index;

	if (source->at[0] != '\\' || source->len < 2)
		return take_plain(source);
	unit = unit_at(*source);
	if (!unit) {
		index = str_find(str_from(names), source->at[1]);
		unit = (unsigned char)(values[index] ? values[index] : source->at[1]);
		*source = str_from_index(*source, 2);
		return unit;
	}
	*source = str_from_index(*source, ESCAPE_LENGTH);
	low = unit_at(*source);
	if (unit >> 10 != 0x36 || low >> 10 != 0x37)
		return unit;
	*source = str_from_index(*source, ESCAPE_LENGTH);
	return 0x10000 + ((unit & 0x3ff) << 10 | (low & 0x3ff));
}

size_t hidden_source_step(struct str source)
{
	struct str rest = source;

	(void)take(&rest);
	return source.len - rest.len;
}

/* Takes `text` off *source, which is unchanged if it does not start with it. */
static bool skip(struct str *source, struct str text, bool is_crlf)
{
	struct str rest = *source;

	while (text.len) {
		uint32_t wanted = take_plain(&text);

		if (is_crlf && wanted == '\n' && (!rest.len || take(&rest) != '\r'))
			return false;
		if (!rest.len || take(&rest) != wanted)
			return false;
	}
	*source = rest;
	return true;
}

/* A server may have changed all line breaks to CRLF. */
static bool skip_lines(struct str *source, struct str text)
{
	return skip(source, text, false) || skip(source, text, true);
}

bool hidden_source_equals(struct str source, struct str text)
{
	return skip(&source, text, false) && !source.len;
}

static bool is_in_value(enum marker_format format, size_t index, uint32_t c)
{
	if (format == MARKER_BASE32)
		return (c >= 'a' && c <= 'z') || (c >= '2' && c <= '7');
	if (format == MARKER_UUID && (index == 8 || index == 13 || index == 18 || index == 23))
		return c == '-';
	return (c >= 'a' && c <= 'f') || (c >= '0' && c <= '9');
}

static bool skip_value(const struct hidden_marker *marker, struct str *source)
{
	size_t length = marker->format == MARKER_UUID ? UUID_LENGTH : marker->length;

	if (marker->format == MARKER_BASE32 &&
	    str_span(str_cut(*source, TASK_MARKER_LENGTH + 1), BASE32_DIGITS) == TASK_MARKER_LENGTH)
		length = TASK_MARKER_LENGTH;
	for (size_t i = 0; i < length; i++) {
		if (!source->len || !is_in_value(marker->format, i, take(source)))
			return false;
	}
	return true;
}

bool hidden_marker_has_value(const struct hidden_marker *marker, struct str source)
{
	for (; source.len; (void)take(&source)) {
		struct str rest = source;

		if (skip_value(marker, &rest))
			return true;
	}
	return false;
}

/* Finding an appended marker. */

/* An `append` text: lead, before, {marker}, after, trail. Servers trim the outer two. */
struct parts {
	struct str lead, before, after, trail;
};

static struct parts parts_of(struct str text)
{
	const struct str name = STR(MARKER_PLACEHOLDER);
	size_t start = 0, middle, end = text.len;

	while (start < end && is_blank((unsigned char)text.at[start]))
		start++;
	while (end > start && is_blank((unsigned char)text.at[end - 1]))
		end--;
	for (middle = start; middle < end; middle++) {
		if (str_starts_with(str_from_index(text, middle), name))
			break;
	}
	return (struct parts){str_of(text.at, start), str_of(text.at + start, middle - start),
			      str_from_index(str_of(text.at, end), middle + name.len),
			      str_from_index(text, end)};
}

static bool is_all_blank(struct str source)
{
	while (source.len) {
		if (!is_blank(take(&source)))
			return false;
	}
	return true;
}

static bool ends_line(struct str source)
{
	return skip_lines(&source, STR("\n"));
}

/*
 * The length of the marker at the start of `source`, or 0. At the end of a text, the server may
 * have shortened the separator. Elsewhere it must be whole, and the marker must end its line.
 */
static size_t match(const struct hidden_marker *marker, const struct parts *parts,
		    struct str source, bool is_start)
{
	for (size_t cut = 0; cut <= parts->lead.len; cut++) {
		struct str rest = source;

		if ((cut && cut == parts->lead.len && !is_start) ||
		    !skip_lines(&rest, str_from_index(parts->lead, cut)) ||
		    !skip_lines(&rest, parts->before) || !skip_value(marker, &rest) ||
		    !skip_lines(&rest, parts->after))
			continue;
		if (!is_all_blank(rest) && ((cut && !is_start) || !ends_line(rest)))
			return 0;
		(void)skip_lines(&rest, parts->trail);
		if (is_start) /* what the server appended now comes first */
			(void)skip_lines(&rest, parts->lead);
		return source.len - rest.len;
	}
	return 0;
}

struct str hidden_marker_find(const struct hidden_marker *marker, struct str source, bool is_whole)
{
	const struct parts parts = parts_of(marker->text);
	struct str last = STR("");

	for (bool is_start = is_whole; source.len; is_start = false) {
		char c = source.at[0];
		bool may_match = is_start || !parts.lead.len || c == '\\' ||
				 (c == ' ' && str_find(parts.lead, ' ') < parts.lead.len);
		size_t len = may_match ? match(marker, &parts, source, is_start) : 0;

		if (len && (!last.len || source.at + len > last.at + last.len))
			last = str_of(source.at, len);
		source = str_from_index(source, c == '\\' ? hidden_source_step(source) : 1);
	}
	return last;
}

/* GraphQL aliases. A false find costs nothing, so the document is not parsed. */

static struct str take_name(struct str *source)
{
	struct str name = str_of(source->at, 0);

	while (name.len < source->len && ascii_is_word(name.at[name.len], "_"))
		name.len++;
	*source = str_from_index(*source, name.len);
	return name;
}

void hidden_markers_add_aliases(struct hidden_markers *markers, struct str body)
{
	struct str previous = STR("");
	size_t count = markers->count;
	bool has_colon = false;

	while (body.len) {
		struct str name = take_name(&body);
		uint32_t c = name.len ? 0 : take(&body);

		for (size_t i = 0; has_colon && name.len && i < count; i++) {
			struct hidden_marker form = markers->items[i];

			if (form.kind != HIDDEN_TEXT || !str_equal(form.name, name))
				continue;
			form.name = previous;
			add(markers, form);
		}
		if (is_blank(c))
			continue;
		has_colon = c == ':';
		if (!has_colon)
			previous = name;
	}
}

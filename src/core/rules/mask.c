/*
 * Masks text in one pass (see mask.h). Each rule looks at the start of the remaining text. If it
 * applies, it writes its replacement and consumes what it has read, so the time is linear.
 */
#include "core/rules/mask.h"

#include "core/name.h"
#include "core/name_words.h"
#include "core/query.h"
#include "core/rules/approval.h"
#include "core/rules/template.h"
#include "core/text.h"
#include "core/token_shape.h"

#include <sodium.h>
#include <stdlib.h>
#include <sys/param.h>

enum {
	NAME_MAX_BYTES = 256, /* of an XML element */
	WORD_MAX = 4096,      /* bytes that are judged at once */
	PEM_LABEL_MAX = 48,
	TAG_DIGEST_BYTES = 4,
	PROSE_MAX = 10, /* letters: fewer than any token has */
	GAP_MAX = 16,	/* quotes and blanks between a name and its separator */
};

struct scan {
	const struct action *action;
	const char *start; /* of the text that `rest` is the end of */
	struct str rest;
	struct buf *out; /* NULL: only search, and cut the scan at the first secret */
	size_t limit;	 /* of out->len */
	bool is_cut;
	bool keeps_ids;
	const struct mask_key *key; /* for tags; or NULL */
};

static bool is_secret(const struct action_field *field)
{
	return field->is_secret ||
	       (field->field_count == 1 && !field->fields[0].name.len && is_secret(field->fields));
}

/* `name` NULL: any. Forms write nested fields as card[number] or card.number. */
static bool declares_secret(const struct action_field *fields, size_t count, const struct str *name)
{
	for (size_t i = 0; i < count; i++) {
		if (is_secret(&fields[i]) && (!name || str_equal_nocase(*name, fields[i].name)))
			return true;
		if (declares_secret(fields[i].fields, fields[i].field_count, name))
			return true;
	}
	return false;
}

bool mask_has_secret_fields(const struct action *action)
{
	return action && declares_secret(action->fields, action->field_count, NULL);
}

static bool is_declared_secret(const struct action *action, struct str name)
{
	if (!mask_has_secret_fields(action))
		return false;
	if (declares_secret(action->fields, action->field_count, &name))
		return true;
	while (name.len) {
		struct str part = str_of(name.at, text_span_until(name, STR("[].")));

		if (part.len && declares_secret(action->fields, action->field_count, &part))
			return true;
		name = str_from_index(name, part.len + 1);
	}
	return false;
}

bool mask_hides_field(const struct action *action, struct str name)
{
	return is_declared_secret(action, name) ||
	       (name_is_sensitive(name) && !str_equal_nocase(name, STR("key")));
}

bool mask_hides_parameter(const struct action *action, struct str name)
{
	return mask_hides_field(action, name) || name_is_among(name, "key code");
}

bool mask_is_label(struct str name)
{
	return name_is_among(name, "*name *key path");
}

bool mask_is_labelled_value(struct str name)
{
	return str_ends_with_nocase(name, STR("value"));
}

bool mask_has_secret_label(const struct action *action, const struct json_value *object)
{
	for (size_t i = 0; i < object->object.count; i++) {
		const struct json_member *member = &object->object.members[i];

		if (member->value->type == JSON_STRING && mask_is_label(member->name) &&
		    mask_hides_field(action, member->value->string))
			return true;
	}
	return false;
}

/* --no-password and --password-stdin take no value. */
static bool may_precede_value(struct str option)
{
	return str_starts_with(option, STR("-")) &&
	       text_span_until(option, STR("= ")) == option.len &&
	       !str_starts_with(option, STR("--no-")) && !str_ends_with(option, STR("-stdin"));
}

bool mask_hides_item(const struct action *action, struct str previous, bool is_pair)
{
	return (is_pair || may_precede_value(previous)) && mask_hides_field(action, previous);
}

/* A summary puts each of the client's strings in quotation marks, and has none inside them. */
static bool quotes_secret_name(struct str summary)
{
	while (summary.len) {
		summary = str_after(summary, STR("“"));
		if (mask_hides_field(NULL, str_of(summary.at, str_index(summary, STR("”")))))
			return true;
	}
	return false;
}

bool mask_hides_summary(const struct action *action, struct str summary)
{
	struct str rest = action->approval.summary.len ? action->approval.summary : action->summary;
	struct str literal, name;

	while (template_next(&rest, &literal, &name)) {
		const struct action_field *field = action_summary_field(action, name);

		if (!name.len || (field && field->is_secret)) /* the summary masks those itself */
			continue;
		if (mask_hides_field(NULL, name) ||
		    (mask_is_labelled_value(name) && quotes_secret_name(summary)))
			return true;
	}
	return false;
}

static void append(struct scan *scan, struct str text)
{
	size_t room;

	if (scan->is_cut || !scan->out)
		return;
	room = scan->limit > scan->out->len ? scan->limit - scan->out->len : 0;
	scan->is_cut = text.len > room;
	buf_append_str(scan->out, str_cut(text, room));
	if (scan->is_cut)
		buf_append_str(scan->out, STR(MASK_CUT));
}

static void keep(struct scan *scan, size_t length)
{
	append(scan, str_of(scan->rest.at, length));
	scan->rest = str_from_index(scan->rest, length);
}

static struct str tag_of(const struct mask_key *key, struct str text, char room[MASK_TAG_BYTES])
{
	static const char start[] = "[" APPROVAL_MASK;
	uint8_t digest[crypto_shorthash_BYTES];

	static_assert(sizeof(key->bytes) == crypto_shorthash_KEYBYTES);
	static_assert(sizeof(start) + (size_t)2 * TAG_DIGEST_BYTES == MASK_TAG_BYTES);
	crypto_shorthash(digest, (const uint8_t *)(text.len ? text.at : ""), text.len, key->bytes);
	memcpy(room, start, sizeof(start));
	hex_write(digest, TAG_DIGEST_BYTES, room + strlen(start));
	room[MASK_TAG_BYTES - 1] = ']';
	return str_of(room, MASK_TAG_BYTES);
}

void mask_tag(const struct mask_key *key, struct str text, struct buf *out)
{
	char room[MASK_TAG_BYTES];

	buf_append_str(out, tag_of(key, text, room));
}

static void hide(struct scan *scan, size_t length)
{
	char room[MASK_TAG_BYTES];

	if (length && scan->key)
		append(scan,
		       tag_of(scan->key, str_of(scan->rest.at, MIN(length, scan->rest.len)), room));
	else if (length)
		append(scan, STR(APPROVAL_MASK));
	scan->is_cut |= length && !scan->out;
	scan->rest = str_from_index(scan->rest, length);
}

static size_t word_length(struct str text)
{
	size_t n = 0;

	while (n < text.len &&
	       (text_is_unreserved(text.at[n]) || text.at[n] == '+' || text.at[n] == '/'))
		n++;
	return n;
}

static bool take_private_key(struct scan *scan)
{
	if (!str_starts_with(scan->rest, STR("-----BEGIN")) ||
	    !text_contains_nocase(str_cut(scan->rest, PEM_LABEL_MAX), STR("PRIVATE")))
		return false;
	hide(scan, str_index(scan->rest, STR("-----END")));
	return true;
}

static bool take_card(struct scan *scan)
{
	size_t length = token_shape_card(scan->rest);

	hide(scan, length);
	return length > 0;
}

/* scheme://user:password@host */
static bool take_userinfo(struct scan *scan)
{
	size_t at;

	if (!str_starts_with(scan->rest, STR("://")))
		return false;
	keep(scan, strlen("://"));
	at = text_span_until(scan->rest, STR("/ \t\r\n\""));
	while (at && scan->rest.at[at - 1] != '@')
		at--;
	hide(scan, at ? at - 1 : 0);
	return true;
}

/* <ns:Password Type="text">value</ns:Password> */
static bool take_element(struct scan *scan)
{
	struct str tag = str_from_index(scan->rest, 1), name;
	char closing[NAME_MAX_BYTES + 2];
	size_t end;

	if (scan->rest.at[0] != '<')
		return false;
	name = str_of(tag.at, text_span_until(str_cut(tag, NAME_MAX_BYTES), STR(" \t\r\n/<>")));
	if (!name.len || name.len == tag.len || !mask_hides_field(scan->action, name))
		return false;
	keep(scan, 1 + name.len);
	end = str_find(scan->rest, '>');
	if (end && end < scan->rest.len && scan->rest.at[end - 1] == '/') {
		hide(scan, end - 1);
		return true;
	}
	keep(scan, end == 0);
	memcpy(closing, "</", 2);
	memcpy(closing + 2, name.at, name.len);
	hide(scan, str_index(scan->rest, str_of(closing, name.len + 2)));
	return true;
}

/* Where the value ends is not always known; then more is hidden. */
static void hide_value(struct scan *scan)
{
	struct str value;
	size_t end = 1;

	keep(scan, str_span(scan->rest, " \t\r\n>"));
	value = scan->rest;
	if (str_span(value, "{[|")) {
		hide(scan, value.len);
	} else if (str_span(value, "\"'")) {
		while (end < value.len && value.at[end] != value.at[0])
			end += value.at[end] == '\\' ? 2 : 1;
		keep(scan, 1);
		hide(scan, end - 1);
	} else {
		hide(scan, text_span_until(value, STR("\r\n")));
	}
}

/* name=value, name: value and "name": "value" */
static bool take_assignment(struct scan *scan, struct str word)
{
	struct str after = str_from_index(scan->rest, word.len);
	size_t gap = str_span(str_cut(after, GAP_MAX), "\"'\\] \t");
	bool is_in_query = word.at > scan->start && (word.at[-1] == '?' || word.at[-1] == '&');

	if (!str_span(str_cut(str_from_index(after, gap), 1), "=:") ||
	    !(is_in_query ? mask_hides_parameter : mask_hides_field)(scan->action, word) ||
	    token_shape_matches(word))
		return false;
	keep(scan, word.len + gap + 1);
	hide_value(scan);
	return true;
}

/* Bearer value, --password value and PASSWORD 'value' */
static bool take_argument(struct scan *scan, struct str word)
{
	struct str after = str_from_index(scan->rest, word.len), value = str_from_index(after, 1);
	bool is_option = str_starts_with(word, STR("--")) || str_span(str_cut(value, 1), "\"'");

	if (!str_starts_with(after, STR(" ")) ||
	    !(is_option ? mask_hides_field(scan->action, word) && !token_shape_matches(word)
			: name_is_among(word, "bearer basic")))
		return false;
	value.len = text_span_until(value, STR(" \t\r\n"));
	/* "Basic plan" is prose, and Basic credentials are base64. */
	if (str_equal_nocase(word, STR("basic")) &&
	    (value.len % 4 || str_span(value, "abcdefghijklmnopqrstuvwxyz") + 1 >= value.len))
		return false;
	keep(scan, word.len + 1);
	if (str_span(value, "\"'"))
		hide_value(scan);
	else
		hide(scan, value.len);
	return true;
}

/* A word may be a path or a dotted name with a token among its parts. */
static void take_word(struct scan *scan, struct str word)
{
	bool is_path = word.at[0] == '/' || str_find(word, '.') < str_find(word, '/');

	if (token_shape_matches(is_path ? str_before(word, '/') : word)) {
		hide(scan, word_length(scan->rest));
		return;
	}
	while (word.len && !scan->is_cut) {
		struct str part = str_before(word, '/');

		if (token_shape_matches(part) || token_shape_card(part))
			hide(scan, part.len);
		else
			keep(scan, part.len);
		keep(scan, part.len < word.len);
		word = str_from_index(word, part.len + 1);
	}
}

/* The same for a scan that keeps IDs. */
static void take_word_or_id(struct scan *scan, struct str word)
{
	size_t slash = str_find(word, '/');
	bool is_path = slash < word.len && (slash == 0 || str_find(word, '.') < slash);
	struct masked_path room;
	struct str shown;

	if (!is_path && token_shape_is_secret(word)) {
		hide(scan, word_length(scan->rest));
		return;
	}
	shown = slash < word.len ? path_mask(word, &room) : word;
	append(scan, shown);
	scan->is_cut |= shown.at != word.at && !scan->out;
	scan->rest = str_from_index(scan->rest, word.len);
}

static size_t character_length(struct str text)
{
	size_t n = 1;

	while (n < text.len && n < 4 && ((unsigned char)text.at[n] & 0xc0) == 0x80)
		n++;
	return n;
}

static bool is_lower(char c)
{
	return c >= 'a' && c <= 'z';
}

/* A shortcut: no rule applies to a short word that ends the text or precedes another word. */
static bool take_prose(struct scan *scan)
{
	struct str rest = scan->rest, word = {rest.at, is_lower((char)(rest.at[0] | 0x20))};

	while (word.len && word.len <= PROSE_MAX && word.len < rest.len &&
	       is_lower(rest.at[word.len]))
		word.len++;
	if (!word.len || word.len > PROSE_MAX)
		return false;
	if (word.len < rest.len &&
	    (word.len + 1 == rest.len || rest.at[word.len] != ' ' ||
	     !is_lower((char)(rest.at[word.len + 1] | 0x20)) ||
	     str_equal_nocase(word, STR("bearer")) || str_equal_nocase(word, STR("basic"))))
		return false;
	keep(scan, word.len + (word.len < rest.len));
	return true;
}

static void scan_text(struct scan *scan, struct str text)
{
	scan->start = text.at;
	scan->rest = text;
	while (scan->rest.len && !scan->is_cut) {
		struct str word;

		if (((!scan->out || scan->key) && take_prose(scan)) || take_private_key(scan) ||
		    take_userinfo(scan) || take_element(scan) || take_card(scan))
			continue;
		word = str_of(scan->rest.at, word_length(str_cut(scan->rest, WORD_MAX)));
		if (!word.len)
			keep(scan, character_length(scan->rest));
		else if (!take_assignment(scan, word) && !take_argument(scan, word))
			(scan->keeps_ids ? take_word_or_id : take_word)(scan, word);
	}
}

bool mask_text(const struct action *action, struct str text, size_t max, struct buf *out)
{
	struct scan scan = {.action = action, .out = out, .limit = out->len + max};

	scan_text(&scan, text);
	return scan.is_cut;
}

bool mask_text_tagged(const struct action *action, struct str text, const struct mask_key *key,
		      size_t max, struct buf *out)
{
	struct scan scan = {.action = action, .out = out, .limit = out->len + max, .key = key};

	scan_text(&scan, text);
	return scan.is_cut;
}

bool mask_value(struct str text, size_t max, struct buf *out)
{
	struct scan scan = {.out = out, .limit = out->len + max, .keeps_ids = true};

	scan_text(&scan, text);
	return scan.is_cut;
}

bool mask_finds_secret(const struct action *action, struct str text)
{
	struct scan scan = {.action = action, .keeps_ids = true};

	scan_text(&scan, text);
	return scan.is_cut;
}

void mask_value_beside(struct str text, struct str path, size_t max, struct buf *out)
{
	bool is_in_path = text.len && str_contains(path, text);

	if (is_in_path && !path_hides(path, text) && text.len <= max)
		buf_append_str(out, text);
	else if (is_in_path && path_hides(path, text) && str_has_part(path, '/', text))
		buf_append_str(out, STR(APPROVAL_MASK));
	else
		mask_value(text, max, out);
}

/* A rule that hides the rest of a line must not reach the next value, which may be the amount. */
void mask_summary(struct str summary, struct str path, bool hides_all, struct buf *out)
{
	while (summary.len) {
		struct str literal = str_cut(summary, str_index(summary, STR("“")) + strlen("“"));
		struct str value;

		buf_append_str(out, literal);
		summary = str_from_index(summary, literal.len);
		value = str_of(summary.at, str_index(summary, STR("”")));
		if (hides_all && value.len)
			buf_append_str(out, STR(APPROVAL_MASK));
		else
			mask_value_beside(value, path, APPROVAL_SUMMARY_MAX, out);
		summary = str_from_index(summary, value.len);
	}
}

static void scan_query(struct scan *scan, struct str query, char *room)
{
	struct query_pair pair;
	struct str text;

	for (char separator = '?'; !scan->is_cut && query_pair_next(&query, &pair);
	     separator = '&') {
		bool is_hidden;

		append(scan, str_of(&separator, 1));
		text_decode(pair.name, true, room, &text);
		is_hidden = mask_hides_parameter(scan->action, text);
		scan_text(scan, text);
		if (pair.name.len == pair.text.len)
			continue;
		append(scan, STR("="));
		text_decode(pair.value, true, room, &text);
		if (is_hidden)
			append(scan, STR(APPROVAL_MASK));
		else
			scan_text(scan, text);
	}
}

static size_t put(struct masked_path *room, size_t len, struct str text)
{
	text = str_cut(text, sizeof(room->text) - len);
	memcpy(room->text + len, text.at, text.len);
	return len + text.len;
}

/* A path that is spelled differently from its route has the parameters in the same segments. */
struct str mask_route(const struct action *action, struct str path, struct str mark,
		      struct masked_path *room)
{
	size_t parameter = 0, from = 0, len = 0;
	size_t at = action ? route_base(&action->route, path).len : 0;

	for (size_t i = 0; action && i < action->route.count && at < path.len; i++) {
		size_t start = at + str_span(str_from_index(path, at), "/");
		bool is_hidden = false;

		at = start + str_find(str_from_index(path, start), '/');
		for (size_t n = 0; n < action->route.segments[i].parameter_count; n++)
			is_hidden |=
				mask_hides_field(action, action->route.parameters[parameter++]);
		if (!is_hidden)
			continue;
		len = put(room, put(room, len, str_of(path.at + from, start - from)), mark);
		from = at;
	}
	return len ? str_of(room->text, put(room, len, str_from_index(path, from))) : path;
}

struct str mask_route_in_url(const struct action *action, struct str target, struct str url,
			     struct arena *mem)
{
	struct str path = str_before(target, '?'), shown;
	struct masked_path room;
	struct buf out;

	shown = url.len ? mask_route(action, path, STR(PATH_MASK), &room) : path;
	if (shown.at == path.at)
		return url;
	buf_init(&out, INT32_MAX);
	while (url.len) {
		struct str part = str_of(url.at, text_span_until(url, STR("/?&=#")));
		bool is_hidden = str_has_part(path, '/', part) && !str_has_part(shown, '/', part);

		buf_append_str(&out, is_hidden ? STR(PATH_MASK) : part);
		buf_append_str(&out, str_cut(str_from_index(url, part.len), 1));
		url = str_from_index(url, part.len + 1);
	}
	return text_take(&out, mem);
}

struct str mask_path(const struct action *action, struct str path, struct str mark,
		     struct masked_path *room)
{
	struct masked_path routed_room;
	struct str routed = mask_route(action, path, mark, &routed_room);
	struct str shown = path_mask_with(routed, mark, room);

	return shown.at == routed_room.text ? str_of(room->text, put(room, 0, shown)) : shown;
}

static bool mask_address(const struct action *action, bool has_route, struct str target, size_t max,
			 struct buf *out)
{
	struct scan scan = {.action = action, .out = out, .limit = out->len + max};
	struct str path = str_before(target, '?'), text;
	char *room = malloc(target.len + sizeof(struct masked_path));
	struct masked_path routed, masked;

	if (!room) {
		out->is_spoiled = true;
		return false;
	}
	text = mask_route(has_route ? action : NULL, path, STR(APPROVAL_MASK), &routed);
	text_decode(path_mask(text, &masked), false, room, &text);
	scan_text(&scan, text);
	scan_query(&scan, str_from_index(target, path.len + 1), room);
	free(room);
	return scan.is_cut;
}

bool mask_url(const struct action *action, struct str url, size_t max, struct buf *out)
{
	return mask_address(action, false, url, max, out);
}

bool mask_target(const struct action *action, struct str target, size_t max, struct buf *out)
{
	return mask_address(action, true, target, max, out);
}

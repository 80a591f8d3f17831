/* Finds values in JSON text and splices in new ones (see span.h). */
#include "json/span.h"

#include "json/scan.h"

enum { ESCAPE_BYTES = 6 };

static bool take_byte(struct str *rest, char byte)
{
	if (!span_opens(*rest, byte))
		return false;
	*rest = json_skip_space(str_from_index(*rest, 1));
	return true;
}

/* False if the value is missing or does not end within the text. */
static bool take_value(struct str *rest, struct str *out)
{
	*out = json_first_value(*rest);
	if (out->len == rest->len)
		out->len = 0;
	*rest = json_skip_space(str_from_index(*rest, out->len));
	return out->len > 0;
}

bool span_next(struct span_cursor *cursor)
{
	struct str rest = cursor->rest;

	if (!cursor->closer) {
		cursor->closer = span_opens(rest, '{') ? '}' : ']';
		if (!take_byte(&rest, '{') && !take_byte(&rest, '['))
			return false;
		cursor->rest = rest;
	} else if (!take_byte(&rest, ',')) {
		return false;
	}
	if (cursor->closer == '}' &&
	    !(span_opens(rest, '"') && take_value(&rest, &cursor->name) && take_byte(&rest, ':')))
		return false;
	if (!take_value(&rest, &cursor->value))
		return false;
	cursor->rest = rest;
	return true;
}

bool span_is_object(struct str text)
{
	struct span_cursor cursor = {.rest = text};

	while (span_next(&cursor))
		continue;
	return span_opens(text, '{') && str_equal(cursor.rest, STR("}"));
}

bool span_is(struct str value, const char *text)
{
	[[gnu::cleanup(editor_fini)]] struct editor editor = EDITOR_EMPTY;

	if (value.len < 2 || value.at[0] != '"' || value.len - 2 > ESCAPE_BYTES * strlen(text))
		return false;
	if (!memchr(value.at, '\\', value.len))
		return str_equal(str_of(value.at + 1, value.len - 2), str_from(text));
	return str_equal(span_text(&editor, value), str_from(text));
}

static bool find(struct str object, const char *name, struct span_cursor *out)
{
	*out = (struct span_cursor){.rest = object};
	while (span_next(out)) {
		if (span_is(out->name, name))
			return true;
	}
	return false;
}

struct str span_at(struct str value, const char *const *path)
{
	struct span_cursor member;

	for (; *path; path++)
		value = find(value, *path, &member) ? member.value : STR("");
	return value;
}

void editor_init(struct editor *editor)
{
	*editor = EDITOR_EMPTY;
}

void editor_fini(struct editor *editor)
{
	arena_fini(&editor->mem);
}

static struct str checked(struct editor *editor, struct str text)
{
	editor->has_failed |= !text.at;
	return text.at ? text : STR("");
}

struct str editor_copy(struct editor *editor, struct str text)
{
	return checked(editor, arena_str(&editor->mem, text));
}

struct str editor_take(struct editor *editor, struct buf *buf)
{
	struct str text = editor_copy(editor, buf_str(buf));

	editor->has_failed |= buf->is_spoiled;
	buf_fini(buf);
	return text;
}

const struct json_value *span_parse(struct editor *editor, struct str value)
{
	struct json_value *parsed = NULL;
	struct json_error error;
	int r = json_read(value, &json_limits_default, &editor->mem, &parsed, &error);

	editor->has_failed |= r < 0;
	return r == 0 ? parsed : NULL;
}

struct str span_text(struct editor *editor, struct str value)
{
	const struct json_value *parsed = span_opens(value, '"') ? span_parse(editor, value) : NULL;

	return parsed ? editor_copy(editor, parsed->string) : STR("");
}

struct str span_quote(struct editor *editor, struct str text)
{
	struct json_writer json;
	struct buf out;

	buf_init(&out, EDITOR_MEMORY);
	json_writer_init(&json, &out);
	json_string(&json, text);
	return editor_take(editor, &out);
}

/* `text` with the bytes in [from, to) replaced by `prefix` and `value`. */
static struct str splice(struct editor *editor, struct str text, const char *from, const char *to,
			 struct str prefix, struct str value)
{
	struct buf out;

	buf_init(&out, EDITOR_MEMORY);
	buf_append(&out, text.at, (size_t)(from - text.at));
	buf_append_str(&out, prefix);
	buf_append_str(&out, value);
	buf_append_str(&out, str_from_index(text, (size_t)(to - text.at)));
	return editor_take(editor, &out);
}

/* `prefix` starts with a comma, which the first element does not get. */
static struct str append(struct editor *editor, struct str container, struct str prefix,
			 struct str value)
{
	const char *closer = container.at + container.len - 1;
	bool is_first = json_skip_space(str_from_index(container, 1)).len <= 1;

	return splice(editor, container, closer, closer, str_from_index(prefix, is_first), value);
}

static struct str cut(struct editor *editor, struct str object, const struct span_cursor *member)
{
	const char *from = member->name.at, *to = member->value.at + member->value.len;

	while (json_is_space(from[-1]))
		from--;
	if (from[-1] == ',')
		from--;
	else if (span_opens(member->rest, ','))
		to = member->rest.at + 1;
	return splice(editor, object, from, to, STR(""), STR(""));
}

struct str span_put(struct editor *editor, struct str object, const char *const *path,
		    struct str value)
{
	struct span_cursor member;

	if (!*path)
		return value;
	if (!find(object, *path, &member)) {
		if (!value.len)
			return object;
		return append(editor, span_opens(object, '{') ? object : STR("{}"),
			      checked(editor, arena_printf(&editor->mem, ",\"%s\":", *path)),
			      span_put(editor, STR(""), path + 1, value));
	}
	value = span_put(editor, member.value, path + 1, value);
	if (str_equal(value, member.value))
		return object;
	if (!value.len)
		return cut(editor, object, &member);
	return splice(editor, object, member.value.at, member.value.at + member.value.len, STR(""),
		      value);
}

struct str span_push(struct editor *editor, struct str array, struct str item)
{
	return append(editor, span_opens(array, '[') ? array : STR("[]"), STR(","), item);
}

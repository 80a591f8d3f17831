/*
 * Body previews (see body.h). Clients mislabel bodies, so JSON and binary data are recognised by
 * their content. A body whose secret fields cannot be located is omitted.
 */
#include "gate/preview/body.h"

#include "core/fingerprint/coding.h"
#include "core/fingerprint/media_type.h"
#include "core/query.h"
#include "core/rules/approval.h"
#include "core/text.h"
#include "http/http.h"

enum {
	WORK_MAX = 8 * 1024 * 1024, /* bytes to decompress, and as many to parse */
	TEXT_GROWTH = 8,	    /* JSON escapes lengthen the value that reaches the limit */
	INDENT_MAX = 16,
	NAME_SHOWN = 128,
};

static void write_value(struct body_preview *preview, const struct json_value *value, int depth,
			struct arena *mem);

/* Call it before each item. True: there is no room for it. */
static bool stops(struct body_preview *preview)
{
	if (preview->text.len < preview->max)
		return false;
	preview->is_cut = true;
	return true;
}

/* Text may be in another encoding than UTF-8; its other bytes are shown as U+FFFD. */
bool body_is_text(struct str bytes)
{
	for (size_t i = 0; i < bytes.len; i++) {
		if ((unsigned char)bytes.at[i] < '\t')
			return false;
	}
	return true;
}

static void write_masked(struct body_preview *preview, struct str text, size_t max)
{
	preview->is_cut |= mask_text(preview->action, text, max, &preview->text);
}

static void write_string(struct body_preview *preview, struct str text, size_t max)
{
	struct json_writer json;
	[[gnu::cleanup(buf_fini)]] struct buf masked = {.max = preview->text.max};

	preview->is_cut |= mask_text(preview->action, text, max, &masked);
	json_writer_init(&json, &preview->text);
	json_string(&json, buf_str(&masked));
	preview->text.is_spoiled |= masked.is_spoiled;
}

static void start_line(struct body_preview *preview, bool needs_comma, int depth)
{
	buf_printf(&preview->text, "%s\n%*s", needs_comma ? "," : "",
		   2 * (depth < INDENT_MAX ? depth : INDENT_MAX), "");
}

static struct str string_of(const struct json_value *value)
{
	return value->type == JSON_STRING ? value->string : STR("");
}

static void write_members(struct body_preview *preview, const struct json_value *object, int depth,
			  struct arena *mem)
{
	bool hides_value = mask_has_secret_label(preview->action, object);

	for (size_t i = 0; i < object->object.count && !stops(preview); i++) {
		const struct json_member *member = &object->object.members[i];

		start_line(preview, i > 0, depth);
		write_string(preview, member->name, NAME_SHOWN);
		buf_append_str(&preview->text, STR(": "));
		if (mask_hides_field(preview->action, member->name) ||
		    (hides_value && mask_is_labelled_value(member->name)))
			buf_append_str(&preview->text, STR("\"" APPROVAL_MASK "\""));
		else
			write_value(preview, member->value, depth, mem);
	}
}

static void write_container(struct body_preview *preview, const struct json_value *value, int depth,
			    struct arena *mem)
{
	bool is_array = value->type == JSON_ARRAY;

	buf_append_byte(&preview->text, is_array ? '[' : '{');
	if (!is_array)
		write_members(preview, value, depth + 1, mem);
	for (size_t i = 0; is_array && i < value->array.count && !stops(preview); i++) {
		start_line(preview, i > 0, depth + 1);
		if (i > 0 && mask_hides_item(preview->action, string_of(value->array.items[i - 1]),
					     value->array.count == 2))
			buf_append_str(&preview->text, STR("\"" APPROVAL_MASK "\""));
		else
			write_value(preview, value->array.items[i], depth + 1, mem);
	}
	if (stops(preview))
		return;
	if (is_array ? value->array.count : value->object.count)
		start_line(preview, false, depth);
	buf_append_byte(&preview->text, is_array ? ']' : '}');
}

/* The reader limits the depth. */
static void write_value(struct body_preview *preview, const struct json_value *value, int depth,
			struct arena *mem)
{
	struct str text = STR(MASK_CUT);

	if (value->type == JSON_OBJECT || value->type == JSON_ARRAY) {
		write_container(preview, value, depth, mem);
	} else if (value->type == JSON_STRING) {
		write_string(preview, value->string, preview->max / 4);
	} else {
		preview->is_cut |= json_canonical_str(value, mem, &text) != 0;
		write_masked(preview, text, preview->max / 4);
	}
}

static void write_field(struct body_preview *preview, struct str name, struct str value)
{
	if (preview->text.len)
		buf_append_byte(&preview->text, '\n');
	write_masked(preview, body_is_text(name) ? name : STR("(binary)"), NAME_SHOWN);
	buf_append_byte(&preview->text, '=');
	if (mask_hides_parameter(preview->action, name))
		buf_append_str(&preview->text, STR(APPROVAL_MASK));
	else if (body_is_text(value))
		write_masked(preview, value, preview->max / 4);
	else
		buf_printf(&preview->text, "(%zu bytes of binary data)", value.len);
}

static void write_form(struct body_preview *preview, struct str body, struct arena *mem)
{
	struct query_pair pair;

	while (query_pair_next(&body, &pair) && !stops(preview)) {
		char *room = arena_alloc(mem, pair.text.len + 1);
		struct str name, value;

		if (!room) {
			preview->is_cut = true;
			return;
		}
		text_decode(pair.name, true, room, &name);
		text_decode(pair.value, true, room + pair.name.len, &value);
		write_field(preview, name, value);
	}
}

/* Takes the text up to `separator` off *rest; all of it if there is none. */
static struct str take_until(struct str *rest, struct str separator)
{
	struct str taken = str_of(rest->at, str_index(*rest, separator));

	*rest = str_from_index(*rest, taken.len + separator.len);
	return taken;
}

/* A file's content is never shown. */
static void write_part(struct body_preview *preview, struct str part, struct arena *mem)
{
	struct str head = take_until(&part, STR("\r\n\r\n")), disposition, name, file;
	struct fingerprint_error unused;
	struct parameters parameters;

	head = arena_printf(mem, "%.*s\r\n", STR_ARG(head));
	disposition = http_line_value(head, STR("Content-Disposition"));
	if (parameters_read(str_from_index(disposition, str_find(disposition, ';')), "",
			    &parameters, &unused) != 0)
		parameters.count = 0;
	name = parameters_value(&parameters, STR("name"));
	file = parameters_value(&parameters, STR("filename"));
	if (file.at || !name.at || parameters_value(&parameters, STR("filename*")).at)
		part = arena_printf(mem, "(file %.*s%s%zu bytes)", STR_ARG(file),
				    file.len ? ", " : "of ", part.len);
	write_field(preview, name, part);
}

static void write_multipart(struct body_preview *preview, struct str body, struct str boundary,
			    struct arena *mem)
{
	struct str delimiter = arena_printf(mem, "\r\n--%.*s", STR_ARG(boundary));

	if (!boundary.len || !delimiter.len) {
		preview->omitted = "a multipart body without a boundary";
		return;
	}
	take_until(&body, str_from_index(delimiter, 2));
	while (body.len && !str_starts_with(body, STR("--")) && !stops(preview))
		write_part(preview, take_until(&body, delimiter), mem);
}

static void write_body(struct body_preview *preview, struct str body, struct arena *mem)
{
	enum body_kind kind = BODY_OPAQUE;
	struct fingerprint_error unused;
	struct json_error error;
	struct media_type type;
	struct json_value *value;

	if (media_type_read(preview->content_type, "", &type, &unused) == 0)
		kind = media_type_kind(&type);
	if (kind == BODY_MULTIPART) {
		write_multipart(preview, body, parameters_value(&type.parameters, STR("boundary")),
				mem);
		return;
	}
	if (json_read(body, &json_limits_lenient, mem, &value, &error) == 0) {
		write_value(preview, value, 0, mem);
		return;
	}
	arena_fini(mem);
	if (!body_is_text(body))
		preview->omitted = "binary data";
	else if (kind == BODY_FORM && !strchr("{[<", body.at[0]))
		write_form(preview, body, mem);
	else if (mask_has_secret_fields(preview->action))
		preview->omitted = "its secret fields could not be located";
	else
		write_masked(preview, body, preview->max);
}

void body_preview(struct body_preview *preview)
{
	struct str body = preview->body;
	struct fingerprint_error unused;
	[[gnu::cleanup(arena_fini)]] struct arena mem = {.ceiling = WORK_MAX};
	[[gnu::cleanup(buf_fini)]] struct buf room = {.max = SIZE_MAX / 2};

	buf_init(&preview->text, TEXT_GROWTH * (preview->max + NAME_SHOWN));
	if (preview->content_encoding.len &&
	    coding_decode(preview->content_encoding, body, WORK_MAX, &room, &body, &unused) != 0)
		preview->omitted = "compressed data that is too large or cannot be decoded";
	else if (body.len)
		write_body(preview, body, &mem);
}

/* Finds a header's name in the lists of signed headers (see signed_headers.h). */
#include "gate/caller/signed_headers.h"
#include "core/text.h"

/* Schemes separate the names differently, and a URL escapes the separator. */
static bool lists(struct str list, struct str name)
{
	while (list.len) {
		size_t len = text_span_until(list, STR(" \"();&%\0"));

		if (len && str_equal_nocase(str_of(list.at, len), name))
			return true;
		list = str_from_index(list, len);
		list = str_from_index(list, str_starts_with(list, STR("%")) ? strlen("%3B") : 1);
	}
	return false;
}

/* What follows `label` in `text`, up to `end`. */
static struct str after(struct str text, struct str label, char end)
{
	text = str_after(text, label);
	return str_of(text.at, str_find(text, end));
}

static bool field_covers(const struct http_field *field, struct str name)
{
	if (str_equal_nocase(field->name, STR("Signature-Input")))
		return lists(field->value, name);
	return (str_equal_nocase(field->name, STR("Authorization")) ||
		str_equal_nocase(field->name, STR("Signature"))) &&
	       (lists(after(field->value, STR("SignedHeaders="), ','), name) ||
		lists(after(field->value, STR("headers=\""), '"'), name));
}

bool signed_headers_cover(const struct http_request *request, struct str name)
{
	for (size_t i = 0; i < request->field_count; i++) {
		if (field_covers(&request->fields[i], name))
			return true;
	}
	return lists(after(request->parts.query, STR("SignedHeaders="), '&'), name);
}

/* Follows strings and brackets in JSON text (see scan.h). */
#include "json/scan.h"

/* Whether an odd number of backslashes, none before `start`, precedes `index`. */
static bool is_escaped_at(struct str text, size_t start, size_t index)
{
	size_t first = index;

	while (first > start && text.at[first - 1] == '\\')
		first--;
	return (index - first) % 2 == 1;
}

/* The index of the closing quote, or text.len. Uses memchr(), because strings can be long. */
static inline size_t string_end(struct str text, size_t start)
{
	for (size_t i = start; i < text.len; i++) {
		const char *quote = memchr(text.at + i, '"', text.len - i);

		if (!quote)
			break;
		i = (size_t)(quote - text.at);
		if (!is_escaped_at(text, start, i))
			return i;
	}
	return text.len;
}

static uint64_t depth_after(uint64_t depth, char c)
{
	if (c == '{' || c == '[')
		return depth + 1;
	return (c == '}' || c == ']') && depth ? depth - 1 : depth;
}

size_t json_scan(struct json_scanner *scanner, struct str piece)
{
	size_t start = scanner->is_escaped, end;

	if (!scanner->is_in_string) {
		scanner->is_in_string = piece.at[0] == '"';
		scanner->depth = depth_after(scanner->depth, piece.at[0]);
		return 1;
	}
	end = string_end(piece, start);
	scanner->is_escaped = is_escaped_at(piece, start, end);
	scanner->is_in_string = end == piece.len;
	return scanner->is_in_string ? end : end + 1;
}

struct str json_first_string(struct str text)
{
	size_t end = string_end(text, 1);

	return end < text.len ? str_of(text.at, end + 1) : text;
}

struct str json_first_value(struct str text)
{
	uint64_t depth = 0;

	for (size_t i = 0; i < text.len; i++) {
		char c = text.at[i];

		if (c == '"')
			i = string_end(text, i + 1);
		else if (!depth &&
			 (c == ',' || c == ':' || c == '}' || c == ']' || json_is_space(c)))
			return str_of(text.at, i);
		else
			depth = depth_after(depth, c);
	}
	return text;
}

struct str json_source_of(struct str text, const struct json_value *value)
{
	for (uint32_t line = 1; line < value->line; line++)
		text = str_from_index(text, str_find(text, '\n') + 1);
	return json_first_value(str_from_index(text, value->column - 1));
}

struct str json_skip_space(struct str text)
{
	while (text.len && json_is_space(text.at[0]))
		text = str_from_index(text, 1);
	return text;
}

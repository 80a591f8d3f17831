/* Truncation checks for close-delimited bodies (see cut_check.h). */
#include "http/cut_check.h"

#include "core/text.h"
#include "http/http.h"
#include "http/inflater.h"

enum { SCRATCH_BYTES = 8192 };

void cut_check_start(struct cut_check *check, struct str lines)
{
	struct str coding = http_line_value(lines, STR("Content-Encoding"));
	struct str type = str_before(http_line_value(lines, STR("Content-Type")), ';');

	if (inflater_reads(coding)) {
		check->content = CUT_CONTENT_COMPRESSED;
		check->inflater = inflater_new();
	} else if ((!coding.len || str_equal_nocase(coding, STR("identity"))) &&
		   text_contains_nocase(type, STR("json"))) {
		/* application/json, but also +json, x-ndjson, jsonl and x-amz-json-1.1. */
		check->content = CUT_CONTENT_JSON;
	}
}

static void add_to_word(struct cut_check *check, char byte)
{
	if (!check->is_in_word)
		check->word_len = 0;
	if (check->word_len < sizeof(check->word))
		check->word[check->word_len++] = byte;
}

static void add_unquoted_byte(struct cut_check *check, char byte)
{
	bool is_space = json_is_space(byte);
	bool is_word = !is_space && !strchr("\"{}[]", byte);

	if (is_word && !check->scanner.depth)
		add_to_word(check, byte);
	else if (!is_space)
		check->word_len = 0;
	if (!is_space)
		check->last = byte;
	check->is_in_word = is_word;
}

/* Data that zlib cannot read is not cut but mislabelled, such as deflate without its header. */
static void add_compressed(struct cut_check *check, struct str piece)
{
	char scratch[SCRATCH_BYTES];
	enum inflater_result result;

	do {
		size_t len = sizeof(scratch);

		result = inflater_run(check->inflater, &piece, scratch, &len);
	} while (result == INFLATER_HAS_MORE);
	check->has_ended = result == INFLATER_ENDED;
	if (result == INFLATER_FAILED)
		cut_check_fini(check);
}

void cut_check_add(struct cut_check *check, struct str piece)
{
	if (check->inflater && piece.len)
		add_compressed(check, piece);
	if (check->content != CUT_CONTENT_JSON)
		return;
	if (str_find(piece, '\0') < piece.len) { /* UTF-16, or JSON in binary frames */
		check->content = CUT_CONTENT_OPAQUE;
		return;
	}
	while (piece.len) {
		if (!check->scanner.is_in_string)
			add_unquoted_byte(check, piece.at[0]);
		piece = str_from_index(piece, json_scan(&check->scanner, piece));
	}
}

static bool ends_with_value(const struct cut_check *check)
{
	struct str word = str_of(check->word, check->word_len);

	if (check->scanner.depth || check->scanner.is_in_string || !check->last)
		return false;
	return !word.len || str_equal(word, STR("true")) || str_equal(word, STR("false")) ||
	       str_equal(word, STR("null")) ||
	       ((word.at[0] == '-' || ascii_is_digit(word.at[0])) && ascii_is_digit(check->last));
}

bool cut_check_is_cut(const struct cut_check *check)
{
	if (check->content == CUT_CONTENT_JSON)
		return !ends_with_value(check);
	return check->content == CUT_CONTENT_COMPRESSED && !check->has_ended;
}

void cut_check_fini(struct cut_check *check)
{
	inflater_free(check->inflater);
	*check = (struct cut_check){0};
}

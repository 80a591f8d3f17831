/*
 * Any bytes as an upstream's response. The result must not depend on how they are split.
 */
#include "base/err.h"
#include "base/hash.h"
#include "http/response_reader.h"

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t size);

struct result {
	struct response_reader reader;
	bool is_invalid;
	size_t consumed;
	struct hash body;
};

static struct result read_in_pieces(struct str all, size_t piece)
{
	struct result result = {0};
	struct str input = str_of(all.at, 0), data;
	struct http_answer head;
	struct hasher body;
	size_t given = 0, length = 0;

	http_answer_init(&head);
	hasher_init(&body);
	while (!result.is_invalid) {
		enum response_step step =
			response_reader_step(&result.reader, &head, &input, piece, &data);
		size_t more = all.len - given < piece ? all.len - given : piece;

		result.is_invalid = step == RESPONSE_STEP_INVALID;
		if (step == RESPONSE_STEP_DATA) {
			require(head.is_whole && data.len > 0 && data.len <= piece);
			hasher_add(&body, data.at, data.len);
			length += data.len;
		} else if (step == RESPONSE_STEP_NONE) {
			if (!more)
				break;
			input.len += more;
			given += more;
		}
	}
	if (result.reader.stage == RESPONSE_COMPLETE && head.status != 204 && head.status != 304)
		require(head.is_whole && (head.has_coding || length == (size_t)head.length));
	result.consumed = given - input.len;
	hasher_end(&body, &result.body);
	http_answer_fini(&head);
	return result;
}

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t size)
{
	const struct str all = str_of((const char *)bytes, size);
	const struct result whole = read_in_pieces(all, SIZE_MAX);
	const struct result split = read_in_pieces(all, 1 + size % 7);

	require(whole.is_invalid == split.is_invalid && whole.consumed == split.consumed);
	require(whole.reader.stage == split.reader.stage &&
		whole.reader.keeps_alive == split.reader.keeps_alive);
	require(hash_equal(&whole.body, &split.body));
	return 0;
}

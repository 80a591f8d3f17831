/* Byte ranges with margins (see range.h). Positions are at most INT64_MAX, so sums cannot wrap. */
#include "http/range.h"

#include <inttypes.h>
#include <sys/param.h>

static uint64_t minus(uint64_t a, uint64_t b)
{
	return a > b ? a - b : 0;
}

/* Consumes a number and the separator after it. */
static bool take_number(struct str *text, char separator, uint64_t *out)
{
	size_t end = str_find(*text, separator);

	if (end == text->len || !str_to_u64(str_of(text->at, end), INT64_MAX, out))
		return false;
	*text = str_from_index(*text, end + 1);
	return true;
}

bool range_widen(struct str value, uint32_t margin, struct buf *lines, struct range *out)
{
	struct range range = {.last = INT64_MAX, .margin = margin};
	struct str rest = str_from_index(value, strlen("bytes="));

	if (!str_starts_with_nocase(value, STR("bytes=")))
		return false;
	if (str_starts_with(rest, STR("-"))) {
		if (!str_to_u64(str_from_index(rest, 1), INT64_MAX, &range.suffix) || !range.suffix)
			return false;
		buf_printf(lines, "Range: bytes=-%" PRIu64, range.suffix + margin);
	} else {
		if (!take_number(&rest, '-', &range.first) ||
		    (rest.len && !str_to_u64(rest, INT64_MAX, &range.last)) ||
		    range.last < range.first)
			return false;
		buf_printf(lines, "Range: bytes=%" PRIu64 "-", minus(range.first, margin));
		if (range.last + margin < INT64_MAX)
			buf_append_u64(lines, range.last + margin);
	}
	buf_append_str(lines, STR("\r\n"));
	*out = range;
	return true;
}

bool range_locate(const struct range *range, struct str value, struct range_part *out)
{
	struct str rest = str_from_index(value, strlen("bytes "));
	uint64_t from, to, total, first, end;

	if (!str_starts_with_nocase(value, STR("bytes ")) || !take_number(&rest, '-', &from) ||
	    !take_number(&rest, '/', &to) || !str_to_u64(rest, INT64_MAX, &total))
		return false;
	first = range->suffix ? minus(total, range->suffix) : range->first;
	end = MIN(range->last + 1, total);
	if (from > minus(first, range->margin) || to + 1 < MIN(end + range->margin, total))
		return false;
	*out = (struct range_part){
		.skip = first - from, .first = first, .length = minus(end, first), .total = total};
	return true;
}

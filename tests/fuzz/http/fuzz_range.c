/*
 * Fuzz byte ranges. The input is a Range value, a newline and a Content-Range value.
 *
 * An accepted part lies within the resource and the request, and has its margin before it.
 */
#include "base/err.h"
#include "http/range.h"

enum { MARGIN = 100, HEADER_MAX = 64 };

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t size)
{
	struct str text = str_of((const char *)bytes, size);
	size_t end = str_find(text, '\n');
	struct range_part part;
	struct range range;
	struct buf lines;

	buf_init(&lines, HEADER_MAX);
	if (!range_widen(str_of(text.at, end), MARGIN, &lines, &range)) {
		require(!lines.len);
	} else if (range_locate(&range, str_from_index(text, end + 1), &part) && part.length) {
		require(part.first + part.length <= part.total);
		require(part.first >= range.first && part.first + part.length - 1 <= range.last);
		require(part.skip >= MARGIN || part.skip == part.first);
	}
	require(!lines.is_spoiled);
	buf_fini(&lines);
	return 0;
}

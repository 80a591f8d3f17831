/*
 * Fuzzes the event stream scanner: released bytes stay released, nothing is released after a
 * terminal event, and splitting the input makes no difference.
 */
#include "base/err.h"
#include "http/sse.h"

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t size)
{
	const char *text = (const char *)bytes;
	struct sse_scanner whole = {0}, split = {0};

	sse_scan(&whole, str_of(text, size));
	for (size_t i = 0; i < size; i++) {
		size_t held_before = split.held;

		sse_scan(&split, str_of(text + i, 1));
		require(split.held == held_before + 1 ||
			(split.held == 0 && !split.has_terminal_event));
	}
	require(whole.held == split.held);
	return 0;
}

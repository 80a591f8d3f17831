/*
 * Fuzz the search for a task's markers. No input can forge one or hide one that follows it, and a
 * marker with any byte changed is rejected.
 */
#include "base/buf.h"
#include "base/err.h"
#include "core/rules/version_1/task_marker.h"

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t size);

enum { INPUT_MAX = 1 << 14, TIME_BITS = 50 };

static void check_found_after(struct str input, const struct hash *key,
			      const struct task_marker *marker)
{
	struct task_marker found;
	struct buf text;
	struct str rest;

	buf_init(&text, INPUT_MAX + 2 * TASK_MARKER_LENGTH);
	buf_append_str(&text, input);
	buf_printf(&text, ":%s", marker->text);
	rest = buf_str(&text);
	require(task_marker_next(&rest, key, &found) && !rest.len);
	require(found.at_ms == marker->at_ms && strcmp(found.text, marker->text) == 0);
	buf_fini(&text);
}

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t size)
{
	struct str input = str_of((const char *)bytes, size);
	int64_t number = hash_to_int(input);
	struct task_marker marker, found;
	struct hash key;

	if (size < 2 || size > INPUT_MAX)
		return 0;
	hash_bytes(bytes, size, &key); /* so the input cannot contain a valid marker */
	marker = task_marker_of(&key, &key, &key, number % 3, number >> (63 - TIME_BITS),
				(uint32_t)number);
	check_found_after(input, &key, &marker);
	require(!task_marker_next(&input, &key, &found));

	((uint8_t *)marker.text)[bytes[0] % TASK_MARKER_LENGTH] ^= bytes[1];
	input = str_of(marker.text, TASK_MARKER_LENGTH);
	require(task_marker_next(&input, &key, &found) == !bytes[1]);
	return 0;
}

/*
 * Fuzzes the stream scanner in each format: it never holds more than it has seen, released bytes
 * stay released, and splitting the input makes no difference.
 */
#include "base/err.h"
#include "http/stream.h"

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t size);

static void check(struct str headers, struct str input)
{
	struct stream_scanner whole, split;

	stream_scan_start(&whole, headers, -1);
	stream_scan_start(&split, headers, -1);
	stream_scan(&whole, input);
	for (size_t i = 0; i < input.len; i++) {
		size_t held_before = split.held;

		stream_scan(&split, str_of(input.at + i, 1));
		require(split.held <= held_before + 1);
	}
	require(whole.held == split.held);
	require(whole.records == split.records);
	stream_scan_fini(&whole);
	stream_scan_fini(&split);
}

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t size)
{
	struct str input = str_of((const char *)bytes, size);

	check(STR("Content-Type: application/x-ndjson\r\n"), input);
	check(STR("Content-Type: application/grpc-web+proto\r\n"), input);
	check(STR("Content-Type: application/grpc-web-text\r\n"), input);
	check(STR("Content-Type: text/event-stream\r\nContent-Encoding: deflate\r\n"), input);
	check(input, input);
	return 0;
}

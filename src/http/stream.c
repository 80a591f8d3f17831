/*
 * Many clients stop reading at their protocol's last record instead of the end of the HTTP message,
 * so that record is held back too. A JSON record that only looks like the last one is released when
 * the next one begins.
 */
#include "http/stream.h"

#include "core/text.h"
#include "http/http.h"
#include "http/inflater.h"

enum { GRPC_FLAG_TRAILERS = 0x80, TEXT_BYTES = 2048 };

static enum stream_coding coding_of(struct str headers)
{
	struct str coding = http_line_value(headers, STR("Content-Encoding"));

	if (!coding.len || str_equal_nocase(coding, STR("identity")))
		return STREAM_PLAIN;
	return inflater_reads(coding) ? STREAM_DEFLATED : STREAM_UNREADABLE;
}

static enum stream_format format_of(struct str headers, int64_t length)
{
	static const char *const sequences[] = {"ndjson", "jsonl", "json-seq", "stream+json"};
	struct str type = http_line_value(headers, STR("Content-Type"));

	type.len = str_find(type, ';');
	if (length >= 0 &&
	    (str_equal(type, STR("application/json")) || coding_of(headers) != STREAM_PLAIN))
		return STREAM_NONE;
	if (str_equal_nocase(str_trim(type), STR("text/event-stream")))
		return STREAM_EVENTS;
	for (size_t i = 0; i < sizeof(sequences) / sizeof(sequences[0]); i++) {
		if (text_contains_nocase(type, str_from(sequences[i])))
			return STREAM_LINES;
	}
	if (length >= 0)
		return STREAM_NONE;
	if (str_starts_with_nocase(type, STR("application/grpc-web")))
		return STREAM_GRPC_WEB;
	if (str_starts_with_nocase(type, STR("application/connect+")))
		return STREAM_BYTES;
	return text_contains_nocase(type, STR("json")) ? STREAM_JSON : STREAM_BYTES;
}

void stream_scan_start(struct stream_scanner *scanner, struct str headers, int64_t length)
{
	*scanner = (struct stream_scanner){
		.format = format_of(headers, length),
		.coding = coding_of(headers),
		.json.content = CUT_CONTENT_JSON,
	};
	if (scanner->format == STREAM_GRPC_WEB)
		grpc_scan_start(&scanner->grpc, http_line_value(headers, STR("Content-Type")),
				STR(""));
}

static void scan_frame_byte(struct stream_scanner *scanner, struct str byte)
{
	grpc_scan(&scanner->grpc, byte);
	scanner->is_in_trailers |= scanner->grpc.flags & GRPC_FLAG_TRAILERS;
	scanner->text_held += scanner->is_in_trailers;
}

/* Looks for a top-level "done":true, and for a first member such as "type":"message_stop". */
static void look_for_end(struct stream_scanner *scanner, char byte)
{
	const struct str done = STR("\"done\":true"), typed = STR("{\"type\":\"");
	struct str start = str_of(scanner->start, scanner->start_len);

	scanner->done_len =
		byte == done.at[scanner->done_len] ? scanner->done_len + 1 : byte == '"';
	if (scanner->done_len == done.len) {
		scanner->is_terminal |= scanner->json.scanner.depth == 1;
		scanner->done_len = 0;
	}
	if (scanner->start_len == sizeof(scanner->start))
		return;
	if (byte == '"' && str_starts_with(start, typed))
		scanner->is_terminal |= sse_is_terminal_name(str_from_index(start, typed.len));
	scanner->start[scanner->start_len++] = byte;
}

static void scan_record_byte(struct stream_scanner *scanner, struct str byte)
{
	bool was_in_record = scanner->json.scanner.depth > 0;

	cut_check_add(&scanner->json, byte);
	/* One malformed line must not hold up those after it. */
	if (byte.at[0] == '\n' && scanner->json.scanner.is_in_string)
		scanner->json = (struct cut_check){.content = CUT_CONTENT_JSON};
	if (!was_in_record && scanner->json.scanner.depth) {
		scanner->records++;
		scanner->text_held = scanner->start_len = scanner->done_len = 0;
		scanner->is_terminal = false;
	}
	if (scanner->json.scanner.depth && (unsigned char)byte.at[0] > ' ')
		look_for_end(scanner, byte.at[0]);
	scanner->text_held =
		scanner->json.scanner.depth || scanner->is_terminal ? scanner->text_held + 1 : 0;
}

static void scan_text(struct stream_scanner *scanner, struct str piece)
{
	switch (scanner->format) {
	case STREAM_EVENTS:
		sse_scan(&scanner->events, piece);
		scanner->text_held = scanner->events.held;
		break;
	case STREAM_LINES:
	case STREAM_JSON:
		for (size_t i = 0; i < piece.len; i++)
			scan_record_byte(scanner, str_of(piece.at + i, 1));
		break;
	case STREAM_GRPC_WEB:
		for (size_t i = 0; i < piece.len; i++)
			scan_frame_byte(scanner, str_of(piece.at + i, 1));
		break;
	case STREAM_NONE:
	case STREAM_BYTES:
		break;
	}
}

/*
 * One compressed byte can end a record and begin the next, so there may never be a moment when no
 * text is held. The bytes up to a mark are then released once all of their text is.
 */
static void release_compressed(struct stream_scanner *scanner)
{
	if (scanner->text_held > scanner->text_after_mark)
		return;
	scanner->held = scanner->text_held ? scanner->held - scanner->marked : 0;
	scanner->marked = scanner->held;
	scanner->text_after_mark = 0;
}

/* The byte that ends the compressed data is held, like a last record. False: it is unreadable. */
static bool scan_compressed_byte(struct stream_scanner *scanner, struct str byte)
{
	char text[TEXT_BYTES];
	enum inflater_result result;

	do {
		size_t len = sizeof(text);

		result = inflater_run(scanner->inflater, &byte, text, &len);
		scan_text(scanner, str_of(text, len));
		scanner->text_after_mark += len;
	} while (result == INFLATER_HAS_MORE);
	scanner->held++;
	if (result == INFLATER_NEEDS_INPUT)
		release_compressed(scanner);
	return result != INFLATER_FAILED;
}

void stream_scan(struct stream_scanner *scanner, struct str piece)
{
	if (scanner->coding == STREAM_PLAIN || scanner->format == STREAM_BYTES) {
		scan_text(scanner, piece);
		scanner->held = scanner->text_held;
		return;
	}
	if (scanner->coding == STREAM_DEFLATED && !scanner->inflater)
		scanner->inflater = inflater_new();
	for (; piece.len && scanner->inflater; piece = str_from_index(piece, 1)) {
		if (!scan_compressed_byte(scanner, str_of(piece.at, 1)))
			stream_scan_fini(scanner);
	}
	if (!scanner->inflater) /* any of it could be the last record */
		scanner->coding = STREAM_UNREADABLE;
	scanner->held += piece.len;
}

void stream_scan_fini(struct stream_scanner *scanner)
{
	inflater_free(scanner->inflater);
	scanner->inflater = NULL;
}

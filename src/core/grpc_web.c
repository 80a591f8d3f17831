/*
 * The framing is that of PROTOCOL-WEB.md in the gRPC repository: one byte of flags, four of length,
 * then a message or header lines. The text variant is base64 that may be padded after any frame.
 */
#include "core/grpc_web.h"

enum { PREFIX_SIZE = 5, FLAG_TRAILERS = 0x80 };

enum {
	GRPC_OK = 0,
	GRPC_INVALID_ARGUMENT = 3,
	GRPC_NOT_FOUND = 5,
	GRPC_PERMISSION_DENIED = 7,
	GRPC_UNIMPLEMENTED = 12,
	GRPC_UNAUTHENTICATED = 16,
};

static void read_status(struct grpc_scanner *scanner, struct str text)
{
	uint64_t status = 0;

	if (!str_to_u64(str_trim(text), UINT32_MAX, &status) ||
	    (scanner->has_status && status != scanner->status))
		scanner->is_malformed = true;
	scanner->has_status = true;
	scanner->status = status;
}

void grpc_scan_start(struct grpc_scanner *scanner, struct str content_type, struct str status)
{
	*scanner = (struct grpc_scanner){
		.is_active = str_starts_with_nocase(content_type, STR("application/grpc-web")),
		.is_text = str_starts_with_nocase(content_type, STR("application/grpc-web-text")),
	};
	if (status.len)
		read_status(scanner, status);
}

static void end_line(struct grpc_scanner *scanner)
{
	const struct str name = STR("grpc-status:"),
			 line = str_of(scanner->line, scanner->line_len);

	scanner->line_len = 0;
	if (!str_starts_with_nocase(line, name))
		return;
	scanner->is_malformed |= line.len == GRPC_LINE_MAX;
	read_status(scanner, str_from_index(line, name.len));
}

static void scan_trailer_byte(struct grpc_scanner *scanner, char byte)
{
	if (byte == '\r' || byte == '\n')
		end_line(scanner);
	else if (scanner->line_len < GRPC_LINE_MAX)
		scanner->line[scanner->line_len++] = byte;
}

static void scan_byte(struct grpc_scanner *scanner, uint8_t byte)
{
	if (scanner->prefix_len == 0) {
		scanner->flags = byte;
		scanner->has_message |= !(byte & FLAG_TRAILERS);
		scanner->prefix_len++;
	} else if (scanner->prefix_len < PREFIX_SIZE) {
		scanner->left = scanner->left << 8 | byte;
		scanner->prefix_len++;
	} else {
		if (scanner->flags == FLAG_TRAILERS) /* compressed trailers cannot be read */
			scan_trailer_byte(scanner, (char)byte);
		scanner->left--;
	}
	if (scanner->prefix_len == PREFIX_SIZE && !scanner->left) {
		end_line(scanner);
		scanner->prefix_len = 0;
	}
}

static void scan_base64(struct grpc_scanner *scanner, char letter)
{
	const struct str alphabet =
		STR("ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/");
	size_t value = str_find(alphabet, letter);

	if (letter == '=') {
		scanner->bit_count = 0;
	} else if (value < alphabet.len) {
		scanner->bits = scanner->bits << 6 | (uint32_t)value;
		scanner->bit_count += 6;
	} else if (letter != '\r' && letter != '\n') {
		scanner->is_malformed = true;
	}
	if (scanner->bit_count >= 8) {
		scanner->bit_count -= 8;
		scan_byte(scanner, (uint8_t)(scanner->bits >> scanner->bit_count));
	}
}

void grpc_scan(struct grpc_scanner *scanner, struct str piece)
{
	scanner->has_message |= !scanner->is_active && piece.len;
	for (size_t i = 0; scanner->is_active && i < piece.len; i++) {
		if (scanner->is_text)
			scan_base64(scanner, piece.at[i]);
		else
			scan_byte(scanner, (uint8_t)piece.at[i]);
	}
}

void grpc_scan_trailer(struct grpc_scanner *scanner, struct str status)
{
	if (status.len)
		read_status(scanner, status);
}

enum rpc_result grpc_result(const struct grpc_scanner *scanner)
{
	if (!scanner->is_active && !scanner->has_status)
		return RPC_NO_ERROR;
	if (!scanner->has_status || scanner->is_malformed || scanner->prefix_len)
		return RPC_INCONCLUSIVE;
	switch (scanner->status) {
	case GRPC_OK:
		return RPC_NO_ERROR;
	case GRPC_INVALID_ARGUMENT:
	case GRPC_NOT_FOUND:
	case GRPC_PERMISSION_DENIED:
	case GRPC_UNIMPLEMENTED:
	case GRPC_UNAUTHENTICATED:
		/* A method that has returned a message was running. */
		return scanner->has_message ? RPC_INCONCLUSIVE : RPC_REJECTED;
	default:
		return RPC_INCONCLUSIVE;
	}
}

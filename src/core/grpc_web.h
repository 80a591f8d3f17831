/*
 * Find the status of a gRPC-Web call. It is in a header, or in a frame of trailers that ends the
 * body. The body is scanned as it arrives, so its size does not matter.
 */
#ifndef CORE_GRPC_WEB_H
#define CORE_GRPC_WEB_H

#include "base/str.h"
#include "core/outcome.h"

enum { GRPC_LINE_MAX = 32 }; /* the start of a trailer line: enough for grpc-status */

/* Zeroed, it ignores its input and reports no error. */
struct grpc_scanner {
	bool is_active;
	bool is_text; /* the body is base64 */

	bool has_message;
	bool has_status;
	bool is_malformed;
	uint64_t status;

	uint32_t bits; /* decoded from base64, not yet a byte */
	uint8_t bit_count;
	uint8_t prefix_len; /* of the current frame's flags and length */
	uint8_t flags;
	uint32_t left; /* bytes of the current frame */
	char line[GRPC_LINE_MAX];
	size_t line_len;
};

/* From the response's Content-Type and grpc-status headers, each of which may be empty. */
void grpc_scan_start(struct grpc_scanner *scanner, struct str content_type, struct str status);

void grpc_scan(struct grpc_scanner *scanner, struct str piece);

/* After the body: the value of an HTTP trailer grpc-status, which may be empty. */
void grpc_scan_trailer(struct grpc_scanner *scanner, struct str status);

/* After the whole body. Only status 0 is a success; a missing status is inconclusive. */
enum rpc_result grpc_result(const struct grpc_scanner *scanner);

#endif

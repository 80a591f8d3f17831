/*
 * Fuzzes content codings: decoding stays within its limit, and an aws-chunked body has the digest
 * of its payload wherever it is split.
 */
#include "base/err.h"
#include "core/fingerprint/coding.h"

enum { DECODED_MAX = 64 * 1024 };

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t size);

static void append_chunk(struct buf *out, struct str data)
{
	if (!data.len)
		return;
	buf_printf(out, "%zx;chunk-signature=00\r\n", data.len);
	buf_append_str(out, data);
	buf_append_str(out, STR("\r\n"));
}

static void check_split(struct str payload, size_t at)
{
	struct hash expected, digest;
	struct buf body;

	buf_init(&body, payload.len + 256);
	append_chunk(&body, str_of(payload.at, at));
	append_chunk(&body, str_from_index(payload, at));
	buf_append_str(&body, STR("0\r\nx-amz-checksum-crc32:AAAAAA==\r\n\r\n"));
	hash_bytes(payload.at, payload.len, &expected);
	require(coding_digest_aws_chunks(STR("aws-chunked"), buf_str(&body), &digest));
	require(hash_equal(&digest, &expected));
	buf_fini(&body);
}

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t size)
{
	struct str input = str_of((const char *)bytes, size), decoded;
	struct fingerprint_error error;
	struct hash digest;
	struct buf room;

	buf_init(&room, 0);
	if (coding_decode(STR("gzip"), input, DECODED_MAX, &room, &decoded, &error) == 0)
		require(decoded.len <= DECODED_MAX);
	buf_fini(&room);
	(void)coding_digest_aws_chunks(STR("aws-chunked"), input, &digest);
	if (size)
		check_split(input, bytes[0] % size);
	return 0;
}

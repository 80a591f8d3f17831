/* Tells from the sizes of a client's TLS records whether it sent more than a handshake. No I/O. */
#ifndef PROXY_TLS_RECORDS_H
#define PROXY_TLS_RECORDS_H

#include "base/str.h"

enum { TLS_ALERT = 21, TLS_HANDSHAKE = 22, TLS_HEADER_SIZE = 5 };

/* Starts as zero. */
struct tls_records {
	unsigned char header[TLS_HEADER_SIZE];
	size_t header_len, body_left;
	unsigned handshakes;  /* records of that type */
	unsigned unexplained; /* encrypted records that no Finished message has followed yet */
	bool has_finished;
	bool has_data; /* also if the bytes are not TLS */
};

void tls_records_add(struct tls_records *records, struct str bytes);

/* For a connection that has ended. In doubt, it is true. */
static inline bool tls_records_had_data(const struct tls_records *records)
{
	return records->has_data || records->unexplained;
}

#endif

/* One blocking HTTP request through libcurl, with its response body collected in a buffer. */
#ifndef BASE_CURL_EXCHANGE_H
#define BASE_CURL_EXCHANGE_H

#include "base/buf.h"
#include "base/curl_setup.h"

struct curl_exchange {
	/* Filled by the caller. */
	struct curl_setup setup;
	const char *method;
	struct str headers; /* "Name: value" lines that end in LF or CRLF */
	struct str body;
	bool has_body;	      /* send `body` and its Content-Length, even if it is empty */
	struct buf *response; /* the body is appended; spoiled if it does not fit */

	/* Results. */
	long status;		     /* 0: no status line arrived */
	char error[CURL_ERROR_SIZE]; /* the cause, unless the result is CURLE_OK */
};

/*
 * Send the request on `easy`, keeping other options that the caller has set. libcurl adds no
 * Expect or Content-Type header, and the process gets no SIGPIPE. Any thread. Returns libcurl's
 * result; CURLE_OUT_OF_MEMORY also if `easy` is NULL or a header line exceeds 16 KiB.
 */
CURLcode curl_exchange_run(CURL *easy, struct curl_exchange *exchange);

#endif

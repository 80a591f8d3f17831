/* The first request on a connection to the run's listener. No I/O. */
#ifndef PROXY_REQUEST_H
#define PROXY_REQUEST_H

#include "config/hosts.h"
#include "http/http.h"
#include "net/addresses.h"

/* A client's own TLS settings, as bits. */
enum { PROXY_OWN_ROOTS = 1, PROXY_OWN_CERTIFICATE = 2, PROXY_OWN_ALL = 3 };

/* Its strings point into the bytes that were read. */
struct proxy_request {
	size_t head_len;
	bool is_connect;
	struct host host;	  /* with a port */
	struct str authorization; /* Proxy-Authorization; or empty */

	/* of a hook's CONNECT (see hooks.h) */
	bool is_silent; /* it gets no response */
	bool checks_port, checks_direct;
	unsigned own_tls;
	char addresses[ADDRESSES_TEXT_SIZE]; /* or empty */

	/* without is_connect */
	bool is_https;
	struct str method, version;
	struct str url, path; /* the whole target, and what follows its authority */
	struct str fields;    /* header lines */
	bool is_upgrade;
	enum http_framing framing;
	uint64_t length;
};

enum { PROXY_HEAD_MAX = 64 * 1024 };

/*
 * Reads `CONNECT host:port` or a request in absolute form from the start of `bytes`.
 * 0, HTTP_MORE or HTTP_REFUSED. Never HTTP_MORE from PROXY_HEAD_MAX bytes on.
 */
[[nodiscard]] int proxy_request_read(struct str bytes, struct proxy_request *out,
				     struct http_refusal *refusal);

/*
 * The head to send on, without the run's secret. `proxy_lines` is NULL for the server itself, and
 * else the header lines for the next proxy.
 */
void proxy_request_forward(const struct proxy_request *request, const char *proxy_lines,
			   struct buf *out);

/*
 * Appends the response head at the start of `bytes`, changed to close the connection if it is the
 * final one. Returns its length and sets *out_status; or returns 0 if it is incomplete.
 */
size_t proxy_response_forward(struct str bytes, int *out_status, struct buf *out);

#endif

/*
 * An outgoing connection as a non-blocking byte stream: plain or TLS, direct or through a proxy.
 *
 * libcurl resolves the name, connects and negotiates with the proxy. OpenSSL then adds TLS. Neither
 * knows what is sent. Everything runs on one loop, and no event runs inside one of these functions.
 */
#ifndef NET_CLIENT_CHANNEL_H
#define NET_CLIENT_CHANNEL_H

#include "base/str.h"
#include "net/failure.h"
#include "net/loop.h"

/* Opens channels to one destination, and caches its address, CA certificates and TLS session. */
struct dialer;
struct channel;

/* File names and the proxy are unset when NULL or empty. */
struct dialer_settings {
	const char *url; /* its scheme, host and port are used; https means TLS */
	const char *proxy;
	bool uses_proxy_environment; /* see struct curl_setup */
	const char *ca_file;	     /* PEM roots that replace the system's */
	const char *certificate;     /* PEM client certificate */
	const char *key;	     /* its private key; unset: in `certificate` */
	bool is_insecure;	     /* do not verify the server's certificate */
	int64_t connect_timeout_ms;  /* includes the proxy and TLS; 0: none */
};

struct channel_failure {
	enum net_failure code;
	const char *reason; /* a constant; NULL: nothing failed */
};

/* An event may close its channel. */
struct channel_events {
	/* Runs once. After a failure, only channel_error() and channel_close() may be called. */
	void (*opened)(void *owner, const struct channel_failure *failure);
	/* A watched direction may be able to make progress. */
	void (*ready)(void *owner, bool is_readable);
};

/* Results of reading and writing, besides a positive number of bytes. */
enum {
	CHANNEL_AGAIN = 0,
	CHANNEL_END = -1,    /* the peer closed the connection in an orderly way */
	CHANNEL_CUT = -2,    /* a TLS connection ended without the closure alert */
	CHANNEL_BROKEN = -3, /* after a failed write, earlier input can still be read */
};

/* 0, FAIL_MEMORY, or FAIL_IO for a malformed URL. Settings are copied. */
[[nodiscard]] int dialer_new(struct loop *loop, const struct dialer_settings *settings,
			     struct dialer **out);
/* Its channels must be closed. Safe on NULL. */
void dialer_free(struct dialer *dialer);
/* The host, and the port unless it is the scheme's default. */
struct str dialer_authority(const struct dialer *dialer);

/* Sets files aside for the next channel_open(), given the pool's counts. False: try again later. */
[[nodiscard]] bool dialer_reserve(struct dialer *dialer, size_t connection_count,
				  size_t opening_count);

/*
 * Start connecting. NULL: out of memory. Unless `addresses` is NULL or empty, it replaces DNS and
 * the proxy (see net/addresses.h). The certificate must still name the URL's host.
 */
struct channel *channel_open(struct dialer *dialer, const char *addresses,
			     const struct channel_events *events, void *owner);
/* Close and free it, at any stage. */
void channel_close(struct channel *channel);

/* Ask for `ready` events for as long as a direction can make progress. */
void channel_watch(struct channel *channel, bool wants_read, bool wants_write);
[[nodiscard]] ssize_t channel_read(struct channel *channel, char *out, size_t max);
/*
 * Write a prefix of `first` followed by `second`, which are not both empty. After CHANNEL_AGAIN,
 * the next write must offer the same bytes at the same address.
 */
[[nodiscard]] ssize_t channel_write(struct channel *channel, struct str first, struct str second);

/* Tell the peer that nothing more will be written. Reading goes on. */
void channel_end_output(struct channel *channel);

/* Whether the connection is open and has no input. It may consume input to find out. */
bool channel_is_quiet(struct channel *channel);
/* A counter that grows whenever a byte may have reached the network. */
uint64_t channel_progress(const struct channel *channel);
/*
 * Whether the server has ever asked for a client certificate while there was none. It does not ask
 * again when a session is resumed.
 */
bool dialer_lacks_certificate(const struct dialer *dialer);

/* After a failure to open: whether the server's certificate failed verification. */
bool channel_is_unverified(const struct channel *channel);
/* Whether the server aborted the TLS handshake, and so cannot have decrypted anything. */
bool channel_is_certificate_rejected(const struct channel *channel);
/* The cause of the last failure in the library's or system's words, or "". */
const char *channel_error(const struct channel *channel);

#endif

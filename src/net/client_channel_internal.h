/*
 * What the parts of a channel share.
 *
 *   client_channel.c  dialers, a channel's life, and its socket
 *   client_connect.c  connecting with libcurl
 *   client_tls.c      TLS on top of the socket
 */
#ifndef NET_CLIENT_CHANNEL_INTERNAL_H
#define NET_CLIENT_CHANNEL_INTERNAL_H

#include "base/arena.h"
#include "net/client_channel.h"

#include <curl/curl.h>
#include <openssl/types.h>

struct connector;

/* Placeholders from files_reserve(): the first for the channel's socket, the second for libcurl's.
 */
struct reserved_files {
	int fds[2];
	int count;
};

/* Closes placeholders until at most `count` are left. */
void reserved_files_release(struct reserved_files *files, int count);

struct dialer {
	struct loop *loop;
	struct arena mem;		 /* its strings */
	struct dialer_settings settings; /* `url` is always http://host:port */
	const char *host;		 /* as a certificate names it */
	struct str authority;
	uint16_t port;
	bool is_tls;
	struct connector *connector; /* NULL until it is needed */
	struct reserved_files files; /* for the next channel */

	/* client_tls.c */
	SSL_CTX *context;
	int64_t context_made_ms;
	struct ssl_session_st *session; /* the newest one, or NULL */
	struct bio_method_st *socket_method;
	bool lacks_certificate;
};

struct channel {
	struct dialer *dialer;
	const struct channel_events *events;
	void *owner;
	bool is_open;
	struct reserved_files files;
	char error[CURL_ERROR_SIZE];

	/* client_connect.c */
	CURL *easy; /* while connecting; with an HTTPS proxy it stays and carries the bytes */
	struct connector *own_connector; /* with an HTTPS proxy */
	struct curl_slist *addresses;	 /* or NULL */

	/* client_channel.c */
	int socket; /* -1: not connected yet */
	uv_poll_t poll;
	int polled;		 /* libuv's events */
	struct loop_timer timer; /* the connect timeout; later a `wake` in the next turn */
	struct loop_task wake;	 /* reports input that a library has buffered */
	unsigned wakes;
	bool may_have_input; /* in a library's buffer, where polling does not see it */
	uint64_t progress;

	/* client_tls.c */
	SSL *ssl;
	bool read_needs_write, write_needs_read, is_record_pending;
	bool has_input_ended, has_write_failed, has_tls_failed;
	bool is_certificate_rejected;
};

/* Start connecting; channel_connected() or channel_fail() follows. False: out of memory. */
[[nodiscard]] bool connect_start(struct channel *channel, const char *addresses);
/* Free what libcurl holds for the channel. */
void connect_end(struct channel *channel);
/* Safe on NULL. */
void connector_free(struct connector *connector);

/* libcurl has connected `socket`, and still owns it. */
void channel_connected(struct channel *channel, int socket);
/* Report that the channel could not be opened. */
void channel_fail(struct channel *channel, struct channel_failure failure);
void channel_set_error(struct channel *channel, const char *what, const char *cause);
/* Read and write below TLS. */
[[nodiscard]] ssize_t channel_read_socket(struct channel *channel, char *out, size_t max);
[[nodiscard]] ssize_t channel_write_socket(struct channel *channel, struct str first,
					   struct str second);

/* Both return why they failed. The handshake sets `is_open` when it is complete. */
struct channel_failure client_tls_start(struct channel *channel);
struct channel_failure client_tls_handshake(struct channel *channel);
[[nodiscard]] ssize_t client_tls_read(struct channel *channel, char *out, size_t max);
[[nodiscard]] ssize_t client_tls_write(struct channel *channel, struct str first,
				       struct str second);
bool client_tls_has_input(const struct channel *channel);
void client_tls_end_output(struct channel *channel);
void client_tls_close(struct channel *channel);
void client_tls_free_cache(struct dialer *dialer);

/* A callback for uv_close() that frees `handle->data`. */
void free_handle_owner(uv_handle_t *handle);

#endif

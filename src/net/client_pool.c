/*
 * What we know about the connections in libcurl's pool.
 *
 * A request written to a connection that the upstream has closed has an unknown outcome. libcurl's
 * own check misses such connections: 7.88 takes a pending TLS close_notify for a sign of life,
 * newer versions skip the check for a second after the last use, and its idle limit counts whole
 * seconds. So we check the socket ourselves, immediately before the first byte is written.
 *
 * A close that crosses the request on the wire remains unknown: it looks the same as an upstream
 * that read the request and died. The idle timeout keeps that case rare.
 */
#include "net/client_internal.h"

#include <openssl/ssl.h>
#include <poll.h>

enum { NS_PER_MS = 1000000 };

void pool_add(struct client *client, struct pool_connection *connection, int socket,
	      const struct sockaddr *peer)
{
	connection->socket = socket;
	uv_ip_name(peer, connection->peer, sizeof(connection->peer));
	list_append(&client->connections, &connection->link);
}

void pool_remove(struct pool_connection *connection)
{
	if (connection->transfer)
		pool_detach(connection->transfer);
	list_remove(&connection->link);
}

void pool_detach(struct call_transfer *transfer)
{
	if (transfer->connection)
		transfer->connection->transfer = NULL;
	transfer->connection = NULL;
}

static int local_port_of(int socket)
{
	union {
		struct sockaddr any;
		struct sockaddr_in v4;
		struct sockaddr_in6 v6;
	} address = {.v6 = {0}};
	socklen_t size = sizeof(address);

	if (getsockname(socket, &address.any, &size) != 0)
		return 0;
	return ntohs(address.any.sa_family == AF_INET6 ? address.v6.sin6_port
						       : address.v4.sin_port);
}

/* During a transfer libcurl reports the addresses of its connection, but not the socket. */
static struct pool_connection *find(struct client *client, const char *peer, int local_port)
{
	struct list *link, *after;

	list_for_each (link, after, &client->connections) {
		struct pool_connection *connection = list_entry(link, struct pool_connection, link);

		if (!connection->local_port)
			connection->local_port = local_port_of(connection->socket);
		if (connection->local_port == local_port && strcmp(connection->peer, peer) == 0)
			return connection;
	}
	return NULL;
}

/* An idle HTTP/1.1 connection has nothing to read: any input is a close, an alert or a 408. */
bool pool_is_stale(const struct client *client, const struct pool_connection *connection)
{
	struct pollfd input = {.fd = connection->socket, .events = POLLIN};
	uint64_t idle_ms = uv_hrtime() / NS_PER_MS - connection->last_used_ms;

	return idle_ms >= (uint64_t)client->settings.idle_timeout_ms || poll(&input, 1, 0) != 0;
}

static bool is_certificate_alert(int description)
{
	switch (description) {
	case SSL_AD_HANDSHAKE_FAILURE:
	case SSL_AD_BAD_CERTIFICATE:
	case SSL_AD_UNSUPPORTED_CERTIFICATE:
	case SSL_AD_CERTIFICATE_REVOKED:
	case SSL_AD_CERTIFICATE_EXPIRED:
	case SSL_AD_CERTIFICATE_UNKNOWN:
	case SSL_AD_UNKNOWN_CA:
	case SSL_AD_DECRYPT_ERROR:
	case SSL_AD_CERTIFICATE_REQUIRED:
		return true;
	default:
		return false;
	}
}

/*
 * In TLS 1.3 the client sends its request before the server has checked the client certificate. If
 * the server's very next record is a certificate alert, it aborted the handshake and never
 * decrypted the request. After any other record an alert proves nothing.
 */
static void on_tls_message(int is_outgoing, int version, int type, const void *message, size_t len,
			   SSL *ssl, void *owner)
{
	const struct pool_connection *connection = owner;
	const unsigned char *bytes = message;

	if (is_outgoing || type == SSL3_RT_HEADER ||
	    (type == SSL3_RT_INNER_CONTENT_TYPE && bytes[0] == SSL3_RT_ALERT))
		return;
	if (type == SSL3_RT_ALERT && len == 2 && connection->transfer)
		connection->transfer->is_certificate_rejected = is_certificate_alert(bytes[1]);
	SSL_set_msg_callback(ssl, NULL);
	BIO_set_callback_ex(SSL_get_wbio(ssl), NULL);
}

/*
 * If the server resets the connection after its alert, the send fails first and libcurl gives up
 * with the alert unread. Report the first failure as "try again", so that libcurl reads next.
 */
static long on_tls_io(BIO *bio, int operation, const char *bytes, size_t len, int unused_int,
		      long unused_long, int result, size_t *processed)
{
	if (operation != (BIO_CB_WRITE | BIO_CB_RETURN) || result > 0 || BIO_should_retry(bio))
		return result;
	BIO_set_callback_ex(bio, NULL);
	BIO_set_retry_write(bio);
	return -1;
}

static void watch_handshake(CURL *easy, struct pool_connection *connection)
{
	struct curl_tlssessioninfo *tls = NULL;

	if (curl_easy_getinfo(easy, CURLINFO_TLS_SSL_PTR, &tls) != CURLE_OK || !tls ||
	    tls->backend != CURLSSLBACKEND_OPENSSL || !tls->internals ||
	    SSL_version(tls->internals) != TLS1_3_VERSION)
		return;
	SSL_set_msg_callback(tls->internals, on_tls_message);
	SSL_set_msg_callback_arg(tls->internals, connection);
	BIO_set_callback_ex(SSL_get_wbio(tls->internals), on_tls_io);
	/* Some versions of libcurl read a late alert on closing, so close unless a response
	 * arrives. */
	curl_easy_setopt(easy, CURLOPT_FORBID_REUSE, 1L);
}

bool pool_attach(struct call *call, const char *peer, int local_port)
{
	struct call_transfer *transfer = call->transfer;
	struct pool_connection *connection = find(call->client, peer, local_port);

	if (!connection) /* it cannot be checked, so it must be new */
		return transfer->has_reconnected;
	if (!connection->last_used_ms)
		watch_handshake(transfer->easy, connection);
	else if (pool_is_stale(call->client, connection))
		return false;
	if (connection->transfer) /* finished, but not reaped yet */
		pool_detach(connection->transfer);
	connection->transfer = transfer;
	transfer->connection = connection;
	pool_touch(call);
	return true;
}

void pool_touch(const struct call *call)
{
	if (call->transfer->connection)
		call->transfer->connection->last_used_ms = uv_now(&call->client->loop->uv);
}

/*
 * The client side of TLS, on a channel's socket.
 *
 * The rules are libcurl's, so that the gateway and `counterfoil call` accept the same servers: TLS
 * 1.2 or later, the system's roots unless ca_file replaces them, any configured certificate as
 * a trust anchor, and the common name only when there is no alternative name.
 *
 * Parsing the system's roots blocks the loop for tens of milliseconds, so they are kept for a
 * minute. The client certificate can be rotated in place: it is read for each connection, and a
 * session that was made with the old one is dropped with the roots.
 */
#include "net/client_channel_internal.h"

#include "base/ca_roots.h"

#include <arpa/inet.h>
#include <openssl/err.h>
#include <openssl/ssl.h>
#include <openssl/x509v3.h>

enum { CONTEXT_LIFETIME_MS = 60 * 1000, HOST_NAME_BYTES = 256 };

static const struct channel_failure why_handshake_failed = {
	NET_TLS, "the TLS handshake with the upstream failed"};

/* The socket as a BIO. */

static int socket_read(BIO *bio, char *out, int max)
{
	struct channel *channel = BIO_get_data(bio);
	ssize_t len = channel_read_socket(channel, out, (size_t)max);

	BIO_clear_retry_flags(bio);
	if (len == CHANNEL_AGAIN)
		BIO_set_retry_read(bio);
	channel->has_input_ended |= len == CHANNEL_END;
	return len > 0 ? (int)len : -1;
}

/* OpenSSL is not told of a failure, so that it can still read the alert or response before it. */
static int socket_write(BIO *bio, const char *bytes, int size)
{
	struct channel *channel = BIO_get_data(bio);
	ssize_t len = channel_write_socket(channel, str_of(bytes, (size_t)size), STR(""));

	BIO_clear_retry_flags(bio);
	if (len > 0)
		return (int)len;
	channel->has_write_failed |= len == CHANNEL_BROKEN;
	BIO_set_retry_write(bio);
	return -1;
}

static long socket_control(BIO *bio, int command, long number, void *pointer)
{
	return command == BIO_CTRL_FLUSH;
}

static BIO *socket_new(struct channel *channel)
{
	BIO_METHOD **method = &channel->dialer->socket_method;
	BIO *bio;

	if (!*method)
		*method = BIO_meth_new(BIO_TYPE_SOURCE_SINK, "channel");
	if (!*method || !BIO_meth_set_read(*method, socket_read) ||
	    !BIO_meth_set_write(*method, socket_write) ||
	    !BIO_meth_set_ctrl(*method, socket_control))
		return NULL;
	bio = BIO_new(*method);
	if (bio) {
		BIO_set_data(bio, channel);
		BIO_set_init(bio, 1);
	}
	return bio;
}

/* Verification. */

static bool is_address(const char *host)
{
	struct in6_addr address;

	return inet_pton(AF_INET, host, &address) == 1 || inet_pton(AF_INET6, host, &address) == 1;
}

static bool has_alternative_names(X509 *certificate)
{
	GENERAL_NAMES *names = X509_get_ext_d2i(certificate, NID_subject_alt_name, NULL, NULL);
	bool has_any = false;

	for (int i = 0; i < sk_GENERAL_NAME_num(names); i++) {
		int type = sk_GENERAL_NAME_value(names, i)->type;

		has_any |= type == GEN_DNS || type == GEN_IPADD;
	}
	GENERAL_NAMES_free(names);
	return has_any;
}

/*
 * A wildcard stands for the whole first label, above at least two others. It is looked for
 * literally, because OpenSSL's own matching rejects a label with an underscore.
 */
static bool names_host(X509 *certificate, const char *host)
{
	bool has_names = has_alternative_names(certificate);
	unsigned flags = X509_CHECK_FLAG_NO_WILDCARDS |
			 (has_names ? X509_CHECK_FLAG_NEVER_CHECK_SUBJECT : 0);
	const char *domain = strchr(host, '.');
	char wildcard[HOST_NAME_BYTES];

	if (is_address(host) && has_names)
		return X509_check_ip_asc(certificate, host, 0) == 1;
	if (X509_check_host(certificate, host, 0, flags, NULL) == 1)
		return true;
	return !is_address(host) && domain && strchr(domain + 1, '.') &&
	       snprintf(wildcard, sizeof(wildcard), "*%s", domain) < (int)sizeof(wildcard) &&
	       X509_check_host(certificate, wildcard, 0, flags, NULL) == 1;
}

static int verify_server(X509_STORE_CTX *chain, void *host)
{
	if (X509_verify_cert(chain) != 1)
		return 0;
	if (names_host(X509_STORE_CTX_get0_cert(chain), host))
		return 1;
	X509_STORE_CTX_set_error(chain, X509_V_ERR_HOSTNAME_MISMATCH);
	return 0;
}

static bool load_system_roots(SSL_CTX *context)
{
	struct ca_roots roots = ca_roots_find();

	return (roots.file || roots.directory) &&
	       (!roots.file || SSL_CTX_load_verify_file(context, roots.file)) &&
	       (!roots.directory || SSL_CTX_load_verify_dir(context, roots.directory));
}

static bool require_verification(SSL_CTX *context, struct dialer *dialer)
{
	const char *ca_file = dialer->settings.ca_file;

	SSL_CTX_set_verify(context, SSL_VERIFY_PEER, NULL);
	SSL_CTX_set_cert_verify_callback(context, verify_server, (void *)dialer->host);
	X509_STORE_set_flags(SSL_CTX_get_cert_store(context), X509_V_FLAG_PARTIAL_CHAIN);
	return ca_file ? SSL_CTX_load_verify_file(context, ca_file) : load_system_roots(context);
}

/* The context and its session. */

/* A session of an earlier context was verified against roots that may be gone. */
static int keep_session(SSL *ssl, SSL_SESSION *session)
{
	struct dialer *dialer = ((struct channel *)SSL_get_app_data(ssl))->dialer;

	if (SSL_get_SSL_CTX(ssl) == dialer->context) {
		SSL_SESSION_free(dialer->session);
		dialer->session = SSL_SESSION_dup(session);
	}
	return 0;
}

/* Each connection has its own copy, because OpenSSL invalidates a session once it is used. */
static bool offer_session(SSL *ssl, const SSL_SESSION *session)
{
	SSL_SESSION *copy = session ? SSL_SESSION_dup(session) : NULL;
	bool is_set = !copy || SSL_set_session(ssl, copy);

	SSL_SESSION_free(copy);
	return is_set;
}

static int refuse_passphrase(char *out, int size, int is_for_writing, void *owner)
{
	return -1;
}

/* OpenSSL calls it only if no certificate is set. */
static int note_certificate_request(SSL *ssl, X509 **certificate, EVP_PKEY **key)
{
	((struct channel *)SSL_get_app_data(ssl))->dialer->lacks_certificate = true;
	return 0;
}

bool dialer_lacks_certificate(const struct dialer *dialer)
{
	return dialer->lacks_certificate;
}

static SSL_CTX *context_new(struct dialer *dialer)
{
	static const unsigned char protocols[] = "\x08http/1.1";
	SSL_CTX *context = SSL_CTX_new(TLS_client_method());

	if (!context)
		return NULL;
	SSL_CTX_set_options(context, SSL_OP_ALL | SSL_OP_NO_TICKET | SSL_OP_NO_COMPRESSION);
	/* openssl.cnf must not hide a missing closure alert. */
	SSL_CTX_clear_options(context,
			      SSL_OP_DONT_INSERT_EMPTY_FRAGMENTS | SSL_OP_IGNORE_UNEXPECTED_EOF);
	SSL_CTX_set_mode(context, SSL_MODE_ACCEPT_MOVING_WRITE_BUFFER | SSL_MODE_RELEASE_BUFFERS);
	SSL_CTX_set_read_ahead(context, 1);
	SSL_CTX_set_post_handshake_auth(context, 1);
	SSL_CTX_set_client_cert_cb(context, note_certificate_request);
	SSL_CTX_set_default_passwd_cb(context, refuse_passphrase);
	SSL_CTX_set_session_cache_mode(context, SSL_SESS_CACHE_CLIENT | SSL_SESS_CACHE_NO_INTERNAL);
	SSL_CTX_sess_set_new_cb(context, keep_session);
	if (SSL_CTX_set_min_proto_version(context, TLS1_2_VERSION) &&
	    SSL_CTX_set_alpn_protos(context, protocols, sizeof(protocols) - 1) == 0 &&
	    (dialer->settings.is_insecure || require_verification(context, dialer)))
		return context;
	SSL_CTX_free(context);
	return NULL;
}

static void drop_context(struct dialer *dialer)
{
	SSL_SESSION_free(dialer->session);
	SSL_CTX_free(dialer->context);
	dialer->session = NULL;
	dialer->context = NULL;
}

static bool refresh_context(struct dialer *dialer)
{
	if (dialer->context && dialer->loop->now_ms - dialer->context_made_ms < CONTEXT_LIFETIME_MS)
		return true;
	drop_context(dialer);
	dialer->context = context_new(dialer);
	dialer->context_made_ms = dialer->loop->now_ms;
	return dialer->context != NULL;
}

void client_tls_free_cache(struct dialer *dialer)
{
	drop_context(dialer);
	BIO_meth_free(dialer->socket_method);
}

/* The handshake. */

/* Without an error of OpenSSL's own, the socket's error stays. */
static void note_error(struct channel *channel, const char *what)
{
	unsigned long error = ERR_peek_error();
	const char *cause = ERR_SYSTEM_ERROR(error)
				    ? uv_strerror(uv_translate_sys_error(ERR_GET_REASON(error)))
				    : ERR_reason_error_string(error);

	if (error && cause)
		channel_set_error(channel, what, cause);
	else if (!channel->error[0])
		channel_set_error(channel, what, "the connection closed without a closure alert");
	ERR_clear_error();
	channel->has_tls_failed = true;
}

static bool load_certificate(SSL *ssl, const struct dialer_settings *settings)
{
	const char *key = settings->key ? settings->key : settings->certificate;

	return SSL_use_certificate_chain_file(ssl, settings->certificate) == 1 &&
	       SSL_use_PrivateKey_file(ssl, key, SSL_FILETYPE_PEM) == 1 &&
	       SSL_check_private_key(ssl) == 1;
}

static const char *why_no_context(struct channel *channel)
{
	struct ca_roots roots = ca_roots_find();

	if (!channel->dialer->settings.ca_file && !roots.file && !roots.directory) {
		channel_set_error(channel, "CA certificates", "none found");
		return CA_ROOTS_MISSING ", or set the upstream's ca_file";
	}
	note_error(channel, "CA certificates");
	return "could not load the CA certificates (see ca_file)";
}

struct channel_failure client_tls_start(struct channel *channel)
{
	struct dialer *dialer = channel->dialer;
	BIO *socket;

	ERR_clear_error();
	if (!refresh_context(dialer))
		return (struct channel_failure){NET_UNVERIFIED, why_no_context(channel)};
	channel->ssl = SSL_new(dialer->context);
	socket = channel->ssl ? socket_new(channel) : NULL;
	if (!socket)
		return (struct channel_failure){NET_OTHER, "out of memory"};
	SSL_set_bio(channel->ssl, socket, socket);
	if (dialer->settings.certificate && !load_certificate(channel->ssl, &dialer->settings)) {
		note_error(channel, "client certificate");
		return (struct channel_failure){NET_TLS,
						"could not load client_certificate or client_key"};
	}
	if (!SSL_set_app_data(channel->ssl, channel) ||
	    (!is_address(dialer->host) && !SSL_set_tlsext_host_name(channel->ssl, dialer->host)) ||
	    !offer_session(channel->ssl, dialer->session)) {
		note_error(channel, "TLS handshake");
		return why_handshake_failed;
	}
	return (struct channel_failure){0};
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
static void on_first_record(int is_outgoing, int version, int type, const void *message, size_t len,
			    SSL *ssl, void *unused)
{
	struct channel *channel = SSL_get_app_data(ssl);
	const unsigned char *bytes = message;

	if (is_outgoing || type == SSL3_RT_HEADER ||
	    (type == SSL3_RT_INNER_CONTENT_TYPE && bytes[0] == SSL3_RT_ALERT))
		return;
	if (type == SSL3_RT_ALERT && len == 2)
		channel->is_certificate_rejected = is_certificate_alert(bytes[1]);
	SSL_set_msg_callback(ssl, NULL);
}

static bool must_wait(const struct channel *channel, int error)
{
	return error == SSL_ERROR_WANT_READ ||
	       (error == SSL_ERROR_WANT_WRITE && !channel->has_write_failed);
}

bool channel_is_unverified(const struct channel *channel)
{
	return channel->ssl && !channel->dialer->settings.is_insecure &&
	       SSL_get_verify_result(channel->ssl) != X509_V_OK;
}

struct channel_failure client_tls_handshake(struct channel *channel)
{
	SSL *ssl = channel->ssl;
	int error;

	ERR_clear_error();
	error = SSL_get_error(ssl, SSL_connect(ssl));
	channel->read_needs_write = error == SSL_ERROR_WANT_WRITE;
	if (error == SSL_ERROR_NONE) {
		if (SSL_version(ssl) == TLS1_3_VERSION)
			SSL_set_msg_callback(ssl, on_first_record);
		channel->may_have_input |= client_tls_has_input(channel);
		channel->is_open = true;
		return (struct channel_failure){0};
	}
	if (must_wait(channel, error))
		return (struct channel_failure){0};
	note_error(channel, "TLS handshake");
	if (!channel_is_unverified(channel))
		return why_handshake_failed;
	channel_set_error(channel, "SSL certificate problem",
			  X509_verify_cert_error_string(SSL_get_verify_result(ssl)));
	return (struct channel_failure){
		NET_UNVERIFIED,
		"the upstream's certificate failed verification (for a private CA, set ca_file)"};
}

/* Records. */

/* Other code on this thread may have left errors behind, which SSL_get_error() would report. */
static void clear_errors(void)
{
	if (ERR_peek_error())
		ERR_clear_error();
}

ssize_t client_tls_read(struct channel *channel, char *out, size_t max)
{
	size_t len;
	int error;

	clear_errors();
	error = SSL_get_error(channel->ssl, SSL_read_ex(channel->ssl, out, max, &len));
	channel->read_needs_write = error == SSL_ERROR_WANT_WRITE;
	if (error == SSL_ERROR_NONE)
		return (ssize_t)len;
	if (must_wait(channel, error))
		return CHANNEL_AGAIN;
	if (error == SSL_ERROR_ZERO_RETURN)
		return CHANNEL_END;
	note_error(channel, "TLS");
	return channel->has_input_ended ? CHANNEL_CUT : CHANNEL_BROKEN;
}

/* Writes one record. A head and a short body share it, which saves a system call and a packet. */
ssize_t client_tls_write(struct channel *channel, struct str first, struct str second)
{
	char joined[SSL3_RT_MAX_PLAIN_LENGTH];
	struct str record = first.len ? first : second;
	size_t len;
	int error;

	if (first.len && second.len && first.len + second.len <= sizeof(joined)) {
		memcpy(joined, first.at, first.len);
		memcpy(joined + first.len, second.at, second.len);
		record = str_of(joined, first.len + second.len);
	}
	record.len = record.len < sizeof(joined) ? record.len : sizeof(joined);
	clear_errors();
	error = SSL_get_error(channel->ssl,
			      SSL_write_ex(channel->ssl, record.at, record.len, &len));
	if (record.at == joined) /* the head holds credentials */
		explicit_bzero(joined, first.len);
	channel->write_needs_read = error == SSL_ERROR_WANT_READ;
	channel->is_record_pending = error != SSL_ERROR_NONE;
	if (error == SSL_ERROR_NONE)
		return (ssize_t)len;
	if (must_wait(channel, error))
		return CHANNEL_AGAIN;
	note_error(channel, "TLS");
	return CHANNEL_BROKEN;
}

bool client_tls_has_input(const struct channel *channel)
{
	return channel->ssl && SSL_has_pending(channel->ssl);
}

void client_tls_end_output(struct channel *channel)
{
	SSL_shutdown(channel->ssl);
	ERR_clear_error();
}

/* With a record half written, sending the alert could complete a request that was cancelled. */
void client_tls_close(struct channel *channel)
{
	if (channel->is_open && !channel->has_tls_failed && !channel->is_record_pending)
		SSL_shutdown(channel->ssl);
	SSL_free(channel->ssl);
	ERR_clear_error();
}

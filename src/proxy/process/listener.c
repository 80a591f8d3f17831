/*
 * Accepts the command's connections, checks the secret, and decides by host: the gateway gets the
 * socket of an intercepted one, and any other is relayed here. So model traffic neither loads the
 * gateway nor breaks when it restarts.
 *
 * Java cannot send the secret, so the run's own processes need none.
 *
 * A request head is only peeked at, which leaves the socket complete for the gateway.
 */
#include "proxy/process/listener.h"

#include "proxy/process/greeting.h"
#include "proxy/process/java.h"
#include "proxy/process/procfs.h"
#include "proxy/process/relay.h"
#include "proxy/process/tcp_table.h"
#include "proxy/process/tls_records.h"
#include "proxy/process/tunnel.h"

#include <errno.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <sodium.h>
#include <stdlib.h>
#include <sys/resource.h>
#include <unistd.h>

#define USER "counterfoil"

enum {
	CONNECTIONS_MAX = 1024,
	STACK_SIZE = 1024 * 1024,
	HEAD_MS = 10000,
	FIRST_BYTE_MS = 60000, /* after CONNECT; clients open tunnels ahead of use */
	GREETING_POLL_MS = 100,
	LINGER_MS = 1000,
	SETTLE_MS = 500,
	GATEWAY_SETTLE_MS = 2000,
	PAUSE_US = 1000,
};

struct client {
	struct proxy_listener *listener;
	int fd;
	bool has_secret;
	struct proxy_request request;
	char head[PROXY_HEAD_MAX];
};

static int64_t now_ms(void)
{
	return env_monotonic_ms(&env_machine);
}

/* Closing with unread input would reset the connection and could discard the response. */
static void hang_up(struct client *client)
{
	int64_t until_ms = now_ms() + LINGER_MS;

	shutdown(client->fd, SHUT_WR);
	while (now_ms() < until_ms && attach_await(client->fd, LINGER_MS) &&
	       recv(client->fd, client->head, sizeof(client->head), MSG_DONTWAIT) > 0)
		continue;
}

static void refuse(struct client *client, int status, const char *detail)
{
	if (!client->request.is_silent)
		dprintf(client->fd,
			"HTTP/1.1 %d %s\r\n%sContent-Type: text/plain\r\nContent-Length: %zu\r\n"
			"Connection: close\r\n\r\ncounterfoil run: %s\n",
			status, http_reason(status),
			status == 407 ? "Proxy-Authenticate: Basic realm=\"counterfoil run\"\r\n"
				      : "",
			strlen("counterfoil run: \n") + strlen(detail), detail);
	hang_up(client);
}

/* A client may be starved of CPU, so it has until `until_ms` only if others need its place. */
static bool await_bytes(struct client *client, int64_t until_ms)
{
	while (now_ms() < until_ms || client->listener->connections < CONNECTIONS_MAX) {
		if (attach_await(client->fd, LINGER_MS))
			return true;
	}
	if (!atomic_exchange(&client->listener->has_reported_silence, true))
		client->listener->report("closing connections that are slow to send a request, "
					 "because all %d are in use; open fewer at once",
					 CONNECTIONS_MAX);
	return false;
}

/* Waits for more than `seen` unread bytes and copies them. Returns how many there are. */
static size_t peek(struct client *client, size_t seen, int64_t until_ms)
{
	int wanted = (int)seen + 1, one = 1;
	ssize_t len = 0;

	setsockopt(client->fd, SOL_SOCKET, SO_RCVLOWAT, &wanted, sizeof(wanted));
	while (await_bytes(client, until_ms)) {
		len = recv(client->fd, client->head, sizeof(client->head), MSG_PEEK | MSG_DONTWAIT);
		/* gVisor ignores SO_RCVLOWAT, so the same bytes need not mean the client's end. */
		if (len <= 0 || (size_t)len > seen || now_ms() >= until_ms ||
		    poll(&(struct pollfd){.fd = client->fd, .events = POLLRDHUP}, 1, 0) > 0)
			break;
		usleep(10 * PAUSE_US);
	}
	setsockopt(client->fd, SOL_SOCKET, SO_RCVLOWAT, &one, sizeof(one));
	return len > 0 ? (size_t)len : 0;
}

static bool read_request(struct client *client)
{
	struct http_refusal refusal = {400, "The request is incomplete."};
	int64_t until_ms = now_ms() + HEAD_MS;
	size_t seen = 0, len;
	int r = HTTP_MORE;

	while (r == HTTP_MORE && (len = peek(client, seen, until_ms)) > seen) {
		seen = len;
		r = proxy_request_read(str_of(client->head, len), &client->request, &refusal);
	}
	if (r != 0 && seen)
		refuse(client, refusal.status, refusal.detail);
	return r == 0;
}

static bool has_secret(struct client *client)
{
	struct str value = client->request.authorization;
	struct str given = str_trim(str_from_index(value, strlen("Basic ")));
	const char *wanted = client->listener->credentials;

	return str_starts_with_nocase(value, STR("Basic ")) && given.len == strlen(wanted) &&
	       sodium_memcmp(given.at, wanted, strlen(wanted)) == 0;
}

/* Takes the head from the socket. After CONNECT, what follows belongs to the tunnel. */
static bool take_head(struct client *client)
{
	const struct str established = STR("HTTP/1.1 200 Connection established\r\n\r\n");
	size_t len = client->request.head_len;

	return recv(client->fd, client->head, len, 0) == (ssize_t)len &&
	       (!client->request.is_connect || client->request.is_silent ||
		send(client->fd, established.at, established.len, MSG_NOSIGNAL) > 0);
}

/* With a reason to go `direct`, the host is a named one, and the head has been taken. */
static void relay(struct client *client, enum report_kind direct)
{
	const struct link *link = client->listener->link;
	char detail[HOST_TEXT_SIZE + 256];
	const struct egress *egress = &link->shared->egress;
	struct egress javas;
	struct tunnel tunnel;
	const char *why;
	const struct relay_notice notice = {&link->shared->report, direct};
	bool is_named = direct != REPORT_NONE;

	if (!is_named)
		contacts_add(&client->listener->contacts, &client->request.host);
	if (!client->has_secret)
		egress = java_egress(egress, &client->request.host, &javas);
	why = tunnel_open(&tunnel, &client->request, egress, link->roots_path);
	/* A client would take a response to a plain request for the host's own. */
	if (why && (is_named || !client->request.is_connect)) {
		hang_up(client);
	} else if (why) {
		snprintf(detail, sizeof(detail), "Cannot connect to %s: %s.",
			 FORMAT_HOST(&client->request.host, 0), why);
		refuse(client, 502, detail);
	} else if (is_named || take_head(client)) {
		relay_run(client->fd, tunnel.server, &client->request,
			  tunnel.is_to_proxy ? tunnel.proxy_lines.at : NULL, &notice);
	}
	tunnel_close(&tunnel);
}

/* True: the client waits for its server to speak first, and has been refused. */
static bool refuse_other_protocol(struct client *client, int64_t until_ms)
{
	struct proxy_listener *listener = client->listener;
	const struct host *host = &client->request.host;
	bool is_refused = false;
	int check;

	if (attach_await(client->fd, GREETING_AFTER_MS))
		return false;
	check = greeting_check(host, &listener->link->shared->egress, &listener->greeting_checks);
	if (check < 0)
		return false;
	while (!is_refused && now_ms() < until_ms && !attach_await(client->fd, GREETING_POLL_MS))
		is_refused = greeting_refuse(check, client->fd, host);
	close(check);
	if (is_refused && !atomic_exchange(&listener->has_reported_greeting, true))
		listener->report(GREETING_REFUSAL, FORMAT_HOST(host, 0));
	return is_refused;
}

/* Waits for the tunnel's first bytes, and takes the one that a hook may send ahead of them. */
static bool peek_tunnel(struct client *client)
{
	int64_t until_ms = now_ms() + FIRST_BYTE_MS;
	unsigned char first;

	if (refuse_other_protocol(client, until_ms) || !peek(client, 0, until_ms))
		return false;
	first = (unsigned char)client->head[0];
	if (!first || first > PROXY_OWN_ALL)
		return true;
	client->request.own_tls = first;
	return recv(client->fd, &first, 1, 0) == 1 && peek(client, 0, until_ms);
}

/* Completes the handover. False: the connection is not for the gateway, and has ended. */
static bool begin_tunnel(struct client *client, struct run_handover *handover)
{
	struct proxy_listener *listener = client->listener;
	enum report_kind direct;

	memcpy(handover->addresses, client->request.addresses, sizeof(handover->addresses));
	handover->is_https = client->request.host.port != 80;
	if (client->request.checks_direct) {
		if (direct_permit(&listener->direct, handover))
			take_head(client);
		else
			refuse(client, 403, "This host may be reached only through the gateway.");
		return false;
	}
	if (client->request.checks_port &&
	    link_ask(listener->link, handover, RUN_ASK_PORT).connection == RUN_UNREACHABLE) {
		refuse(client, 502, "Cannot connect to the upstream.");
		return false;
	}
	if (!take_head(client) || !peek_tunnel(client))
		return false;
	handover->is_https = client->head[0] == TLS_HANDSHAKE;
	direct = direct_decide(&listener->direct, handover, client->request.own_tls);
	if (direct != REPORT_NONE && direct != REPORT_ADDRESS_REFUSED)
		relay(client, direct);
	/* The gateway would take a client that left during the check for one that rejects it. */
	return direct == REPORT_NONE &&
	       !(client->request.own_tls &&
		 poll(&(struct pollfd){.fd = client->fd, .events = POLLRDHUP}, 1, 0) > 0);
}

/* Without a gateway the request fails. It is never sent unprotected. */
static void intercept(struct client *client, const struct run_target *target)
{
	struct proxy_listener *listener = client->listener;
	struct run_handover handover = {.target = *target,
					.is_https = client->request.is_https,
					.is_tunnel = client->request.is_connect};
	struct attach_reply reply;
	bool is_done;

	listener->is_contacted[target - listener->link->shared->targets] = true;
	is_done = link_ensure(listener->link, &reply);
	handover.target.host.port = client->request.host.port;
	if (is_done && handover.is_tunnel && !begin_tunnel(client, &handover))
		return;
	contacts_add(&listener->intercepted, &client->request.host);
	is_done = is_done && link_hand_over(listener->link, &handover, client->fd, &reply);
	if (!atomic_exchange(&listener->has_reported, !is_done) && !is_done)
		listener->report("requests to intercepted hosts fail: %s", reply.text);
	if (!is_done)
		refuse(client, 503, reply.text);
}

static void fail_remote(struct client *client, const char *why)
{
	struct proxy_listener *listener = client->listener;

	listener->remote->failed_count++;
	if (!atomic_exchange(&listener->has_reported, true))
		listener->report("cannot reach %s through the gateway at %s: %s",
				 client->request.host.name, listener->remote->url, why);
	if (client->request.is_connect)
		refuse(client, 503, why);
	else
		hang_up(client); /* curl would exit 0 after a response */
}

/* Whatever address or TLS settings the client has, the connection never goes direct. */
static void relay_remote(struct client *client, const struct run_target *target)
{
	struct proxy_listener *listener = client->listener;
	struct run_shared *shared = listener->link->shared;
	const struct proxy_request *request = &client->request;
	struct remote *remote = listener->remote;
	bool is_intercepted = remote->is_intercepted[target - shared->targets];
	const struct relay_notice notice = {
		.is_to_gateway = true, .used_count = is_intercepted ? &remote->used_count : NULL};
	char why[REMOTE_WHY_SIZE] =
		"the run has ended; start the command under a new counterfoil run";
	char lines[REMOTE_LINES_SIZE];
	CURL *server;

	if (request->checks_direct) {
		run_report_add_direct(&shared->report, REPORT_ADDRESS_REFUSED, &request->host,
				      NULL);
		refuse(client, 403, "This host may be reached only through the gateway.");
		return;
	}
	server = listener->link->has_ended ? NULL : remote_open(remote, request, why);
	if (!server) {
		fail_remote(client, why);
		return;
	}
	listener->has_reported = false;
	if (take_head(client))
		relay_run(client->fd, server, request,
			  request->is_https ? remote_lines(remote, lines) : NULL, &notice);
	curl_easy_cleanup(server);
}

/* The gateway gets the host under its first name, so that one upstream has all its spellings. */
static const struct run_target *first_spelling(const struct run_shared *shared,
					       const struct run_target *target)
{
	const struct run_target *first = target->kind == TARGET_SYNONYM ? shared->targets : target;

	while (!host_is_same(&first->host, &target->host))
		first++;
	return first;
}

static void dispatch(struct client *client)
{
	const struct run_shared *shared = client->listener->link->shared;
	const struct run_target *target =
		run_target_find(shared->targets, shared->target_count, &client->request.host);

	if (!target && client->listener->remote)
		target = remote_find_wildcard(client->listener->remote, &client->request.host);
	client->has_secret = has_secret(client);
	if (!client->has_secret && !procfs_descendant_has_socket(tcp_table_find_peer(client->fd)))
		refuse(client, 407, "Send the credentials that are in this run's HTTPS_PROXY.");
	else if (target && client->listener->link->has_ended && !client->request.is_connect)
		hang_up(client); /* curl would exit 0 after a response */
	else if (target && client->listener->remote)
		relay_remote(client, target);
	else if (target)
		intercept(client, first_spelling(shared, target));
	else
		relay(client, REPORT_NONE);
}

static void *serve(void *argument)
{
	struct client *client = argument;

	if (read_request(client))
		dispatch(client);
	close(client->fd);
	atomic_fetch_sub(&client->listener->connections, 1);
	free(client);
	return NULL;
}

int proxy_start_thread(void *(*run)(void *), void *argument)
{
	pthread_attr_t attributes;
	pthread_t thread;
	int error = pthread_attr_init(&attributes);

	if (error)
		return error;
	pthread_attr_setstacksize(&attributes, STACK_SIZE);
	pthread_attr_setdetachstate(&attributes, PTHREAD_CREATE_DETACHED);
	error = pthread_create(&thread, &attributes, run, argument);
	pthread_attr_destroy(&attributes);
	return error;
}

/* False: there was none, or there is no capacity for it. */
static bool accept_one(struct proxy_listener *listener)
{
	struct client *client = malloc(sizeof(*client));
	int fd = client ? accept4(listener->fd, NULL, NULL, SOCK_CLOEXEC) : -1, one = 1;

	if (fd >= 0) {
		setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &one, sizeof(one));
		client->listener = listener;
		client->fd = fd;
		client->request.is_silent = false;
		if (proxy_start_thread(serve, client) == 0)
			return true;
		close(fd);
	}
	free(client);
	return false;
}

/* A connection counts before it leaves the backlog, so that settling cannot miss it. */
static void *accept_all(void *argument)
{
	struct proxy_listener *listener = argument;

	for (;;) {
		if (!attach_await(listener->fd, -1))
			continue;
		if (atomic_fetch_add(&listener->connections, 1) < CONNECTIONS_MAX &&
		    accept_one(listener))
			continue;
		atomic_fetch_sub(&listener->connections, 1);
		usleep(10 * PAUSE_US);
	}
	return NULL;
}

bool proxy_listener_open(struct proxy_listener *listener)
{
	struct sockaddr_in address = {.sin_family = AF_INET,
				      .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
	char pair[sizeof(USER ":") + 2 * (size_t)PROXY_SECRET_BYTES];
	uint8_t secret[PROXY_SECRET_BYTES];
	socklen_t size = sizeof(address);

	pthread_mutex_init(&listener->contacts.lock, NULL);
	pthread_mutex_init(&listener->intercepted.lock, NULL);
	direct_init(&listener->direct, listener->link);
	listener->fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
	if (listener->fd < 0 || bind(listener->fd, (struct sockaddr *)&address, size) != 0 ||
	    listen(listener->fd, SOMAXCONN) != 0 ||
	    getsockname(listener->fd, (struct sockaddr *)&address, &size) != 0)
		return false;
	listener->link->shared->port = ntohs(address.sin_port);
	env_random(&env_machine, secret, sizeof(secret));
	hex_write(secret, sizeof(secret), listener->secret);
	snprintf(pair, sizeof(pair), USER ":%s", listener->secret);
	snprintf(listener->url, sizeof(listener->url), "http://%s@127.0.0.1:%u", pair,
		 (unsigned)ntohs(address.sin_port));
	sodium_bin2base64(listener->credentials, sizeof(listener->credentials),
			  (const unsigned char *)pair, strlen(pair),
			  sodium_base64_VARIANT_ORIGINAL);
	return true;
}

int proxy_listener_start(struct proxy_listener *listener)
{
	struct rlimit files;
	int error;

	if (getrlimit(RLIMIT_NOFILE, &files) == 0) {
		files.rlim_cur = files.rlim_max;
		setrlimit(RLIMIT_NOFILE, &files);
	}
	if (curl_global_init(CURL_GLOBAL_DEFAULT) != CURLE_OK)
		return ENOMEM;
	error = listener->link->shared->target_count && !listener->remote
			? proxy_start_thread(link_watch, listener->link)
			: 0;
	return error ? error : proxy_start_thread(accept_all, listener);
}

void proxy_listener_settle(struct proxy_listener *listener)
{
	int64_t until_ms = now_ms() + SETTLE_MS;

	while ((attach_await(listener->fd, 0) || atomic_load(&listener->connections)) &&
	       now_ms() < until_ms)
		usleep(PAUSE_US);
	until_ms = now_ms() + GATEWAY_SETTLE_MS;
	while (listener->link->shared->report.connecting > 0 && now_ms() < until_ms)
		usleep(PAUSE_US);
}

void contacts_add(struct contacts *contacts, const struct host *host)
{
	struct host listed = *host;
	size_t i = 0;

	if (listed.port == 80 || listed.port == 443)
		listed.port = 0;
	pthread_mutex_lock(&contacts->lock);
	while (i < contacts->count && !host_equal(&contacts->hosts[i], &listed))
		i++;
	if (i == CONTACTS_MAX)
		contacts->has_more = true;
	else if (i == contacts->count)
		contacts->hosts[contacts->count++] = listed;
	pthread_mutex_unlock(&contacts->lock);
}

/*
 * Connects to a remote gateway (see remote.h).
 *
 * A plain request also goes through CONNECT. So its client cannot take a refusal by the gateway or
 * a balancer for the upstream's response, and a failed connection is safe to try again.
 */
#include "proxy/process/remote.h"

#include "base/ca_roots.h"
#include "base/curl_setup.h"
#include "base/file_io.h"
#include "gate/project/task_headers.h"
#include "net/x509.h"
#include "json/json.h"

#include <ctype.h>
#include <fcntl.h>
#include <openssl/pem.h>
#include <poll.h>
#include <sodium.h>
#include <unistd.h>

#define NOT_A_LISTENER "it is not a gateway's proxy listener; use the address in proxy.listen"

enum { CONNECT_MS = 5000, CALL_MS = 10000, RETRY_MS = 2000, RETRY_PAUSE_US = 100000 };
enum { RESTART_MS = 60000 }; /* under socket activation, a request waits for a drain and a start */
enum { HEAD_SIZE = 4096, SETUP_MEMORY = 4 * 1024 * 1024 };

bool remote_set_url(struct remote *remote, struct str url)
{
	bool is_https = str_starts_with_nocase(url, STR("https://"));
	struct str authority = str_after(url, STR("://"));
	struct host host;

	authority.len -= str_ends_with(authority, STR("/"));
	if (!(is_https || str_starts_with_nocase(url, STR("http://"))) ||
	    !host_read(authority, &host))
		return false;
	if (!host.port)
		host.port = is_https ? 443 : 80;
	snprintf(remote->url, sizeof(remote->url), "%s://%s", is_https ? "https" : "http",
		 FORMAT_HOST(&host, 0));
	return true;
}

bool remote_set_key(struct remote *remote, struct str text)
{
	while (text.len && isspace((unsigned char)text.at[text.len - 1]))
		text.len--;
	if (!key_is_whole(text) && !jwt_is_like(text))
		return false;
	snprintf(remote->key, sizeof(remote->key), "%.*s", STR_ARG(text));
	return true;
}

bool remote_read_key_file(struct remote *remote)
{
	char room[REMOTE_KEY_SIZE];
	/* Only the first read may wait, as for a pipe. */
	struct str text = file_read_start(AT_FDCWD, remote->key_file,
					  remote->key[0] ? O_NONBLOCK : 0, room, sizeof(room));

	return text.len && remote_set_key(remote, text);
}

const char *remote_lines(struct remote *remote, char out[REMOTE_LINES_SIZE])
{
	char pair[RUN_ID_SIZE + REMOTE_KEY_SIZE], encoded[sizeof(pair) * 3 / 2];
	const char *client = remote->run->client, *task = remote->named_task;
	const char *attempt = remote->named_attempt;

	pthread_mutex_lock(&remote->key_lock);
	if (remote->key_file[0])
		(void)remote_read_key_file(remote); /* or else the old key stays */
	snprintf(pair, sizeof(pair), "%s:%s", remote->run->id, remote->key);
	pthread_mutex_unlock(&remote->key_lock);
	sodium_bin2base64(encoded, sizeof(encoded), (const unsigned char *)pair, strlen(pair),
			  sodium_base64_VARIANT_ORIGINAL);
	snprintf(out, REMOTE_LINES_SIZE,
		 "Proxy-Authorization: Basic %s\r\n" RUN_CLIENT_HEADER ": %s%s%s%s%s\r\n", encoded,
		 task_id_fault(str_from(client)) ? "" : client,
		 task[0] ? "\r\n" RUN_TASK_HEADER ": " : "", task,
		 attempt[0] ? "\r\n" RUN_ATTEMPT_HEADER ": " : "", attempt);
	return out;
}

const struct run_target *remote_find_wildcard(const struct remote *remote, const struct host *host)
{
	for (size_t i = 0; i < remote->run->target_count; i++) {
		if (tunnel_entry_covers(&remote->run->targets[i].host, host))
			return &remote->run->targets[i];
	}
	return NULL;
}

static int64_t now_ms(void)
{
	return env_monotonic_ms(&env_machine);
}

static CURL *connect_to(const struct remote *remote, char why[REMOTE_WHY_SIZE])
{
	const struct curl_setup setup = {.url = remote->url,
					 .connect_timeout_ms = CONNECT_MS,
					 .ca_file = remote->roots_path};
	CURL *server = curl_easy_init();
	CURLcode code = CURLE_OUT_OF_MEMORY;

	if (server && curl_setup_apply(server, &setup) &&
	    curl_easy_setopt(server, CURLOPT_CONNECT_ONLY, 1L) == CURLE_OK &&
	    curl_easy_setopt(server, CURLOPT_TCP_KEEPALIVE, 1L) == CURLE_OK)
		code = curl_easy_perform(server);
	if (code == CURLE_OK)
		return server;
	if (code == CURLE_PEER_FAILED_VERIFICATION)
		snprintf(why, REMOTE_WHY_SIZE,
			 "its certificate is not trusted for this name; name its CA in "
			 "SSL_CERT_FILE");
	else
		snprintf(why, REMOTE_WHY_SIZE, "%s; %s", curl_easy_strerror(code),
			 code == CURLE_SSL_CONNECT_ERROR
				 ? "use http:// unless a balancer adds TLS"
				 : "check that it is running, with this address in proxy.listen");
	curl_easy_cleanup(server);
	return NULL;
}

/* A long JWT may exceed a TLS record or a new socket's buffer. */
static bool send_all(CURL *server, struct str bytes)
{
	struct pollfd socket = {.events = POLLOUT};

	curl_easy_getinfo(server, CURLINFO_ACTIVESOCKET, &socket.fd);
	while (bytes.len) {
		size_t n = 0;
		CURLcode code = curl_easy_send(server, bytes.at, bytes.len, &n);

		if (code == CURLE_AGAIN ? poll(&socket, 1, CALL_MS) == 0 : !n)
			return false;
		bytes = str_from_index(bytes, n);
	}
	return true;
}

/* Appends exactly `len` bytes, because any further ones belong to the tunnel. */
static bool receive(CURL *server, size_t len, int64_t until_ms, struct buf *out)
{
	curl_socket_t fd = -1;

	curl_easy_getinfo(server, CURLINFO_ACTIVESOCKET, &fd);
	while (len) {
		char *room = buf_reserve(out, len);
		size_t n = 0;
		CURLcode code = room ? curl_easy_recv(server, room, len, &n) : CURLE_OUT_OF_MEMORY;
		int64_t left_ms = until_ms - now_ms();

		if (code == CURLE_AGAIN ? left_ms <= 0 || !attach_await(fd, (int)left_ms) : !n)
			return false;
		buf_commit(out, n);
		len -= n;
	}
	return true;
}

/* Returns the status, or 0 without a whole response. */
static int read_response(CURL *server, bool is_connect, int64_t wait_ms, struct buf *body)
{
	int64_t until_ms = now_ms() + wait_ms;
	uint64_t status = 0, len = 0;
	bool is_whole = false;
	[[gnu::cleanup(buf_fini)]] struct buf head = {.max = HEAD_SIZE};

	while (!is_whole && receive(server, 1, until_ms, &head))
		is_whole = str_ends_with(buf_str(&head), STR("\r\n\r\n"));
	is_whole = is_whole &&
		   str_to_u64(str_cut(str_after(buf_str(&head), STR(" ")), 3), 999, &status);
	if (is_whole && !(is_connect && status == 200) &&
	    str_to_u64(
		    http_line_value(str_after(buf_str(&head), STR("\r\n")), STR("Content-Length")),
		    REMOTE_BODY_MAX, &len))
		is_whole = receive(server, (size_t)len, until_ms, body);
	return is_whole ? (int)status : 0;
}

/* Likewise. Also sets `why` after a 200, whose body the caller may reject. */
static int ask(struct remote *remote, CURL *server, const char *method, const char *target,
	       struct buf *body, char why[REMOTE_WHY_SIZE])
{
	bool is_connect = strcmp(method, "CONNECT") == 0;
	bool is_report = strcmp(method, "POST") == 0; /* a run can end without it */
	char lines[REMOTE_LINES_SIZE], head[HEAD_SIZE + sizeof(lines)];
	int status = 0;

	snprintf(head, sizeof(head), "%s %s HTTP/1.1\r\nHost: %s\r\n%s\r\n", method, target,
		 is_connect ? target : strrchr(remote->url, '/') + 1, remote_lines(remote, lines));
	buf_clear(body);
	if (send_all(server, str_from(head)))
		status = read_response(server, is_connect, is_report ? CALL_MS : RESTART_MS, body);
	if (!status)
		snprintf(why, REMOTE_WHY_SIZE,
			 "it sent no HTTP response; check that it is running, and the URL's scheme "
			 "and port");
	else if (status == 403 || status == 407 || status == 429 || status >= 500)
		snprintf(why, REMOTE_WHY_SIZE, "status %d: %.*s", status,
			 STR_ARG(str_cut(buf_str(body), str_find(buf_str(body), '\n'))));
	else
		snprintf(why, REMOTE_WHY_SIZE, "status %d: %s", status,
			 is_connect ? "a balancer refused CONNECT; make it forward TCP instead"
				    : NOT_A_LISTENER);
	return status;
}

/* Tries again while a gateway restarts, or a balancer picks a dead one. `method` may be NULL. */
static CURL *open_with(struct remote *remote, const char *method, const char *target,
		       struct buf *body, char why[REMOTE_WHY_SIZE])
{
	for (int64_t until_ms = now_ms() + RETRY_MS;; usleep(RETRY_PAUSE_US)) {
		CURL *server = connect_to(remote, why);
		int status = server && method ? ask(remote, server, method, target, body, why) : 0;

		if (status == 200 || (server && !method))
			return server;
		curl_easy_cleanup(server);
		/* Before the first response, the URL is more likely to be wrong. */
		if ((status && status != 503) || now_ms() >= until_ms ||
		    (!server && !remote->has_answered))
			return NULL;
	}
}

bool remote_call(struct remote *remote, const char *method, const char *target,
		 struct buf *out_body, char why[REMOTE_WHY_SIZE])
{
	CURL *server = open_with(remote, method, target, out_body, why);

	if (!server)
		return false;
	curl_easy_cleanup(server);
	return true;
}

static size_t take_body(char *bytes, size_t size, size_t count, void *body)
{
	return buf_append(body, bytes, size * count) == 0 ? size * count : 0;
}

/* A handle keeps the roots that it has parsed, but only if they come from one file. */
int remote_poll(struct remote *remote, CURL *easy, struct buf *out_body)
{
	char url[sizeof(remote->url) + sizeof(REMOTE_SETUP)], lines[REMOTE_LINES_SIZE];
	const struct curl_setup setup = {.url = url,
					 .timeout_ms = CONNECT_MS,
					 .ca_file = remote->roots_path[0] || remote->needs_all_roots
							    ? remote->roots_path
							    : ca_roots_find().file};
	struct curl_slist authorization = {lines};
	CURLcode code = CURLE_OUT_OF_MEMORY;
	long status = 0;

	snprintf(url, sizeof(url), "%s" REMOTE_SETUP, remote->url);
	lines[strcspn(remote_lines(remote, lines), "\r")] = '\0';
	if (easy && curl_setup_apply(easy, &setup) &&
	    curl_easy_setopt(easy, CURLOPT_HTTPHEADER, &authorization) == CURLE_OK &&
	    curl_easy_setopt(easy, CURLOPT_WRITEFUNCTION, take_body) == CURLE_OK &&
	    curl_easy_setopt(easy, CURLOPT_WRITEDATA, out_body) == CURLE_OK)
		code = curl_easy_perform(easy);
	if (code == CURLE_OK)
		curl_easy_getinfo(easy, CURLINFO_RESPONSE_CODE, &status);
	remote->needs_all_roots |= code == CURLE_PEER_FAILED_VERIFICATION;
	return (int)status;
}

CURL *remote_open(struct remote *remote, const struct proxy_request *request,
		  char why[REMOTE_WHY_SIZE])
{
	[[gnu::cleanup(buf_fini)]] struct buf body = {.max = REMOTE_BODY_MAX};

	return open_with(remote, request->is_https ? NULL : "CONNECT",
			 FORMAT_HOST(&request->host, 0), &body, why);
}

/* Unless `marks` is NULL, it is set for each listed target. A target is filled before it counts. */
static const char *read_hosts(const struct json_value *list, struct run_shared *run,
			      atomic_bool *marks)
{
	if (!list || list->type != JSON_ARRAY)
		return NOT_A_LISTENER;
	for (size_t i = 0; i < list->array.count; i++) {
		const struct run_target *known;
		struct host host;
		size_t index;

		if (!tunnel_entry_read(json_str_at(list->array.items[i], STR("")), &host))
			return NOT_A_LISTENER;
		known = run_target_find(run->targets, run->target_count, &host);
		index = known ? (size_t)(known - run->targets) : run->target_count;
		if (index == RUN_TARGETS_MAX)
			return "it has more than 256 pairs of host and port; its operator can list "
			       "fewer, or give each host its port";
		if (marks)
			marks[index] = true;
		if (known)
			continue;
		run->targets[index].host = host;
		run->target_count++;
	}
	return NULL;
}

/* It is written again, so that nothing but one certificate gets into the command's variables. */
static bool read_ca(struct str pem, struct buf *out)
{
	BIO *input = pem.len ? BIO_new_mem_buf(pem.at, (int)pem.len) : NULL;
	X509 *certificate = input ? PEM_read_bio_X509(input, NULL, NULL, (char[]){""}) : NULL;
	[[gnu::cleanup(buf_fini)]] struct buf text = {.max = REMOTE_BODY_MAX};
	bool is_read;

	is_read = certificate && x509_write_certificate(certificate, &text) &&
		  (str_contains(buf_str(out), buf_str(&text)) ||
		   buf_append_str(out, buf_str(&text)) == 0);
	X509_free(certificate);
	BIO_free(input);
	return is_read;
}

const char *remote_read_setup(struct str body, struct remote *remote, struct run_shared *run)
{
	const char *wrong = NOT_A_LISTENER;
	[[gnu::cleanup(arena_fini)]] struct arena mem = {.ceiling = SETUP_MEMORY};
	struct json_value *setup = json_parse(body, &mem);

	if (!remote->has_answered)
		buf_init(&remote->ca, REMOTE_BODY_MAX);
	if (setup)
		wrong = read_hosts(json_member(setup, STR("hosts")), run, remote->is_intercepted);
	if (!wrong)
		wrong = read_hosts(json_member(setup, STR("tunnel")), run, NULL);
	if (!read_ca(json_member_str(setup, "ca"), &remote->ca))
		wrong = NOT_A_LISTENER;
	if (!wrong && !task_id_fault(json_member_str(setup, "task")))
		snprintf(remote->task, sizeof(remote->task), "%.*s",
			 STR_ARG(json_member_str(setup, "task")));
	run->needs_task = json_member(setup, STR("needs_task"));
	run->wants_task = json_member(setup, STR("wants_task"));
	if (!wrong && !remote->has_answered)
		remote->has_answered = true;
	return wrong;
}

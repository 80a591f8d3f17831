/*
 * A call and its easy handle: the options, the header lines, and what libcurl asks and tells.
 *
 * Handles are kept and used again: their fixed options are set once, a call sets only what is its
 * own. CURLOPT_PREREQFUNCTION runs each time a request is about to be written to a connection;
 * what that is good for is told in client.c. Heads of answers are read in http/answer.h.
 */
#include "net/client_internal.h"

#include "base/curl_setup.h"
#include "base/err.h"
#include "http/http.h"

#include <stdlib.h>

enum {
	CALL_RECEIVE_BUFFER = CALL_PIECE_MAX,
	ADDED_BY_LIBCURL = 4,
};

_Static_assert(CALL_PIECE_MAX >= CURL_MAX_WRITE_SIZE, "libcurl may deliver larger pieces");

/* Refused: the transfer ends with an error, and so as one that is unclear. */
static size_t on_header(char *bytes, size_t size, size_t count, void *owner)
{
	struct call *call = owner;
	struct str line = str_of(bytes, size * count);

	switch (http_answer_line(&call->answer, line)) {
	case HTTP_REFUSED:
		return 0;
	case HTTP_ANSWER_WHOLE:
		pool_touch(call);
		curl_easy_setopt(call_handle(call), CURLOPT_FORBID_REUSE, 0L); /* client_pool.c */
		call->events->head(call);
		return line.len;
	default:
		return line.len;
	}
}

static size_t on_data(char *bytes, size_t size, size_t count, void *owner)
{
	struct call *call = owner;

	if (!call->answer.is_whole)
		return 0; /* libcurl took something for the final head that was none */
	pool_touch(call);
	if (!call->events->data(call, str_of(bytes, size * count))) {
		call->is_paused_in = true;
		return CURL_WRITEFUNC_PAUSE;
	}
	return size * count;
}

static size_t on_body_wanted(char *out, size_t size, size_t count, void *owner)
{
	struct call *call = owner;
	ssize_t n = call->events->body(call, out, size * count);

	if (n > 0)
		return (size_t)n;
	if (n == CALL_BODY_END)
		return 0;
	if (n == CALL_BODY_BROKEN)
		return CURL_READFUNC_ABORT;
	call->is_paused_out = true;
	return CURL_READFUNC_PAUSE;
}

static int before_sending(void *owner, char *peer, char *own, int peer_port, int own_port)
{
	struct call *call = owner;

	if (call->sends == 0 && !pool_attach(call, peer, own_port)) {
		call->transfer->is_connection_stale = true;
		return CURL_PREREQFUNC_ABORT;
	}
	if (call->sends == 0 && call->client->direct_host.len && call->transfer->connection)
		direct_adopt(call, call->transfer->connection->socket);
	return !call->direct && call_may_send(call) ? CURL_PREREQFUNC_OK : CURL_PREREQFUNC_ABORT;
}

#define SET(easy, option, value) require(curl_easy_setopt((easy), (option), (value)) == CURLE_OK)

static bool set_fixed(CURL *easy, const struct client *client)
{
	const struct curl_setup setup = {
		.url = client->url,
		.connect_timeout_ms = client->settings.connect_timeout_ms,
		.proxy = client->proxy,
		.ca_file = client->ca_file,
		.certificate = client->certificate,
		.key = client->key,
		.is_insecure = !client->settings.verify,
	};

	/* Plain HTTP too: a forwarding proxy could retry, or respond in the upstream's place. */
	SET(easy, CURLOPT_HTTPPROXYTUNNEL, *client->proxy ? 1L : 0L);
	SET(easy, CURLOPT_BUFFERSIZE, (long)CALL_RECEIVE_BUFFER);
	SET(easy, CURLOPT_UPLOAD_BUFFERSIZE, (long)CALL_RECEIVE_BUFFER);
	SET(easy, CURLOPT_MAXAGE_CONN, (long)((client->settings.idle_timeout_ms + 999) / 1000));
	SET(easy, CURLOPT_HEADERFUNCTION, on_header);
	SET(easy, CURLOPT_WRITEFUNCTION, on_data);
	SET(easy, CURLOPT_READFUNCTION, on_body_wanted);
	SET(easy, CURLOPT_PREREQFUNCTION, before_sending);
	SET(easy, CURLOPT_OPENSOCKETFUNCTION, client_socket_open);
	SET(easy, CURLOPT_OPENSOCKETDATA, (void *)(uintptr_t)client);
	SET(easy, CURLOPT_CLOSESOCKETFUNCTION, client_socket_closed);
	SET(easy, CURLOPT_CLOSESOCKETDATA, (void *)(uintptr_t)client);
	return curl_setup_apply(easy, &setup) && client_cache_roots(easy, client);
}

static CURL *client_take_handle(struct client *client)
{
	CURL *easy;

	if (client->spare_count)
		return client->spare[--client->spare_count];
	easy = curl_easy_init();
	if (easy && set_fixed(easy, client))
		return easy;
	curl_easy_cleanup(easy);
	return NULL;
}

void client_put_handle(struct client *client, CURL *easy)
{
	SET(easy, CURLOPT_ERRORBUFFER, NULL); /* the handle outlives the buffer */
	if (client->spare_count == CLIENT_SPARE_HANDLES) {
		curl_easy_cleanup(easy);
		return;
	}
	client->spare[client->spare_count++] = easy;
}

void client_drop_handles(struct client *client)
{
	while (client->spare_count)
		curl_easy_cleanup(client->spare[--client->spare_count]);
}

static size_t count_lines(struct str text)
{
	size_t count = 0;

	for (size_t i = 0; i < text.len; i++)
		count += text.at[i] == '\n';
	return count;
}

/* Ends the field's line in `copy` where its value ends; an empty one is written "Name;". */
static char *cut_line(char *copy, struct str text, const struct http_field *field)
{
	char *name = copy + (field->name.at - text.at);

	if (field->value.len)
		copy[field->value.at + field->value.len - text.at] = '\0';
	else
		memcpy(name + field->name.len, ";", 2);
	return name;
}

static struct curl_slist *add_node(struct curl_slist *node, const char *text)
{
	node->data = (char *)(uintptr_t)text;
	node->next = node + 1;
	return node + 1;
}

/*
 * The caller's fields as libcurl's list, and with them the fields that libcurl would otherwise
 * add by itself, without a value, which keeps them out. One piece of memory holds transfer,
 * nodes and text; libcurl only reads them.
 */
static struct call_transfer *transfer_new(const struct call *call)
{
	static const struct str added[ADDED_BY_LIBCURL] = {
		{"Accept:", 6}, {"Content-Type:", 12}, {"User-Agent:", 10}, {"Expect:", 6}};
	bool is_given[ADDED_BY_LIBCURL] = {false};
	size_t room = count_lines(call->headers) + ADDED_BY_LIBCURL;
	struct call_transfer *transfer = calloc(
		1, sizeof(*transfer) + room * sizeof(struct curl_slist) + call->headers.len + 2);
	struct curl_slist *next;
	struct str rest = call->headers;
	struct http_field field;
	char *copy;

	if (!transfer)
		return NULL;
	next = transfer->lines;
	copy = (char *)(next + room);
	memcpy(copy, call->headers.at, call->headers.len);
	while (http_next_line(&rest, &field)) {
		for (size_t i = 0; i < ADDED_BY_LIBCURL; i++)
			is_given[i] |= str_equal_nocase(field.name, added[i]);
		next = add_node(next, cut_line(copy, call->headers, &field));
	}
	for (size_t i = 0; i < ADDED_BY_LIBCURL; i++) {
		if (!is_given[i])
			next = add_node(next, added[i].at);
	}
	next[-1].next = NULL;
	return transfer;
}

static void set_body(CURL *easy, const struct call *call)
{
	SET(easy, CURLOPT_POSTFIELDS, NULL);
	SET(easy, CURLOPT_POSTFIELDSIZE_LARGE, (curl_off_t)-1);
	SET(easy, CURLOPT_INFILESIZE_LARGE, (curl_off_t)-1);
	SET(easy, CURLOPT_HTTPGET, 1L);
	if (call->is_streamed) {
		SET(easy, CURLOPT_UPLOAD, 1L);
		SET(easy, CURLOPT_INFILESIZE_LARGE, (curl_off_t)call->body_length);
		SET(easy, CURLOPT_READDATA, call);
	} else if (call->has_body) {
		SET(easy, CURLOPT_POST, 1L);
		SET(easy, CURLOPT_POSTFIELDSIZE_LARGE, (curl_off_t)call->body.len);
		SET(easy, CURLOPT_POSTFIELDS, call->body.len ? call->body.at : "");
	}
	if (str_equal(call->method, STR("HEAD")))
		SET(easy, CURLOPT_NOBODY, 1L);
}

void call_set_times(struct call *call)
{
	CURL *easy = call_handle(call);
	bool as_a_whole = call->has_total_timeout;
	int64_t ms = call_time_left_ms(call);

	SET(easy, CURLOPT_TIMEOUT_MS, as_a_whole ? (long)ms : 0L);
	SET(easy, CURLOPT_LOW_SPEED_LIMIT, as_a_whole ? 0L : 1L);
	SET(easy, CURLOPT_LOW_SPEED_TIME, as_a_whole ? 0L : (long)((ms + 999) / 1000));
}

bool call_set_request(struct call *call)
{
	CURL *easy;
	struct str base = call_base_path(call);
	char method[CALL_METHOD_MAX], target[CALL_TARGET_MAX];

	snprintf(method, sizeof(method), "%.*s", STR_ARG(call->method));
	snprintf(target, sizeof(target), "%.*s%.*s", STR_ARG(base), STR_ARG(call->target));
	call->transfer = transfer_new(call);
	easy = call->transfer ? client_take_handle(call->client) : NULL;
	if (!easy)
		return false;
	call->transfer->easy = easy;
	SET(easy, CURLOPT_FRESH_CONNECT, 0L);
	if (call->client->direct_host.len) /* libcurl must not pool a socket that it hands over */
		SET(easy, CURLOPT_FORBID_REUSE, 1L);
	set_body(easy, call);
	call_set_times(call);
	SET(easy, CURLOPT_CUSTOMREQUEST, method);
	SET(easy, CURLOPT_REQUEST_TARGET, target);
	SET(easy, CURLOPT_HTTPHEADER, &call->transfer->lines[0]);
	SET(easy, CURLOPT_HEADERDATA, call);
	SET(easy, CURLOPT_WRITEDATA, call);
	SET(easy, CURLOPT_PREREQDATA, call);
	SET(easy, CURLOPT_PRIVATE, call);
	SET(easy, CURLOPT_ERRORBUFFER, call->transfer->error);
	return true;
}

/*
 * The connections of a client.
 *
 * A request written to a connection that the upstream has closed has an unknown outcome, so a
 * connection is checked immediately before it is reused. A close that crosses the request on the
 * wire remains unknown: it looks the same as an upstream that read the request and died. The idle
 * timeout keeps that case rare.
 *
 * NTLM and Negotiate authenticate a connection, not a request (RFC 4559 § 6). A connection that
 * carried either is kept only in the middle of the handshake, and only for the same client
 * connection's next handshake message. Once it may be authenticated it is closed, even for that
 * client: its next request would have no credential, and so no account to store the response under.
 */
#include "net/client_internal.h"

#include "http/connection_auth.h"

#include <stdlib.h>

static struct pool_connection *connection_at(struct list *link)
{
	return list_entry(link, struct pool_connection, link);
}

static void close_connection(struct pool_connection *connection)
{
	connection->client->connection_count--;
	list_remove(&connection->link);
	channel_close(connection->channel);
	free(connection);
}

static void on_opened(void *owner, const struct channel_failure *failure)
{
	struct pool_connection *connection = owner;

	connection->is_open = !failure;
	if (failure)
		call_fail_to_connect(connection->call, failure);
	else
		call_run(connection->call, false);
}

/* An idle HTTP/1.1 connection has nothing to read: any input is a close, an alert or a 408. */
static void on_ready(void *owner, bool is_readable)
{
	struct pool_connection *connection = owner;

	if (connection->call)
		call_run(connection->call, is_readable);
	else if (channel_is_quiet(connection->channel))
		channel_watch(connection->channel, true, false);
	else
		close_connection(connection);
}

static struct pool_connection *open_connection(struct client *client)
{
	static const struct channel_events events = {.opened = on_opened, .ready = on_ready};
	struct pool_connection *connection = calloc(1, sizeof(*connection));

	/* Connections that are reserved for others count against the limit too. */
	if (client->connection_count >= client->settings.max_connections &&
	    !list_is_empty(&client->idle))
		close_connection(connection_at(client->idle.next));
	if (connection)
		connection->channel = channel_open(client->dialer, &events, connection);
	if (!connection || !connection->channel) {
		free(connection);
		return NULL;
	}
	connection->client = client;
	list_init(&connection->link);
	client->connection_count++;
	return connection;
}

static int64_t idle_time_left_ms(const struct pool_connection *connection)
{
	const struct client *client = connection->client;

	return connection->last_used_ms + client->settings.idle_timeout_ms -
	       env_monotonic_ms(client->loop->env);
}

/* The newest is preferred, so surplus connections grow old at the front. */
static struct pool_connection *find_idle(struct client *client, uint64_t reserved_for)
{
	struct list *link = client->idle.previous;

	while (link != &client->idle) {
		struct pool_connection *connection = connection_at(link);

		link = link->previous;
		if (connection->reserved_for != reserved_for)
			continue;
		if (idle_time_left_ms(connection) > 0 && channel_is_quiet(connection->channel))
			return connection;
		close_connection(connection);
	}
	return NULL;
}

bool pool_take(struct call *call)
{
	struct pool_connection *connection = NULL;

	if (call->transfer.authenticates_connection && call->client_connection)
		connection = find_idle(call->client, call->client_connection);
	if (!connection)
		connection = find_idle(call->client, 0);
	if (!connection)
		connection = open_connection(call->client);
	if (!connection)
		return false;
	list_remove(&connection->link);
	connection->call = call;
	call->connection = connection;
	return true;
}

static bool is_in_handshake(const struct call *call)
{
	return call->client_connection && call->answer.status == 401 &&
	       connection_auth_continues(buf_str(&call->answer.fields));
}

void pool_give_back(struct call *call, bool is_reusable)
{
	struct pool_connection *connection = call->connection;
	struct client *client = call->client;
	bool is_private = call->transfer.authenticates_connection;

	if (!connection)
		return;
	call->connection = NULL;
	connection->call = NULL;
	if (!is_reusable || (is_private && !is_in_handshake(call))) {
		close_connection(connection);
		return;
	}
	connection->reserved_for = is_private ? call->client_connection : 0;
	list_append(&client->idle, &connection->link);
	channel_watch(connection->channel, true, false);
	if (list_is_empty(&client->expiry.link))
		loop_timer_start(client->loop, &client->expiry, client->settings.idle_timeout_ms);
}

static void close_expired(struct loop_timer *timer)
{
	struct client *client = list_entry(timer, struct client, expiry);

	while (!list_is_empty(&client->idle)) {
		struct pool_connection *oldest = connection_at(client->idle.next);
		int64_t left_ms = idle_time_left_ms(oldest);

		if (left_ms > 0) {
			loop_timer_start(client->loop, timer, left_ms);
			return;
		}
		close_connection(oldest);
	}
}

void pool_init(struct client *client)
{
	list_init(&client->idle);
	loop_timer_init(&client->expiry, close_expired);
}

void pool_close_idle(struct client *client)
{
	loop_timer_cancel(&client->expiry);
	while (!list_is_empty(&client->idle))
		close_connection(connection_at(client->idle.next));
}

/* Gitea's list of one issue's comments, and the faults of its writes (see forge.h). */
#include "forge.h"

#include "base/env.h"

enum { FORBIDDEN_SEARCH = 2 };

struct forge forge;

struct arrival {
	struct socket *socket;
	struct str text; /* as JSON */
	const int *option;
};

static void commit(void *argument)
{
	const struct arrival *arrival = argument;
	char at[25];

	time_format(env_wall_ms(&env_machine), at);
	trace("forge", "EXECUTES a write");
	forge.comments =
		text_of("%s%s{\"id\":%d,\"body\":%s,\"created_at\":\"%s\"}", forge.comments.at,
			forge.comments.len ? "," : "", ++forge.count, arrival->text.at, at);
}

static void respond(void *argument)
{
	struct arrival *arrival = argument;
	const int *fault = arrival->option;

	if (fault[FAIL_EARLY])
		event_after((int64_t)fault[FAIL_EARLY] * MS, commit, arrival);
	else if (!fault[LOSE_REQUEST] && !fault[FAIL_BEFORE])
		commit(arrival);
	if (fault[LOSE_REQUEST] || fault[LOSE_RESPONSE])
		socket_close(arrival->socket);
	else if (fault[FAIL_BEFORE] || fault[FAIL_AFTER] || fault[FAIL_EARLY])
		upstream_send(arrival->socket, 504, "", "{}");
	else
		upstream_send(arrival->socket, 201, "", text_of("{\"id\":%d}", forge.count).at);
}

static void receive_write(struct socket *socket, struct str request)
{
	struct arrival *arrival = scratch(sizeof(*arrival));
	struct str text = SPAN_AT(http_body(request), "body");
	const int *option = forge.on_write(request);

	*arrival = (struct arrival){socket, text_of("%.*s", STR_ARG(text)), option};
	forge.writes += !option[LOSE_REQUEST] && !option[FAIL_BEFORE];
	event_after((int64_t)option[LATENCY] * MS, respond, arrival);
}

static void serve(void *argument)
{
	struct socket *socket = argument;
	struct str request = http_take(socket);
	int bad_search = world.clients->attempt->option[BAD_SEARCH];

	if (str_starts_with(request, STR("POST "))) {
		receive_write(socket, request);
	} else if (request.len && bad_search == FORBIDDEN_SEARCH) {
		forge.was_forbidden = true;
		upstream_send(socket, 403, "", "{}");
	} else if (request.len && bad_search) {
		upstream_send(socket, 503, "", "{}");
	} else if (request.len) {
		upstream_send(socket, 200, "", text_of("[%s]", forge.comments.at).at);
	}
}

bool forge_accept(struct socket *socket)
{
	socket->on_ready = serve;
	return true;
}

struct socket *forge_post(struct client *client, event_fn *on_response)
{
	const char *body = client->step->route->has_marker ? "{\"body\":\"Looks good.\"}"
							   : "{\"body\":\"/approve\"}";
	struct socket *socket = socket_pair(on_response, client);

	run_hand_over(client, UPSTREAM_HOST, socket->peer);
	socket_write(socket, text_of("POST /api/v1/repos/o/r/issues/1/comments HTTP/1.1\r\n"
				     "Host: " UPSTREAM_HOST "\r\nContent-Type: application/json\r\n"
				     "X-Request-Id: %d\r\nContent-Length: %zu\r\n\r\n%s",
				     client->index, strlen(body), body));
	return socket;
}

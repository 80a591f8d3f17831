/* Gitea's list of comments or reviews, or Resend's emails, and the faults of its writes (see
 * forge.h). */
#include "forge.h"

#include "base/env.h"

enum { FORBIDDEN_SEARCH = 2 };

struct forge forge;

struct arrival {
	struct socket *socket;
	struct str text; /* as JSON */
	const int *option;
	bool is_repeat; /* of an idempotency key, so it has no effect */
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

	if (fault[FAIL_EARLY] && !arrival->is_repeat)
		event_after((int64_t)fault[FAIL_EARLY] * MS, commit, arrival);
	else if (!fault[LOSE_REQUEST] && !fault[FAIL_BEFORE] && !arrival->is_repeat)
		commit(arrival);
	if (fault[LOSE_REQUEST] || fault[LOSE_RESPONSE])
		socket_close(arrival->socket);
	else if (arrival->is_repeat && !forge.count)
		upstream_send(arrival->socket, 409, "",
			      "{\"name\":\"concurrent_idempotent_requests\"}");
	else if (fault[FAIL_BEFORE] || fault[FAIL_AFTER] || fault[FAIL_EARLY])
		upstream_send(arrival->socket, 504, "", "{}");
	else
		upstream_send(arrival->socket, 201, "", text_of("{\"id\":%d}", forge.count).at);
}

static void receive_write(struct socket *socket, struct str request)
{
	struct arrival *arrival = scratch(sizeof(*arrival));
	struct str text = SPAN_AT(http_body(request), "body");
	struct str key = http_header(request, "Idempotency-Key");
	bool is_repeat = key.len && str_equal(key, forge.key);
	const int *option = is_repeat ? world.clients->attempt->option : forge.on_write(request);

	*arrival = (struct arrival){socket, text_of("%.*s", STR_ARG(text)), option, is_repeat};
	if (!forge.first_write_us)
		forge.first_write_us = env_monotonic_us(&env_machine);
	if (is_repeat) {
		count("server: a write is resent with its key");
	} else if (!option[LOSE_REQUEST] && !option[FAIL_BEFORE]) {
		forge.writes++;
		forge.key = text_of("%.*s", STR_ARG(key));
	}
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

static bool is_step(const char *name)
{
	return strcmp(world.script->lines[1].route->name, name) == 0;
}

bool forge_proves_absence(void)
{
	return is_step("comment") && !forge.was_forbidden;
}

struct socket *forge_post(struct client *client, event_fn *on_response)
{
	const struct endpoint *route = client->step->route;
	const char *body =
		route->has_marker ? "{\"body\":\"Looks good.\"}" : "{\"body\":\"/approve\"}";
	const char *path = is_step("review") ? "/api/v1/repos/o/r/pulls/1/reviews"
					     : "/api/v1/repos/o/r/issues/1/comments";
	struct str key = is_step("keyed_email")
				 ? text_of("Idempotency-Key: call-%d\r\n", client->call_id)
				 : STR("");
	struct socket *socket = socket_pair(on_response, client);

	run_hand_over(client, UPSTREAM_HOST, socket->peer);
	socket_write(socket, text_of("POST %s HTTP/1.1\r\n%s"
				     "Host: " UPSTREAM_HOST "\r\nContent-Type: application/json\r\n"
				     "X-Request-Id: %d\r\nContent-Length: %zu\r\n\r\n%s",
				     route->deduplicates ? "/emails" : path, key.at, client->index,
				     strlen(body), body));
	return socket;
}

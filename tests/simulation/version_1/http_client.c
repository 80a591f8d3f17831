/* HTTP clients: one that uses the gateway's listener, and one under `counterfoil run`. */
#include "jobs/job.h"

/* A body on its way. The network still delivers it after its client has left. */
struct upload {
	struct socket *socket;
	struct write *write;
	struct str body;
};

static void read_reply(const struct client *client, struct str response, struct reply *out)
{
	struct str body = http_body(response), rest = body;
	int status = http_status(response);

	*out = (struct reply){
		.text = response,
		.status = text_of("%d", status).at,
		.is_success = !client->is_querying && !SPAN_AT(body, "jsonrpc").len &&
			      (status == 200 || status == route_status(client->write->route)),
		.effect = effect_next_in(&rest),
		.outcome = http_header(response, "Operation-Outcome"),
		.problem = str_after(unquoted(SPAN_AT(body, "type")), STR(":problem:")),
	};
	reply_read_advice(body, out);
	/* In transparent mode, a retry gets the upstream's own error again. */
	if (!out->advice.len && client->tries > 1 && str_equal(out->outcome, STR("unknown"))) {
		out->advice = STR("query");
		out->operation = http_header(response, "Operation-Id");
	}
}

static void on_response(void *argument)
{
	struct socket *socket = argument;
	struct client *client = socket->owner;
	struct str response;
	struct reply reply;

	if (socket != client->connection)
		return;
	if (socket->input.len && client->attempt->option[DISCARD]) {
		client_leave(client);
		return;
	}
	response = http_take(socket);
	if (response.len) {
		if (socket->ack_delay)
			client->connection = NULL;
		else if (!client->line->option[KEEP_ALIVE] || socket->has_eof ||
			 socket->holders > 1)
			client_disconnect(client);
		read_reply(client, response, &reply);
		client_receive(client, &reply);
	} else if (socket->has_eof) {
		client_lose(client);
	}
}

static const char *host_of(const struct client *client)
{
	if (client->line->option[FLEET] && client->kind->calls_tools)
		return SECOND_HOST;
	return client->write ? route_host(client->write->route) : UPSTREAM_HOST;
}

struct socket *http_connect(struct client *client, event_fn *on_ready)
{
	struct socket *socket = socket_pair(on_ready, client);

	if (!world.has_gateway)
		upstream_accept(socket->peer);
	else if (world.is_gateway_down)
		socket_close(socket->peer);
	else if (client->line->option[FLEET])
		fleet_connect(client, host_of(client), socket->peer);
	else if (client->kind->is_intercepted)
		run_hand_over(client->process, host_of(client), socket->peer);
	else
		gateway_accept(socket->peer);
	return socket;
}

struct str http_head(const struct client *client, const char *method, const char *path,
		     const char *headers)
{
	/* {"sub":0} and so on */
	static const char *const claims[] = {".eyJzdWIiOjB9.x", ".eyJzdWIiOjF9.x",
					     ".eyJzdWIiOjJ9.x"};
	/* Only their API keys tell a fleet's accounts apart. */
	int subject = client->line->option[FLEET] ? 0 : client->account;

	headers = text_of("%s%s", run_task_headers(client), headers).at;
	if (client->line->option[IGNORED_HEADER] && client->write && client->write->route->is_named)
		headers =
			text_of("X-Project-Run-Id: %d\r\n%s", client->write->attempts, headers).at;
	if (client->line->option[CLIENT_TOKENS])
		return text_of("%s /%s HTTP/1.1\r\nHost: " UPSTREAM_HOST "\r\n"
			       "Authorization: AWS4-HMAC-SHA256 Credential=account-%d-token-%d/"
			       "20260101/r/ecs/aws4_request, Signature=%d\r\n%s\r\n",
			       method, path, client->account, client->token,
			       client->write->attempts, headers);
	return text_of("%s /%s HTTP/1.1\r\nHost: %s\r\n"
		       "Authorization: Bearer account-%d-token-%d%s\r\n%s\r\n",
		       method, path, host_of(client), client->account, client->token,
		       client->line->option[NAMED_USERS] ? claims[subject] : "", headers);
}

static void send_head(struct client *client, const char *method, const char *path,
		      const char *headers)
{
	if (!client->connection)
		client->connection = http_connect(client, on_response);
	client->connection->ack_delay = client->attempt->option[SLOW_ACK] * MS;
	client->connection->down_until = now() + client->attempt->option[LINK_DOWN] * MS;
	client->head = http_head(client, method, path, headers);
	socket_write(client->connection, client->head);
}

static void finish_upload(void *argument)
{
	const struct upload *upload = argument;

	trace("network", "delivers a delayed body of %s", upload->write->name);
	upload->write->uploads--;
	upload->write->last_active = now();
	socket_write(upload->socket, upload->body);
	socket_close(upload->socket);
	world.pending--;
}

void http_send_body(struct client *client, struct str body)
{
	struct upload *upload = scratch(sizeof(*upload));

	unnamed_note_request(client, body);
	if (!client->attempt->option[SLOW_UPLOAD]) {
		socket_write(client->connection, body);
		return;
	}
	*upload = (struct upload){client->connection, client->write, body};
	client->write->uploads++;
	upload->socket->holders++;
	world.pending++;
	event_after(client->attempt->option[SLOW_UPLOAD] * MS, finish_upload, upload);
}

static struct str body_of(const struct client *client, struct str key)
{
	const struct write *write = client->write;

	if (world.names_writes || client->line->option[REWORDS])
		return text_of("{%s}", named_fields(client).at);
	if (world.script->lines->option[CLIENT_TOKENS])
		return text_of("{\"item\":%d,\"ClientToken\":\"%s\"}", write->item, key.at);
	if (write->route->has_timestamp)
		return text_of("{\"item\":%d,\"at\":%d}", write->item, write->attempts % 2);
	if (write->route->has_marker)
		return text_of("{\"item\":%d,\"text\":\"Note %d\"}", write->item, write->item);
	if (key.len && write->route->kind == ONCE && write->item % 2)
		return text_of("{\"item\":%d,\"idempotency_key\":\"%s\"}", write->item, key.at);
	return text_of("{\"item\":%d}", write->item);
}

static const char *similar_target(const struct client *client)
{
	const char *own = route_target(client->write->route);
	int id = client->deleting->id;
	const struct str targets[] = {
		str_from(own),
		text_of("labels/effect-%d", id),
		text_of("sales/8/refunds/effect-%d", id),
		text_of("%s/effect-%d0", own, id),
		text_of("%s?id=effect-%d0", own, id),
		text_of("%s/effect-%d/flags", own, id),
		text_of("%.*s", (int)strlen(own) - 1, own),
		text_of("sales/70"),
	};

	return targets[(client->step->option[IN_VAIN] - 1) % COUNT_OF(targets)].at;
}

static void send_request(struct client *client)
{
	const struct write *write = client->write;
	struct str key = client_key(client);
	struct str body = body_of(client, key);
	const char *before_key = client->line->option[OTHER_HEADER] ? "X-Idempotency-Key: job-"
								    : "Idempotency-Key: ";
	struct str headers = text_of("Content-Type: application/json\r\nContent-Length: %zu\r\n"
				     "X-Request-Id: %s\r\nCounterfoil-Step: %d\r\n%s",
				     body.len, client_request_id(client), client->label,
				     key.len && !client->line->option[CLIENT_TOKENS]
					     ? text_of("%s%s\r\n", before_key, key.at).at
					     : "");

	if (write->route->header)
		headers = text_of("%s%s", headers.at, write->route->header);
	if (client->deleting && client->step->option[IN_VAIN]) {
		send_head(client, "DELETE", similar_target(client),
			  text_of("X-Keeps: effect-%d %s\r\n", client->deleting->id, body.at).at);
		return;
	}
	if (client->deleting)
		send_head(client, "DELETE",
			  text_of("%s/effect-%d", write->route->name, client->deleting->id).at,
			  headers.at);
	else
		send_head(client, write->route->method, route_target(write->route), headers.at);
	http_send_body(client, body);
}

static void query(struct client *client)
{
	send_head(client, "GET",
		  text_of(".counterfoil/operations/%.*s", STR_ARG(client->reply.operation)).at, "");
}

const struct client_driver http_driver = {
	.send = send_request,
	.leave = client_disconnect,
	.query = query,
};

const struct client_driver run_driver = {
	.send = send_request,
	.leave = client_disconnect,
	.query = query,
};

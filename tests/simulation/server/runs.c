/* Jobs that post the same comment at once, each in its own run (see server.h). */
#include "forge.h"

static const char separate[] = "59. Each of several runs has its own write, and only one";

static struct {
	const struct line *next; /* the attempt that the next request takes */
	int excuses;		 /* responses that may have been written, but were not read */
	int ids[CLIENTS_MAX];	 /* of their comments */
} state;

static void post(void *argument);

static const int *check_write(struct str request)
{
	if (forge.writes >= world.client_count + state.excuses)
		violate(separate, STR("the forge gets more writes than there are jobs"));
	return world.clients[number_after(request, "X-Request-Id: ")].attempt->option;
}

static void retry(struct client *client)
{
	client_disconnect(client);
	event_after((int64_t)client->attempt->option[BACKOFF] * MS + 100 * MS, post, client);
}

static void time_out(void *argument)
{
	struct client *client = argument;

	trace(client->name, "times out");
	state.excuses += client->connection->input.len > 0;
	retry(client);
	if (!client->attempt->option[NEW_RUN])
		return;
	count("runs: a job is restarted");
	run_end(client);
	client->run++;
}

static void miss_deadline(void *unused)
{
	violate(separate, STR("a job has not finished"));
}

static void on_response(void *argument)
{
	struct socket *socket = argument;
	struct client *client = socket->owner;
	struct str response = http_take(socket);
	int id = number_after(http_body(response), "\"id\":");

	if (socket != client->connection || (!response.len && !socket->has_eof))
		return;
	trace(client->name, "gets %d", http_status(response));
	event_cancel(time_out, client);
	if (http_status(response) != 201 && http_status(response) != 200) {
		state.excuses += !response.len; /* the gateway was killed */
		retry(client);
		return;
	}
	for (int i = 0; i < world.client_count; i++) {
		if (state.ids[i] == id)
			violate(separate, STR("a job gets another's comment, or none"));
	}
	count("runs: a job gets its comment");
	state.ids[client->index] = id;
	client_disconnect(client);
	event_cancel(miss_deadline, client);
	world.pending--;
}

static void post(void *argument)
{
	struct client *client = argument;

	if (!gateway_is_ready()) {
		event_after(10 * MS, post, client);
		return;
	}
	client->attempt = state.next;
	state.next += state.next->level != LEVEL_END;
	trace(client->name, "posts its comment");
	client->connection = forge_post(client, on_response);
	if (client->attempt->option[TIMEOUT])
		event_after((int64_t)client->attempt->option[TIMEOUT] * MS, time_out, client);
	history_inject_at_gateway(client->attempt->option);
}

void runs_start(void)
{
	const struct line *lines = world.script->lines;

	memset(&state, 0, sizeof(state));
	state.next = lines + 2;
	forge = (struct forge){check_write, STR("")};
	gateway_set_up(&(struct gateway_setup){FILE_TEXT, forge_accept});
	gateway_start();
	do {
		struct client *client = client_add(lines);

		client->step = client->attempt = lines + 1;
		world.pending++;
		event_after((int64_t)DEADLINE_S * SECOND, miss_deadline, client);
		event_after(MS + (int64_t)client->index * lines[1].option[PAUSE] * MS, post,
			    client);
	} while (world.client_count < lines->option[QUEUE] && world.client_count < CLIENTS_MAX);
}

/*
 * What every client does: it works through its steps, retries, and follows the advice in each
 * refusal as docs/guide/clients.md describes. Its kind turns that into messages.
 */
#include "jobs/job.h"

#include <sys/param.h>

enum { QUICK_TRIES = 5, SLOWDOWN_MS = 20, TRIES_MAX = 40 };
enum { POLLING_MAX_S = 30 }; /* after a clock step, a probe may wait as long as that step */
enum { RECONNECT_MS = 10, ITEMS_PER_CLIENT = 10 };

static void begin_step(void *argument);

static struct step_state *state_of(const struct client *client)
{
	return &world.steps[step_number(client->step)];
}

static void go_to(struct client *client, const struct line *step)
{
	client->is_in_step = false;
	client->step = step->level == LEVEL_STEP ? step : NULL;
	if (client->step)
		event_after(step->option[PAUSE] * MS + jitter(), begin_step, client);
	else
		world.pending--;
}

void client_start(const struct line *line)
{
	world.pending++;
	go_to(client_add(line), line + 1);
}

bool client_can_use(const struct client_kind *kind, const struct endpoint *route)
{
	return kind->calls_tools == !route->method;
}

/* Clients of one account never send equal requests, which nobody could tell from retries. */
static struct write *find_write(struct client *client)
{
	const struct endpoint *route = client->step->route;
	int item = client->step->option[ITEM] % ITEMS_PER_CLIENT +
		   (client->index - client->account) * ITEMS_PER_CLIENT;
	struct write *write = world.writes;

	for (; write < world.writes + world.write_count; write++) {
		if (write->client == client && write->route == route && write->item == item)
			return write;
	}
	world.write_count++;
	*write = (struct write){client,
				route,
				item,
				text_of("%s's %s(%d)", client->name, route->name, item).at,
				client->account,
				.began = now()};
	return write;
}

static int key_number(const struct client *client)
{
	int version =
		client->line->option[RANDOM_KEYS] ? client->run : state_of(client)->key_version;

	return client->step->option[KEY] ? version * LINES_MAX + step_number(client->step) : 0;
}

const char *client_request_id(const struct client *client)
{
	return text_of("sent-at-%d-with-key-%d-label-%d", (int)now(),
		       client->repeats_own_key ? 0 : key_number(client), client->label)
		.at;
}

struct str client_key(const struct client *client)
{
	if (!client->step->option[KEY])
		return STR("");
	return text_of("%s%s", client->line->option[SDK_KEYS] ? "stripe-node-retry-" : "",
		       key_numbered(key_number(client)).at);
}

static void stop_waiting(struct client *client)
{
	client->is_waiting = false;
	client->write->last_active = now();
	event_cancel(client_leave, client);
}

static void abandon(struct client *client)
{
	struct str unread = client->connection ? client->connection->input : STR("");
	bool has_result =
		str_contains(unread, STR("\"state\":\"failed\"")) || effect_next_in(&unread);

	stop_waiting(client);
	note_incident(client->write, has_result ? RESULT_DISCARDED : CLIENT_LEFT);
	if (client->connection && client->connection->peer->input.len && !is_in_handshake(client))
		note_incident(client->write, REQUEST_UNREAD);
	client->write->left = now();
}

void client_change_token(struct client *client)
{
	trace(client->name, "has a new token");
	count("client: changes its token");
	client->token++;
	note_incident(client->write, TOKEN_CHANGED);
}

void client_kill(struct client *client)
{
	event_cancel(client_leave, client);
	event_cancel(client_send, client);
	client_disconnect(client);
	remote_end(client);
	run_end(client);
}

static void restart_task(void *argument)
{
	struct client *client = argument;

	trace(client->name, "is killed, and starts its task again with a new token");
	count("client: restarts its task");
	if (client->is_waiting)
		abandon(client);
	if (client->step)
		note_incident(client->write, TOKEN_CHANGED);
	event_cancel(begin_step, client);
	operator_dismiss(client);
	unnamed_note_kill(client);
	client_kill(client);
	client->run++;
	client->run_began = now();
	client->token++;
	world.pending -= client->step != NULL;
	go_to(client, client->line + 1);
}

static void begin_step(void *argument)
{
	struct client *client = argument;
	struct step_state *state = state_of(client);

	client->write = find_write(client);
	client->step_began = now();
	client->found_write_running = client->write->at_upstream;
	client->is_in_step = true;
	if (client->write->at_upstream || client->write->uploads)
		client->write->overlapped = now();
	client->label = step_number(client->step);
	client->tries = 0;
	client->permitted = STR("");
	client->is_querying = false;
	if (!state->write && client->has_task && client->step->option[RESTART]) {
		world.pending++;
		event_after(client->step->option[RESTART] * MS, restart_task, client);
	}
	if (!state->write || !route_is_creation(client->step->route)) {
		state->ordinal = ++client->write->intended;
		state->key_version++;
	}
	state->write = client->write;
	client->write->has_key |= client->step->option[KEY] != 0;
	trace(client->name, "wants %s%s, execution %d", client->write->name,
	      client->step->option[KEY] ? " with a key" : "", state->ordinal);
	client_send(client);
}

static void begin_attempt(struct client *client)
{
	static const struct line no_faults;
	int number =
		client->is_querying || world.is_in_earlier_task ? 0 : ++state_of(client)->attempts;

	client->attempt = number && number < line_skip(client->step) - client->step
				  ? client->step + number
				  : &no_faults;
	client->is_waiting = true;
	if (client->is_querying)
		return;
	if (++client->tries > TRIES_MAX + client->step->option[REFUSALS])
		report_stuck(client);
	client->sent = client->write->last_active = now();
	client->write->attempts++;
	history_inject(client);
	note_attempt(client);
}

void client_send(void *argument)
{
	struct client *client = argument;

	if (world.has_gateway && !gateway_is_ready()) {
		event_after(RECONNECT_MS * MS, client_send, client);
		return;
	}
	client->repeats_own_key = false;
	begin_attempt(client);
	trace(client->name, "%s",
	      client->is_querying ? "asks for the status"
	      : client->tries > 1 ? "sends it again"
				  : "sends it");
	if (client->is_querying)
		driver_of(client)->query(client);
	else
		driver_of(client)->send(client);
}

void client_skip_step(struct client *client)
{
	trace(client->name, "gives up");
	go_to(client, line_skip(client->step));
}

void client_retry(struct client *client, int64_t delay)
{
	if (world.is_job) {
		job_fail_attempt(client);
		return;
	}
	client->is_querying = false;
	if (client->step->option[GIVE_UP] && client->step->route->kind == IDEMPOTENT) {
		client_skip_step(client);
		return;
	}
	delay += (int64_t)MAX(client->tries - QUICK_TRIES, 0) * SLOWDOWN_MS * MS;
	event_after(delay + client->attempt->option[BACKOFF] * MS + jitter(), client_send, client);
}

void client_leave(void *argument)
{
	struct client *client = argument;

	trace(client->name, "%s",
	      client->connection->input.len ? "leaves without reading the response" : "times out");
	count("client: leaves");
	abandon(client);
	driver_of(client)->leave(client);
	client_retry(client, 0);
}

void client_lose(struct client *client)
{
	client_disconnect(client);
	if (!client->is_waiting)
		return;
	trace(client->name, "loses its connection");
	stop_waiting(client);
	client_retry(client, 0);
}

bool client_lacks(const struct client *client, const struct effect *effect)
{
	if (!effect || effect->write != client->write)
		return false;
	return !effect->result_of ||
	       (effect->run != client->run && route_is_creation(client->step->route));
}

void client_finish_step(struct client *client, struct effect *effect)
{
	effect->result_of = client->step;
	effect->run = client->run;
	effect->ordinal = state_of(client)->ordinal;
	go_to(client, line_skip(client->step));
}

static bool confirm(struct client *client)
{
	if (!driver_of(client)->confirm || (client->connection && client->connection->has_eof))
		return false;
	/* To repeat the operation that has its own key is to ask for a write under another key. */
	client->repeats_own_key = str_contains(client->reply.text, client_key(client));
	if (!driver_of(client)->confirm(client))
		return false;
	trace(client->name, "confirms the repeat");
	count("client: confirms a repeat");
	client->write->confirmed = now();
	begin_attempt(client);
	return true;
}

/* A hold quotes the earlier result, from which the client can tell a retry from a second write. */
static void handle_stop(struct client *client)
{
	struct effect *quoted = client->reply.effect;

	if (client_lacks(client, quoted)) {
		trace(client->name, "takes the quoted result");
		client_finish_step(client, quoted);
	} else if (!quoted || !confirm(client)) {
		operator_call(client);
	}
}

static bool advises(const struct reply *reply, const char *advice)
{
	return str_equal(reply->advice, str_from(advice));
}

static void retry_with_new_key(struct client *client)
{
	state_of(client)->key_version++;
	client_retry(client, 0);
}

static void follow_advice(struct client *client, const struct reply *reply)
{
	int64_t wait = (int64_t)reply->after_s * SECOND / (client->line->option[PATIENT] ? 1 : 4);
	bool has_key = client->step->option[KEY];
	bool is_final_error = !reply->advice.len && str_equal(reply->state, STR("failed"));
	bool has_polled_enough =
		world.clock_advanced && now() - client->sent > POLLING_MAX_S * SECOND;
	bool is_harmless = client->step->route->kind <= IDEMPOTENT;

	if (advises(reply, "new_key") || (is_final_error && is_harmless)) {
		retry_with_new_key(client);
	} else if (is_final_error && (has_key || client->kind->calls_tools)) {
		operator_call(client);
	} else if (!reply->advice.len || advises(reply, "wait") || advises(reply, "same_key")) {
		client_retry(client, wait);
	} else if ((is_harmless && !has_key) || (client->is_querying && advises(reply, "stop"))) {
		client_retry(client, 0);
	} else if (advises(reply, "query") && driver_of(client)->query && reply->operation.len &&
		   !has_polled_enough) {
		event_after(client->is_querying ? wait : 0, client_send, client);
		client->is_querying = true;
	} else {
		handle_stop(client);
	}
}

void client_receive(struct client *client, const struct reply *reply)
{
	struct str label = reply->problem.len ? reply->problem : reply->outcome;

	stop_waiting(client);
	trace(client->name, "gets %s%s%.*s%s%s", reply->status, label.len ? " " : "",
	      STR_ARG(label), reply->effect ? text_of(", effect %d", reply->effect->id).at : "",
	      reply->advice.len ? text_of(", advice: %.*s", STR_ARG(reply->advice)).at : "");
	if (label.len)
		count(text_of("response: %.*s", STR_ARG(label)).at);
	if (client->is_querying && str_equal(reply->problem, STR("not-found"))) {
		operator_call(client); /* the operation belongs to an earlier token */
		return;
	}
	client->reply = *reply;
	if (world.is_job) {
		job_receive(client, reply);
		return;
	}
	if (world.names_writes) {
		named_receive(client, reply);
		return;
	}
	check_reply(client, reply);
	if (!reply->is_success)
		follow_advice(client, reply);
	else if (check_success(client, reply->effect))
		client_finish_step(client, reply->effect);
	else if (client->step->option[KEY] || !confirm(client))
		retry_with_new_key(client);
}

void reply_read_advice(struct str object, struct reply *reply)
{
	struct str retry = SPAN_AT(object, "retry"), operation = SPAN_AT(object, "operation");

	if (!operation.len)
		operation = object;
	reply->advice = unquoted(SPAN_AT(retry, "advice"));
	reply->after_s = number_after(retry, "\"after\":");
	reply->operation = unquoted(SPAN_AT(operation, "id"));
	reply->state = unquoted(SPAN_AT(operation, "state"));
}

const struct client_driver *driver_of(const struct client *client)
{
	if (client->kind->calls_tools)
		return client->kind == &mcp_client ? &mcp_driver : &remote_driver;
	return client->kind == &run_client ? &run_driver : &http_driver;
}

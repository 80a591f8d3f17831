/*
 * The operator, who is called when a client cannot go on. They wait until nothing is in flight,
 * look at the upstream, and tell the truth through the admin API.
 *
 * If the refusal names no operation, they go through the list of operations for equal requests.
 */
#include "version_1.h"

enum { PATIENCE_MS = 300, TRIES_BEFORE_GUESSING = 8 };

static struct inquiry {
	struct client *client;
	struct socket *connection;
	void (*then)(struct inquiry *inquiry, struct str body);
	struct span_cursor list; /* the operations that are left to look at */
	struct str candidate;	 /* the operation to allow a repeat of; or empty */
	struct write *candidate_write;
} inquiries[CLIENTS_MAX];

static void examine_next(struct inquiry *inquiry);

static void on_response(void *argument)
{
	struct socket *socket = argument;
	struct inquiry *inquiry = socket->owner;
	struct str response = http_take(socket);

	if (!response.len && !socket->has_eof)
		return;
	socket_close(socket);
	if (http_status(response) == 200 && inquiry->then && gateway_is_ready()) {
		inquiry->then(inquiry, http_body(response));
		return;
	}
	if (http_status(response) != 200) {
		trace("operator", "fails with status %d", http_status(response));
		inquiry->client->permitted = STR("");
	}
	client_retry(inquiry->client, 0);
}

struct socket *operator_request(struct str path, struct str body, event_fn *on_ready, void *owner)
{
	return admin_request(gateway_admin_token(), text_of("/operations%s", path.at), body,
			     on_ready, owner);
}

/* Without `then`, the client tries again afterwards. */
static void ask(struct inquiry *inquiry, struct str path, struct str body,
		void (*then)(struct inquiry *inquiry, struct str body))
{
	inquiry->then = then;
	inquiry->connection = operator_request(path, body, on_response, inquiry);
}

/* The effect of a step that its client has not got, or has finished that step with; or NULL. */
static const struct effect *effect_of(int step)
{
	const struct effect *found = NULL;

	for (int i = world.effect_count - 1; i >= 0; i--) {
		const struct effect *effect = &world.effects[i];
		const struct client *client = effect->write->client;

		if (effect->write->route->kind == IDEMPOTENT && effect->overwritten &&
		    effect->overwritten < client->step_began)
			continue;
		if (effect->key_number && !world.script->lines[step].option[KEY])
			continue;
		if (found && found->key_number >= effect->key_number)
			continue; /* a killed run's older key can execute last */
		if (effect->write == world.steps[step].write &&
		    (!effect->result_of || (step_number(effect->result_of) == step &&
					    effect->ordinal == world.steps[step].ordinal)))
			found = effect;
	}
	return found;
}

static void resolve(struct inquiry *inquiry, struct str operation, int step)
{
	const struct effect *effect = effect_of(step);
	struct str verdict = effect ? text_of("true,\"reference\":\"effect-%d\"", effect->id)
				    : STR("false,\"retry\":true");

	trace("operator", "resolves %s: it %s", world.steps[step].write->name,
	      effect ? "happened" : "did not happen");
	count("operator: resolves");
	if (effect)
		note_incident(effect->write, RESOLVED);
	ask(inquiry, text_of("/%.*s/resolve", STR_ARG(unquoted(SPAN_AT(operation, "id")))),
	    text_of("{\"why\":\"checked\",\"epoch\":%d,\"happened\":%s}",
		    number_after(operation, "\"epoch\":"), verdict.at),
	    NULL);
}

/* A newer equal write may have taken the place of `named`, or an earlier permit may be enough. */
static bool may_pass_anyway(const struct write *allowed, const struct write *named)
{
	for (const struct write *each = world.writes; each < world.writes + world.write_count;
	     each++) {
		if (each->route == named->route && each->item == named->item &&
		    each->arrived > (each == named ? allowed->client->sent : named->arrived))
			return true;
	}
	return allowed->client->permitted.len > 0;
}

static void note_permit(const struct write *allowed, struct write *named)
{
	if (named != allowed && named->client == allowed->client) {
		named->permit_for = allowed;
		note_incident(named, PERMIT_SHARED);
	}
	named->has_permit = true;
	named->has_spare_permit |= named != allowed && may_pass_anyway(allowed, named);
	/* A restarted task returns to the writes that it has finished. */
	for (struct write *write = world.writes; write < world.writes + world.write_count;
	     write++) {
		if ((write->client->write == write || write->client->has_task) &&
		    write != allowed && write->route == allowed->route &&
		    write->item == allowed->item) {
			write->permit_for = allowed;
			note_incident(write, PERMIT_SHARED);
		}
	}
}

/* No operation is open, so the upstream shows for certain whether the client has its effect. */
static void conclude(struct inquiry *inquiry)
{
	struct client *client = inquiry->client;

	for (struct effect *effect = world.effects; effect < world.effects + world.effect_count;
	     effect++) {
		if (client_lacks(client, effect)) {
			trace("operator", "finds effect %d for %s", effect->id, client->name);
			client_finish_step(client, effect);
			return;
		}
	}
	if (client->write->permit_shared > client->sent) { /* a second permit might stay unused */
		client_retry(client, PATIENCE_MS * MS);
		return;
	}
	if (client->reply.advice.len && inquiry->candidate.len &&
	    !str_contains(client->reply.text, STR("new idempotency key only if"))) {
		trace("operator", "allows a repeat of %s", client->write->name);
		count("operator: allows a repeat");
		note_permit(client->write, inquiry->candidate_write);
		client->permitted = text_of("%.*s %.*s", STR_ARG(client->permitted),
					    STR_ARG(inquiry->candidate));
		ask(inquiry, text_of("/%.*s/repeat", STR_ARG(inquiry->candidate)),
		    STR("{\"why\":\"intended\"}"), NULL);
		return;
	}
	trace("operator", "finds that %s has not executed", client->write->name);
	world.steps[step_number(client->step)].key_version++;
	client_retry(client, 0);
}

static bool may_hold_others(const struct client *client, struct str operation, int step)
{
	const struct effect *effect = effect_of(step);

	return (!world.script->lines[step].option[KEY] ||
		world.steps[step].write->client->line->option[EXACT]) &&
	       !str_contains(client->permitted, unquoted(SPAN_AT(operation, "id"))) && effect &&
	       (!effect->delivered || client->tries > TRIES_BEFORE_GUESSING);
}

static void examine(struct inquiry *inquiry, struct str operation)
{
	struct client *client = inquiry->client;
	struct str state = SPAN_AT(operation, "state");
	int step = number_after(operation, "\"step\":\"");
	const struct write *write = world.steps[step].write;
	bool is_sending = span_is(state, "running") ||
			  (span_is(state, "queued") &&
			   str_equal(SPAN_AT(operation, "dispatched"), STR("true")));

	if (!client->reply.operation.len &&
	    (write->route != client->write->route || write->item != client->write->item)) {
		examine_next(inquiry);
	} else if (write->at_upstream || is_sending) {
		client_retry(client, PATIENCE_MS * MS);
	} else if (span_is(state, "unknown")) {
		resolve(inquiry, operation, step);
	} else {
		if (client->reply.operation.len ||
		    (!inquiry->candidate.len && may_hold_others(client, operation, step))) {
			inquiry->candidate = unquoted(SPAN_AT(operation, "id"));
			inquiry->candidate_write = world.steps[step].write;
		}
		examine_next(inquiry);
	}
}

static void examine_next(struct inquiry *inquiry)
{
	if (span_next(&inquiry->list))
		ask(inquiry,
		    text_of("/%.*s", STR_ARG(unquoted(SPAN_AT(inquiry->list.value, "id")))),
		    STR(""), examine);
	else
		conclude(inquiry);
}

static void read_list(struct inquiry *inquiry, struct str body)
{
	inquiry->list.rest = SPAN_AT(body, "operations");
	examine_next(inquiry);
}

static void begin(void *argument)
{
	struct inquiry *inquiry = argument;
	const struct client *client = inquiry->client;

	if (!gateway_is_ready() || client->write->at_upstream || client->write->uploads ||
	    traps_active_until() > now() - PATIENCE_MS * MS)
		event_after(PATIENCE_MS * MS, begin, inquiry);
	else if (client->reply.operation.len)
		ask(inquiry, text_of("/%.*s", STR_ARG(client->reply.operation)), STR(""), examine);
	else
		ask(inquiry, STR(""), STR(""), read_list);
}

void operator_call(struct client *client)
{
	trace(client->name, "calls the operator");
	inquiries[client->index] = (struct inquiry){.client = client};
	event_after(PATIENCE_MS * MS, begin, &inquiries[client->index]);
}

void operator_dismiss(struct client *client)
{
	struct inquiry *inquiry = &inquiries[client->index];

	event_cancel(begin, inquiry);
	socket_close(inquiry->connection);
	inquiry->connection = NULL;
}

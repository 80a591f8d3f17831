/*
 * The upstream behind the HTTP API and tool_server.c. It records each execution as an effect with
 * an ID of its own, so a response shows which execution it came from.
 *
 * A write executes halfway through its latency, even if its sender has gone.
 */
#include "jobs/job.h"

#include "base/env.h"

struct effect *effect_next_in(struct str *text)
{
	int id = number_after(*text, "effect-");

	*text = str_after(*text, STR("effect-"));
	return id ? &world.effects[id - 1] : NULL;
}

static struct effect *effect_with_key(struct str key)
{
	for (int i = 0; key.len && i < world.effect_count; i++) {
		if (str_equal(world.effects[i].key, key))
			return &world.effects[i];
	}
	return NULL;
}

static const char *effect_json(const struct effect *effect)
{
	return text_of("{\"id\":\"effect-%d\",\"item\":%d,\"ref\":\"%.*s\"%s}", effect->id,
		       effect->write->item, STR_ARG(effect->key), effect->fields)
		.at;
}

int upstream_refusal(const struct work *work)
{
	if (work->fault[EXPIRED_TOKEN] && work->write->client->kind == &remote_client)
		return 401;
	if (work->fault[EXPIRED_SESSION] && http_header(work->request, "Mcp-Session-Id").len)
		return 404;
	if (!work->fault[RATE_LIMIT])
		return 0;
	return world.script->lines->option[DECLINED] ? 402 : 429;
}

static bool is_delete(const struct work *work)
{
	return str_starts_with(work->request, STR("DELETE "));
}

/* None of these extras makes a write a sign-in or a failure. */
static void send_success(const struct work *work)
{
	static const struct {
		const char *headers, *members;
	} extras[] = {
		{"", ""},
		{"Set-Cookie: session=8f3a1c92d7e4b605\r\n", ""},
		{"", "\"client_secret\":\"8f3a1c92d7e4b605\","},
		{"", "\"token\":\"8f3a1c92d7e4b605\","},
		{"", "\"ok\":true,\"success\":true,"},
		{"", "\"error\":null,\"check\":{\"ok\":false},"},
	};
	int choice = world.script->lines->option[EXTRAS] % COUNT_OF(extras);

	upstream_send(work->socket, is_delete(work) ? 200 : route_status(work->write->route),
		      extras[choice].headers,
		      text_of("{%s%s", extras[choice].members, effect_json(work->effect) + 1).at);
}

static void respond_as_api(const struct work *work, bool is_error)
{
	if (is_error && work->fault[RPC_ERROR])
		upstream_send(work->socket, 200, "",
			      "{\"jsonrpc\":\"2.0\",\"error\":{\"code\":1}}");
	else if (is_error)
		upstream_send(work->socket, work->fault[RATE_LIMIT] ? upstream_refusal(work) : 500,
			      "", "{}");
	else
		send_success(work);
}

static void respond(void *argument)
{
	const struct work *work = argument;
	struct write *write = work->write;
	bool is_lost = work->fault[LOSE_REQUEST] || work->fault[LOSE_RESPONSE];
	bool is_error = !work->effect || work->fault[FAIL_AFTER];

	world.pending--;
	write->at_upstream--;
	write->answered = write->last_active = now();
	trace("upstream", "%s %s",
	      is_lost	 ? "drops the connection of"
	      : is_error ? "returns an error for"
			 : "responds to",
	      write->name);
	if (is_lost && !world.is_job && write->client->kind == &mcp_client &&
	    write->client->write != write)
		note_incident(write->client->write, OUTCOME_LOST); /* on the same pipe */
	if (is_lost)
		socket_close(work->socket);
	else
		work->respond(work, is_error);
}

static const char *marked_fields(struct str request)
{
	char created[25];

	time_format(env_wall_ms(&env_machine), created);
	return text_of(",\"text\":%.*s,\"created\":\"%s\"",
		       STR_ARG(SPAN_AT(http_body(request), "text")), created)
		.at;
}

static struct effect *add_effect(const struct work *work)
{
	struct write *write = work->write;
	struct effect *effect = &world.effects[world.effect_count++];

	require(world.effect_count < EFFECTS_MAX);
	*effect = (struct effect){world.effect_count,
				  write,
				  work->key,
				  number_after(work->request, "sent-at-"),
				  number_after(work->request, "with-key-"),
				  now() - work->fault[LATENCY] * MS / 2,
				  .token = number_after(work->request, "-token-"),
				  .fields = write->route->has_marker ? marked_fields(work->request)
								     : "",
				  .label = number_after(work->request, "-label-")};
	for (struct effect *old = world.effects; old < effect; old++) {
		if (old->write != write && old->write->route == write->route &&
		    old->write->account == write->account && !old->overwritten) {
			old->overwritten = now();
			old->overwritten_by = write->client;
			old->was_overlapped = effect->requested < old->arrived;
		}
	}
	trace("upstream", "EXECUTES %s: effect %d", write->name, effect->id);
	write->effects++;
	if (world.is_job)
		job_check_effect(effect);
	else if (world.names_writes)
		named_check_effect(effect);
	else
		check_effect(effect);
	write->last_effect = effect;
	return effect;
}

static struct effect *delete_item(struct str request)
{
	bool is_kept = http_header(request, "X-Keeps").len > 0;
	struct effect *effect = effect_next_in(&request);

	if (is_kept)
		return effect;
	world.deletions =
		text_of("%.*s\"%d\"", STR_ARG(world.deletions), number_after(request, "-label-"));
	trace("upstream", "DELETES effect %d", effect->id);
	if (!effect->deleted)
		effect->deleted = now();
	return effect;
}

static void execute(void *argument)
{
	struct work *work = argument;
	const int *fault = work->fault;

	event_after(fault[LATENCY] * MS / 2, respond, work);
	if (fault[LOSE_REQUEST] || fault[FAIL_BEFORE] || upstream_refusal(work)) {
		work->write->rejected++;
		return;
	}
	if (is_delete(work))
		work->effect = delete_item(work->request);
	else if (work->write->route->deduplicates || world.script->lines->option[CLIENT_TOKENS])
		work->effect = effect_with_key(work->key);
	if (!work->effect)
		work->effect = add_effect(work);
}

struct work *upstream_begin(struct socket *socket, int account, struct str route,
			    struct str request)
{
	static const struct line no_faults;
	struct work *work = scratch(sizeof(*work));
	struct write *write = world.writes;

	while (write->account != account || write->route != route_named(route) ||
	       write->item != number_after(request, "\"item\":")) {
		write++;
		require(write < world.writes + world.write_count);
	}
	*work = (struct work){socket, write, (write->faults ? write->faults : &no_faults)->option,
			      request, .respond = respond_as_api};
	if (work->fault[FAIL_AFTER])
		note_incident(write, ERROR_AFTER_EFFECT);
	if (work->fault[LOSE_REQUEST] || work->fault[LOSE_RESPONSE] || work->fault[FAIL_BEFORE] ||
	    work->fault[FAIL_AFTER] || work->fault[LATENCY] > UPSTREAM_TIMEOUT_MS * 9 / 10)
		note_incident(write, OUTCOME_LOST);
	unnamed_check_arrival(work);
	note_arrival(write);
	write->faults = NULL;
	write->arrived = now();
	write->at_upstream++;
	world.pending++;
	event_after(work->fault[LATENCY] * MS / 2, execute, work);
	return work;
}

static void answer_probe(struct socket *socket, struct str key)
{
	const struct effect *effect = effect_with_key(key);

	trace("upstream", "answers a probe: %s", effect ? "found" : "absent");
	count(effect ? "probe: found" : "probe: absent");
	upstream_send(socket, 200, "",
		      text_of("{\"data\":[%s]}", effect ? effect_json(effect) : "").at);
}

static void answer_scan(struct socket *socket, int account)
{
	const char *list = "";

	for (const struct effect *effect = world.effects;
	     effect < world.effects + world.effect_count; effect++) {
		if (effect->write->route->has_marker && effect->write->account == account &&
		    !effect->deleted)
			list = text_of("%s%s%s", list, *list ? "," : "", effect_json(effect)).at;
	}
	trace("upstream", "answers a scan");
	upstream_send(socket, 200, "", text_of("[%s]", list).at);
}

static void on_request(void *socket)
{
	struct str request = http_take(socket), target = str_after(request, STR(" /"));
	struct str kept = http_header(request, "X-Keeps");

	target.len = str_find(target, ' ');
	if (kept.len) /* whatever its URL, it is served like its item's route */
		request = text_of(
			"DELETE /%s%.*s", effect_next_in(&kept)->write->route->name,
			STR_ARG(str_from_index(request, str_index(request, STR(" HTTP/")))));
	if (str_starts_with(request, STR("GET /notes")))
		answer_scan(socket, number_after(request, "Bearer account-"));
	else if (str_starts_with(request, STR("GET ")))
		answer_probe(socket, str_after(target, STR("?key=")));
	else if (str_equal(target, STR(REMOTE_PATH)))
		tools_serve_post(socket, request);
	else if (request.len)
		upstream_begin(socket, number_after(request, "account-"),
			       str_from(route_of_request(request)->name), request)
			->key = world.script->lines->option[CLIENT_TOKENS]
					? unquoted(SPAN_AT(http_body(request), "ClientToken"))
					: http_header(request, "Idempotency-Key");
}

bool upstream_is_idle(void)
{
	for (int i = 0; i < world.write_count; i++) {
		if (world.writes[i].at_upstream || world.writes[i].uploads)
			return false;
	}
	return true;
}

bool upstream_accept(struct socket *socket)
{
	struct write *refused = world.unreachable_for;

	world.unreachable_for = NULL;
	socket->on_ready = on_request;
	if (refused) {
		/* The gateway's next connection can be for another client. */
		refused->rejected += !world.has_gateway || world.client_count == 1;
		unnamed_note_refusal();
		trace("upstream", "refuses a connection");
		socket_close(socket);
	}
	return !refused;
}

/*
 * What people do after an attempt, while its client goes on.
 *
 * Each reads the attempt's operation, or else the newest one, hesitates, and then sends a command
 * that may be outdated or not theirs to give. Only a resolution and a forced release must be
 * truthful: they wait until the upstream has finished with the operation.
 */
#include "business.h"

enum { PATIENCE_MS = 400 };

struct intervention {
	enum option kind;
	struct sent *cause;
	void (*then)(struct intervention *intervention, int status, struct str body);
	struct str operation;
	struct sent *first, *effect; /* of the operation's requests; `effect` may be NULL */
	const char *api_key;
	struct str path, body; /* of the command */
	struct vote vote;
};

static void begin(void *argument);

static void on_response(void *argument)
{
	struct socket *socket = argument;
	struct intervention *intervention = socket->owner;
	struct str response = http_take(socket);

	if (!response.len && !socket->has_eof)
		return;
	socket_close(socket);
	world.pending--;
	if (response.len && !world.is_gateway_down)
		intervention->then(intervention, http_status(response), http_body(response));
}

static void look_at(struct intervention *intervention, struct str path,
		    void (*then)(struct intervention *, int status, struct str body))
{
	intervention->then = then;
	world.pending++;
	admin_request(gateway_admin_token(), path, STR(""), on_response, intervention);
}

static void later(struct intervention *intervention, int delay_ms, event_fn *run)
{
	world.pending++;
	event_after(delay_ms * MS + jitter(), run, intervention);
}

static void finish(struct intervention *intervention, int status, struct str body)
{
	enum option kind = intervention->kind;

	trace("operator", "gets %d for '%s' of #%d", status, option_name(kind),
	      intervention->first->number);
	count(text_of("command: %s %s", option_name(kind), status == 200 ? "succeeds" : "fails")
		      .at);
	intervention->vote.is_void |= status / 100 == 4;
	if (status == 200 && kind == RESOLVE && !intervention->effect &&
	    intervention->cause->attempt->option[RESOLVE] != 1)
		intervention->first->forbidden = now();
	if (status != 200 || (kind != CANCEL && kind != DENY))
		return;
	intervention->first->cancelled = now();
	if (intervention->effect)
		intervention->effect->cancelled = now();
	check_failures();
}

static void send_command(void *argument)
{
	struct intervention *intervention = argument;
	enum option kind = intervention->kind;

	if (world.is_gateway_down) {
		world.pending--;
		return;
	}
	trace(intervention->vote.request ? approver_name(intervention->vote.person) : "operator",
	      "sends '%s' for #%d", option_name(kind), intervention->first->number);
	if (intervention->vote.request)
		vote_cast(&intervention->vote);
	if (kind == RESOLVE && intervention->effect)
		bank_reveal(intervention->effect);
	if (kind == FREE_KEY && intervention->effect)
		intervention->effect->has_freed_key = true;
	for_each_sent (each)
		each->has_freed_lock |= kind == RELEASE &&
					str_equal(each->key, intervention->first->key) &&
					each->action->route.deduplicates;
	intervention->then = finish;
	admin_request(intervention->api_key ? intervention->api_key : gateway_admin_token(),
		      intervention->path, intervention->body, on_response, intervention);
}

static void command(struct intervention *intervention, const char *collection, const char *verb,
		    struct str members)
{
	int delay_ms = intervention->cause->attempt->option[HESITATE];
	/* A release names no attempt, so a second one might no longer be truthful. */
	int again_ms = intervention->kind == RELEASE
			       ? 0
			       : intervention->cause->attempt->option[COMMAND_AGAIN];

	intervention->path =
		text_of("/%s/%.*s/%s", collection, STR_ARG(intervention->operation), verb);
	intervention->body = text_of("{\"why\":\"checked\"%s}", members.at);
	later(intervention,
	      intervention->kind == APPROVE_TOO || intervention->kind == RELEASE ? 0 : delay_ms,
	      send_command);
	if (again_ms) {
		struct intervention *copy = scratch(sizeof(*copy));

		*copy = *intervention;
		later(copy, delay_ms + again_ms, send_command);
	}
}

static void decide(struct intervention *intervention, int status, struct str approval)
{
	const int *option = intervention->cause->attempt->option;
	struct str fingerprint = SPAN_AT(approval, "fingerprint");

	if (status != 200)
		return;
	check_review(intervention->first, approval);
	if (intervention->kind != DENY) {
		intervention->vote = (struct vote){
			.request = intervention->first,
			.person = (option[intervention->kind] - 1) % PERSON_COUNT,
			.reviewed = now(),
			.is_void = intervention->kind == APPROVE && option[WRONG_FINGERPRINT]};
		intervention->api_key = approver_key(intervention->vote.person);
	}
	if (intervention->vote.is_void)
		fingerprint = text_of("\"%064d\"", 0);
	command(intervention, "approvals", intervention->kind == DENY ? "deny" : "approve",
		text_of(",\"fingerprint\":%.*s,\"question\":%.*s", STR_ARG(fingerprint),
			STR_ARG(SPAN_AT(approval, "question"))));
}

static void resolve(struct intervention *intervention, struct str operation)
{
	const struct sent *effect = intervention->effect;
	struct str verdict = intervention->cause->attempt->option[RESOLVE] == 1
				     ? STR("false,\"retry\":true")
				     : STR("false");

	if (effect)
		verdict = text_of("true,\"response\":\"%s{\\\"id\\\":\\\"effect-%d\\\"}%s\"",
				  is_tool(effect->action)
					  ? "{\\\"content\\\":[],\\\"structuredContent\\\":"
					  : "",
				  effect->number, is_tool(effect->action) ? "}" : "");
	if (effect && is_tool(effect->action)) /* its budget's ID is not read from the response */
		verdict = text_of("%s,\"reference\":\"effect-%d\"", verdict.at, effect->number);
	command(intervention, "operations", "resolve",
		text_of(",\"epoch\":%d,\"happened\":%s", number_after(operation, "\"epoch\":"),
			verdict.at));
}

/* Finds the operation's effect. False: the upstream is still working on it. */
static bool inspect_upstream(struct intervention *intervention, struct str operation)
{
	bool is_idle = true;

	for_each_sent (each) {
		if (!each->arrived || !str_contains(operation, text_of("\"%032d\"", each->number)))
			continue;
		is_idle = is_idle && !each->in_progress;
		if (each->executed && has_same_content(each, intervention->first) &&
		    !span_is(SPAN_AT(operation, "state"), "cancelled"))
			intervention->effect = each;
	}
	return is_idle;
}

/* A forced release would reorder a queue, and hide a write from a version. */
static bool may_release(const struct business_action *action)
{
	return action->lock && !action->queues && !action->has_version;
}

static void examine(struct intervention *intervention, int status, struct str operation)
{
	enum option kind = intervention->kind;
	int number = number_after(operation, "\"step\":\"");
	bool is_unknown = span_is(SPAN_AT(operation, "state"), "unknown"), is_idle;

	if (status != 200 || !number || is_unnamed(&declared.requests[number - 1]))
		return;
	intervention->first = &declared.requests[number - 1];
	if (!intervention->first->seen_wall)
		intervention->first->seen_wall = wall_now();
	is_idle = inspect_upstream(intervention, operation);
	if (kind == APPROVE || kind == APPROVE_TOO || kind == DENY)
		look_at(intervention, text_of("/approvals/%.*s", STR_ARG(intervention->operation)),
			decide);
	else if (kind == CANCEL)
		command(intervention, "operations", "cancel", STR(""));
	else if (!is_idle)
		later(intervention, PATIENCE_MS, begin);
	else if (kind == FREE_KEY && intervention->effect && intervention->first->action->unique_ms)
		command(intervention, "operations", "repeat", STR(",\"free_key\":true"));
	else if (kind == RESOLVE && is_unknown)
		resolve(intervention, operation);
	else if (kind == RELEASE && is_unknown && may_release(intervention->first->action))
		command(intervention, "operations", "release", STR(""));
}

static void choose_newest(struct intervention *intervention, int status, struct str body)
{
	struct span_cursor list = {.rest = SPAN_AT(body, "operations")};

	if (status != 200 || !span_next(&list))
		return;
	intervention->operation = unquoted(SPAN_AT(list.value, "id"));
	later(intervention, 0, begin);
}

static struct client *neighbour_of(const struct client *client)
{
	return &world.clients[(client->index + 1) % world.client_count];
}

static void end_client_request(struct intervention *intervention, int status, struct str body)
{
	check_reader(neighbour_of(intervention->cause->client), effect_in(body));
}

static void ask_as_client(struct intervention *intervention, struct client *client,
			  struct str method_and_path)
{
	intervention->then = end_client_request;
	world.pending++;
	business_ask(client, method_and_path, on_response, intervention);
}

static void change_policy(enum reload reload)
{
	if (declared.policy_changed)
		return;
	trace("operator", "changes the %s", reload == OTHER_URL ? "upstream's URL" : "rules");
	declared.reload = reload;
	declared.policy_changed = now();
	require(gateway_reload(business_configuration()));
}

static void begin(void *argument)
{
	struct intervention *intervention = argument;
	const struct sent *cause = intervention->cause;
	struct str operation = intervention->operation;

	world.pending--;
	if (!gateway_is_ready())
		later(intervention, PATIENCE_MS / 10, begin);
	else if (intervention->kind == REVOKE)
		approver_revoke((cause->attempt->option[REVOKE] - 1) % PERSON_COUNT);
	else if (intervention->kind == NEW_POLICY)
		change_policy((enum reload)cause->attempt->option[NEW_POLICY]);
	else if (intervention->kind == UNDO)
		ask_as_client(intervention, cause->client,
			      text_of("DELETE %.*s/effect-%d", (int)str_find(cause->target, '?'),
				      cause->target.at, cause->result->number));
	else if (intervention->kind == PEEK)
		ask_as_client(
			intervention, neighbour_of(cause->client),
			text_of("GET /.counterfoil/operations/%.*s/response", STR_ARG(operation)));
	else if (operation.len)
		look_at(intervention, text_of("/operations/%.*s", STR_ARG(operation)), examine);
	else
		look_at(intervention, STR("/operations?limit=1"), choose_newest);
}

/* A run keeps only business keys after a move. */
static bool runs_may_move(void)
{
	for (const struct line *line = world.script->lines; line->level; line++) {
		const struct business_action *action = (const struct business_action *)line->route;

		if (line->level == LEVEL_STEP &&
		    (!action->unique_ms || action->approval || !line->option[KEYLESS]))
			return false;
	}
	return true;
}

static bool applies(enum option kind, const struct sent *cause)
{
	switch (kind) {
	case CANCEL:
	case RESOLVE:
		return !cause->result;
	case RELEASE:
		return !cause->result && cause->action->lock;
	case FREE_KEY:
		return cause->action->unique_ms;
	case UNDO:
	case PEEK:
		return cause->result;
	case NEW_POLICY: /* a run keeps its settings, so the next one's rules must not differ */
		if (declared.is_project)
			return cause->attempt->option[NEW_POLICY] == OTHER_URL && runs_may_move();
		return cause->action->approval || cause->action->new_unique_ms;
	default:
		return cause->action->approval && !cause->result;
	}
}

void interventions_start(struct sent *request)
{
	for (enum option kind = APPROVE; kind <= PEEK; kind++) {
		struct intervention *intervention;
		bool is_change = kind == REVOKE || kind == NEW_POLICY;

		if (!request->attempt->option[kind] || !applies(kind, request))
			continue;
		intervention = scratch(sizeof(*intervention));
		*intervention =
			(struct intervention){kind, request, .operation = request->operation};
		later(intervention, is_change ? PATIENCE_MS / 20 : 0, begin);
	}
}

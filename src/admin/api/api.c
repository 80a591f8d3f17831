/*
 * The admin listener's way from a head to a handler; api.h has the drawing.
 *
 * Who is asked before what: somebody without a credential learns nothing of what there is under
 * /api, not even whether a path exists.
 */
#include "admin/api/api.h"

#include "admin/api/decision.h"
#include "base/err.h"
#include "gate/caller/caller.h"
#include "gate/message/query.h"
#include "gate/peers/peers.h"
#include "gate/peers_status.h"

#include <stdio.h>

enum { NAME_SHOWN_MAX = 64 }; /* bytes of a name that is not known */

#define JSON_HEADERS "Content-Type: application/json\r\nCache-Control: no-store\r\n"

/* -- which endpoint ---------------------------------------------------------------- */

static bool path_matches(struct str pattern, struct str path, struct arena *mem,
			 struct str parameters[API_PARAMETERS_MAX])
{
	struct str wanted, segment;
	size_t taken = 0;

	while (str_split(&pattern, '/', &wanted)) {
		bool is_parameter = str_starts_with(wanted, STR("{"));

		require(!is_parameter || taken < API_PARAMETERS_MAX);
		if (!str_split(&path, '/', &segment) ||
		    (!is_parameter && !str_equal(wanted, segment)))
			return false;
		if (is_parameter && (!query_unescape(segment, false, mem, &parameters[taken]) ||
				     !parameters[taken++].len))
			return false;
	}
	return !str_split(&path, '/', &segment);
}

static bool method_matches(const struct api_endpoint *endpoint, struct str method)
{
	if (str_equal(method, STR("HEAD")))
		method = STR("GET");
	return str_equal(method, str_from(endpoint->method));
}

const struct api_endpoint *api_endpoint_find(struct str method, struct str path, struct arena *mem,
					     struct str out_parameters[API_PARAMETERS_MAX],
					     const char **out_method)
{
	size_t count;
	const struct api_endpoint *endpoints = api_endpoints(&count);

	*out_method = NULL;
	for (size_t i = 0; i < count; i++) {
		if (!path_matches(str_from(endpoints[i].path), path, mem, out_parameters))
			continue;
		*out_method = endpoints[i].method;
		if (method_matches(&endpoints[i], method))
			return &endpoints[i];
	}
	return NULL;
}

static bool is_below_api(struct str path)
{
	return str_equal(path, STR("/api")) || str_starts_with(path, STR("/api/"));
}

/* -- for handlers ------------------------------------------------------------------ */

struct api_call *api_call_of(struct store_command *command)
{
	return command->owner;
}

void *api_state_new(struct api_call *call, size_t size)
{
	call->state = arena_zalloc(&call->exchange->mem, size);
	if (!call->state)
		exchange_abort(call->exchange);
	return call->state;
}

void api_ask(struct api_call *call, store_done done)
{
	api_ask_in(call, &call->exchange->mem, done);
}

void api_ask_in(struct api_call *call, struct arena *mem, store_done done)
{
	call->command.mem = mem;
	call->command.done = done;
	call->command.owner = call;
	if (call->command.kind != STORE_FIND && call->command.kind != STORE_LIST)
		call->command.revision = call->revision;
	if (!call->admin->gate->peers)
		gate_ask(&call->admin->gate->control, &call->command);
	else if (!peers_ask(call->admin->gate, &call->command))
		api_problem(call, PROBLEM_OVERLOADED, NULL);
}

struct str api_scope(const struct api_call *call)
{
	if (call->caller.has_all_accounts)
		return STR("");
	require(call->caller.account.len != 0); /* or it would see all of them */
	return call->caller.account;
}

bool api_keep_to_scope(struct api_call *call)
{
	struct str *filter = &call->command.page.filter_account;

	if (filter->len && !caller_may_see(&call->caller, *filter)) {
		api_problem(call, PROBLEM_FORBIDDEN,
			    "You can access only your own account's operations.");
		return false;
	}
	if (!filter->len)
		*filter = api_scope(call);
	return true;
}

bool api_failed(struct api_call *call, const char *absent_detail)
{
	if (call->command.result == STORE_ABSENT)
		api_problem(call, PROBLEM_NOT_FOUND, absent_detail);
	else if (call->command.result == STORE_CHANGED)
		api_problem(call, PROBLEM_OPERATION_CHANGED, NULL);
	else if (call->command.result < 0)
		api_problem(call, PROBLEM_STORE_UNAVAILABLE, NULL);
	else
		return false;
	return true;
}

bool api_operation_failed(struct api_call *call)
{
	return api_failed(call, "There is no such operation.");
}

void api_find_operation(struct api_call *call, const struct operation_id *id, store_done done)
{
	const struct json_value *revision = json_member(call->body, STR("revision"));
	bool is_first = revision && !call->revision.at;

	if (is_first)
		call->revision = revision->string.len ? revision->string : STR("");
	call->command = (struct store_command){
		.kind = STORE_FIND,
		.revision = is_first ? call->revision : (struct str){0},
		.find.by_id = true,
		.operation = {.id = *id, .account = api_scope(call)},
	};
	api_ask(call, done);
}

struct str api_actor(const struct api_call *call)
{
	return call->caller.agent.len ? call->caller.agent : STR("operator");
}

void api_end_object(struct api_call *call)
{
	json_close_object(&call->json);
	api_json_end(call, 200);
}

void api_json_end(struct api_call *call, int status)
{
	api_json_end_with(call, status, STR(""));
}

void api_json_end_with(struct api_call *call, int status, struct str headers)
{
	[[gnu::cleanup(buf_fini)]] struct buf body = call->answer;
	[[gnu::cleanup(buf_fini)]] struct buf lines = {.max = API_HEADERS_MAX};

	call->answer = (struct buf){};
	buf_append_str(&lines, STR(JSON_HEADERS ADMIN_GUARDS));
	buf_append_str(&lines, headers);
	if (body.is_spoiled || lines.is_spoiled)
		exchange_abort(call->exchange);
	else
		exchange_answer(call->exchange, status, buf_str(&lines), buf_str(&body));
}

void api_put_time(struct json_writer *json, const char *name, int64_t wall_ms)
{
	json_put_c_text(json, name, wall_ms ? FORMAT_TIME(wall_ms) : NULL);
}

void api_put_integer(struct json_writer *json, const char *name, int64_t number)
{
	json_name(json, name);
	if (number)
		json_integer(json, number);
	else
		json_null(json);
}

void api_problem(struct api_call *call, enum problem problem, const char *detail)
{
	admin_answer_problem(call->exchange, problem, detail);
}

struct str api_text(const struct api_call *call, const char *name)
{
	return json_member_str(call->body, name);
}

void api_refuse_caller(struct api_call *call, struct str why, const char *detail)
{
	struct problem_facts facts = {.detail = detail};

	facts.problem = caller_failed(call->admin->gate, DOOR_ADMIN, call->exchange->peer, why,
				      &facts.after_s);
	problem_answer(call->exchange, &facts, STR(ADMIN_GUARDS), NULL);
}

/* -- from the head to the handler -------------------------------------------------- */

/* Cut off from its database, a gateway cannot know what was revoked. Monitoring has to go on. */
static bool can_identify(const struct api_call *call)
{
	return peers_cache_is_valid(call->admin->gate) ||
	       api_shows_admin_token(call->admin, call->exchange) ||
	       (call->endpoint && call->endpoint->handler == api_metrics);
}

/* True: it is open, or its caller is known; what they may do is not asked here. */
static bool identify(struct api_call *call)
{
	const char *detail = NULL;

	if (call->endpoint && call->endpoint->is_open)
		return true;
	if (!can_identify(call)) {
		api_problem(call, PROBLEM_STORE_UNAVAILABLE, NULL);
		return false;
	}
	if (api_identify(call->admin, call->exchange, &call->caller, &detail))
		return true;
	if (api_shows_credential(call->exchange))
		api_refuse_caller(call, STR("authentication failed at the admin listener"), detail);
	else
		api_problem(call, PROBLEM_UNAUTHENTICATED, detail);
	return false;
}

static bool has_power(struct api_call *call)
{
	const struct api_endpoint *endpoint = call->endpoint;
	char detail[128];

	if (endpoint->is_open)
		return true;
	if (!role_may(call->caller.role, endpoint->power))
		snprintf(detail, sizeof(detail),
			 "The %s role does not have access to this endpoint.",
			 role_name(call->caller.role));
	else if (endpoint->is_of_all && !call->caller.has_all_accounts)
		snprintf(detail, sizeof(detail), "This endpoint requires access to all accounts.");
	else if (endpoint->needs_admin_token &&
		 !str_equal(call->caller.credential, api_operator.credential))
		snprintf(detail, sizeof(detail),
			 "This endpoint uses a client's credential, so it requires the admin "
			 "token.");
	else
		return true;
	api_problem(call, PROBLEM_FORBIDDEN, detail);
	return false;
}

static const struct api_member *known_member(const struct api_call *call, struct str name)
{
	const struct api_member *known = call->endpoint->members;

	while (known->name && !str_equal(str_from(known->name), name))
		known++;
	return known->name ? known : NULL;
}

/* Refuse what would otherwise be passed over: nobody asks for something and gets another thing. */
static bool is_understood(struct api_call *call)
{
	char detail[NAME_SHOWN_MAX + 64];

	for (size_t i = 0; i < call->body->object.count; i++) {
		const struct json_member *member = &call->body->object.members[i];
		const struct api_member *known = known_member(call, member->name);
		struct str shown = str_cut(member->name, NAME_SHOWN_MAX);

		if (known && (!known->is_text || member->value->type == JSON_STRING))
			continue;
		snprintf(detail, sizeof(detail), "\"%.*s\" is %s.", STR_ARG(shown),
			 known ? "not a string" : "not a supported field");
		api_problem(call, PROBLEM_BODY_MALFORMED, detail);
		return false;
	}
	return true;
}

static void on_audit_copied(struct store_command *command)
{
	struct api_call *call = command->owner;

	if (command->result < 0) {
		api_problem(
			call, PROBLEM_STORE_UNAVAILABLE,
			"The audit log cannot be copied from the database. See the gateway's log.");
		return;
	}
	*command = (struct store_command){};
	call->endpoint->handler(call);
}

/* A gateway for runs copies a shared audit log only for those who read it. */
static void handle(struct api_call *call)
{
	struct gate *gate = call->admin->gate;

	if (strstr(call->endpoint->path, "{operation}") &&
	    !operation_id_read(call->parameters[0], &call->id)) {
		api_problem(call, PROBLEM_NOT_FOUND, NULL);
		return;
	}
	if (call->endpoint->power != POWER_AUDIT || !gate_is_for_runs_on_server(gate)) {
		call->endpoint->handler(call);
		return;
	}
	call->command = (struct store_command){
		.mem = &call->exchange->mem, .done = on_audit_copied, .owner = call};
	if (!peers_copy_audit(gate, &call->command))
		api_problem(call, PROBLEM_OVERLOADED, NULL);
}

static void read_body(struct api_call *call)
{
	struct json_value *body;
	struct json_error error;

	switch (json_read(call->exchange->body_text, &json_limits_default, &call->exchange->mem,
			  &body, &error)) {
	case 0:
		call->body = body;
		if (body->type != JSON_OBJECT)
			api_problem(call, PROBLEM_BODY_MALFORMED,
				    "The body must be a JSON object.");
		else if (is_understood(call))
			handle(call);
		break;
	case JSON_REFUSED:
		api_problem(call, PROBLEM_BODY_MALFORMED, error.detail);
		break;
	default:
		api_problem(call, PROBLEM_OVERLOADED, NULL);
		break;
	}
}

static void collected(struct exchange *exchange, const struct http_refusal *refusal)
{
	struct api_call *call = exchange->owner;

	if (refusal)
		api_problem(call, problem_of_status(refusal->status), refusal->detail);
	else if (!identify(call) || !has_power(call))
		return;
	else if (call->endpoint->members &&
		 (exchange->body_text.len || !call->endpoint->may_lack_body))
		read_body(call);
	else
		handle(call);
}

static void finished(struct exchange *exchange, enum delivery delivery)
{
	struct api_call *call = exchange->owner;

	buf_fini(&call->answer);
	exchange_release(exchange);
}

static const struct exchange_events events = {.collected = collected, .finished = finished};

static void refuse_method(struct api_call *call, const char *method)
{
	char detail[32];

	snprintf(detail, sizeof(detail), "Use %s.", method);
	api_problem(call, PROBLEM_METHOD_NOT_ALLOWED, detail);
}

static void begin(struct api_call *call)
{
	const struct http_request *request = &call->exchange->request;
	const char *method;

	call->endpoint = api_endpoint_find(request->method, request->parts.path,
					   &call->exchange->mem, call->parameters, &method);
	if ((call->endpoint || is_below_api(request->parts.path)) && !identify(call))
		return;
	if (!call->endpoint && !method)
		api_problem(call, PROBLEM_NOT_FOUND, NULL);
	else if (!call->endpoint)
		refuse_method(call, method);
	else if (has_power(call))
		exchange_collect(call->exchange,
				 call->endpoint->handler == api_decide &&
						 call->endpoint->kind == DECISION_RESOLVE
					 ? API_RESOLVE_BODY_MAX
					 : API_BODY_MAX);
}

void admin_api(struct admin *admin, struct exchange *exchange)
{
	struct api_call *call = arena_zalloc(&exchange->mem, sizeof(*call));

	if (!call) {
		exchange_abort(exchange);
		return;
	}
	call->admin = admin;
	call->exchange = exchange;
	buf_init(&call->answer, API_ANSWER_MAX);
	json_writer_init(&call->json, &call->answer);
	exchange->owner = call;
	exchange->events = &events;
	begin(call);
}

/*
 * The upstream of the version 2 actions: an HTTP API, a remote MCP server or a local one. It
 * executes whatever it gets, up to PROBE_SETTLE_MS later. Each response names its request.
 */
#include "contract.h"

#include "base/env.h"

#include <sys/param.h>

enum { TRANSIT_MS = 30 }; /* from the claim to the upstream, without a fault */

struct order {
	struct socket *socket;
	struct submission *request;
	const int *fault;
	struct str call;	       /* the JSON-RPC request */
	const struct symptom *symptom; /* of the outage that it meets, instead of faults; or NULL */
};

static const char *json_of(const struct submission *effect)
{
	const int *content = effect->content;

	return text_of("{\"id\":\"effect-%d\",\"created\":\"%s\",\"item\":%d,\"line_no\":%d,"
		       "\"amount\":%d,\"memo\":\"wording-%d\",\"text\":\"Note %.*s\"}",
		       effect->number, effect->created.at, content[IN_ITEM], content[IN_LINE],
		       content[IN_AMOUNT], content[IN_MEMO], STR_ARG(effect->marker))
		.at;
}

static void send_member(struct socket *socket, struct str call, struct str member)
{
	struct str message =
		jsonrpc(text_of("\"id\":%.*s,%s", STR_ARG(SPAN_AT(call, "id")), member.at).at);

	if (!contract.is_wrapped)
		upstream_send(socket, 200, "", message.at);
	else if (socket->holders)
		socket_write(socket, message);
}

static const char *headers_of(const struct symptom *symptom)
{
	return symptom && symptom->retry_after_s
		       ? text_of("Retry-After: %d\r\n", symptom->retry_after_s).at
		       : "";
}

static void send_status(const struct order *order, int status, const char *body)
{
	if (!contract.has_tools ||
	    (!contract.is_wrapped && (status == 429 || status == 502 || order->symptom)))
		upstream_send(order->socket, status, headers_of(order->symptom), body);
	else if (status >= 400)
		send_member(order->socket, order->call,
			    text_of("\"error\":{\"code\":%d,\"message\":\"error-of-%d\"}",
				    status < 500 ? -32602 : -32603, order->request->number));
	else
		send_member(order->socket, order->call,
			    text_of("\"result\":{\"content\":[],\"structuredContent\":%s}", body));
}

static void send_error(const struct order *order, int status, const char *state)
{
	trace("upstream", "returns %d %s for #%d", status, state, order->request->number);
	send_status(order, status,
		    text_of("{\"status\":\"%s\",\"note\":\"error-of-%d\"}", state,
			    order->request->number)
			    .at);
}

/* A 200 leaves the outcome open only because it does not match `succeeded_when`. */
static void send_unclear(const struct order *order, int choice)
{
	static const int statuses[] = {200, 500, 502, 503};
	bool is_old = order->request->some_file & VERSION_1;

	send_error(order, is_old ? 500 : statuses[choice % COUNT_OF(statuses)], "unclear");
}

static void respond(const struct order *order, struct submission *effect)
{
	const int *fault = order->fault;
	int padding = fault[LARGE_RESPONSE] && !contract.has_tools ? STORED_RESPONSE_MAX : 0;

	if (order->symptom) {
		if (order->symptom->status)
			send_error(order, order->symptom->status, "down");
	} else if (fault[LOSE_REQUEST] || fault[LOSE_RESPONSE]) {
		trace("upstream", "drops the connection of #%d", order->request->number);
		socket_close(order->socket);
	} else if (fault[FAIL_BEFORE] || fault[FAIL_AFTER]) {
		send_unclear(order, fault[FAIL_BEFORE] + fault[FAIL_AFTER]);
	} else if (!order->socket->has_eof || contract.is_wrapped) {
		effect->is_revealed = true;
		effect->may_lack_response |= padding > 0;
		send_status(order, 201, text_of("%s%*s", json_of(effect), padding, "").at);
	}
}

static void execute(void *argument)
{
	const struct order *order = argument;
	struct submission *request = order->request;
	char created[25];

	world.pending--;
	request->in_progress--;
	if (!order->fault[LOSE_REQUEST] && !order->fault[FAIL_BEFORE] &&
	    (!order->symptom || order->symptom->has_effect)) {
		trace("upstream", "EXECUTES #%d", request->number);
		count(text_of("upstream: executes %s", request->action->route.name).at);
		time_format(env_wall_ms(&env_machine), created);
		request->created = text_of("%s", created);
		request->executed = moment();
	}
	if (!order->fault[FAIL_EARLY])
		respond(order, request);
}

static struct submission *holder_of(struct str upstream_key)
{
	for_each_submission (each) {
		if (upstream_key.len && str_equal(each->upstream_key, upstream_key) &&
		    (each->in_progress || each->executed))
			return each;
	}
	return NULL;
}

static struct submission *first_attempt_of(struct submission *request)
{
	for_each_submission (each) {
		if (each->upstream_key.len && str_equal(each->upstream_key, request->upstream_key))
			return each;
	}
	return request;
}

static void begin_write(struct order *order)
{
	struct submission *request = order->request;
	const int *fault = order->fault;
	int64_t disturbed = MAX(traps_active_until(), world.clock_advanced);

	contract_check_arrival(request);
	request->sent = now() - disturbed > TRANSIT_MS * MS
				? MAX(request->at, moment() - TRANSIT_MS * MS)
				: request->at;
	request->arrived = moment();
	request->released = 0;
	if (fault[RATE_LIMIT] || (order->symptom && order->symptom->status == 429)) {
		request->is_rate_limited = true;
		send_error(order, 429, "busy");
	} else if (fault[FORBIDDEN]) {
		send_error(order, fault[FORBIDDEN] == 1 ? 402 : 200, "declined");
	} else {
		request->met_outage = order->symptom;
		outage_check_unknown_writes(request);
		request->in_progress++;
		world.pending++;
		event_after(MIN(fault[LATENCY], PROBE_SETTLE_MS - 10) * MS, execute, order);
		if (fault[FAIL_EARLY])
			send_unclear(order, fault[FAIL_EARLY]);
	}
}

/* Only a request's first arrival meets its faults. */
static void receive_write(struct socket *socket, struct str message, struct str body)
{
	static const struct line no_faults;
	struct submission *request = submission_after(message, "\"sent\":"), *holder;
	struct order *order = scratch(sizeof(*order));

	request = request ? request : submission_after(message, "request-");
	require(request);
	trace("upstream", "receives #%d", request->number);
	*order = (struct order){socket, request, no_faults.option, body, outage_symptom(request)};
	if (!request->arrivals++ && !order->symptom)
		order->fault = request->faults->option;
	access_check_send(request);
	contract_check_credential(request, message);
	holder = holder_of(http_header(message, "Upstream-Key"));
	request->upstream_key = http_header(message, "Upstream-Key");
	if (!contract.is_wrapped)
		outage_check_patience(&first_attempt_of(request)->next_send, order->symptom);
	request->marker = str_after(unquoted(SPAN_AT(body, "text")), STR("Note "));
	if (!holder)
		begin_write(order);
	else if (holder->in_progress)
		send_error(order, 503, "busy");
	else
		respond(order, holder);
}

static void fail_read(struct socket *socket, const struct symptom *symptom)
{
	trace("upstream", "fails a read");
	if (symptom->status)
		upstream_send(socket, symptom->status, headers_of(symptom), "{}");
}

static void answer_health_check(struct socket *socket, struct str message)
{
	count("pause: tests the upstream");
	contract_check_anonymous(message);
	if (outage_symptom(NULL))
		fail_read(socket, outage_symptom(NULL));
	else
		upstream_send(socket, 404, "", "{}");
}

void shop_reveal(struct submission *effect)
{
	if (!effect->is_revealed && !(contract.file & VERSION_1))
		effect->recovered = moment();
	effect->is_revealed = true;
}

/* Version 1 can have left two open writes of one key, and either can be given the hit. */
static void reveal_hit(const struct submission *found)
{
	for_each_submission (each) {
		bool shares_hit = each->arrivals &&
				  each->some_file & found->some_file & VERSION_1 &&
				  each->content[IN_ITEM] == found->content[IN_ITEM] &&
				  each->content[IN_PATH] == found->content[IN_PATH];

		if (each == found || shares_hit)
			shop_reveal(each);
	}
}

/* A search by item returns the newest effect, which can be that of an earlier operation. */
static void search(struct socket *socket, struct str message)
{
	const struct symptom *symptom = outage_symptom(NULL);
	struct submission *found = NULL;

	for_each_submission (each) {
		struct str query = each->marker.len ? text_of("marker=%.*s", STR_ARG(each->marker))
						    : text_of("item=%d", each->content[IN_ITEM]);

		if (!str_starts_with(message,
				     text_of("GET /%s/shop-%d?%s ", each->action->route.name,
					     each->content[IN_PATH], query.at)))
			continue;
		if (each->marker.len)
			contract_check_credential(each, message);
		else if (str_contains(message, STR("branch-")) &&
			 number_after(message, "branch-") != each->content[IN_TENANT])
			continue;
		outage_check_patience(&each->next_probe, symptom);
		if (each->executed > (found ? found->executed : 0))
			found = each;
	}
	if (symptom) {
		fail_read(socket, symptom);
		return;
	}
	trace("upstream", "answers a probe: %s",
	      found ? text_of("#%d", found->number).at : "absent");
	count(found ? "probe: found" : "probe: absent");
	if (found)
		reveal_hit(found);
	upstream_send(socket, 200, "", text_of("{\"data\":[%s]}", found ? json_of(found) : "").at);
}

static void receive(struct socket *socket, struct str message, struct str body)
{
	if (str_starts_with(message, STR("GET ")) && !str_contains(message, STR("/shop-")))
		answer_health_check(socket, message);
	else if (str_starts_with(message, STR("GET ")))
		search(socket, message);
	else if (!contract.has_tools || span_is(SPAN_AT(body, "method"), "tools/call"))
		receive_write(socket, message, body);
	else if (SPAN_AT(body, "id").len)
		send_member(socket, body,
			    STR("\"result\":{\"protocolVersion\":\"2025-06-18\","
				"\"capabilities\":{\"tools\":{}},\"tools\":[]}"));
	else if (!contract.is_wrapped)
		upstream_send(socket, 202, "", "");
}

/* A local server has the credential of the request that started it. */
void shop_serve_pipe(void *argument)
{
	struct socket *socket = argument;
	const struct submission *first = socket->owner;

	for (struct str line = line_take(socket); line.len; line = line_take(socket))
		receive(socket,
			text_of("user-%d-token-%d %.*s", first->user, first->token, STR_ARG(line)),
			line);
}

static void on_request(void *socket)
{
	struct str message = http_take(socket);

	if (message.len)
		receive(socket, message, http_body(message));
}

bool shop_accept(struct socket *socket)
{
	socket->on_ready = on_request;
	if (!outage_refuses_connections())
		return true;
	trace("upstream", "refuses a connection");
	socket_close(socket);
	return false;
}

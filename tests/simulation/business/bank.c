/*
 * The upstream of the declared actions. It executes whatever it gets at the end of its latency,
 * which can be long after the gateway's timeout. It keeps exactly the promises that are declared:
 * a search shows a write within SETTLE_MS, and its own idempotency keys last for UPSTREAM_KEY_MS.
 */
#include "business.h"

#include <sys/param.h>

enum { SEARCH_MS = 200, BROKEN_SEARCH_MS = 2 * SETTLE_MS };

struct call {
	struct socket *socket;
	struct sent *request;
	const int *fault;
	struct str body;
};

void bank_reveal(struct sent *effect)
{
	if (!effect->revealed)
		effect->revealed = now();
}

int bank_version(const struct sent *request)
{
	int version = 0;

	for_each_sent (each)
		version += each->executed && has_same_lock(each, request);
	return version;
}

static const char *json_of(const struct sent *effect)
{
	return text_of("{\"id\":\"effect-%d\",\"ref\":\"%.*s\",%s", effect->number,
		       STR_ARG(effect->upstream_key), sent_json(effect).at + 1)
		.at;
}

static void send_status(const struct call *call, int status, const char *headers, const char *body)
{
	if (is_tool(call->request->action))
		tools_respond(call->socket, call->body, status, body);
	else
		upstream_send(call->socket, status, headers, body);
}

/* `choice` selects a status that leaves the outcome open. Some do so only with a declaration. */
static void send_error(const struct call *call, int choice)
{
	enum { WITH_ACTION = 5, WITH_KEY = 10 };
	static const int statuses[ERROR_CHOICES] = {408, 500, 502, 503, 504, 422, 509,
						    512, 524, 599, 302, 499, 507, 508};
	const struct business_action *action = call->request->action;
	int index = choice % ERROR_CHOICES, status = statuses[index];

	if ((action->is_undeclared && (index == WITH_ACTION || declared.has_tools)) ||
	    (index >= WITH_KEY && is_unnamed(call->request)))
		status = 502;
	trace("upstream", "returns %d for #%d", status, call->request->number);
	send_status(call, status, "", status == 422 ? "{\"error\":\"internal\"}" : "{}");
}

static void respond(const struct call *call, struct sent *effect, const char *headers)
{
	const int *fault = call->fault;

	if (fault[LOSE_REQUEST] || fault[LOSE_RESPONSE]) {
		trace("upstream", "drops the connection of #%d", call->request->number);
		if (fault[LOSE_REQUEST] + fault[LOSE_RESPONSE] > 1)
			socket_write(call->socket, STR("HTTP/1.1 20"));
		socket_close(call->socket);
	} else if (fault[FAIL_BEFORE] || fault[FAIL_AFTER]) {
		send_error(call, fault[FAIL_BEFORE] + fault[FAIL_AFTER]);
	} else if (call->socket->has_eof) {
		count("upstream: executes after the gateway has left");
	} else {
		bank_reveal(effect);
		effect->has_large_response |= fault[LARGE_RESPONSE];
		send_status(call, 201, headers,
			    text_of("%s%*s", json_of(effect),
				    fault[LARGE_RESPONSE] && !is_tool(effect->action) ? RESPONSE_MAX
										      : 0,
				    "")
				    .at);
	}
}

static bool reports_job(const struct call *call)
{
	return call->request->action->is_job && !call->fault[LOSE_REQUEST] &&
	       !call->fault[LOSE_RESPONSE];
}

static void send_job(struct socket *socket, int status, struct sent *job)
{
	const char *state = job->executed ? "done" : job->in_progress ? "working" : "broken";

	trace("upstream", "says that the job of #%d is %s", job->number, state);
	count(text_of("upstream: a job is %s", state).at);
	if (job->executed)
		bank_reveal(job);
	upstream_send(socket, status, text_of("Location: /jobs/%d\r\n", job->number).at,
		      text_of("{\"status\":\"%s\",%s", state, json_of(job) + 1).at);
}

static void poll_job(struct socket *socket, struct sent *job)
{
	if (now() < job->searchable)
		upstream_send(socket, job->number % 2 ? 404 : 503, "", "{}");
	else
		send_job(socket, 200, job);
}

static void execute(void *argument)
{
	const struct call *call = argument;
	struct sent *request = call->request;

	world.pending--;
	request->in_progress--;
	if (!call->fault[LOSE_REQUEST] && !call->fault[FAIL_BEFORE]) {
		trace("upstream", "EXECUTES #%d", request->number);
		count(text_of("upstream: executes %s", request->action->route.name).at);
		check_key_effect(request);
		check_rule_effect(request);
		request->executed = now();
		check_failures();
	}
	if (!call->fault[FAIL_EARLY] && !reports_job(call))
		respond(call, request, "");
}

/* A restarted gateway cannot know that its clock was set back, so the upstream then shares it. */
static struct sent *holder_of_key(const struct sent *request)
{
	int64_t lifetime = UPSTREAM_KEY_MS * MS + (world.crashed ? declared.lost : 0);

	for_each_sent (each) {
		if (request->action->route.deduplicates && request->upstream_key.len &&
		    str_equal(each->upstream_key, request->upstream_key) &&
		    (each->in_progress || (each->executed && now() - each->arrived < lifetime)))
			return each;
	}
	return NULL;
}

/* Each resend meets the faults of one attempt line further down. */
static const int *faults_of(const struct sent *request)
{
	static const struct line no_faults;
	const struct line *line = request->attempt;

	for (int i = 1; i < request->arrivals && line->level == LEVEL_ATTEMPT; i++)
		line++;
	return (line->level == LEVEL_ATTEMPT ? line : &no_faults)->option;
}

/* An upstream that has a write under the key does not declare that write failed. */
static void refuse(const struct call *call, bool knows_key)
{
	static const int for_now[REFUSAL_CHOICES] = {429, 429, 429, 429, 401, 421, 425};
	static const int for_good[REFUSAL_CHOICES] = {403, 200, 400, 404, 410, 307, 501};
	const struct business_action *action = call->request->action;
	bool is_final = !call->fault[RATE_LIMIT];
	int choice = (call->fault[is_final ? FORBIDDEN : RATE_LIMIT] - 1) % REFUSAL_CHOICES;
	int status = (is_final ? for_good : for_now)[choice];

	if (knows_key || action->is_undeclared || (is_tool(action) && status != 200))
		status = is_final ? 403 : 429;
	trace("upstream", "refuses #%d with %d", call->request->number, status);
	send_status(call, status, "", status == 200 ? "{\"error\":\"declined\"}" : "{}");
}

static void begin_write(struct call *call)
{
	struct sent *request = call->request, *holder = holder_of_key(request);
	const int *fault = call->fault;

	if (fault[RATE_LIMIT] || fault[FORBIDDEN]) {
		refuse(call, holder);
	} else if (holder && holder->in_progress) {
		upstream_send(call->socket, 409, "", "{}");
	} else if (holder) {
		count("upstream: deduplicates");
		respond(call, holder, "Idempotent-Replayed: true\r\n");
	} else {
		request->in_progress++;
		request->searchable = fault[BAD_SEARCH] ? now() + (SETTLE_MS - 10) * MS : 0;
		world.pending++;
		event_after(MIN(fault[LATENCY], SETTLE_MS - 10) * MS, execute, call);
		if (fault[FAIL_EARLY])
			send_error(call, fault[FAIL_EARLY]);
		else if (reports_job(call))
			send_job(call->socket, 202, request);
	}
}

static void receive_write(struct socket *socket, struct str message)
{
	int number = number_after(str_after(message, STR("traceparent")),
				  "00-00000000000000000000000000");
	struct call *call = scratch(sizeof(*call));
	struct sent *request;

	if (!number)
		number = number_after(message, "\"sent\":");
	require(number);
	request = &declared.requests[number - 1];
	trace("upstream", "receives #%d", number);
	request->upstream_key = http_header(
		message, request->action->route.deduplicates ? "Upstream-Key" : "Idempotency-Key");
	check_key_arrival(request, message);
	check_approved(request);
	check_lock(request, number_after(message, "X-Fence: "));
	request->fence = number_after(message, "X-Fence: ");
	if (!request->arrivals++)
		request->arrived = now();
	*call = (struct call){socket, request, faults_of(request), http_body(message)};
	declared.outage_until = MAX(declared.outage_until, now() + call->fault[OUTAGE] * MS);
	begin_write(call);
}

static void report_absence(void *socket)
{
	upstream_send(socket, 200, "", "{\"data\":[]}");
}

static bool is_searched_for(const struct sent *request, struct str message)
{
	int owner =
		number_after(message, "account-") * TOKEN_COUNT + number_after(message, "token-");

	return (request->owner == owner || declared.is_project) &&
	       request->part[PART_TENANT] == number_after(message, "acct_") &&
	       str_starts_with(message, text_of("GET /%s?key=%.*s ", request->action->route.name,
						STR_ARG(request->upstream_key)));
}

/* A bad search lags as far as it may, and then fails for a while. */
static void search(struct socket *socket, struct str message)
{
	for_each_sent (each) {
		if (!each->executed || now() < each->searchable || !is_searched_for(each, message))
			continue;
		if (each->searchable && now() < each->arrived + BROKEN_SEARCH_MS * MS) {
			upstream_send(socket, 503, "", "{\"data\":[]}");
			return;
		}
		trace("upstream", "answers a probe: found #%d", each->number);
		count("probe: found");
		bank_reveal(each);
		upstream_send(socket, 200, "", text_of("{\"data\":[%s]}", json_of(each)).at);
		return;
	}
	trace("upstream", "answers a probe: absent");
	count("probe: absent");
	event_after(SEARCH_MS * MS, report_absence, socket);
}

static void undo(struct socket *socket, struct str message)
{
	struct sent *effect = &declared.requests[number_after(message, "effect-") - 1];

	trace("upstream", "UNDOES #%d", effect->number);
	count("upstream: undoes a write");
	effect->undone = now();
	upstream_send(socket, 200, "", "{}");
}

static void on_request(void *socket)
{
	struct str message = http_take(socket);

	if (str_starts_with(message, STR("POST / ")) &&
	    tools_answer_handshake(socket, http_body(message)))
		return;
	if (str_starts_with(message, STR("GET /jobs/")))
		poll_job(socket, &declared.requests[number_after(message, "/jobs/") - 1]);
	else if (str_starts_with(message, STR("GET ")))
		search(socket, message);
	else if (str_starts_with(message, STR("DELETE ")))
		undo(socket, message);
	else if (message.len)
		receive_write(socket, message);
}

bool bank_accept(struct socket *socket)
{
	socket->on_ready = on_request;
	if (now() >= declared.outage_until)
		return true;
	trace("upstream", "refuses a connection");
	socket_close(socket);
	return false;
}

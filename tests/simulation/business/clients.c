/* Clients that retry, change a request under its key, reword it and renew their credentials. */
#include "business.h"

#include "attach/control.h"
#include "auth/key.h"

#include <stdio.h>

enum { RECONNECT_MS = 10, JUMP_MS = 60000 };

struct business_world declared;

static struct sender {
	struct client *client;
	struct sent next;	      /* what it sends if its attempt changes nothing */
	struct sent steps[LINES_MAX]; /* as each began */
	int step_count;
	struct sent *latest;
	const char *api_keys[TOKEN_COUNT];
} senders[CLIENTS_MAX];

static void send_attempt(void *argument);

struct sent *effect_in(struct str text)
{
	int number = number_after(text, "\"id\":\"effect-");

	return number ? &declared.requests[number - 1] : NULL;
}

static struct socket *send_message(struct client *client, struct str method_and_path,
				   struct str rest, event_fn *on_ready, void *owner)
{
	struct socket *socket = socket_pair(on_ready, owner);
	const char *api_key = senders[client->index].api_keys[client->token];

	if (world.is_gateway_down)
		socket_close(socket->peer);
	else if (client->kind->is_intercepted)
		run_hand_over(client, UPSTREAM_HOST, socket->peer);
	else
		gateway_accept(socket->peer);
	socket_write(socket,
		     text_of("%s HTTP/1.1\r\nHost: %s\r\n"
			     "Authorization: Bearer account-%d-token-%d\r\n%s%s%s",
			     method_and_path.at, declared.has_tools ? "localhost" : UPSTREAM_HOST,
			     client->account, api_key ? 0 : client->token,
			     api_key ? text_of("Counterfoil-Key: %s\r\n", api_key).at : "",
			     client->line->option[SDK] ? "User-Agent: acme-sdk/2\r\n" : "",
			     rest.at));
	return socket;
}

void business_ask(struct client *client, struct str method_and_path, event_fn *on_ready,
		  void *owner)
{
	send_message(client, method_and_path, STR("Content-Length: 0\r\n\r\n"), on_ready, owner);
}

/* The newest payment, even if it is another account's or its response was lost. */
static int newest_payment(void)
{
	int number = 0;

	for_each_sent (each)
		number = each->action->opens_budget && each->arrived ? each->number : number;
	return number;
}

static int owner_of(const struct client *client)
{
	bool is_by_token = !declared.has_api_keys && !declared.is_project;

	return client->account * TOKEN_COUNT + (is_by_token ? client->token : 0);
}

/* Where each credential is an account, only a random key is recognised after a renewal. */
static struct str key_of(int number)
{
	if (!declared.has_api_keys || !world.script->lines->option[LONG_KEYS])
		return key_numbered(number);
	return text_of("order-%0200d%c", number / 52, (number % 2 ? 'A' : 'a') + number % 52 / 2);
}

static void begin_step(void *argument)
{
	struct sender *sender = argument;
	struct client *client = sender->client;
	const int *option = client->step->option;
	struct sent *next = &sender->next;

	*next = (struct sent){
		.client = client,
		.action = (const struct business_action *)client->step->route,
		.part = {[PART_AMOUNT] = option[AMOUNT],
			 [PART_ITEM] = option[ITEM],
			 [PART_QUERY] = declared.has_tools ? 0 : option[QUERY],
			 [PART_SHOP] = option[SHOP] % SHOP_COUNT},
		.owner = owner_of(client),
		.key = option[KEYLESS]
			       ? STR("")
			       : key_of(option[SHARED_KEY] ? 0 : step_number(client->step))};
	if (option[NEGATIVE] && !next->action->opens_budget && !next->action->reopens_budget)
		next->part[PART_AMOUNT] *= -1;
	if (next->action->has_version)
		next->part[PART_VERSION] = bank_version(next) + (option[ITEM] == 1);
	if (next->action->spends_budget || next->action->reopens_budget)
		next->part[PART_PAYMENT] = newest_payment();
	sender->steps[sender->step_count++] = *next;
	client->attempt = client->step + 1;
	sender->latest = NULL;
	send_attempt(sender);
}

static void go_to(struct sender *sender, const struct line *step)
{
	sender->client->step = step->level == LEVEL_STEP ? step : NULL;
	if (sender->client->step)
		event_after(step->option[PAUSE] * MS + jitter(), begin_step, sender);
	else
		world.pending--;
}

static void end_attempt(void *argument)
{
	struct sender *sender = argument;
	struct client *client = sender->client;

	if (!sender->latest->answered) {
		trace(client->name, "gets no response to #%d", sender->latest->number);
		sender->latest->left = now();
	}
	event_cancel(end_attempt, sender);
	client_disconnect(client);
	interventions_start(sender->latest);
	if (client->attempt->level == LEVEL_ATTEMPT)
		event_after(client->attempt++->option[BACKOFF] * MS + jitter(), send_attempt,
			    sender);
	else
		go_to(sender, client->attempt);
}

static void read_response(struct sent *request, struct str response)
{
	struct str body = http_body(response), label;
	struct sent *effect = effect_in(body);
	int status = http_status(response);

	request->answered = now();
	request->operation = http_header(response, "Operation-Id");
	request->state = http_header(response, "Operation-State");
	request->outcome = http_header(response, "Operation-Outcome");
	request->problem = str_after(unquoted(SPAN_AT(body, "type")), STR(":problem:"));
	if (is_tool(request->action) && status == 200)
		status = tools_read_response(request, body);
	else if (status == 200 && span_is(SPAN_AT(body, "error"), "declined"))
		status = 403;
	else if (status == 202 && effect && str_equal(request->state, STR("completed")))
		status = 201; /* a job has finished */
	request->result = status == 200 || status == 201 ? effect : NULL;
	if (request->operation.len && !request->seen_wall)
		request->seen_wall = wall_now();
	label = request->problem.len ? request->problem : request->outcome;
	trace(request->client->name, "gets %d %.*s for #%d%s", status, STR_ARG(label),
	      request->number, effect ? text_of(", the effect of #%d", effect->number).at : "");
	if (label.len)
		count(text_of("response: %.*s", STR_ARG(label)).at);
	check_reader(request->client, effect);
	check_response(request, status);
	check_rule_refusal(request);
	check_failures();
	if (request->result && !effect->acknowledged)
		effect->acknowledged = now();
}

static void on_response(void *argument)
{
	struct socket *socket = argument;
	struct sender *sender = socket->owner;
	struct str response = http_take(socket);

	if (response.len)
		read_response(sender->latest, response);
	if (response.len || socket->has_eof)
		end_attempt(sender);
}

/* These changes last for the rest of the step. */
static void change_course(struct sender *sender, const int *option)
{
	struct client *client = sender->client;
	struct sent *next = &sender->next;

	next->part[PART_MEMO] += option[REWORD] ? 2 : 0;
	if ((option[REWORD] || option[NEW_KEY]) && next->key.len) {
		next->key = key_of(step_number(client->attempt));
		next->retry_of = option[RETRY_OF] && sender->latest && !is_tool(next->action)
					 ? sender->latest->operation
					 : STR("");
	}
	if (option[NEW_TOKEN] && client->token < TOKEN_COUNT - 1) {
		trace(client->name, "has a new token");
		count("client: changes its token");
		client->token++;
	}
	if (option[NEW_RUN] && declared.is_project) {
		trace(client->name, "starts a new run");
		run_end(client);
		client->run++;
	}
}

enum { GAP_MS = 24 * 60 * 60 * 1000 }; /* a restart doubts a longer jump */

static void inject_faults(struct sender *sender, const int *option)
{
	int step_ms = option[CLOCK_FORWARD] - option[CLOCK_BACK];

	if (option[TIMEOUT])
		event_after(option[TIMEOUT] * MS, end_attempt, sender);
	if (step_ms > JUMP_MS || option[SLEEP]) {
		declared.leapt = now();
		declared.leap = ((int64_t)option[SLEEP] + (step_ms > 0 ? step_ms : 0)) * MS;
	}
	declared.gained += (int64_t)option[SLEEP] * MS;
	if (step_ms > JUMP_MS && !declared.is_project) {
		declared.has_jumped = true;
		/* The gateway doubts it, but not the part that undoes an unseen step back. */
		declared.gained += declared.lost - declared.regained;
		declared.regained = declared.lost;
	} else if (step_ms > 0) {
		declared.gained += (int64_t)step_ms * MS;
	} else {
		declared.lost -= (int64_t)step_ms * MS;
	}
	declared.has_short_jump |= step_ms > JUMP_MS && step_ms <= GAP_MS;
	if (step_ms > JUMP_MS || declared.doubted_ms)
		declared.doubted_ms += step_ms;
	declared.has_short_jump |= declared.doubted_ms > JUMP_MS && declared.doubted_ms <= GAP_MS;
	if (declared.doubted_ms <= JUMP_MS) { /* what remains of a jump is a small step */
		declared.gained += declared.doubted_ms > 0 ? (int64_t)declared.doubted_ms * MS : 0;
		declared.doubted_ms = 0;
	}
	history_inject_at_gateway(option);
}

static void send_attempt(void *argument)
{
	static const struct line no_faults;
	struct sender *sender = argument;
	struct client *client = sender->client;
	const struct line *attempt =
		client->attempt->level == LEVEL_ATTEMPT ? client->attempt : &no_faults;
	struct sent *request = &declared.requests[declared.request_count];
	struct str rest;

	if (!gateway_is_ready()) {
		event_after(RECONNECT_MS * MS, send_attempt, sender);
		return;
	}
	change_course(sender, attempt->option);
	*request = attempt->option[REVISIT]
			   ? sender->steps[(attempt->option[REVISIT] - 1) % sender->step_count]
			   : sender->next;
	request->owner = owner_of(client);
	request->number = ++declared.request_count;
	request->attempt = attempt;
	request->run = client->run;
	request->at = now();
	if (attempt->option[CHANGE])
		sent_change(request, (enum part)((attempt->option[CHANGE] - 1) % PART_VERSION));
	rest = sent_compose(request);
	sender->latest = request;
	inject_faults(sender, attempt->option);
	trace(client->name, "sends #%d with key '%.4s': %s %s", request->number,
	      request->key.at + (request->key.len ? request->key.len - 4 : 0), request->target.at,
	      sent_json(request).at);
	client->connection =
		send_message(client,
			     text_of("%s %s", request->method,
				     is_tool(request->action) ? TOOLS_PATH : request->target.at),
			     rest, on_response, sender);
}

void business_describe(const struct client *client, struct attach_hello *hello)
{
	if (!client->line->option[TASK])
		return;
	snprintf(hello->task.id, sizeof(hello->task.id), "task-%d", client->index);
	snprintf(hello->task.run, sizeof(hello->task.run), "%s", run_id(client).at);
}

static void start_sender(const struct line *line)
{
	struct client *client = client_add(line);
	struct sender *sender = &senders[client->index];

	*sender = (struct sender){client};
	if (declared.is_project)
		client->account = 0; /* which declares that it has one caller */
	for (int i = 0; i < TOKEN_COUNT && declared.has_api_keys; i++)
		sender->api_keys[i] = gateway_add_key(
			&(struct key_record){.account = text_of("account-%d", client->account),
					     .agent = str_from(client->name),
					     .role = ROLE_AGENT});
	world.pending++;
	go_to(sender, line + 1);
}

void business_start(void)
{
	const struct line *line = world.script->lines;
	bool is_run = line->kind == &run_client;

	declared = (struct business_world){.has_api_keys = line->option[API_KEYS] && !is_run,
					   .is_project = is_run,
					   .records = line->option[RECORD] || is_run};
	declared.has_tools = declared.has_api_keys && line->option[TOOLS];
	gateway_set_up(&(struct gateway_setup){business_configuration(), bank_accept, true});
	gateway_start();
	approvers_start();
	for (; line->level; line = line_skip(line))
		start_sender(line);
}

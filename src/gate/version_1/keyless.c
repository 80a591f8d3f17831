/*
 * Takes a write without an idempotency key through repeat detection.
 *
 * The store knows for each such write whether a client waits for it, has its response or has left,
 * so any worker or gateway can judge a retry. A receipt that is lost leaves the write as awaited,
 * which rejects an identical request: it never runs or replays one wrongly.
 *
 * In a run, a key that an SDK drew by itself is used like any other. Only its first request is
 * matched by content, because the SDK draws a new key when its caller tries again. A key that
 * may as well be the caller's can get its request held, but never replayed.
 */
#include "gate/version_1/keyless.h"

#include "base/err.h"
#include "core/rules/template.h"
#include "gate/caller/random_key.h"
#include "gate/flow/version_1/delivery.h"
#include "gate/flow/version_1/task.h"
#include "gate/interception.h"
#include "gate/version_1/aws_request.h"
#include "gate/version_1/request_digests.h"
#include "gate/version_1/request_key.h"
#include "gate/version_1/request_kind.h"
#include "net/receipt.h"

#include <stdlib.h>
#include <sys/param.h>

enum {
	KEY_RANDOM_BYTES = 16,
	HALF_CLOSE_MS = 50, /* a client that closes its side so soon has not timed out */
	WAITER_SPARE_MS = 5000,
};

/* Outlives its request, until the connection's watch ends. */
struct keyless {
	struct receipt_watch watch;
	void (*report)(struct request *request, bool is_missed);
	struct worker *worker;
	struct request *request; /* NULL once the response is sent */
	struct str generated;	 /* in the request's memory; empty: an SDK drew the key */
	struct str lines_token;	 /* the key in request->lines */

	struct store_receipt receipt; /* waiter 0: nothing was claimed without a key */
	struct store_digests digests; /* of the receipt */
	struct store_task task;	      /* likewise */
	struct operation_id id;	      /* of the operation whose result the response is; or zero */
	int64_t claimed_ms, left_ms;  /* monotonic; 0: not yet */
	bool is_stream, awaits_ack;
	bool is_key_in_body;	/* by its action, which an invalid request may lose later */
	bool left_during_claim; /* so its receipt may have been stored before its waiter */
};

static void mark(struct keyless *keyless, enum store_receipt_kind kind)
{
	keyless->receipt.kind = kind;
	delivery_store(keyless->worker, &keyless->receipt, &keyless->id);
}

/* An error such as "still running" or "possible repeat" leaves the result to be fetched. */
static bool presents_result(const struct request *request)
{
	const struct request_result *result = &request->result;

	if (!result->has_operation || (request->is_reuse && result->outcome != OUTCOME_REPLAYED))
		return false;
	if (result->problem.problem == PROBLEM_POSSIBLE_REPEAT ||
	    (result->problem.problem == PROBLEM_RESPONSE_NOT_RETAINED && result->is_replay))
		return request->repeat.facts.is_stale; /* or it would be held for ever */
	if (operation_is_terminal(result->state))
		return !result->problem.problem || result->is_replay ||
		       result->outcome == OUTCOME_CREATED || result->outcome == OUTCOME_DENIED;
	return !result->problem.problem && result->status == 202;
}

static enum store_receipt_kind kind_of(const struct keyless *keyless, enum receipt receipt)
{
	if (receipt == RECEIPT_READ)
		return STORE_RECEIPT_READ;
	if (receipt == RECEIPT_RESET)
		return STORE_RECEIPT_UNSURE;
	/* A client may stop reading at a stream's last event, before the end of the message. */
	if (!keyless->left_ms)
		return keyless->is_stream ? STORE_RECEIPT_UNSURE : STORE_RECEIPT_MISSED;
	return receipt == RECEIPT_CLOSED && keyless->left_ms - keyless->claimed_ms < HALF_CLOSE_MS
		       ? STORE_RECEIPT_UNSURE
		       : STORE_RECEIPT_MISSED;
}

/* An observed write has been run again already, and its retry has taken its place. */
static void note_sent(struct keyless *keyless, const struct request *request)
{
	enum operation_state state = request->result.state;
	bool awaits_it = (request->is_maker || request->repeat.decision.verdict == REPEAT_JOIN) &&
			 operation_is_open(state) && !request_is_decided_by_task(request);
	bool may_have_executed = (request->is_claimed || awaits_it) && state != STATE_QUEUED &&
				 state != STATE_FAILED && !request->input.observes_repeats;

	keyless->receipt.sent = may_have_executed ? request->result.id : (struct operation_id){0};
	if (request->input.repeat.task) {
		keyless->task = *request->input.repeat.task;
		keyless->receipt.task = &keyless->task;
	}
}

static void on_left(struct receipt_watch *watch)
{
	struct keyless *keyless = list_entry(watch, struct keyless, watch);

	if (keyless->left_ms)
		return;
	keyless->left_ms = env_monotonic_ms(keyless->worker->gate->env); /* now_ms may be stale */
	keyless->left_during_claim = keyless->request && keyless->request->step == STEP_CLAIM;
	if (keyless->request)
		note_sent(keyless, keyless->request);
	if (keyless->receipt.waiter)
		mark(keyless, STORE_RECEIPT_MISSED);
}

static void on_sent(struct receipt_watch *watch, enum receipt receipt)
{
	struct keyless *keyless = list_entry(watch, struct keyless, watch);
	struct request *request = keyless->request;
	bool has_result = presents_result(request);

	keyless->request = NULL;
	request->input.keyless = NULL;
	if (!keyless->receipt.waiter)
		return;
	note_sent(keyless, request);
	keyless->receipt.is_task_only = request_has_other_runs_result(request);
	keyless->is_stream = request->is_stream;
	if (has_result)
		keyless->id = request->result.id;
	keyless->awaits_ack = has_result && receipt == RECEIPT_PENDING;
	if (!keyless->awaits_ack)
		mark(keyless, has_result ? kind_of(keyless, receipt) : STORE_RECEIPT_MISSED);
	has_result |= request->named && request->result.is_replay; /* also for a reworded retry */
	keyless->report(request,
			!has_result || (receipt != RECEIPT_PENDING &&
					kind_of(keyless, receipt) == STORE_RECEIPT_MISSED));
}

static void on_ack(struct receipt_watch *watch, enum receipt receipt)
{
	struct keyless *keyless = list_entry(watch, struct keyless, watch);
	bool was_missed = watch->is_overdue && !watch->is_pending;

	if (keyless->awaits_ack && !(was_missed && receipt == RECEIPT_MISSED))
		mark(keyless, kind_of(keyless, receipt));
	if (was_missed && receipt != RECEIPT_MISSED)
		keyless->worker->gate->late_ack_ms = env_monotonic_ms(keyless->worker->gate->env);
	if (watch->is_overdue)
		atomic_fetch_add(&keyless->worker->gate->overdue_acks, was_missed ? -1 : 1);
}

static void on_end(struct receipt_watch *watch, enum receipt receipt)
{
	struct keyless *keyless = list_entry(watch, struct keyless, watch);

	keyless->receipt.is_correction = true;
	if (receipt != RECEIPT_READ && keyless->receipt.waiter &&
	    keyless->receipt.kind == STORE_RECEIPT_READ)
		mark(keyless, kind_of(keyless, receipt));
	free(keyless);
}

/* Would a probe or lookup search the upstream for the key? */
static bool asks_by_key(const struct action *action)
{
	return action && (template_has(action->probe.get, STR(TEMPLATE_TOKEN)) ||
			  template_has(action->lookup.get, STR(TEMPLATE_TOKEN)));
}

static bool needs_key(const struct request *request)
{
	const struct policy *policy = &request->policy;

	if (!policy_token_in_body(policy))
		return request->input.token_problem == PROBLEM_KEY_MISSING;
	/* The gateway does not edit the body, so the upstream could not be asked for its key. */
	return !asks_by_key(policy->action) &&
	       !request_header(request, policy->settings->tokens.header).len;
}

static struct str generate_key(struct request *request)
{
	uint8_t random[KEY_RANDOM_BYTES];
	char text[2 * KEY_RANDOM_BYTES + 1] = "";

	env_random(request->loop->env, random, sizeof(random));
	hex_write(random, sizeof(random), text);
	return arena_printf(request->mem, KEYLESS_KEY_PREFIX "%s", text);
}

/* A job's named write counts as a run's, also on a listener. */
static bool has_key_in_run(const struct request *request)
{
	const struct exchange *exchange = request->owner;

	return exchange->keyless && !policy_token_in_body(&request->policy) &&
	       !request->input.token_problem;
}

bool keyless_is_drawn(const struct request *request, struct str key)
{
	key = request_key_unscoped(request, key);
	if (request_kind_matches_once(request))
		return key_is_uuid(key) ||
		       key_may_be_automatic(key, request_header(request, STR("User-Agent")));
	return request->input.tasks[TASK_OF_RUN].is_exact ? key_is_uuid(key)
							  : key_is_automatic(key);
}

/* Under --once, such a key does not make a new write. */
static struct str drawn_field_key(const struct request *request)
{
	return request_kind_matches_once(request) ? request_key_in_field(request) : STR("");
}

static bool has_automatic_key(const struct request *request)
{
	return has_key_in_run(request) && keyless_is_drawn(request, request->input.token);
}

bool keyless_has_doubtful_key(const struct request *request)
{
	return has_key_in_run(request) && !has_automatic_key(request) &&
	       key_may_be_automatic(request->input.token,
				    request_header(request, STR("User-Agent")));
}

/* An SDK retries under the same key, which would block an idempotent write after a 5xx. */
static bool ignores_key(const struct request *request)
{
	return has_key_in_run(request) && key_is_automatic(request->input.token) &&
	       !policy_has_downstream_key(&request->policy) &&
	       request_kind_of(request) == REPEAT_IDEMPOTENT;
}

/* The body has not been read yet. */
static bool may_have_drawn_key(const struct request *request)
{
	if (policy_token_in_body(&request->policy))
		return request_kind_matches_once(request);
	return has_automatic_key(request) || keyless_has_doubtful_key(request);
}

void keyless_begin(struct request *request, void (*report)(struct request *, bool is_missed))
{
	struct exchange *exchange = request->owner;
	struct request_input *input = &request->input;
	enum without_token mode = keyless_mode(&request->policy, exchange->keyless);
	struct keyless *keyless;
	bool generates;

	if (!keyless_generates(mode) || request->result.problem.problem)
		return;
	generates = needs_key(request) || ignores_key(request);
	if (!generates && !may_have_drawn_key(request))
		return;
	if (generates)
		input->token = generate_key(request);
	keyless = !generates || input->token.at ? malloc(sizeof(*keyless)) : NULL;
	if (!keyless) {
		request_problem(request, PROBLEM_OVERLOADED, MEMORY_EXHAUSTED);
		return;
	}
	*keyless = (struct keyless){
		.watch = {.on_left = on_left,
			  .on_sent = on_sent,
			  .on_ack = on_ack,
			  .on_end = on_end},
		.report = report,
		.worker = request->worker,
		.request = request,
		.generated = generates ? input->token : STR(""),
		.is_key_in_body = policy_token_in_body(&request->policy),
		.receipt.digests = &keyless->digests,
		.left_ms = receipt_has_left(exchange) ? request->loop->now_ms : 0,
	};
	exchange->watch = &keyless->watch;
	input->keyless = keyless;
	input->cannot_poll = true;
	input->token_problem = PROBLEM_NONE;
	input->has_fallback_token |= generates;
	input->observes_repeats = mode == WITHOUT_TOKEN_OBSERVE;
}

/* A client without a key does not know the gateway, and would take its 202 for a success. */
static void choose_transparent_mode(struct request *request)
{
	struct request_input *input = &request->input;

	if (input->is_transparent || policy_client_mode(&request->policy) == CLIENT_MODE_NATIVE)
		return;
	input->is_transparent = true;
	if (input->wait_ms ||
	    http_field_lists(input->fields, input->field_count, STR("Prefer"), STR("wait=0")))
		return;
	input->waits_by_default = true;
	request->wait_until_ms =
		request->loop->now_ms + request->policy.settings->tokens.max_wait_ms;
}

static void start_detection(struct request *request)
{
	const struct policy *policy = &request->policy;
	const struct action *action = policy->action;
	struct keyless *keyless = request->input.keyless;
	int64_t longest_ms = policy->settings->tokens.max_wait_ms + 2 * policy_timeout_ms(policy) +
			     (action ? action->probe.timeout_ms : 0) + WAITER_SPARE_MS;
	struct store_repeat *repeat = &request->input.repeat;
	uint32_t random;

	env_random(request->loop->env, &random, sizeof(random));
	keyless->receipt.waiter =
		store_waiter_id(env_wall_ms(request->loop->env) + longest_ms, random);
	keyless->claimed_ms = request->loop->now_ms;
	repeat->window_ms = action && action->has_repeat_window
				    ? action->repeat_window_ms
				    : policy->settings->repeat_window_ms;
	request->input.repeat_kind = request_kind_of(request);
	if (str_equal(request->token, keyless->generated)) {
		repeat->match = MATCH_CONTENT;
		request->input.has_client_token = sigv4_has_client_token(request->owner, policy);
		choose_transparent_mode(request);
	} else {
		repeat->matches_new_key = true;
		repeat->matches_refused_key = request_kind_matches_guard(request);
		repeat->call_id = request->token; /* after a replay, this key has no operation */
	}
}

/* A read that has a new UUID key runs again, also under --exact. */
static bool is_matched_by_content(const struct request *request)
{
	const struct keyless *keyless = request->input.keyless;

	if (str_equal(request->token, keyless->generated))
		return true;
	if (keyless->is_key_in_body)
		return drawn_field_key(request).len > 0;
	return !request->input.tasks[TASK_OF_RUN].is_exact || request->policy.action ||
	       key_is_automatic(request->token) || !request_kind_is_read(request);
}

static bool sends_generated_key(const struct request *request)
{
	return request->input.keyless && request->input.keyless->generated.len &&
	       asks_by_key(request->policy.action);
}

void keyless_before_step(struct request *request)
{
	struct keyless *keyless = request->input.keyless;

	if (keyless && keyless->left_during_claim && keyless->receipt.waiter) {
		keyless->left_during_claim = false;
		mark(keyless, STORE_RECEIPT_MISSED);
	}
	if (!keyless || request->step != STEP_CLAIM)
		return;
	if (!keyless->receipt.waiter && is_matched_by_content(request))
		start_detection(request);
	if (sends_generated_key(request) && !str_equal(request->token, keyless->lines_token)) {
		keyless->lines_token = request->token;
		buf_fini(&request->lines);
		request->lines = (struct buf){0};
	}
}

void keyless_write_lines(const struct request *request, struct buf *out)
{
	if (sends_generated_key(request))
		http_write_field(out, request->policy.settings->tokens.header, request->token);
}

/* They are made once, before the request can pass for another operation. 0, FAIL_MEMORY. */
static int make_digests(struct request *request)
{
	struct keyless *keyless = request->input.keyless;
	struct store_digests *digests = arena_zalloc(request->mem, sizeof(*digests));

	if (!digests)
		return FAIL_MEMORY;
	request_digests_of_upstream(&request->policy, request->owner, request->account, digests);
	if (keyless && keyless->receipt.waiter) {
		if (request_digests_add(request, drawn_field_key(request), digests) != 0)
			return FAIL_MEMORY;
		digests->gateway = hash_to_int(str_from(request->worker->gate->id));
		keyless->digests = *digests;
	}
	request->input.repeat.digests = digests;
	return 0;
}

int keyless_before_claim(struct request *request)
{
	struct store_repeat *repeat = &request->command.claim.repeat;
	const struct keyless *keyless = request->input.keyless;

	if (!keyless_counts_writes(&request->policy, request->owner))
		return 0;
	if (!request->input.repeat.digests && make_digests(request) != 0)
		return FAIL_MEMORY;
	repeat->digests = request->input.repeat.digests;
	repeat->waiter = keyless && !keyless->left_ms ? keyless->receipt.waiter : 0;
	request->command.claim.is_edit = !repeat->match && request_kind_is_keyed_edit(request);
	if (repeat->digests->count && request_kind_matches_once(request))
		claim_add_once(request, request_digests_exact(repeat->digests));
	repeat->is_key_hex = key_is_hex(request->input.token);
	if (has_key_in_run(request) && request_kind_matches_once(request) &&
	    (!keyless || repeat->is_key_hex || key_has_uuid_form(request->input.token)))
		repeat->once_route = hash_to_int(request->input.parts.path) ^
				     hash_to_int(request->input.method) ^
				     hash_to_int(request->account);
	step_repeat_guard_resume(request);
	return 0;
}

/* A --guard pattern asks for every identical request to be held, however it is signed. */
static bool is_renewed(const struct request *request)
{
	const struct store_operation *earlier = &request->command.operation;
	struct str account =
		request->repeat.own.token.len ? request->repeat.own.account : request->account;

	return (request->input.repeat.matches_new_key ||
		keyless_is_drawn(request, earlier->token) ||
		!str_equal(earlier->account, account)) &&
	       !request_kind_matches_guard(request);
}

/* A slow store or upload can delay a request's claim until its retry has the result. */
static void read_overtaken(const struct request *request, struct repeat_facts *it)
{
	const struct store_earlier *earlier = &request->command.claim.earlier;
	const struct exchange *exchange = request->owner;
	int64_t age_ms = (env_monotonic_us(request->loop->env) - exchange->began_us) / 1000;
	int64_t last_ms = MAX(request->command.operation.updated_ms, earlier->delivered_ms);
	int64_t left_ms = request->input.keyless ? request->input.keyless->left_ms : 0;
	int64_t waited_ms = left_ms ? left_ms - request->input.began_us / 1000 : age_ms;
	/* The two differ if the clock was set meanwhile. */
	int64_t began_ms = MIN(exchange->began_wall_ms, env_wall_ms(request->loop->env) - age_ms);

	if ((MAX(last_ms, earlier->replayed_ms) <= began_ms &&
	     request->command.operation.created_ms < began_ms) ||
	    !receipt_poll_left(exchange))
		return;
	it->request.is_parallel = true;
	it->request.is_abandoned = waited_ms >= HALF_CLOSE_MS || request->input.repeat.task;
}

void keyless_repeat_facts(const struct request *request, struct repeat_facts *it)
{
	const struct store_operation *earlier = &request->command.operation;

	if (it->request.is_once && !it->is_open)
		it->had_no_effect |= response_reports_failure(request, &earlier->answer);
	it->is_renewed = is_renewed(request);
	it->may_be_orphaned = request->command.claim.earlier.may_be_orphaned;
	it->is_similar |= keyless_has_doubtful_key(request) && !it->is_delivered;
	it->is_partial = earlier->state != STATE_COMPLETED ||
			 (!earlier->answer.is_kept && !record_is_erased(earlier)) ||
			 http_line_value(earlier->answer.headers, STR(REPEAT_OMITTED_HEADER)).len;
	it->request.is_overdue |= earlier->attempts > earlier->epoch; /* a retry sent nothing */
	read_overtaken(request, it);
	it->request.is_retry = request->has_same_token && !it->had_no_effect &&
			       (!it->is_delivered || it->request.is_parallel);
	it->key.matches = it->key.is_shared = it->request.is_retry && it->is_similar;
}

void version_1_count_write(struct worker *worker, const struct policy *policy,
			   const struct exchange *exchange, struct str account)
{
	struct store_digests digests = {0};
	const struct store_receipt receipt = {.kind = STORE_RECEIPT_BYPASS, .digests = &digests};

	if (!keyless_counts_writes(policy, exchange))
		return;
	request_digests_of_upstream(policy, exchange, account, &digests);
	delivery_store(worker, &receipt, &(struct operation_id){0});
}

enum without_token keyless_upstream_mode(const struct policy *policy,
					 const struct keyless_options *options)
{
	int mode = policy_upstream(policy)->without_token;

	if (mode == WITHOUT_TOKEN_AUTO)
		mode = policy->settings->without_token;
	if (mode == WITHOUT_TOKEN_AUTO && options)
		mode = WITHOUT_TOKEN_GENERATE;
	return (enum without_token)mode;
}

enum without_token keyless_mode(const struct policy *policy, const struct keyless_options *options)
{
	enum without_token mode = policy->action && policy->action->without_token
					  ? (enum without_token)policy->action->without_token
					  : keyless_upstream_mode(policy, options);

	if (mode == WITHOUT_TOKEN_GENERATE && options && options->observes)
		return WITHOUT_TOKEN_OBSERVE;
	return mode;
}

enum without_token keyless_mode_of(const struct settings *settings, const struct action *action)
{
	const struct policy policy = policy_of(settings, action);

	if (policy_is_inbox(&policy) || (action && action->tool.len) || !settings->upstream_count)
		return WITHOUT_TOKEN_AUTO;
	return keyless_mode(&policy, NULL);
}

bool keyless_counts_writes(const struct policy *policy, const struct exchange *exchange)
{
	return !policy_is_inbox(policy) &&
	       (policy->settings->has_keyless_actions || exchange->job.task.len ||
		keyless_generates(keyless_upstream_mode(policy, exchange->keyless)));
}

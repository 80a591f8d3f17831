/*
 * Takes a write without an idempotency key through repeat detection.
 *
 * The store knows for each such write whether a client waits for it, has its response or has left,
 * so any worker or gateway can judge a retry. A receipt that is lost leaves the write as awaited,
 * which rejects an identical request: it never runs or replays one wrongly.
 */
#include "gate/http/keyless.h"

#include "core/rules/template.h"
#include "gate/caller/header_check.h"
#include "gate/flow/lasting_digest.h"
#include "gate/flow/request.h"
#include "gate/headers.h"
#include "net/receipt.h"

#include <endian.h>
#include <stdlib.h>

enum {
	KEY_RANDOM_BYTES = 16,
	HALF_CLOSE_MS = 50, /* a client that closes its side so soon has not timed out */
	WAITER_SPARE_MS = 5000,
	RECEIPT_MEMORY = 64 * 1024,
};

/* Outlives its request, until the connection's watch ends. */
struct keyless {
	struct receipt_watch watch;
	struct worker *worker;
	struct request *request; /* NULL once the response is sent */
	struct str generated;	 /* in the request's memory */
	struct str lines_token;	 /* the key in request->lines */

	struct store_receipt receipt; /* waiter 0: nothing was claimed without a key */
	struct operation_id id;	      /* of the operation whose result the response is; or zero */
	int64_t claimed_ms, left_ms;  /* monotonic; 0: not yet */
	bool is_stream;
};

struct pending_receipt {
	struct store_command command;
	struct generation *generation;
	struct arena mem;
};

static void on_stored(struct store_command *command)
{
	struct pending_receipt *pending = command->owner;

	generation_drop(pending->generation);
	arena_fini(&pending->mem);
	free(pending);
}

/* It holds the generation, so that a gateway that drains waits for it. */
static void store_receipt(struct worker *worker, const struct store_receipt *receipt,
			  const struct operation_id *id)
{
	struct pending_receipt *pending = worker->is_drained ? NULL : malloc(sizeof(*pending));

	if (!pending)
		return;
	pending->generation = worker->generation;
	generation_hold(pending->generation);
	arena_init(&pending->mem, RECEIPT_MEMORY);
	pending->command = (struct store_command){
		.kind = STORE_DELIVERED,
		.mem = &pending->mem,
		.done = on_stored,
		.owner = pending,
		.operation.id = *id,
		.receipt = *receipt,
	};
	gate_ask(&worker->station, &pending->command);
}

static void mark(struct keyless *keyless, enum store_receipt_kind kind)
{
	keyless->receipt.kind = kind;
	store_receipt(keyless->worker, &keyless->receipt, &keyless->id);
}

/* An error such as "still running" or "possible repeat" leaves the result to be fetched. */
static bool presents_result(const struct request *request)
{
	const struct request_result *result = &request->result;

	if (!result->has_operation || request->is_reuse)
		return false;
	if (result->problem.problem == PROBLEM_POSSIBLE_REPEAT)
		return request->repeat.facts & REPEAT_STALE; /* or it would be held for ever */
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

static void on_left(struct receipt_watch *watch)
{
	struct keyless *keyless = list_entry(watch, struct keyless, watch);

	if (keyless->left_ms)
		return;
	keyless->left_ms = keyless->worker->station.loop.now_ms;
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
	keyless->is_stream = request->is_stream;
	if (has_result)
		keyless->id = request->result.id;
	mark(keyless, has_result ? kind_of(keyless, receipt) : STORE_RECEIPT_MISSED);
	keyless_report(request);
}

static void on_end(struct receipt_watch *watch, enum receipt receipt)
{
	struct keyless *keyless = list_entry(watch, struct keyless, watch);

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

void keyless_begin(struct request *request)
{
	struct exchange *exchange = request->owner;
	struct request_input *input = &request->input;
	enum without_token mode = keyless_mode(&request->policy, exchange->keyless);
	struct keyless *keyless;

	if (!keyless_generates(mode) || request->result.problem.problem || !needs_key(request))
		return;
	input->token = generate_key(request);
	keyless = input->token.at ? malloc(sizeof(*keyless)) : NULL;
	if (!keyless) {
		request_problem(request, PROBLEM_OVERLOADED, MEMORY_EXHAUSTED);
		return;
	}
	*keyless = (struct keyless){
		.watch = {.on_left = on_left, .on_sent = on_sent, .on_end = on_end},
		.worker = request->worker,
		.request = request,
		.generated = input->token,
		.left_ms = receipt_has_left(exchange) ? request->loop->now_ms : 0,
	};
	exchange->watch = &keyless->watch;
	input->keyless = keyless;
	input->token_problem = PROBLEM_NONE;
	input->has_fallback_token = true;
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

/* A business key answers a request that is let through, with `reused`. */
static enum repeat_kind repeat_kind_of(const struct request *request)
{
	const struct action *action = request->policy.action;

	if (!action)
		return REPEAT_ROUTE_UNDECLARED;
	return action->is_repeatable || request->rules.has_unique ? REPEAT_ROUTE_REPEATABLE
								  : REPEAT_ROUTE_GUARDED;
}

static void start_detection(struct request *request)
{
	const struct policy *policy = &request->policy;
	const struct action *action = policy->action;
	struct keyless *keyless = request->input.keyless;
	int64_t longest_ms = policy->settings->tokens.max_wait_ms + 2 * policy_timeout_ms(policy) +
			     (action ? action->probe.timeout_ms : 0) + WAITER_SPARE_MS;
	uint32_t random;

	env_random(request->loop->env, &random, sizeof(random));
	keyless->receipt.waiter =
		store_waiter_id(env_wall_ms(request->loop->env) + longest_ms, random);
	keyless->claimed_ms = request->loop->now_ms;
	request->input.repeat.match = MATCH_TWIN;
	request->input.repeat.window_ms = action && action->has_repeat_window
						  ? action->repeat_window_ms
						  : policy->settings->repeat_window_ms;
	request->input.repeat_kind = repeat_kind_of(request);
	choose_transparent_mode(request);
}

void keyless_before_step(struct request *request)
{
	struct keyless *keyless = request->input.keyless;

	if (!keyless || request->step != STEP_CLAIM)
		return;
	if (!keyless->receipt.waiter && str_equal(request->token, keyless->generated))
		start_detection(request);
	if (asks_by_key(request->policy.action) &&
	    !str_equal(request->token, keyless->lines_token)) {
		keyless->lines_token = request->token;
		buf_fini(&request->lines);
		request->lines = (struct buf){0};
	}
}

void keyless_write_lines(const struct request *request, struct buf *out)
{
	if (request->input.keyless && asks_by_key(request->policy.action))
		http_write_field(out, request->policy.settings->tokens.header, request->token);
}

static struct hash upstream_digest(const struct policy *policy, const struct exchange *exchange,
				   struct str account)
{
	struct hasher hasher;
	struct hash digest;

	hasher_init(&hasher);
	hasher_add_part(&hasher, STR("http"));
	hasher_add_part(&hasher, account);
	hasher_add_part(&hasher, policy_upstream(policy)->name);
	hasher_add_part(&hasher, exchange->keyless ? exchange->keyless->host : STR(""));
	hasher_end(&hasher, &digest);
	return digest;
}

/* Behind a trusted proxy, the address that it added. */
static struct str client_address(const struct request *request)
{
	const struct exchange *exchange = request->owner;
	struct str address = str_from(exchange->peer), rest;

	if (!headers_from_trusted_proxy(exchange, request->policy.settings))
		return address;
	for (size_t i = 0; i < request->input.field_count; i++) {
		rest = request->input.fields[i].value;
		if (str_equal_nocase(request->input.fields[i].name, STR("X-Forwarded-For")))
			while (str_split(&rest, ',', &address))
				continue;
	}
	return str_trim(address);
}

/* Anonymous clients share an account, and anyone can guess a request. Their addresses differ. */
static struct hash request_digest(const struct request *request, const struct hash *upstream,
				  const struct hash *content, bool is_exact)
{
	const struct header_check as_stored = header_check_as_stored(request->headers);
	uint64_t tenant = htobe64((uint64_t)request->input.caller.tenant);
	struct hasher hasher;
	struct hash digest;

	hasher_init(&hasher);
	hasher_add(&hasher, upstream, HASH_SIZE);
	hasher_add(&hasher, content, HASH_SIZE);
	hasher_add(&hasher, &tenant, sizeof(tenant));
	hasher_add(&hasher, &is_exact, 1);
	if (is_exact && request->input.caller.evidence.is_anonymous)
		hasher_add_part(&hasher, client_address(request));
	header_digests_hash(&as_stored, is_exact, &hasher);
	hasher_end(&hasher, &digest);
	return digest;
}

void keyless_before_claim(struct request *request)
{
	struct store_repeat *repeat = &request->command.claim.repeat;
	struct keyless *keyless = request->input.keyless;
	struct store_digests *digests = &repeat->digests;
	struct hash content;

	if (!keyless_counts_writes(&request->policy, request->owner))
		return;
	digests->upstream = upstream_digest(&request->policy, request->owner, request->account);
	if (!keyless || !keyless->receipt.waiter)
		return;
	if (lasting_digest_of(request, request->input.parts.query, &content) != 0)
		content = request->fingerprint;
	digests->exact = request_digest(request, &digests->upstream, &content, true);
	digests->variant = request_digest(request, &digests->upstream, &content, false);
	keyless->receipt.digests = *digests;
	repeat->waiter = keyless->left_ms ? 0 : keyless->receipt.waiter;
}

void keyless_count_write(struct worker *worker, const struct policy *policy,
			 const struct exchange *exchange, struct str account)
{
	struct store_receipt receipt = {.kind = STORE_RECEIPT_BYPASS};

	if (!keyless_counts_writes(policy, exchange))
		return;
	receipt.digests.upstream = upstream_digest(policy, exchange, account);
	store_receipt(worker, &receipt, &(struct operation_id){0});
}

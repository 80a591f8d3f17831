/* Supplies the facts of repeat detection that only the MCP face knows. The rule decides. */
#include "mcp/tools/tools.h"

#include "base/err.h"
#include "config/project.h"
#include "gate/caller/random_key.h"
#include "gate/flow/recognise.h"
#include "mcp/protocol/similar.h"
#include "mcp/session/intercepted.h"
#include "mcp/session/named.h"
#include "net/receipt.h"
#include "store/logic/ledger.h"

#include <stdlib.h>

enum { TIMEOUT_MIN_US = 1000000 };

struct result_watch {
	struct receipt_watch receipt;
	struct mcp_unread *reset;
	struct operation_id id;
};

static void unread_add(struct mcp_unread *unread, const struct operation_id *id)
{
	unread->ring[unread->count++ % MCP_UNREAD_MAX] = *id;
}

static bool unread_has(const struct mcp_unread *unread, const struct operation_id *id)
{
	for (size_t i = 0; i < MCP_UNREAD_MAX; i++) {
		if (operation_id_equal(&unread->ring[i], id))
			return true;
	}
	return false;
}

static struct hash similar_of(const struct request *request, struct str action, uint64_t arguments)
{
	struct hasher hasher = hasher_of(action);

	hasher_add_part(&hasher, request->input.target);
	hasher_add(&hasher, &arguments, sizeof(arguments));
	return hasher_result(&hasher);
}

static uint64_t loose_digest(const struct mcp_call *call, struct str arguments)
{
	struct editor scratch;
	uint64_t digest;

	editor_init(&scratch);
	digest = mcp_similar_digest(&scratch, arguments,
				    mcp_catalog_schema(call->session, call->tool));
	editor_fini(&scratch);
	return digest;
}

/* The digest leaves out the action, so that new settings do not turn a retry into a new call. */
static void read_similar(struct mcp_call *call, struct store_repeat *out)
{
	const struct request *request = call->request;
	const struct action *action = request->policy.action;
	const struct hash similar =
		similar_of(request, STR(""), loose_digest(call, request->input.body));
	struct hash released;
	struct str unkeyed;

	/* A business key recognises any rewording, but not a call that was made without one. */
	if ((action && action->unique.count) || request->policy.named_by) {
		out->also_similar = similar;
		return;
	}
	released = similar_of(request, policy_action_name(&request->policy),
			      mcp_similar_digest_released(request->input.body));
	out->similar = similar;
	if (!hash_equal(&released, &similar))
		out->also_similar = released;
	unkeyed = mcp_without_keys(&call->editor, request->input.body);
	if (unkeyed.len && !policy_token_in_body(&request->policy))
		out->unkeyed = similar_of(request, STR(""), loose_digest(call, unkeyed));
}

static int64_t window_ms(const struct mcp_call *call)
{
	const struct policy *policy = &call->request->policy;
	const struct attach_hello *hello = &call->session->hello;
	const struct settings_mcp_server *server =
		settings_mcp_server(policy->settings, str_from(hello->name));

	if (policy->action && policy->action->has_repeat_window)
		return policy->action->repeat_window_ms;
	if (hello->repeat_window_ms >= 0)
		return hello->repeat_window_ms;
	return server ? server->repeat_window_ms : policy->settings->mcp.repeat_window_ms;
}

static int64_t request_id_of(struct mcp_call *call)
{
	struct str session_id = call->envelope ? call->envelope->session_id : STR("");

	return hash_to_int(mcp_client_id_key(&call->editor, session_id, call->message.id));
}

/* Over HTTP, a cancellation has its own connection, and can overtake the body of its call. */
static bool was_cancelled_early(struct mcp_call *call)
{
	const struct mcp_cancelled *cancelled = call->session->repeats.cancelled;
	int64_t request_id = request_id_of(call);

	for (size_t i = 0; i < MCP_CANCELLED_MAX; i++) {
		if (cancelled[i].at_us >= call->began_us && cancelled[i].request_id == request_id)
			return true;
	}
	return false;
}

static bool is_once(const struct mcp_call *call)
{
	return call->envelope &&
	       (call->envelope->is_once || mcp_once_matches(call->session, call->tool));
}

struct str mcp_argument_key(const struct request *request)
{
	struct keyed_request keyed = {.body = request->input.body, .target = request->input.target};

	keyed.key = key_find_in_body(keyed.body, STR(""), false);
	return !policy_token_in_body(&request->policy) && key_is_random(&keyed) ? keyed.key
										: STR("");
}

/* A fixed UUID takes the key's place, because an action may require one. */
int mcp_unkeyed_fingerprint(struct mcp_call *call, struct hash *out)
{
	struct request *request = call->request;
	struct str body = request->input.body, key = mcp_argument_key(request);

	*out = request->fingerprint;
	if (!key.len)
		return 0;
	body = arena_printf(&call->editor.mem, "%.*s00000000-0000-4000-8000-000000000000%.*s",
			    (int)(key.at - body.at), body.at, STR_ARG(str_after(body, key)));
	return body.at && recognise_with_body(request, body, out) >= 0 ? 0 : FAIL_MEMORY;
}

int mcp_repeat_add_once(struct mcp_call *call)
{
	struct request *request = call->request;
	struct hasher hasher;
	struct hash content;

	if (!is_once(call) || request->rules.has_unique)
		return 0;
	if (!request->rules.has_once && request->input.repeat.match != MATCH_KEY) {
		if (mcp_unkeyed_fingerprint(call, &request->fingerprint) != 0)
			return FAIL_MEMORY;
		request->command.operation.fingerprint = request->fingerprint;
	}
	hasher_init(&hasher);
	hasher_add(&hasher, &request->fingerprint, HASH_SIZE);
	hasher_add_number(&hasher, (uint64_t)call->envelope->tenant);
	hasher_add_number(&hasher, (uint64_t)mcp_call_scope(call));
	hasher_end(&hasher, &content);
	claim_add_once(request, &content);
	return 0;
}

void mcp_repeat_read(struct mcp_call *call)
{
	struct mcp_session *session = call->session;
	struct request *request = call->request;
	const struct action *action = request->policy.action;
	struct store_repeat *repeat = &request->input.repeat;

	/* A shared session has many clients, so it is not a connection. A run counts as one. */
	if (!session->repeats.connection && (!session->is_shared || session->run))
		env_random(session->loop->env, &session->repeats.connection, sizeof(int64_t));
	call->may_be_abandoned |= call->http && was_cancelled_early(call);
	repeat->window_ms = window_ms(call);
	repeat->scope = mcp_call_scope(call);
	repeat->group = session->hello.directory;
	repeat->connection = session->repeats.connection ^ request->input.job.run;
	repeat->job = request->input.job.run ? hash_to_int(request->input.task) : 0;
	if (call->own)
		return;
	repeat->server = call->envelope ? call->envelope->tenant : session->hello.server;
	request->input.rejection_status = action ? 0 : MCP_STORED_REJECTION;
	call->kind = mcp_tool_kind(request->policy.settings, &session->hello, call->tool,
				   call->tool_flags);
	if (request->policy.is_named)
		call->kind = mcp_named_kind(request->policy.settings, &session->hello, call->tool);
	if (request->policy.is_named && session->is_route_repeatable &&
	    !mcp_guard_matches(&session->hello, call->tool))
		call->kind.repeat = REPEAT_FREE;
	if (is_once(call))
		call->kind = (struct mcp_kind){.repeat = REPEAT_GUARDED};
	request->input.repeat_kind = call->kind.repeat;
	if (call->envelope && call->envelope->is_guarded)
		request->input.repeat_kind = REPEAT_GUARDED;
	read_similar(call, repeat);
}

static bool is_connected(const struct mcp_hub *hub, int64_t connection)
{
	list_for_each_entry (const struct mcp_session, session, &hub->sessions, link) {
		if (connection && session->repeats.connection == connection)
			return !session->is_ended;
	}
	return false;
}

static bool is_awaited(const struct mcp_call *call, const struct operation_id *id)
{
	if (operation_id_equal(&call->delivered_elsewhere, id))
		return true;
	for (const struct list *link = call->session->hub->writes.next; link != &call->write_link;
	     link = link->next) {
		const struct mcp_call *earlier = list_entry(link, struct mcp_call, write_link);

		if (!earlier->is_closed && !earlier->may_be_abandoned &&
		    operation_id_equal(&earlier->request->result.id, id))
			return true;
	}
	return false;
}

static bool may_be_unread(const struct mcp_call *call, const struct store_operation *earlier)
{
	const struct mcp_held *held = mcp_confirm_find(call, &earlier->id);

	if (unread_has(&call->session->hub->cancelled, &earlier->id))
		return true;
	for (size_t i = 0; i < MCP_UNREAD_MAX; i++) {
		if (call->session->hub->unacknowledged[i] == id_op(&earlier->id))
			return true;
	}
	return held && held->stays_held; /* resending a held call does not confirm it */
}

/* Only a client that has read the result can know that the tool did nothing before it asked. */
static bool was_declined(const struct mcp_call *call)
{
	const struct request *request = call->request;
	const struct mcp_repeats *repeats = &call->session->repeats;

	if (!request->command.claim.earlier.is_delivered || request->repeat.is_confirmed ||
	    request->repeat.facts.request.is_parallel)
		return false;
	for (size_t i = 0; i < MCP_DECLINED_MAX; i++) {
		if (operation_id_equal(&repeats->declined[i], &request->command.operation.id))
			return true;
	}
	return false;
}

/* A call that was already on its way is no reaction to the warning. */
static bool has_unseen_error(const struct mcp_call *call)
{
	const struct store_operation *earlier = &call->request->command.operation;
	const struct mcp_warnings *warnings = &call->session->hub->warnings;

	if (earlier->state != STATE_FAILED || earlier->decided_by.len)
		return false;
	for (size_t i = 0; i < MCP_WARNINGS_MAX; i++) {
		if (operation_id_equal(&warnings->ring[i].id, &earlier->id) &&
		    warnings->ring[i].sent_us <= call->began_us)
			return false;
	}
	return true;
}

/* The retry arguments promise that sending a confirmation twice returns the same result. */
static bool is_retry(const struct mcp_call *call)
{
	const struct request_repeat *repeat = &call->request->repeat;

	return call->has_continued ||
	       (repeat->is_confirmed && !call->is_confirmed_by_tool && !repeat->facts.is_followed);
}

/*
 * A call to another project's server had no effect on this one. But a host may restart with other
 * settings, so the call still counts if its result was lost together with its connection.
 */
static void read_server(const struct request *request, struct repeat_facts *it)
{
	const struct store_earlier *earlier = &request->command.claim.earlier;
	const struct store_repeat *own = &request->input.repeat;
	struct str upstream = request->command.operation.upstream;

	if (!earlier->server || earlier->scope == own->scope ||
	    (earlier->found_by != FOUND_IN_SCOPE && earlier->found_by != FOUND_ANYWHERE))
		return;
	it->is_elsewhere = true;
	it->is_other_server =
		earlier->server != own->server && (it->is_delivered || it->is_connected) &&
		settings_fit(request->policy.settings, true, upstream) == PROJECT_FOREIGN;
}

/* Some clients time out without cancelling or disconnecting, and so still seem to wait. */
static bool may_have_timed_out(const struct mcp_call *first, const struct mcp_call *call)
{
	if (mcp_call_scope(first) == mcp_call_scope(call))
		return call->request->input.repeat_kind != REPEAT_FREE &&
		       call->began_us - first->began_us >= TIMEOUT_MIN_US;
	return call->envelope && first->envelope && call->envelope->session_id.len &&
	       str_equal(call->envelope->session_id, first->envelope->session_id);
}

/* Another key or credential makes another write, unless the first client has a reason to retry. */
static bool is_separate(const struct mcp_call *call, const struct repeat_facts *it)
{
	const struct store_operation *earlier = &call->request->command.operation;

	if (it->may_be_unread || it->is_unknown ||
	    !(it->has_other_key || (call->envelope && it->is_elsewhere)))
		return false;
	if (it->is_delivered)
		return earlier->state == STATE_COMPLETED || it->request.is_parallel;
	list_for_each_entry (const struct mcp_call, first, &call->session->hub->writes,
			     write_link) {
		if ((first->request->is_claimed || first->request->is_maker) &&
		    operation_id_equal(&first->request->result.id, &earlier->id))
			return !mcp_call_is_abandoned(first) && !may_have_timed_out(first, call);
	}
	return false;
}

/* A call that ran in parallel with the failed one is no retry of it. */
static bool is_resumable(struct mcp_call *call, const struct repeat_facts *it)
{
	return !it->is_open && !it->had_no_effect && !it->is_stale && !it->is_awaited &&
	       !it->is_similar && !it->is_foreign && !it->is_elsewhere && !it->is_unscoped &&
	       !it->request.is_retry && mcp_trace_allows_retry(call);
}

/* Some clients end every stream with a reset, so it counts only across credentials and keys. */
static bool may_be_renewed_retry(const struct mcp_call *call, const struct repeat_facts *it)
{
	const struct operation_id *id = &call->request->command.operation.id;
	const struct mcp_hub *hub = call->session->hub;

	if (call->session->is_central && it->is_elsewhere && it->is_same_connection)
		return true; /* perhaps only a balancer received the result */
	if (call->request->command.claim.earlier.replayed_ms && !it->is_same_connection)
		return false; /* the run that left it unread is not this one */
	return call->envelope && (it->is_elsewhere || it->has_other_key) &&
	       (unread_has(&hub->cancelled, id) || unread_has(&hub->reset, id));
}

/* With a business key, an error that leaves doubt makes the call unknown, and not failed. */
static bool is_named_failure(const struct mcp_call *call)
{
	const struct request *request = call->request;
	const struct store_operation *earlier = &request->command.operation;

	if (!request->policy.is_named || earlier->state != STATE_FAILED ||
	    (earlier->is_dispatched && !request->command.claim.earlier.is_delivered))
		return false;
	if (call->own)
		return !outcome_is_inconclusive(earlier->answer.status);
	return earlier->answer.status == MCP_STORED_RESULT ||
	       mcp_named_lines_have_key(earlier->answer.headers);
}

void mcp_repeat_facts(const struct request *request, struct repeat_facts *it)
{
	const struct store_command *command = &request->command;
	struct mcp_call *call = request->owner;

	/* Without --once, that call's random key went into its fingerprint. */
	if (it->is_similar && request->rules.has_once) {
		it->is_foreign = request_matches_without_rules(request, &command->operation);
		it->is_similar = !it->is_foreign;
	}
	it->request.is_retry = is_retry(call);
	it->request.is_abandoned = mcp_call_is_abandoned(call);
	it->is_awaited |= is_awaited(call, &command->operation.id);
	it->may_be_unread |= it->is_delivered && may_be_unread(call, &command->operation);
	if (!it->request.is_retry && !it->is_awaited && !it->may_be_unread)
		it->had_no_effect |= was_declined(call);
	it->had_no_effect |= !it->request.is_retry && is_named_failure(call);
	it->is_connected = !call->envelope &&
			   is_connected(call->session->hub, command->claim.earlier.connection);
	read_server(request, it);
	it->is_delivered &= !may_be_renewed_retry(call, it);
	it->is_separate = is_separate(call, it);
	/* That client may be this call's own, whose retry has overtaken it. */
	it->is_awaited |= it->request.is_abandoned && it->is_separate && !it->is_delivered;
	it->is_resumable = is_resumable(call, it);
	it->has_new_error = has_unseen_error(call);
}

void mcp_repeat_note_warning(struct mcp_call *call)
{
	struct mcp_warnings *warnings = &call->session->hub->warnings;

	warnings->ring[warnings->count++ % MCP_WARNINGS_MAX] = (struct mcp_warning){
		.id = call->request->result.id,
		.sent_us = env_monotonic_us(call->session->loop->env),
	};
}

static void on_receipt(struct receipt_watch *receipt, enum receipt outcome)
{
	const struct result_watch *watch = list_entry(receipt, struct result_watch, receipt);

	if (outcome != RECEIPT_READ && outcome != RECEIPT_PENDING)
		unread_add(watch->reset, &watch->id);
}

static void on_last_receipt(struct receipt_watch *receipt, enum receipt outcome)
{
	on_receipt(receipt, outcome);
	free(list_entry(receipt, struct result_watch, receipt));
}

void mcp_repeat_watch(struct mcp_call *call)
{
	struct result_watch *watch;

	if (call->http && !call->envelope)
		call->http->result_op = id_op(&call->request->result.id);
	if (!call->envelope || !call->http || call->is_closed || call->http->exchange->is_ended)
		return;
	watch = malloc(sizeof(*watch));
	if (!watch)
		return;
	*watch = (struct result_watch){
		.receipt = {.on_sent = on_receipt, .on_ack = on_receipt, .on_end = on_last_receipt},
		.reset = &call->session->hub->reset,
		.id = call->request->result.id,
	};
	call->http->exchange->watch = &watch->receipt;
}

void mcp_repeat_note_answer(struct mcp_call *call)
{
	struct mcp_repeats *repeats = &call->session->repeats;

	repeats->answered[repeats->answered_count++ % MCP_ANSWERED_MAX] =
		(struct mcp_answered){request_id_of(call), call->request->result.id};
}

void mcp_repeat_note_cancel(struct mcp_session *session, struct str id_key)
{
	struct mcp_repeats *repeats = &session->repeats;
	struct mcp_hub *hub = session->hub;
	int64_t request_id = hash_to_int(id_key);

	if (!id_key.len)
		return;
	repeats->cancelled[repeats->cancelled_count++ % MCP_CANCELLED_MAX] =
		(struct mcp_cancelled){request_id, env_monotonic_us(session->loop->env)};
	for (size_t i = 0; i < MCP_ANSWERED_MAX; i++) {
		if (repeats->answered[i].request_id == request_id)
			unread_add(&hub->cancelled, &repeats->answered[i].id);
	}
}

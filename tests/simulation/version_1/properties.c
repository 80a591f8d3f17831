/*
 * The four properties, judged from what clients and the upstream saw.
 *
 * Most of this file decides whether one of the exceptions applies (see exceptions.h).
 */
#include "version_1.h"

#include <sys/param.h>

enum {
	AT_ONCE_MS = 60, /* a client that leaves so soon may only have closed its sending side */
	LINGER_MS = 100, /* an abandoned request may still pause in the gateway for this long */
};

static const char more_effects[] = "1. No write has more effects than without the gateway";
static const char keyed_twice[] = "1. A keyed write has at most one effect";
static const char false_success[] = "2. A client that is told of a success has its effect";
static const char other_account[] = "2. No response reaches another account";
static const char refused[] = "3. A read or idempotent write is never refused as a repeat";
static const char stuck[] = "4. A client that follows the advice finishes";
static const char duplicate[] = "4. A client that follows the advice causes no duplicate";

/* The gateway counts from when it reads the request, which a stalled thread does late. */
static bool leaves_at_once(const struct client *client)
{
	int64_t stalled = MAX(trap_active_until(TRAP_STALL_BEFORE_READ),
			      trap_active_until(TRAP_STALL_AFTER_WRITE));

	return now() - MAX(client->sent, stalled) < AT_ONCE_MS * MS;
}

/* The limit under which the write may execute once more. */
static enum limit limit_of(const struct write *write, enum incident incident)
{
	const struct client *client = write->client;
	bool is_idempotent = write->route->kind == IDEMPOTENT;

	switch (incident) {
	case WINDOW_PASSED:
		return LIMIT_LATE_RETRY;
	case ERROR_AFTER_EFFECT:
	case RESOLVED:
	case PERMIT_SHARED:
		return LIMIT_NONE;
	case TOKEN_CHANGED:
		return client->kind == &http_client || is_idempotent ? LIMIT_NEW_ACCOUNT
								     : LIMIT_NONE;
	case RESULT_DISCARDED:
		return write->route->kind != GUARDED || client->run ? LIMIT_DISCARDED : LIMIT_NONE;
	case REQUEST_UNREAD:
		return write->route->kind != GUARDED && client->kind != &mcp_client
			       ? LIMIT_OVERTAKEN
			       : LIMIT_NONE;
	case CLIENT_LEFT:
		return is_idempotent && (leaves_at_once(client) || write->uploads)
			       ? LIMIT_IDEMPOTENT_UNCLEAR
			       : LIMIT_NONE;
	default:
		return is_idempotent ? LIMIT_IDEMPOTENT_UNKNOWN : LIMIT_NONE;
	}
}

void note_incident(struct write *write, enum incident incident)
{
	enum limit limit = limit_of(write, incident);

	write->has_lost_outcome |= incident == OUTCOME_LOST;
	write->has_discarded |= incident == RESULT_DISCARDED;
	if (incident == TOKEN_CHANGED)
		write->token_changed =
			now() + (write->confirmed == now()); /* that had the old one */
	if ((incident == CLIENT_LEFT || incident == REQUEST_UNREAD) &&
	    write->client->sent == write->confirmed)
		write->left_confirmation = write->confirmed;
	if (incident == PERMIT_SHARED)
		write->permit_shared = now();
	if (incident == REQUEST_UNREAD ||
	    (incident == CLIENT_LEFT && write->route->method && leaves_at_once(write->client)))
		write->closed_at_once[write->closed_count++ % EXCUSES_MAX] = write->client->sent;
	if (incident == RESULT_DISCARDED && write->client->run && !write->task_gap)
		write->task_gap = LIMIT_DISCARDED;
	if (incident == RESULT_DISCARDED && write->client->kind == &remote_client &&
	    write->last_effect)
		write->last_effect->cancelled = now();
	if (incident == RESOLVED)
		write->task_gap = LIMIT_RESOLVED;
	if (incident == ERROR_AFTER_EFFECT && !write->route->method)
		write->task_gap = LIMIT_TOOL_ERROR;
	if (limit && write->excuse_count < COUNT_OF(write->excuses))
		write->excuses[write->excuse_count++] = limit;
}

static bool has_other_write_since(const struct write *write, int64_t since)
{
	for (const struct write *other = world.writes; other < world.writes + world.write_count;
	     other++) {
		bool is_open = other->client->write == other && other->client->is_in_step;
		bool lingers = other->left &&
			       MAX(other->left, traps_active_until()) + LINGER_MS * MS >= since;
		int64_t unconfirmed = trap_active_until(TRAP_UNCERTAIN_COMMIT);

		lingers |= unconfirmed && !other->arrived; /* its claim stays open in the store */
		if (other != write && (other->route->kind != READ || other->has_key) &&
		    (other->last_active >= since || other->at_upstream || is_open || lingers))
			return true;
	}
	return false;
}

/* Equal creations are replayed in order, so one that is not received shifts the others. */
static enum limit excuse_by_task(const struct write *write)
{
	if (write->client->run && write->had_two_tokens)
		return LIMIT_TWO_TOKENS;
	return write->client->run && (write->intended > 1 || write->task_gap == LIMIT_TOOL_ERROR) &&
			       route_is_creation(write->route)
		       ? write->task_gap
		       : LIMIT_NONE;
}

/* A discarded result looks delivered at first, so then any equal write can take its place. */
static bool has_equal_lost_write(const struct write *write, int64_t since)
{
	for (const struct write *other = world.writes; other < world.writes + world.write_count;
	     other++) {
		if (other != write && other->route == write->route && other->item == write->item &&
		    other->client->kind->is_intercepted &&
		    (other->left || other->has_lost_outcome || write->has_discarded) &&
		    other->answered > since)
			return true;
	}
	return false;
}

/* A result can still be on its way when the gateway is killed. */
static bool has_lost_cancellation(const struct effect *effect)
{
	return effect->cancelled && world.crashed &&
	       effect->cancelled < world.crashed + DOWNTIME_MS * MS;
}

/* In a run, a token does not show which client a request comes from. */
static enum limit excuse_by_token(const struct effect *effect)
{
	const struct write *write = effect->write;
	const struct effect *last = write->last_effect;
	const struct effect *late = last->arrived > effect->arrived ? last : effect;
	int64_t earlier = last->requested;

	if (write->permit_shared > earlier && (write->permit_for->arrived < write->permit_shared ||
					       write->permit_for->arrived > effect->arrived))
		return LIMIT_SHARED_PERMIT; /* it was still unused */
	if (write->has_spare_permit)
		return LIMIT_SHARED_PERMIT;
	if (write->client->kind == &remote_client && write->token_changed > earlier &&
	    has_lost_cancellation(last))
		return LIMIT_LOST_RESET;
	if (write->has_discarded && write->token_changed > earlier && world.crashed > earlier &&
	    trap_active_until(TRAP_LOCKED_COMMAND) > earlier)
		return LIMIT_LOST_RESET; /* its receipt was still waiting in the store */
	if (write->client->kind == &mcp_client ||
	    write->token_changed <= MIN(earlier, effect->requested))
		return LIMIT_NONE;
	for (int i = 0; i < EXCUSES_MAX && !write->client->has_task; i++) {
		if (write->closed_at_once[i] == late->requested &&
		    late->requested < MAX(earlier, effect->requested))
			return LIMIT_CLOSED_AT_ONCE;
	}
	if (write->client->kind == &remote_client)
		return LIMIT_NONE;
	if (has_equal_lost_write(write, earlier))
		return LIMIT_BOTH_LOST;
	return write->permit_shared > earlier ? LIMIT_SHARED_PERMIT : LIMIT_NONE;
}

static enum limit excuse_idempotent(const struct effect *effect)
{
	const struct write *write = effect->write;
	const struct client *client = write->client;
	int64_t began = MIN(effect->requested, write->last_effect->requested);

	if (write->rejected) /* a retry resumes the operation of the refused request */
		began = MIN(began, client->step_began);
	if (client->connection && str_contains(client->connection->input, STR("effect-")))
		return LIMIT_DISCARDED; /* that result has crossed its cancellation */
	/* An earlier duplicate, or an equal step that was given up, is another write too. */
	if (has_other_write_since(write, began) || write->overlapped >= client->step_began)
		return LIMIT_IDEMPOTENT_FOLLOWED;
	if (traps_active_until() >= MIN(write->left - AT_ONCE_MS * MS, effect->requested) ||
	    MAX(trap_active_until(TRAP_FAILED_COMMIT), trap_active_until(TRAP_LOCKED_COMMAND)) >
		    client->step_began)
		return LIMIT_IDEMPOTENT_UNCLEAR;
	if (effect->requested < write->left && write->answered > write->left &&
	    client->sent > effect->requested)
		return LIMIT_OVERTAKEN;
	return world.clock_set_back > world.effects[0].requested ? LIMIT_IDEMPOTENT_CLOCK
								 : LIMIT_NONE;
}

static enum limit excuse_duplicate(const struct effect *effect)
{
	struct write *write = effect->write;
	int64_t first = MIN(effect->requested, write->last_effect->requested);

	if (write->route->kind == IDEMPOTENT && excuse_idempotent(effect))
		return excuse_idempotent(effect);
	if ((write->route->kind == REPEATABLE || effect->token != write->last_effect->token) &&
	    (first == write->left_confirmation ||
	     (first == write->confirmed && first == effect->requested)))
		return LIMIT_CANCELLED_CONFIRMATION;
	if (write->route->kind == REPEATABLE && has_lost_cancellation(write->last_effect))
		return LIMIT_LOST_CANCELLATION;
	if (effect->requested < write->last_effect->requested &&
	    effect->requested < MIN(world.clock_set_back, world.clock_advanced))
		return LIMIT_CLOCK_BOTH_WAYS;
	if (!write->excuse_count)
		return excuse_by_token(effect) ? excuse_by_token(effect) : excuse_by_task(write);
	if (write->route->kind == IDEMPOTENT) /* every retry that was waiting runs */
		return write->excuses[write->excuse_count - 1];
	return write->excuses[--write->excuse_count];
}

void note_attempt(const struct client *client)
{
	struct write *write = client->write;

	if (!write->first_step || write->first_sent < client->run_began) {
		write->first_step = client->step;
		write->first_sent = now();
		write->first_token = client->token;
	}
	if (client->kind->is_intercepted && client->token != write->first_token &&
	    client->step != write->first_step)
		write->had_two_tokens = true;
}

/* A request that takes an unused permit can be refused, and leave it to its retry. */
void note_arrival(struct write *write)
{
	write->has_spare_permit |= write->has_permit && write->permit_for &&
				   write->permit_for->arrived < write->permit_shared;
}

void check_effect(const struct effect *effect)
{
	struct write *write = effect->write;
	enum limit limit;

	if (!world.has_gateway || write->route->kind == READ)
		return;
	for (const struct effect *old = world.effects; effect->key_number && old < effect; old++) {
		/* With a new token it is another account's key, which only the task had matched. */
		if (old->key_number == effect->key_number && write->has_permit &&
		    old->requested < write->client->run_began)
			allow(LIMIT_SHARED_PERMIT);
		else if (old->key_number == effect->key_number)
			violate(keyed_twice, text_of("effect %d had the same key", old->id));
	}
	if (write->effects <= write->intended + write->excused)
		return;
	limit = excuse_duplicate(effect);
	if (!limit) {
		violate(duplicate, text_of("%s has %d effects, but its client wanted %d",
					   write->name, write->effects, write->intended));
		return;
	}
	allow(limit);
	write->excused++;
	write->has_spare_permit &= limit != LIMIT_SHARED_PERMIT;
	if (effect->token != write->first_token && write->client->kind->is_intercepted &&
	    effect->requested >= write->first_sent)
		write->had_two_tokens = true;
	write->overlapped = now();
	/* The gateway may have resent the first request by itself, which no client would. */
	write->resent += limit == LIMIT_NEW_ACCOUNT || limit == LIMIT_LATE_RETRY ||
			 limit == LIMIT_SHARED_PERMIT;
}

/*
 * A request that the gateway delays can miss the fault that stops it without the gateway. A restart
 * can come at another step, so that other attempts meet the faults.
 */
void check_against_direct(const struct write *write, const struct write *direct)
{
	int further_attempts = MAX(write->attempts - direct->attempts, 0) + write->resent +
			       MAX(direct->rejected - write->rejected, 0) +
			       MAX(direct->intended - write->intended, 0);
	int surplus = write->effects - write->intended - MIN(write->excused, further_attempts);

	if (write->route->kind >= REPEATABLE &&
	    surplus > MAX(direct->effects - direct->intended, 0))
		violate(more_effects, text_of("%s has %d effects, and %d without the gateway",
					      write->name, write->effects, direct->effects));
	if (write->route->kind >= REPEATABLE && write->effects < direct->effects)
		count("writes with fewer duplicates than without the gateway");
}

void note_lost_receipts(int64_t since)
{
	world.has_lost_receipts = since <= now();
	for (int i = 0; i < world.effect_count; i++)
		world.effects[i].has_lost_receipt |= world.effects[i].delivered >= since;
}

void excuse_second_delivery(const struct client *client, const struct effect *effect,
			    enum limit limit)
{
	bool is_own_result = effect->key_number && effect->label == client->label &&
			     str_equal(client->reply.problem, STR("response-not-retained"));

	if (client->has_task && route_is_creation(effect->write->route) && !is_own_result &&
	    effect->arrived < client->run_began)
		report_expect(client, LIMIT_REPORTED_REPLAY);
	else
		allow(limit);
}

/* Only a run's HTTP writes are followed by those of other credentials. */
static bool is_overwritten_unseen(const struct effect *effect)
{
	const struct write *write = effect->write;

	for (const struct effect *later = effect; later < world.effects + world.effect_count;
	     later++) {
		if (later->write != write && later->write->route == write->route &&
		    later->write->account == write->account && later->token == effect->token)
			return false;
	}
	return write->client->kind == &http_client || write->client->kind == &remote_client;
}

/* A restarted gateway cannot tell when the upstream executes what the last one sent. */
static bool is_overwritten_after_crash(const struct effect *effect)
{
	bool is_overwritten = false;

	for (const struct effect *later = effect; later < world.effects + world.effect_count;
	     later++) {
		if (later->write == effect->write || later->write->route != effect->write->route ||
		    later->write->account != effect->write->account)
			continue;
		if (later->requested > MIN(world.crashed, effect->requested))
			return false;
		is_overwritten = true;
	}
	return is_overwritten;
}

bool check_success(const struct client *client, struct effect *effect)
{
	bool had_lost_receipt, was_misattributed;
	int64_t delivered;

	if (!effect || effect->write != client->write) {
		violate(false_success, text_of("that is no result of %s", client->write->name));
		return false;
	}
	delivered = effect->delivered;
	effect->delivered = now();
	was_misattributed = effect->was_misattributed;
	effect->was_misattributed = !delivered && effect->key_number &&
				    effect->requested < client->run_began &&
				    str_equal(client->reply.problem, STR("response-not-retained"));
	had_lost_receipt = effect->has_lost_receipt;
	effect->has_lost_receipt = world.is_gateway_down && world.has_lost_receipts;
	if (client->write->route->kind == IDEMPOTENT) {
		if (!effect->overwritten || effect->overwritten >= client->step_began)
			return true;
		if (client->found_write_running && !delivered && effect->overwritten_by != client)
			allow(LIMIT_IDEMPOTENT_JOINED);
		else if (client->kind->calls_tools && !delivered &&
			 trap_active_until(TRAP_LOCKED_COMMAND) > effect->requested)
			allow(LIMIT_IDEMPOTENT_PASSED);
		else if ((!delivered && is_overwritten_unseen(effect)) ||
			 ((!delivered || had_lost_receipt) && is_overwritten_after_crash(effect)))
			allow(LIMIT_IDEMPOTENT_UNSEEN);
		else if (!delivered && world.clock_set_back && effect->was_overlapped)
			allow(LIMIT_IDEMPOTENT_CLOCK);
		else
			violate(false_success,
				STR("that value was overwritten before the step began"));
		return true;
	}
	if (client_lacks(client, effect) || !world.has_gateway)
		return true;
	if (delivered <= (route_is_creation(client->write->route) ? client->run_began : 0))
		excuse_second_delivery(client, effect, LIMIT_UNDELIVERED);
	else if (had_lost_receipt && (client->kind->calls_tools || client->has_task))
		excuse_second_delivery(client, effect, LIMIT_LOST_RECEIPT);
	else if (client->run && client->write->permit_shared)
		excuse_second_delivery(client, effect, LIMIT_SHARED_PERMIT);
	else if (excuse_by_task(client->write) || was_misattributed)
		excuse_second_delivery(client, effect,
				       excuse_by_task(client->write) ? excuse_by_task(client->write)
								     : LIMIT_UNDELIVERED);
	else
		violate(false_success, STR("that is the result of an earlier step"));
	return false;
}

/* A request's own outcome is unknown if it reached the upstream, or could not be recorded. */
bool is_refused_as_repeat(const struct client *client, const struct reply *reply)
{
	if (str_equal(reply->problem, STR("outcome-unknown")))
		return client->write->arrived < client->sent &&
		       trap_active_until(TRAP_FAILED_COMMIT) < client->sent &&
		       trap_active_until(TRAP_UNCERTAIN_COMMIT) < client->sent;
	if (str_equal(reply->problem, STR("operation-running")))
		return !client->kind->calls_tools; /* a slow tool call is reported as running */
	return str_equal(reply->problem, STR("possible-repeat")) ||
	       str_ends_with(reply->problem, STR("-changed"));
}

/* A server would send its notifications and results to the session's owner. */
void check_session(const struct work *work)
{
	const struct client *client = work->write->client;

	if (world.script->lines->option[SESSIONS] && !is_modern(client) &&
	    !str_starts_with(http_header(work->request, "Mcp-Session-Id"),
			     text_of("session-of-%d-", work->write->account)))
		violate(other_account, text_of("%s has left its session", work->write->name));
}

void check_reply(const struct client *client, const struct reply *reply)
{
	struct str rest = reply->text;

	for (const struct effect *effect; (effect = effect_next_in(&rest));) {
		if (effect->write->client->account != client->account)
			violate(other_account, text_of("%s sees the result of %s", client->name,
						       effect->write->name));
	}
	if (client->write->route->kind <= IDEMPOTENT && !client->step->option[KEY] &&
	    is_refused_as_repeat(client, reply))
		violate(refused, text_of("%s was refused", client->write->name));
}

void report_stuck(const struct client *client)
{
	violate(stuck, text_of("%s makes no progress", client->write->name));
}

/*
 * Telling pages that something has changed, so that they need not ask all the time.
 *
 * Picture a bell. It says that it is worth looking, never what there is to see: what a page then
 * fetches is judged by who asks. The store's counters are looked at with each sweep of the loop,
 * and the bell rings for all at once; so a gate under load rings as often as one with a few
 * changes.
 *
 * Always true: an open stream is somebody's who would be let in now; it ends with its session, with
 * its key, and when the gate stops. Listeners are bounded; one more is refused.
 */
#include "admin/api/api.h"

#include "admin/access/api_session.h"
#include "audit/verify/verification.h"
#include "base/err.h"
#include "gate/caller/caller.h"
#include "gate/peers/peers.h"

#include <stdlib.h>

enum { LISTENERS_MAX = 64 };
#define HEARTBEAT_MS (INT64_C(15) * 1000)

struct listener {
	struct list link;
	struct exchange *exchange;
	struct admin *admin;
	struct caller caller;	      /* its texts live in exchange->mem */
	uint64_t session;	      /* its number; 0: it brought a bearer token */
	const struct session *shared; /* instead, with PostgreSQL; in exchange->mem */
};

struct listeners {
	struct admin *admin;
	struct loop_sweeper sweeper;
	struct list open;
	unsigned count;
	int64_t beat_ms;	/* monotonic: of the last line that was written */
	struct store_stats was; /* at the last look */
	uint64_t blocking;	/* gate.needing_operator then */
	uint64_t verifications; /* beginnings and ends, at the last look */
	uint64_t polled[4];	/* the counters at the last GET /api/changes */
	int64_t version;	/* when such a request last found them changed */
};

/* -- one listener ------------------------------------------------------------------ */

static void finished(struct exchange *exchange, enum delivery delivery)
{
	struct listener *listener = exchange->owner;

	list_remove(&listener->link);
	if (listener->admin->listeners)
		listener->admin->listeners->count--;
	exchange_release(exchange);
}

static void gone(struct exchange *exchange)
{
	if (!exchange->is_ended)
		exchange_end(exchange);
}

static const struct exchange_events events = {.finished = finished, .gone = gone};

/* A key that has been revoked, a session that is over: heard no more. */
static bool may_listen(const struct listener *listener)
{
	struct sign_in row;

	if (listener->shared &&
	    !peers_find_session(listener->admin->gate, &listener->shared->digest, false, &row))
		return false;
	if (listener->session && !session_is_open(listener->admin->sessions, listener->session))
		return false;
	return caller_holds(listener->admin->gate, &listener->caller);
}

/* Who does not read what was written is broken off: the page comes back by itself. */
static void tell(struct listener *listener, struct str text)
{
	if (listener->exchange->is_ended)
		return;
	if (!exchange_write(listener->exchange, text))
		exchange_abort(listener->exchange);
}

/* -- all of them ------------------------------------------------------------------- */

static void tell_all(struct listeners *listeners, struct str text)
{
	list_for_each_entry (struct listener, listener, &listeners->open, link)
		tell(listener, text);
	listeners->beat_ms = listeners->admin->gate->control.loop.now_ms;
}

static void end_those_who_must(struct listeners *listeners)
{
	bool is_stopping = atomic_load(&listeners->admin->gate->is_draining);

	list_for_each_entry (struct listener, listener, &listeners->open, link) {
		if (!listener->exchange->is_ended && (is_stopping || !may_listen(listener)))
			exchange_end(listener->exchange);
	}
}

/* The log's verification has begun, or ended. */
static bool has_verified(struct listeners *listeners)
{
	struct verification_look look;
	bool has;

	verification_look(listeners->admin->verification, &look);
	has = look.changes != listeners->verifications;
	listeners->verifications = look.changes;
	return has;
}

static void ring(struct listeners *listeners)
{
	struct store_stats is;
	uint64_t blocking;

	if (has_verified(listeners))
		tell_all(listeners, STR("data: {\"kind\":\"audit\",\"id\":null}\n\n"));
	gate_store_stats(listeners->admin->gate, &is);
	if (listeners->was.open[STATE_AWAITING_APPROVAL] != is.open[STATE_AWAITING_APPROVAL])
		tell_all(listeners, STR("data: {\"kind\":\"approval\",\"id\":null}\n\n"));
	blocking = listeners->admin->gate->needing_operator; /* also changes as time passes */
	if (listeners->was.changes != is.changes || listeners->blocking != blocking)
		tell_all(listeners, STR("data: {\"kind\":\"operation\",\"id\":null}\n\n"));
	listeners->was = is;
	listeners->blocking = blocking;
}

static void sweep(struct loop_sweeper *sweeper, int64_t now_ms)
{
	struct listeners *listeners = list_entry(sweeper, struct listeners, sweeper);

	if (!listeners->count)
		return;
	end_those_who_must(listeners);
	ring(listeners);
	if (now_ms - listeners->beat_ms >= HEARTBEAT_MS)
		tell_all(listeners, STR(": \n\n"));
}

struct listeners *listeners_new(struct admin *admin)
{
	struct listeners *listeners = calloc(1, sizeof(*listeners));

	if (!listeners)
		return NULL;
	listeners->admin = admin;
	list_init(&listeners->open);
	listeners->sweeper.sweep = sweep;
	loop_add_sweeper(&admin->gate->control.loop, &listeners->sweeper);
	return listeners;
}

void listeners_free(struct listeners *listeners)
{
	struct list *link, *after;

	if (!listeners)
		return;
	list_for_each (link, after, &listeners->open) /* they end later, by themselves */
		list_remove(link);
	list_remove(&listeners->sweeper.link);
	free(listeners);
}

static void begin(struct api_call *call, struct listener *listener)
{
	struct listeners *listeners = call->admin->listeners;
	struct session *session = api_shows_credential(call->exchange)
					  ? NULL
					  : api_session_of(call->admin, call->exchange);

	*listener = (struct listener){
		.exchange = call->exchange,
		.admin = call->admin,
		.caller = call->caller,
		.session = session ? session->number : 0,
		.shared = call->admin->gate->peers ? session : NULL,
	};
	if (!listeners->count)
		gate_store_stats(call->admin->gate, &listeners->was);
	list_append(&listeners->open, &listener->link);
	listeners->count++;
	call->exchange->owner = listener;
	call->exchange->events = &events;
	exchange_start(call->exchange, 200,
		       STR("Content-Type: text/event-stream\r\nCache-Control: no-store\r\n"
			   "X-Accel-Buffering: no\r\n" ADMIN_GUARDS),
		       EXCHANGE_UNKNOWN_LENGTH);
	tell(listener, STR("retry: 2000\n\n"));
}

void api_events(struct api_call *call)
{
	struct listener *listener = arena_alloc(&call->exchange->mem, sizeof(*listener));

	if (!listener || call->admin->listeners->count >= LISTENERS_MAX)
		api_problem(call, PROBLEM_OVERLOADED, "Too many event streams are open.");
	else
		begin(call, listener);
}

/*
 * For browsers: their few connections to a host are shared by all tabs, so a tab cannot keep one.
 * The version is a time, because the counters would show one account how busy the others are.
 */
void api_changes(struct api_call *call)
{
	struct listeners *listeners = call->admin->listeners;
	struct gate *gate = call->admin->gate;
	struct verification_look look;
	struct store_stats stats;

	verification_look(call->admin->verification, &look);
	gate_store_stats(gate, &stats);
	const typeof(listeners->polled) counters = {
		stats.changes + look.changes, stats.open[STATE_AWAITING_APPROVAL],
		gate->needing_operator,
		call->admin->reloads + (uint64_t)gate->refused_reload.at_ms};

	if (memcmp(counters, listeners->polled, sizeof(counters)) != 0) {
		int64_t now_ms = env_wall_ms(gate->env);

		listeners->version = now_ms > listeners->version ? now_ms : listeners->version + 1;
		memcpy(listeners->polled, counters, sizeof(counters));
	}
	json_open_object(&call->json);
	json_put_integer(&call->json, "version", listeners->version);
	api_end_object(call);
}

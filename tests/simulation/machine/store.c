/*
 * Steps the real committer in place of its thread, and puts traps between it and the real engine.
 *
 * A transaction takes effect at once. Its results are then withheld, and the store stays busy, for
 * as long as the commit lasts. A crash in that time leaves a commit that nobody has heard of.
 */
#include "machine.h"

#include "gate/gate.h"
#include "gate/peers_status.h"
#include "store/committer_internal.h"

#include <sys/param.h>

/* Stands in for the inbox of one command. */
struct detour {
	struct store_inbox inbox, *home;
	int64_t locked_until;
};

static struct store_thread {
	struct store *store;
	const struct engine_kind *real;
	struct engine_kind trapped;
	int64_t busy_until;
	bool is_for_request; /* the transaction is more than housekeeping */
	int64_t second;	     /* in which the last claim was submitted */
	int claims;	     /* in that second */
} thread;
static bool has_server;
static bool has_definitions; /* of keys */

void store_begin_history(bool is_server)
{
	has_server = is_server;
	has_definitions = false;
}

WRAPPED(gate_has_store_server);
bool __wrap_gate_has_store_server(const struct gate *gate)
{
	return has_server;
}

static void step(void *unused)
{
	if (now() >= thread.busy_until && committer_due_ms(thread.store) == 0)
		committer_step(thread.store);
	store_poll();
}

void store_poll(void)
{
	int64_t due_ms = committer_due_ms(thread.store);

	if (due_ms >= 0)
		event_within(MAX(due_ms * MS, thread.busy_until - now()) + jitter(), step, NULL);
}

static const char *name_of(const struct store_command *command)
{
	static const char *const names[] = {
		[STORE_CLAIM] = "claim", [STORE_SETTLE] = "outcome", [STORE_MOVE] = "state change"};

	return (int)command->kind < COUNT_OF(names) ? names[command->kind] : NULL;
}

/* As on PostgreSQL, a command that meets a lock is tried again later, and others pass it. */
static bool is_locked(const struct store_command *command)
{
	struct detour *detour = list_entry(command->home, struct detour, inbox);
	int64_t delay;

	if (!detour->locked_until) {
		delay = trap_spring(TRAP_LOCKED_COMMAND);
		detour->locked_until = now() + delay;
		if (delay)
			trace("store", "lets other commands pass one %s for %d ms",
			      name_of(command), (int)(delay / MS));
	}
	return now() < detour->locked_until;
}

static int apply(struct engine *engine, struct store_command *command)
{
	if (!name_of(command))
		return thread.real->apply(engine, command);
	if (is_locked(command)) {
		command->result = FAIL_BUSY;
		return 0;
	}
	thread.is_for_request = true;
	trace_bytes(text_of("the store applies: %s", name_of(command)));
	return thread.real->apply(engine, command);
}

static int commit(struct engine *engine)
{
	int64_t failure;
	int r;

	thread.busy_until = MAX(thread.busy_until, now()) + jitter();
	if (!thread.is_for_request)
		return thread.real->commit(engine);
	thread.is_for_request = false;
	thread.busy_until += trap_spring(TRAP_SLOW_COMMIT);
	failure = trap_spring(TRAP_FAILED_COMMIT);
	if (failure) {
		bool is_unconfirmed = failure > MS; /* failed_commit=2 */

		thread.real->rollback(engine);
		engine->doubts += is_unconfirmed;
		return is_unconfirmed ? FAIL_UNCERTAIN : FAIL_STORE;
	}
	r = thread.real->commit(engine);
	if (!trap_spring(TRAP_UNCERTAIN_COMMIT))
		return r;
	engine->doubts++;
	return FAIL_UNCERTAIN;
}

WRAPPED(committer_start);
int __wrap_committer_start(struct engine *engine, const struct env *env, struct log *log,
			   struct store **out_store)
{
	require(__real_committer_start(engine, env, log, out_store) == 0);
	thread = (struct store_thread){*out_store, engine->kind, *engine->kind};
	thread.trapped.apply = apply;
	thread.trapped.commit = commit;
	engine->kind = &thread.trapped;
	return 0;
}

static void deliver(void *argument)
{
	struct detour *detour = argument;
	struct store_command *command = detour->inbox.answered;

	command->home = detour->home;
	command->next = detour->home->answered;
	detour->home->answered = command;
	detour->home->wake(detour->home);
}

static void deliver_after_commit(struct store_inbox *inbox)
{
	event_after(thread.busy_until - now(), deliver, list_entry(inbox, struct detour, inbox));
}

WRAPPED(store_submit);
static void submit(void *command)
{
	__real_store_submit(thread.store, command);
	store_poll();
}

int store_claim_rate(void)
{
	return thread.claims;
}

void __wrap_store_submit(struct store *store, struct store_command *command)
{
	if (command->kind == STORE_CLAIM) {
		thread.claims = thread.second == now() / SECOND ? thread.claims + 1 : 1;
		thread.second = now() / SECOND;
	}
	if (command->done) {
		struct detour *detour = scratch(sizeof(*detour));

		detour->inbox.wake = deliver_after_commit;
		detour->home = command->home;
		command->home = &detour->inbox;
	}
	if (loop_stall_left())
		event_after(loop_stall_left(), submit, command);
	else
		submit(command);
}

static void ignore_wake(struct store_inbox *inbox)
{
}

static void ignore_result(struct store_command *command)
{
}

WRAPPED(gate_ask_now);
void __wrap_gate_ask_now(struct store *store, struct store_command *command)
{
	struct store_inbox *inbox = scratch(sizeof(*inbox));

	/* Each load reads them. An empty result takes no turn. */
	has_definitions |= command->kind == STORE_KEEP && command->keep.definitions;
	if (!has_definitions && command->kind == STORE_KEPT &&
	    command->kept.kind == DOCUMENT_DEFINITION)
		return;
	inbox->wake = ignore_wake;
	command->home = inbox;
	command->done = ignore_result;
	submit(command);
	while (!inbox->answered)
		committer_step(store);
}

/* The committer waits briefly for commands that could share a commit. jitter() models that. */
WRAPPED(pthread_cond_timedwait);
int __wrap_pthread_cond_timedwait(pthread_cond_t *condition, pthread_mutex_t *lock,
				  const struct timespec *until)
{
	return ETIMEDOUT;
}

void store_crash(void)
{
	event_cancel(step, NULL);
	event_cancel(submit, NULL);
	event_cancel(deliver, NULL);
}

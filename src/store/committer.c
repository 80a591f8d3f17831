/*
 * The committer: a queue, a thread, one transaction a batch, one wake for each inbox.
 *
 * The thread takes everything that waits, up to STORE_BATCH_MAX. What can be answered from
 * durable state is answered first, without waiting for anybody's fsync. The rest becomes
 * one transaction; while its fsync runs, the next batch gathers, so the batch grows with
 * the load by itself and nobody waits for a timer. Purges follow, each in a transaction of
 * its own, after the others have their answers, and at most PURGES_PER_BATCH in a row.
 *
 * Notes and amendments wait: for the next batch that changes something, for NOTE_WAIT_MS, or until
 * STORE_NOTE_MAX of them are there; then they are written in slices. A read that would show one of
 * them waits until they are written.
 *
 * Always true: a command is in exactly one place (queue, batch, notes, busy, purges, inbox); a
 * change is answered as done only after commit() said so. When a transaction is lost because of one
 * command, its neighbours are tried again one by one; when it is lost because of the
 * disk, all of them are told so.
 */
#include "store/committer.h"
#include "store/chain.h"
#include "store/note_backlog.h"
#include "store/publish/sealer.h"

#include "base/err.h"

#include <pthread.h>
#include <stdatomic.h>
#include <stdlib.h>

enum {
	NOTE_WAIT_MS = 1000,
	DELIVERY_WAIT_MS = 2,
	BUSY_DEADLINE_US = 10000000, /* longer than a stopped gateway can keep its locks */
	BUSY_PAUSE_MAX_US = 200000,
	PURGES_PER_BATCH = 2, /* they delete more than a full batch creates */
	NOTE_SLICE = 256,     /* notes in one transaction */
	INBOXES_MAX = 256, /* inboxes woken once a batch; further ones are woken once an answer */
};

struct store {
	struct engine *engine;
	const struct env *env;
	struct log *log;
	pthread_t thread;

	pthread_mutex_t lock; /* the fields down to `stats` */
	pthread_cond_t arrived;
	struct chain queue;
	struct note_list new_notes;
	struct chain refused; /* came when the queue was full */
	bool is_waiting;      /* the thread sleeps on `arrived` */
	bool is_closing;
	struct store_stats stats;

	atomic_bool is_healthy;
	atomic_size_t unwritten; /* commands that nobody waits for */

	/* The thread's own. */
	struct chain busy; /* deferred until busy_due_us */
	int64_t busy_due_us;
	struct chain purges;
	struct note_backlog notes; /* and amendments */
	int64_t notes_since_us;
	struct store_inbox *inboxes[INBOXES_MAX]; /* to be woken */
	size_t inbox_count;
};

static bool is_lazy(const struct store_command *command);
static void read_log_stats(struct engine_log *log, struct store_stats *stats);
static void *run(void *argument);
static bool take(struct store *store, struct chain *out_batch, struct chain *out_refused);
static void serve(struct store *store, struct chain *batch);
static void commit_changes(struct store *store, struct chain *changes);
static void commit_alone(struct store *store, struct store_command *command);
static int apply_all(struct store *store, struct chain *changes);
static void settle_results(struct store *store, struct chain *changes, int r);
static void forget_result(struct store_command *command);
static void answer(struct store *store, struct store_command *command);
static void wake_inboxes(struct store *store);

int committer_start(struct engine *take_engine, const struct env *env, struct log *log,
		    struct store **out_store)
{
	struct store *store = calloc(1, sizeof(*store));
	pthread_condattr_t clock;

	if (!store) {
		take_engine->kind->close(take_engine);
		return fail(FAIL_MEMORY);
	}
	store->engine = take_engine;
	store->env = env;
	store->log = log;
	store->is_healthy = true;
	chain_init(&store->queue);
	chain_init(&store->refused);
	chain_init(&store->busy);
	chain_init(&store->purges);
	take_engine->kind->count(take_engine, store->stats.open);
	pthread_mutex_init(&store->lock, NULL);
	pthread_condattr_init(&clock);
	pthread_condattr_setclock(&clock, CLOCK_MONOTONIC);
	pthread_cond_init(&store->arrived, &clock);
	pthread_condattr_destroy(&clock);
	if (pthread_create(&store->thread, NULL, run, store) != 0) {
		take_engine->kind->close(take_engine);
		pthread_cond_destroy(&store->arrived);
		pthread_mutex_destroy(&store->lock);
		free(store);
		return fail(FAIL_MEMORY);
	}
	*out_store = store;
	return 0;
}

void store_close(struct store *store)
{
	if (!store)
		return;
	pthread_mutex_lock(&store->lock);
	store->is_closing = true;
	pthread_cond_signal(&store->arrived);
	pthread_mutex_unlock(&store->lock);
	pthread_join(store->thread, NULL);
	store->engine->kind->close(store->engine);
	pthread_cond_destroy(&store->arrived);
	pthread_mutex_destroy(&store->lock);
	free(store);
}

/* Under the lock. */
static void wake_thread(struct store *store)
{
	if (store->is_waiting)
		pthread_cond_signal(&store->arrived);
	store->is_waiting = false;
}

/* `unwritten` already counts the note. False: too many wait, wherever they are. */
static bool queue_note(struct store *store, struct pending_note *note)
{
	bool has_room, joins_others;

	pthread_mutex_lock(&store->lock);
	require(!store->is_closing);
	has_room = atomic_load(&store->unwritten) <= STORE_QUEUE_MAX;
	if (has_room)
		note_list_append(&store->new_notes, note);
	/* The sleeping thread has a timer for its pending notes, so one more need not wake it. */
	joins_others = store->is_waiting && store->notes.gathering.count &&
		       store->notes.gathering.count + store->new_notes.count < STORE_NOTE_MAX;
	if (!joins_others)
		wake_thread(store);
	pthread_mutex_unlock(&store->lock);
	return has_room;
}

void store_submit_note(struct store *store, struct pending_note *take_note)
{
	atomic_fetch_add(&store->unwritten, 1);
	if (queue_note(store, take_note))
		return;
	atomic_fetch_sub(&store->unwritten, 1);
	free(take_note);
}

static bool queue_lazy(struct store *store, struct store_command *command)
{
	struct pending_note *note = malloc(sizeof(*note));

	if (!note)
		return false;
	*note = (struct pending_note){.id = command->operation.id, .command = command};
	if (queue_note(store, note))
		return true;
	free(note);
	return false;
}

void store_submit(struct store *store, struct store_command *command)
{
	require(command->done || is_lazy(command));
	require(command->home || !command->done);
	command->record = NULL;
	command->question = NULL;
	command->busy_since_us = 0;
	if (!command->done)
		atomic_fetch_add(&store->unwritten, 1);
	if (command->next_ms && !command->planned_ms)
		command->planned_ms = env_wall_ms(store->env);
	if (is_lazy(command) && queue_lazy(store, command))
		return;
	pthread_mutex_lock(&store->lock);
	require(!store->is_closing);
	if (store->queue.count < STORE_QUEUE_MAX && !is_lazy(command))
		chain_append(&store->queue, command);
	else
		chain_append(&store->refused, command);
	wake_thread(store);
	pthread_mutex_unlock(&store->lock);
}

void store_deliver(struct store_inbox *inbox)
{
	struct store_command *newest = atomic_exchange(&inbox->answered, NULL);
	struct store_command *oldest = NULL, *command;

	while ((command = newest)) { /* turn it round: first answered, first delivered */
		newest = command->next;
		command->next = oldest;
		oldest = command;
	}
	while ((command = oldest)) {
		oldest = command->next;
		command->next = NULL;
		command->done(command);
	}
}

/* Written with company, or after a while. */
static bool is_lazy(const struct store_command *command)
{
	return command->kind == STORE_NOTE || command->kind == STORE_TELL ||
	       command->kind == STORE_AMEND;
}

bool store_is_healthy(struct store *store)
{
	return atomic_load(&store->is_healthy) && !atomic_load(&store->engine->is_offline);
}

bool store_allows_cache(struct store *store)
{
	return !store->engine->is_shared && store_is_healthy(store) &&
	       atomic_load(&store->unwritten) < 3 * (size_t)STORE_NOTE_MAX;
}

struct index_drafts *store_index_drafts(struct store *store)
{
	return store->engine->log.drafts;
}

void store_stats_read(struct store *store, struct store_stats *out_stats)
{
	size_t notes = atomic_load(&store->unwritten);
	size_t overdue = notes > STORE_NOTE_MAX ? notes - STORE_NOTE_MAX : 0;

	pthread_mutex_lock(&store->lock);
	*out_stats = store->stats;
	out_stats->queue_depth = store->queue.count + overdue;
	pthread_mutex_unlock(&store->lock);
	out_stats->is_held = engine_is_held(store->engine);
	read_log_stats(&store->engine->log, out_stats);
}

static void read_log_stats(struct engine_log *log, struct store_stats *stats)
{
	struct sealer *sealer = atomic_load(&log->sealer);
	struct sealer_look look = {.is_stopped = false};

	stats->log_anchors_failing = stats->log_witnesses_failing = 0;
	if (sealer) {
		sealer_look(sealer, &look);
		sealer_failing(sealer, &stats->log_anchors_failing, &stats->log_witnesses_failing);
	}
	stats->log_published = look.sealed;
	stats->log_is_stopped = look.is_stopped || atomic_load(&log->is_unreadable);
	stats->log_entries = atomic_load(&log->entries);
}

static void take_batch(const struct store *store, struct chain *from, struct chain *batch)
{
	size_t max = store->engine->batch_max ? store->engine->batch_max : STORE_BATCH_MAX;

	if (from->count <= max)
		chain_move(batch, from);
	else
		while (batch->count < max)
			chain_append(batch, chain_take(from));
}

/* Queues a busy command again, with jittered backoff. False: its deadline has passed. */
static bool defer(struct store *store, struct store_command *command)
{
	int64_t now_us = env_monotonic_us(store->env), pause_us;

	forget_result(command);
	command->did_pick_up = false;
	if (!command->busy_since_us)
		command->busy_since_us = now_us;
	if (now_us - command->busy_since_us > BUSY_DEADLINE_US)
		return false;
	pause_us = (now_us - command->busy_since_us) / 4;
	if (pause_us > BUSY_PAUSE_MAX_US)
		pause_us = BUSY_PAUSE_MAX_US;
	pause_us -= now_us % (pause_us / 2 + 1);
	if (!store->busy.count || now_us + pause_us < store->busy_due_us)
		store->busy_due_us = now_us + pause_us;
	chain_append(&store->busy, command);
	return true;
}

/* -1: no command is deferred. */
static int64_t busy_due_ms(const struct store *store)
{
	int64_t left_us;

	if (!store->busy.count)
		return -1;
	left_us = store->busy_due_us - env_monotonic_us(store->env);
	return left_us > 0 ? left_us / 1000 + 1 : 0;
}

/* Deferred commands get a transaction of their own, in which the engine may wait for locks. */
static void serve_busy(struct store *store)
{
	struct chain batch;

	chain_init(&batch);
	take_batch(store, &store->busy, &batch);
	serve(store, &batch);
	store->engine->kind->tidy(store->engine);
}

static void *run(void *argument)
{
	struct store *store = argument;
	struct chain batch, refused;
	struct store_command *command;

	pthread_setname_np(pthread_self(), "store");
	while (take(store, &batch, &refused)) {
		while ((command = chain_take(&refused))) {
			command->result = FAIL_LIMIT;
			answer(store, command);
		}
		wake_inboxes(store);
		serve(store, &batch);
		for (int i = 0; i < PURGES_PER_BATCH && store->purges.count; i++)
			commit_alone(store, chain_take(&store->purges));
		store->engine->kind->tidy(store->engine);
		if (busy_due_ms(store) == 0)
			serve_busy(store);
	}
	return NULL;
}

/* Milliseconds until the notes are due; -1 when there are none. */
static int64_t notes_due_ms(const struct store *store)
{
	int64_t due_us;

	if (store->notes.due.count)
		return 0;
	if (!store->notes.gathering.count)
		return -1;
	if (store->engine->is_shared)
		return 0;
	due_us = store->notes_since_us + NOTE_WAIT_MS * 1000 - env_monotonic_us(store->env);
	return due_us > 0 ? due_us / 1000 + 1 : 0;
}

static int64_t sooner(int64_t a_ms, int64_t b_ms)
{
	return a_ms < 0 || (b_ms >= 0 && b_ms < a_ms) ? b_ms : a_ms;
}

/* Milliseconds until there is something to do without a command; -1: never. */
static int64_t due_ms(const struct store *store)
{
	int64_t notes_ms = notes_due_ms(store);
	int64_t tidy_ms = store->engine->kind->tidy_due_ms(store->engine);

	return store->purges.count ? 0 : sooner(sooner(notes_ms, tidy_ms), busy_due_ms(store));
}

/* No client waits for a delivery mark, so it can share the fsync of the client's next claim. */
static bool has_only_deliveries(const struct store *store)
{
	for (const struct store_command *command = store->queue.first; command;
	     command = command->next) {
		if (command->kind != STORE_DELIVERED)
			return false;
	}
	return store->queue.count && !store->engine->is_shared;
}

/* Sleep until something arrives, or for `ms` unless that is -1. Under the lock. */
static void wait_for_work(struct store *store, int64_t ms)
{
	struct timespec until;

	store->is_waiting = true;
	if (ms < 0) {
		pthread_cond_wait(&store->arrived, &store->lock);
	} else {
		clock_gettime(CLOCK_MONOTONIC, &until);
		until.tv_sec += ms / 1000;
		until.tv_nsec += (long)(ms % 1000) * 1000000;
		if (until.tv_nsec >= 1000000000) {
			until.tv_sec++;
			until.tv_nsec -= 1000000000;
		}
		pthread_cond_timedwait(&store->arrived, &store->lock, &until);
	}
	store->is_waiting = false;
}

/* The next batch, which may be empty when notes or tidying are due. False: closed, and nothing
 * waits. */
static bool take(struct store *store, struct chain *out_batch, struct chain *out_refused)
{
	struct note_list notes;
	bool goes_on;

	chain_init(out_batch);
	chain_init(out_refused);
	pthread_mutex_lock(&store->lock);
	if (store->engine->is_shared) /* other gateways change the counts too */
		store->engine->kind->count(store->engine, store->stats.open);
	while (!store->queue.count && !store->refused.count && !store->new_notes.count &&
	       (!store->is_closing || store->busy.count) && due_ms(store) != 0)
		wait_for_work(store, due_ms(store));
	if (has_only_deliveries(store))
		wait_for_work(store, DELIVERY_WAIT_MS);
	chain_move(out_refused, &store->refused);
	take_batch(store, &store->queue, out_batch);
	notes = store->new_notes;
	store->new_notes = (struct note_list){0};
	goes_on = out_batch->count || out_refused->count || store->busy.count || !store->is_closing;
	pthread_mutex_unlock(&store->lock);
	if (notes.count && !store->notes.gathering.count)
		store->notes_since_us = env_monotonic_us(store->env);
	note_backlog_add(&store->notes, &notes);
	return goes_on || store->purges.count || note_backlog_count(&store->notes);
}

static bool is_closing(struct store *store)
{
	bool closing;

	pthread_mutex_lock(&store->lock);
	closing = store->is_closing;
	pthread_mutex_unlock(&store->lock);
	return closing;
}

static bool may_miss_notes(struct store *store, const struct store_command *command)
{
	if (command->kind == STORE_FIND && command->by_id)
		return note_backlog_may_have(&store->notes, &command->operation.id);
	return (command->kind == STORE_FIND || command->kind == STORE_LIST) &&
	       note_backlog_count(&store->notes);
}

/*
 * Notes go along with what changes, a slice at a time: those of one operation together, since
 * they share a page, and never so many that the answers of others wait for them.
 */
static void take_notes(struct store *store, struct chain *changes, bool is_urgent)
{
	bool are_due = is_urgent || changes->count ||
		       store->notes.gathering.count >= STORE_NOTE_MAX || notes_due_ms(store) == 0 ||
		       is_closing(store);

	if (are_due)
		note_backlog_make_due(&store->notes);
	for (int i = 0; i < NOTE_SLICE && store->notes.due.count; i++) {
		struct store_command *command = note_unpack(note_backlog_take(&store->notes));

		if (command)
			chain_append(changes, command);
		else
			atomic_fetch_sub(&store->unwritten, 1);
	}
}

static void prefetch(struct engine *engine, const struct chain *commands)
{
	if (engine->kind->prefetch && commands->count)
		engine->kind->prefetch(engine, commands->first);
}

static void serve_after_notes(struct store *store, struct chain *reads)
{
	struct chain notes;

	while (note_backlog_count(&store->notes)) {
		chain_init(&notes);
		take_notes(store, &notes, true);
		commit_changes(store, &notes);
	}
	serve(store, reads);
}

static void answer_once_confirmed(struct store *store, struct chain *unconfirmed)
{
	int r = store->engine->kind->confirm(store->engine);
	struct store_command *command;

	while ((command = chain_take(unconfirmed))) {
		if (r < 0) {
			/* A full page of locks has overwritten its cursor and cannot be repeated.
			 */
			bool is_final = command->kind == STORE_LOCKS && command->has_more;

			forget_result(command);
			command->result = is_final ? FAIL_STORE : r;
		}
		answer(store, command);
	}
	wake_inboxes(store);
}

static void serve(struct store *store, struct chain *batch)
{
	struct chain changes, reads, unconfirmed;
	struct store_command *command;

	chain_init(&changes);
	chain_init(&reads);
	chain_init(&unconfirmed);
	prefetch(store->engine, batch);
	while ((command = chain_take(batch))) {
		if (is_lazy(command)) { /* deferred earlier */
			chain_append(&changes, command);
		} else if (may_miss_notes(store, command)) {
			chain_append(&reads, command);
		} else if (command->kind == STORE_PURGE) {
			chain_append(&store->purges, command);
		} else if (!store->engine->kind->look(store->engine, command)) {
			chain_append(&changes, command);
		} else if (store->engine->must_confirm) {
			chain_append(&unconfirmed, command);
		} else {
			answer(store, command);
		}
	}
	wake_inboxes(store);
	take_notes(store, &changes, false);
	if (changes.count)
		commit_changes(store, &changes);
	if (unconfirmed.count)
		answer_once_confirmed(store, &unconfirmed);
	if (reads.count)
		serve_after_notes(store, &reads);
}

static size_t bucket_of(uint64_t value, uint64_t unit)
{
	size_t bucket = 0;

	while (bucket < STORE_BUCKETS - 1 && value > unit << bucket)
		bucket++;
	return bucket;
}

/* What one transaction did, for the statistics and for health. */
static void record(struct store *store, size_t commands, int r, int64_t took_us)
{
	uint64_t us = took_us > 0 ? (uint64_t)took_us : 0;

	pthread_mutex_lock(&store->lock);
	store->stats.batches++;
	store->stats.commands += commands;
	store->stats.failures += r < 0;
	store->stats.uncertain += r == FAIL_UNCERTAIN;
	store->stats.batch_sizes[bucket_of(commands, 1)]++;
	store->stats.commit_us[bucket_of(us, 10)]++;
	store->stats.commit_us_sum += us;
	store->engine->kind->count(store->engine, store->stats.open);
	pthread_mutex_unlock(&store->lock);
	if (r == FAIL_UNPLANNED) /* one command's fault says nothing about the disk */
		return;
	if (atomic_exchange(&store->is_healthy, r == 0) != (r == 0))
		log_note(store->log, r ? LOG_ERROR : LOG_INFO,
			 r ? "store_unhealthy" : "store_healthy", "why",
			 r ? fail_text(r) : "a batch was committed");
}

/* One transaction over `changes`, and its results in them; then all are answered. */
static void commit_changes(struct store *store, struct chain *changes)
{
	int64_t started_us = env_monotonic_us(store->env);
	size_t count = changes->count;
	struct store_command *command;
	int r;

	r = store->engine->kind->begin(store->engine);
	if (r == 0) {
		r = apply_all(store, changes);
		if (r == FAIL_BUSY && changes->count) {
			commit_changes(store, changes);
			return;
		}
	}
	if (r == 0)
		r = store->engine->kind->commit(store->engine);
	if (r != FAIL_BUSY)
		record(store, count, r, env_monotonic_us(store->env) - started_us);
	if (r == FAIL_UNPLANNED && count > 1) {
		while ((command = chain_take(changes)))
			commit_alone(store, command);
		return;
	}
	settle_results(store, changes, r == FAIL_UNPLANNED ? FAIL_STORE : r);
	wake_inboxes(store);
}

static void commit_alone(struct store *store, struct store_command *command)
{
	struct chain alone;

	chain_init(&alone);
	chain_append(&alone, command);
	commit_changes(store, &alone);
}

/* Takes the command that lost the transaction out of its batch. */
static void set_aside(struct store *store, struct chain *changes, struct store_command *busy)
{
	for (size_t left = changes->count; left; left--) {
		struct store_command *command = chain_take(changes);

		if (command != busy)
			chain_append(changes, command);
	}
	busy->result = FAIL_BUSY;
	answer(store, busy);
}

static int apply_all(struct store *store, struct chain *changes)
{
	struct store_command *command;
	int r;

	prefetch(store->engine, changes);
	for (command = changes->first; command; command = command->next) {
		forget_result(command); /* of look(), or of a transaction that was rolled back */
		command->did_pick_up = false;
		r = store->engine->kind->apply(store->engine, command);
		if (r < 0) {
			store->engine->kind->rollback(store->engine);
			if (r == FAIL_BUSY)
				set_aside(store, changes, command);
			return r;
		}
	}
	return 0;
}

/*
 * Nobody knows whether it was committed. Whoever began a sending must be able to settle what may
 * have begun: an operation that is running for ever is worse than one that is not found.
 */
static bool keeps_result(const struct store_command *command)
{
	bool begins = command->kind == STORE_CLAIM || command->kind == STORE_TAKE ||
		      (command->kind == STORE_MOVE && command->event == EVENT_RESENT);

	return begins && command->result == 0;
}

static void forget_result(struct store_command *command)
{
	command->record = NULL;
	command->question = NULL;
	command->errand_count = 0;
	command->fence = 0;
	command->makes_due = false;
}

/* Is there something new to see? What the gate looks after by itself mostly finds nothing to do. */
static bool may_have_changed(const struct store_command *command)
{
	switch (command->kind) {
	case STORE_PURGE:
		return command->purged != 0;
	case STORE_TAKE:
	case STORE_DUE:
		return command->errand_count != 0 || command->cancelled_count != 0;
	default:
		return true;
	}
}

/* The questions to people that a command ended, by how. */
static void count_questions(const struct store_command *command, uint64_t counts[APPROVAL_STANDS])
{
	const struct store_approval *question = command->question;
	bool has_ended = question && question->stand != APPROVAL_WAITS;

	switch (command->kind) {
	case STORE_LAPSE:
		counts[APPROVAL_LAPSED] += command->cancelled_count;
		break;
	case STORE_APPROVE:
	case STORE_DENY:
		if (has_ended && (command->result == 0 || command->result == STORE_LAPSED))
			counts[question->stand]++;
		break;
	case STORE_MOVE:
		if (command->result == 0 && question && question->stand == APPROVAL_WITHDRAWN)
			counts[APPROVAL_WITHDRAWN]++;
		break;
	default:
		break;
	}
}

static void settle_results(struct store *store, struct chain *changes, int r)
{
	uint64_t purged = 0, tombstones = 0, changed = 0, questions[APPROVAL_STANDS] = {0};
	struct store_command *command;

	while ((command = chain_take(changes))) {
		if (r == 0 && command->result == FAIL_BUSY) {
			answer(store, command);
			continue;
		}
		if (r < 0) {
			if (r != FAIL_UNCERTAIN || !keeps_result(command))
				forget_result(command);
			command->result = r;
			command->did_pick_up = false;
		} else if (command->kind == STORE_PURGE) {
			purged += command->purged;
			tombstones += command->tombstones;
		}
		changed += r >= 0 && may_have_changed(command);
		if (r >= 0)
			count_questions(command, questions);
		answer(store, command);
	}
	if (!purged && !tombstones && !changed)
		return;
	pthread_mutex_lock(&store->lock);
	store->stats.changes += changed;
	store->stats.purged += purged;
	store->stats.tombstones_dropped += tombstones;
	for (int i = 0; i < APPROVAL_STANDS; i++)
		store->stats.questions[i] += questions[i];
	pthread_mutex_unlock(&store->lock);
}

/* Remember to wake `inbox`; false when there is no room to remember it. */
static bool remember_inbox(struct store *store, struct store_inbox *inbox)
{
	for (size_t i = 0; i < store->inbox_count; i++)
		if (store->inboxes[i] == inbox)
			return true;
	if (store->inbox_count == INBOXES_MAX)
		return false;
	store->inboxes[store->inbox_count++] = inbox;
	return true;
}

static void answer(struct store *store, struct store_command *command)
{
	struct store_inbox *home = command->home;
	struct store_command *newest;

	if (command->result == FAIL_BUSY) {
		if (defer(store, command))
			return;
		command->result = FAIL_STORE;
	}
	if (!command->done) { /* a lazy one that nobody waits for */
		atomic_fetch_sub(&store->unwritten, 1);
		free(command->owner);
		free(command);
		return;
	}
	if (command->record)
		command->operation = *command->record;
	if (command->question)
		command->approval = *command->question;
	newest = atomic_load_explicit(&home->answered, memory_order_relaxed);
	do
		command->next = newest;
	while (!atomic_compare_exchange_weak(&home->answered, &newest, command));
	if (!remember_inbox(store, home))
		home->wake(home);
}

static void wake_inboxes(struct store *store)
{
	for (size_t i = 0; i < store->inbox_count; i++)
		store->inboxes[i]->wake(store->inboxes[i]);
	store->inbox_count = 0;
}

/*
 * Delivers the store's notifications to notify.url.
 *
 *   look ─► triage ─► find ─► send ─► record ─► look …
 *              └─ deferred or dropped ─┘
 *
 * Delivery is at least once: a notification stays due until a 2xx has been recorded, or it has
 * grown too old. A webhook gets each one separately, NOTIFIER_MAX at a time. A chat format gets one
 * message at a time, which may report many. Everything runs on the background thread.
 */
#include "gate/background/background_internal.h"

#include "core/backoff.h"
#include "gate/notify/message.h"
#include "gate/project/adoption.h"
#include "gate/upstream/forward.h"

#include <stdlib.h>
#include <sys/param.h>

enum {
	NOTIFIER_MEMORY = 4 * 1024 * 1024,
	BODY_MAX = 256 * 1024,
	HEADERS_MAX = 8 * 1024,
	FIRST_PAUSE_MS = 1000,
	MAX_PAUSE_MS = 10 * 60 * 1000,
	RETRY_AFTER_MAX_S = 60 * 60,
	CONNECTIONS = 4,
	POLL_MS = 1000,	  /* any thread or gateway may make an outcome unknown */
	SEPARATE_MAX = 3, /* more notifications of one kind become a summary */
};

#define NOTICE_AGE_MAX_MS INT64_C(259200000) /* 3 days: then it is given up */

/* Notifications that one message reports, or that are rescheduled without one. */
struct envelope {
	struct notifier *notifier;
	struct list link; /* among those under way */
	struct generation *generation;
	struct arena mem;
	struct store_notice *notices; /* due_ms becomes what is recorded */
	size_t count, unrecorded;
	struct store_notice *unstored; /* see notifier_send(); or NULL */
	struct store_command found;
	struct notify_message message;
	struct call call;
	bool is_called; /* its call has begun, and has not ended */
};

static void looked(struct store_command *command);

static int64_t wall_ms(const struct notifier *notifier)
{
	return background_wall_ms(notifier->background);
}

static bool is_chat(const struct generation *generation)
{
	return generation->settings->notify.format != SETTINGS_NOTIFY_WEBHOOK;
}

static void ask(struct notifier *notifier, struct store_command *command)
{
	notifier->background->commands++;
	gate_ask(&notifier->background->station, command);
}

static void look_in(struct notifier *notifier, int64_t ms)
{
	loop_timer_start(&notifier->background->station.loop, &notifier->timer, ms);
}

static bool is_held(const struct notifier *notifier)
{
	struct store_stats stats;

	store_stats_read(notifier->background->gate->store, &stats);
	return stats.is_held;
}

/* The newest generation that has a receiver, preferring a chat; NULL if there is none. */
static struct generation *find_receiver(const struct notifier *notifier)
{
	struct generation *found = NULL;

	list_for_each_entry (struct generation, generation, &notifier->background->generations.list,
			     link) {
		if (!generation->is_retired && generation->settings->notify.url.text.len &&
		    (!found || is_chat(generation) || !is_chat(found)))
			found = generation;
	}
	return found;
}

/* A message is neither a search nor a send, so any caller's run with equal rules may deliver it. */
static struct generation *find_equal_rules(const struct notifier *notifier,
					   const struct store_notice *notice)
{
	list_for_each_entry (struct generation, it, &notifier->background->generations.list, link) {
		if (!it->is_retired &&
		    adoption_match(it->settings, notice->upstream, notice->rules))
			return it;
	}
	return NULL;
}

/* The settings that say where it goes; NULL while no project with its rules is attached. */
static struct generation *generation_of(const struct notifier *notifier,
					const struct store_notice *notice)
{
	struct generation *own;

	if (!notice->upstream.len)
		return find_receiver(notifier);
	own = background_generation_of(notifier->background, notice->upstream);
	return own ? own : find_equal_rules(notifier, notice);
}

static void look(struct notifier *notifier)
{
	struct background *background = notifier->background;
	const struct generation *receiver = find_receiver(notifier);
	const struct settings *settings = receiver ? receiver->settings : NULL;
	struct store_command *command = &notifier->command;

	loop_timer_cancel(&notifier->timer);
	if (background->is_draining)
		return;
	if (!receiver) {
		metrics_set(&background->metrics.notices_waiting, 0); /* for nobody */
		notifier->pace = (struct notify_pace){0};
		return;
	}
	if (notifier->settings != settings) /* a reload may have corrected the receiver */
		notifier->pace.paused_until_ms = 0;
	notifier->settings = settings;
	arena_init(&notifier->mem, NOTIFIER_MEMORY);
	*command = (struct store_command){
		.kind = STORE_NOTICES,
		.mem = &notifier->mem,
		.done = looked,
		.owner = notifier,
		.notices.limit = notifier->is_backlogged ? STORE_NOTICES_MAX : NOTIFIER_MAX,
		.notices.is_exclusive = is_chat(receiver),
	};
	if (!is_held(notifier))
		notifier->has_stored_hold = false;
	else if (!notifier->has_stored_hold && settings->notify.events & SETTINGS_NOTIFY_RESTORE)
		command->kind = STORE_NOTIFY_HOLD;
	notifier->is_looking = true;
	notifier->looks_again = false;
	ask(notifier, command);
}

/* While a burst is gathered, each of its events would make it read the whole list again. */
void notifier_look(struct notifier *notifier)
{
	if (notifier->is_looking || notifier->under_way)
		notifier->looks_again = true;
	else if (!notifier->pace.gathered)
		look(notifier);
}

static void time_to_look(struct loop_timer *timer)
{
	look(list_entry(timer, struct notifier, timer));
}

static void end(struct envelope *envelope)
{
	struct notifier *notifier = envelope->notifier;

	list_remove(&envelope->link);
	if (envelope->call.client)
		call_fini(&envelope->call);
	buf_fini(&envelope->message.body);
	buf_fini_wiped(&envelope->message.headers);
	arena_fini(&envelope->mem);
	generation_drop(envelope->generation);
	free(envelope);
	if (--notifier->under_way > 0 || notifier->is_looking)
		return;
	if (notifier->has_failed && !notifier->background->is_draining)
		look_in(notifier, BACKGROUND_FAILED_MS);
	else
		look(notifier);
}

static void recorded(struct store_command *command)
{
	struct envelope *envelope = command->owner;

	envelope->notifier->background->commands--;
	envelope->notifier->has_failed |= command->result != 0;
	if (--envelope->unrecorded == 0)
		end(envelope);
}

/* If the store does not keep this, the notifications stay due. */
static void record(struct envelope *envelope, bool is_unsent)
{
	struct store_command *commands =
		arena_alloc(&envelope->mem, envelope->count * sizeof(*commands));

	if (envelope->unstored) {
		envelope->unstored->due_ms = envelope->notices->due_ms;
		envelope->unstored->tries++;
		end(envelope);
		return;
	}
	if (!commands) {
		envelope->notifier->has_failed = true;
		end(envelope);
		return;
	}
	envelope->unrecorded = envelope->count;
	for (size_t i = 0; i < envelope->count; i++) {
		commands[i] = (struct store_command){
			.kind = STORE_NOTICED,
			.mem = &envelope->mem,
			.done = recorded,
			.owner = envelope,
			.noticed.notice = envelope->notices[i],
			.noticed.schedule.next_ms = envelope->notices[i].due_ms,
			.noticed.is_unsent = is_unsent,
		};
		ask(envelope->notifier, &commands[i]);
	}
}

static void log_delivery(const struct envelope *envelope, const char *event, const char *why)
{
	const struct store_notice *notice = envelope->notices;
	struct log_line line;

	log_begin(&line, envelope->notifier->background->gate->log, why ? LOG_WARNING : LOG_INFO,
		  event);
	if (notice->event != NOTICE_RESTORE_HOLD && notice->event != NOTICE_CAP_REACHED &&
	    !envelope->unstored)
		log_text(&line, "operation", FORMAT_ID(&notice->id));
	log_text(&line, "what", notify_event_name(notice->event));
	if (envelope->count > 1)
		log_int(&line, "count", (int64_t)envelope->count);
	log_int(&line, "tries", notice->tries + 1);
	if (envelope->call.answer.status)
		log_int(&line, "status", envelope->call.answer.status);
	if (why)
		log_text(&line, "why", why);
	log_end(&line);
}

static int64_t pause_ms(const struct envelope *envelope, int64_t now_ms)
{
	int after_s = forward_retry_after_s(buf_str(&envelope->call.answer.fields), now_ms);
	int64_t asked_ms =
		(int64_t)(after_s < RETRY_AFTER_MAX_S ? after_s : RETRY_AFTER_MAX_S) * 1000;
	uint32_t tries = 0;
	int64_t ms;

	for (size_t i = 0; i < envelope->count; i++) {
		if (envelope->notices[i].tries > tries)
			tries = envelope->notices[i].tries;
	}
	ms = backoff_ms(FIRST_PAUSE_MS, MAX_PAUSE_MS, tries + 1,
			background_random(envelope->notifier->background));
	return is_chat(envelope->generation) && asked_ms > ms ? asked_ms : ms;
}

static void retry_later(struct envelope *envelope, const char *why)
{
	struct notifier *notifier = envelope->notifier;
	struct background *background = notifier->background;
	int64_t now_ms = wall_ms(notifier), ms = pause_ms(envelope, now_ms);
	size_t given_up = 0;

	log_delivery(envelope, "notice-not-taken", why);
	metrics_add(&background->metrics.notices_not_taken, 1);
	for (size_t i = 0; i < envelope->count; i++) {
		struct store_notice *notice = &envelope->notices[i];

		notice->due_ms = now_ms - notice->at_ms > NOTICE_AGE_MAX_MS ? 0 : now_ms + ms;
		given_up += !notice->due_ms;
	}
	metrics_add(&background->metrics.notices_given_up, given_up);
	if (is_chat(envelope->generation))
		notify_pace_failed(&notifier->pace, given_up < envelope->count ? ms + POLL_MS : 0,
				   background->station.loop.now_ms);
	record(envelope, false);
}

static void call_done(struct call *call, enum sending sending)
{
	struct envelope *envelope = call->owner;
	int status = call->answer.status;

	envelope->is_called = false;
	if (sending != SENDING_ANSWERED) {
		retry_later(envelope, call->reason ? call->reason : "no response");
	} else if (status < 200 || status >= 300) {
		retry_later(envelope, "the status was not 2xx");
	} else {
		log_delivery(envelope, "notified", NULL);
		metrics_add(&envelope->notifier->background->metrics.notices_taken, 1);
		record(envelope, false);
	}
}

/* The response body is of no use here; the timeout bounds it. */
static const struct call_events call_events = {.done = call_done};

static void write_message(struct envelope *envelope, const struct store_command *found)
{
	const struct settings *settings = envelope->generation->settings;
	struct notify_message *message = &envelope->message;

	*message = (struct notify_message){
		.settings = settings,
		.notice = envelope->unstored ? envelope->unstored : envelope->notices,
		.count = found || envelope->notices->cap ? envelope->count : 1,
		.found = found,
		.console = settings->console.url.text,
		.now_ms = wall_ms(envelope->notifier),
		.mem = &envelope->mem,
	};
	buf_init(&message->body, BODY_MAX);
	buf_init(&message->headers, HEADERS_MAX);
	if (!is_chat(envelope->generation)) {
		notify_write_webhook(message);
		return;
	}
	if (!message->console.len)
		message->console =
			str_from(atomic_load(&envelope->notifier->background->gate->admin_url));
	notify_write_chat(message);
}

static void send_message(struct envelope *envelope, const struct store_command *found)
{
	const struct settings *settings = envelope->generation->settings;
	const struct notify_message *message = &envelope->message;

	write_message(envelope, found);
	envelope->call = (struct call){
		.events = &call_events,
		.owner = envelope,
		.method = STR("POST"),
		.target = settings->notify.url.target,
		.headers = buf_str(&message->headers),
		.body = buf_str(&message->body),
		.has_body = true,
		.has_total_timeout = true,
		.timeout_ms = settings->notify.timeout_ms,
		.is_spoiled = message->body.is_spoiled || message->headers.is_spoiled,
	};
	envelope->is_called = true;
	call_start(envelope->generation->notify, &envelope->call);
}

static void found(struct store_command *command)
{
	struct envelope *envelope = command->owner;
	struct notifier *notifier = envelope->notifier;

	notifier->background->commands--;
	notifier->has_failed |= command->result < 0;
	if (command->result == STORE_ABSENT) {
		envelope->count = 1; /* the others stay due */
		record(envelope, true);
	} else if (command->result != 0 || notifier->background->is_draining) {
		end(envelope);
	} else {
		send_message(envelope, command);
	}
}

/* NULL: no memory, and the notifications stay due. */
static struct envelope *begin(struct notifier *notifier, struct generation *generation,
			      const struct store_notice *notices, size_t count)
{
	struct envelope *envelope = calloc(1, sizeof(*envelope));

	if (envelope) {
		arena_init(&envelope->mem, BACKGROUND_MEMORY);
		envelope->notices = arena_alloc(&envelope->mem, count * sizeof(*notices));
	}
	if (!envelope || !envelope->notices) {
		notifier->has_failed = true;
		free(envelope);
		return NULL;
	}
	for (; envelope->count < count; envelope->count++) {
		envelope->notices[envelope->count] = notices[envelope->count];
		envelope->notices[envelope->count].action = STR(""); /* these live in the list */
		envelope->notices[envelope->count].upstream = STR("");
		envelope->notices[envelope->count].rules = STR("");
	}
	envelope->notifier = notifier;
	envelope->generation = generation;
	generation_hold(envelope->generation);
	list_append(&notifier->envelopes, &envelope->link);
	notifier->under_way++;
	return envelope;
}

static bool has_client(struct notifier *notifier, struct generation *generation)
{
	const struct settings *settings = generation->settings;
	const struct client_settings wanted = {
		.url = settings->notify.url.text.at,
		.ca_file = settings->notify.ca_file.len ? settings->notify.ca_file.at : NULL,
		.verify = true,
		.timeout_ms = settings->notify.timeout_ms,
		.connect_timeout_ms = settings->notify.timeout_ms,
		.max_connections = CONNECTIONS,
	};

	if (!generation->notify &&
	    client_new(generation->home->loop, &wanted, &generation->notify) != 0)
		notifier->has_failed = true;
	return generation->notify != NULL;
}

static void deliver(struct notifier *notifier, const struct store_notice *notices, size_t count)
{
	struct generation *generation = generation_of(notifier, notices);
	struct envelope *envelope = has_client(notifier, generation)
					    ? begin(notifier, generation, notices, count)
					    : NULL;

	if (!envelope)
		return;
	if (notices->event == NOTICE_RESTORE_HOLD || notices->cap) {
		send_message(envelope, NULL);
		return;
	}
	envelope->found = gate_find_command(notices->id, &envelope->mem, found, envelope);
	ask(notifier, &envelope->found);
}

void notifier_send(struct notifier *notifier, struct store_notice *notice)
{
	struct generation *generation = generation_of(notifier, notice);
	struct envelope *envelope = NULL;

	notice->due_ms = 0;
	if (generation && generation->settings->notify.url.text.len &&
	    generation->settings->notify.events & notify_group(notice->event) &&
	    has_client(notifier, generation))
		envelope = begin(notifier, generation, notice, 1);
	if (!envelope)
		return;
	notice->due_ms = INT64_MAX;
	envelope->unstored = notice;
	send_message(envelope, NULL);
}

/* Moves notices[from] to notices[to], which is not behind it. */
static void move_up(struct store_notice *notices, size_t from, size_t to)
{
	struct store_notice moved = notices[from];

	notices[from] = notices[to];
	notices[to] = moved;
}

/* 0: never. */
static int64_t send_ms(const struct notifier *notifier, const struct store_notice *notice,
		       bool has_hold, int64_t now_ms)
{
	const struct generation *generation = generation_of(notifier, notice);

	if (!generation)
		return now_ms - notice->at_ms > NOTICE_AGE_MAX_MS ? 0 : now_ms + BACKGROUND_LOOK_MS;
	return generation->settings->notify.url.text.len
		       ? notify_send_ms(generation->settings, notice, has_hold, now_ms)
		       : 0;
}

/* Reschedules or drops what is not to be sent now. Returns how many are; they come first. */
static size_t triage(struct notifier *notifier, struct store_notice *notices, size_t count)
{
	bool has_hold = is_held(notifier);
	int64_t now_ms = wall_ms(notifier);
	struct envelope *unsent;
	size_t ready = 0;

	for (size_t i = 0; i < count; i++) {
		notices[i].due_ms = send_ms(notifier, &notices[i], has_hold, now_ms);
		if (notices[i].due_ms != now_ms)
			continue;
		notices[i].due_ms = 0; /* unless its delivery fails */
		move_up(notices, i, ready++);
	}
	unsent = ready < count ? begin(notifier, notifier->background->generation, notices + ready,
				       count - ready)
			       : NULL;
	if (unsent)
		record(unsent, true);
	return ready;
}

/* One message about the oldest notification, and about the others of its kind if they are many. */
static void deliver_chat(struct notifier *notifier, struct store_notice *notices, size_t count)
{
	size_t alike = 0;

	if (!notify_pace_allows(&notifier->pace, count, notifier->background->station.loop.now_ms))
		return;
	for (size_t i = 0; i < count; i++) {
		if (notify_group(notices[i].event) == notify_group(notices->event) &&
		    (notices[i].event == NOTICE_UNFINISHED) ==
			    (notices->event == NOTICE_UNFINISHED) &&
		    generation_of(notifier, &notices[i]) == generation_of(notifier, notices))
			move_up(notices, i, alike++);
	}
	deliver(notifier, notices, alike > SEPARATE_MAX ? alike : 1);
}

static void dispatch(struct notifier *notifier, struct store_notices *due)
{
	bool has_chat = is_chat(find_receiver(notifier));
	size_t ready = triage(notifier, due->notices, due->notice_count), to_chat = 0;

	metrics_set(&notifier->background->metrics.notices_waiting, due->notices_waiting);
	notifier->is_backlogged = has_chat && due->notice_count;
	for (size_t i = 0; i < ready; i++) {
		if (is_chat(generation_of(notifier, &due->notices[i])))
			move_up(due->notices, i, to_chat++);
	}
	if (has_chat)
		deliver_chat(notifier, due->notices, to_chat);
	else
		notifier->pace = (struct notify_pace){0};
	for (size_t i = to_chat; i < ready && i < to_chat + NOTIFIER_MAX; i++)
		deliver(notifier, &due->notices[i], 1);
}

static void wait_for_next(struct notifier *notifier, int64_t due_ms)
{
	const struct generation *generation = find_receiver(notifier);
	bool polls = generation && (is_chat(generation) || generation->hold->project ||
				    generation->settings->notify.events &
					    (SETTINGS_NOTIFY_UNKNOWN | SETTINGS_NOTIFY_RESTORE));
	int64_t longest_ms = polls ? POLL_MS : BACKGROUND_LOOK_MS;
	int64_t ms = due_ms ? due_ms - wall_ms(notifier) : longest_ms;

	if (notifier->has_failed)
		ms = BACKGROUND_FAILED_MS;
	look_in(notifier, MIN(MAX(ms, BACKGROUND_SOON_MS), longest_ms));
}

static void looked(struct store_command *command)
{
	struct notifier *notifier = command->owner;
	struct background *background = notifier->background;
	bool has_list = command->result == 0 && command->kind == STORE_NOTICES;

	background->commands--;
	notifier->has_failed = command->result != 0;
	if (command->result == 0 && command->kind == STORE_NOTIFY_HOLD)
		notifier->has_stored_hold = notifier->looks_again = true;
	if (has_list && !background->is_draining && find_receiver(notifier))
		dispatch(notifier, &command->notices);
	notifier->is_looking = false;
	arena_fini(&notifier->mem);
	if (notifier->under_way || background->is_draining)
		return;
	wait_for_next(notifier, has_list ? command->notices.due_ms : 0);
	if (notifier->looks_again)
		notifier_look(notifier);
}

void notifier_init(struct notifier *notifier, struct background *background)
{
	notifier->background = background;
	list_init(&notifier->envelopes);
	loop_timer_init(&notifier->timer, time_to_look);
}

/* What was being sent is sent again after the next start. */
void notifier_stop(struct notifier *notifier)
{
	loop_timer_cancel(&notifier->timer);
	list_for_each_entry (struct envelope, envelope, &notifier->envelopes, link) {
		if (envelope->is_called)
			call_cancel(&envelope->call);
	}
}

/* Decides which notifications are sent, and when. Pure. */
#ifndef GATE_NOTIFY_TRIAGE_H
#define GATE_NOTIFY_TRIAGE_H

#include "config/settings.h"
#include "store/record.h"

enum {
	NOTIFY_QUIET_MS = 2000,	    /* without a new event, a burst has ended */
	NOTIFY_GATHER_MS = 30000,   /* the longest wait for that */
	NOTIFY_BURST = 5,	    /* messages that may follow each other */
	NOTIFY_INTERVAL_MS = 30000, /* between further ones */
};

/* The group of `notify.events` that an event belongs to. */
enum settings_notify_event notify_group(enum notice_event event);

/*
 * When a due notification should be sent, in Unix time: `now_ms`, later, or 0 if it is obsolete or
 * was not asked for. `is_held`: the store is on restore hold.
 */
int64_t notify_send_ms(const struct settings *settings, const struct store_notice *notice,
		       bool is_held, int64_t now_ms);

/* Spaces chat messages. Starts zeroed; times are monotonic. */
struct notify_pace {
	size_t gathered; /* notifications that wait for the next message */
	int64_t first_ms, changed_ms;
	int64_t spent_until_ms; /* the rate limit's budget is whole again */
	int64_t paused_until_ms;
};

/* `count` notifications are ready. True: send a message now. Otherwise ask again later. */
bool notify_pace_allows(struct notify_pace *pace, size_t count, int64_t now_ms);

/* The message was not delivered. New notifications wait with it for `pause_ms`. */
void notify_pace_failed(struct notify_pace *pace, int64_t pause_ms, int64_t now_ms);

#endif

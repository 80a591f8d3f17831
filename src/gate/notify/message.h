/*
 * Writes a notification as an HTTP request. Pure.
 *
 * A message never holds a request body, an idempotency key or a credential, and its link leads to
 * the console's sign-in.
 */
#ifndef GATE_NOTIFY_MESSAGE_H
#define GATE_NOTIFY_MESSAGE_H

#include "config/settings.h"
#include "store/store.h"

struct notify_message {
	const struct settings *settings;
	const struct store_notice *notice; /* the oldest one that it reports */
	size_t count;			   /* how many it reports; above 1 only in a chat format */
	const struct store_command *found; /* the operation of `notice`; or NULL */
	struct str console;		   /* the console's URL; or empty */
	int64_t now_ms;
	struct arena *mem;

	/* out: initialised by the caller. Failures show in is_spoiled. */
	struct buf headers, body;
};

/* "approval.asked", "operation.unknown", … */
const char *notify_event_name(enum notice_event event);

/* The console page that deals with it, in message->mem; empty without a console URL. */
struct str notify_link(const struct notify_message *message);

/* One JSON event, signed according to Standard Webhooks. */
void notify_write_webhook(struct notify_message *message);

/* A readable message for Slack or ntfy. */
void notify_write_chat(struct notify_message *message);

#endif

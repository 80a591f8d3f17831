/* Rejects `finish` where the gateway could not send a missing write, or would send it twice. */
#include "config/check/check_part.h"

enum { SHORT_TIMEOUT_MS = 15 * 1000 };

static void reject(struct reading *reading, const struct action_draft *draft, const char *what,
		   const char *fix)
{
	report_add(reading->report, draft_place(draft, "finish"), fix, "finish %s", what);
}

/* Each of these sends an unknown write again by rules of its own. */
static void check_exclusions(struct reading *reading, const struct action_draft *draft)
{
	const struct action *action = &draft->action;

	if (action->is_outbox || draft_gives(draft, "inbox"))
		reject(reading, draft,
		       "cannot be combined with the outbox, which sends a missing write by itself",
		       action->is_outbox ? "remove finish, or set dispatch: sync"
					 : "remove finish");
	if (action->downstream_key.header.len || action->downstream_key.field.len)
		reject(reading, draft,
		       "cannot be combined with a downstream_key of the action, its upstream or "
		       "its profile",
		       "remove finish, and set downstream_key.only_on_retry: false");
	if (action->rejects_repeat != REJECTS_NO_REPEAT)
		reject(reading, draft,
		       "cannot be combined with rejects_repeat of the action or its profile",
		       "remove finish, or set rejects_repeat: never");
}

static void check_timeout(struct reading *reading, const struct action_draft *draft)
{
	const struct action *action = &draft->action;
	const struct settings_upstream *upstream;
	int64_t left_ms = action->finish_ms - action->probe.settle_ms, timeout_ms;

	if (action->upstream >= reading->settings->upstream_count)
		return;
	upstream = &reading->settings->upstreams[action->upstream];
	timeout_ms =
		action->timeout_ms ? action->timeout_ms : upstream_timeout_ms(upstream, action);
	if (!action->timeout_ms && !upstream->has_timeout && timeout_ms <= SHORT_TIMEOUT_MS)
		reading_warn(reading, draft_place(draft, "finish"),
			     "raise finish, or give the action a timeout",
			     "finish of %s leaves a timeout of only %g s", action->name.at,
			     (double)timeout_ms / 1000);
	else if (left_ms <= timeout_ms)
		reading_warn(reading, draft_place(draft, "finish"),
			     "raise finish, or give the action a shorter timeout",
			     "finish of %s ends before timeout and probe.settle have passed, so a "
			     "request that hangs is never sent again",
			     action->name.at);
}

static void check_probe(struct reading *reading, const struct action_draft *draft)
{
	const struct action *action = &draft->action;

	if (draft_is_refused(draft, "probe"))
		return;
	if (!draft_gives(draft, "probe"))
		reject(reading, draft, "needs a probe, to show that a write is missing",
		       "add a probe, or remove finish");
	else if (!action_can_prove_absence(action))
		reject(reading, draft, "needs a probe that can prove absence",
		       action->probe.scan.is_declared
			       ? "add probe.scan.consistent: true if the list shows every write, "
				 "or remove finish"
			       : "add probe.absent, or remove finish");
	else if (action->finish_ms <= action->probe.settle_ms)
		reject(reading, draft,
		       "must be longer than probe.settle, before which no write is sent again",
		       "raise finish; probe.settle is 2m by default");
	else
		check_timeout(reading, draft);
}

static void check_duration(struct reading *reading, const struct action_draft *draft)
{
	const struct action *action = &draft->action;

	if (draft_is_refused(draft, "unique") || draft_is_refused(draft, "unique.for"))
		return;
	if (!draft_gives(draft, "unique"))
		reject(reading, draft, "needs unique, so that a retry is not a second write",
		       "add unique: {by: [FIELD]}, or remove finish");
	else if (action->unique.is_per_content && !draft_gives(draft, "unique.for"))
		reject(reading, draft,
		       "needs unique.for under per: content, to end the replay of a finished write",
		       "add unique.for with at least the same duration");
	else if (action->finish_ms > action->unique.for_ms)
		reject(reading, draft,
		       "must not exceed unique.for, after which an equal request is a new write",
		       "shorten finish, or raise unique.for");
}

void check_finish(struct reading *reading, const struct action_draft *draft)
{
	if (draft_gives(draft, "tool")) {
		reject(reading, draft,
		       "needs a route, because a tool's server may be gone when the write is due",
		       "remove finish");
		return;
	}
	check_exclusions(reading, draft);
	check_probe(reading, draft);
	check_duration(reading, draft);
}

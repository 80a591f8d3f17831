/* Notification decisions (see triage.h). */
#include "gate/notify/triage.h"

#include "base/env.h"
#include "store/store.h"

enum { RESEND_WAIT_MS = 2000 };

enum settings_notify_event notify_group(enum notice_event event)
{
	if (event == NOTICE_RESTORE_HOLD)
		return SETTINGS_NOTIFY_RESTORE;
	if (event == NOTICE_CAP_REACHED)
		return SETTINGS_NOTIFY_CAPS;
	if (event == NOTICE_PAUSED || event == NOTICE_RESUMED)
		return SETTINGS_NOTIFY_PAUSE;
	return event == NOTICE_RECONCILING || event == NOTICE_UNKNOWN || event == NOTICE_UNFINISHED
		       ? SETTINGS_NOTIFY_UNKNOWN
		       : SETTINGS_NOTIFY_APPROVALS;
}

static int64_t after_grace(const struct settings *settings, const struct store_notice *notice,
			   int64_t settle_ms, int64_t now_ms)
{
	int64_t send_ms =
		time_add(time_add(notice->at_ms, settle_ms), settings->notify.unknown_after_ms);

	/* An event from the future means that the clock was set back. */
	return send_ms > now_ms && notice->at_ms <= now_ms + NOTIFY_GATHER_MS ? send_ms : now_ms;
}

/* If reconciliation has given up, a NOTICE_UNKNOWN reports that. */
static int64_t reconciling_ms(const struct settings *settings, const struct store_notice *notice,
			      const struct action *action, int64_t now_ms)
{
	int64_t settle_ms = action && action->probe.get.len ? action->probe.settle_ms : 0;

	if (notice->state == STATE_RUNNING && !notice->accepted_ms)
		return now_ms + RESEND_WAIT_MS;
	if (notice->state != STATE_UNKNOWN || !notice->operation_due_ms ||
	    notice->operation_due_ms == INT64_MAX)
		return 0;
	return after_grace(settings, notice, settle_ms, now_ms);
}

/* An inherently idempotent write is settled by its client's next retry. */
static int64_t unknown_ms(const struct settings *settings, const struct store_notice *notice,
			  const struct action *action, int64_t now_ms)
{
	if (notice->state != STATE_UNKNOWN || notice->blocks_nothing ||
	    notice->number != STORE_NOTICE_UNKNOWN_BASE + notice->epoch)
		return 0;
	return action && action->is_natural ? after_grace(settings, notice, 0, now_ms) : now_ms;
}

int64_t notify_send_ms(const struct settings *settings, const struct store_notice *notice,
		       bool is_held, int64_t now_ms)
{
	const struct action *action = settings_action(settings, notice->action);

	if (!(settings->notify.events & notify_group(notice->event)))
		return 0;
	switch (notice->event) {
	case NOTICE_RESTORE_HOLD:
		return is_held ? now_ms : 0;
	case NOTICE_CAP_REACHED:
		return notice->cap ? now_ms : 0;
	case NOTICE_RECONCILING:
		return reconciling_ms(settings, notice, action, now_ms);
	case NOTICE_UNKNOWN:
		return unknown_ms(settings, notice, action, now_ms);
	case NOTICE_UNFINISHED:
		return notice->state == STATE_COMPLETED ? 0 : now_ms;
	default: /* A program hears of every decision; people only of what waits for them. */
		if (settings->notify.format == SETTINGS_NOTIFY_WEBHOOK)
			return now_ms;
		return notice->event == NOTICE_ASKED && notice->state == STATE_AWAITING_APPROVAL
			       ? now_ms
			       : 0;
	}
}

bool notify_pace_allows(struct notify_pace *pace, size_t count, int64_t now_ms)
{
	if (!pace->gathered)
		pace->first_ms = now_ms;
	if (count > pace->gathered)
		pace->changed_ms = now_ms;
	pace->gathered = count;
	if (!count || now_ms < pace->paused_until_ms)
		return false;
	if (now_ms - pace->changed_ms < NOTIFY_QUIET_MS &&
	    now_ms - pace->first_ms < NOTIFY_GATHER_MS)
		return false;
	if (pace->spent_until_ms - now_ms > (int64_t)(NOTIFY_BURST - 1) * NOTIFY_INTERVAL_MS)
		return false;
	if (pace->spent_until_ms < now_ms)
		pace->spent_until_ms = now_ms;
	pace->spent_until_ms += NOTIFY_INTERVAL_MS;
	pace->gathered = 0;
	return true;
}

void notify_pace_failed(struct notify_pace *pace, int64_t pause_ms, int64_t now_ms)
{
	pace->spent_until_ms -= NOTIFY_INTERVAL_MS;
	pace->paused_until_ms = now_ms + pause_ms;
}

/* Compares the clock at start-up with the time that the store last noted (see gap.h). */
#include "store/logic/keys/gap.h"

#include "store/logic/rules.h"

#include <stdlib.h>
#include <sys/param.h>

enum { GAP_MS = 24 * 60 * 60 * 1000, NOTE_EVERY_MS = 10 * 60 * 1000 };

static int write_mark(struct ledger *ledger, int64_t now_ms, int64_t trusted_ms, int64_t resumed_ms)
{
	ledger->clock = (struct clock_mark){.trusted_ms = trusted_ms,
					    .resumed_ms = resumed_ms,
					    .boot_ms = now_ms - env_monotonic_ms(ledger->env)};
	return alias_write(ledger, alias_clock(&ledger->clock));
}

/* For a store without a mark: 1 if it has operations, but none of the last day. Or a failure. */
static int has_only_old_operations(struct ledger *ledger, int64_t now_ms)
{
	struct row_scan scan = {SCAN_OPERATIONS, id_first_op_at(MAX(now_ms - GAP_MS, 0)),
				INT64_MAX};
	struct row_hit hit;
	int r = ledger->rows->scan(ledger, &scan, &hit, 1);

	if (r != 0)
		return MIN(r, 0);
	scan.from = 0;
	return ledger->rows->scan(ledger, &scan, &hit, 1);
}

int gap_detect(struct ledger *ledger, struct store_purge *purge)
{
	const struct clock_mark *mark = &ledger->clock;
	int64_t now_ms = lapse_now(&ledger->lapse, ledger->env), last_ms;
	int r = alias_read(ledger, alias_clock(&ledger->clock));

	last_ms = MAX(mark->trusted_ms, mark->resumed_ms);
	if (r == 0 && last_ms && now_ms - last_ms > GAP_MS) {
		bool is_confirmed = llabs(now_ms - env_monotonic_ms(ledger->env) - mark->boot_ms) <=
				    LAPSE_STEP_MS;

		r = write_mark(ledger, now_ms, is_confirmed ? now_ms : last_ms, now_ms);
	} else if (r == 0 && !last_ms && (r = has_only_old_operations(ledger, now_ms)) > 0) {
		r = write_mark(ledger, now_ms, now_ms, now_ms);
	}
	if (gap_holds(ledger, now_ms))
		purge->held_ms = mark->resumed_ms + LAPSE_BELIEVED_MS - now_ms;
	return r != 0 || purge->held_ms ? r : gap_note_time(ledger, now_ms);
}

bool gap_holds(const struct ledger *ledger, int64_t now_ms)
{
	int64_t resumed_ms = ledger->clock.resumed_ms;

	return resumed_ms && now_ms >= resumed_ms - LAPSE_STEP_MS &&
	       now_ms < resumed_ms + LAPSE_BELIEVED_MS;
}

int gap_note_time(struct ledger *ledger, int64_t now_ms)
{
	if (!ledger->clock.resumed_ms && llabs(now_ms - ledger->clock.trusted_ms) < NOTE_EVERY_MS)
		return 0;
	return write_mark(ledger, now_ms, now_ms, 0);
}

int64_t gap_lapse_now(struct ledger *ledger, const struct store_operation *record)
{
	const struct clock_mark *mark = &ledger->clock;
	int64_t now_ms = lapse_now(&ledger->lapse, ledger->env);
	bool is_earlier = !record || record->created_ms < mark->resumed_ms - LAPSE_STEP_MS;

	return is_earlier && mark->trusted_ms < mark->resumed_ms && gap_holds(ledger, now_ms)
		       ? mark->trusted_ms
		       : now_ms;
}

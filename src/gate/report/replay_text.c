/* The wording of a run's replays (see replay_text.h). */
#include "gate/report/replay_text.h"

#include <sys/param.h>

static void write_rounded(int64_t age_ms, struct buf *out)
{
	int64_t unit_s = 1, age_s = age_ms / 1000;

	if (age_s >= INT64_C(2) * 86400)
		unit_s = 86400;
	else if (age_s >= 120)
		unit_s = age_s >= 7200 ? 3600 : 60;
	buf_append_duration(out, age_s / unit_s * unit_s * 1000);
	buf_printf(out, " ago");
}

void report_write_age(const struct report_item *line, struct buf *out)
{
	buf_printf(out, " from %s", line->count > 1 ? "up to " : "");
	write_rounded(line->age_ms, out);
}

/* An action's rows count all its replays, so they cannot stand for only those under `for`. */
static bool has_plain_replays(const struct report_lines *shown, const struct report_item *repeats)
{
	for (size_t i = 0; i < shown->replay_count; i++) {
		const struct report_item *all = &shown->replays[i];

		if (all->kind == REPORT_REPLAYED && all->action == repeats->action)
			return all->count > repeats->count;
	}
	return false;
}

void report_write_rows(const struct report_lines *shown, const struct report_item *line,
		       struct buf *out)
{
	enum { ROWS_MAX = 4 };
	uint64_t count = 0;
	int width = 0, rows = 0;

	if ((line->kind != REPORT_REPLAYED && line->kind != REPORT_CONTENT_REPEAT) ||
	    report_note(line).len)
		return;
	if (line->kind == REPORT_CONTENT_REPEAT && has_plain_replays(shown, line))
		return;
	for (size_t i = 0; i < shown->key_count; i++)
		width = MAX(width, (int)strlen(shown->keys[i].place.host));
	for (size_t i = 0; i < shown->key_count && rows < ROWS_MAX; i++) {
		const struct report_item *key = &shown->keys[i];
		struct str text = report_note(key);

		if (key->action != line->action)
			continue;
		buf_printf(out, "replayed  %-*s  from ", width, key->place.host);
		write_rounded(key->age_ms, out);
		if (key->count > 1)
			buf_printf(out, " (%llu times)", (unsigned long long)key->count);
		buf_printf(out, "%s%.*s%s\n", text.len ? "  " : "", STR_ARG(text),
			   line->kind == REPORT_CONTENT_REPEAT ? "  identical, within `for`" : "");
		count += key->count;
		rows++;
	}
	if (rows && count < line->count)
		buf_printf(out, "          and %llu more\n",
			   (unsigned long long)(line->count - count));
}

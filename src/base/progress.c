/* A status line for long commands (see progress.h). */
#include "base/progress.h"

#include "base/env.h"
#include "base/line_wrap.h"
#include "base/terminal.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define ERASE_LINE "\r\033[K"

enum { REDRAW_MS = 100, USUAL_COLUMNS = 80, SHOWN_MAX = 8192 };

static bool can_draw(void)
{
	const char *terminal = getenv("TERM");

	return isatty(STDERR_FILENO) && (!terminal || strcmp(terminal, "dumb") != 0);
}

static void draw(struct progress *progress)
{
	fprintf(stderr, ERASE_LINE "%s", progress->label);
	if (progress->total && progress->done <= progress->total)
		fprintf(stderr, ": %" PRIu64 " of %" PRIu64 " (%" PRIu64 "%%)", progress->done,
			progress->total, progress->done * 100 / progress->total);
	else if (progress->done)
		fprintf(stderr, ": %" PRIu64, progress->done);
	progress->drawn_ms = env_monotonic_ms(&env_machine);
}

void progress_begin(struct progress *progress, const char *label, uint64_t total)
{
	*progress = (struct progress){.label = label, .total = total, .is_visible = can_draw()};
	if (progress->is_visible)
		draw(progress);
}

void progress_add(struct progress *progress, uint64_t amount)
{
	progress->done += amount;
	if (progress->is_visible &&
	    env_monotonic_ms(&env_machine) - progress->drawn_ms >= REDRAW_MS)
		draw(progress);
}

void progress_end(struct progress *progress)
{
	if (progress->is_visible)
		fputs(ERASE_LINE, stderr);
	progress->is_visible = false;
}

bool progress_show(struct str text)
{
	size_t columns = line_columns(stderr);
	[[gnu::cleanup(buf_fini)]] struct buf line = {.max = SHOWN_MAX};

	if (!can_draw())
		return false;
	terminal_append_cut(&line, text, (columns ? columns : USUAL_COLUMNS) - 1);
	fprintf(stderr, ERASE_LINE "%.*s", STR_ARG(buf_str(&line)));
	return true;
}

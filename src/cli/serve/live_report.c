/*
 * Watches a run's report (see live_report.h).
 *
 * It has a thread of its own, so that a full stderr pipe delays neither signals nor requests.
 */
#include "cli/serve/live_report.h"

#include "cli/serve/run_summary.h"

#include <time.h>
#include <unistd.h>

enum {
	CHECK_S = 1,
	SETTLE_CHECKS =
		2, /* a prompt retry removes a line, and a short command prints it at exit */
	QUIET_CHECKS = 10, /* between two lines of one kind */
};

static struct live_line find_line(const struct live_report *live, const struct report_item *item)
{
	for (size_t i = 0; i < REPORT_LINES_MAX; i++) {
		if (report_is_same_line(&live->lines[i].item, item))
			return live->lines[i];
	}
	return (struct live_line){.item = *item, .first_check = live->checks};
}

static void print_new_lines(struct live_report *live)
{
	struct live_line lines[REPORT_LINES_MAX] = {0};
	struct report_lines shown;

	live->checks++;
	run_report_read(&live->link->shared->report, false, &shown);
	for (size_t i = 0; i < shown.count; i++) {
		const struct report_item *item = &shown.lines[i];

		lines[i] = find_line(live, item);
		if (lines[i].is_printed || live->checks < lines[i].first_check + SETTLE_CHECKS ||
		    live->checks < live->quiet_until[item->kind] ||
		    run_report_is_redundant(&live->link->shared->report, &shown, item))
			continue;
		run_summary_print_early(item, live->link, live->data);
		lines[i].is_printed = true;
		live->quiet_until[item->kind] = live->checks + QUIET_CHECKS;
	}
	memcpy(live->lines, lines, sizeof(lines));
}

static void *watch(void *argument)
{
	const struct timespec pause = {.tv_sec = CHECK_S};
	struct live_report *live = argument;
	bool is_running = true;

	while (is_running) {
		nanosleep(&pause, NULL);
		pthread_mutex_lock(&live->lock);
		is_running = live->link != NULL;
		if (is_running)
			print_new_lines(live);
		pthread_mutex_unlock(&live->lock);
	}
	return NULL;
}

int live_report_start(struct live_report *live, const struct link *link, const char *data)
{
	*live = (struct live_report){.link = link, .data = data};
	pthread_mutex_init(&live->lock, NULL);
	return isatty(STDERR_FILENO) ? 0 : proxy_start_thread(watch, live);
}

void live_report_stop(struct live_report *live)
{
	pthread_mutex_lock(&live->lock);
	live->link = NULL;
	pthread_mutex_unlock(&live->lock);
}

/* Extends the wait for a gateway while its last log line reports a migration (see start_wait.h). */
#include "attach/start_wait.h"

#include "attach/control.h"
#include "base/env.h"

#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <unistd.h>

enum {
	MIGRATION_MS_MAX = 30 * 60 * 1000, /* as TimeoutStartSec of the systemd unit */
	TAIL_SIZE = 256,
	NOT_MIGRATING = -1,
};

static int read_percent(const struct start_wait *wait);
static void show(struct start_wait *wait, int percent);

bool start_wait_is_over(struct start_wait *wait)
{
	int64_t now_ms = env_monotonic_ms(&env_machine);

	if (now_ms - wait->polled_ms >= START_WAIT_POLL_MS &&
	    now_ms - wait->began_ms < MIGRATION_MS_MAX) {
		int percent = read_percent(wait);

		wait->polled_ms = now_ms;
		if (percent != NOT_MIGRATING) {
			start_wait_renew(wait);
			show(wait, percent);
		}
	}
	return now_ms >= wait->until_ms;
}

struct start_wait start_wait_begin(int directory, const char *log, void (*notify)(const char *))
{
	int64_t now_ms = env_monotonic_ms(&env_machine);

	return (struct start_wait){.directory = directory,
				   .log = log,
				   .notify = notify,
				   .began_ms = now_ms,
				   .polled_ms = now_ms,
				   .until_ms = now_ms + ATTACH_MS,
				   .shown_percent = NOT_MIGRATING};
}

void start_wait_renew(struct start_wait *wait)
{
	wait->until_ms = env_monotonic_ms(&env_machine) + ATTACH_MS;
}

/* Points into `tail`. Empty if the log cannot be read. */
static const char *read_last_line(const struct start_wait *wait, char tail[TAIL_SIZE])
{
	int fd = openat(wait->directory, wait->log, O_RDONLY | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC);
	const char *newline;
	ssize_t len;
	off_t size;

	if (fd < 0)
		return "";
	size = lseek(fd, 0, SEEK_END);
	len = pread(fd, tail, TAIL_SIZE, MAX(size - TAIL_SIZE, 0));
	close(fd);
	tail[len > 0 ? len - 1 : 0] = '\0';
	newline = strrchr(tail, '\n');
	return newline ? newline + 1 : tail;
}

/* See ledger_log_migration(). */
static int read_percent(const struct start_wait *wait)
{
	static const char name[] = "\"percent\":";
	char tail[TAIL_SIZE];
	const char *event = strstr(read_last_line(wait, tail), "\"event\":\"store_migrating\"");
	const char *member = event ? strstr(event, name) : NULL;

	return member ? (int)strtol(member + strlen(name), NULL, 10) : NOT_MIGRATING;
}

static void show(struct start_wait *wait, int percent)
{
	char text[80];

	if (!wait->notify || percent == wait->shown_percent)
		return;
	wait->shown_percent = percent;
	snprintf(text, sizeof(text), "waiting while the gateway migrates its store: %d%%", percent);
	wait->notify(text);
}

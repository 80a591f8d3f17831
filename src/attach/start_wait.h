/*
 * How long a command waits for a background gateway to start.
 *
 * That is ATTACH_MS, but a large store can take longer to migrate. The gateway answers nothing
 * until then, so its log shows the progress, also to a command that did not start it.
 */
#ifndef ATTACH_START_WAIT_H
#define ATTACH_START_WAIT_H

#include <stdint.h>

enum { START_WAIT_POLL_MS = 1000 };

struct start_wait {
	int directory;			  /* the data directory */
	const char *log;		  /* the name of the log in it */
	void (*notify)(const char *text); /* gets the progress; or NULL */
	int64_t began_ms, polled_ms, until_ms;
	int shown_percent; /* -1 before the first notice */
};

struct start_wait start_wait_begin(int directory, const char *log, void (*notify)(const char *));

/* Allows ATTACH_MS from now. */
void start_wait_renew(struct start_wait *wait);

/* Whether to give up. Call it at least every START_WAIT_POLL_MS. */
bool start_wait_is_over(struct start_wait *wait);

#endif

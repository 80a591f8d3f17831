/* Runs a program beside an event loop, in a process group of its own, and collects its output. */
#ifndef NET_PROCESS_H
#define NET_PROCESS_H

#include "base/buf.h"

#include <sys/types.h>

enum { PROCESS_LINE_MAX = 240 };

struct process {
	pid_t pid;  /* 0 before it starts and once it has been reaped */
	int status; /* then as from waitpid() */
	int output_fd, errors_fd;
	char line[PROCESS_LINE_MAX + 1]; /* the start of the last line of stderr that has text */
	size_t column;
};

/* False: out of resources. A program that cannot be executed exits with 127, and says why. */
[[nodiscard]] bool process_start(struct process *process, char **words, char **variables,
				 const char *directory, struct str input);

/* Appends new output without blocking. True: it has exited, and its group has been killed. */
bool process_poll(struct process *process, struct buf *output);

/* Closes the pipes of a process that was started. */
void process_fini(struct process *process);

#endif

/* Runs the command in this process group, as if nothing stood between it and the shell. */
#ifndef PROXY_CHILD_H
#define PROXY_CHILD_H

#include <signal.h>
#include <sys/types.h>

struct child {
	pid_t pid;
	sigset_t signals;	   /* that are passed on */
	sigset_t inherited_mask;   /* the command gets these two as this process did */
	struct sigaction on_child; /* of SIGCHLD */
};

/* Blocks the signals that are passed on. Call it before any thread starts. */
void child_prepare(struct child *child);

/* 0, or the errno value with which the command could not be executed. */
int child_start(struct child *child, char *const *command, char *const *variables);

/* Passes on signals and job control until the command ends. Returns its wait status. */
int child_wait(struct child *child);

/* Ends this process as the command ended, without waiting for other threads. */
_Noreturn void child_exit_like(int status);

#endif

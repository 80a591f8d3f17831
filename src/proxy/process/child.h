/*
 * Runs the command in the run's process group, as if nothing stood between it and the shell.
 *
 * A run is two processes. The launcher is the one that the shell waits for. Its child, the
 * supervisor, serves the listener, starts the command, and adopts the processes that it leaves.
 */
#ifndef PROXY_CHILD_H
#define PROXY_CHILD_H

#include <signal.h>
#include <sys/types.h>

/* Announces an event on one of the run's files. It is ignored by default. */
#define CHILD_FILE_SIGNAL SIGURG

struct child {
	pid_t pid;		   /* of the command */
	pid_t supervisor;	   /* 0 in the supervisor itself */
	int channel;		   /* between the two; -1 once the launcher has been killed */
	sigset_t signals;	   /* those that are passed on; blocked except while it waits */
	sigset_t inherited_mask;   /* the command gets these two as the launcher did */
	struct sigaction on_child; /* of SIGCHLD */
	unsigned end_signals;	   /* how often the launcher was asked to end */
};

/* Forks the supervisor, and returns in both. Call it before any thread starts. False: see errno. */
[[nodiscard]] bool child_fork_supervisor(struct child *child);

/* In the launcher. Passes on signals and job control, and ends as the command does. */
[[noreturn]] void child_follow(struct child *child);

/* The rest is for the supervisor's main thread. */

/* 0, or the errno value with which the command could not be executed. */
[[nodiscard]] int child_start(struct child *child, char *const *command, char *const *variables);

/* Instead of child_start(): forks a command that goes on in this program. False: see errno. */
[[nodiscard]] bool child_fork(struct child *child);

/* Returns the command's wait status, once it has ended. */
[[nodiscard]] int child_wait(struct child *child);

/* After child_wait(). True if the launcher is asked to end meanwhile, and was asked before. */
bool child_await_second_signal(struct child *child, int wait_ms);

/* Whether a process that the command started is still running. */
bool child_has_descendants(void);

/*
 * Gives up the standard streams and the working directory, and lets the launcher exit with
 * `status`. Returns after the last descendant has exited, or on SIGTERM.
 */
void child_linger(struct child *child, int status);

/* Ends this process as the command ended, without waiting for other threads. */
[[noreturn]] void child_exit_like(int status);

#endif

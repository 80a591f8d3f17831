/*
 * Supervises the command (see child.h).
 *
 * The terminal signals the whole process group, so the command already has its Ctrl-C, Ctrl-Z and
 * window changes. Only signals from other processes are passed on. This process stops when the
 * command does, so that the shell sees a stopped job.
 */
#include "proxy/process/child.h"

#include "base/exec.h"

#include <errno.h>
#include <fcntl.h>
#include <stdbool.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/wait.h>
#include <unistd.h>

enum { EXIT_SIGNALLED = 128 };

void child_prepare(struct child *child)
{
	static const int passed[] = {SIGHUP,  SIGINT,  SIGQUIT, SIGTERM, SIGUSR1, SIGUSR2, SIGALRM,
				     SIGTSTP, SIGTTIN, SIGTTOU, SIGCONT, SIGCHLD, SIGWINCH};
	const struct sigaction by_default = {.sa_handler = SIG_DFL};
	sigset_t blocked;

	sigemptyset(&child->signals);
	for (size_t i = 0; i < sizeof(passed) / sizeof(passed[0]); i++)
		sigaddset(&child->signals, passed[i]);
	blocked = child->signals;
	sigaddset(&blocked, SIGPIPE);
	sigprocmask(SIG_BLOCK, &blocked, &child->inherited_mask);
	sigaction(SIGCHLD, &by_default, &child->on_child);
}

/* SIGKILL cannot be passed on, so the kernel sends it when this process dies. */
static void execute(const struct child *child, pid_t parent, char *const *command,
		    char *const *variables)
{
	if (prctl(PR_SET_PDEATHSIG, SIGKILL) != 0 || getppid() != parent)
		return;
	sigaction(SIGCHLD, &child->on_child, NULL);
	sigprocmask(SIG_SETMASK, &child->inherited_mask, NULL);
	exec_command(command, variables);
}

int child_start(struct child *child, char *const *command, char *const *variables)
{
	pid_t parent = getpid();
	int report[2], error = 0;

	if (pipe2(report, O_CLOEXEC) != 0)
		return errno;
	child->pid = fork();
	if (child->pid == 0) {
		execute(child, parent, command, variables);
		error = errno;
		_exit(write(report[1], &error, sizeof(error)) < 0 ? 2 : 1);
	}
	if (child->pid < 0)
		error = errno;
	close(report[1]);
	if (child->pid > 0 && read(report[0], &error, sizeof(error)) > 0)
		waitpid(child->pid, NULL, 0);
	close(report[0]);
	return error;
}

/* Takes the signal's default action. Returns if that stops the process, once it continues. */
static void suffer(int number)
{
	sigset_t only;

	sigemptyset(&only);
	sigaddset(&only, number);
	signal(number, SIG_DFL);
	raise(number);
	pthread_sigmask(SIG_UNBLOCK, &only, NULL);
	pthread_sigmask(SIG_BLOCK, &only, NULL);
}

static bool is_in_foreground(void)
{
	int terminal = open("/dev/tty", O_RDONLY | O_CLOEXEC);
	bool is_ours = terminal >= 0 && tcgetpgrp(terminal) == getpgrp();

	if (terminal >= 0)
		close(terminal);
	return is_ours;
}

static bool must_pass_on(const struct child *child, const siginfo_t *info)
{
	if (info->si_signo == SIGCHLD)
		return false;
	/* When the terminal closes, only the leader of its session is told. */
	if (info->si_code == SI_KERNEL)
		return (info->si_signo == SIGHUP || info->si_signo == SIGCONT) &&
		       getsid(0) == getpid();
	return info->si_pid != child->pid; /* it signalled its own group */
}

int child_wait(struct child *child)
{
	for (;;) {
		siginfo_t info;
		int status;

		if (sigwaitinfo(&child->signals, &info) < 0)
			continue;
		if (must_pass_on(child, &info))
			kill(child->pid, info.si_signo);
		if (waitpid(child->pid, &status, WNOHANG | WUNTRACED) != child->pid)
			continue;
		if (!WIFSTOPPED(status))
			return status;
		/* Away from a terminal, the sender of SIGSTOP will continue the command alone. */
		if (WSTOPSIG(status) != SIGSTOP || is_in_foreground())
			suffer(WSTOPSIG(status));
	}
}

_Noreturn void child_exit_like(int status)
{
	const struct rlimit no_core = {0, 0};

	if (WIFEXITED(status))
		_exit(WEXITSTATUS(status));
	setrlimit(RLIMIT_CORE, &no_core);
	suffer(WTERMSIG(status));
	_exit(EXIT_SIGNALLED + WTERMSIG(status));
}

/*
 * Supervises the command (see child.h).
 *
 * The terminal signals the whole process group, so the command already has its Ctrl-C, Ctrl-Z and
 * window changes. They are passed on only if it has left the group. The launcher stops when the
 * command does, so that the shell sees a stopped job.
 *
 * The launcher sends signals over the channel, and gets wait statuses back. Unless descendants are
 * left, the supervisor exits first, so that the shell's resource usage includes the command's.
 */
#include "proxy/process/child.h"

#include "base/env.h"
#include "base/exec.h"
#include "base/file_io.h"
#include "proxy/process/procfs.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

enum { EXIT_SIGNALLED = 128, DESCENDANTS_CHECK_MS = 2000 };

static const int passed[] = {SIGHUP,  SIGINT,  SIGQUIT, SIGTERM, SIGUSR1, SIGUSR2, SIGALRM,
			     SIGTSTP, SIGTTIN, SIGTTOU, SIGCONT, SIGCHLD, SIGWINCH};
static int signal_pipe[2]; /* each process has its own; a handler takes no argument */

bool child_fork_supervisor(struct child *child)
{
	const struct sigaction by_default = {.sa_handler = SIG_DFL};
	sigset_t blocked;
	int ends[2];

	sigemptyset(&blocked);
	for (size_t i = 0; i < sizeof(passed) / sizeof(passed[0]); i++)
		sigaddset(&blocked, passed[i]);
	child->signals = blocked;
	if (socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, ends) != 0)
		return false;
	sigaddset(&blocked, SIGPIPE);
	sigaddset(&blocked, CHILD_FILE_SIGNAL);
	sigprocmask(SIG_BLOCK, &blocked, &child->inherited_mask);
	sigaction(SIGCHLD, &by_default, &child->on_child);
	child->supervisor = fork();
	child->channel = ends[child->supervisor == 0];
	close(ends[child->supervisor != 0]);
	if (child->supervisor == 0)
		prctl(PR_SET_CHILD_SUBREAPER, 1);
	return child->supervisor >= 0 && pipe2(signal_pipe, O_CLOEXEC | O_NONBLOCK) == 0;
}

/* They are the command's, and may be a lock or a pipe that another process waits for. */
static void close_inherited(void)
{
	[[gnu::cleanup(file_close_directory)]] DIR *descriptors = opendir("/proc/self/fd");
	const struct dirent *entry;
	uint64_t fd;

	while (descriptors && (entry = readdir(descriptors))) {
		if (str_to_u64(str_from(entry->d_name), INT32_MAX, &fd) && fd > STDERR_FILENO &&
		    fcntl((int)fd, F_GETFD) == 0)
			close((int)fd);
	}
}

/* SIGKILL cannot be passed on, so the kernel sends it when this process dies. */
bool child_fork(struct child *child)
{
	pid_t parent = getpid();

	child->pid = fork();
	if (child->pid != 0)
		return child->pid > 0;
	if (prctl(PR_SET_PDEATHSIG, SIGKILL) != 0 || getppid() != parent)
		_exit(1);
	sigaction(SIGCHLD, &child->on_child, NULL);
	sigprocmask(SIG_SETMASK, &child->inherited_mask, NULL);
	close(child->channel);
	return true;
}

/*
 * Whatever stops or kills the job spares the processes that have left it. In older gVisor, setsid()
 * can freeze the sandbox. Without a terminal, a new process group does as well.
 */
static void leave_job(void)
{
	[[gnu::cleanup(file_close)]] int terminal =
		open("/dev/tty", O_RDONLY | O_NONBLOCK | O_CLOEXEC);

	if (terminal >= 0 || env_is_host())
		setsid();
	else
		setpgid(0, 0);
}

int child_start(struct child *child, char *const *command, char *const *variables)
{
	int report[2], error = 0;

	if (pipe2(report, O_CLOEXEC) != 0)
		return errno;
	if (!child_fork(child))
		error = errno;
	if (child->pid == 0) {
		exec_command(command, variables);
		error = errno;
		_exit(write(report[1], &error, sizeof(error)) < 0 ? 2 : 1);
	}
	leave_job();
	close_inherited();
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
	[[gnu::cleanup(file_close)]] int terminal = open("/dev/tty", O_RDONLY | O_CLOEXEC);

	return terminal >= 0 && tcgetpgrp(terminal) == getpgrp();
}

static void on_signal(int number, siginfo_t *info, void *context)
{
	(void)!write(signal_pipe[1], info, sizeof(*info));
}

/* Returns whether the channel is readable. Without a signal, *out_signal is zero. */
static bool await_event(const struct child *child, int wait_ms, siginfo_t *out_signal)
{
	struct pollfd watched[] = {{.fd = child->channel, .events = POLLIN},
				   {.fd = signal_pipe[0], .events = POLLIN}};
	const struct sigaction action = {
		.sa_sigaction = on_signal, .sa_mask = child->signals, .sa_flags = SA_SIGINFO};

	/* Set any earlier, the handlers would keep the command from inheriting ignored signals. */
	for (size_t i = 0; i < sizeof(passed) / sizeof(passed[0]); i++)
		sigaction(passed[i], &action, NULL);
	pthread_sigmask(SIG_UNBLOCK, &child->signals, NULL);
	poll(watched, 2, wait_ms);
	pthread_sigmask(SIG_BLOCK, &child->signals, NULL);
	if (read(signal_pipe[0], out_signal, sizeof(*out_signal)) <= 0)
		*out_signal = (siginfo_t){0};
	return watched[0].revents != 0;
}

[[noreturn]] void child_follow(struct child *child)
{
	for (;;) {
		siginfo_t info;
		bool has_status = await_event(child, -1, &info);
		int status = SIGKILL;

		if (info.si_signo && info.si_signo != SIGCHLD)
			send(child->channel, &info, sizeof(info), MSG_DONTWAIT);
		if (!has_status)
			continue;
		if (recv(child->channel, &status, sizeof(status), 0) <= 0)
			waitpid(child->supervisor, &status, 0);
		if (!WIFSTOPPED(status))
			child_exit_like(status);
		/* Away from a terminal, the sender of SIGSTOP will continue the command alone. */
		if (WSTOPSIG(status) != SIGSTOP || is_in_foreground())
			suffer(WSTOPSIG(status));
	}
}

static bool must_pass_on(const struct child *child, const siginfo_t *info)
{
	pid_t launcher = getppid();

	if (info->si_code != SI_KERNEL)
		return info->si_pid != child->pid; /* or it signalled its own group */
	/* `timeout` starts its own group. Run directly, it would have led the job's already. */
	if (getpgid(launcher) == launcher && getpgid(child->pid) != launcher)
		return true;
	/* When the terminal closes, only the leader of its session is told. */
	return (info->si_signo == SIGHUP || info->si_signo == SIGCONT) &&
	       getsid(launcher) == launcher;
}

/* Returns the launcher's signal if the command must get it, and otherwise 0. */
static int receive(struct child *child)
{
	siginfo_t info;

	if (recv(child->channel, &info, sizeof(info), 0) <= 0) {
		close(child->channel);
		child->channel = -1;
		return SIGKILL;
	}
	child->end_signals += info.si_signo == SIGTERM || info.si_signo == SIGINT ||
			      info.si_signo == SIGHUP || info.si_signo == SIGQUIT;
	return must_pass_on(child, &info) ? info.si_signo : 0;
}

bool child_await_second_signal(struct child *child, int wait_ms)
{
	unsigned before = child->end_signals;
	siginfo_t dropped;

	if (await_event(child, wait_ms, &dropped))
		receive(child);
	return before && child->end_signals > before;
}

/* The supervisor's own signals are dropped, because `pkill` also sends them to the launcher. */
int child_wait(struct child *child)
{
	for (;;) {
		siginfo_t dropped;
		int status;
		pid_t pid;

		if (await_event(child, -1, &dropped))
			kill(child->pid, receive(child));
		while ((pid = waitpid(-1, &status, WNOHANG | WUNTRACED)) > 0) {
			if (pid == child->pid && !WIFSTOPPED(status))
				return status;
			if (pid == child->pid)
				send(child->channel, &status, sizeof(status), MSG_DONTWAIT);
		}
	}
}

/* If the kernel does not list children, a background gateway counts as one. */
bool child_has_descendants(void)
{
	struct process_status first;
	pid_t pid;

	while ((pid = waitpid(-1, NULL, WNOHANG)) > 0)
		continue;
	return pid == 0 &&
	       (procfs_descendants(&first, 1) || access("/proc/thread-self/children", F_OK) != 0);
}

/* The channel stays open: closing it with an unread signal would discard the status. */
void child_linger(struct child *child, int status)
{
	int null = open("/dev/null", O_RDWR | O_CLOEXEC);
	siginfo_t info = {0};

	if (null < 0 || chdir("/") != 0)
		return;
	for (int fd = STDIN_FILENO; fd <= STDERR_FILENO; fd++)
		dup2(null, fd);
	close(null);
	send(child->channel, &status, sizeof(status), 0);
	child->channel = -1;
	while (info.si_signo != SIGTERM && child_has_descendants())
		await_event(child, DESCENDANTS_CHECK_MS, &info);
}

[[noreturn]] void child_exit_like(int status)
{
	const struct rlimit no_core = {0, 0};

	if (WIFEXITED(status))
		_exit(WEXITSTATUS(status));
	setrlimit(RLIMIT_CORE, &no_core);
	suffer(WTERMSIG(status));
	_exit(EXIT_SIGNALLED + WTERMSIG(status));
}

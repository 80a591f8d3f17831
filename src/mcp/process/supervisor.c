/*
 * The parent of a wrapped server. It outlives the wrapper, so that writes in flight can finish, and
 * it stops the server when the gateway lets go of it or dies. Only a parent can signal a process
 * group without the risk that its id has been reused.
 */
#include "mcp/process/wrapper.h"

#include "base/env.h"
#include "base/exec.h"
#include "mcp/process/supervisor.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

enum { GRACE_MS = 2000, CHECK_US = 10000, EXIT_NOT_RUN = 127 };

[[noreturn]] static void exec_server(char *const *command, int in_fd, int out_fd, pid_t supervisor)
{
	sigset_t none;

	sigemptyset(&none);
	sigprocmask(SIG_SETMASK, &none, NULL);
	unsetenv("COUNTERFOIL_KEY");
	if (setsid() >= 0 && prctl(PR_SET_PDEATHSIG, SIGKILL) == 0 && getppid() == supervisor &&
	    dup2(in_fd, STDIN_FILENO) >= 0 && dup2(out_fd, STDOUT_FILENO) >= 0)
		exec_command(command, environ);
	dprintf(STDERR_FILENO, "counterfoil: cannot run %s: %s\n", command[0], strerror(errno));
	_exit(EXIT_NOT_RUN);
}

/* Leaves the server a zombie, which reserves its group's id. */
static bool has_exited(pid_t server)
{
	siginfo_t info = {0};

	return waitid(P_PID, (id_t)server, &info, WEXITED | WNOHANG | WNOWAIT) != 0 || info.si_pid;
}

static void await_exit(pid_t server)
{
	int64_t until_ms = env_monotonic_ms(&env_machine) + GRACE_MS;

	while (!has_exited(server) && env_monotonic_ms(&env_machine) < until_ms)
		usleep(CHECK_US);
}

static void on_child(int number)
{
	/* Interrupts ppoll(). */
}

static pid_t start_server(char *const *command, int in_fd, int out_fd,
			  const struct mcp_companion *companion)
{
	pid_t self = getpid(), server = fork();

	if (server != 0)
		return server;
	if (companion)
		environ = companion->variables;
	exec_server(companion ? companion->command : command, in_fd, out_fd, self);
}

/* Only the server may hold the pipes, and the host waits until its own are closed. */
static void close_streams(int in_fd, int out_fd)
{
	int null = open("/dev/null", O_WRONLY | O_CLOEXEC);

	dup2(null, STDOUT_FILENO);
	close(null);
	close(in_fd);
	close(out_fd);
}

static void keep_control_and_stderr(void)
{
	close(STDOUT_FILENO);
	exec_close_from(STDERR_FILENO + 1);
}

[[noreturn]] void mcp_supervise(char *const *command, int in_fd, int out_fd, int control_fd,
				struct mcp_companion *companion)
{
	struct pollfd control = {.fd = STDIN_FILENO, .events = POLLIN};
	sigset_t blocked;
	pid_t server;

	setsid();
	sigfillset(&blocked);
	sigprocmask(SIG_SETMASK, &blocked, NULL);
	signal(SIGCHLD, on_child);
	if (companion && (dup2(in_fd, STDIN_FILENO) < 0 || !companion->prepare(companion)))
		_exit(1);
	server = start_server(command, in_fd, out_fd, companion);
	if (server < 0)
		_exit(1);
	dup2(control_fd, control.fd);
	if (companion)
		close_streams(in_fd, out_fd);
	else
		keep_control_and_stderr();
	if (companion && !companion->start(companion))
		kill(server, SIGKILL);
	sigdelset(&blocked, SIGCHLD);
	while (!has_exited(server) &&
	       (ppoll(&control, 1, NULL, &blocked) < 0 ? errno == EINTR
						       : mcp_print_notice(control.fd)))
		continue;
	await_exit(server); /* its input has ended */
	kill(-server, SIGTERM);
	await_exit(server);
	kill(-server, SIGKILL);
	waitpid(server, NULL, 0);
	if (companion)
		companion->end(companion);
	_exit(0);
}

[[noreturn]] void mcp_supervisor_main(char *const *command)
{
	prctl(PR_SET_NAME, MCP_SUPERVISOR_NAME);
	signal(SIGPIPE, SIG_DFL);
	exec_close_from(MCP_SUPERVISOR_FD + 1);
	if (fcntl(MCP_SUPERVISOR_FD, F_SETFD, FD_CLOEXEC) != 0)
		_exit(EXIT_NOT_RUN);
	mcp_supervise(command, STDIN_FILENO, STDOUT_FILENO, MCP_SUPERVISOR_FD, NULL);
}

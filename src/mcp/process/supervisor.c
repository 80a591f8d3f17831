/*
 * The parent of a wrapped server. It outlives the wrapper, so that writes in flight can finish, and
 * it stops the server when the gateway lets go of it or dies. Only a parent can signal a process
 * group without the risk that its id has been reused.
 */
#include "mcp/process/wrapper.h"

#include "base/descriptors.h"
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

static _Noreturn void exec_server(char *const *command, int in_fd, int out_fd, pid_t supervisor)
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

_Noreturn void mcp_supervise(char *const *command, int in_fd, int out_fd, int control_fd)
{
	struct pollfd control = {.fd = STDIN_FILENO, .events = POLLIN};
	pid_t self = getpid(), server;
	sigset_t blocked;

	setsid();
	sigfillset(&blocked);
	sigprocmask(SIG_SETMASK, &blocked, NULL);
	signal(SIGCHLD, on_child);
	server = fork();
	if (server < 0)
		_exit(1);
	if (server == 0)
		exec_server(command, in_fd, out_fd, self);
	dup2(control_fd, control.fd);
	descriptors_close_from(control.fd + 1);
	sigdelset(&blocked, SIGCHLD);
	while (!has_exited(server) && ppoll(&control, 1, NULL, &blocked) < 0 && errno == EINTR)
		continue;
	await_exit(server); /* its input has ended */
	kill(-server, SIGTERM);
	await_exit(server);
	kill(-server, SIGKILL);
	waitpid(server, NULL, 0);
	_exit(0);
}

_Noreturn void mcp_supervisor_main(char *const *command)
{
	prctl(PR_SET_NAME, MCP_SUPERVISOR_NAME);
	signal(SIGPIPE, SIG_DFL);
	descriptors_close_from(MCP_SUPERVISOR_FD + 1);
	if (fcntl(MCP_SUPERVISOR_FD, F_SETFD, FD_CLOEXEC) != 0)
		_exit(EXIT_NOT_RUN);
	mcp_supervise(command, STDIN_FILENO, STDOUT_FILENO, MCP_SUPERVISOR_FD);
}

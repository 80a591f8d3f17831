/* Copies bytes between the host and the gateway. It keeps no state, so it may die at any time. */
#include "mcp/process/wrapper.h"

#include "mcp/process/scope.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <pthread.h>
#include <signal.h>
#include <string.h>
#include <unistd.h>

enum { COPY_SIZE = 64 * 1024 };

/* After a failed call. The host's descriptors may be non-blocking. */
static bool may_retry(int fd, short event)
{
	struct pollfd watched = {.fd = fd, .events = event};

	return (errno == EAGAIN && poll(&watched, 1, -1) > 0) || errno == EINTR;
}

/* Returns the descriptor that ended. */
static int copy(int from, int to)
{
	char bytes[COPY_SIZE];
	ssize_t len;

	while ((len = read(from, bytes, sizeof(bytes))) > 0 ||
	       (len < 0 && may_retry(from, POLLIN))) {
		for (ssize_t done = 0; done < len;) {
			ssize_t n = write(to, bytes + done, (size_t)(len - done));

			if (n >= 0)
				done += n;
			else if (!may_retry(to, POLLOUT))
				return to;
		}
	}
	return from;
}

static void *copy_input(void *fd)
{
	if (copy(STDIN_FILENO, (int)(intptr_t)fd) == STDIN_FILENO)
		_exit(0);
	return NULL;
}

static void on_signal(int number)
{
	_exit(0);
}

static bool make_pipes(int ours[MCP_PIPES], int theirs[MCP_PIPES])
{
	for (int i = 0; i < MCP_PIPES; i++) {
		bool we_write = i == MCP_FROM_CLIENT || i == MCP_FROM_SERVER;
		int ends[2];

		if (pipe2(ends, O_CLOEXEC) != 0)
			return false;
		ours[i] = ends[we_write];
		theirs[i] = ends[!we_write];
	}
	return true;
}

static enum mcp_status cannot_start(struct mcp_attach *attach, int error)
{
	return mcp_reply_set(&attach->reply, MCP_FAILED, "cannot start the server: %s",
			     strerror(error));
}

enum mcp_status mcp_wrap(struct mcp_attach *attach, char *const *command)
{
	int ours[MCP_PIPES], theirs[MCP_PIPES], error;
	enum mcp_status status;
	pthread_t thread;

	signal(SIGTERM, on_signal);
	signal(SIGINT, on_signal);
	signal(SIGCHLD, SIG_DFL);
	if (!make_pipes(ours, theirs))
		return cannot_start(attach, errno);
	attach->hello.scope = MCP_SCOPE_GATEWAY;
	if (command)
		mcp_scope_identify(command, &attach->hello);
	attach->pipes = theirs;
	status = mcp_attach(attach);
	attach->pipes = NULL;
	mcp_pipes_close(theirs);
	if (status != MCP_OK)
		return status;
	if (command) {
		pid_t pid = fork();

		if (pid < 0)
			return cannot_start(attach, errno);
		if (pid == 0)
			mcp_supervise(command, ours[MCP_TO_SERVER], ours[MCP_FROM_SERVER],
				      attach->fd);
		close(ours[MCP_TO_SERVER]);
		close(ours[MCP_FROM_SERVER]);
		close(attach->fd);
	}
	signal(SIGPIPE, SIG_IGN);
	error = pthread_create(&thread, NULL, copy_input, (void *)(intptr_t)ours[MCP_FROM_CLIENT]);
	if (error)
		return cannot_start(attach, error);
	pthread_detach(thread);
	if (copy(ours[MCP_TO_CLIENT], STDOUT_FILENO) == STDOUT_FILENO)
		_exit(0);
	return mcp_reply_set(&attach->reply, MCP_FAILED,
			     "the MCP server or the gateway in %s has stopped", attach->data);
}

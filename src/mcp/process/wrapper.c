/*
 * Copies bytes between the host and the gateway. It keeps no state, so it may die at any time.
 *
 * After its input has ended, it runs until the gateway has answered every request. The gateway then
 * sends an empty line, unless the server has stopped. That line is not passed on.
 */
#include "mcp/process/wrapper.h"

#include "mcp/process/scope.h"
#include "proxy/process/wrappers.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <pthread.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

enum { COPY_SIZE = 64 * 1024 };

/* After a failed call. The host's descriptors may be non-blocking. */
static bool may_retry(int fd, short event)
{
	struct pollfd watched = {.fd = fd, .events = event};

	return (errno == EAGAIN && poll(&watched, 1, -1) > 0) || errno == EINTR;
}

/* False: the reader has gone. */
static bool write_all(int to, const char *bytes, size_t len)
{
	for (size_t done = 0; done < len;) {
		ssize_t n = write(to, bytes + done, len - done);

		if (n >= 0)
			done += (size_t)n;
		else if (!may_retry(to, POLLOUT))
			return false;
	}
	return true;
}

/* 0: the input has ended. */
static size_t read_some(int from, char bytes[COPY_SIZE])
{
	ssize_t len;

	while ((len = read(from, bytes, COPY_SIZE)) < 0 && may_retry(from, POLLIN))
		continue;
	return len > 0 ? (size_t)len : 0;
}

static void *copy_input(void *argument)
{
	struct pollfd output = {.fd = STDOUT_FILENO};
	int to = *(const int *)argument;
	char bytes[COPY_SIZE];
	size_t len = read_some(STDIN_FILENO, bytes);

	if (!len)
		_exit(0); /* nothing was asked */
	for (; len; len = read_some(STDIN_FILENO, bytes)) {
		if (!write_all(to, bytes, len))
			return NULL;
	}
	close(to);
	while (poll(&output, 1, -1) < 0 && errno == EINTR)
		continue;
	_exit(0); /* nobody reads the responses */
}

/* Returns only if the gateway's output ends before the host is done. */
static void copy_output(int from)
{
	char bytes[COPY_SIZE], previous = '\n';
	size_t len;

	while ((len = read_some(from, bytes)) > 0) {
		bool is_done =
			bytes[len - 1] == '\n' && (len > 1 ? bytes[len - 2] : previous) == '\n';

		if (!write_all(STDOUT_FILENO, bytes, len - is_done) || is_done)
			_exit(0);
		previous = bytes[len - 1];
	}
}

bool mcp_print_notice(int control_fd)
{
	char text[MCP_NOTICE_SIZE];
	ssize_t len = attach_await(control_fd, -1) ? read(control_fd, text, sizeof(text)) : 0;

	if (len > 0)
		write_all(STDERR_FILENO, text, (size_t)len);
	return len > 0;
}

static void on_signal(int number)
{
	_exit(0);
}

static bool make_pipes(int ours[ATTACH_PIPES], int theirs[ATTACH_PIPES])
{
	for (int i = 0; i < ATTACH_PIPES; i++) {
		bool we_write = i == MCP_FROM_CLIENT || i == MCP_FROM_SERVER;
		int ends[2];

		if (pipe2(ends, O_CLOEXEC) != 0)
			return false;
		ours[i] = ends[we_write];
		theirs[i] = ends[!we_write];
	}
	return true;
}

static enum attach_status cannot_start(struct attach_client *attach, int error)
{
	return attach_reply_set(&attach->reply, ATTACH_FAILED, "cannot start the server: %s",
				strerror(error));
}

void mcp_wrap_prepare(struct attach_client *attach, char *const *command)
{
	const char *run = getenv("COUNTERFOIL_RUN");

	snprintf(attach->hello.enclosing_run, RUN_ID_SIZE, "%s", run ? run : "");
	signal(SIGTERM, on_signal);
	signal(SIGINT, on_signal);
	signal(SIGCHLD, SIG_DFL);
	attach->hello.scope = MCP_SCOPE_GATEWAY;
	if (command)
		mcp_scope_identify(command, &attach->hello);
}

enum attach_status mcp_wrap(struct attach_client *attach, char *const *command,
			    struct mcp_companion *companion)
{
	int ours[ATTACH_PIPES], theirs[ATTACH_PIPES], error;
	enum attach_status status;
	static int input;
	pthread_t thread;

	if (!make_pipes(ours, theirs))
		return cannot_start(attach, errno);
	attach->pipes = theirs;
	status = attach_connect(attach);
	attach->pipes = NULL;
	attach_pipes_close(theirs);
	if (status != ATTACH_OK)
		return status;
	wrappers_announce(attach);
	if (command) {
		pid_t pid = fork();

		if (pid < 0)
			return cannot_start(attach, errno);
		if (pid == 0) {
			close(ours[MCP_FROM_CLIENT]);
			close(ours[MCP_TO_CLIENT]);
			mcp_supervise(command, ours[MCP_TO_SERVER], ours[MCP_FROM_SERVER],
				      attach->fd, companion);
		}
		if (companion)
			companion->leave(companion);
		close(ours[MCP_TO_SERVER]);
		close(ours[MCP_FROM_SERVER]);
		close(attach->fd);
	}
	signal(SIGPIPE, SIG_IGN);
	input = ours[MCP_FROM_CLIENT];
	error = pthread_create(&thread, NULL, copy_input, &input);
	if (error)
		return cannot_start(attach, error);
	pthread_detach(thread);
	copy_output(ours[MCP_TO_CLIENT]);
	return attach_reply_set(&attach->reply, ATTACH_FAILED,
				"the MCP server or the gateway in %s has stopped", attach->data);
}

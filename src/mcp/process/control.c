/* The messages of the control socket (see control.h). */
#include "mcp/process/control.h"

#include "config/settings/values.h"

#include <poll.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#define PIPES_SIZE	(MCP_PIPES * sizeof(int))
#define TERMINATE(text) ((text)[sizeof(text) - 1] = '\0')

enum { URL_MEMORY = 128 * 1024 };

enum mcp_status mcp_reply_set(struct mcp_reply *reply, enum mcp_status status, const char *format,
			      ...)
{
	va_list arguments;

	va_start(arguments, format);
	vsnprintf(reply->text, sizeof(reply->text), format, arguments);
	va_end(arguments);
	reply->status = status;
	return status;
}

bool mcp_is_same_url(struct str a, struct str b)
{
	struct value_refusal unused;
	struct settings_url first, second;
	struct arena mem;
	bool is_same;

	arena_init(&mem, URL_MEMORY);
	is_same = value_url(a, &mem, &first, &unused) == 0 &&
		  value_url(b, &mem, &second, &unused) == 0 && str_equal(first.text, second.text);
	arena_fini(&mem);
	return is_same;
}

struct sockaddr_un mcp_socket_address(int directory_fd)
{
	struct sockaddr_un address = {.sun_family = AF_UNIX};

	snprintf(address.sun_path, sizeof(address.sun_path), "/proc/self/fd/%d/" MCP_SOCKET_FILE,
		 directory_fd);
	return address;
}

bool mcp_hello_send(int fd, const struct mcp_hello *hello, const int *pipes)
{
	_Alignas(struct cmsghdr) char control[CMSG_SPACE(PIPES_SIZE)] = {0};
	struct iovec data = {(void *)hello, sizeof(*hello)};
	struct msghdr message = {.msg_iov = &data, .msg_iovlen = 1};

	if (pipes) {
		struct cmsghdr *header = (struct cmsghdr *)control;

		message.msg_control = control;
		message.msg_controllen = sizeof(control);
		header->cmsg_len = CMSG_LEN(PIPES_SIZE);
		header->cmsg_level = SOL_SOCKET;
		header->cmsg_type = SCM_RIGHTS;
		memcpy(CMSG_DATA(header), pipes, PIPES_SIZE);
	}
	return sendmsg(fd, &message, MSG_NOSIGNAL) > 0;
}

bool mcp_hello_receive(int fd, struct mcp_hello *out, int out_pipes[MCP_PIPES])
{
	_Alignas(struct cmsghdr) char control[CMSG_SPACE(PIPES_SIZE)];
	struct iovec data = {out, sizeof(*out)};
	struct msghdr message = {
		.msg_iov = &data,
		.msg_iovlen = 1,
		.msg_control = control,
		.msg_controllen = sizeof(control),
	};
	ssize_t size = recvmsg(fd, &message, MSG_DONTWAIT | MSG_CMSG_CLOEXEC);
	const struct cmsghdr *header = size < 0 ? NULL : CMSG_FIRSTHDR(&message);

	memset(out_pipes, -1, PIPES_SIZE);
	if (header && header->cmsg_type == SCM_RIGHTS && header->cmsg_len <= CMSG_LEN(PIPES_SIZE))
		memcpy(out_pipes, CMSG_DATA(header), header->cmsg_len - CMSG_LEN(0));
	if (size != sizeof(*out) || message.msg_flags & MSG_TRUNC)
		memset(out, 0, sizeof(*out));
	TERMINATE(out->version);
	TERMINATE(out->config);
	TERMINATE(out->upstream);
	TERMINATE(out->key);
	TERMINATE(out->name);
	memset(out->read_patterns + MCP_PATTERNS_SIZE - 2, 0, 2);
	memset(out->repeatable_patterns + MCP_PATTERNS_SIZE - 2, 0, 2);
	memset(out->guard_patterns + MCP_PATTERNS_SIZE - 2, 0, 2);
	memset(out->approve_patterns + MCP_PATTERNS_SIZE - 2, 0, 2);
	return size > 0;
}

void mcp_pipes_close(const int pipes[MCP_PIPES])
{
	for (size_t i = 0; i < MCP_PIPES; i++) {
		if (pipes[i] >= 0)
			close(pipes[i]);
	}
}

bool mcp_await(int fd, int timeout_ms)
{
	struct pollfd watched = {.fd = fd, .events = POLLIN};

	return poll(&watched, 1, timeout_ms) > 0;
}

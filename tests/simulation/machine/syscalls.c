/* System calls on simulated sockets. Calls on real files go to the kernel. */
#include "machine.h"

#include <errno.h>
#include <fcntl.h>
#include <linux/tcp.h>
#include <netinet/in.h>
#include <poll.h>
#include <stdarg.h>
#include <sys/ioctl.h>
#include <sys/param.h>
#include <sys/socket.h>
#include <unistd.h>

static int with_errno(int result)
{
	if (result >= 0)
		return result;
	errno = -result;
	return -1;
}

WRAPPED(read);
ssize_t __wrap_read(int fd, void *out, size_t size)
{
	if (!socket_of(fd))
		return __real_read(fd, out, size);
	return with_errno(socket_read(socket_of(fd), out, size));
}

WRAPPED(write);
ssize_t __wrap_write(int fd, const void *bytes, size_t len)
{
	struct str text = str_of(bytes, len);

	if (socket_of(fd))
		return with_errno(socket_write(socket_of(fd), text));
	if (fd != STDERR_FILENO || str_contains(text, STR("\"level\":\"fatal\"")))
		return __real_write(fd, bytes, len);
	trace_bytes(text);
	return (ssize_t)len;
}

WRAPPED(recv);
ssize_t __wrap_recv(int fd, void *out, size_t size, int flags)
{
	return __wrap_read(fd, out, size);
}

WRAPPED(send);
ssize_t __wrap_send(int fd, const void *bytes, size_t len, int flags)
{
	return __wrap_write(fd, bytes, len);
}

WRAPPED(sendmsg);
ssize_t __wrap_sendmsg(int fd, const struct msghdr *message, int flags)
{
	const struct cmsghdr *header = CMSG_FIRSTHDR(message);
	struct socket *peer = socket_of(fd)->peer;
	size_t len = 0;
	char *joined, *end;

	for (size_t i = 0; header && CMSG_LEN(i * sizeof(int)) < header->cmsg_len; i++) {
		require(peer->file_count < SOCKET_FILES_MAX);
		peer->files[peer->file_count++] = ((const int *)CMSG_DATA(header))[i];
	}
	for (size_t i = 0; i < message->msg_iovlen; i++)
		len += message->msg_iov[i].iov_len;
	joined = end = scratch(len);
	for (size_t i = 0; i < message->msg_iovlen; i++) {
		if (message->msg_iov[i].iov_len)
			end = mempcpy(end, message->msg_iov[i].iov_base,
				      message->msg_iov[i].iov_len);
	}
	return __wrap_write(fd, joined, len);
}

/* Only the control socket uses it, and its reader knows the size of each message. */
WRAPPED(recvmsg);
ssize_t __wrap_recvmsg(int fd, struct msghdr *message, int flags)
{
	struct socket *socket = socket_of(fd);
	struct cmsghdr *header = message->msg_control;
	size_t size = MIN(message->msg_controllen - CMSG_LEN(0),
			  (size_t)socket->file_count * sizeof(int));

	*header = (struct cmsghdr){.cmsg_len = CMSG_LEN(size), .cmsg_type = SCM_RIGHTS};
	memcpy(CMSG_DATA(header), socket->files, size);
	memmove(socket->files, (char *)socket->files + size, sizeof(socket->files) - size);
	socket->file_count -= (int)(size / sizeof(int));
	return __wrap_read(fd, message->msg_iov->iov_base, message->msg_iov->iov_len);
}

WRAPPED(close);
int __wrap_close(int fd)
{
	if (!socket_of(fd))
		return __real_close(fd);
	socket_close(socket_of(fd));
	return 0;
}

/* Not WRAPPED(), because glibc declares the array as write-only. */
int __real_poll(struct pollfd *watched, nfds_t count, int timeout_ms);
__typeof__(__real_poll) __wrap_poll;
int __wrap_poll(struct pollfd *watched, nfds_t count, int timeout_ms)
{
	const struct socket *socket = socket_of(watched->fd);
	int ready;

	if (!socket)
		return __real_poll(watched, count, timeout_ms);
	ready = (socket_is_readable(socket) ? POLLIN : 0) | (socket->has_eof ? POLLRDHUP : 0);
	watched->revents = (short)((ready & watched->events) | (socket->error ? POLLERR : 0));
	return watched->revents != 0;
}

WRAPPED(getsockopt);
int __wrap_getsockopt(int fd, int level, int name, void *out, socklen_t *size)
{
	struct socket *socket = socket_of(fd);

	if (name == SO_PEERCRED) {
		*(struct ucred *)out = (struct ucred){.uid = geteuid()};
		return 0;
	}
	if (level == IPPROTO_TCP) {
		memcpy(out, &(struct tcp_info){.tcpi_snd_wnd = UINT16_MAX},
		       MIN(*size, sizeof(struct tcp_info)));
		return 0;
	}
	require(name == SO_ERROR);
	*(int *)out = socket->error;
	socket->error = 0;
	return 0;
}

WRAPPED(ioctl);
int __wrap_ioctl(int fd, unsigned long request, ...)
{
	const struct socket *socket = socket_of(fd);
	va_list arguments;

	require(request == FIONREAD || request == TIOCOUTQ);
	va_start(arguments, request);
	*va_arg(arguments, int *) =
		request == FIONREAD ? (int)socket->input.len : socket->unacknowledged;
	va_end(arguments);
	return 0;
}

WRAPPED(fcntl64);
int __wrap_fcntl64(int fd, int command, ...)
{
	va_list arguments;
	void *argument;

	if (socket_of(fd)) {
		require(command == F_DUPFD_CLOEXEC);
		return socket_give_to_gateway(socket_of(fd));
	}
	va_start(arguments, command);
	argument = va_arg(arguments, void *);
	va_end(arguments);
	return __real_fcntl64(fd, command, argument);
}

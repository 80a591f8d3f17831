/*
 * The part of libuv that the gateway uses. These definitions hide those of the shared library.
 *
 * A turn of a loop is one event, with libuv's phases in libuv's order. Threads therefore interleave
 * between turns, and within a turn only where a trap stalls one.
 */
#include "machine.h"

#include "base/list.h"

#include <sys/param.h>
#include <uv.h>

enum { LOOPS_MAX = 8 };
enum phase { PHASE_IO, PHASE_CHECK, PHASE_CLOSE, PHASE_TIMER, PHASE_PREPARE, PHASE_COUNT };
static const int64_t never = INT64_MAX;

struct thread {
	const uv_loop_t *loop;
	struct list watches;
	int64_t stalled_until;
};

/* The state of a handle. Its callback is in the handle, where libuv keeps it. */
struct watch {
	struct list link;
	struct thread *thread;
	union uv_any_handle *handle;
	enum phase phase;
	int64_t due;
	struct socket *socket;
	int events; /* of the socket */
};

static struct thread threads[LOOPS_MAX], *running;
static int thread_count;

static int ready_events(const struct watch *watch)
{
	if (!watch->events)
		return 0;
	return watch->events &
	       (UV_WRITABLE | (socket_is_readable(watch->socket) ? UV_READABLE : 0) |
		(watch->socket->has_eof ? UV_DISCONNECT : 0));
}

static void read_stream(uv_stream_t *stream, struct socket *socket)
{
	uv_buf_t buffer;
	int len;

	stream->alloc_cb((uv_handle_t *)stream, 0, &buffer);
	len = socket_read(socket, buffer.base, buffer.len);
	stream->read_cb(stream, len ? len : UV_EOF, &buffer);
}

/* A pipe without a reader has POLLERR, on which libuv stops the watch and reports an error. */
static void report_poll(uv_poll_t *poll, struct watch *watch)
{
	if (watch->socket->is_pipe && !watch->socket->peer->holders &&
	    !(watch->events & UV_READABLE)) {
		watch->events = 0;
		poll->poll_cb(poll, UV_EBADF, 0);
	} else {
		poll->poll_cb(poll, 0, ready_events(watch));
	}
}

static void dispatch(struct watch *watch)
{
	union uv_any_handle *any = watch->handle;

	watch->due = never;
	if (watch->phase == PHASE_CLOSE) {
		list_remove(&watch->link);
		if (any->handle.close_cb)
			any->handle.close_cb(&any->handle);
	} else if (watch->phase == PHASE_TIMER) {
		if (any->timer.repeat)
			watch->due = now() + (int64_t)any->timer.repeat * MS;
		any->timer.timer_cb(&any->timer);
	} else if (watch->phase == PHASE_CHECK) {
		any->check.check_cb(&any->check);
	} else if (watch->phase == PHASE_PREPARE) {
		any->prepare.prepare_cb(&any->prepare);
	} else if (any->handle.type == UV_ASYNC) {
		any->async.async_cb(&any->async);
	} else if (any->handle.type == UV_POLL) {
		report_poll(&any->poll, watch);
	} else {
		read_stream(&any->stream, watch->socket);
	}
}

static void run_phase(enum phase phase)
{
	bool is_unconditional = phase == PHASE_CHECK || phase == PHASE_PREPARE;

	list_for_each_entry (struct watch, watch, &running->watches, link) {
		if (phase == PHASE_IO && loop_stall_left())
			return;
		if (watch->phase == phase &&
		    (is_unconditional || watch->due <= now() || ready_events(watch)))
			dispatch(watch);
	}
}

static void turn(void *thread)
{
	int64_t due = never;

	running = thread;
	for (enum phase phase = 0; phase < PHASE_COUNT && !loop_stall_left(); phase++)
		run_phase(phase);
	list_for_each_entry (const struct watch, watch, &running->watches, link)
		due = MIN(due, ready_events(watch) ? now() : watch->due);
	if (loop_stall_left())
		due = running->stalled_until;
	event_within(MAX(due - now(), 0) + jitter(), turn, thread);
	running = NULL;
	store_poll();
}

static void wake(struct thread *thread)
{
	if (thread != running)
		event_within(jitter(), turn, thread);
}

static void stall_if_trapped(struct thread *thread, enum trap trap)
{
	if (thread->stalled_until < now())
		thread->stalled_until = now() + trap_spring(trap);
}

int64_t loop_stall_left(void)
{
	return running ? MAX(running->stalled_until - now(), 0) : 0;
}

void loops_crash(void)
{
	event_cancel(turn, NULL);
	thread_count = 0;
}

static struct watch *watch_of(const void *handle)
{
	return ((const uv_handle_t *)handle)->u.reserved[0];
}

static int add_handle(uv_loop_t *loop, void *handle, uv_handle_type type, enum phase phase)
{
	struct watch *watch = scratch(sizeof(*watch));

	*watch = (struct watch){.thread = threads, .handle = handle, .phase = phase, .due = never};
	while (watch->thread->loop != loop)
		watch->thread++;
	list_init(&watch->link);
	list_append(&watch->thread->watches, &watch->link);
	((uv_handle_t *)handle)->type = type;
	((uv_handle_t *)handle)->u.reserved[0] = watch;
	return 0;
}

static int set_due(void *handle, int64_t due)
{
	watch_of(handle)->due = due;
	wake(watch_of(handle)->thread);
	return 0;
}

static int set_events(void *handle, int events)
{
	watch_of(handle)->events = events;
	wake(watch_of(handle)->thread);
	return 0;
}

static void on_socket_ready(void *argument)
{
	const struct socket *socket = argument;

	stall_if_trapped(socket->owner, TRAP_STALL_BEFORE_READ);
	event_within(0, turn, socket->owner);
}

static int set_socket(void *handle, int fd)
{
	struct watch *watch = watch_of(handle);

	watch->socket = socket_of(fd);
	watch->socket->on_ready = on_socket_ready;
	watch->socket->owner = watch->thread;
	return 0;
}

int uv_loop_init(uv_loop_t *loop)
{
	require(thread_count < LOOPS_MAX);
	threads[thread_count] = (struct thread){.loop = loop};
	list_init(&threads[thread_count++].watches);
	return 0;
}

void uv_close(uv_handle_t *handle, uv_close_cb close_cb)
{
	struct watch *watch = watch_of(handle);

	if (handle->type == UV_TCP)
		socket_close(watch->socket);
	handle->close_cb = close_cb;
	watch->phase = PHASE_CLOSE;
	watch->events = 0;
	set_due(handle, now());
}

int uv_async_init(uv_loop_t *loop, uv_async_t *async, uv_async_cb async_cb)
{
	async->async_cb = async_cb;
	return add_handle(loop, async, UV_ASYNC, PHASE_IO);
}

int uv_async_send(uv_async_t *async)
{
	return set_due(async, now());
}

int uv_timer_init(uv_loop_t *loop, uv_timer_t *handle)
{
	return add_handle(loop, handle, UV_TIMER, PHASE_TIMER);
}

int uv_timer_start(uv_timer_t *handle, uv_timer_cb cb, uint64_t timeout, uint64_t repeat)
{
	handle->timer_cb = cb;
	handle->repeat = repeat;
	return set_due(handle, now() + (int64_t)timeout * MS);
}

int uv_timer_stop(uv_timer_t *handle)
{
	return set_due(handle, never);
}

int uv_check_init(uv_loop_t *loop, uv_check_t *check)
{
	return add_handle(loop, check, UV_CHECK, PHASE_CHECK);
}

int uv_check_start(uv_check_t *check, uv_check_cb cb)
{
	check->check_cb = cb;
	return 0;
}

int uv_prepare_init(uv_loop_t *loop, uv_prepare_t *prepare)
{
	return add_handle(loop, prepare, UV_PREPARE, PHASE_PREPARE);
}

int uv_prepare_start(uv_prepare_t *prepare, uv_prepare_cb cb)
{
	prepare->prepare_cb = cb;
	return 0;
}

int uv_idle_init(uv_loop_t *loop, uv_idle_t *idle)
{
	return add_handle(loop, idle, UV_IDLE, PHASE_IO);
}

int uv_poll_init(uv_loop_t *loop, uv_poll_t *handle, int fd)
{
	add_handle(loop, handle, UV_POLL, PHASE_IO);
	return set_socket(handle, fd);
}

int uv_poll_init_socket(uv_loop_t *loop, uv_poll_t *handle, uv_os_sock_t socket)
{
	return uv_poll_init(loop, handle, socket);
}

int uv_poll_start(uv_poll_t *handle, int events, uv_poll_cb cb)
{
	handle->poll_cb = cb;
	return set_events(handle, events);
}

int uv_tcp_init(uv_loop_t *loop, uv_tcp_t *handle)
{
	return add_handle(loop, handle, UV_TCP, PHASE_IO);
}

int uv_tcp_open(uv_tcp_t *handle, uv_os_sock_t sock)
{
	return set_socket(handle, sock);
}

int uv_tcp_getpeername(const uv_tcp_t *handle, struct sockaddr *name, int *namelen)
{
	return uv_ip4_addr("127.0.0.1", 1, (struct sockaddr_in *)name);
}

int uv_tcp_close_reset(uv_tcp_t *handle, uv_close_cb close_cb)
{
	uv_close((uv_handle_t *)handle, close_cb);
	return 0;
}

int uv_fileno(const uv_handle_t *handle, uv_os_fd_t *fd)
{
	*fd = watch_of(handle)->socket->fd;
	return watch_of(handle)->phase == PHASE_CLOSE ? UV_EBADF : 0;
}

int uv_read_start(uv_stream_t *stream, uv_alloc_cb alloc_cb, uv_read_cb read_cb)
{
	stream->alloc_cb = alloc_cb;
	stream->read_cb = read_cb;
	return set_events(stream, UV_READABLE);
}

int uv_read_stop(uv_stream_t *stream)
{
	return set_events(stream, 0);
}

int uv_try_write(uv_stream_t *handle, const uv_buf_t bufs[], unsigned nbufs)
{
	const struct msghdr message = {.msg_iov = (struct iovec *)bufs, .msg_iovlen = nbufs};
	ssize_t len = sendmsg(watch_of(handle)->socket->fd, &message, 0);

	stall_if_trapped(watch_of(handle)->thread, TRAP_STALL_AFTER_WRITE);
	return len < 0 ? UV_EPIPE : (int)len;
}

int uv_shutdown(uv_shutdown_t *req, uv_stream_t *handle, uv_shutdown_cb cb)
{
	socket_shutdown(watch_of(handle)->socket);
	cb(req, 0);
	return 0;
}

int uv_tcp_nodelay(uv_tcp_t *handle, int enable)
{
	return 0;
}

int uv_signal_init(uv_loop_t *loop, uv_signal_t *handle)
{
	return 0;
}

int uv_signal_start(uv_signal_t *handle, uv_signal_cb signal_cb, int signum)
{
	return 0;
}

uint64_t uv_get_constrained_memory(void)
{
	return 0;
}

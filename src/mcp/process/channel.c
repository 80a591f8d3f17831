/* Line-oriented pipe I/O with a bounded backlog (see channel.h). */
#include "mcp/process/channel.h"

#include <errno.h>
#include <sys/ioctl.h>
#include <unistd.h>

enum { BACKLOG_MAX = 2 * MCP_MESSAGE_MAX };

static void on_closed(uv_handle_t *handle)
{
	struct mcp_channel *channel = handle->data;

	list_entry(handle, struct mcp_pipe, poll)->has_handle = false;
	loop_soon(channel->loop, channel->changed);
}

static void close_pipe(struct mcp_pipe *end)
{
	if (!end->is_open)
		return;
	end->is_open = false;
	uv_close((uv_handle_t *)&end->poll, on_closed);
	close(end->fd);
}

static void on_readable(uv_poll_t *poll, int status, int events)
{
	struct mcp_channel *channel = poll->data;
	ssize_t n = read(channel->in.fd, channel->loop->read_buffer, LOOP_READ_BUFFER);
	bool has_ended = n == 0 || (n < 0 && errno != EAGAIN && errno != EINTR);

	if (n > 0)
		mcp_framer_feed(&channel->framer, str_of(channel->loop->read_buffer, (size_t)n));
	if (has_ended || status < 0)
		close_pipe(&channel->in);
}

static void flush(uv_poll_t *poll, int status, int events)
{
	struct mcp_channel *channel = poll->data;
	ssize_t n = write(channel->out.fd, channel->backlog.at, channel->backlog.len);

	if (n > 0) {
		channel->written += (uint64_t)n;
		buf_consume(&channel->backlog, (size_t)n);
	}
	if (status < 0 || (n < 0 && errno != EAGAIN && errno != EINTR)) {
		mcp_channel_abort(channel);
	} else if (channel->backlog.len) {
		uv_poll_start(poll, UV_WRITABLE, flush);
	} else {
		uv_poll_stop(poll);
		buf_release_if_empty(&channel->backlog);
		loop_soon(channel->loop, channel->changed);
	}
}

static void open_pipe(struct mcp_channel *channel, struct mcp_pipe *end, int fd)
{
	if (fd < 0)
		return;
	end->fd = fd;
	end->is_open = end->has_handle = uv_poll_init(&channel->loop->uv, &end->poll, fd) == 0;
	end->poll.data = channel;
	if (!end->is_open)
		close(fd);
}

void mcp_channel_open(struct mcp_channel *channel, int in_fd, int out_fd)
{
	buf_init(&channel->framer.line, MCP_MESSAGE_MAX);
	buf_init(&channel->backlog, BACKLOG_MAX);
	open_pipe(channel, &channel->in, in_fd);
	open_pipe(channel, &channel->out, out_fd);
	if (channel->in.is_open)
		uv_poll_start(&channel->in.poll, UV_READABLE, on_readable);
}

bool mcp_channel_send(struct mcp_channel *channel, struct str line)
{
	if (!channel->out.is_open || line.len >= BACKLOG_MAX - channel->backlog.len)
		return false;
	buf_append_str(&channel->backlog, line);
	if (buf_append_byte(&channel->backlog, '\n') == 0)
		flush(&channel->out.poll, 0, UV_WRITABLE);
	else
		mcp_channel_abort(channel);
	return channel->out.is_open;
}

void mcp_channel_pause(struct mcp_channel *channel, bool is_paused)
{
	if (!channel->in.is_open || is_paused == channel->is_paused)
		return;
	channel->is_paused = is_paused;
	uv_poll_start(&channel->in.poll, is_paused ? 0 : UV_READABLE, on_readable);
}

bool mcp_channel_has_input(const struct mcp_channel *channel)
{
	int count = 0;

	return channel->in.is_open && ioctl(channel->in.fd, FIONREAD, &count) == 0 && count > 0;
}

void mcp_channel_abort(struct mcp_channel *channel)
{
	close_pipe(&channel->out);
	buf_fini(&channel->backlog);
}

bool mcp_channel_close(struct mcp_channel *channel)
{
	mcp_channel_abort(channel);
	close_pipe(&channel->in);
	buf_fini(&channel->framer.line);
	return !channel->in.has_handle && !channel->out.has_handle;
}

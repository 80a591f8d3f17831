/*
 * Dialers and channels (see client_channel.h).
 *
 * A channel works on a duplicate of the socket that libcurl connected, and releases libcurl's
 * handle. The exception is an HTTPS proxy: its TLS session belongs to libcurl, so the bytes go
 * through the handle and the duplicate is only polled.
 */
#include "net/client_channel_internal.h"

#include "base/err.h"
#include "base/url.h"
#include "net/files.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

enum { WAKES_PER_TURN = 16 };

/* Opening and closing. */

static void on_poll(uv_poll_t *poll, int status, int events);

static void connect_timed_out(struct loop_timer *timer)
{
	struct channel *channel = list_entry(timer, struct channel, timer);

	channel_set_error(channel, channel->ssl ? "TLS handshake" : "connect", "timed out");
	channel_fail(channel,
		     (struct channel_failure){NET_TIMEOUT, "timed out connecting to the upstream"});
}

static void report_input(struct loop_task *task)
{
	struct channel *channel = list_entry(task, struct channel, wake);

	channel->events->ready(channel->owner, true);
}

static void report_input_later(struct loop_timer *timer)
{
	report_input(&list_entry(timer, struct channel, timer)->wake);
}

void reserved_files_release(struct reserved_files *files, int count)
{
	while (files->count > count)
		close(files->fds[--files->count]);
}

/* Resolving a name takes more files for a moment, so few do that at once when files are short. */
bool dialer_reserve(struct dialer *dialer, size_t connection_count, size_t opening_count)
{
	enum { SHORT_OPENING_MAX = 4 };
	struct reserved_files *files = &dialer->files;

	while (files->count < 2 &&
	       (files->fds[files->count] = files_reserve(!connection_count)) >= 0)
		files->count++;
	if (files->count < 2 || (opening_count >= SHORT_OPENING_MAX && !files_admit(files->fds[1])))
		reserved_files_release(files, 0);
	return files->count;
}

struct channel *channel_open(struct dialer *dialer, const char *addresses,
			     const struct channel_events *events, void *owner)
{
	struct channel *channel = malloc(sizeof(*channel));

	if (!channel)
		return NULL;
	*channel = (struct channel){.dialer = dialer,
				    .events = events,
				    .owner = owner,
				    .files = dialer->files,
				    .socket = -1};
	dialer->files.count = 0;
	loop_timer_init(&channel->timer, connect_timed_out);
	loop_task_init(&channel->wake, report_input);
	if (!connect_start(channel, addresses)) {
		channel_close(channel);
		return NULL;
	}
	if (dialer->settings.connect_timeout_ms)
		loop_timer_start(dialer->loop, &channel->timer,
				 dialer->settings.connect_timeout_ms);
	return channel;
}

void channel_close(struct channel *channel)
{
	loop_timer_cancel(&channel->timer);
	loop_task_cancel(&channel->wake);
	if (channel->ssl)
		client_tls_close(channel);
	connect_end(channel);
	reserved_files_release(&channel->files, 0);
	if (channel->socket < 0) {
		free(channel);
		return;
	}
	uv_close((uv_handle_t *)&channel->poll, free_handle_owner);
	close(channel->socket);
}

static void set_poll(struct channel *channel, int events)
{
	if (events != channel->polled)
		uv_poll_start(&channel->poll, events, on_poll);
	channel->polled = events;
}

void channel_set_error(struct channel *channel, const char *what, const char *cause)
{
	snprintf(channel->error, sizeof(channel->error), "%s: %s", what, cause);
}

static void set_system_error(struct channel *channel, const char *what, int number)
{
	channel_set_error(channel, what, uv_strerror(uv_translate_sys_error(number)));
}

void channel_fail(struct channel *channel, struct channel_failure failure)
{
	loop_timer_cancel(&channel->timer);
	set_poll(channel, 0);
	connect_end(channel);
	channel->events->opened(channel->owner, &failure);
}

static void report_open(struct channel *channel)
{
	loop_timer_cancel(&channel->timer);
	loop_timer_init(&channel->timer, report_input_later);
	channel_watch(channel, false, false);
	channel->events->opened(channel->owner, NULL);
}

static void continue_handshake(struct channel *channel)
{
	struct channel_failure failure = client_tls_handshake(channel);

	if (failure.reason)
		channel_fail(channel, failure);
	else if (channel->is_open)
		report_open(channel);
	else
		set_poll(channel, channel->read_needs_write ? UV_WRITABLE : UV_READABLE);
}

static bool adopt_socket(struct channel *channel, int socket)
{
	int own = channel->files.count ? channel->files.fds[0] : 0;

	reserved_files_release(&channel->files, 0);
	own = fcntl(socket, F_DUPFD_CLOEXEC, own);
	if (own < 0) {
		set_system_error(channel, "connect", errno);
		return false;
	}
	if (uv_poll_init_socket(&channel->dialer->loop->uv, &channel->poll, own) != 0) {
		close(own);
		return false;
	}
	channel->poll.data = channel;
	channel->socket = own;
	return true;
}

void channel_connected(struct channel *channel, int socket)
{
	struct channel_failure failure;

	if (!adopt_socket(channel, socket)) {
		channel_fail(channel, (struct channel_failure){
					      NET_OTHER, "could not connect to the upstream"});
		return;
	}
	if (!channel->own_connector)
		connect_end(channel);
	channel->error[0] = '\0'; /* libcurl also notes the addresses that it gave up on */
	channel->may_have_input = channel->easy != NULL;
	if (!channel->dialer->is_tls) {
		channel->is_open = true;
		report_open(channel);
		return;
	}
	failure = client_tls_start(channel);
	if (failure.reason)
		channel_fail(channel, failure);
	else
		continue_handshake(channel);
}

/* Reading and writing. */

static void on_poll(uv_poll_t *poll, int status, int events)
{
	struct channel *channel = poll->data;

	if (status < 0) /* libuv has stopped polling; reading or writing reports the error */
		channel->polled = 0;
	if (channel->is_open)
		channel->events->ready(channel->owner, status < 0 || (events & UV_READABLE) ||
							       channel->read_needs_write);
	else
		continue_handshake(channel);
}

void channel_watch(struct channel *channel, bool wants_read, bool wants_write)
{
	int for_read = channel->read_needs_write ? UV_WRITABLE : UV_READABLE;
	int for_write = channel->write_needs_read ? UV_READABLE : UV_WRITABLE;

	set_poll(channel, (wants_read ? for_read : 0) | (wants_write ? for_write : 0));
	loop_task_cancel(&channel->wake);
	loop_timer_cancel(&channel->timer);
	if (!wants_read || !channel->may_have_input)
		channel->wakes = 0;
	else if (++channel->wakes % WAKES_PER_TURN)
		loop_soon(channel->dialer->loop, &channel->wake);
	else /* a fast download must not starve other connections */
		loop_timer_start(channel->dialer->loop, &channel->timer, 1);
}

static ssize_t result_of_proxy(struct channel *channel, CURLcode code, size_t len)
{
	if (code == CURLE_OK || code == CURLE_AGAIN)
		return (ssize_t)len;
	channel_set_error(channel, "proxy connection", curl_easy_strerror(code));
	return CHANNEL_BROKEN;
}

static ssize_t result_of_system(struct channel *channel, const char *what, ssize_t len)
{
	if (len >= 0)
		return len;
	if (errno == EAGAIN || errno == EINTR)
		return CHANNEL_AGAIN;
	set_system_error(channel, what, errno);
	return CHANNEL_BROKEN;
}

ssize_t channel_read_socket(struct channel *channel, char *out, size_t max)
{
	ssize_t len;

	if (channel->easy) {
		size_t received = 0;
		CURLcode code = curl_easy_recv(channel->easy, out, max, &received);

		return code == CURLE_OK && !received ? CHANNEL_END
						     : result_of_proxy(channel, code, received);
	}
	len = recv(channel->socket, out, max, 0);
	return len ? result_of_system(channel, "receive", len) : CHANNEL_END;
}

ssize_t channel_write_socket(struct channel *channel, struct str first, struct str second)
{
	struct iovec parts[] = {{(void *)(uintptr_t)first.at, first.len},
				{(void *)(uintptr_t)second.at, second.len}};
	ssize_t len;

	if (channel->easy) {
		struct str part = first.len ? first : second;
		size_t sent = 0;
		CURLcode code = curl_easy_send(channel->easy, part.at, part.len, &sent);

		channel->progress++; /* even a failure may have written part of a record */
		return result_of_proxy(channel, code, sent);
	}
	len = sendmsg(channel->socket, &(struct msghdr){.msg_iov = parts, .msg_iovlen = 2},
		      MSG_NOSIGNAL);
	channel->progress += len > 0;
	return result_of_system(channel, "send", len);
}

ssize_t channel_read(struct channel *channel, char *out, size_t max)
{
	ssize_t len = channel->ssl ? client_tls_read(channel, out, max)
				   : channel_read_socket(channel, out, max);

	channel->may_have_input = len > 0 && (channel->easy || client_tls_has_input(channel));
	return len;
}

ssize_t channel_write(struct channel *channel, struct str first, struct str second)
{
	return channel->ssl ? client_tls_write(channel, first, second)
			    : channel_write_socket(channel, first, second);
}

/* Input on the socket may be only a TLS session ticket or key update, which reading consumes. */
bool channel_is_quiet(struct channel *channel)
{
	struct pollfd input = {.fd = channel->socket, .events = POLLIN};
	char byte;

	if ((channel->may_have_input || poll(&input, 1, 0) != 0) &&
	    channel_read(channel, &byte, 1) != CHANNEL_AGAIN)
		return false;
	return !client_tls_has_input(channel);
}

uint64_t channel_progress(const struct channel *channel)
{
	return channel->progress;
}

bool channel_is_certificate_rejected(const struct channel *channel)
{
	return channel->is_certificate_rejected;
}

const char *channel_error(const struct channel *channel)
{
	return channel->error;
}

/* Dialers. */

/* Without the brackets of an IPv6 address, or the dot that ends an absolute name. */
static struct str bare_host(struct str host)
{
	if (host.at[0] == '[')
		return str_of(host.at + 1, host.len - 2);
	return str_of(host.at, host.len - str_ends_with(host, STR(".")));
}

static int read_url(struct dialer *dialer, const char *text)
{
	struct arena *mem = &dialer->mem;
	struct url url;

	if (!url_read(str_from(text), 0, mem, &url))
		return fail(FAIL_IO);
	dialer->is_tls = url.is_https;
	dialer->host = arena_str(mem, bare_host(url.host)).at;
	dialer->port = url.port;
	dialer->authority = url.authority;
	dialer->settings.url =
		arena_printf(mem, "http://%s:%u", url.host.at, (unsigned)url.port).at;
	return dialer->host && dialer->settings.url ? 0 : fail(FAIL_MEMORY);
}

static bool keep_optional(struct dialer *dialer, const char **text)
{
	struct str given = str_from(*text);

	*text = given.len ? arena_str(&dialer->mem, given).at : NULL;
	return *text || !given.len;
}

int dialer_new(struct loop *loop, const struct dialer_settings *settings, struct dialer **out)
{
	struct dialer *dialer = malloc(sizeof(*dialer));
	int r;

	if (!dialer)
		return fail(FAIL_MEMORY);
	*dialer = (struct dialer){.loop = loop, .mem.ceiling = INT32_MAX, .settings = *settings};
	r = read_url(dialer, settings->url);
	if (r == 0 && !(keep_optional(dialer, &dialer->settings.proxy) &&
			keep_optional(dialer, &dialer->settings.ca_file) &&
			keep_optional(dialer, &dialer->settings.certificate) &&
			keep_optional(dialer, &dialer->settings.key)))
		r = fail(FAIL_MEMORY);
	if (r != 0) {
		dialer_free(dialer);
		return r;
	}
	*out = dialer;
	return 0;
}

void dialer_free(struct dialer *dialer)
{
	if (!dialer)
		return;
	connector_free(dialer->connector);
	reserved_files_release(&dialer->files, 0);
	client_tls_free_cache(dialer);
	arena_fini(&dialer->mem);
	free(dialer);
}

struct str dialer_authority(const struct dialer *dialer)
{
	return dialer->authority;
}

/* A connection through a proxy belongs to libcurl, which cannot close one direction. */
void channel_end_output(struct channel *channel)
{
	if (channel->ssl)
		client_tls_end_output(channel);
	else if (!channel->easy)
		shutdown(channel->socket, SHUT_WR);
}

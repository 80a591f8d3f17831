/* Collects a wrapper's start-up messages, and sends them as JSON-RPC errors (see refusal.h). */
#include "mcp/process/refusal.h"

#include "attach/control.h"
#include "base/env.h"
#include "mcp/protocol/message.h"

#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <sys/mman.h>
#include <unistd.h>

enum { REQUEST_WAIT_MS = 3000, TEXT_SIZE = 8192 };

struct refusal {
	struct str text;
	bool is_done;
};

static void refuse(struct str text);

struct mcp_messages mcp_messages_hold(void)
{
	struct mcp_messages held = {fcntl(STDERR_FILENO, F_DUPFD_CLOEXEC, STDERR_FILENO + 1),
				    memfd_create("counterfoil-messages", MFD_CLOEXEC)};

	if (held.stderr_fd >= 0 && held.copy_fd >= 0 && dup2(held.copy_fd, STDERR_FILENO) >= 0)
		return held;
	close(held.stderr_fd);
	close(held.copy_fd);
	return (struct mcp_messages){-1, -1};
}

void mcp_messages_release(struct mcp_messages held, bool is_refusal)
{
	char text[TEXT_SIZE];
	ssize_t len;

	if (held.copy_fd < 0)
		return;
	dup2(held.stderr_fd, STDERR_FILENO);
	close(held.stderr_fd);
	for (off_t at = 0; (len = pread(held.copy_fd, text, sizeof(text), at)) > 0; at += len)
		fwrite(text, 1, (size_t)len, stderr);
	len = pread(held.copy_fd, text, sizeof(text), 0);
	close(held.copy_fd);
	if (is_refusal && len > 0)
		refuse(str_cut(str_of(text, (size_t)len), sizeof(text) / 2));
}

/* A client may try server/discover first, and then fall back to the handshake. */
static void on_line(void *owner, struct str line, bool is_cut)
{
	struct refusal *refusal = owner;
	struct mcp_message request;
	[[gnu::cleanup(editor_fini)]] struct editor editor = EDITOR_EMPTY;

	if (is_cut || !mcp_message_split(line, &request) || !request.method.len || !request.id.len)
		return;
	line = mcp_response(
		&editor, request.id, "error",
		mcp_error(&editor, RPC_INTERNAL_ERROR, editor_copy(&editor, refusal->text).at));
	if (!editor.has_failed)
		dprintf(STDOUT_FILENO, "%.*s\n", STR_ARG(line));
	refusal->is_done |= span_is(request.method, "initialize");
}

static void refuse(struct str text)
{
	int64_t until_ms = env_monotonic_ms(&env_machine) + REQUEST_WAIT_MS, left_ms;
	struct refusal refusal = {.text.at = text.at, .is_done = isatty(STDIN_FILENO)};
	struct mcp_framer framer = {.on_line = on_line, .owner = &refusal};
	char bytes[TEXT_SIZE];
	ssize_t len;

	refusal.text.len = text.len - str_ends_with(text, STR("\n"));
	signal(SIGPIPE, SIG_IGN);
	buf_init(&framer.line, MCP_MESSAGE_MAX);
	while (!refusal.is_done && (left_ms = until_ms - env_monotonic_ms(&env_machine)) > 0 &&
	       attach_await(STDIN_FILENO, (int)left_ms) &&
	       (len = read(STDIN_FILENO, bytes, sizeof(bytes))) > 0)
		mcp_framer_feed(&framer, str_of(bytes, (size_t)len));
	buf_fini(&framer.line);
}

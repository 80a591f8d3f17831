/* A minimal MCP client: the handshake and tools/list (see tool_list.h). It calls no tool. */
#include "mcp/process/tool_list.h"

#include "base/env.h"
#include "mcp/process/wrapper.h"
#include "mcp/protocol/message.h"

#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#define CLIENT_INFO "{\"name\":\"counterfoil\",\"version\":\"1\"}"

enum { LIST_MS = 120000, PAGES_MAX = 256, READ_SIZE = 16384 }; /* npx may have to install first */

static const char handshake[] = "{\"protocolVersion\":\"" MCP_LEGACY
				"\",\"capabilities\":{},\"clientInfo\":" CLIENT_INFO "}";
static const char modern_params[] =
	"{\"_meta\":{\"" MCP_META_VERSION "\":\"" MCP_MODERN "\",\"" MCP_META_CLIENT
	"\":" CLIENT_INFO ",\"" MCP_META_CAPABILITIES "\":{}}}";

struct client {
	int to_server, from_server;
	int64_t until_ms;
	struct editor editor;
	struct mcp_framer framer;
	unsigned id;
	struct mcp_message response; /* to the request `id`; empty text: none yet */
};

static void on_line(void *owner, struct str line, bool is_cut)
{
	struct client *client = owner;
	struct editor *editor = &client->editor;
	struct mcp_message message;
	uint64_t id;

	if (is_cut || !mcp_message_split(line, &message) || !message.id.len)
		return;
	if (message.method.len)
		dprintf(client->to_server, "%.*s\n",
			STR_ARG(mcp_response(
				editor, message.id, "error",
				mcp_error(editor, RPC_METHOD_NOT_FOUND, "Method not found."))));
	else if (str_to_u64(message.id, UINT32_MAX, &id) && id == client->id)
		mcp_message_split(editor_copy(editor, line), &client->response);
}

static const char *request(struct client *client, const char *method, struct str params)
{
	char bytes[READ_SIZE];

	client->response = (struct mcp_message){0};
	dprintf(client->to_server,
		"{\"jsonrpc\":\"2.0\",\"id\":%u,\"method\":\"%s\",\"params\":%.*s}\n", ++client->id,
		method, STR_ARG(params));
	while (!client->response.text.len && !client->editor.has_failed) {
		int64_t left_ms = client->until_ms - env_monotonic_ms(&env_machine);
		ssize_t len;

		if (left_ms <= 0 || !attach_await(client->from_server, (int)left_ms))
			return "the server did not list its tools within 2 minutes";
		len = read(client->from_server, bytes, sizeof(bytes));
		if (len <= 0)
			return "the server exited before it listed its tools; check its command";
		mcp_framer_feed(&client->framer, str_of(bytes, (size_t)len));
	}
	return client->editor.has_failed ? "the server's responses are too large" : NULL;
}

/* A server that rejects the handshake is taken to be a modern one. */
static const char *list(struct client *client, struct buf *out)
{
	const char *why = request(client, "initialize", str_from(handshake));
	struct str params = client->response.error.len ? str_from(modern_params) : STR("{}");

	if (!client->response.error.len)
		dprintf(client->to_server,
			"{\"jsonrpc\":\"2.0\",\"method\":\"notifications/initialized\"}\n");
	for (unsigned page = 0; !why && page < PAGES_MAX; page++) {
		struct span_cursor tool = {0};
		struct str cursor;

		why = request(client, "tools/list", params);
		tool.rest = SPAN_AT(client->response.result, "tools");
		cursor = SPAN_AT(client->response.result, "nextCursor");
		if (why || !span_opens(tool.rest, '['))
			return why ? why : "the server offers no tools";
		while (span_next(&tool))
			buf_printf(out, "%.*s\n", STR_ARG(tool.value));
		if (!span_opens(cursor, '"') || span_is(cursor, ""))
			return out->is_spoiled ? "the server's list of tools is too large" : NULL;
		params = span_put(&client->editor, params, SPAN_PATH("cursor"), cursor);
	}
	return why ? why : "the server's list of tools has more than 256 pages";
}

const char *mcp_tool_list(char *const *command, struct buf *out)
{
	struct client client = {.until_ms = env_monotonic_ms(&env_machine) + LIST_MS};
	int input[2], output[2], control[2];
	const char *why;
	pid_t pid;

	if (pipe2(input, O_CLOEXEC) != 0 || pipe2(output, O_CLOEXEC) != 0 ||
	    socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, control) != 0 || (pid = fork()) < 0)
		return "cannot start the server: too many processes or open files";
	if (pid == 0)
		mcp_supervise(command, input[0], output[1], control[0], NULL);
	signal(SIGPIPE, SIG_IGN);
	close(input[0]);
	close(output[1]);
	close(control[0]);
	client.to_server = input[1];
	client.from_server = output[0];
	client.framer = (struct mcp_framer){.on_line = on_line, .owner = &client};
	buf_init(&client.framer.line, MCP_MESSAGE_MAX);
	editor_init(&client.editor);
	why = list(&client, out);
	editor_fini(&client.editor);
	buf_fini(&client.framer.line);
	close(input[1]);
	close(output[0]);
	close(control[1]);
	waitpid(pid, NULL, 0);
	return why;
}

/* A minimal MCP client: the handshake, tools/list and tools/call (see tool_list.h). */
#include "mcp/process/tool_list.h"

#include "base/env.h"
#include "mcp/process/launch.h"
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

enum { WATCH_MS = 50 };

static const char handshake[] = "{\"protocolVersion\":\"" MCP_LEGACY
				"\",\"capabilities\":{},\"clientInfo\":" CLIENT_INFO "}";
static const char modern_params[] =
	"{\"_meta\":{\"" MCP_META_VERSION "\":\"" MCP_MODERN "\",\"" MCP_META_CLIENT
	"\":" CLIENT_INFO ",\"" MCP_META_CAPABILITIES "\":{}}}";

struct client {
	pid_t pid;
	int to_server, from_server, control;
	bool is_calling, is_hurried;
	int64_t until_ms;
	mcp_list_watch *watch;
	void *owner;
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
		const char *why =
			client->watch ? client->watch(client->owner, &client->until_ms) : NULL;
		ssize_t len;

		if (why)
			return why;
		if (env_monotonic_ms(&env_machine) >= client->until_ms)
			return client->is_calling ? "the server did not respond within 2 minutes"
			       : client->is_hurried
				       ? "the server did not list its tools in time; if it was "
					 "still being installed, try again"
				       : "the server did not list its tools within 2 minutes";
		if (!attach_await(client->from_server, WATCH_MS))
			continue;
		len = read(client->from_server, bytes, sizeof(bytes));
		if (len <= 0)
			return client->is_calling ? "the server exited before it responded"
						  : "the server exited before it listed its tools; "
						    "check its command";
		mcp_framer_feed(&client->framer, str_of(bytes, (size_t)len));
	}
	return client->editor.has_failed ? "the server's responses are too large" : NULL;
}

/* A server that rejects the handshake is taken to be a modern one. */
static const char *initialize(struct client *client, struct str *out_params)
{
	const char *why = request(client, "initialize", str_from(handshake));

	*out_params = client->response.error.len ? str_from(modern_params) : STR("{}");
	if (!client->response.error.len)
		dprintf(client->to_server,
			"{\"jsonrpc\":\"2.0\",\"method\":\"notifications/initialized\"}\n");
	return why;
}

static const char *list(struct client *client, struct buf *out)
{
	struct str params;
	const char *why = initialize(client, &params);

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

static const char *call(struct client *client, struct str params)
{
	struct str common;
	const char *why = initialize(client, &common);

	if (SPAN_AT(common, "_meta").len)
		params = span_put(&client->editor, params, SPAN_PATH("_meta"),
				  SPAN_AT(common, "_meta"));
	return why ? why : request(client, "tools/call", params);
}

/* Without a `command`, it starts that of `launch`. */
static const char *start(struct client *client, char *const *command, struct str launch)
{
	int input[2], output[2], control[2];

	if (pipe2(input, O_CLOEXEC) != 0 || pipe2(output, O_CLOEXEC) != 0 ||
	    socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, control) != 0 ||
	    (client->pid = fork()) < 0)
		return "cannot start the server: too many processes or open files";
	editor_init(&client->editor);
	if (client->pid == 0) {
		command = command ? command : mcp_launch_enter(launch, &client->editor.mem);
		if (!command)
			_exit(1);
		mcp_supervise(command, input[0], output[1], control[0], NULL);
	}
	signal(SIGPIPE, SIG_IGN);
	close(input[0]);
	close(output[1]);
	close(control[0]);
	client->until_ms = env_monotonic_ms(&env_machine) + LIST_MS;
	client->to_server = input[1];
	client->from_server = output[0];
	client->control = control[1];
	client->framer = (struct mcp_framer){.on_line = on_line, .owner = client};
	buf_init(&client->framer.line, MCP_MESSAGE_MAX);
	return NULL;
}

static void stop(struct client *client)
{
	if (client->pid <= 0)
		return;
	editor_fini(&client->editor);
	buf_fini(&client->framer.line);
	close(client->to_server);
	close(client->from_server);
	close(client->control);
	waitpid(client->pid, NULL, 0);
}

const char *mcp_tool_list(char *const *command, struct buf *out)
{
	[[gnu::cleanup(stop)]] struct client client = {};
	const char *why = start(&client, command, STR(""));

	return why ? why : list(&client, out);
}

const char *mcp_tool_list_launch(struct str launch, int limit_ms, mcp_list_watch *watch,
				 void *owner, struct buf *out)
{
	[[gnu::cleanup(stop)]] struct client client = {
		.is_hurried = true, .watch = watch, .owner = owner};
	const char *why = start(&client, NULL, launch);

	client.until_ms = env_monotonic_ms(&env_machine) + limit_ms;
	return why ? why : list(&client, out);
}

const char *mcp_tool_call(struct str launch, struct str params, struct arena *mem,
			  struct str *out_result)
{
	[[gnu::cleanup(stop)]] struct client client = {.is_calling = true};
	const char *why = launch.len ? start(&client, NULL, launch)
				     : "the server's command could not be recorded";

	if (!why)
		why = call(&client, params);
	if (!why && client.response.error.len)
		why = "the server returned an error; check the tool's name and arguments";
	if (!why)
		*out_result = arena_str(mem, client.response.result);
	return why;
}

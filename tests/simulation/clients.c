/* What the clients of every kind of history share. */
#include "world.h"

const struct client_kind http_client = {.name = "http"};
const struct client_kind run_client = {.name = "run", .is_intercepted = true};
const struct client_kind mcp_client = {.name = "mcp", .calls_tools = true};
const struct client_kind remote_client = {
	.name = "remote", .calls_tools = true, .is_intercepted = true};

struct client *client_add(const struct line *line)
{
	static const char *const names[CLIENTS_MAX] = {"alice", "bob", "carol"};
	int index = world.client_count++;

	world.clients[index] = (struct client){
		.kind = line->kind,
		.line = line,
		.name = names[index],
		.index = index,
		.account = line->option[SAME_ACCOUNT] ? 0 : index,
	};
	return &world.clients[index];
}

void client_disconnect(struct client *client)
{
	socket_close(client->connection);
	client->connection = NULL;
}

struct str key_numbered(int number)
{
	uint64_t state = (uint64_t)number;
	char key[] = "xxxxxxxx-xxxx-4xxx-axxx-xxxxxxxxxxxx";

	for (char *digit = strchr(key, 'x'); digit; digit = strchr(digit, 'x'))
		*digit = "0123456789abcdef"[random_below(&state, 16)];
	return text_of("%s", key);
}

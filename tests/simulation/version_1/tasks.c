/* The task and the options that a version 1 run or wrapper attaches with. */
#include "version_1.h"

#include "config/named.h"
#include "proxy/protocol.h"

#include <stdio.h>
#include <unistd.h>

struct str run_task_id(const struct client *client)
{
	return text_of("acme/billing/monthly-invoices/task-%d",
		       client->index + (world.is_in_earlier_task &&
					client->line->option[AFTER_OTHER_TASK]));
}

const char *run_task_headers(const struct client *client)
{
	if (!client->line->option[WORKER] || client->line->option[FLEET])
		return "";
	return text_of("Counterfoil-Task: %s\r\nCounterfoil-Attempt: %d\r\n",
		       run_task_id(client).at, client->run)
		.at;
}

void run_describe_task(const struct client *client, struct attach_hello *hello)
{
	if (!client->has_task)
		return;
	if (client->line->option[AFTER_OTHER_ACCOUNT])
		gateway_create_key(world.is_in_earlier_task ? "sales" : "support", hello->key);
	if (client->line->option[WORKER]) {
		if (client->kind->calls_tools)
			require(!named_list_add(hello->only_patterns, STR("tool:create_*")));
		return;
	}
	snprintf(hello->task.id, sizeof(hello->task.id), "%s", run_task_id(client).at);
	snprintf(hello->task.run, sizeof(hello->task.run), "%s", run_id(client).at);
	hello->task.is_exact = client->line->option[EXACT];
	hello->task.key.bytes[0] = client->line->option[FRESH_RUNNERS] != 0;
}

static void write_patterns(const struct client *client, int fd)
{
	static const enum pattern_kind kinds[] = {[IDEMPOTENT] = PATTERN_IDEMPOTENT,
						  [GUARDED] = PATTERN_GUARD,
						  [ONCE] = PATTERN_ONCE};
	struct request_patterns patterns = {0};
	bool has_idempotent = client->run > 1 || !client->line->option[ADDS_IDEMPOTENT];

	for (const struct endpoint *route = routes; route < routes + route_count; route++) {
		if (route->has_pattern && (route->kind != IDEMPOTENT || has_idempotent))
			require(!request_patterns_add(&patterns, kinds[route->kind],
						      text_of("POST /%s", route->name)));
	}
	require(pwrite(fd, &patterns, sizeof(patterns), offsetof(struct run_shared, patterns)) > 0);
	require(pwrite(fd, &patterns, sizeof(((struct run_shared *)0)->patterns_2),
		       offsetof(struct run_shared, patterns_2)) > 0);
}

void version_1_describe_run(const struct client *client, struct attach_hello *hello)
{
	run_describe_task(client, hello);
	if (world.is_job && !client->control)
		write_patterns(client, client->run_file);
	if (world.names_writes)
		named_describe(hello);
}

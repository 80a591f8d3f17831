/* The process of `counterfoil run`: it attaches, and hands over its command's connections. */
#include "contract/contract.h"

#include "config/named.h"
#include "proxy/protocol.h"

#include <fcntl.h>
#include <stdio.h>
#include <sys/mman.h>
#include <unistd.h>

struct str run_id(const struct client *client)
{
	return text_of("run_%013d%013d", client->index, client->run);
}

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

/* The struct run_shared, from which a restarted gateway resumes the run. */
static int create_shared_file(const struct client *client)
{
	int created = memfd_create("run", MFD_ALLOW_SEALING);
	int fd = fcntl(created, F_DUPFD, OWN_FD_MIN);
	struct str id = run_id(client);

	close(created);
	require(ftruncate(fd, sizeof(struct run_shared)) == 0);
	require(fcntl(fd, F_ADD_SEALS, F_SEAL_SHRINK) == 0);
	require(pwrite(fd, id.at, id.len, offsetof(struct run_shared, id)) > 0);
	if (world.is_job)
		write_patterns(client, fd);
	return fd;
}

void run_attach(struct client *client)
{
	struct attach_hello hello = {.purpose = ATTACH_RUN};
	int files[2];

	if (client->control && !client->control->has_eof)
		return;
	if (!client->run_file)
		client->run_file = create_shared_file(client);
	files[RUN_FD_SHARED] = dup(client->run_file);
	files[RUN_FD_ROOTS] = dup(client->run_file); /* unread without TLS */
	(script_is_contract(world.script) ? entrance_describe : run_describe_task)(client, &hello);
	if (world.names_writes)
		named_describe(&hello);
	client->control = gateway_attach(&hello, files, COUNT_OF(files));
}

void run_hand_over(struct client *client, const char *host, struct socket *socket)
{
	struct run_handover handover = {.target.host.port = 80, .is_tunnel = true};
	int fd = socket_give_to_gateway(socket);

	snprintf(handover.target.host.name, sizeof(handover.target.host.name), "%s", host);
	run_attach(client);
	socket_take(client->control, SIZE_MAX); /* the replies to earlier handovers */
	require(attach_message_send(client->control->fd, &handover, sizeof(handover), &fd, 1));
}

void run_end(struct client *client)
{
	if (!client->run_file)
		return;
	report_check(client);
	socket_close(client->control);
	close(client->run_file);
	client->control = NULL;
	client->run_file = 0;
}

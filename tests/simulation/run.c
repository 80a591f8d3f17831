/* The process of `counterfoil run`: it attaches, and hands over its command's connections. */
#include "business/business.h"
#include "contract/contract.h"
#include "server/server.h"

#include "proxy/protocol.h"

#include <fcntl.h>
#include <stdio.h>
#include <sys/mman.h>
#include <unistd.h>

struct str run_id(const struct client *client)
{
	return text_of("run_%013d%013d", client->index, client->run);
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
	if (script_is_business(world.script))
		business_describe(client, &hello);
	else if (!script_is_server(world.script))
		entrance_describe(client, &hello);
	client->control = gateway_attach(&hello, files, COUNT_OF(files));
}

void run_hand_over(struct client *client, const char *host, struct socket *socket)
{
	struct run_handover handover = {.target.host.port = 80, .is_tunnel = true};
	int fd = socket_give_to_gateway(socket);

	snprintf(handover.target.host.name, sizeof(handover.target.host.name), "%s", host);
	if (script_is_server(world.script))
		snprintf(handover.target.profile, sizeof(handover.target.profile), "%s",
			 server_profile());
	run_attach(client);
	socket_take(client->control, SIZE_MAX); /* the replies to earlier handovers */
	require(attach_message_send(client->control->fd, &handover, sizeof(handover), &fd, 1));
}

void run_end(struct client *client)
{
	if (!client->run_file)
		return;
	socket_close(client->control);
	close(client->run_file);
	client->control = NULL;
	client->run_file = 0;
}

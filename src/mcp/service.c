/* Sets up the hub of the MCP sessions, and starts one for each wrapper (see service.h). */
#include "mcp/service.h"

#include "mcp/session/intercepted.h"

#include <stdlib.h>

static bool start_session(void *owner, const struct attach_guest *guest)
{
	struct mcp_session *session = calloc(1, sizeof(*session));

	if (!session)
		return false;
	if (guest->hello.purpose == ATTACH_TOOLS)
		session->kind = MCP_SERVER_OWN;
	session->hub = owner;
	session->hello = guest->hello;
	session->hello.enclosing_run[RUN_ID_SIZE - 1] = '\0';
	session->hello.own_run[RUN_ID_SIZE - 1] = '\0';
	session->project = guest->project;
	memcpy(session->pipes, guest->pipes, sizeof(session->pipes));
	session->control_fd = guest->fd;
	session->mem = guest->mem;
	session->caller = guest->caller;
	mcp_session_start(session);
	return true;
}

static void sweep(struct loop_sweeper *sweeper, int64_t now_ms)
{
	struct mcp_hub *hub = &list_entry(sweeper, struct mcp_service, sweeper)->hub;

	atomic_store(&hub->has_given_up, hub->worker->gate->has_given_up);
}

void mcp_service_init(struct mcp_service *service, struct attach_listener *listener)
{
	struct gate *gate = listener->gate;

	*service = (struct mcp_service){
		.hub = {.worker = listener->hub.worker, .attach = &listener->hub},
		.sweeper.sweep = sweep,
	};
	list_init(&service->hub.sessions);
	for (size_t i = 0; i < MCP_RUN_BUCKETS; i++)
		list_init(&service->hub.by_run[i]);
	list_init(&service->hub.writes);
	mcp_dispatch_init(&service->dispatch, &service->hub, gate);
	gate->mcp = &service->hub;
	gate->serve_mcp = mcp_http_serve;
	gate->intercept_mcp = mcp_intercept;
	listener->start_session = start_session;
	listener->session_owner = &service->hub;
}

void mcp_service_start(struct mcp_service *service, const struct attach_listener *listener)
{
	atomic_store(&service->hub.version, listener->version);
	atomic_store(&service->hub.console, listener->admin->near_url);
	mcp_dispatch_start(&service->dispatch);
	loop_add_sweeper(&listener->gate->control.loop, &service->sweeper);
}

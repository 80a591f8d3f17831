/* Chooses the transport of an upstream. */
#include "gate/upstream/transport.h"

#include "config/mcp.h"

struct gate *generation_gate(const struct generation *generation)
{
	return list_entry(generation->home->loop, struct station, loop)->gate;
}

const struct transport *transport_of(const struct generation *generation, size_t upstream)
{
	if (upstream < generation->settings->upstream_count)
		return generation->transports[upstream];
	return atomic_load(&generation_gate(generation)->tool_transport);
}

bool transport_reaches(struct gate *gate, const struct settings *settings, size_t upstream)
{
	const struct transport *transport = atomic_load(&gate->tool_transport);
	const struct settings_mcp_server *server;

	if (upstream < settings->upstream_count)
		return true;
	server = &settings->mcp.servers[upstream - settings->upstream_count];
	return transport && (server->is_remote || server->command.count ||
			     transport->is_attached(gate, server->name));
}

/* Starts and stops the parts of the proxy listener (see central.h). */
#include "proxy/central/central.h"

#include "base/err.h"
#include "proxy/central/sessions.h"

static void sweep(struct loop_sweeper *sweeper, int64_t now_ms)
{
	struct central *central = list_entry(sweeper, struct central, sweeper);

	central_tunnels_sweep(&central->tunnels);
	central_listener_sweep(&central->listener, now_ms);
	(void)authority_refresh(&central->authority); /* each connection checks again */
}

static bool drain(struct central *central)
{
	central_listener_drain(&central->listener);
	return central_tunnels_drain(&central->tunnels) && server_is_idle(&central->server);
}

int central_start(struct central *central, struct gate *gate, const char *admin_address, char *why,
		  size_t why_size)
{
	const struct settings_address *address = &gate_settings(gate)->proxy.listen;
	const char *reason;
	struct host admin;

	if (!address->text.len || gate->overrides.is_background || gate->tap)
		return 0;
	require(host_read(str_from(admin_address), &admin));
	central->gate = gate;
	central->admin_port = admin.port;
	central_tunnels_init(&central->tunnels, gate);
	central_endpoint_open(central);
	reason = central_listener_open(&central->listener, address->text, central->address);
	if (!reason && !authority_open(&central->authority, gate))
		reason = "the store did not take its CA";
	if (!reason && !central_sessions_start(central))
		reason = "out of memory";
	if (reason) {
		snprintf(why, why_size, "cannot open proxy.listen on %s: %s", address->text.at,
			 reason);
		return FAIL_IO;
	}
	if (!address->is_loopback)
		log_note(gate->log, LOG_WARNING, "proxy-unencrypted", "what",
			 "proxy.listen is plain HTTP, so API keys cross the network unencrypted; "
			 "keep it on a private network, or behind a balancer that adds TLS");
	gate->proxy = central;
	gate->drain_proxy = drain;
	central->sweeper.sweep = sweep;
	loop_add_sweeper(&gate->control.loop, &central->sweeper);
	return 0;
}

void central_stop(struct central *central)
{
	if (!central->gate)
		return;
	central_listener_close(&central->listener);
	central_tunnels_close(&central->tunnels);
	server_close(&central->server);
	authority_close(&central->authority);
}

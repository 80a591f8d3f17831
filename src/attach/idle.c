/* Stops a background gateway that nobody has used for mcp.idle, or that a command replaces. */
#include "attach/listener.h"
#include "auth/session.h"
#include "gate/peers/peers.h"

#include <signal.h>

static bool is_in_use(struct attach_listener *listener)
{
	struct admin *admin = listener->admin;
	struct store_stats stats;

	store_stats_read(admin->gate->store, &stats);
	return atomic_load(&listener->hub.session_count) || stats.open[STATE_RUNNING] ||
	       stats.open[STATE_AWAITING_APPROVAL] || sessions_count(admin->sessions) ||
	       (admin->gate->peers && peers_has_sessions(admin->gate)) ||
	       !server_is_idle(&admin->server);
}

bool attach_idle_stop(struct attach_listener *listener)
{
	if (!listener->gate->overrides.is_background || is_in_use(listener))
		return false;
	listener->is_stopping = true;
	raise(SIGTERM);
	return true;
}

static int64_t longest_idle_ms(const struct gate *gate)
{
	const struct settings *settings = NULL;
	int64_t ms = 0;

	while ((settings = gate_next_settings(gate, settings))) {
		if (settings->mcp.idle_ms > ms)
			ms = settings->mcp.idle_ms;
	}
	return ms;
}

void attach_idle_check(struct attach_listener *listener, int64_t now_ms)
{
	struct gate *gate = listener->admin->gate;

	if (!gate->overrides.is_background || listener->is_stopping ||
	    atomic_load(&gate->is_draining))
		return;
	if (is_in_use(listener))
		listener->active_ms = now_ms;
	else if (now_ms - listener->active_ms >= longest_idle_ms(gate))
		attach_idle_stop(listener);
}

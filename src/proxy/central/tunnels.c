/* The control thread owns each tunnel's memory, and its own thread the sockets (see tunnels.h). */
#include "proxy/central/tunnels.h"

#include "gate/caller/caller_jwt.h"
#include "proxy/central/admission.h"
#include "proxy/process/listener.h"
#include "proxy/process/relay.h"
#include "proxy/process/tunnel.h"

#include <sodium.h>
#include <stdlib.h>
#include <sys/param.h>
#include <unistd.h>

enum { CLOSE_TRIES = 100, CLOSE_PAUSE_US = 10000, CLAIMS_CHECK_MS = 2000 };
enum { SILENCE_MIN_MS = 30000 }; /* a short limits.drain_timeout makes no stream's pauses shorter */
enum { PIECE = 16 * 1024 };	 /* each of thousands keeps two buffers of this size */

struct central_tunnel {
	struct list link;
	struct central_tunnels *all;
	int client, server; /* -1 unless open */
	bool is_cut;
	int idle_ms;
	struct relay_activity activity;
	int64_t claims_due_ms;
	struct central_slot *slot;
	struct proxy_request request;
	char head[];
};

/* False: the tunnel has been cut. */
static bool set_server(struct central_tunnel *it, int fd)
{
	bool is_cut;

	pthread_mutex_lock(&it->all->lock);
	it->server = fd;
	is_cut = it->is_cut;
	pthread_mutex_unlock(&it->all->lock);
	return !is_cut;
}

static void relay(struct central_tunnel *it, const struct tunnel *tunnel)
{
	const struct relay_notice notice = {
		.piece = PIECE, .idle_ms = it->idle_ms, .activity = &it->activity};
	curl_socket_t server = -1;

	curl_easy_getinfo(tunnel->server, CURLINFO_ACTIVESOCKET, &server);
	if (set_server(it, server) &&
	    (!it->request.is_connect || central_send_established(it->client)))
		relay_run(it->client, tunnel->server, &it->request,
			  tunnel->is_to_proxy ? tunnel->proxy_lines.at : NULL, &notice);
	set_server(it, -1);
}

static void *serve(void *argument)
{
	struct central_tunnel *it = argument;
	struct central_tunnels *all = it->all;
	struct tunnel tunnel;
	const char *why = tunnel_open(&tunnel, &it->request, &all->egress, "");

	if (why) {
		struct central_refusal refusal;

		central_refuse(&refusal, 502, "The gateway cannot connect to %s: %s.",
			       it->request.host.name, why);
		central_send_refusal(it->client, &refusal);
	} else {
		relay(it, &tunnel);
	}
	tunnel_close(&tunnel);
	sodium_memzero(it->head, it->request.head_len);
	pthread_mutex_lock(&all->lock);
	close(it->client);
	it->client = -1;
	pthread_mutex_unlock(&all->lock);
	return NULL;
}

static bool take_head(struct central_tunnel *it, size_t len)
{
	struct http_refusal unused;

	if (recv(it->client, it->head, len, 0) != (ssize_t)len ||
	    proxy_request_read(str_of(it->head, len), &it->request, &unused) != 0)
		return false;
	it->request.addresses[0] = '\0'; /* a client must not choose where a name leads */
	it->request.own_tls = 0;
	return true;
}

void central_tunnels_serve(struct central_tunnels *tunnels, struct central_slot *slot,
			   size_t head_len, int fd)
{
	struct central_tunnel *it = malloc(sizeof(*it) + head_len);
	int64_t idle_ms = gate_settings(tunnels->gate)->limits.websocket_idle_ms;

	if (it)
		*it = (struct central_tunnel){.all = tunnels,
					      .client = fd,
					      .server = -1,
					      .idle_ms = (int)MIN(idle_ms, INT_MAX),
					      .slot = slot};
	if (!it || !take_head(it, head_len) || proxy_start_thread(serve, it) != 0) {
		free(it);
		central_slot_free(slot);
		close(fd);
		return;
	}
	list_append(&tunnels->list, &it->link);
}

static void review(struct central_tunnel *it, bool is_allowed)
{
	struct central_tunnels *all = it->all;
	bool has_ended;

	pthread_mutex_lock(&all->lock);
	has_ended = it->client < 0;
	it->is_cut |= !is_allowed;
	if (it->is_cut && !has_ended)
		shutdown(it->client, SHUT_RDWR);
	if (it->is_cut && it->server >= 0)
		shutdown(it->server, SHUT_RDWR);
	pthread_mutex_unlock(&all->lock);
	if (has_ended) {
		list_remove(&it->link);
		central_slot_free(it->slot);
		free(it);
	}
}

/* A reload may have made accounts.jwt.require stricter. */
static bool check_claims(struct central_tunnel *it, const struct gate *gate)
{
	if (!it->slot->expires_ms || gate->control.loop.now_ms < it->claims_due_ms)
		return true;
	it->claims_due_ms = gate->control.loop.now_ms + CLAIMS_CHECK_MS;
	return !caller_token_is_excluded(gate_settings(gate), str_from(it->slot->password));
}

void central_tunnels_sweep(struct central_tunnels *tunnels)
{
	struct gate *gate = tunnels->gate;
	int64_t now_ms = env_wall_ms(gate->env);

	list_for_each_entry (struct central_tunnel, it, &tunnels->list, link)
		review(it, central_slot_is_valid(it->slot, gate, now_ms) &&
				   check_claims(it, gate) &&
				   settings_tunnels(gate_settings(gate), &it->request.host));
}

/*
 * Under TLS, a pause in a response looks like its end. So only a silence that is longer than a
 * whole drain counts as an end.
 */
static bool is_idle(const struct central_tunnel *it)
{
	enum relay_state state = it->activity.state;
	int64_t silent_ms = env_monotonic_ms(&env_machine) - it->activity.since_ms;
	int64_t drain_ms = gate_settings(it->all->gate)->limits.drain_timeout_ms;

	return state == RELAY_SERVER_CLOSED ||
	       (state == RELAY_UNUSED && silent_ms >= DRAIN_FIRST_REQUEST_MS) ||
	       (state == RELAY_ANSWERED && silent_ms >= MAX(drain_ms, SILENCE_MIN_MS));
}

bool central_tunnels_drain(struct central_tunnels *tunnels)
{
	list_for_each_entry (struct central_tunnel, it, &tunnels->list, link)
		review(it, !is_idle(it));
	return list_is_empty(&tunnels->list);
}

void central_tunnels_init(struct central_tunnels *tunnels, struct gate *gate)
{
	tunnels->gate = gate;
	list_init(&tunnels->list);
	pthread_mutex_init(&tunnels->lock, NULL);
	pthread_mutex_init(&tunnels->slots.lock, NULL);
	(void)egress_read(&tunnels->egress);
}

/* One that is still connecting is left to the end of the process. */
void central_tunnels_close(struct central_tunnels *tunnels)
{
	for (int i = 0; !list_is_empty(&tunnels->list) && i < CLOSE_TRIES; i++) {
		// NOLINTNEXTLINE(clang-analyzer-unix.Malloc): review() unlinks what it frees
		list_for_each_entry (struct central_tunnel, it, &tunnels->list, link)
			review(it, false);
		usleep(CLOSE_PAUSE_US);
	}
}

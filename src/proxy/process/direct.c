/*
 * Chooses between the gateway and a direct connection (see direct.h).
 *
 * A connection goes direct only on proof that the gateway cannot serve its client. It never does if
 * the host has rules, or if it could carry the retry of a write whose result was lost.
 */
#include "proxy/process/direct.h"

#include "proxy/process/request.h"

#include <netdb.h>

enum { RECHECK_MS = 60000 };

void direct_init(struct direct *direct, struct link *link)
{
	direct->link = link;
	pthread_mutex_init(&direct->lock, NULL);
	pthread_cond_init(&direct->checked, NULL);
}

/* Returns `spare` once the table is full. */
static struct direct_server *find_server(struct direct *direct, const struct run_handover *handover,
					 struct direct_server *spare)
{
	struct hasher hasher;
	int64_t digest;
	size_t i = 0;

	hasher_init(&hasher);
	hasher_add_part(&hasher, str_from(handover->target.host.name));
	hasher_add_number(&hasher, handover->target.host.port);
	hasher_add_part(&hasher, str_from(handover->addresses));
	digest = hasher_end_number(&hasher);
	pthread_mutex_lock(&direct->lock);
	while (i < direct->count && direct->servers[i].digest != digest)
		i++;
	if (i == direct->count && i < DIRECT_SERVERS_MAX)
		direct->servers[direct->count++].digest = digest;
	pthread_mutex_unlock(&direct->lock);
	return i < DIRECT_SERVERS_MAX ? &direct->servers[i] : spare;
}

/* A server that was verified once is not checked again, so that it stays protected. */
static bool needs_check(const struct direct_server *server)
{
	if (server->connection == RUN_UNVERIFIED)
		return env_monotonic_ms(&env_machine) - server->checked_ms >= RECHECK_MS;
	return server->connection != RUN_CONNECTED && server->connection != RUN_WANTS_CERTIFICATE;
}

/* Connections that arrive during a check share its result. */
static enum run_connection_result check(struct direct *direct, struct direct_server *server,
					const struct run_handover *handover)
{
	enum run_connection_result result;

	pthread_mutex_lock(&direct->lock);
	if (!server->is_checking && needs_check(server)) {
		server->is_checking = true;
		pthread_mutex_unlock(&direct->lock);
		result = link_ask(direct->link, handover, RUN_ASK_HANDSHAKE).connection;
		pthread_mutex_lock(&direct->lock);
		server->connection = result;
		server->checked_ms = env_monotonic_ms(&env_machine);
		server->is_checking = false;
		pthread_cond_broadcast(&direct->checked);
	}
	while (server->is_checking)
		pthread_cond_wait(&direct->checked, &direct->lock);
	result = server->connection;
	pthread_mutex_unlock(&direct->lock);
	return result;
}

static enum addresses_match compare(struct direct_server *server,
				    const struct run_handover *handover)
{
	const struct addrinfo hints = {.ai_socktype = SOCK_STREAM};
	struct addrinfo *resolved = NULL;
	struct addresses addresses;
	enum addresses_match match;

	if (server->was_resolved)
		return ADDRESSES_RESOLVED;
	if (!addresses_read(str_from(handover->addresses), &addresses))
		addresses.count = 0;
	if (getaddrinfo(handover->target.host.name, NULL, &hints, &resolved) != 0)
		return addresses_compare(&addresses, NULL);
	match = addresses_compare(&addresses, resolved);
	freeaddrinfo(resolved);
	if (match == ADDRESSES_RESOLVED)
		server->was_resolved = true;
	return match;
}

/*
 * False: the gateway would send something to another server than the client chose. Its probes and
 * resends always use the name, and so does every request on a route of its own.
 */
static bool accept_addresses(struct direct_server *server, const struct run_answer *host,
			     struct run_handover *handover)
{
	enum addresses_match match;

	if (!host->needs_own_route && !host->has_background_requests && !host->has_proxy)
		return true;
	match = host->is_alias ? ADDRESSES_RESOLVED : compare(server, handover);
	if (match == ADDRESSES_FOREIGN ||
	    (match == ADDRESSES_UNRESOLVED && (host->has_proxy || host->needs_own_route)))
		return !host->needs_own_route && !host->has_background_requests;
	handover->uses_name =
		host->needs_own_route || (host->has_proxy && match == ADDRESSES_RESOLVED);
	return true;
}

static bool awaits_retry(const struct direct *direct, const struct run_handover *handover)
{
	char host[HOST_TEXT_SIZE];

	host_write(&handover->target.host, handover->is_https ? 443 : 80, host);
	return run_report_has_undelivered(&direct->link->shared->report, host);
}

bool direct_permit(struct direct *direct, const struct run_handover *handover)
{
	if (!link_ask(direct->link, handover, RUN_ASK_SETTINGS).has_rules &&
	    !awaits_retry(direct, handover))
		return true;
	run_report_add_direct(&direct->link->shared->report, REPORT_ADDRESS_REFUSED,
			      &handover->target.host, NULL);
	return false;
}

static enum report_kind decide_tls(struct direct *direct, struct direct_server *server,
				   const struct run_handover *handover, unsigned own_tls)
{
	enum run_connection_result result = check(direct, server, handover);

	if (result == RUN_UNVERIFIED && !awaits_retry(direct, handover))
		return REPORT_DIRECT_UNVERIFIED;
	if (!(own_tls & PROXY_OWN_CERTIFICATE))
		return REPORT_NONE;
	/* The writes of clients without a certificate are not this client's. */
	if (result == RUN_WANTS_CERTIFICATE &&
	    !(server->had_certificate && awaits_retry(direct, handover)))
		return REPORT_DIRECT_CLIENT_CERTIFICATE;
	server->had_certificate = true;
	return REPORT_NONE;
}

enum report_kind direct_decide(struct direct *direct, struct run_handover *handover,
			       unsigned own_tls)
{
	bool has_own_tls = own_tls && handover->is_https;
	struct direct_server spare = {0}, *server;
	struct run_answer host;

	if (!has_own_tls && !handover->addresses[0])
		return REPORT_NONE;
	server = find_server(direct, handover, &spare);
	host = link_ask(direct->link, handover, RUN_ASK_SETTINGS);
	if (handover->addresses[0] && !accept_addresses(server, &host, handover))
		return direct_permit(direct, handover) ? REPORT_DIRECT_ADDRESS
						       : REPORT_ADDRESS_REFUSED;
	return has_own_tls && !host.has_rules ? decide_tls(direct, server, handover, own_tls)
					      : REPORT_NONE;
}

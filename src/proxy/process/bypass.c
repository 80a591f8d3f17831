/*
 * Matches connections to named hosts (see bypass.h).
 *
 * A socket shows only an address and a port. Other names may share the address, and a host that is
 * named without a port also has SSH and databases. A false warning is worse than none, so the port
 * must be known to serve HTTP, and the process must not show that it meant another name.
 */
#include "proxy/process/bypass.h"

#include <netdb.h>
#include <stdlib.h>
#include <unistd.h>

enum { LOOKUPS_MAX = 16, FINISH_PAUSES = 1000, PAUSE_US = 1000 };

struct lookup {
	struct bypass *bypass;
	struct bypass_candidate candidate;
};

static bool was_intercepted(struct contacts *intercepted, const struct host *host)
{
	bool is_found = false;

	pthread_mutex_lock(&intercepted->lock);
	for (size_t i = 0; i < intercepted->count; i++)
		is_found |= host_equal(&intercepted->hosts[i], host);
	pthread_mutex_unlock(&intercepted->lock);
	return is_found;
}

/* Finds the next target from *index on that the connection may be for, apart from its address. */
static bool next_host(struct proxy_listener *listener, const struct bypass_candidate *candidate,
		      size_t *index, struct host *out)
{
	const struct run_shared *shared = listener->link->shared;

	while (*index < shared->target_count) {
		const struct run_target *target = &shared->targets[(*index)++];

		*out = target->host;
		out->port = candidate->port;
		if (out->name[0] == '*') /* a wildcard has no address */
			continue;
		if (target == candidate->target || target->host.port == out->port ||
		    (!target->host.port && (out->port == 80 || out->port == 443 ||
					    was_intercepted(&listener->intercepted, out))))
			return true;
	}
	return false;
}

static bool has_address(const char *name, const struct in6_addr *wanted)
{
	const struct addrinfo hints = {.ai_socktype = SOCK_STREAM};
	const struct addresses addresses = {.items = {*wanted}, .count = 1};
	struct addrinfo *list;
	bool is_found;

	if (getaddrinfo(name, NULL, &hints, &list) != 0)
		return false;
	is_found = addresses_compare(&addresses, list) == ADDRESSES_RESOLVED;
	freeaddrinfo(list);
	return is_found;
}

/* Named hosts may share an address, so the one in the process's URL is tried first. */
static void *look_up(void *argument)
{
	struct lookup *lookup = argument;
	const struct bypass_candidate *candidate = &lookup->candidate;
	struct proxy_listener *listener = lookup->bypass->listener;
	struct host host = candidate->target ? candidate->target->host : (struct host){0};
	bool is_found = candidate->target && has_address(host.name, &candidate->peer);
	size_t index = 0;

	while (!is_found && next_host(listener, candidate, &index, &host))
		is_found = has_address(host.name, &candidate->peer);
	host.port = candidate->port;
	if (is_found)
		run_report_add_direct(&listener->link->shared->report, REPORT_DIRECT_NO_PROXY,
				      &host, candidate->program);
	lookup->bypass->lookups--;
	free(lookup);
	return NULL;
}

static void start_lookup(struct bypass *bypass, struct bypass_candidate *candidate)
{
	struct lookup *lookup;
	struct host unused;
	size_t index = 0;

	if (candidate->is_checked || bypass->lookups >= LOOKUPS_MAX ||
	    !next_host(bypass->listener, candidate, &index, &unused))
		return;
	lookup = malloc(sizeof(*lookup));
	if (!lookup)
		return;
	*lookup = (struct lookup){bypass, *candidate};
	bypass->lookups++;
	candidate->is_checked = proxy_start_thread(look_up, lookup) == 0;
	if (!candidate->is_checked) {
		bypass->lookups--;
		free(lookup);
	}
}

/* Sets the target from the URLs in `text`. Returns whether any URL has the candidate's port. */
static bool read_urls(struct str text, const struct run_shared *shared,
		      struct bypass_candidate *candidate)
{
	bool has_port = false;
	struct host host;

	while (!candidate->target && program_next_url(&text, &host)) {
		if (host.port != candidate->port)
			continue;
		has_port = true;
		candidate->target = run_target_find(shared->targets, shared->target_count, &host);
	}
	return has_port;
}

static bool is_loopback(const struct in6_addr *address)
{
	return IN6_IS_ADDR_LOOPBACK(address) ||
	       (IN6_IS_ADDR_V4MAPPED(address) && address->s6_addr[12] == IN_LOOPBACKNET);
}

/* Also sets the candidate's target. */
static bool may_mean_other_name(const struct program *program, const struct run_shared *shared,
				struct bypass_candidate *candidate)
{
	bool has_url;

	if (read_urls(program->arguments, shared, candidate))
		return !candidate->target;
	has_url = read_urls(program->environment, shared, candidate);
	has_url |= read_urls(program->script, shared, candidate);
	if (candidate->target)
		return false;
	/* Any link has port 80 or 443. NO_PROXY exempts the other names of loopback. */
	return (has_url && candidate->port != 80 && candidate->port != 443) ||
	       (is_loopback(&candidate->peer) && program_route(program) == PROGRAM_PROXIED);
}

static bool is_known(const struct bypass *bypass, const struct bypass_candidate *candidate)
{
	for (size_t i = 0; i < BYPASS_CANDIDATES_MAX; i++) {
		const struct bypass_candidate *known = &bypass->candidates[i];

		if (known->port == candidate->port && known->target == candidate->target &&
		    IN6_ARE_ADDR_EQUAL(&known->peer, &candidate->peer) &&
		    strcmp(known->program, candidate->program) == 0)
			return true;
	}
	return false;
}

void bypass_check(struct bypass *bypass, const struct program *program,
		  const struct tcp_socket *socket)
{
	const struct run_shared *shared = bypass->listener->link->shared;
	struct bypass_candidate candidate = {.peer = socket->peer, .port = socket->port}, *slot;

	if (!socket->port || (socket->port == shared->port && is_loopback(&socket->peer)))
		return;
	if (may_mean_other_name(program, shared, &candidate))
		return;
	snprintf(candidate.program, sizeof(candidate.program), "%.*s", STR_ARG(program->name));
	if (is_known(bypass, &candidate))
		return;
	slot = &bypass->candidates[bypass->count++ % BYPASS_CANDIDATES_MAX];
	*slot = candidate;
	start_lookup(bypass, slot);
}

/* A later client may have shown that a port serves HTTP. */
void bypass_finish(struct bypass *bypass)
{
	for (size_t i = 0; i < bypass->count && i < BYPASS_CANDIDATES_MAX; i++)
		start_lookup(bypass, &bypass->candidates[i]);
	for (int i = 0; bypass->lookups && i < FINISH_PAUSES; i++)
		usleep(PAUSE_US);
}

/*
 * Polls the gateway for its hosts and CA (see refresh.h).
 *
 * Both lists only grow. So neither an outage nor a gateway that still has the old file can make a
 * protected host go direct. Open connections are left alone, because they may carry a write.
 */
#include "proxy/process/refresh.h"

#include "proxy/process/monitor.h"

#include <errno.h>
#include <unistd.h>

enum { POLL_S = 2, REJECTED_POLLS = 30 };

struct refresh {
	struct monitor *monitor;
	struct proxy_listener *listener;
	CURL *easy;
	bool is_announced[RUN_TARGETS_MAX]; /* by target */
	bool has_changed, has_warned;
	int64_t rejected_key; /* a digest */
	unsigned skips;	      /* polls to leave out with that key */
};

static bool fetch(struct refresh *it, struct buf *out_body);
static void apply(struct refresh *it, struct str body);

void *refresh_watch(void *argument)
{
	struct monitor *monitor = argument;
	struct refresh it = {monitor, monitor->bypass.listener, curl_easy_init()};

	for (size_t i = 0; i < RUN_TARGETS_MAX; i++)
		it.is_announced[i] = it.listener->remote->is_intercepted[i];
	for (bool is_live = true; is_live;) {
		[[gnu::cleanup(buf_fini)]] struct buf body = {.max = REMOTE_BODY_MAX};
		bool has_setup;

		sleep(POLL_S);
		has_setup = fetch(&it, &body);
		pthread_mutex_lock(&monitor->lock);
		is_live = monitor->environment && !it.listener->link->has_ended;
		if (is_live)
			apply(&it, has_setup ? buf_str(&body) : STR(""));
		pthread_mutex_unlock(&monitor->lock);
	}
	curl_easy_cleanup(it.easy);
	return NULL;
}

/* The gateway logs and rate-limits a rejected API key, so the same one is seldom tried again. */
static bool fetch(struct refresh *it, struct buf *out_body)
{
	char lines[REMOTE_LINES_SIZE];
	int64_t key = hash_to_int(str_from(remote_lines(it->listener->remote, lines)));
	int status;

	if (it->skips && key == it->rejected_key) {
		it->skips--;
		return false;
	}
	status = remote_poll(it->listener->remote, it->easy, out_body);
	it->rejected_key = key;
	it->skips = status == 407 || status == 429 ? REJECTED_POLLS : 0;
	return status == 200;
}

/* The ports of one name follow each other, and share a message. */
static void announce_hosts(struct refresh *it)
{
	const struct run_shared *shared = it->listener->link->shared;
	const char *previous = "";

	for (size_t i = shared->target_count; i-- > 0;) {
		const struct host *host = &shared->targets[i].host;

		if (it->is_announced[i] || !it->listener->remote->is_intercepted[i])
			continue;
		it->is_announced[i] = true;
		if (strcmp(previous, host->name) == 0)
			continue;
		previous = host->port == 443 ? host->name : "";
		it->listener->report(
			"warning: the gateway now protects new connections to %s. Those that are "
			"already open stay direct%s. Restart the run to protect them too",
			FORMAT_HOST(host, 443),
			environment_exempts(it->monitor->environment, host)
				? ", and so do all connections of programs other than Node.js and "
				  "Python, because the command's NO_PROXY covers this host"
				: "");
	}
}

/* Without a body, it only writes the hooks' file again if that was deleted. */
static void apply(struct refresh *it, struct str body)
{
	struct environment *environment = it->monitor->environment;
	struct run_shared *shared = it->listener->link->shared;
	struct remote *remote = it->listener->remote;
	size_t ca_len = remote->ca.len, target_count = shared->target_count;
	const char *wrong = body.len ? remote_read_setup(body, remote, shared) : NULL;

	it->has_changed |= remote->ca.len > ca_len || shared->target_count > target_count;
	if (it->has_changed && !hooks_update(&environment->hooks, shared, buf_str(&remote->ca)))
		wrong = strerror(errno);
	if (remote->ca.len > ca_len) {
		environment_add_ca(environment, str_from_index(buf_str(&remote->ca), ca_len));
		it->listener->report("the gateway has a new CA, which the run now trusts too");
	}
	announce_hosts(it);
	if (wrong && !it->has_warned)
		it->listener->report("warning: new hosts of the gateway at %s may go direct until "
				     "the run restarts: %s",
				     remote->url, wrong);
	it->has_warned |= wrong != NULL;
}

/*
 * Tells a run what its settings say about a host, and how a connection to it ends (see queries.h).
 *
 * A check connects exactly as a request would, with the upstream's URL, proxy and roots. It sends
 * no request, and shares no connection or TLS session with one.
 */
#include "proxy/gateway/queries.h"

#include "config/profiles.h"
#include "gate/gate.h"
#include "net/client_channel.h"

#include <stdlib.h>
#include <unistd.h>

struct check {
	struct list link;
	struct loop *loop;
	struct loop_task finish;
	struct settings_hold *hold; /* a reload would close the file of the roots */
	struct dialer *dialer;
	struct channel *channel;
	struct run_answer answer;
	int fd;
};

static void describe_upstream(const struct settings *settings, size_t index, struct run_answer *out)
{
	const struct settings_upstream *upstream = &settings->upstreams[index];
	struct profile unused;

	out->needs_own_route |= upstream_lends_credential(upstream);
	out->has_rules |= upstream_lends_credential(upstream);
	out->has_background_requests |= upstream->downstream_key.len > 0;
	for (size_t i = 0; i < settings->action_count; i++) {
		const struct action *action = &settings->actions[i];

		if (action->upstream != index || action->tool.len)
			continue;
		out->has_background_requests = true;
		out->has_rules |=
			!action->is_inherited || !profile_find(upstream->profile, &unused);
	}
}

/* A connection can carry any path, so every upstream on the same server counts. */
static struct run_answer describe(const struct run_queries *queries,
				  const struct settings *settings,
				  const struct destination *destination,
				  const struct settings_upstream *upstream)
{
	const char *proxy = egress_proxy(queries->egress, &destination->host, upstream->url.is_tls);
	struct run_answer answer = {.is_alias = !destination_is_url(destination, upstream),
				    .has_proxy = upstream->proxy.len > 0};

	answer.has_rules = answer.is_alias || (queries->has_key && queries->is_limited) ||
			   settings->undeclared == SETTINGS_UNDECLARED_DENY;
	answer.needs_own_route =
		answer.is_alias ||
		(answer.has_proxy &&
		 (proxy_is_run(proxy) || !str_equal(upstream->proxy, str_from(proxy))));
	for (size_t i = 0; i < settings->upstream_count; i++) {
		if (destination_is_url(destination, &settings->upstreams[i]))
			describe_upstream(settings, i, &answer);
	}
	return answer;
}

static void finish(struct loop_task *task)
{
	struct check *check = list_entry(task, struct check, finish);

	send(check->fd, &check->answer, sizeof(check->answer), MSG_NOSIGNAL | MSG_DONTWAIT);
	close(check->fd);
	loop_task_cancel(task);
	if (check->channel)
		channel_close(check->channel);
	dialer_free(check->dialer);
	settings_hold_drop(check->hold);
	list_remove(&check->link);
	free(check);
}

static void on_opened(void *owner, const struct channel_failure *failure)
{
	struct check *check = owner;

	if (channel_is_unverified(check->channel))
		check->answer.connection = RUN_UNVERIFIED;
	else if (dialer_lacks_certificate(check->dialer))
		check->answer.connection = RUN_WANTS_CERTIFICATE;
	else
		check->answer.connection = failure ? RUN_UNREACHABLE : RUN_CONNECTED;
	channel_close(check->channel);
	check->channel = NULL;
	loop_soon(check->loop, &check->finish); /* the dialer is still in use */
}

static bool start(struct check *check, const struct settings_upstream *upstream,
		  const struct run_handover *query)
{
	static const struct channel_events events = {.opened = on_opened};
	const struct host host = host_of_url(&upstream->url);
	char plain_url[HOST_TEXT_SIZE + 8];
	const struct dialer_settings wanted = {
		.url = query->purpose == RUN_ASK_PORT ? plain_url : upstream->url.text.at,
		.proxy = upstream->proxy.at,
		.ca_file = upstream->ca_file.at,
		.is_insecure = !upstream->verify,
		.connect_timeout_ms = upstream->connect_timeout_ms < RUN_CHECK_MS
					      ? upstream->connect_timeout_ms
					      : RUN_CHECK_MS,
	};

	snprintf(plain_url, sizeof(plain_url), "http://%s", FORMAT_HOST(&host, 0));
	if (dialer_new(check->loop, &wanted, &check->dialer) != 0)
		return false;
	check->channel = channel_open(
		check->dialer,
		check->answer.needs_own_route || query->uses_name ? NULL : query->addresses,
		&events, check);
	return check->channel != NULL;
}

void run_queries_answer(struct run_queries *queries, struct settings_hold *hold,
			const struct run_handover *query, int fd)
{
	const struct settings *settings = hold->settings;
	const struct destination destination = {query->target.host, query->is_https,
						str_from(query->target.profile)};
	const struct settings_upstream *upstream = destination_upstream(settings, &destination);
	struct check *check = upstream ? calloc(1, sizeof(*check)) : NULL;

	if (!check) {
		close(fd);
		return;
	}
	check->loop = queries->loop;
	check->fd = fd;
	check->hold = hold;
	atomic_fetch_add(&hold->holders, 1);
	check->answer = describe(queries, settings, &destination, upstream);
	loop_task_init(&check->finish, finish);
	list_append(&queries->open, &check->link);
	if (query->purpose == RUN_ASK_SETTINGS || !start(check, upstream, query))
		finish(&check->finish);
}

void run_queries_cancel(struct run_queries *queries)
{
	list_for_each_entry (struct check, check, &queries->open, link)
		finish(&check->finish);
}

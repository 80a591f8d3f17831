/* Compares a run's hosts and actions with its traffic (see run_coverage.h). */
#include "cli/serve/run_coverage.h"

#include "config/profiles.h"
#include "gate/report/coverage.h"

#include <stdlib.h>

enum { HOSTS_SHOWN = 20 };

/* A connection that went direct has a line of its own. */
static bool was_contacted(const struct proxy_listener *listener, size_t target)
{
	const struct run_shared *shared = listener->link->shared;
	struct host direct;

	for (size_t i = 0; i < REPORT_DIRECT_MAX; i++) {
		const struct report_item *item = &shared->report.direct[i].item;

		if (shared->report.direct[i].is_ready && item->kind < REPORT_UNMATCHED_HOST &&
		    host_read(str_from(item->place.host), &direct) &&
		    strcmp(direct.name, shared->targets[target].host.name) == 0)
			return true;
	}
	return listener->is_contacted[target];
}

/* A profile brings all its vendor's hosts, and a file's alias the default ports. */
static bool is_same_api(const struct host *one, const struct host *other)
{
	struct profile first, second;

	if (host_is_same(one, other))
		return true;
	if (strcmp(one->name, other->name) == 0)
		return !one->port || one->port == 80 || one->port == 443 || other->port == 80 ||
		       other->port == 443;
	return profile_for_host(str_from(one->name), &first) &&
	       profile_for_host(str_from(other->name), &second) &&
	       str_equal(first.name, second.name);
}

/* Only the first target of an API stands for it. */
static bool is_unmatched(const struct proxy_listener *listener, size_t target)
{
	const struct run_shared *shared = listener->link->shared;

	if (shared->coverage.has_nested_run || shared->targets[target].kind != TARGET_NAMED ||
	    was_contacted(listener, target))
		return false;
	for (size_t i = 0; i < shared->target_count; i++) {
		if (i != target &&
		    is_same_api(&shared->targets[target].host, &shared->targets[i].host) &&
		    (i < target || was_contacted(listener, i)))
			return false;
	}
	return true;
}

/* One line, because a file may well have actions that this command never needs. */
static bool report_actions(struct run_shared *shared)
{
	struct report_item item = {.kind = REPORT_UNMATCHED_ACTION, .count = 1};
	char *names = item.place.host;

	for (size_t i = 0, len = 0; i < COVERAGE_ACTIONS_MAX; i++, len = strlen(names)) {
		if (shared->coverage.unused_actions[i][0])
			snprintf(names + len, sizeof(item.place.host) - len, "%s%.*s",
				 len ? ", " : "action ", COVERAGE_NAME_SIZE,
				 shared->coverage.unused_actions[i]);
	}
	if (names[0])
		run_report_add_own(&shared->report, &item);
	return names[0];
}

bool run_coverage_report(struct proxy_listener *listener, struct buf *out_brief)
{
	const struct link *link = listener->link;
	/* A task or an interrupted run may skip steps. Then only a stray write is a sign. */
	bool is_telling =
		link->shared->coverage.has_unprotected_write ||
		(link->shared->report.has_succeeded && link->shared->task_age == TASK_AGE_UNKNOWN);
	bool has_any =
		is_telling && link->shared->counters.requests && report_actions(link->shared);
	/* Any other run has the hosts of a `serve` that it has found. */
	bool has_own_hosts = link->attach.hello.config[0] || getenv(ATTACH_DRILL_VARIABLE);

	for (size_t i = 0; has_own_hosts && i < link->shared->target_count; i++) {
		const struct host *host = &link->shared->targets[i].host;
		struct report_item item = {.kind = REPORT_UNMATCHED_HOST, .count = 1};

		if (!is_unmatched(listener, i) || (link->shared->counters.requests && !is_telling))
			continue;
		host_write(host, host->port == 80 ? 80 : 443, item.place.host);
		has_any |= link->shared->counters.requests > 0;
		if (has_any)
			run_report_add_own(&link->shared->report, &item);
		else
			buf_printf(out_brief, "%s matched nothing. ", item.place.host);
	}
	return has_any;
}

void run_coverage_write_routes(const struct run_coverage *coverage, struct buf *out)
{
	unsigned count = coverage->route_count;

	for (unsigned i = 0; i < count && i < COVERAGE_ROUTES_MAX; i++) {
		struct report_place route = coverage->routes[i];

		route.method[REPORT_METHOD_SIZE - 1] = route.path[REPORT_PATH_SIZE - 1] = '\0';
		buf_printf(out, i ? ", " : "Routes written: ");
		report_write_pattern(&route, out);
	}
	if (count > COVERAGE_ROUTES_MAX)
		buf_printf(out, " and more");
}

void run_coverage_write_hosts(struct contacts *contacts, struct buf *out)
{
	char text[HOST_TEXT_SIZE];

	pthread_mutex_lock(&contacts->lock);
	for (size_t i = 0; i < contacts->count && i < HOSTS_SHOWN; i++) {
		struct profile profile;

		buf_printf(out, "%s%s", i ? ", " : "Other hosts contacted, without protection: ",
			   host_write(&contacts->hosts[i], 0, text));
		if (profile_for_host(str_from(contacts->hosts[i].name), &profile))
			buf_printf(out, " (add --profile %.*s=%s)", STR_ARG(profile.name), text);
	}
	if (contacts->count > HOSTS_SHOWN)
		buf_printf(out, " and more");
	pthread_mutex_unlock(&contacts->lock);
}

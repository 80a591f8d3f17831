/* Compares a run's hosts and patterns with its traffic (see run_coverage.h). */
#include "cli/serve/run_coverage.h"

#include "config/profiles.h"

enum { PATTERN_MEMORY = 4 * 1024 * 1024, HOSTS_SHOWN = 20 };

static bool is_contact(const struct host *target, const struct host *contact)
{
	return strcmp(target->name, contact->name) == 0 &&
	       (!target->port || target->port == contact->port ||
		(!contact->port && (target->port == 80 || target->port == 443)));
}

/* A connection that went direct has a line of its own. */
static bool was_contacted(struct proxy_listener *listener, const struct host *target)
{
	const struct run_report *report = &listener->link->shared->report;
	struct contacts *contacts = &listener->intercepted;
	struct host direct;
	bool is_found;

	pthread_mutex_lock(&contacts->lock);
	is_found = contacts->has_more;
	for (size_t i = 0; i < contacts->count; i++)
		is_found |= is_contact(target, &contacts->hosts[i]);
	pthread_mutex_unlock(&contacts->lock);
	for (size_t i = 0; i < REPORT_DIRECT_MAX; i++) {
		const struct report_item *item = &report->direct[i].item;

		is_found |= report->direct[i].is_ready && item->kind < REPORT_UNMATCHED_HOST &&
			    host_read(str_from(item->place.host), &direct) &&
			    is_contact(target, &direct);
	}
	return is_found;
}

/* A profile brings all its vendor's hosts, and a file's alias both default ports. */
static bool is_same_api(const struct host *one, const struct host *other)
{
	struct profile first, second;

	if (strcmp(one->name, other->name) == 0)
		return one->port == other->port || one->port + other->port == 80 + 443;
	return profile_for_host(str_from(one->name), &first) &&
	       profile_for_host(str_from(other->name), &second) &&
	       str_equal(first.name, second.name);
}

static bool report_host(struct proxy_listener *listener, size_t index)
{
	struct run_shared *shared = listener->link->shared;
	const struct host *host = &shared->targets[index].host;
	struct report_item item = {.kind = REPORT_UNMATCHED_HOST, .count = 1};

	if (was_contacted(listener, host))
		return false;
	for (size_t i = 0; i < shared->target_count; i++) {
		if (is_same_api(host, &shared->targets[i].host) &&
		    (i < index || was_contacted(listener, &shared->targets[i].host)))
			return false;
	}
	host_write(host, host->port == 80 ? 80 : 443, item.place.host);
	run_report_add_own(&shared->report, &item);
	return true;
}

/* `text` is the pattern as it was given; or NULL. */
static bool report_pattern(struct run_shared *shared, const char *option, const char *pattern,
			   const char *text)
{
	struct report_item item = {.kind = REPORT_UNMATCHED_PATTERN, .count = 1};
	struct buf shown;

	if (coverage_has_matched(&shared->coverage, pattern))
		return false;
	buf_init(&shown, (size_t)2 * REQUEST_PATTERNS_SIZE);
	if (text)
		buf_printf(&shown, "%s '%s'", option, text);
	else
		buf_printf(&shown, "%s '%s%s%s'", option, pattern, strchr(pattern, ':') ? "" : " ",
			   pattern_glob(pattern));
	snprintf(item.place.host, sizeof(item.place.host), "%.*s",
		 STR_ARG(str_cut(buf_str(&shown), sizeof(item.place.host) - 1)));
	buf_fini(&shown);
	run_report_add_own(&shared->report, &item);
	return true;
}

/* In the run of a wrapped server, the wrapper checks the patterns for tools. */
static bool report_patterns(struct run_shared *shared, const char *only, bool is_wrapped)
{
	struct named_pattern named;
	bool has_any = false;
	struct arena mem;

	arena_init(&mem, PATTERN_MEMORY);
	for (; *only; only += strlen(only) + 1) {
		if (!named_pattern_read(str_from(only), &mem, &named) &&
		    !(is_wrapped && strcmp(named.pattern, PATTERN_TOOL) == 0))
			has_any |= report_pattern(shared, "--only", named.pattern, only);
	}
	arena_fini(&mem);
	for (const char *at = shared->patterns.lists[PATTERN_GUARD]; *at; at = pattern_next(at))
		has_any |= report_pattern(shared, "--guard", at, NULL);
	for (const char *at = shared->patterns.lists[PATTERN_ONCE]; *at; at = pattern_next(at))
		has_any |= report_pattern(shared, "--once", at, NULL);
	return has_any;
}

bool run_coverage_report(struct proxy_listener *listener, size_t given_count)
{
	const struct link *link = listener->link;
	const struct attach_hello *hello = &link->attach.hello;
	bool has_any = false;

	if (link->shared->coverage.gateways >= link->attach_count) /* none was an older release */
		has_any = report_patterns(link->shared, hello->only_patterns, hello->command != 0);
	if (hello->config[0] && !hello->is_remembered)
		given_count = link->shared->target_count;
	for (size_t i = 0; i < given_count; i++)
		has_any |= report_host(listener, i);
	return has_any;
}

void run_coverage_write_routes(const struct run_coverage *coverage, struct buf *out)
{
	unsigned count = coverage->route_count;

	for (unsigned i = 0; i < count && i < COVERAGE_ROUTES_MAX; i++) {
		struct report_place route = coverage->routes[i];

		route.method[REPORT_METHOD_SIZE - 1] = route.path[REPORT_PATH_SIZE - 1] = '\0';
		buf_printf(out, i ? ", " : "Routes written: ");
		report_write_pattern(&route, "", out);
	}
	if (count > COVERAGE_ROUTES_MAX)
		buf_printf(out, " and more");
}

void run_coverage_write_hosts(struct contacts *contacts, struct buf *out)
{
	char text[HOST_TEXT_SIZE];

	pthread_mutex_lock(&contacts->lock);
	for (size_t i = 0; i < contacts->count && i < HOSTS_SHOWN; i++)
		buf_printf(out, "%s%s", i ? ", " : "Other hosts contacted, without protection: ",
			   host_write(&contacts->hosts[i], 0, text));
	if (contacts->count > HOSTS_SHOWN)
		buf_printf(out, " and more");
	pthread_mutex_unlock(&contacts->lock);
}

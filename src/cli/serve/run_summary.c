/*
 * Prints the end of a run (see run_summary.h).
 *
 * Scripts read the summary line, so it stays first and keeps its form. The lines below it are
 * indented. They hold text from the command's requests, and so are escaped for the terminal.
 */
#include "cli/serve/run_summary.h"

#include "base/line_wrap.h"
#include "base/shell_word.h"
#include "cli/command.h"
#include "cli/local_gateway.h"
#include "cli/serve/mcp_config.h"
#include "cli/view/op_view.h"
#include "config/profiles.h"
#include "core/name_words.h"
#include "gate/report/coverage.h"
#include "gate/report/replay_text.h"
#include "vendor_facts.h"
#include "json/json.h"

#include <fcntl.h>
#include <stdlib.h>
#include <unistd.h>

enum { SUMMARY_MAX = 1024, LINE_MAX_BYTES = 2 * sizeof(struct shell_word) + 2048 };
enum { HOSTS_SHOWN = 40 };

#define INDENT "  "

static void print_counts(const struct link *link, struct str remote);
static void print_report(const struct link *link, const char *data);
static void print_coverage(struct proxy_listener *listener, bool has_unmatched);
static void print_hosts(struct proxy_listener *listener, bool has_file, struct str unmatched);

/* Shows what a run's file left unprotected, so that a mistake does not look like protection. */

enum { OTHER_HOSTS_SHOWN = 20 };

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

/*
 * Once the command has exited: adds the hosts and actions that matched nothing to the report, and
 * returns whether there are any. If the run had no requests, the summary line says enough, and the
 * hosts go to `out_brief` as sentences instead.
 */
static bool run_coverage_report(struct proxy_listener *listener, struct buf *out_brief)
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

/* These append a line of the summary, or nothing. */
static void run_coverage_write_routes(const struct run_coverage *coverage, struct buf *out)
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

static void run_coverage_write_hosts(struct contacts *contacts, struct buf *out)
{
	char text[HOST_TEXT_SIZE];

	pthread_mutex_lock(&contacts->lock);
	for (size_t i = 0; i < contacts->count && i < OTHER_HOSTS_SHOWN; i++) {
		struct profile profile;

		buf_printf(out, "%s%s", i ? ", " : "Other hosts contacted, without protection: ",
			   host_write(&contacts->hosts[i], 0, text));
		if (profile_for_host(str_from(contacts->hosts[i].name), &profile))
			buf_printf(out, " (add --profile %.*s=%s)", STR_ARG(profile.name), text);
	}
	if (contacts->count > OTHER_HOSTS_SHOWN)
		buf_printf(out, " and more");
	pthread_mutex_unlock(&contacts->lock);
}

static void review(struct link *link)
{
	if (link->attach.fd >= 0 && !attach_await(link->attach.fd, 0))
		(void)link_ask(link, &(struct run_handover){0}, RUN_ASK_REPORT);
}

static bool may_have_open_writes(struct link *link)
{
	const struct run_counters *counted = &link->shared->counters;
	struct operation_id unused;
	size_t position = 0;

	return link->shared->stored.writes || counted->failed || counted->declined ||
	       counted->answered < counted->writes ||
	       run_report_next_unknown(&link->shared->report, &position, &unused);
}

void run_summary_review(struct link *link)
{
	if (may_have_open_writes(link))
		review(link);
}

/* Only the store knows what became of a write after its response. */
static void review_at_end(struct link *link)
{
	if (link->shared->counters.writes || may_have_open_writes(link))
		review(link);
}

static void count_wrappers(struct run_wrappers *wrappers, struct run_counters *sum)
{
	for (size_t i = 0; i < wrappers->count; i++) {
		struct link *link = &wrappers->gateways[i].link;
		struct run_counters *own = &link->shared->counters;

		review_at_end(link);
		sum->made += own->made;
		sum->stopped += own->stopped;
		sum->refused += own->refused;
		sum->declined += own->declined;
		sum->failed += own->failed;
		sum->replayed += own->replayed;
		sum->answered += own->answered;
		sum->writes += own->writes;
		sum->unapproved += run_report_count(&link->shared->report, REPORT_UNAPPROVED);
	}
}

/* Also says whether the run, whose own report is `own`, ended on a refusal at any gateway. */
static void print_wrappers(struct run_wrappers *wrappers, const struct run_report *own)
{
	struct report_last last = own->last;

	for (size_t i = 0; i < wrappers->count; i++) {
		last = report_later(last, wrappers->gateways[i].link.shared->report.last);
		print_report(&wrappers->gateways[i].link, wrappers->gateways[i].data);
		link_end(&wrappers->gateways[i].link);
	}
	if (last.is_refusal && !own->has_succeeded)
		line_print(
			stderr, INDENT,
			STR("The command ended on a refusal. Return that error to the model, "
			    "declare the write with `by`, or accept duplicates under a new task."));
}

void run_summary_print(struct proxy_listener *listener, struct run_wrappers *wrappers,
		       const char *data)
{
	const struct link *link = listener->link;
	const struct attach_task *task = &link->attach.hello.task;
	[[gnu::cleanup(buf_fini)]] struct buf brief = {.max = SUMMARY_MAX};
	bool has_unmatched;

	has_unmatched = run_coverage_report(listener, &brief);
	review_at_end(listener->link);
	count_wrappers(wrappers, &link->shared->counters);
	print_counts(link, STR(""));
	if (strcmp(task->run, link->shared->id) == 0 && link->shared->task_age) /* not nested */
		fprintf(stderr, "  Task %s is %s.\n", task->id,
			link->shared->task_age == TASK_AGE_NEW ? "new to this store" : "resumed");
	print_report(link, data);
	print_wrappers(wrappers, &link->shared->report);
	if (link->shared->counters.requests)
		print_coverage(listener, has_unmatched);
	else
		print_hosts(listener, link->attach.hello.config[0] || link->shared->target_count,
			    buf_str(&brief));
}

/* `remote` is the line of a central gateway, if that counts everything. */
static void print_counts(const struct link *link, struct str remote)
{
	struct run_shared *shared = link->shared;
	struct run_figures figures = shared->stored;
	bool has_stopped =
		link->attach_count &&
		(link->attach.fd < 0 || attach_await(link->attach.fd, 0) || link->attach_count > 1);
	[[gnu::cleanup(buf_fini)]] struct buf line = {.max = SUMMARY_MAX};

	shared->counters.unapproved += run_report_count(&shared->report, REPORT_UNAPPROVED);
	run_figures_complete(&figures, &shared->counters);
	run_figures_write(&figures,
			  has_stopped ? "unfinished after the gateway stopped" : "still in flight",
			  &line);
	command_message(
		"%s: %.*s%s", shared->id, STR_ARG(remote.len ? remote : buf_str(&line)),
		shared->counters.requests || figures.writes ? "" : "; no request was intercepted");
}

/* Prints and clears it. */
static void print_line(const char *prefix, struct buf *line)
{
	line_print(stderr, prefix, buf_str(line));
	buf_clear(line);
}

/* In a terminal, they replace their line. False: there are none, or this is a pipe. */
static bool print_rows(struct str rows)
{
	size_t columns = line_columns(stderr);
	[[gnu::cleanup(buf_fini)]] struct buf cut = {.max = LINE_MAX_BYTES};
	struct str row;

	if (columns <= strlen(INDENT) || !rows.len)
		return false;
	for (; str_split(&rows, '\n', &row) && row.len; buf_clear(&cut)) {
		line_cut(&cut, row, columns - strlen(INDENT));
		fprintf(stderr, INDENT "%.*s\n", STR_ARG(buf_str(&cut)));
	}
	return true;
}

static void print_item(const char *prefix, const struct report_item *item, const struct link *link,
		       const char *data)
{
	const struct report_place *place = &item->place;
	[[gnu::cleanup(buf_fini)]] struct buf line = {.max = LINE_MAX_BYTES};

	buf_printf(&line, "%s%s%s%s: ", place->method, place->method[0] ? " " : "",
		   place->host[0] ? place->host : "Other writes", place->path);
	report_write_event(item, &line);
	buf_append_str(&line, STR(". "));
	report_write_next(item, str_from(link->shared->id), data, &line);
	if (link->attach.hello.task.id[0] && !report_note(item).len &&
	    (item->kind == REPORT_UNKNOWN || item->kind == REPORT_IN_FLIGHT))
		buf_printf(&line, ". To supply its result, use op resolve --response");
	if (item->kind == REPORT_UNKNOWN && item->lacks_probe && place->path[0] == '/')
		buf_printf(&line, ". To automate that check, add a probe with init --search");
	print_line(prefix, &line);
}

/* Scripts must take it neither for the summary line nor for a line below that. */
void run_summary_print_early(const struct report_item *item, const struct link *link,
			     const char *data)
{
	char prefix[SUMMARY_MAX];

	snprintf(prefix, sizeof(prefix), "counterfoil: during %s: ", link->shared->id);
	print_item(prefix, item, link, data);
}

/* Returns whether some became rows, which name no command. */
static bool print_items(const struct report_lines *shown, const struct report_item *items,
			size_t count, const struct link *link, const char *data)
{
	bool has_rows = false;
	[[gnu::cleanup(buf_fini)]] struct buf rows = {.max = LINE_MAX_BYTES};

	for (size_t i = 0; i < count; i++) {
		buf_clear(&rows);
		if (run_report_is_redundant(&link->shared->report, shown, &items[i]))
			continue;
		report_write_rows(shown, &items[i], &rows);
		if (print_rows(buf_str(&rows)))
			has_rows = true;
		else
			print_item(INDENT, &items[i], link, data);
	}
	return has_rows;
}

/* Would a command that is pasted into this terminal find the directory by itself? */
static bool is_beside_file(const char *data)
{
	const char *file = found_file();
	char own[PATH_MAX];

	return data && file && line_columns(stderr) && !local_named_directory() &&
	       access(LOCAL_DIRECTORY, F_OK) != 0 && found_file_data(file, own) &&
	       mcp_is_same_file(own, data);
}

static void print_report(const struct link *link, const char *data)
{
	struct report_lines shown;
	[[gnu::cleanup(buf_fini)]] struct buf line = {.max = LINE_MAX_BYTES};
	bool has_rows;

	data = is_beside_file(data) ? NULL : data;
	run_report_read(&link->shared->report, true, &shown);
	has_rows = print_items(&shown, shown.replays, shown.replay_count, link, data);
	has_rows |= print_items(&shown, shown.lines, shown.count, link, data);
	shown.omitted += link->shared->unlisted.finishing + link->shared->unlisted.unmade;
	if (shown.omitted)
		buf_printf(&line, "and %llu more. ", (unsigned long long)shown.omitted);
	if (line.len || has_rows) {
		buf_printf(&line, "See `counterfoil op list --run %s", link->shared->id);
		report_end_command(data, &line);
		print_line(INDENT, &line);
	}
}

static void print_coverage(struct proxy_listener *listener, bool has_unmatched)
{
	[[gnu::cleanup(buf_fini)]] struct buf line = {.max = LINE_MAX_BYTES};

	if (has_unmatched)
		run_coverage_write_routes(&listener->link->shared->coverage, &line);
	if (line.len)
		print_line(INDENT, &line);
}

static void append_flag(const struct host *host, struct buf *out)
{
	char text[HOST_TEXT_SIZE], word[RUN_PROFILE_SIZE + HOST_TEXT_SIZE];
	struct profile profile;

	host_write(host, 0, text);
	if (!profile_for_host(str_from(host->name), &profile)) {
		buf_printf(out, "--host %s", SHELL_WORD(text));
	} else if (str_equal(profile_host(&profile), str_from(text))) {
		buf_printf(out, "--profile %.*s", STR_ARG(profile.name));
	} else {
		snprintf(word, sizeof(word), "%.*s=%s", STR_ARG(profile.name), text);
		buf_printf(out, "--profile %s", SHELL_WORD(word));
	}
}

static void print_hosts(struct proxy_listener *listener, bool has_file, struct str unmatched)
{
	const struct run_shared *shared = listener->link->shared;
	struct contacts *contacts = &listener->contacts;
	const struct host *hosts[CONTACTS_MAX];
	size_t total = 0, count, width = 0;
	[[gnu::cleanup(buf_fini)]] struct buf line = {.max = LINE_MAX_BYTES};

	pthread_mutex_lock(&contacts->lock);
	for (size_t i = 0; i < contacts->count; i++) {
		if (!name_is_among(str_from(contacts->hosts[i].name), VENDOR_MODEL_HOSTS))
			hosts[total++] = &contacts->hosts[i];
	}
	count = total < HOSTS_SHOWN ? total : HOSTS_SHOWN;
	if (count)
		buf_printf(&line,
			   "%.*sThe command contacted these hosts. To protect the writes to one, "
			   "%s:",
			   STR_ARG(unmatched),
			   has_file ? "name it in an upstream's `url` or `hosts`"
				    : "add its option to `counterfoil init`");
	else if (contacts->count && !shared->counters.writes)
		buf_printf(&line, "%.*sThe command contacted only the hosts of model APIs.",
			   STR_ARG(unmatched));
	else if (!shared->target_count && !shared->counters.writes)
		line_print(stderr, INDENT,
			   STR("The command contacted no host, or it ignores HTTPS_PROXY and "
			       "cannot be protected."));
	for (size_t i = 0; i < count; i++) {
		size_t len = strlen(FORMAT_HOST(hosts[i], 0));

		width = len > width ? len : width;
	}
	if (line.len)
		print_line(INDENT, &line);
	for (size_t i = 0; i < count; i++) {
		buf_printf(&line, "  %-*s", has_file ? 0 : (int)width + 2,
			   FORMAT_HOST(hosts[i], 0));
		if (!has_file)
			append_flag(hosts[i], &line);
		print_line(INDENT, &line);
	}
	if (count < total)
		fprintf(stderr, "    and %s%zu more\n", contacts->has_more ? "over " : "",
			total - count);
	pthread_mutex_unlock(&contacts->lock);
}

static unsigned long long count_in(const struct json_value *object, const char *name)
{
	int64_t count = op_member_number(object, name);

	return count > 0 ? (unsigned long long)count : 0;
}

static bool print_remote_lines(const struct json_value *group)
{
	bool has_rows = false;
	const struct json_value *items = json_member(group, STR("items"));
	[[gnu::cleanup(buf_fini)]] struct buf line = {.max = LINE_MAX_BYTES};

	for (size_t i = 0; i < op_count(items) && i < REPORT_LINES_MAX; i++) {
		const struct json_value *item = items->array.items[i];
		struct str method = json_member_str(item, "method"),
			   host = json_member_str(item, "host");

		if (json_member(item, STR("redundant")))
			continue;
		if (print_rows(json_member_str(item, "rows"))) {
			has_rows = true;
			continue;
		}
		buf_printf(&line, "%.*s%s%.*s%.*s: %.*s. %.*s", STR_ARG(method),
			   method.len ? " " : "", STR_ARG(host.len ? host : STR("Other writes")),
			   STR_ARG(json_member_str(item, "path")),
			   STR_ARG(json_member_str(item, "text")),
			   STR_ARG(json_member_str(item, "next")));
		print_line(INDENT, &line);
	}
	if (count_in(group, "omitted"))
		fprintf(stderr, INDENT "and %llu more.\n", count_in(group, "omitted"));
	return has_rows;
}

static void print_remote_report(struct link *link, struct run_wrappers *wrappers,
				const struct json_value *report)
{
	struct run_counters *counters = &link->shared->counters;
	bool has_rows;

	counters->requests = count_in(report, "requests");
	counters->writes = count_in(report, "writes");
	counters->answered = count_in(report, "answered");
	counters->replayed = count_in(report, "replayed");
	counters->made = count_in(report, "made");
	counters->failed = count_in(report, "failed");
	counters->unapproved = count_in(report, "unapproved");
	counters->stopped = count_in(report, "stopped");
	link->shared->report.last.at_ms = op_member_number(report, "last_result_ms");
	link->shared->report.last.is_refusal = count_in(report, "last_refused") > 0;
	count_wrappers(wrappers, counters);
	print_counts(link, counters->writes == count_in(report, "writes")
				   ? json_member_str(report, "summary")
				   : STR(""));
	has_rows = print_remote_lines(json_member(report, STR("replays")));
	if (print_remote_lines(json_member(report, STR("attention"))) || has_rows)
		fprintf(stderr, INDENT "On the gateway, see `counterfoil op list --run %s`\n",
			link->shared->id);
	if (count_in(report, "partial"))
		line_print(stderr, INDENT,
			   STR("No one gateway has the whole run in memory, so these are its "
			       "stored writes. Refusals, warnings and the writes of jobs may be "
			       "missing."));
}

void run_summary_print_remote(struct proxy_listener *listener, struct run_wrappers *wrappers)
{
	const struct run_shared *shared = listener->link->shared;
	struct remote *remote = listener->remote;
	char target[SUMMARY_MAX], why[REMOTE_WHY_SIZE];
	struct json_value *report = NULL;
	[[gnu::cleanup(arena_fini)]] struct arena mem = {.ceiling = (size_t)8 * REMOTE_BODY_MAX};
	[[gnu::cleanup(buf_fini)]] struct buf body = {.max = REMOTE_BODY_MAX};

	snprintf(target, sizeof(target), "/.counterfoil/run?connections=%u&elapsed_ms=%lld",
		 remote->used_count, (long long)(env_wall_ms(&env_machine) - shared->started_ms));
	if (remote_call(remote, "POST", target, &body, why) &&
	    (report = json_parse(buf_str(&body), &mem)) && json_member(report, STR("writes")))
		print_remote_report(listener->link, wrappers, report);
	else
		command_message("%s: no report, and writes may have happened; on the gateway, see "
				"`counterfoil op list --run %s`. "
				"Cannot get it from %s: %s",
				shared->id, shared->id, remote->url, why);
	if (remote->failed_count)
		fprintf(stderr,
			INDENT "%u of the command's connections did not get through the gateway, "
			       "and sent nothing.\n",
			remote->failed_count);
	print_report(listener->link, NULL);
	print_wrappers(wrappers, &shared->report);
	if (report && !count_in(report, "writes"))
		print_hosts(listener, true, STR(""));
}

static void redirect_stderr(const char *data, const char *name)
{
	char path[2 * PATH_MAX];
	int fd;

	snprintf(path, sizeof(path), "%s/%s", data, name);
	fd = open(path, O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC, 0600);
	if (fd < 0)
		return;
	dup2(fd, STDERR_FILENO);
	close(fd);
}

void run_summary_save_gaps(struct proxy_listener *listener)
{
	const struct link *link = listener->link;
	struct report_lines shown;
	[[gnu::cleanup(buf_fini)]] struct buf line = {.max = LINE_MAX_BYTES};

	run_coverage_report(listener, &line);
	run_report_read(&link->shared->report, true, &shown);
	redirect_stderr(listener->data, RUN_GAPS_FILE);
	for (size_t i = 0; i < shown.count; i++) {
		enum report_kind kind = shown.lines[i].kind;

		if (report_is_direct(kind) || kind == REPORT_CA_REJECTED ||
		    kind == REPORT_UNVERIFIED)
			print_item("", &shown.lines[i], link, NULL);
	}
	redirect_stderr(listener->data, RUN_UNCOVERED_FILE);
	for (size_t i = 0; i < shown.count; i++) {
		if (shown.lines[i].kind == REPORT_REJECTED)
			print_item("", &shown.lines[i], link, NULL);
	}
	buf_clear(&line);
	run_coverage_write_hosts(&listener->contacts, &line);
	if (line.len)
		print_line("", &line);
}

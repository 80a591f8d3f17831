/*
 * A client that is told of a success has its effect, or its run's report names that write.
 *
 * The report is read when the run ends, from the memory and with the function that `counterfoil
 * run` uses. It excuses only the cases that the manual describes, because it lists right replays
 * too.
 */
#include "version_1.h"

#include "core/rules/tool_call.h"
#include "proxy/protocol.h"

#include <unistd.h>

static const char unreported[] = "2. A success without its effect is in the run's report";

struct false_success {
	struct false_success *next;
	const struct write *write;
	enum limit cause;
};

void report_expect(const struct client *client, enum limit cause)
{
	struct false_success *added = scratch(sizeof(*added));

	*added = (struct false_success){client->process->false_successes, client->write, cause};
	client->process->false_successes = added;
}

static bool names(const struct report_item *line, const struct false_success *success)
{
	const struct endpoint *route = success->write->route;
	bool warns = line->kind == REPORT_TASK_OTHER_CREDENTIAL ||
		     line->kind == REPORT_TASK_MISDIRECTED || line->kind == REPORT_WITHHELD;

	return (success->cause == LIMIT_REPORTED_REPLAY ? line->kind == REPORT_TASK_REPLAYED
							: warns) &&
	       strcmp(line->place.method, route->method ? route->method : TOOL_CALL_METHOD) == 0 &&
	       strcmp(line->place.path + (route->method != NULL), route_target(route)) == 0;
}

/* A line stands for as many writes as it counts. */
static bool take_line(struct report_item *lines, size_t count, const struct false_success *success)
{
	for (struct report_item *line = lines; line < lines + count; line++) {
		if (line->count && names(line, success)) {
			trace("report", "has %s for %s", report_kind_name(line->kind),
			      line->place.path);
			line->count--;
			return true;
		}
	}
	return false;
}

void report_check(struct client *process)
{
	static struct run_report report;
	static struct report_lines shown;

	if (!process->false_successes)
		return;
	require(pread(process->run_file, &report, sizeof(report),
		      offsetof(struct run_shared, report)) == sizeof(report));
	run_report_read(&report, true, &shown);
	for (const struct false_success *success = process->false_successes; success;
	     success = success->next) {
		if (take_line(shown.lines, shown.count, success) ||
		    take_line(shown.replays, shown.replay_count, success))
			allow(success->cause);
		else
			violate(unreported, text_of("no line names %s", success->write->name));
	}
	process->false_successes = NULL;
}

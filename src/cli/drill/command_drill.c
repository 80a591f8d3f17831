/*
 * Plans and runs the cases of a command's drill.
 *
 * The report's first scenario is about the whole command, and each further one is a route. Every
 * run makes real writes, so the drill stops as soon as more cases could prove nothing.
 */
#include "cli/drill/command_drill.h"

#include "base/progress.h"
#include "cli/drill/drill_setup.h"
#include "drill/command/verdict.h"

#include <fnmatch.h>
#include <sys/param.h>

enum { BASELINES = 2, SLOWDOWN = 3, SPARE_MS = 60000 };

struct plan {
	struct drill_setup setup;
	const struct drill_choice *choice;
	struct drill_report *report;
	struct arena *mem;
	struct trace *baselines[BASELINES];
	struct written_routes all;
	int done, total; /* cases */
};

static bool is_case(const char *name)
{
	enum fault fault = 0;

	while (fault < FAULTS && strcmp(name, verdict_case(fault).name) != 0)
		fault++;
	return fault < FAULTS;
}

static bool selects(const char *pattern, struct str name, struct str action)
{
	return str_equal(str_from(pattern), action) ||
	       (name.len && fnmatch(pattern, name.at, 0) == 0);
}

/* The cases and the routes that --case names restrict each other. */
static bool is_chosen(const struct plan *plan, struct str name, struct str action)
{
	const struct drill_choice *choice = plan->choice;
	bool is_restricted = false, is_named = false;

	for (size_t i = 0; i < choice->skip_count; i++) {
		if (selects(choice->skip[i], name, action))
			return false;
	}
	for (size_t i = 0; i < choice->only_count; i++) {
		is_restricted |= is_case(choice->only[i]) == is_case(name.at);
		is_named |= selects(choice->only[i], name, action);
	}
	return is_named || !is_restricted;
}

/* `route` may be NULL. With one write, its two restarts would be the same. */
static bool has_fault(const struct plan *plan, const struct written_route *route, enum fault fault)
{
	return (fault != FAULT_EARLY_RESTART || !route || route->expected.accepted > 1) &&
	       is_chosen(plan, str_from(verdict_case(fault).name), STR(""));
}

static int check_names(const struct plan *plan, const char *const *names, size_t count)
{
	const struct settings *settings = plan->setup.settings;

	for (size_t i = 0; i < count; i++) {
		if (!is_case(names[i]) && !strpbrk(names[i], " :") &&
		    !settings_action(settings, str_from(names[i])))
			return command_misused(
				plan->setup.call->command,
				"unknown case \"%s\": give no-fault, timeout, "
				"lost-response, error-before, error-after, restart, "
				"early-restart, an action, or a route such as 'POST /v1/payments'",
				names[i]);
	}
	return EXIT_DONE;
}

/* To the last scenario. */
static struct drill_case_result *add_case(struct plan *plan, enum fault fault)
{
	struct drill_scenario_result *scenario =
		&plan->report->scenarios[plan->report->scenario_count - 1];

	scenario->cases[scenario->case_count] = verdict_case(fault);
	return &scenario->cases[scenario->case_count++];
}

static void add_scenario(struct plan *plan, struct str name, struct str hosts)
{
	struct drill_scenario_result *scenario =
		&plan->report->scenarios[plan->report->scenario_count++];

	scenario->name = arena_str(plan->mem, name);
	scenario->target = arena_str(plan->mem, hosts);
	scenario->file = str_from(command_value(plan->setup.call, "--config"));
}

/* Adds a row that is no case of a fault. */
static struct drill_case_result *add_row(struct plan *plan, const char *name, struct str seen,
					 struct str advice)
{
	struct drill_case_result *row = add_case(plan, FAULT_NONE);

	row->name = name;
	row->what = "Runs the command twice without faults or deduplication, to learn its writes";
	row->why = "Each case is compared with these writes";
	row->verdict = DRILL_ERROR;
	row->result = "not judged";
	row->seen = arena_str(plan->mem, seen);
	row->advice = arena_str(plan->mem, advice);
	return row;
}

static void reset_and_run(const struct plan *plan, const struct drill_run *drill,
			  struct trace *trace)
{
	const char *reset = command_value(plan->setup.call, "--reset");
	struct str failure;

	if (!progress_show(drill->step))
		command_message("%.*s", STR_ARG(drill->step));
	failure = reset ? drill_run_shell(reset, plan->setup.timeout_ms, plan->mem) : STR("");
	if (failure.len)
		trace->failure = arena_printf(plan->mem, "--reset %s", failure.at);
	else
		drill_run_execute(drill, trace);
	progress_show(STR(""));
}

/* What makes this run unfit to be compared with; or empty. */
static struct str find_flaw(struct plan *plan, const struct trace *trace)
{
	struct str cause = STR("");

	if (trace->failure.len)
		return trace->failure;
	if (!routes_add(&plan->all, trace))
		return STR("the command writes more than 256 routes");
	for (size_t i = 0; i < trace_count(trace); i++) {
		const struct trace_event *event = &trace->events[i];

		if (event->problem == PROBLEM_APPROVAL_PENDING)
			cause = arena_printf(plan->mem, "%s needs approval, so it is not judged; ",
					     event->request.route.at);
		else if (event->problem)
			cause = arena_printf(plan->mem, "%s; ", event->text.at);
	}
	if (trace->status)
		return arena_printf(plan->mem, "%swithout any fault, the command %s", cause.at,
				    trace->ending.at);
	if (trace->gaps.len)
		return STR("a connection bypassed the gateway");
	return plan->all.count
		       ? STR("")
		       : arena_printf(plan->mem, "%sno upstream accepted a write", cause.at);
}

static bool is_written(const struct plan *plan, const char *name)
{
	const struct trace *trace = plan->baselines[0];

	for (size_t i = 0; i < trace_count(trace); i++) {
		const struct traced_request *request = &trace->events[i].request;
		const struct written_route *route = trace->events[i].kind >= TRACE_SENT
							    ? routes_find(&plan->all, request)
							    : NULL;

		if (route && selects(name, route->name, request->action))
			return true;
	}
	return false;
}

static struct str find_unwritten(const struct plan *plan)
{
	const struct settings *settings = plan->setup.settings;

	for (size_t i = 0; i < settings->action_count; i++) {
		const struct action *action = &settings->actions[i];
		struct str route =
			action->tool.len
				? arena_printf(plan->mem, "tool:%s", action->tool.at)
				: arena_printf(plan->mem, "%.*s %.*s", STR_ARG(action->method),
					       STR_ARG(action->route.pattern));

		if (!action->is_inherited && !action->is_natural && !action->inbox.is_declared &&
		    is_chosen(plan, route, action->name) && !is_written(plan, action->name.at))
			return arena_printf(plan->mem,
					    "%s is named, but was not written; correct the file, "
					    "or pass --skip %s",
					    route.at, action->name.at);
	}
	for (size_t i = 0; i < plan->choice->only_count; i++) {
		if (!is_case(plan->choice->only[i]) && !is_written(plan, plan->choice->only[i]))
			return arena_printf(plan->mem,
					    "--case '%s' matches no route that was written",
					    plan->choice->only[i]);
	}
	return STR("");
}

static struct str compare_baselines(struct plan *plan)
{
	routes_join(&plan->all, plan->baselines[0], plan->baselines[1], plan->mem);
	for (size_t i = 0; i < plan->all.count; i++) {
		struct written_route *route = &plan->all.routes[i];
		struct route_count second = routes_count(&plan->all, route, plan->baselines[1]);

		route->expected = routes_count(&plan->all, route, plan->baselines[0]);
		route->expected.identical = MAX(route->expected.identical, second.identical);
		route->last_write = second.accepted;
		if (route->expected.accepted != second.accepted)
			return arena_printf(
				plan->mem,
				"%s: %d accepted in the first run, and %d in the second%s",
				route->name.at, route->expected.accepted, second.accepted,
				route->request->marking == MARKED_NAMED
					? ""
					: "; if it only reads, list it in `reads` or `read`");
	}
	return find_unwritten(plan);
}

/* False: the report says why there are no expected writes. */
static bool run_baselines(struct plan *plan)
{
	struct trace *trace = NULL;
	struct str flaw = STR("");

	for (int i = 0; i < BASELINES && !flaw.len; i++) {
		struct drill_run drill = drill_setup_run(&plan->setup, true);

		drill.step = arena_printf(plan->mem, "learning the expected writes, run %d of %d",
					  i + 1, BASELINES);
		trace = plan->baselines[i];
		reset_and_run(plan, &drill, trace);
		flaw = find_flaw(plan, trace);
	}
	if (!flaw.len)
		flaw = compare_baselines(plan);
	if (flaw.len)
		verdict_add_events(
			trace, plan->mem,
			add_row(plan, "expected-writes", flaw,
				arena_printf(plan->mem, "%.*s%s" VERDICT_RESET_ADVICE "\n",
					     STR_ARG(trace->gaps), trace->gaps.len ? "\n" : "")));
	if (trace->uncovered.len)
		add_row(plan, "not-covered",
			STR("some requests were rejected, or went to other hosts"),
			trace->uncovered)
			->verdict = DRILL_NOT_APPLICABLE;
	return !flaw.len;
}

/* Returns whether further cases can be judged. */
static bool run_case(struct plan *plan, const struct written_route *route, enum fault fault)
{
	const struct command_call *call = plan->setup.call;
	const char *check = command_value(call, "--check");
	struct case_rules rules = {command_value(call, "--strict") != NULL, check != NULL};
	struct drill_run drill = drill_setup_run(&plan->setup, false);
	struct drill_case_result *result = add_case(plan, fault);
	struct trace *trace = trace_new();

	drill.step = arena_printf(plan->mem, "case %d of %d: %s%s%s", ++plan->done, plan->total,
				  result->name, route ? " on " : "", route ? route->name.at : "");
	result->verdict = DRILL_ERROR;
	result->result = "not judged";
	result->seen = STR("out of memory");
	if (!trace)
		return false;
	trace->fault = fault;
	trace->routes = &plan->all;
	trace->route = route;
	trace->ordinal = route && fault != FAULT_EARLY_RESTART ? route->last_write : 1;
	if (!command_value(call, "--timeout"))
		drill.timeout_ms = SPARE_MS + SLOWDOWN * plan->baselines[0]->duration_us / 1000;
	reset_and_run(plan, &drill, trace);
	result->seen = arena_str(plan->mem, trace->failure);
	if (check && !trace->failure.len)
		rules.check_failure = drill_run_shell(check, plan->setup.timeout_ms, plan->mem);
	if (!trace->failure.len)
		verdict_judge(trace, &rules, plan->mem, result);
	verdict_add_events(trace, plan->mem, result);
	/* --check may accept that the rules stop some of the expected writes. */
	for (size_t i = 0; !fault && i < plan->all.count; i++)
		plan->all.routes[i].last_write =
			routes_count(&plan->all, &plan->all.routes[i], trace).accepted;
	trace_free(trace);
	return fault ? result->verdict != DRILL_ERROR : result->verdict == DRILL_PASS;
}

static int count_faults(const struct plan *plan, const struct written_route *route)
{
	int count = 0;

	for (enum fault fault = FAULT_TIMEOUT; fault < FAULTS; fault++)
		count += has_fault(plan, route, fault);
	return count;
}

static void run_cases(struct plan *plan)
{
	const struct written_route *routes = plan->all.routes, *end = routes + plan->all.count;
	bool goes_on;

	plan->total = has_fault(plan, NULL, FAULT_NONE);
	for (const struct written_route *route = routes; route < end; route++) {
		if (is_chosen(plan, route->name, route->request->action) &&
		    !route_needs_approval(&route->expected))
			plan->total += count_faults(plan, route);
	}
	if (!plan->total)
		add_row(plan, "expected-writes",
			STR("no case is left: each is skipped, or its route needs approval"),
			STR(""));
	goes_on = !has_fault(plan, NULL, FAULT_NONE) || run_case(plan, NULL, FAULT_NONE);
	plan->report->scenario_count = plan->report->scenarios->case_count > 0;
	for (const struct written_route *route = routes; route < end && goes_on; route++) {
		if (!is_chosen(plan, route->name, route->request->action) ||
		    !count_faults(plan, route))
			continue;
		add_scenario(plan, route->name,
			     route->request->is_local ? route->request->server
						      : route->request->host);
		if (route_needs_approval(&route->expected)) {
			add_row(plan, "approval",
				STR("not judged: it needs approval, which nobody gives in a drill"),
				arena_printf(plan->mem,
					     "To drill only the other routes, pass --skip '%s'.\n",
					     route->name.at));
			continue;
		}
		for (enum fault fault = FAULT_TIMEOUT; fault < FAULTS && goes_on; fault++)
			goes_on = !has_fault(plan, route, fault) || run_case(plan, route, fault);
	}
	if (plan->done < plan->total)
		command_message("the other %d cases were not run, because they depend on this one",
				plan->total - plan->done);
}

static bool allocate(struct plan *plan)
{
	enum { COUNT = WRITTEN_ROUTES_MAX + 1 };
	struct drill_scenario_result *scenarios =
		arena_zalloc(plan->mem, COUNT * sizeof(*scenarios));
	struct drill_case_result *cases = arena_alloc(plan->mem, sizeof(*cases) * COUNT * FAULTS);

	for (size_t i = 0; scenarios && cases && i < COUNT; i++)
		scenarios[i].cases = cases + i * FAULTS;
	plan->report->scenarios = scenarios;
	plan->baselines[0] = trace_new();
	plan->baselines[1] = trace_new();
	if (scenarios && cases && plan->baselines[0] && plan->baselines[1])
		return true;
	command_message("out of memory");
	return false;
}

int command_drill_run(const struct command_call *call, const struct drill_choice *choice,
		      struct arena *mem, struct drill_report *report)
{
	struct plan plan = {.setup = {call, mem}, .choice = choice, .report = report, .mem = mem};
	struct str runs = arena_printf(
		mem,
		"%d runs and up to %d more for each route that is written; a run that fails "
		"is started once more",
		BASELINES + has_fault(&plan, NULL, FAULT_NONE), count_faults(&plan, NULL));
	bool is_ready = drill_setup_read(&plan.setup) == EXIT_DONE &&
			check_names(&plan, choice->only, choice->only_count) == EXIT_DONE &&
			check_names(&plan, choice->skip, choice->skip_count) == EXIT_DONE &&
			allocate(&plan) && drill_setup_confirm(&plan.setup, runs);

	if (is_ready)
		add_scenario(&plan, STR("All routes"), plan.setup.hosts);
	if (is_ready && run_baselines(&plan))
		run_cases(&plan);
	trace_free(plan.baselines[0]);
	trace_free(plan.baselines[1]);
	drill_setup_fini(&plan.setup);
	return is_ready ? EXIT_DONE : EXIT_USAGE;
}

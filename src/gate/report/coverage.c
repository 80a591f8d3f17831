/* Keeps a run's coverage (see coverage.h). Another process can write it, so indexes are bounded. */
#include "gate/report/coverage.h"

#include "config/mcp.h"

void coverage_add_route(struct run_coverage *coverage, const struct report_place *place)
{
	unsigned count = coverage->route_count;

	for (unsigned i = 0; i < count; i++) {
		if (i == COVERAGE_ROUTES_MAX || report_place_widen(&coverage->routes[i], place))
			return;
	}
	if (count < COVERAGE_ROUTES_MAX)
		coverage->routes[count] = *place;
	coverage->route_count++;
}

void coverage_expect_actions(struct run_coverage *coverage, const struct settings *settings)
{
	size_t count = 0;

	if (settings->undeclared != SETTINGS_UNDECLARED_RECORD)
		return;
	for (size_t i = 0; i < settings->action_count && count < COVERAGE_ACTIONS_MAX; i++) {
		const struct action *action = &settings->actions[i];
		const struct settings_mcp_server *server =
			action->tool.len ? settings_mcp_server(settings, action->server) : NULL;

		/* A wrapper checks the tools of its own server. */
		if (action->contract == CONTRACT_BUSINESS_KEY && (!server || server->is_remote))
			snprintf(coverage->unused_actions[count++], COVERAGE_NAME_SIZE, "%s",
				 action->name.at);
	}
}

void coverage_use_action(struct run_coverage *coverage, const struct action *action)
{
	for (size_t i = 0; action && rule_has_unique(&action->unique) && i < COVERAGE_ACTIONS_MAX;
	     i++) {
		if (strncmp(coverage->unused_actions[i], action->name.at, COVERAGE_NAME_SIZE) == 0)
			coverage->unused_actions[i][0] = '\0';
	}
}

/* Keeps a run's coverage (see coverage.h). Another process can write it, so indexes are bounded. */
#include "gate/report/coverage.h"

#include "config/mcp.h"

static int64_t digest_of(const char *pattern)
{
	return hash_to_int(str_of(pattern, (size_t)(pattern_next(pattern) - pattern)));
}

bool coverage_has_matched(const struct run_coverage *coverage, const char *pattern)
{
	unsigned count = coverage->matched_count;
	int64_t digest = digest_of(pattern);

	for (unsigned i = 0; i < count; i++) {
		if (i == COVERAGE_PATTERNS_MAX || coverage->matched[i] == digest)
			return true;
	}
	return false;
}

static void add_pattern(struct run_coverage *coverage, const char *pattern)
{
	unsigned count = coverage->matched_count;

	if (coverage_has_matched(coverage, pattern))
		return;
	if (count < COVERAGE_PATTERNS_MAX)
		coverage->matched[count] = digest_of(pattern);
	coverage->matched_count++;
}

static void match_list(struct run_coverage *coverage, const char *list,
		       struct pattern_subject *subject)
{
	for (const char *pattern = list; *pattern; pattern = pattern_next(pattern)) {
		if (pattern_matches(pattern, PATTERN_GUARD, subject))
			add_pattern(coverage, pattern);
	}
}

void coverage_match(struct run_coverage *coverage, const struct settings *settings,
		    const struct request_patterns *patterns, struct pattern_subject *subject)
{
	for (size_t i = 0; i < settings->named.count; i++) {
		if (pattern_fit(settings->named.patterns[i].pattern, subject) == FIT_EXACT)
			add_pattern(coverage, settings->named.patterns[i].pattern);
	}
	match_list(coverage, patterns->lists[PATTERN_GUARD], subject);
	match_list(coverage, patterns->lists[PATTERN_ONCE], subject);
}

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
		if ((action->contract == CONTRACT_BUSINESS_KEY ||
		     (action->unique.count && settings_names_action(settings, action))) &&
		    (!server || server->is_remote))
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

/* The declared actions. The gateway's configuration and the checks both follow from this table. */
#include "business.h"

static const struct business_action actions[] = {
	{{"post", "POST"}, .is_undeclared = true},
	{{"send", "POST"}},
	{{"mail", "POST"}, .has_outbox = true},
	{{"book", "POST", .has_probe = true}},
	{{"pay", "POST"}, .unique_ms = 9000, .opens_budget = true},
	{{"charge", "POST", .deduplicates = true}, .opens_budget = true},
	{{"order", "POST", .has_probe = true}, .unique_ms = 6000},
	{{"bill", "POST", .deduplicates = true}, .unique_ms = 6000},
	{{"ship", "POST"}, .unique_ms = 2000, .is_global = true, .omits_fields = true},
	{{"enrol", "POST"}, .unique_ms = 9000, .new_unique_ms = 1000},
	{{"admit", "POST"}, .unique_ms = 9000, .new_unique_ms = 1000, .has_outbox = true},
	{{"clear", "POST"}, .unique_ms = 6000, .opens_budget = true, .is_job = true},
	{{"capture", "POST"}, .reopens_budget = true},
	{{"refund", "POST"}, .spends_budget = true},
	{{"repay", "POST"}, .spends_budget = true, .allows_unknown_budget = true},
	{{"rebate", "POST", .has_probe = true}, .spends_budget = true, .has_outbox = true},
	{{"credit", "POST"}, .spends_budget = true, .approval = OVER_THRESHOLD},
	{{"deploy", "POST", .has_probe = true}, .lock = "site", .is_global = true, .queues = true},
	{{"revert", "POST"}, .lock = "site", .is_global = true},
	{{"scale", "POST", .deduplicates = true}, .lock = "site", .is_global = true},
	{{"roll", "POST"}, .lock = "site", .is_global = true, .is_job = true},
	{{"promote", "POST"},
	 .lock = "site",
	 .is_global = true,
	 .queues = true,
	 .approval = ALWAYS_BY_TWO_OPERATORS},
	{{"configure", "POST"}, .lock = "schema", .has_version = true},
	{{"migrate", "POST"}, .lock = "schema", .has_version = true, .queues = true},
	{{"wire", "POST"}, .unique_ms = 6000, .approval = OVER_THRESHOLD},
	{{"withdraw", "POST", .has_probe = true}, .approval = OVER_THRESHOLD},
	{{"sign", "POST"}, .approval = ALWAYS_BY_ACCOUNT},
	{{"grant", "POST"}, .approval = ON_FIRST_USE},
	{{"enlist", "POST"}, .approval = ON_FIRST_USE_BY_TWO},
	{{"invite", "POST"}, .approval = ON_FIRST_USE_OR_OVER},
	{{"export", "POST"}, .approval = AFTER_NEW_POLICY},
	{{"publish", "POST"}, .approval = AFTER_NEW_POLICY, .has_outbox = true},
};

const struct endpoint *business_route_named(struct str name)
{
	for (int i = 0; i < COUNT_OF(actions); i++) {
		if (str_equal(name, str_from(actions[i].route.name)))
			return &actions[i].route;
	}
	return NULL;
}

bool script_is_business(const struct script *script)
{
	const struct line *line = script->lines;

	while (line->level == LEVEL_CLIENT)
		line++;
	return line->route && business_route_named(str_from(line->route->name));
}

bool is_tool(const struct business_action *action)
{
	return declared.has_tools && !action->route.has_probe && !action->route.deduplicates &&
	       !action->is_job;
}

#define ADD(text, ...) (text = text_of("%s    %s\n", text, text_of(__VA_ARGS__).at).at)

static const char *approval_condition(enum approval_condition approval)
{
	if (approval == ALWAYS_BY_TWO_OPERATORS)
		return "always, approvers: 2, by: {roles: [operator]}";
	if (approval == AFTER_NEW_POLICY)
		return "always";
	if (approval == ON_FIRST_USE)
		return "[{first_use: agent}]";
	if (approval == ON_FIRST_USE_BY_TWO)
		return "[{first_use: agent}], approvers: 2";
	if (approval == ALWAYS_BY_ACCOUNT)
		return "always, by: {accounts: [account, account-1, account-00]}";
	return text_of("[{field: shop, is: south}, %s{field: amount, over: %d, currency: EUR}, "
		       "{field: shop, in: [east, west, yard]}, {field: shop, matches: '^vault'}]",
		       approval == ON_FIRST_USE_OR_OVER ? "{first_use: agent}, " : "",
		       declared.reload == MORE_APPROVALS ? NEW_THRESHOLD : THRESHOLD)
		.at;
}

/* A reload changes one thing about each approval, so that no other change can hide it. */
static const char *approval_change(enum approval_condition approval)
{
	bool has_threshold = approval == OVER_THRESHOLD || approval == ON_FIRST_USE_OR_OVER;

	if (!declared.reload || declared.reload == OTHER_URL ||
	    (declared.reload == MORE_APPROVALS && has_threshold))
		return "";
	if (!has_threshold)
		return ", reversible: false";
	return declared.reload == TWO_APPROVERS ? ", approvers: 2" : ", by: {roles: [operator]}";
}

/* A queued call loses its trace ID, so an argument outside the fingerprint numbers it. */
#define TOOL_FIELDS "shop: {type: string}, sent: {type: integer, server_assigned: true}"

static const char *with_fields(const char *text, const struct business_action *action)
{
	ADD(text, "unknown_fields: keep");
	ADD(text,
	    "fields: {amount: {type: money, currency: currency, unit: minor, required: true},");
	ADD(text, "  currency: {type: string, required: true}, item: {type: integer},");
	ADD(text, "  version: {type: integer}, payment: {type: string, required: true}%s}",
	    is_tool(action) ? ", " TOOL_FIELDS : "");
	return text;
}

static const char *interface_of(const struct business_action *action)
{
	const char *name = action->route.name, *text = text_of("  %s:\n", name).at;
	const char *result = is_tool(action) ? "/structuredContent" : "";

	if (is_tool(action)) {
		ADD(text, "tool: bank/%s", name);
	} else {
		ADD(text, "route: POST /%s/{shop}", name);
		ADD(text, "headers: [X-Region]");
	}
	if (!action->omits_fields || !declared.records || is_tool(action))
		text = with_fields(text, action);
	if (action->unique_ms)
		ADD(text, "may_differ: [memo]");
	ADD(text, "failed_when: [{at: %s/error, is: declined}]", result);
	if (!is_tool(action))
		ADD(text, "unknown_when: [{at: /error, is: internal}]");
	else if (!action->unique_ms && !action->lock && !action->spends_budget)
		ADD(text, "errors: unknown");
	if (!is_tool(action))
		ADD(text, "max_response: %d", RESPONSE_MAX);
	if (action->opens_budget || action->reopens_budget)
		ADD(text, "opens_budget: {id: response%s/%s, amount: amount, for: %dms}", result,
		    action->opens_budget ? "id" : "payment", BUDGET_MS);
	if (action->is_job) {
		ADD(text, "job: {state: /status, completed: [done], failed: [broken],");
		ADD(text, "  every: 100ms, give_up: 1s}");
	}
	return text;
}

static const char *declaration_of(const struct business_action *action)
{
	const char *name = action->route.name, *text = interface_of(action);
	const char *scope = action->is_global ? "global" : "account";

	if (action->has_outbox)
		ADD(text, "dispatch: outbox");
	if (action->new_unique_ms)
		ADD(text, "unique: {by: [shop, item], for: %dms, scope: %s}",
		    declared.policy_changed ? action->new_unique_ms : action->unique_ms, scope);
	else if (action->unique_ms)
		ADD(text, "unique: {by: [shop, item], ignore_case: [shop], for: %dms, scope: %s}",
		    action->unique_ms, scope);
	if (action->spends_budget)
		ADD(text, "budget: {of: payment, amount: amount%s}",
		    action->allows_unknown_budget ? ", if_unknown: allow" : "");
	if (action->lock)
		ADD(text, "lock: {on: [shop], resource: %s, scope: %s, held: %s%s%s}", action->lock,
		    scope, action->queues ? "queue" : "refuse",
		    is_tool(action) ? "" : ", fencing: X-Fence",
		    action->has_version ? ", version: version" : "");
	if (action->approval &&
	    (action->approval != AFTER_NEW_POLICY || declared.reload == MORE_APPROVALS))
		ADD(text, "approval: {when: %s, expires: %dms%s}",
		    approval_condition(action->approval), APPROVAL_MS,
		    approval_change(action->approval));
	if (action->route.deduplicates)
		ADD(text, "downstream_key: {header: Upstream-Key, for: %dms}", UPSTREAM_KEY_MS);
	if (action->route.has_probe) {
		ADD(text, "retention: forever"); /* a search by key needs keys that are used once */
		ADD(text, "probe: {get: '/%s?key={token}', settle: %dms, every: 300ms,", name,
		    SETTLE_MS);
		ADD(text, "  found: {status: 200, at: /data/0, as: 201},");
		ADD(text, "  absent: {status: 200, empty: /data}}");
	}
	return text;
}

const char *business_configuration(void)
{
	const char *accounts = declared.is_project ? "key" : "credential";
	struct str text = text_of(
		"version: 2\n"
		"threads: 2\n"
		"client_mode: auto\n"
		"log: {level: warning}\n"
		"audit: {checkpoint_interval: 1h}\n"
		"outbox: {first_pause: 100ms, attempts: 4}\n"
		"tokens: {max_wait: 1s, retention: %dms, tombstones: %dms}\n"
		"upstreams: {default: {url: 'http://" UPSTREAM_HOST "%s', timeout: %dms%s}}\n"
		"accounts: {from: %s}\n%s%s"
		"actions:\n",
		RETENTION_MS, TOMBSTONE_MS,
		declared.reload == OTHER_URL ? ":81', moved_from: 'http://" UPSTREAM_HOST : "",
		ACTION_TIMEOUT_MS,
		declared.is_project
			? ", same_user: true, preserve_host: true, hosts: [" UPSTREAM_HOST "]"
			: "",
		declared.has_api_keys ? "key" : accounts,
		declared.records ? "undeclared: record\n" : "undeclared: keyed\n",
		declared.has_tools ? "mcp_servers: {bank: {upstream: default}}\n"
				     "mcp: {wait: 400ms, timeout: 300ms}\n"
				   : "");

	for (int i = 0; i < COUNT_OF(actions); i++) {
		if (!actions[i].is_undeclared)
			text = text_of("%s%s", text.at, declaration_of(&actions[i]));
	}
	return text.at;
}

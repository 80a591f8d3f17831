/*
 * What only shows when all keys of a scenario are there: what is missing, what does not go
 * together, and names in braces that stand for nothing.
 */
#include "drill/scenario/scenario_read.h"

#include "drill/scenario/names.h"
#include "json/json.h"

#include <stdio.h>

/* Where a key stands; where the file begins, when it is not there. */
static struct place place_of(struct scenario_reading *reading, const char *path)
{
	const struct node *node = node_at(reading->root, path);

	return node ? node->place : reading->root->place;
}

static void report_missing(struct scenario_reading *reading, const char *near, const char *name,
			   const char *example)
{
	char mend[SCENARIO_MEND_MAX];

	snprintf(mend, sizeof(mend), "add it, for example `%s: %s`", name, example);
	report_add(reading->report, place_of(reading, near), mend, "%s is missing", name);
}

static void check_names(struct scenario_reading *reading, const char *path, struct str text,
			bool knows_id)
{
	struct str unknown = names_unknown(text, knows_id);

	if (unknown.len)
		report_add(reading->report, place_of(reading, path),
			   knows_id ? "use {marker}, {run}, {case}, {key} or {id}"
				    : "use {marker}, {run}, {case} or {key}",
			   "%s has an unknown placeholder {%s}", path, QUOTE(unknown));
}

static void check_effects(struct scenario_reading *reading, const char *name,
			  const struct scenario_effects *effects, bool is_needed)
{
	int ways = (effects->get.len > 0) + (effects->command.len > 0) + (effects->sandbox.len > 0);
	struct place place = place_of(reading, name);

	if (ways > 1)
		report_add(reading->report, place, "keep one of get, command and sandbox",
			   "%s has more than one counting method", name);
	else if (ways == 0 && (is_needed || node_at(reading->root, name)))
		report_add(reading->report, place,
			   "write `effects: {get: \"/v1/things?title={marker}\", count: /data}`, "
			   "or a command that prints a number",
			   "%s does not say how effects are counted", name);
	if (effects->sandbox.len && !effects->kinds.len)
		report_add(reading->report, place, "write kind: tickets",
			   "%s sets sandbox without kind", name);
	check_names(reading, name, effects->get, false);
}

static void check_changes(struct scenario_reading *reading)
{
	const struct scenario *scenario = reading->scenario;
	struct json_value *body;

	if (!scenario->change.count)
		return;
	if (!scenario->write.body.is_given ||
	    !(body = json_parse(scenario->write.body.text, reading->mem))) {
		report_add(reading->report, place_of(reading, "change"),
			   "remove change, or give the write a JSON body",
			   "change requires a JSON body");
		return;
	}
	for (size_t i = 0; i < scenario->change.count; i++) {
		if (!json_at(body, scenario->change.items[i].name))
			report_add(reading->report, place_of(reading, "change"),
				   "name a field of write.body",
				   "change has %s, which is not in the body",
				   QUOTE(scenario->change.items[i].name));
	}
}

static void check_sections(struct scenario_reading *reading)
{
	const struct scenario *scenario = reading->scenario;
	const struct node *root = reading->root;

	if (node_at(root, "second_account") && !scenario->second_account.headers.count)
		report_missing(reading, "second_account", "second_account.headers",
			       "{Authorization: Bearer b}");
	if (node_at(root, "other_write") && !scenario->other_write.path.len)
		report_missing(reading, "other_write", "other_write.path", "/v1/payments");
	if (node_at(root, "resource") && !scenario->resource.get.len)
		report_missing(reading, "resource", "resource.get", "\"/v1/tickets/{id}\"");
	if (node_at(root, "expiry") && !scenario->expiry.after_ms && !scenario->expiry.clock.len)
		report_missing(reading, "expiry", "expiry.after", "3s");
	if (node_at(root, "revoke") && !scenario->revoke.command.len)
		report_missing(reading, "revoke", "revoke.command", "./keys revoke c");
	if (node_at(root, "revoke") && !scenario->revoke.headers.count)
		report_missing(reading, "revoke", "revoke.headers", "{Authorization: Bearer c}");
	if (scenario->server.kill.len && !scenario->server.start.len &&
	    !scenario_is_stdio(scenario))
		report_missing(reading, "server", "server.start", "./server --port 8080");
}

/* The drill puts the key there itself. */
static void check_key(struct scenario_reading *reading)
{
	const struct scenario *scenario = reading->scenario;

	for (size_t i = 0; i < scenario->write.headers.count; i++) {
		if (str_equal_nocase(scenario->write.headers.items[i].name, scenario->key.header))
			report_add(reading->report, place_of(reading, "write.headers"),
				   "remove it: each case generates its own key",
				   "write.headers contains the idempotency key header");
	}
}

static void check_http(struct scenario_reading *reading)
{
	const struct scenario *scenario = reading->scenario;

	if (!scenario->target.len && !node_at(reading->root, "target"))
		report_missing(reading, "target", "target", "http://127.0.0.1:8080");
	if (!scenario->write.path.len && !node_at(reading->root, "write.path"))
		report_missing(reading, "write", "write.path", "/v1/tickets");
	if (!scenario->id.len && !node_at(reading->root, "id"))
		report_missing(reading, "id", "id", "/id");
}

static void reject_keys(struct scenario_reading *reading, const char *const *keys, const char *with)
{
	for (; *keys; keys++) {
		if (node_at(reading->root, *keys))
			report_add(reading->report, place_of(reading, *keys), "remove it",
				   "%s cannot be used with %s", *keys, with);
	}
}

static void check_stdio(struct scenario_reading *reading)
{
	static const char *const http_only[] = {"write", "server.ready.get", "failing",
						"slow.headers", NULL};
	const struct scenario *scenario = reading->scenario;
	struct place place = place_of(reading, "mcp.command");

	reject_keys(reading, http_only, "mcp.command");
	if (scenario->target.len || scenario->server.start.len)
		report_add(reading->report, place, "keep either the command or the URL",
			   "mcp.command cannot be used with target or server.start");
	if (str_starts_with(scenario->effects.get, STR("/")) ||
	    str_starts_with(scenario->resource.get, STR("/")))
		report_add(reading->report, place, "use full URLs in effects.get and resource.get",
			   "a stdio server has no paths to query");
}

static void check_mcp(struct scenario_reading *reading)
{
	static const char *const unsupported[] = {"write.method",   "write.body",  "key.header",
						  "second_account", "other_write", "revoke",
						  "expiry",	    NULL};
	struct scenario *scenario = reading->scenario;
	const struct scenario_body *arguments = &scenario->write.body;

	reject_keys(reading, unsupported, "mcp");
	if (!scenario_is_mcp(scenario) && !node_at(reading->root, "mcp.tool"))
		report_missing(reading, "mcp", "mcp.tool", "create_ticket");
	if (!arguments->is_json || !str_starts_with(arguments->text, STR("{")))
		report_add(reading->report, place_of(reading, "mcp"),
			   "write `arguments: {title: \"{marker}\"}`",
			   "mcp.arguments must be a mapping");
	else if (!scenario->mcp.sends_key && !names_tell_apart(arguments->text))
		report_add(reading->report, place_of(reading, "mcp.arguments"),
			   "put {marker} in an argument, or set mcp.send_key",
			   "every case would make the same call");
	if (scenario_is_stdio(scenario))
		check_stdio(reading);
	else if (!scenario->target.len && !node_at(reading->root, "target"))
		report_add(reading->report, place_of(reading, "mcp"),
			   "set mcp.command, or target to the endpoint's URL",
			   "the MCP server is missing");
	if (!node_at(reading->root, "key.required"))
		scenario->key.required = false;
}

void scenario_check(struct scenario_reading *reading)
{
	struct scenario *scenario = reading->scenario;

	if (reading->root->kind != NODE_MAP)
		return;
	if (!scenario->name.len && !node_at(reading->root, "name"))
		scenario->name = scenario->file;
	if (node_at(reading->root, "mcp") || scenario_is_mcp(scenario) ||
	    scenario_is_stdio(scenario))
		check_mcp(reading);
	else
		check_http(reading);
	check_effects(reading, "effects", &scenario->effects, true);
	check_effects(reading, "other_write.effects", &scenario->other_effects, false);
	check_names(reading, "write.path", scenario->write.path, false);
	check_names(reading, "other_write.path", scenario->other_write.path, false);
	check_names(reading, "resource.get", scenario->resource.get, true);
	check_changes(reading);
	check_sections(reading);
	check_key(reading);
}

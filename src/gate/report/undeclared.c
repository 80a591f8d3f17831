/* Compares undeclared writes by the fields that `per: content` would use (see undeclared.h). */
#include "gate/report/undeclared.h"

#include "config/mcp.h"
#include "core/path_mask.h"
#include "core/rules/declared/field_digests.h"
#include "core/rules/tool_call.h"

enum { RULE_MAX = 2048, RULE_NAME_MAX = 48, ACTION_NAME_ROOM = 63 };

static int64_t digest_of(const struct recorded_write *write);
static void write_rule(const struct recorded_write *write, struct buf *out);

static int64_t *find(struct undeclared_writes *sent, int64_t digest)
{
	for (size_t i = 0; digest && i < sent->count && i < UNDECLARED_REMEMBERED; i++) {
		if (sent->digests[i] == digest)
			return &sent->digests[i];
	}
	return NULL;
}

int64_t undeclared_add(struct undeclared_writes *sent, const struct recorded_write *write,
		       struct report_item *line)
{
	int64_t digest = digest_of(write);
	struct buf rule;

	if (find(sent, digest)) {
		line->kind = REPORT_UNDECLARED;
		line->action = (hash_to_int(str_from(line->place.host)) ^
				declared_route_digest(write->method, write->path)) |
			       1;
		buf_init(&rule, RULE_MAX);
		write_rule(write, &rule);
		report_set_note(line, STR("Declare an action with `unique: {per: content}`"));
		report_set_note(line, buf_str(&rule)); /* if it fits */
		buf_fini(&rule);
	}
	undeclared_remember(sent, digest);
	return digest;
}

void undeclared_remember(struct undeclared_writes *sent, int64_t digest)
{
	sent->digests[sent->count++ % UNDECLARED_REMEMBERED] = digest;
}

bool undeclared_has(struct undeclared_writes *sent, int64_t digest)
{
	return find(sent, digest) != NULL;
}

void undeclared_remove(struct undeclared_writes *sent, int64_t digest)
{
	int64_t *found = find(sent, digest);

	if (found)
		*found = 0;
}

static int64_t digest_of(const struct recorded_write *write)
{
	static const struct action no_action;
	const struct field_source source = {&no_action, write->payload,
					    .memory_max =
						    write->policy->settings->limits.request_memory};
	struct hasher hasher = hasher_of(write->method);
	struct field_sums sums;

	if (field_digests_make(&source, NULL, &sums) != 0)
		return 0;
	hasher_add_part(&hasher, str_from(write->place.host));
	hasher_add_part(&hasher, str_from(write->place.path));
	hasher_add_part(&hasher, write->path);
	hasher_add_part(&hasher, write->payload->operations.text);
	hasher_add_part(&hasher, write->caller->account);
	hasher_add_part(&hasher, write->attempt.task);
	hasher_add_number(&hasher, (uint64_t)write->caller->tenant);
	hasher_add_number(&hasher, sums.all);
	return hasher_end_number(&hasher) | 1;
}

/* An action's name, from the words of its route or tool. */
static void write_name(struct str text, struct buf *out)
{
	for (size_t i = 0; i < text.len && i < RULE_NAME_MAX; i++) {
		char c = ascii_lower(text.at[i]);

		if ((c >= 'a' && c <= 'z') || ascii_is_digit(c))
			buf_append_byte(out, c);
		else if (i + 1 < text.len && !str_ends_with(buf_str(out), STR("_")))
			buf_append_byte(out, '_');
	}
}

/* A segment that may be an ID or a secret becomes a parameter. The business key still has it. */
static void write_route(const struct recorded_write *write, struct buf *out)
{
	struct report_place shown;
	struct masked_path room;
	struct str path, segment;
	int ids = 0;

	report_place_set_path(&shown, path_mask(write->path, &room));
	path = str_from_index(str_from(shown.path), shown.path[0] == '/');
	buf_printf(out, "%.*s %s", STR_ARG(write->method), path.len ? "" : "/");
	while (path.len && str_split(&path, '/', &segment)) {
		if (report_may_be_id(segment) || str_contains(segment, STR(PATH_MASK)))
			buf_printf(out, "/{id%d}", ++ids);
		else
			buf_printf(out, "/%.*s", STR_ARG(segment));
	}
}

static void write_route_action(const struct recorded_write *write, struct buf *out)
{
	const struct settings_upstream *upstream = policy_upstream(write->policy);
	struct str operation = report_place_operation(&write->place);
	bool is_default = str_equal(upstream->name, STR("default"));
	[[gnu::cleanup(buf_fini)]] struct buf route = {.max = RULE_MAX};

	write_route(write, &route);
	if (upstream->is_implicit)
		buf_printf(out, "this host to `upstreams` as NAME, and ");
	buf_printf(out, "the action `");
	write_name(buf_str(&route), out);
	if (operation.len || !(is_default || upstream->is_implicit)) {
		buf_append_byte(out, '_');
		write_name(str_cut(operation.len ? operation : upstream->name,
				   ACTION_NAME_ROOM -
					   (route.len < RULE_NAME_MAX ? route.len : RULE_NAME_MAX)),
			   out);
	}
	buf_printf(out, ": {route: \"%.*s\"", STR_ARG(buf_str(&route)));
	if (!is_default)
		buf_printf(out, ", upstream: %s",
			   upstream->is_implicit ? "NAME" : upstream->name.at);
	if (operation.len)
		buf_printf(out, ", %s: \"%.*s\"",
			   write->payload->is_graphql ? "mutation" : "operation",
			   STR_ARG(operation));
}

static void write_tool_action(const struct recorded_write *write, struct buf *out)
{
	struct str server = write->server.len ? write->server : STR("NAME");
	const struct settings_mcp_server *listed =
		settings_mcp_server(write->policy->settings, write->server);

	if (!listed && write->run)
		buf_printf(out, "`%.*s: {upstream: UPSTREAM}` to `mcp_servers`, and ",
			   STR_ARG(server));
	else if (!listed || listed->is_implicit)
		buf_printf(out, "%s`%.*s: {}` to `mcp_servers`, and ",
			   write->server.len ? "" : "--name NAME to the wrapper, ",
			   STR_ARG(server));
	buf_printf(out, "the action `call_");
	write_name(write->server.len ? write->path : str_from(write->place.path), out);
	buf_printf(out, ": {tool: \"%.*s/%s\"", STR_ARG(server), write->place.path);
}

static void write_rule(const struct recorded_write *write, struct buf *out)
{
	const struct action *of_profile = write->policy->action;

	buf_printf(out, "To stop its retries, %sadd ",
		   write->is_large ? "raise limits.max_body, and " : "");
	if (of_profile)
		buf_printf(out, "the action `%s: {", of_profile->name.at);
	else if (str_equal(write->method, STR(TOOL_CALL_METHOD)))
		write_tool_action(write, out);
	else
		write_route_action(write, out);
	buf_printf(out, "%sunique: {per: content}}`", of_profile ? "" : ", ");
}

/* Matches rules with tools, and their fields with the tools' schemas (see rules.h). */
#include "cli/mcp_init/rules.h"

#include "cli/command.h"
#include "config/settings/values.h"
#include "core/nearest.h"
#include "core/text.h"

#include <fnmatch.h>
#include <sys/param.h>

enum { REFERENCES_MAX = 8 };

static bool has_word(struct str text, const char *word, struct arena *mem)
{
	return str_contains(arena_printf(mem, " %.*s ", STR_ARG(text)),
			    arena_printf(mem, " %s ", word));
}

const char *tool_rule_read(struct str text, bool approves, struct arena *mem, struct tool_rule *out)
{
	struct str padded = arena_printf(mem, "%.*s ", STR_ARG(str_trim(text))), words;
	size_t end = MIN(MIN(str_index(padded, STR(" by ")), str_index(padded, STR(" per "))),
			 MIN(str_index(padded, STR(" for ")), str_index(padded, STR(" hold "))));
	const char *wrong;

	words = str_trim(str_from_index(padded, end));
	*out = (struct tool_rule){.glob = arena_str(mem, str_trim(str_of(padded.at, end))),
				  .words = words,
				  .approves = approves};
	if (!str_contains(out->glob, STR("/")))
		return "name the tools as SERVER/TOOL, as in 'github/create_*' or '*/send_email'";
	if (has_word(words, "per task", mem))
		return "a host's calls have no task; give `by` and fields, or only the tool";
	if (!has_word(words, "by", mem) && !has_word(words, "per", mem))
		words = arena_printf(mem, "per content %.*s", STR_ARG(words));
	wrong = init_rule_read(&out->key, INIT_PROTECT,
			       arena_printf(mem, PATTERN_TOOL "* %.*s", STR_ARG(words)), mem);
	out->has_default_hold =
		!wrong && out->key.named.unique.is_per_content && !out->key.hold.len;
	return wrong;
}

/* After a hold, the call that fetches an approved call's result would ask for a new approval. */
struct str tool_hold(const struct found_tool *tool, struct str option)
{
	const struct init_rule *key = &tool->rule->key;
	struct str hold = option.len && !tool->needs_approval ? option : STR(TOOL_RULE_HOLD);
	int64_t for_ms, hold_ms;

	if (!tool->rule->has_default_hold)
		return key->hold;
	return value_duration(key->duration, &for_ms) && value_duration(hold, &hold_ms) &&
			       for_ms < hold_ms
		       ? key->duration
		       : hold;
}

static bool names_server(const struct tool_rule *rule, const struct found_server *server)
{
	struct str glob = rule->glob, name = server->name, as_in_host = server->entry_name;

	return (str_starts_with(glob, name) && glob.at[name.len] == '/') ||
	       (str_starts_with(glob, as_in_host) && glob.at[as_in_host.len] == '/');
}

void tool_rules_pick(const struct tool_rule *rules, size_t count, struct found *found)
{
	for (struct found_server *server = found->servers; server; server = server->next) {
		for (size_t i = 0; i < count; i++) {
			if (names_server(&rules[i], server))
				found_pick(server);
		}
	}
}

struct str tool_glob(const struct found_tool *tool, struct arena *mem)
{
	struct buf glob;

	buf_init(&glob, INIT_LINE_SIZE);
	for (const char *at = tool->title.at; *at; at++) {
		if (*at == ' ' || *at == '[')
			buf_printf(&glob, "[%c]", *at);
		else
			buf_append_byte(&glob,
					*at < ' ' || *at > '~' || *at == '\\' ? (char)'?' : *at);
	}
	return text_take(&glob, mem);
}

static bool matches(const struct tool_rule *rule, const struct found_server *server,
		    const struct found_tool *tool)
{
	char as_in_host[INIT_LINE_SIZE];

	snprintf(as_in_host, sizeof(as_in_host), "%s/%s", server->entry_name.at, tool->name.at);
	return str_equal(rule->glob, tool->title) || !fnmatch(rule->glob.at, tool->title.at, 0) ||
	       !fnmatch(rule->glob.at, as_in_host, 0);
}

/* A name outranks a pattern. An approval without a key of its own takes any other rule's. */
static int rank(const struct tool_rule *rule)
{
	if (rule->approves && !rule->words.len)
		return 0;
	return strpbrk(rule->glob.at, "*?[") ? 1 : 2;
}

/* The server's part, and then as much of the tool's name as the glob spells out. */
static size_t distance(const struct tool_rule *rule, const struct found_server *server,
		       const struct found_tool *tool)
{
	struct str name = str_cut(rule->glob, str_find(rule->glob, '/'));
	struct str rest = str_after(rule->glob, STR("/")), own = tool->name;
	size_t star = str_find(rest, '*'), apart;

	if (star < rest.len) {
		rest = star ? str_of(rest.at, star) : str_from_index(rest, 1);
		own = star ? str_of(own.at, MIN(star, own.len))
			   : str_from_index(own, own.len - MIN(rest.len, own.len));
	}
	apart = str_equal(name, STR("*")) ? 0 : nearest_distance(name, server->name);
	return MIN(apart, NEAREST_LENGTH_MAX) +
	       MIN(nearest_distance(rest, own), NEAREST_LENGTH_MAX);
}

static void report_unmatched(const struct tool_rule *rule, const struct found *found)
{
	const char *nearest = NULL;
	size_t least = SIZE_MAX;

	for (const struct found_server *server = found->servers; server; server = server->next) {
		if (!server->tools && server->is_incomplete && names_server(rule, server)) {
			command_message("'%s' matches no tool, because those of %s could not be "
					"listed; remove the cause that is given above, or the rule",
					rule->glob.at, server->name.at);
			return;
		}
		for (const struct found_tool *tool = server->tools; tool; tool = tool->next) {
			if (distance(rule, server, tool) < least) {
				least = distance(rule, server, tool);
				nearest = tool->title.at;
			}
		}
	}
	command_message("'%s' matches no tool%s%s", rule->glob.at,
			nearest ? "; the nearest is " : "", nearest ? nearest : "");
}

/* Follows references within the schema, as Pydantic and Zod write for nested objects. */
static const struct json_value *resolve(const struct json_value *root,
					const struct json_value *schema)
{
	for (int i = 0; schema && i < REFERENCES_MAX; i++) {
		struct str reference = json_member_str(schema, "$ref");

		if (!reference.len)
			break;
		schema =
			reference.at[0] == '#' ? json_at(root, str_from_index(reference, 1)) : NULL;
	}
	return schema;
}

static bool is_required(const struct json_value *schema, struct str name)
{
	const struct json_value *list = json_member(schema, STR("required"));

	for (size_t i = 0; list && list->type == JSON_ARRAY && i < list->array.count; i++) {
		if (str_equal(json_str_at(list->array.items[i], STR("")), name))
			return true;
	}
	return false;
}

static void report_missing_field(const struct found_tool *tool, const struct rule_part *part,
				 const struct json_value *properties)
{
	[[gnu::cleanup(buf_fini)]] struct buf names = {.max = COMMAND_MESSAGE_MAX};

	for (size_t i = 0; i < properties->object.count; i++)
		buf_printf(&names, "%s%.*s", i ? ", " : "",
			   STR_ARG(properties->object.members[i].name));
	command_message("%s has no field `%.*s`; choose from: %.*s", tool->title.at,
			STR_ARG(part->name), STR_ARG(names.len ? buf_str(&names) : STR("none")));
}

/* False after a message. */
static bool check_field(const struct found_tool *tool, const struct rule_part *part,
			const struct json_value *root, struct found *found)
{
	const struct json_value *schema = resolve(root, root);
	struct str pointer = part->pointer;
	bool is_optional = false;

	while (schema && pointer.len) {
		const struct json_value *properties = json_member(schema, STR("properties"));
		size_t i = 0;

		if (!properties || properties->type != JSON_OBJECT)
			break;
		while (i < properties->object.count &&
		       !text_pointer_enters(pointer, properties->object.members[i].name, &pointer))
			i++;
		if (i == properties->object.count) {
			report_missing_field(tool, part, properties);
			return false;
		}
		is_optional |= !is_required(schema, properties->object.members[i].name);
		schema = resolve(root, properties->object.members[i].value);
	}
	if (pointer.len || is_optional)
		found_note(
			found, "warning: the schema of ", tool->title,
			arena_printf(&found->editor.mem,
				     " does not %s the field `%.*s`; a call without it is refused",
				     pointer.len ? "confirm" : "require", STR_ARG(part->name)));
	return true;
}

/* False after a message. */
static bool choose_rule(const struct tool_rule *rules, size_t count,
			const struct found_server *server, struct found_tool *tool,
			struct found *found)
{
	const struct tool_rule *rival = NULL;
	const struct rule_unique *key;
	bool is_valid = true;

	for (const struct tool_rule *rule = rules; rule < rules + count; rule++) {
		if (!matches(rule, server, tool))
			continue;
		tool->needs_approval |= rule->approves;
		if (!tool->rule || rank(rule) > rank(tool->rule)) {
			tool->rule = rule;
			rival = NULL;
		} else if (rank(rule) == rank(tool->rule) &&
			   !str_equal(rule->words, tool->rule->words)) {
			rival = rule;
		}
	}
	if (rival) {
		command_message("'%s' and '%s' give %s different keys; keep one, or give that tool "
				"a single rule by its full name",
				tool->rule->glob.at, rival->glob.at, tool->title.at);
		return false;
	}
	if (tool->rule && !tool->may_write)
		found_note(found, "warning: ", tool->title,
			   STR(" says that it only reads, but a rule matches it, so a "
			       "repeated call is refused or replayed"));
	else if (tool->rule && !tool->may_repeat)
		found_note(found, "warning: ", tool->title,
			   STR(" says that it is idempotent, so a retry is harmless; with "
			       "a rule, a wanted repeat may get an old result and change nothing"));
	key = tool->rule ? &tool->rule->key.named.unique : NULL;
	for (size_t i = 0; key && i < key->count; i++)
		is_valid &= check_field(
			tool, &key->by[i],
			span_parse(&found->editor, SPAN_AT(tool->definition, "inputSchema")),
			found);
	return is_valid;
}

static bool has_match(const struct tool_rule *rule, const struct found *found)
{
	for (const struct found_server *server = found->servers; server; server = server->next) {
		for (const struct found_tool *tool = server->tools; tool; tool = tool->next) {
			if (matches(rule, server, tool))
				return true;
		}
	}
	report_unmatched(rule, found);
	return false;
}

static bool is_approved(struct str patterns, const struct found_tool *tool, struct arena *mem)
{
	struct str pattern;

	while (patterns.len && str_split(&patterns, '\n', &pattern)) {
		if (fnmatch(arena_str(mem, pattern).at, tool->name.at, FNM_CASEFOLD) == 0)
			return true;
	}
	return false;
}

bool tool_rules_keep_approvals(struct found *found)
{
	struct arena *mem = &found->editor.mem;
	struct tool_rule *rule = arena_alloc(mem, sizeof(*rule));

	if (!rule || tool_rule_read(STR("*/*"), true, mem, rule))
		return false;
	for (const struct found_server *server = found->servers; server; server = server->next) {
		for (struct found_tool *tool = server->tools; tool; tool = tool->next) {
			if (!is_approved(server->approved, tool, mem))
				continue;
			tool->rule = tool->rule ? tool->rule : rule;
			tool->needs_approval = true;
		}
	}
	return !found->editor.has_failed;
}

bool tool_rules_apply(const struct tool_rule *rules, size_t count, struct found *found)
{
	bool is_valid = true;

	for (size_t i = 0; i < count; i++)
		is_valid &= has_match(&rules[i], found);
	for (struct found_server *server = found->servers; server; server = server->next) {
		for (struct found_tool *tool = server->tools; tool; tool = tool->next)
			is_valid &= choose_rule(rules, count, server, tool, found);
	}
	found_print_notes(found);
	return is_valid;
}

/* The user's settings come first, then the server's annotations, then the tool's name. */
#include "mcp/session/kind.h"

#include "core/name.h"
#include "mcp/protocol/span.h"

#include <fnmatch.h>
#include <stdio.h>

enum { PADDED_NAME_SIZE = 1024 };

static bool is_literal(struct str definition, const char *hint, const char *literal)
{
	return str_equal(SPAN_AT(definition, "annotations", hint), str_from(literal));
}

/* Only for a schema whose keywords are all known not to restrict further fields. */
static bool is_open_schema(struct str schema)
{
	static const char *const harmless[] = {"type",	"properties", "required",    "title",
					       "$defs", "$schema",    "description", "definitions"};
	struct span_cursor member = {.rest = schema};

	while (span_next(&member)) {
		bool is_harmless = span_is(member.name, "additionalProperties") &&
				   (str_equal(member.value, STR("true")) ||
				    str_equal(member.value, STR("{}")));

		for (size_t i = 0; i < sizeof(harmless) / sizeof(harmless[0]); i++)
			is_harmless |= span_is(member.name, harmless[i]);
		if (!is_harmless)
			return false;
	}
	return true;
}

/* mcp-go gives a tool without annotations all four defaults of the protocol, which say nothing. */
static bool claims_write(struct str definition)
{
	bool denies_reading = is_literal(definition, "readOnlyHint", "false");
	bool is_destructive = is_literal(definition, "destructiveHint", "true");

	if (denies_reading && is_destructive && is_literal(definition, "idempotentHint", "false") &&
	    is_literal(definition, "openWorldHint", "true"))
		return false;
	return denies_reading || is_destructive;
}

unsigned mcp_tool_flags(struct str definition)
{
	struct str schema = SPAN_AT(definition, "outputSchema");
	bool has_schema = span_opens(schema, '{');

	return (is_literal(definition, "readOnlyHint", "true") ? 0u : TOOL_WRITES) |
	       (is_literal(definition, "idempotentHint", "true") ? 0u : TOOL_NOT_IDEMPOTENT) |
	       (is_literal(definition, "openWorldHint", "false") ? 0u : TOOL_OPEN_WORLD) |
	       (claims_write(definition) ? TOOL_CLAIMS_WRITE : 0u) |
	       (has_schema ? TOOL_HAS_OUTPUT_SCHEMA : 0u) |
	       (has_schema && is_open_schema(schema) ? 0u : TOOL_CLOSED_OUTPUT);
}

/* `options` are those of the command line, as in struct attach_hello. */
static bool matches(struct str name, const char *options, struct text_list configured)
{
	for (size_t i = 0; i < configured.count; i++) {
		if (fnmatch(configured.texts[i].at, name.at, 0) == 0)
			return true;
	}
	for (const char *at = options; *at; at += strlen(at) + 1) {
		if (fnmatch(at, name.at, 0) == 0)
			return true;
	}
	return false;
}

static struct mcp_kind write_kind(enum repeat_kind repeat, const char *reason)
{
	return (struct mcp_kind){.repeat = repeat, .reason = reason};
}

static struct mcp_kind chosen_kind(const char *reason)
{
	return (struct mcp_kind){.is_chosen = true, .repeat = REPEAT_GUARDED, .reason = reason};
}

static struct mcp_kind infer(enum mcp_name_meaning meaning, unsigned flags)
{
	/* Some servers give every tool the same hints. */
	if (!(flags & TOOL_NOT_IDEMPOTENT) && meaning != NAME_PAYS)
		return write_kind(REPEAT_IDEMPOTENT, "it has idempotentHint");
	switch (meaning) {
	case NAME_PAYS:
		return write_kind(REPEAT_GUARDED, "its name says that it may move money");
	case NAME_CREATES:
		return write_kind(REPEAT_GUARDED, "its name says that it may create, send or pay");
	case NAME_READS:
	case NAME_LOOKS_UP:
		return write_kind(REPEAT_FREE, "its name says that it probably reads");
	case NAME_SETS_STATE:
		return write_kind(REPEAT_SETS_STATE, "its name says that it sets state");
	case NAME_REPLACES_STATE:
		return write_kind(REPEAT_AFTER_WRITE, "its name says that it probably sets state");
	case NAME_DRIVES_SESSION:
		return write_kind(REPEAT_FREE, "its name says that it drives a session");
	case NAME_EDITS:
		if (!(flags & TOOL_OPEN_WORLD))
			return write_kind(REPEAT_AFTER_WRITE, "it has openWorldHint: false");
		break;
	case NAME_UNCLEAR:
		break;
	}
	return write_kind(REPEAT_GUARDED, "nothing says that it is safe to repeat");
}

struct mcp_kind mcp_tool_kind(const struct settings *settings, const struct attach_hello *hello,
			      struct str name, unsigned flags)
{
	static const struct settings_mcp_server unlisted;
	const struct settings_mcp_server *server =
		settings_mcp_server(settings, str_from(hello->name));
	const struct action *action = settings_tool_action(settings, str_from(hello->name), name);
	enum pattern_fit unused;
	const struct named_pattern *named = mcp_tool_pattern(settings, name, &unused);
	bool has_window, is_repeatable;
	struct mcp_write_name by_name;
	struct mcp_kind kind;

	if (!server)
		server = &unlisted;
	if (server->annotations == SETTINGS_ANNOTATIONS_IGNORE)
		flags |= TOOL_UNLISTED | TOOL_CLAIMS_WRITE; /* only a read pattern makes a read */
	if (action)
		return chosen_kind("it has an action");
	if (mcp_approve_matches(hello, name))
		return chosen_kind("it needs approval");
	if (named)
		return named->unique.count ? chosen_kind("--only gives it a business key")
					   : mcp_named_kind(settings, hello, name);
	if (matches(name, hello->read_patterns, server->read))
		return (struct mcp_kind){.is_read = true, .reason = "it matches a read pattern"};
	if (!(flags & TOOL_WRITES))
		return (struct mcp_kind){.is_read = true, .reason = "it has readOnlyHint"};
	if (settings_is_version_2(settings))
		return write_kind(REPEAT_GUARDED, "it has no action");
	if (matches(name, hello->guard_patterns, server->guard))
		return chosen_kind("it matches a guard pattern");
	has_window = hello->repeat_window_ms >= 0 || server->has_repeat_window ||
		     settings->mcp.has_repeat_window;
	is_repeatable = matches(name, hello->repeatable_patterns, server->repeatable);
	if (!is_repeatable && !(flags & TOOL_CLAIMS_WRITE) && name_is_read_tool(name))
		return (struct mcp_kind){.is_read = true,
					 .is_by_name = true,
					 .repeat = has_window ? REPEAT_GUARDED : REPEAT_FREE,
					 .reason = "its name says that it reads"};
	if (mcp_idempotent_matches(settings, hello, name))
		return write_kind(REPEAT_IDEMPOTENT, "it matches an idempotent pattern");
	if (has_window)
		return write_kind(REPEAT_GUARDED, "a repeat window is set");
	if (is_repeatable)
		return write_kind(REPEAT_FREE, "it matches a repeatable pattern");
	by_name = mcp_name_meaning_as_write(name);
	kind = infer(by_name.meaning, flags);
	kind.may_create = kind.repeat != REPEAT_GUARDED &&
			  infer(by_name.cautious, flags).repeat == REPEAT_GUARDED;
	return kind;
}

struct mcp_kind mcp_named_kind(const struct settings *settings, const struct attach_hello *hello,
			       struct str name)
{
	const struct settings_mcp_server *server =
		settings_mcp_server(settings, str_from(hello->name));
	struct mcp_kind kind = chosen_kind("it matches an --only pattern");
	const struct text_list none = {0};

	kind.may_create = true;
	if (matches(name, hello->repeatable_patterns, server ? server->repeatable : none) &&
	    !matches(name, hello->guard_patterns, server ? server->guard : none) &&
	    !mcp_approve_matches(hello, name))
		kind.repeat = REPEAT_FREE;
	return kind;
}

const struct named_pattern *mcp_tool_pattern(const struct settings *settings, struct str tool,
					     enum pattern_fit *out_fit)
{
	struct pattern_subject subject = {.method = STR(PATTERN_TOOL), .path = tool};

	return settings_named_pattern(settings, &subject, out_fit);
}

static bool is_named_on(const struct settings *settings, const char *server,
			const struct action *action)
{
	return action->tool.len && str_equal(action->server, str_from(server)) &&
	       (settings_is_version_2(settings) || settings_names_action(settings, action));
}

uint64_t mcp_tool_matches(const struct settings *settings, const char *server, struct str tool)
{
	struct pattern_subject subject = {.method = STR(PATTERN_TOOL), .path = tool};
	uint64_t matched = 0;

	_Static_assert(NAMED_PATTERNS_MAX <= 64, "each pattern needs a bit");
	for (size_t i = 0; i < settings->named.count; i++) {
		if (pattern_fit(settings->named.patterns[i].pattern, &subject) == FIT_EXACT)
			matched |= UINT64_C(1) << i;
	}
	for (size_t i = 0, bit = settings->named.count; i < settings->action_count && bit < 64;
	     i++) {
		const struct action *action = &settings->actions[i];

		if (is_named_on(settings, server, action))
			matched |= (uint64_t)str_equal(action->tool, tool) << bit++;
	}
	return matched;
}

void mcp_write_unmatched(const struct settings *settings, const char *server, uint64_t matched,
			 struct buf *out)
{
	for (size_t i = 0; i < settings->named.count; i++) {
		const struct named_pattern *named = &settings->named.patterns[i];

		if (!(matched >> i & 1) && strcmp(named->pattern, PATTERN_TOOL) == 0)
			buf_printf(out,
				   "counterfoil: --only '%s' matches none of the server's tools, "
				   "so it protects nothing\n",
				   named->text.at);
	}
	for (size_t i = 0, bit = settings->named.count; i < settings->action_count && bit < 64;
	     i++) {
		const struct action *action = &settings->actions[i];

		if (is_named_on(settings, server, action) && !(matched >> bit++ & 1))
			buf_printf(out,
				   "counterfoil: the action %s matches none of the server's tools, "
				   "so it protects nothing\n",
				   action->name.at);
	}
}

bool mcp_idempotent_matches(const struct settings *settings, const struct attach_hello *hello,
			    struct str tool)
{
	const struct settings_mcp_server *server =
		settings_mcp_server(settings, str_from(hello->name));

	return matches(tool, hello->idempotent_patterns,
		       server ? server->idempotent : (struct text_list){0});
}

bool mcp_guard_matches(const struct attach_hello *hello, struct str tool)
{
	return matches(tool, hello->guard_patterns, (struct text_list){0});
}

bool mcp_approve_matches(const struct attach_hello *hello, struct str tool)
{
	char trimmed[PADDED_NAME_SIZE];

	if (!hello->approve_patterns[0])
		return false;
	snprintf(trimmed, sizeof(trimmed), "%.*s", STR_ARG(str_trim(tool)));
	for (const char *at = hello->approve_patterns; *at; at += strlen(at) + 1) {
		if (fnmatch(at, tool.at, 0) == 0 || fnmatch(at, trimmed, FNM_CASEFOLD) == 0)
			return true;
	}
	return false;
}

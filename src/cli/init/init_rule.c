/* Reads and checks a write's rules before any real write is made (see init_rule.h). */
#include "cli/init/init_rule.h"

#include "cli/command.h"
#include "config/check/check_command.h"
#include "config/settings/values.h"
#include "core/text.h"
#include "drill/command/snippet.h"
#include "drill/search/search.h"

#include <stdlib.h>

#define TOO_LONG "it is too long"

/* Removes " for DURATION" from the end, and returns the duration. */
static struct str take_duration(struct str *text)
{
	struct str duration = str_trim(str_after(*text, STR(" for ")));

	*text = str_trim(str_of(text->at, str_index(*text, STR(" for "))));
	return duration;
}

enum clause {
	CLAUSE_PATTERN,
	CLAUSE_BY,
	CLAUSE_PER,
	CLAUSE_FOR,
	CLAUSE_HOLD,
	CLAUSE_CONFIRM,
	CLAUSES
};

/* CLAUSE_PATTERN for any other word. */
static enum clause clause_of(struct str word)
{
	static const char *const keywords[CLAUSES] = {"", "by", "per", "for", "hold", "confirm"};

	for (enum clause clause = CLAUSE_BY; clause < CLAUSES; clause++) {
		if (str_equal(word, str_from(keywords[clause])))
			return clause;
	}
	return CLAUSE_PATTERN;
}

bool init_rule_starts_with_keyword(struct str text)
{
	size_t len = str_find(text, ' ');
	enum clause first = clause_of(str_cut(text, len));

	return first == CLAUSE_CONFIRM || (first && len < text.len);
}

/* Each text follows its keyword; `at` is NULL if the rule lacks that. NULL, or what is wrong. */
static const char *split_clauses(struct str text, struct str out[CLAUSES])
{
	enum clause current = CLAUSE_PATTERN, next;
	struct str word;

	while (str_split(&text, ' ', &word)) {
		struct str *clause = &out[current];
		/* A field can have a keyword's name. */
		bool is_field =
			current == CLAUSE_BY && (!clause->len || str_ends_with(*clause, STR(",")));

		next = is_field ? CLAUSE_PATTERN : clause_of(word);
		if (next && out[next].at)
			return "give each of `by`, `per`, `for`, `hold` and `confirm` only once";
		if (next) {
			current = next;
			out[current] = STR("");
		} else if (word.len) {
			clause->at = clause->len ? clause->at : word.at;
			clause->len = (size_t)(word.at + word.len - clause->at);
		}
	}
	if (out[CLAUSE_CONFIRM].at && !out[CLAUSE_PER].at)
		out[CLAUSE_PER] = STR("content");
	return NULL;
}

static const char *check_clauses(const struct str clauses[CLAUSES])
{
	struct str per = clauses[CLAUSE_PER];
	bool is_per_content = str_equal(per, STR("content"));

	if (clauses[CLAUSE_CONFIRM].len)
		return "`confirm` takes no value";
	if (clauses[CLAUSE_CONFIRM].at && (!is_per_content || clauses[CLAUSE_BY].at))
		return "`confirm` is for a write without an ID; use it without `by` and `per task`";
	if (clauses[CLAUSE_HOLD].at && !is_per_content)
		return "`hold` needs `per content`";
	if (clauses[CLAUSE_HOLD].at && !value_duration(clauses[CLAUSE_HOLD], &(int64_t){0}))
		return "after `hold`, give a duration such as 0s";
	if (clauses[CLAUSE_FOR].at && !clauses[CLAUSE_FOR].len)
		return "after `for`, give a duration such as 10m";
	if (is_per_content && clauses[CLAUSE_BY].at)
		return "`per content` already covers every field and any task; use it without `by` "
		       "and `per task`";
	if (per.at ? !is_per_content && !str_equal(per, STR("task")) : !clauses[CLAUSE_BY].at)
		return "it needs `by`, `per task`, `per content` or `confirm`; write PATTERN "
		       "[by FIELD,...] [per task] [for DURATION], PATTERN per content "
		       "[for DURATION] [hold DURATION], or for a model PATTERN confirm";
	return NULL;
}

/* A segment such as {owner} matches as * does. */
static struct str without_names(struct str pattern, struct arena *mem)
{
	struct str segment;
	struct buf out;

	buf_init(&out, REQUEST_PATTERNS_SIZE);
	while (str_split(&pattern, '/', &segment)) {
		bool is_name =
			segment.len > 2 && segment.at[0] == '{' &&
			str_ends_with(segment, STR("}")) &&
			route_leading_name(str_from_index(segment, 1)).len + 2 == segment.len;

		buf_append_str(&out, is_name ? STR("*") : segment);
		buf_append_str(&out, pattern.at ? STR("/") : STR(""));
	}
	return text_take(&out, mem);
}

static const char *read_protect(struct init_rule *rule, struct str text, struct arena *mem)
{
	struct str clauses[CLAUSES] = {0}, plain;
	const char *wrong = split_clauses(text, clauses);

	wrong = wrong ? wrong : check_clauses(clauses);
	if (wrong)
		return wrong;
	plain = without_names(clauses[CLAUSE_PATTERN], mem);
	if (clauses[CLAUSE_BY].at)
		plain = arena_printf(mem, "%.*s by %.*s", STR_ARG(plain),
				     STR_ARG(clauses[CLAUSE_BY]));
	wrong = named_pattern_read(plain, mem, &rule->named);
	rule->named.text = text;
	rule->named.unique.is_per_task = str_equal(clauses[CLAUSE_PER], STR("task"));
	rule->named.unique.is_per_content = str_equal(clauses[CLAUSE_PER], STR("content"));
	rule->duration = clauses[CLAUSE_FOR];
	rule->confirms = clauses[CLAUSE_CONFIRM].at != NULL;
	rule->hold = rule->confirms && !clauses[CLAUSE_HOLD].at ? STR("0s") : clauses[CLAUSE_HOLD];
	rule->glob = str_trim(str_after(clauses[CLAUSE_PATTERN], STR(" ")));
	return wrong;
}

static const char *read_may_differ(struct init_rule *rule, struct str text, struct arena *mem)
{
	struct str name;

	while (str_split(&text, ',', &name)) {
		struct str *list = &rule->may_differ;

		name = str_trim(name);
		rule->differing =
			arena_printf(mem, "%.*s%.*s,", STR_ARG(rule->differing), STR_ARG(name));
		if (str_starts_with_nocase(name, STR("header:"))) {
			name = str_after(name, STR(":"));
			list = &rule->ignored_headers;
		}
		if (!name.len || str_contains(name, STR(" ")))
			return "list the fields with commas between them, as in memo,/lines/*/note";
		*list = arena_join(mem, *list, ", ", snippet_scalar(name, mem));
	}
	return NULL;
}

static const char *read_downstream_key(struct init_rule *rule, struct str text, struct arena *mem)
{
	struct str duration = take_duration(&text), field = str_after(text, STR("field:"));

	if (rule->downstream_key.len)
		return "this write already has one; keep one of them";
	if (rule->confirms) /* a resend is safe, and needs no decision */
		rule->hold = STR("");
	if (field.len)
		rule->key_pointer = snippet_scalar(payload_pointer(field, mem), mem);
	text = snippet_scalar(field.len ? field : text, mem);
	duration = duration.len ? snippet_scalar(duration, mem) : STR("1h");
	rule->downstream_key =
		arena_printf(mem, "%s: %.*s, for: %.*s", field.len ? "field" : "header",
			     STR_ARG(text), STR_ARG(duration));
	return NULL;
}

static bool is_tool(const struct init_rule *rule)
{
	return strcmp(rule->named.pattern, PATTERN_TOOL) == 0;
}

static const char *read_marker(struct init_rule *rule, struct str text, struct arena *mem)
{
	const struct rule_unique *key = &rule->named.unique;
	struct str pointer = payload_pointer(text, mem);

	if (rule->search.marker.len)
		return "this write already has one; keep one of them";
	if (!value_is_member(text) || !value_is_pointer(pointer) || !json_is_utf8(text) ||
	    str_contains(text, STR(",")) || str_contains(text, STR(" ")) ||
	    str_starts_with_nocase(text, STR("header:")))
		return "give one field of the body, as in text or /metadata/ref";
	for (size_t i = 0; i < key->count; i++) {
		if (str_equal(key->by[i].pointer, pointer))
			return "a marker would change the business key at the API; mark another "
			       "field, or search by the key without a marker";
	}
	rule->search.marker = pointer;
	return NULL;
}

static const char *read_finish(struct init_rule *rule, struct str text)
{
	if (rule->finish.len)
		return "this write already has one; keep one of them";
	if (!value_duration(text, &(int64_t){0}))
		return "give a duration such as 10m";
	if (is_tool(rule))
		return "the gateway cannot finish a tool call, whose server ends with its client; "
		       "remove it";
	if (rule->confirms)
		return "with `confirm`, only the model's retry sends a missing write; remove it";
	if (rule->search.settings.len && !rule->search.marker.len &&
	    rule_allows_equal_writes(&rule->named.unique))
		return "without a business key in `by`, only --search with --marker can prove a "
		       "write absent";
	rule->finish = text;
	return NULL;
}

static const char *read_search(struct init_rule *rule, struct str text, bool is_command,
			       struct arena *mem)
{
	if (rule->search.settings.len)
		return "this write already has a search; keep one of them";
	if (!is_command && is_tool(rule) != str_starts_with(text, STR(PATTERN_TOOL)))
		return is_tool(rule)
			       ? "search for a tool's write with tool:NAME JSON, or with a command"
			       : "search for this write with GET PATH, POST PATH JSON or a command";
	if (is_command && rule->confirms)
		return "with `confirm`, give --search a request that lists these writes";
	if (is_command && rule->search.marker.len)
		return "--marker works only with --search; write a program's marker by hand";
	rule->search.is_command = is_command;
	return search_read(text,
			   is_command				       ? SEARCH_COMMAND
			   : rule->search.marker.len || rule->confirms ? SEARCH_SCAN
								       : SEARCH_BY_KEY,
			   mem, &rule->search.settings);
}

/* The caller frees *out_settings. */
static const char *parse(struct str text, const char *file,
			 const struct settings_override *override, struct arena *mem,
			 struct settings **out_settings)
{
	[[gnu::cleanup(settings_report_fini)]] struct settings_report report = {};
	struct str wrong = {0};
	int r;

	r = settings_parse(text, file ? file : "init", override, out_settings, &report);
	if (r != 0 && report.count)
		wrong = arena_printf(mem, "%s; %s", report.errors[0].what, report.errors[0].mend);
	return r != 0 && !wrong.at ? TOO_LONG : wrong.at;
}

const char *init_file_error(struct str text, const char *file, struct arena *mem)
{
	struct settings *settings = NULL;
	const char *wrong = parse(text, file, &(struct settings_override){.is_background = true},
				  mem, &settings);

	settings_free(settings);
	return wrong;
}

/* What a search becomes at best. Without a search, a profile may have a faster probe. */
static void write_best_probe(const struct init_rule *rule, struct arena *mem, struct buf *out)
{
	struct str marker = rule->search.marker.len ? snippet_scalar(rule->search.marker, mem)
						    : STR("/counterfoil");

	if (rule->search.is_command)
		buf_printf(out, "    probe:\n%.*s      settle: " INIT_SETTLE "\n",
			   STR_ARG(rule->search.settings));
	else if (rule->search.settings.len || rule->finish.len)
		buf_printf(out,
			   "    marker: {at: %.*s}\n"
			   "    probe: {%s, scan: {items: /a, consistent: true}, settle: %s}\n",
			   STR_ARG(marker),
			   is_tool(rule) ? "call: list, with: {a: 1}"
					 : "get: /, found: {status: 200}",
			   rule->search.settings.len ? INIT_SETTLE : "0s");
	if (rule->finish.len)
		buf_printf(out, "    finish: %.*s\n", STR_ARG(rule->finish));
}

/* Parses a file that has only this rule. */
static const char *check(const struct init_rule *rule, struct arena *mem)
{
	struct settings *settings = NULL;
	const char *wrong;
	[[gnu::cleanup(buf_fini)]] struct buf text = {.max = SETTINGS_FILE_MAX};

	buf_printf(&text,
		   "version: 2\nupstreams: {default: {url: \"http://127.0.0.1:1\"}}\n"
		   "mcp_servers: {server: {}}\nactions:\n  write:\n    %s\n",
		   is_tool(rule) ? "tool: server/write" : "route: POST /");
	init_rule_write(rule, STR(""), mem, &text);
	write_best_probe(rule, mem, &text);
	if (rule->ignored_headers.len)
		buf_printf(&text, "tokens: {ignore_headers: [%.*s]}\n",
			   STR_ARG(rule->ignored_headers));
	wrong = parse(buf_str(&text), rule->file, NULL, mem, &settings);
	if (!wrong && rule->search.is_command &&
	    !probe_command_is_installed(settings->actions[0].probe.command,
					str_from(getenv("PATH"))))
		wrong = "its program is missing or not executable; give its path from the file's "
			"directory, as in ./find";
	settings_free(settings);
	return wrong;
}

const char *init_rule_read(struct init_rule *rule, enum init_part part, struct str text,
			   struct arena *mem)
{
	struct init_rule next = *rule;
	const char *wrong;

	text = arena_str(mem, str_trim(text));
	if (!text.at || text.len >= REQUEST_PATTERNS_SIZE)
		return TOO_LONG;
	if (part == INIT_PROTECT)
		wrong = read_protect(&next, text, mem);
	else if (part == INIT_MAY_DIFFER)
		wrong = read_may_differ(&next, text, mem);
	else if (part == INIT_DOWNSTREAM_KEY)
		wrong = read_downstream_key(&next, text, mem);
	else if (part == INIT_MARKER)
		wrong = read_marker(&next, text, mem);
	else if (part == INIT_FINISH)
		wrong = read_finish(&next, text);
	else
		wrong = read_search(&next, text, part == INIT_COMMAND, mem);
	wrong = wrong ? wrong : check(&next, mem);
	if (!wrong)
		*rule = next;
	return wrong;
}

static void write_per_content(const struct init_rule *rule, struct str duration, struct buf *out)
{
	/* A tool's action has `confirm` by default. */
	bool is_tool = strcmp(rule->named.pattern, PATTERN_TOOL) == 0;

	buf_printf(out, "per: content%s", rule->confirms ? ", confirm: true" : "");
	if (rule->duration.len)
		buf_printf(out, ", for: %.*s", STR_ARG(duration));
	if (rule->hold.len)
		buf_printf(out, ", hold: %.*s", STR_ARG(rule->hold));
	buf_printf(out, "}   # %s\n",
		   rule->confirms ? "the model decides whether to repeat it"
		   : rule->hold.len && is_tool
			   ? "if the outcome is unknown, a retry after this wait is refused once, "
			     "then sent, and may write twice"
		   : rule->hold.len ? "if the outcome is unknown, a retry after this wait is sent, "
				      "and may write twice"
		   : rule->duration.len ? "also replays an intended repeat"
					: "a repeat after a delivered result is a new write");
}

/* In a profile's route, only a pointer keeps a field apart from a parameter of its name. */
void init_rule_write(const struct init_rule *rule, struct str parameters, struct arena *mem,
		     struct buf *out)
{
	const struct rule_unique *key = &rule->named.unique;
	struct str duration = rule->duration.len ? snippet_scalar(rule->duration, mem) : STR("30d");
	struct str listed = arena_printf(mem, " %.*s", STR_ARG(parameters)), by = parameters;

	for (size_t i = 0; i < key->count; i++) {
		const struct rule_part *part = &key->by[i];
		bool is_listed =
			str_contains(listed, arena_printf(mem, " %.*s,", STR_ARG(part->name)));
		struct str field = snippet_scalar(is_listed || str_contains(part->name, STR("["))
							  ? part->pointer
							  : part->name,
						  mem);

		if (part->pointer.len || !is_listed)
			by = arena_printf(mem, "%.*s%.*s, ", STR_ARG(by), STR_ARG(field));
	}
	buf_printf(out, "    unique: {%s", key->is_per_task ? "per: task, " : "");
	if (key->count && by.len)
		buf_printf(out, "by: [%.*s], ", (int)(by.len - strlen(", ")), by.at);
	if (!key->is_per_content)
		buf_printf(out, "for: %.*s}\n", STR_ARG(duration));
	else
		write_per_content(rule, duration, out);
	if (rule->may_differ.len)
		buf_printf(out, "    may_differ: [%s]\n", rule->may_differ.at);
	if (rule->downstream_key.len)
		buf_printf(out, "    downstream_key: {%s}\n", rule->downstream_key.at);
	if (rule->key_pointer.len)
		buf_printf(out,
			   "    token: {from: body, pointer: %.*s}   # replaces a client's own "
			   "value\n",
			   STR_ARG(rule->key_pointer));
}

bool init_rule_ask(struct init_rule *rule, enum init_part part, struct arena *mem)
{
	static const char *const questions[] = {
		[INIT_MAY_DIFFER] = "Which fields may differ on a retry, such as a memo or a "
				    "time?\n  (with commas; Enter for none)",
		[INIT_DOWNSTREAM_KEY] =
			"In which header does the API honour an idempotency key? (Enter for none)",
		[INIT_SEARCH] = "Which search finds it? Type GET PATH, POST PATH JSON, tool:NAME "
				"JSON or\n  "
				"command:PROGRAM, with {FIELD} for a value. (Enter for none)",
	};
	const char *question = questions[part];
	char line[INIT_LINE_SIZE];

	if (part == INIT_SEARCH && rule->confirms)
		question = is_tool(rule)
				   ? "Which tool lists it? Type tool:NAME JSON. (Enter for none)"
				   : "Which request lists it? Type GET PATH. (Enter for none)";
	while (init_ask(question, line) && str_trim(str_from(line)).len) {
		struct str text = str_trim(str_from(line));
		const char *wrong =
			part == INIT_SEARCH && str_starts_with(text, STR("command:"))
				? init_rule_read(rule, INIT_COMMAND, str_after(text, STR(":")), mem)
				: init_rule_read(rule, part, text, mem);

		if (!wrong)
			return true;
		command_message("%s", wrong);
	}
	return false;
}

bool init_ask(const char *question, char out[INIT_LINE_SIZE])
{
	fprintf(stderr, "  %s ", question);
	if (!fgets(out, INIT_LINE_SIZE, stdin))
		return false;
	out[strcspn(out, "\r\n")] = '\0';
	return true;
}

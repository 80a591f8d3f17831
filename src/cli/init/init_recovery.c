/*
 * What an action does after an unknown outcome: writes its `finish`, or names the user's choices.
 *
 * Only the user asks for `finish` or `hold`, because a late write can undo a later one, and a
 * repeated one can do harm.
 */
#include "base/shell_word.h"
#include "cli/init/init_file.h"
#include "config/settings/values.h"

#define SUGGESTED   INIT_FINISH_SUGGESTED
#define TRY_ANOTHER "keep this rule, or try another --search (docs/reference/probes.md)"
#define ADD_FINISH                                                                                 \
	"a missing write is made only if its client retries. Unless a late one can do harm, add "  \
	"--finish " SUGGESTED
enum { SUGGESTED_MS = 10 * 60 * 1000 };

bool init_recovery_write_finish(const struct init_writes *all, const struct init_write *write,
				enum search_proof proof, struct arena *mem, struct buf *out)
{
	const char *wrong = NULL;
	size_t start = out->len;

	buf_printf(out,
		   "    finish: %.*s   # the gateway sends a missing write, even if its client has "
		   "gone\n",
		   STR_ARG(write->rule.finish));
	if (proof != SEARCH_PROVED_BOTH && !write->request->has_probe)
		wrong = proof ? "its search cannot prove that a write is absent"
			      : "it has no probe that could prove a write absent";
	else
		wrong = init_file_error(buf_str(out), all->file, mem);
	if (!wrong)
		return true;
	out->len = start;
	init_note(write, "--finish is refused: %s", str_from(wrong));
	return false;
}

static bool has_long_period(const struct init_write *write)
{
	int64_t ms = 0;

	if (!write->rule.duration.len)
		return !write->rule.named.unique.is_per_content;
	return !value_duration(write->rule.duration, &ms) || ms >= SUGGESTED_MS;
}

/* The user's rule for this route alone. A suggestion never changes which repeats it drops. */
static const char *rule_of(const struct init_write *write, const char *ending, struct arena *mem)
{
	const struct rule_unique *key = &write->rule.named.unique;
	struct str period = write->rule.duration, text = write->route;

	for (size_t i = 0; i < key->count; i++)
		text = arena_printf(mem, "%.*s%s%.*s", STR_ARG(text), i ? "," : " by ",
				    STR_ARG(key->by[i].name));
	text = arena_printf(mem, "%.*s%s%s%.*s%s", STR_ARG(text),
			    key->is_per_content ? " per content"
			    : key->is_per_task	? " per task"
						: "",
			    period.len ? " for " : "", STR_ARG(period), ending);
	return text.at ? text.at : "";
}

void init_recovery_advise(const struct init_write *write, enum search_proof proof,
			  struct arena *mem)
{
	const struct rule_unique *key = &write->rule.named.unique;
	bool is_tool = write->request->kind == TRACED_TOOL;
	const char *list = write->list;

	if (proof == SEARCH_PROVED_BOTH) {
		if (!is_tool)
			init_note(write,
				  write->notes->is_collecting ? "a lost write needs a retry or "
								"--finish (docs/reference/run.md)"
				  : has_long_period(write)    ? ADD_FINISH
							      : ADD_FINISH
					  ". That needs `for " SUGGESTED
					  "` in its rule, which also drops an "
					  "intended repeat, so do not use it for money",
				  STR(""));
		return;
	}
	if (!list && write->request->kind == TRACED_HTTP && rule_allows_equal_writes(key))
		list = arena_printf(mem, "GET %s", str_after(write->route, STR(" ")).at).at;
	init_note(
		write,
		write->list ? "a guessed list proves no absence. If it hides nothing, use"
		: proof && write->notes->is_collecting ? TRY_ANOTHER
		: proof ? "a write that never arrived waits for an operator. Either " TRY_ANOTHER
			: "no probe, so an unknown outcome waits for an operator. Either keep this "
			  "rule, or add a --search (docs/reference/probes.md)",
		arena_printf(mem, "--protect %s --search %s%s%s",
			     SHELL_WORD(rule_of(write, "", mem)),
			     SHELL_WORD(list ? list : "REQUEST"),
			     rule_allows_equal_writes(key) ? " --marker FIELD" : "",
			     is_tool || !has_long_period(write) ? "" : " --finish " SUGGESTED));
	if (key->is_per_content)
		init_note(write, "if losing it is worse than repeating it, use `hold 0s` instead",
			  arena_printf(mem, "--protect %s",
				       SHELL_WORD(rule_of(write, " hold 0s", mem))));
}

bool init_recovery_can_search(const struct init_write *write)
{
	return write->accepted_count && (write->rule.search.marker.len || write->rule.confirms ||
					 !rule_allows_equal_writes(&write->rule.named.unique));
}

enum way { WAY_SEARCH, WAY_FINISH, WAY_KEY, WAY_REPEAT, WAY_OPERATOR, WAYS };

static const struct {
	const char *name, *effect;
} ways[WAYS] = {
	{"search", "look for it, and send its retry if it is missing"},
	{"finish", "the same, and send it even without a retry, for " SUGGESTED},
	{"key", "resend it with an idempotency key that the API honours"},
	{"repeat", "send the retry of a `per content` write, which may repeat it"},
	{"operator", "hold its retries until a person decides"},
};

static bool is_possible(enum way way, const struct init_write *write)
{
	bool has_probe = write->request->has_probe, is_tool = write->request->kind == TRACED_TOOL;

	if (!write->count || write->choice != MARKED_NAMED || write->request->key ||
	    write->rule.finish.len || init_rule_has_recovery(&write->rule))
		return false;
	if (way == WAY_SEARCH || way == WAY_FINISH)
		return (has_probe || init_recovery_can_search(write)) &&
		       (way == WAY_SEARCH || (!is_tool && has_long_period(write)));
	if (way == WAY_REPEAT)
		return !has_probe && write->rule.named.unique.is_per_content;
	return !has_probe && (way == WAY_OPERATOR || !is_tool);
}

/* Enter takes a way that never sends more than a client asks for. */
static enum way ask_way(const bool is_offered[WAYS], struct arena *mem)
{
	enum way usual = is_offered[WAY_SEARCH] ? WAY_SEARCH : WAY_OPERATOR;
	char line[INIT_LINE_SIZE];

	if (!is_offered[WAY_FINISH] && !is_offered[WAY_KEY] && !is_offered[WAY_REPEAT])
		return usual;
	fputs("\nHow should the gateway recover a write whose outcome is unknown?\n", stderr);
	for (enum way way = 0; way < WAYS; way++) {
		if (is_offered[way])
			fprintf(stderr, "  (%c)%-9s%s\n", ways[way].name[0], ways[way].name + 1,
				ways[way].effect);
	}
	while (init_ask(arena_printf(mem, "Which one? [%c]", ways[usual].name[0]).at, line) &&
	       str_trim(str_from(line)).len) {
		for (enum way way = 0; way < WAYS; way++) {
			if (is_offered[way] && str_starts_with_nocase(str_from(ways[way].name),
								      str_trim(str_from(line))))
				return way;
		}
	}
	return usual;
}

void init_recovery_ask(struct init_writes *all, struct arena *mem)
{
	struct init_write *end = all->writes + all->count;
	bool is_offered[WAYS] = {0};
	enum way way;

	for (const struct init_write *write = all->writes; write < end; write++) {
		for (way = 0; way < WAYS; way++)
			is_offered[way] |= is_possible(way, write);
	}
	way = ask_way(is_offered, mem);
	for (struct init_write *write = all->writes; write < end; write++) {
		write->asks_search = way <= WAY_FINISH && is_possible(WAY_SEARCH, write);
		if (!is_possible(way, write))
			continue;
		write->wants_finish = way == WAY_FINISH;
		if (way == WAY_REPEAT)
			write->rule.hold = STR("0s");
		if (way == WAY_KEY) {
			init_print_heading(write);
			init_rule_ask(&write->rule, INIT_DOWNSTREAM_KEY, mem);
		}
	}
}

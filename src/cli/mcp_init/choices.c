/* Offers remote servers and tools to a user who gave no rule (see rules.h). */
#include "cli/mcp_init/rules.h"

#include "base/line_wrap.h"
#include "base/shell_word.h"
#include "base/terminal.h"
#include "cli/command.h"
#include "cli/mcp_init/profile_offer.h"
#include "core/name_words.h"

#include <sys/param.h>

enum { NUMBER_WIDTH = 6, TITLE_WIDTH = 34, TITLE_WIDTH_MAX = 52, DESCRIPTION_WIDTH = 38 };
enum { SUGGESTED_SHOWN_MAX = 24 };

struct offer {
	struct found_tool **tools;
	size_t count;
	size_t suggested; /* these come first */
};

/*
 * Guesses from its name what a tool does. The user confirms the guess. Pure.
 *
 * The first known word of a name decides, as in issue__create or get_post. A name without one is a
 * write, because a needless rule costs one refused call and a missing one may cost a duplicate.
 */

/* In the order in which `mcp init` lists them. Only the first is protected by default. */
enum tool_effect {
	EFFECT_WRITE, /* a repeat may add a second effect */
	EFFECT_OVERWRITE,
	EFFECT_DELETE,
	EFFECT_COMMAND,
	EFFECT_NAVIGATE,
	EFFECT_READ,
	EFFECT_IDEMPOTENT, /* by its annotation, whatever its name */
	EFFECTS
};

/*
 * In the format of name_words.h. Two words in a row are written as one, and outrank either.
 * A word that often names a resource, such as order or issue, must be in no list.
 */
static const char *const effect_words[] = {
	[EFFECT_WRITE] =
		"add append buy copy create duplicate fork forward insert invite new pay place "
		"post publish reply resend send share submit trigger upload checkin "
		"checkout movefunds movemoney",
	[EFFECT_OVERWRITE] =
		"activate assign change close configure deactivate disable edit enable "
		"lock mark modify move overwrite patch pause put rename reopen replace reset "
		"resolve restore resume set switch sync unassign unlock update upsert writefile",
	[EFFECT_DELETE] = "archive cancel clean cleanup clear del delete destroy discard "
			  "disconnect drop kill prune purge remove revoke stop terminate trash "
			  "unarchive uninstall unlink",
	[EFFECT_COMMAND] = "bash cmd command compile eval evaluate exec lint repl script shell sql "
			   "terminal test tests runbuild runcode executecode runpython "
			   "executepython startprocess",
	[EFFECT_NAVIGATE] = "browser playwright puppeteer click connect drag fill focus goto hover "
			    "navigate press resize screenshot scroll select wait openfile openpage "
			    "openurl newpage newtab",
	[EFFECT_READ] =
		"analyze browse check compare count describe details diff download explain "
		"fetch find get help history info inspect list logs lookup ping preview query "
		"read retrieve search show stats status validate verify view whoami",
};

/* These outrank an earlier word, which may name a resource or a product, as in list_add_member. */
static const char creating_words[] = "add append create send submit";
/* These name neither, so only a creating word at the end outranks them. */
static const char reading_verbs[] = "describe explain fetch get preview read retrieve validate";
/* Only as the last word, because run_payroll and execute_trade are writes. */
static const char final_command_words[] = "execute run";

/* EFFECTS if it is unknown. */
static enum tool_effect effect_at(const struct words *name, size_t at)
{
	for (size_t count = at + 1 < name->count ? 2 : 1; count; count--) {
		const struct words part = {{name->at[at], name->at[at + count - 1]}, count};

		for (enum tool_effect effect = EFFECT_WRITE; effect <= EFFECT_READ; effect++) {
			if (words_are(effect_words[effect], &part))
				return effect;
		}
	}
	return EFFECTS;
}

static enum tool_effect effect_of_part(const struct words *part)
{
	enum tool_effect effect = EFFECTS;
	bool is_reading = false;

	if (words_end_in(creating_words, part))
		return EFFECT_WRITE;
	for (size_t i = 0; i < part->count; i++) {
		enum tool_effect own = effect_at(part, i);
		/* As in create_or_update_file. */
		bool follows_or = i && name_is_among(part->at[i - 1], "or");

		if (effect == EFFECTS ||
		    (follows_or ? own == EFFECT_OVERWRITE
				: !is_reading && name_is_among(part->at[i], creating_words)))
			effect = own;
		is_reading |= name_is_among(part->at[i], reading_verbs);
	}
	if (effect != EFFECTS)
		return effect;
	return words_end_in(final_command_words, part) ? EFFECT_COMMAND : EFFECT_WRITE;
}

/*
 * `text` is the name. Each part around "and" is judged alone. One that writes decides, or else the
 * first.
 */
static enum tool_effect tool_effect_guess(struct str text)
{
	const struct words name = words_of_operation(text);
	enum tool_effect effect = EFFECTS;

	for (size_t i = 0; i <= name.count; i++) {
		struct words part = {0};
		enum tool_effect own;

		while (i < name.count && !name_is_among(name.at[i], "and"))
			part.at[part.count++] = name.at[i++];
		own = effect_of_part(&part);
		if (effect == EFFECTS || own == EFFECT_WRITE)
			effect = own;
	}
	return effect;
}

static const char *const headings[EFFECTS] = {
	[EFFECT_WRITE] = "These tools may write, so a retry could repeat their effect:",
	[EFFECT_OVERWRITE] = "These seem to overwrite:",
	[EFFECT_DELETE] = "These seem to delete:",
	[EFFECT_COMMAND] = "These seem to run a command:",
	[EFFECT_NAVIGATE] = "These seem to navigate:",
	[EFFECT_READ] = "These seem to read:",
	[EFFECT_IDEMPOTENT] = "Their server marks these as safe to repeat:",
};

static void print_tool(const struct found_tool *tool, size_t number, size_t title_width,
		       struct editor *editor)
{
	struct str description = span_text(editor, SPAN_AT(tool->definition, "description"));
	size_t columns = line_columns(stdout), room;
	[[gnu::cleanup(buf_fini)]] struct buf line = {.max = (size_t)4 * INIT_LINE_SIZE};

	terminal_append(&line, tool->title);
	while (terminal_width(buf_str(&line)) < title_width && buf_append_byte(&line, ' ') == 0)
		continue;
	buf_append_byte(&line, ' ');
	description = str_from_index(description, str_span(description, " \t\r\n"));
	room = columns - MIN(columns, NUMBER_WIDTH + terminal_width(buf_str(&line)));
	if (!columns || room > 1)
		terminal_append_cut(&line, str_cut(description, str_find(description, '\n')),
				    columns ? room : DESCRIPTION_WIDTH);
	printf("%4zu  %.*s\n", number, STR_ARG(str_trim(buf_str(&line))));
}

static void print_group(struct offer *offer, struct found *found, enum tool_effect effect,
			size_t title_width)
{
	size_t before = offer->count;

	for (const struct found_server *server = found->servers; offer->tools && server;
	     server = server->next) {
		for (struct found_tool *tool = server->tools; tool; tool = tool->next) {
			if (!tool->may_write ||
			    effect != (tool->may_repeat ? tool_effect_guess(tool->name)
							: EFFECT_IDEMPOTENT))
				continue;
			if (offer->count == before)
				printf("%s%s\n", before ? "" : "\n", headings[effect]);
			offer->tools[offer->count++] = tool;
			print_tool(tool, offer->count, title_width, &found->editor);
		}
	}
	if (effect == EFFECT_WRITE)
		offer->suggested = offer->count;
}

/* A long list scrolls its first rows away, so this repeats their names. */
static void print_suggestion(const struct offer *offer, struct arena *mem)
{
	struct str names = STR("");

	for (size_t i = 0; i < offer->suggested; i++)
		names = arena_printf(mem, "%.*s%s\n", STR_ARG(names), offer->tools[i]->title.at);
	if (offer->suggested)
		line_print(stdout, "",
			   arena_printf(mem, "Suggested: %s.",
					found_names(names, SUGGESTED_SHOWN_MAX, mem)));
}

/* Its count is 0 after a message. */
static struct offer print_offer(struct found *found)
{
	struct offer offer = {0};
	size_t all = 0, width = TITLE_WIDTH;

	for (const struct found_server *server = found->servers; server; server = server->next) {
		for (const struct found_tool *tool = server->tools; tool; tool = tool->next) {
			all++;
			if (tool->may_write && line_columns(stdout))
				width = MAX(width,
					    MIN(terminal_width(tool->title) + 1, TITLE_WIDTH_MAX));
		}
	}
	offer.tools = arena_alloc(&found->editor.mem, (all + 1) * sizeof(struct found_tool *));
	for (enum tool_effect effect = EFFECT_WRITE; effect < EFFECTS; effect++)
		print_group(&offer, found, effect, width);
	print_suggestion(&offer, &found->editor.mem);
	fflush(stdout);
	if (!offer.count && !profile_offers_have_choice(found))
		command_message("found no tool that may write");
	return offer;
}

/* Reads numbers and ranges from 1 to `count`. False after a message. */
static bool read_numbers(struct str answer, size_t count, bool *out_chosen)
{
	memset(out_chosen, 0, count * sizeof(*out_chosen));
	if (name_is_among(answer, "0 none"))
		return true;
	while ((answer = str_from_index(answer, str_span(answer, ", \t"))).len) {
		struct str word = str_cut(answer, strcspn(answer.at, ", \t"));
		struct str start = str_cut(word, str_find(word, '-'));
		uint64_t first, last;

		if (!str_to_u64(start, count, &first) || !first ||
		    !str_to_u64(start.len < word.len ? str_after(word, STR("-")) : start, count,
				&last) ||
		    last < first) {
			command_message("give numbers from 1 to %zu, as in 1 3 5-8", count);
			return false;
		}
		while (first <= last)
			out_chosen[first++ - 1] = true;
		answer = str_from_index(answer, word.len);
	}
	return true;
}

/* Whether each of `count` items was chosen. Enter takes the first `suggested`. NULL at the end of
 * the input. */
static const bool *ask_numbers(const char *question, size_t count, size_t suggested,
			       struct arena *mem)
{
	bool *chosen = arena_alloc(mem, count * sizeof(*chosen));
	char line[INIT_LINE_SIZE];

	fflush(stdout);
	while (chosen && init_ask(question, line)) {
		if (!read_numbers(str_trim(str_from(line)), count, chosen))
			continue;
		for (size_t i = 0; i < suggested && !str_trim(str_from(line)).len; i++)
			chosen[i] = true;
		return chosen;
	}
	return NULL;
}

bool remote_choices_ask(struct found *found)
{
	const bool *chosen;
	size_t count = 0;

	for (const struct found_server *server = found->servers; server; server = server->next) {
		if (found_count_launches(server, true))
			printf("%4zu  %s\n", ++count, server->name.at);
	}
	chosen = ask_numbers("Which of them do you want to protect? (numbers; Enter for none)",
			     count, 0, &found->editor.mem);
	for (struct found_server *server = found->servers; chosen && server;
	     server = server->next) {
		if (found_count_launches(server, true) && *chosen++)
			found_pick(server);
	}
	return chosen != NULL;
}

bool tool_choices_ask(struct found *found)
{
	char first[INIT_LINE_SIZE] =
		"Which must not run twice? (numbers, as in 1 3 5-8; Enter for none)";
	const char *const questions[] = {
		first,
		"Which must wait for your approval? (numbers; Enter for none)",
	};
	static struct tool_rule rules[2];
	const struct offer offer = print_offer(found);
	bool has_choice = profile_offers_have_choice(found);

	if (offer.suggested)
		snprintf(first, sizeof(first),
			 "Which must not run twice? (as in 1 3 5-8; 0 for none; Enter for %s%zu)",
			 offer.suggested > 1 ? "1-" : "", offer.suggested);
	if (offer.count)
		puts("For ten minutes after a result, a rule refuses a repeat once, and then sends "
		     "it.");
	for (size_t i = 0; offer.count && i < 2; i++) {
		const bool *chosen = ask_numbers(questions[i], offer.count, i ? 0 : offer.suggested,
						 &found->editor.mem);

		if (!chosen || tool_rule_read(STR("*/*"), i == 1, &found->editor.mem, &rules[i]))
			return false;
		for (size_t n = 0; n < offer.count; n++) {
			offer.tools[n]->rule = chosen[n] ? &rules[i] : offer.tools[n]->rule;
			offer.tools[n]->needs_approval |= chosen[n] && rules[i].approves;
			has_choice |= chosen[n];
		}
	}
	if (offer.count && !has_choice)
		command_message("no tool was chosen");
	return has_choice;
}

void tool_choices_print_command(struct found *found, struct str command)
{
	const struct offer offer = print_offer(found);
	size_t count = offer.suggested ? offer.suggested : offer.count;

	if (!offer.count)
		return;
	printf("\n%s, change --protect to --approve\nwhere you want to decide, and run:\n",
	       offer.suggested ? "Add any other tool that must not run twice"
			       : "Keep the tools that must not run twice");
	printf("  ");
	terminal_print(stdout, command);
	for (size_t i = 0; i < count && i < COMMAND_VALUES_MAX; i++) {
		const char *glob = tool_glob(offer.tools[i], &found->editor.mem).at;

		printf(" \\\n    --protect %s", SHELL_WORD(glob ? glob : ""));
	}
	putchar('\n');
	fflush(stdout);
	if (count > COMMAND_VALUES_MAX)
		command_message("a command takes %d rules, so that one leaves out the last %zu "
				"tools; cover them with patterns such as 'github/create_*'",
				COMMAND_VALUES_MAX, count - COMMAND_VALUES_MAX);
}

/* Offers the tools that may write to a user who gave no rule (see rules.h). */
#include "cli/mcp_init/rules.h"

#include "base/shell_word.h"
#include "base/terminal.h"
#include "cli/command.h"
#include "mcp/protocol/message.h"

enum { TITLE_WIDTH = 44, DESCRIPTION_WIDTH = 50 };

struct offer {
	struct found_tool **tools;
	size_t count;
};

static void print_tool(const struct found_tool *tool, size_t number, struct editor *editor)
{
	struct str description = span_text(editor, SPAN_AT(tool->definition, "description"));
	struct buf line;

	buf_init(&line, (size_t)4 * INIT_LINE_SIZE);
	terminal_append(&line, tool->title);
	while (terminal_width(buf_str(&line)) < TITLE_WIDTH && buf_append_byte(&line, ' ') == 0)
		continue;
	buf_append_byte(&line, ' ');
	description = str_from_index(description, str_span(description, " \t\r\n"));
	terminal_append_cut(&line, str_cut(description, str_find(description, '\n')),
			    DESCRIPTION_WIDTH);
	printf("%4zu  %.*s\n", number, STR_ARG(str_trim(buf_str(&line))));
	buf_fini(&line);
}

/* Its count is 0 after a message. */
static struct offer print_offer(struct found *found)
{
	struct offer offer = {0};
	size_t all = 0;

	for (const struct found_server *server = found->servers; server; server = server->next) {
		for (const struct found_tool *tool = server->tools; tool; tool = tool->next)
			all++;
	}
	offer.tools = arena_alloc(&found->editor.mem, (all + 1) * sizeof(struct found_tool *));
	for (const struct found_server *server = found->servers; offer.tools && server;
	     server = server->next) {
		for (struct found_tool *tool = server->tools; tool; tool = tool->next) {
			if (!tool->may_write)
				continue;
			if (!offer.count)
				puts("\nThese tools may write, since they do not say "
				     "that they only read:");
			offer.tools[offer.count++] = tool;
			print_tool(tool, offer.count, &found->editor);
		}
	}
	fflush(stdout);
	if (!offer.count)
		command_message("found no tool that may write");
	return offer;
}

/* Reads numbers and ranges, and with a `rule` gives it to those tools. False after a message. */
static bool choose(const struct offer *offer, struct str answer, const struct tool_rule *rule)
{
	while ((answer = str_from_index(answer, str_span(answer, ", \t"))).len) {
		struct str word = str_cut(answer, strcspn(answer.at, ", \t"));
		struct str start = str_cut(word, str_find(word, '-'));
		uint64_t first, last;

		if (!str_to_u64(start, offer->count, &first) || !first ||
		    !str_to_u64(start.len < word.len ? str_after(word, STR("-")) : start,
				offer->count, &last) ||
		    last < first) {
			command_message("give numbers from 1 to %zu, as in 1 3 5-8", offer->count);
			return false;
		}
		for (; rule && first <= last; first++) {
			offer->tools[first - 1]->rule = rule;
			offer->tools[first - 1]->needs_approval |= rule->approves;
		}
		answer = str_from_index(answer, word.len);
	}
	return true;
}

bool tool_choices_ask(struct found *found)
{
	static const char *const questions[] = {
		"Which must not run twice? (numbers, as in 1 3 5-8; Enter for none)",
		"Which must also wait for your approval? (numbers; Enter for none)",
	};
	static struct tool_rule rules[2];
	const struct offer offer = print_offer(found);
	char line[INIT_LINE_SIZE];
	bool has_choice = false;

	for (size_t i = 0; offer.count && i < 2; i++) {
		if (tool_rule_read(STR("*/*"), i == 1, &found->editor.mem, &rules[i]))
			return false;
		do {
			if (!init_ask(questions[i], line))
				return false;
		} while (!choose(&offer, str_from(line), NULL));
		choose(&offer, str_from(line), &rules[i]);
	}
	for (size_t i = 0; i < offer.count; i++)
		has_choice |= offer.tools[i]->rule != NULL;
	if (offer.count && !has_choice)
		command_message("no tool was chosen");
	return has_choice;
}

void tool_choices_print_command(struct found *found, struct str command)
{
	const struct offer offer = print_offer(found);

	if (!offer.count)
		return;
	puts("\nRemove the tools that only read, change --protect to --approve where a person must "
	     "decide, and run:");
	printf("  ");
	terminal_print(stdout, command);
	for (size_t i = 0; i < offer.count && i < COMMAND_VALUES_MAX; i++) {
		const char *glob = tool_glob(offer.tools[i], &found->editor.mem).at;

		printf(" \\\n    --protect %s", SHELL_WORD(glob ? glob : ""));
	}
	putchar('\n');
	fflush(stdout);
	if (offer.count > COMMAND_VALUES_MAX)
		command_message("a command takes %d rules, so that one leaves out the last %zu "
				"tools; cover them with patterns such as 'github/create_*'",
				COMMAND_VALUES_MAX, offer.count - COMMAND_VALUES_MAX);
}

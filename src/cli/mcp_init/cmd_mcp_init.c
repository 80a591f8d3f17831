/* counterfoil mcp init: writes a file that declares the chosen tools of a host's servers. */
#include "base/shell_word.h"
#include "base/terminal.h"
#include "cli/drill/init_file.h"
#include "cli/drill/init_output.h"
#include "cli/local_gateway.h"
#include "cli/mcp_init/rules.h"
#include "config/version.h"
#include "drill/command/snippet.h"
#include "mcp/install/host_file.h"

#include <stdlib.h>
#include <unistd.h>

#define HEAD                                                                                       \
	"# The MCP tools that must not repeat. Apply it with: counterfoil mcp install --config "   \
	"FILE\n# After an edit, restart the host.\n"
#define MAX_WAIT "tokens:\n  max_wait: 5s   # then a call that awaits approval says so\n"

enum { OPTION_PROTECT, OPTION_APPROVE, OPTION_YES, OPTION_OUTPUT };
enum { RULE_SHOWN_MAX = 200, FOUND_MEMORY = 1024 * 1024 * 1024 };

static const struct command_option options[] = {
	{"--protect", "RULE", "make a retry of these tools' calls safe", .is_list = true},
	{"--approve", "RULE", "the same, and each call waits for a person's approval",
	 .is_list = true},
	{"--yes", NULL, "do not ask before starting the servers"},
	{"--output", "FILE", "the file to write (default: counterfoil.yaml)", .alias = "--config"},
};

struct draft {
	struct found *found;
	const char *file;
	struct buf actions;
	bool has_approval, has_content_key, has_business_key;
};

static void write_action(struct draft *draft, const struct found_server *server,
			 const struct found_tool *tool)
{
	struct arena *mem = &draft->found->editor.mem;
	struct traced_request request = {
		.kind = TRACED_TOOL, .server = server->name, .name = tool->title};
	struct snippet snippet = snippet_of(&request, STR(""), mem, &draft->actions);
	struct str name = snippet.action;

	request.name = tool->name;
	for (int i = 2; action_is_named_like_method(snippet.action) ||
			str_contains(buf_str(&draft->actions),
				     arena_printf(mem, "  %.*s:\n", STR_ARG(snippet.action)));
	     i++)
		snippet.action = arena_printf(mem, "%.*s%d", STR_ARG(name), i);
	snippet_action(&snippet, "  ");
	init_rule_write(&tool->rule->key, STR(""), mem, &draft->actions);
	if (tool->needs_approval)
		buf_printf(&draft->actions, "    approval: {when: always}\n");
	init_outcome_write_rejections(tool->name, &draft->actions);
	draft->has_approval |= tool->needs_approval;
	draft->has_content_key |= tool->rule->key.named.unique.is_per_content;
	draft->has_business_key |= !tool->rule->key.named.unique.is_per_content;
}

static void write_file(struct draft *draft, struct str data, struct buf *out)
{
	struct found *found = draft->found;

	for (const struct found_server *server = found->servers; server; server = server->next) {
		for (const struct found_tool *tool = server->tools; tool; tool = tool->next) {
			if (tool->rule)
				write_action(draft, server, tool);
		}
	}
	buf_printf(out, HEAD);
	init_file_write_head(data, out);
	if (draft->has_approval)
		buf_printf(out, MAX_WAIT);
	buf_printf(out, "\nmcp_servers:   # the names of the hosts' entries\n");
	for (const struct found_server *server = found->servers; server; server = server->next)
		buf_printf(out, "  %.*s: {}%s\n",
			   STR_ARG(snippet_scalar(server->name, &found->editor.mem)),
			   server->is_incomplete ? "   # its tools could not be listed" : "");
	buf_printf(out, "\nactions:\n%.*s", STR_ARG(buf_str(&draft->actions)));
	out->is_spoiled |= draft->actions.is_spoiled || found->editor.has_failed;
}

static void print_server(const struct found_server *server)
{
	unsigned others = 0;

	for (const struct found_tool *tool = server->tools; tool; tool = tool->next) {
		others += !tool->rule && tool->may_write;
		if (!tool->rule)
			continue;
		printf("  ");
		terminal_print(stdout, tool->title);
		printf(": protected%s\n", tool->needs_approval ? ", and waits for approval" : "");
	}
	if (others)
		printf("  %s: %u tool%s that may write %s only recorded\n", server->name.at, others,
		       others == 1 ? "" : "s", others == 1 ? "is" : "are");
	if (server->is_incomplete)
		printf("  %s: %s\n", server->name.at,
		       server->tools ? "another entry may have more tools, which have no rule"
				     : "not protected, because its tools could not be listed");
}

/* A wrapper has one file, so installing the new one would drop the rules of the old one. */
static void print_additions(struct draft *draft, const struct found_server *server)
{
	char used[PATH_MAX], written[PATH_MAX];

	if (!server->config.len || (realpath(server->config.at, used) &&
				    realpath(draft->file, written) && strcmp(used, written) == 0))
		return;
	buf_clear(&draft->actions);
	draft->has_approval = false;
	for (const struct found_tool *tool = server->tools; tool; tool = tool->next) {
		if (tool->rule)
			write_action(draft, server, tool);
	}
	printf("\n%s already uses ", server->name.at);
	terminal_print(stdout, server->config);
	puts(", whose rules and records mcp install would stop using.");
	if (!draft->actions.len)
		return;
	printf("To keep them, add this there instead, and restart the host:\n\n%s%s"
	       "mcp_servers:\n  %.*s: {}\nactions:\n%.*s",
	       file_is_version_2(server->config.at, NULL)
		       ? ""
		       : "# It needs version 2; see counterfoil config upgrade.\n",
	       draft->has_approval ? MAX_WAIT : "",
	       STR_ARG(snippet_scalar(server->name, &draft->found->editor.mem)),
	       STR_ARG(buf_str(&draft->actions)));
}

/* `start`, and then the files that the user named. */
static struct str command_line(const struct command_call *call, struct str start, struct arena *mem)
{
	for (size_t i = 0; i < call->operand_count; i++)
		start = arena_printf(mem, "%.*s %s", STR_ARG(start), SHELL_WORD(call->operands[i]));
	return start;
}

static void print_result(const struct command_call *call, struct draft *draft)
{
	struct found *found = draft->found;
	struct arena *mem = &found->editor.mem;

	printf("\nWrote ");
	terminal_print(stdout, str_from(draft->file));
	puts(":");
	for (const struct found_server *server = found->servers; server; server = server->next)
		print_server(server);
	if (found->remote_count)
		host_remote_advise(&found->remote, found->remote_count, draft->file);
	if (draft->has_content_key)
		puts("\nWithout `by`, only an identical call counts as a retry, so a reworded one "
		     "runs, as may a repeat that follows a result.\n"
		     "After a tool's error, a retry runs once `hold` has passed (" TOOL_RULE_HOLD
		     " by default), even if the first call did its work.");
	if (draft->has_business_key)
		puts("\nWith `by`, a tool's error holds the retry until you decide; see "
		     "counterfoil "
		     "op list --needs-operator.");
	for (const struct found_server *server = found->servers; server; server = server->next)
		print_additions(draft, server);
	printf("\nThis file is not in force yet. Quit the host, and run:\n  ");
	terminal_print(stdout, command_line(call,
					    arena_printf(mem, "counterfoil mcp install --config %s",
							 SHELL_WORD(draft->file)),
					    mem));
	putchar('\n');
}

/* False after a message. */
static bool find_tools(const struct command_call *call, struct found *found)
{
	for (size_t i = 0; i < call->operand_count; i++)
		found_add_file(found, NULL, call->operands[i]);
	if (!call->operand_count)
		host_files_find(found_add_file, found);
	if (!found->launch_count && found->remote_count)
		host_remote_advise(&found->remote, found->remote_count, NULL);
	fflush(stdout);
	if (found->has_failed && call->operand_count)
		return false;
	if (!found->launch_count) {
		command_message(found->file_count ? "found no local server to start"
						  : "found no configuration file of a known MCP "
						    "host; name the file");
		return false;
	}
	if (!call->options[OPTION_YES] &&
	    !host_confirm("To list their tools, start", found->launch_count, "server")) {
		command_message("no server was started; answer y, or pass --yes");
		return false;
	}
	found_list_tools(found);
	return true;
}

/* False after a message, or after a command to paste. */
static bool choose_tools(const struct command_call *call, const struct tool_rule *rules,
			 struct found *found)
{
	const char *output = call->options[OPTION_OUTPUT];
	struct arena *mem = &found->editor.mem;

	if (call->value_count)
		return tool_rules_apply(rules, call->value_count, found);
	if (isatty(STDIN_FILENO))
		return tool_choices_ask(found);
	tool_choices_print_command(
		found, command_line(call,
				    arena_printf(mem, "counterfoil mcp init%s%s%s",
						 call->options[OPTION_YES] ? " --yes" : "",
						 output ? " --output " : "",
						 output ? SHELL_WORD(output) : ""),
				    mem));
	return false;
}

static int declare(const struct command_call *call, struct draft *draft)
{
	struct found *found = draft->found;
	struct arena *mem = &found->editor.mem;
	struct tool_rule *rules = arena_alloc(mem, COMMAND_VALUES_MAX * sizeof(*rules));
	struct buf text;
	int status;

	for (size_t i = 0; rules && i < call->value_count; i++) {
		struct str given = str_from(call->values[i].value);
		size_t option = call->values[i].option;
		const char *wrong = tool_rule_read(given, option == OPTION_APPROVE, mem, &rules[i]);

		if (wrong)
			return command_misused(call->command, "%s `%.*s`: %s", options[option].name,
					       STR_ARG(str_cut(given, RULE_SHOWN_MAX)), wrong);
	}
	if (!rules || !find_tools(call, found) || !choose_tools(call, rules, found)) {
		command_message("no file was written");
		return EXIT_NOT_SO;
	}
	buf_init(&text, SETTINGS_FILE_MAX);
	write_file(draft, init_output_name_data(draft->file, found->servers->name, mem), &text);
	if (text.is_spoiled)
		command_message("there are too many tools; no file was written");
	status = text.is_spoiled ? EXIT_NOT_SO : init_output_save(draft->file, &text);
	if (status == EXIT_DONE)
		print_result(call, draft);
	buf_fini(&text);
	return status;
}

static int run(const struct command_call *call)
{
	static struct found found;
	const char *output = call->options[OPTION_OUTPUT];
	struct draft draft = {.found = &found, .file = output ? output : LOCAL_FILE};
	int status = init_output_check(call->command, draft.file);

	if (status != EXIT_DONE)
		return status;
	if (!getenv("HOME"))
		return command_misused(call->command, INIT_OUTPUT_NEEDS_HOME);
	editor_init(&found.editor);
	found.editor.mem.ceiling = FOUND_MEMORY;
	buf_init(&draft.actions, SETTINGS_FILE_MAX);
	status = declare(call, &draft);
	buf_fini(&draft.actions);
	editor_fini(&found.editor);
	return status;
}

const struct command command_mcp_init = {
	.name = "mcp init",
	.summary = "writes a file that protects the tools of a host's servers",
	.usage = "[--protect RULE]... [--approve RULE]... [OPTIONS] [FILE…]",
	.text = "Files are found as by mcp install. It shows their local servers, asks before it\n"
		"starts them, and lists their tools. It calls none.\n\n"
		"  counterfoil mcp init --protect 'github/create_*' \\\n"
		"    --approve github/merge_pull_request\n"
		"  counterfoil mcp install --config counterfoil.yaml\n\n"
		"A RULE is 'SERVER/TOOL [for DURATION] [hold DURATION]', where * matches any\n"
		"text. Each tool that it matches now is declared per content, with a hold of 1m.\n"
		"If a tool's arguments have an ID, use 'SERVER/TOOL by FIELD,... [for DURATION]'.\n"
		"Other tools are only recorded. Without a rule, it asks which tools to protect,\n"
		"or without a terminal prints a command to paste.\n\n"
		"The file has no secret. An existing file is never overwritten.\n\n"
		"Exit status: 0 the file was written, 1 no tool was chosen or a rule does not fit\n"
		"the tools, 2 invalid options (no server was started).\n",
	.options = options,
	.option_count = sizeof(options) / sizeof(options[0]),
	.operands_max = COMMAND_OPERANDS_MAX,
	.run = run,
};

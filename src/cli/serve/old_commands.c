/* Words the refusals of old_commands.h. The user's command is not shown: it may hold a secret. */
#include "cli/serve/old_commands.h"

#include "base/shell_word.h"
#include "base/terminal.h"
#include "config/version.h"
#include "core/name_words.h"

enum { WORD_MAX = 1024, COMMAND_MAX = 64 * 1024 };

struct init_command {
	struct buf hosts, rules;
	bool has_rule, has_file;
};

static struct init_command init_command_new(void)
{
	struct init_command init = {0};

	buf_init(&init.hosts, COMMAND_MAX);
	buf_init(&init.rules, COMMAND_MAX);
	return init;
}

static void add_option(struct init_command *init, struct str name, const char *value)
{
	bool is_rule = name_is_among(name, "--only --once --guard");
	char word[WORD_MAX];

	snprintf(word, sizeof(word), "%s%s", value,
		 is_rule && !strstr(value, " by ") ? " by FIELD" : "");
	if (name_is_among(name, "--host --profile"))
		buf_printf(&init->hosts, " %.*s %s", STR_ARG(name), SHELL_WORD(word));
	else if (name_is_among(name, "--read --idempotent"))
		buf_printf(&init->rules, " %.*s %s", STR_ARG(name), SHELL_WORD(word));
	else if (is_rule)
		buf_printf(&init->rules, " --protect %s", SHELL_WORD(word));
	init->has_rule |= is_rule;
	init->has_file |= name_is_among(name, "--config --gateway");
}

/* Also frees it. */
static int print_command(struct init_command *init, const char *lead)
{
	if (!init->has_file) {
		fprintf(stderr, "%s\n  counterfoil init", lead);
		terminal_print(stderr,
			       init->hosts.len ? buf_str(&init->hosts) : STR(" --host HOST"));
		terminal_print(stderr, buf_str(&init->rules));
		fprintf(stderr, "%s -- COMMAND\n",
			init->has_rule ? "" : " --protect 'POST /PATH by FIELD'");
	}
	buf_fini(&init->hosts);
	buf_fini(&init->rules);
	return EXIT_USAGE;
}

#define WRITE_FILE "To write a file for --config, run the command once in a test environment:"
#define KEEP_DATA  "Your stored writes replay only if the new file names their directory as `data`."

int old_option_refuse(const char *name, int count, char *const *words)
{
	struct init_command init = init_command_new();

	if (!version_replacement(name))
		return EXIT_DONE;
	command_message("%s was removed; %s", name, version_replacement(name));
	for (int i = 0; i < count && strcmp(words[i], "--") != 0; i++) {
		struct str word = str_from(words[i]);
		size_t len = str_find(word, '=');

		if (len < word.len || i + 1 < count)
			add_option(&init, str_cut(word, len),
				   len < word.len ? words[i] + len + 1 : words[i + 1]);
	}
	return print_command(&init, KEEP_DATA "\n" WRITE_FILE);
}

static int print_for(const struct command_call *call, const char *lead)
{
	struct init_command init = init_command_new();

	for (size_t i = 0; i < call->value_count; i++)
		add_option(&init, str_from(call->command->options[call->values[i].option].name),
			   call->values[i].value);
	for (size_t i = 0; i < call->command->option_count; i++) {
		const struct command_option *option = &call->command->options[i];

		if (!call->options[i] ||
		    !name_is_among(str_from(option->name), "--same-user --max-wait --output"))
			continue;
		buf_printf(&init.rules, " %s", option->name);
		if (option->value)
			buf_printf(&init.rules, " %s", SHELL_WORD(call->options[i]));
	}
	return print_command(&init, lead);
}

int old_command_refuse(const struct command_call *call, const char *subject)
{
	command_message("%s needs --config, because only a file declares writes", subject);
	return print_for(call, WRITE_FILE);
}

int old_init_refuse(const struct command_call *call)
{
	command_message("without a terminal, init needs --protect; nothing was run");
	return print_for(call, "Name each write that must not repeat:");
}

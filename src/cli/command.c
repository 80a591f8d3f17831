/*
 * Reading a command line by its command's row.
 *
 * Options may stand anywhere, as `--name value` or `--name=value`, those with a letter also as
 * `-n value` or `-nvalue`, each at most once unless it is a list; `--` ends them. A word that is
 * not known is answered with the nearest one that is.
 */
#include "cli/command.h"

#include "base/env.h"
#include "base/err.h"
#include "base/file_io.h"
#include "base/line_wrap.h"
#include "base/str.h"
#include "cli/store_choice.h"
#include "cli/suggest.h"
#include "config/settings/values.h"
#include "config/version.h"
#include "core/command/timestamp.h"
#include "core/name_words.h"

#include <ctype.h>
#include <errno.h>
#include <fcntl.h>
#include <stdarg.h>
#include <string.h>
#include <strings.h>
#include <time.h>
#include <unistd.h>

enum { LEADING_MAX = 16, TIME_MEMORY = 4096 };

static void print_options(const struct command *command, FILE *out);

/*
 * Other spellings of commands and options. They work wherever the usual spelling does, and help
 * lists only the usual one.
 */

/* The full name of the command that `word` means after the command `parent`; or NULL. */
static const char *alias_of_command(const char *parent, const char *word)
{
	static const struct {
		const char *parent, *word, *command;
	} aliases[] = {
		{"", "ops", "op"},
		{"", "operation", "op"},
		{"", "operations", "op"},
		{"", "explain", "op explain"},
		{"", "search", "op explain"},
		{"", "resolve", "op resolve"},
		{"", "keys", "key"},
		{"", "secrets", "secret"},
		{"op", "approve", "approve"},
		{"op", "deny", "deny"},
		{"op", "ls", "op list"},
		{"op", "get", "op show"},
		{"op", "search", "op explain"},
		{"op", "find", "op explain"},
		{"call", "key", "call token"},
		{"key", "ls", "key list"},
		{"secret", "ls", "secret list"},
		{"audit", "list", "audit show"},
		{"config", "validate", "config check"},
	};

	for (size_t i = 0; i < sizeof(aliases) / sizeof(aliases[0]); i++)
		if (strcmp(aliases[i].parent, parent) == 0 && strcmp(aliases[i].word, word) == 0)
			return aliases[i].command;
	return NULL;
}

/* The option that `name` means for a command that has no option of this name; or NULL. */
/* --token never means --key: a bearer token would be stored as an idempotency key. */
static const char *alias_of_option(struct str name)
{
	static const struct {
		const char *alias, *option;
	} aliases[] = {
		{"--key", "--token"},	 {"--idempotency-key", "--key"},
		{"--reason", "--why"},	 {"--from", "--since"},
		{"--to", "--until"},	 {"--data-dir", "--data"},
		{"--operation", "--op"},
	};

	for (size_t i = 0; i < sizeof(aliases) / sizeof(aliases[0]); i++)
		if (str_equal(name, str_from(aliases[i].alias)))
			return aliases[i].option;
	return NULL;
}

/* Whether `command` takes its operand also as the value of the option `name`. */
static bool alias_is_operand(const char *command, struct str name)
{
	if (strcmp(command, "config check") == 0)
		return str_equal(name, STR("--config"));
	return strcmp(command, "audit verify") == 0 &&
	       (str_equal(name, STR("--data")) || str_equal(name, STR("--data-dir")));
}

/* Whether `name` selects a gateway, and so may come before the command. */
static bool alias_is_global(struct str name)
{
	return str_equal(name, STR("--data")) || str_equal(name, STR("--data-dir")) ||
	       str_equal(name, STR("--config")) || str_equal(name, STR("--admin")) ||
	       str_equal(name, STR("--key-file"));
}

static const char *last_word(const char *name)
{
	const char *space = strrchr(name, ' ');

	return space ? space + 1 : name;
}

static bool is_help(const char *word)
{
	return strcmp(word, "--help") == 0 || strcmp(word, "-h") == 0;
}

static const struct command *find_own(const struct command *parent, const char *word)
{
	for (size_t i = 0; parent->commands && parent->commands[i]; i++) {
		if (strcmp(last_word(parent->commands[i]->name), word) == 0)
			return parent->commands[i];
	}
	return NULL;
}

static const struct command *find_named(const struct command *parent, const char *name)
{
	const struct command *found = strcmp(parent->name, name) == 0 ? parent : NULL;

	for (size_t i = 0; !found && parent->commands && parent->commands[i]; i++)
		found = find_named(parent->commands[i], name);
	return found;
}

static const struct command *find_next(const struct command *root, const struct command *parent,
				       const char *word)
{
	const struct command *own = find_own(parent, word);
	const char *name = alias_of_command(parent->name, word);

	return own || !name ? own : find_named(root, name);
}

/* A misplaced argument may be a store URL with its password. */
static const char *quotable(const char *word)
{
	return strstr(word, "://") && strpbrk(word, "@?") ? "<URL>" : word;
}

/* Say that `parent` has no such command, and which ones it has. */
static void no_such_command(const struct command *parent, const char *word)
{
	struct suggestion suggestion;
	char known[512] = "";
	size_t len = 0;

	suggest_begin(&suggestion, word);
	for (size_t i = 0; parent->commands && parent->commands[i]; i++) {
		const char *name = last_word(parent->commands[i]->name);

		suggest_offer(&suggestion, name);
		if (len < sizeof(known))
			len += (size_t)snprintf(known + len, sizeof(known) - len, "%s%s",
						i ? ", " : "", name);
	}
	if (!parent->commands)
		command_message("%s has no subcommands", parent->name);
	else if (suggestion.best)
		command_message("unknown command \"%s\"; did you mean \"%s\"? (available: %s)",
				quotable(word), suggestion.best, known);
	else
		command_message("unknown command \"%s\" (available: %s)", quotable(word), known);
}

const struct command *command_find(const struct command *root, size_t count,
				   const char *const *words)
{
	const struct command *command = root;

	for (size_t i = 0; i < count; i++) {
		const struct command *own = find_next(root, command, words[i]);

		if (!own) {
			no_such_command(command, words[i]);
			return NULL;
		}
		command = own;
	}
	return command;
}

static int no_such_option(const struct command *command, const char *word)
{
	struct suggestion suggestion;
	char name[64];

	snprintf(name, sizeof(name), "%.*s", (int)strcspn(word, "="), word);
	if (command->removed_options &&
	    name_is_exactly_among(str_from(name), command->removed_options))
		return command->replacement
			       ? command_rejected(
					 "%s was removed; use counterfoil %s (" UPGRADE_GUIDE ")",
					 name, command->replacement)
			       : command_rejected("%s was removed; see " UPGRADE_GUIDE, name);
	suggest_begin(&suggestion, name);
	for (size_t i = 0; i < command->option_count; i++)
		suggest_offer(&suggestion, command->options[i].name);
	if (suggestion.best)
		command_misused(command, "unknown option %s; did you mean %s?", name,
				suggestion.best);
	else
		command_misused(command, "unknown option %s", name);
	print_options(command, stderr);
	return EXIT_USAGE;
}

static struct str name_of(const char *word)
{
	return str_of(word, strcspn(word, "="));
}

static size_t find_named_option(const struct command *command, struct str name)
{
	const char *usual = alias_of_option(name);

	for (size_t i = 0; i < command->option_count; i++) {
		const struct command_option *option = &command->options[i];

		if (str_equal(name, str_from(option->name)) ||
		    (option->alias && str_equal(name, str_from(option->alias))))
			return i;
	}
	return usual ? find_named_option(command, str_from(usual)) : command->option_count;
}

/* The option that a word begins with, and where its value starts in the word, if it does. */
static size_t find_option(const struct command *command, const char *word, const char **out_value)
{
	struct str name = name_of(word);

	for (size_t i = 0; i < command->option_count; i++) {
		*out_value = word[1] && word[2] ? word + 2 : NULL;
		if (command->options[i].letter && word[1] == command->options[i].letter)
			return i;
	}
	*out_value = word[name.len] ? word + name.len + 1 : NULL;
	return find_named_option(command, name);
}

static int keep_value(struct command_call *call, size_t i, const char *value)
{
	const struct command_option *option = &call->command->options[i];

	if (!call->options[i])
		call->options[i] = value;
	else if (!option->is_list)
		return command_misused(call->command, "%s is given twice", option->name);
	if (!option->is_list)
		return 0;
	if (call->value_count == COMMAND_VALUES_MAX)
		return command_misused(call->command, "%s is given too often", option->name);
	call->values[call->value_count].option = i;
	call->values[call->value_count++].value = value;
	return 0;
}

const char *command_next_value(const struct command_call *call, size_t option, size_t *at)
{
	while (*at < call->value_count) {
		size_t index = (*at)++;

		if (call->values[index].option == option)
			return call->values[index].value;
	}
	return NULL;
}

/* After `--task $UNSET`, the next option was taken for the value, and its own value is left over.
 */
static int reject_operand(const struct command_call *call, const char *word)
{
	for (size_t i = 0; i < call->command->option_count; i++) {
		const struct command_option *option = &call->command->options[i];

		if (call->options[i] && str_starts_with(str_from(call->options[i]), STR("--")))
			return command_misused(call->command, "%s needs a value: %s %s",
					       option->name, option->name, option->value);
	}
	return command_misused(call->command, "unexpected argument \"%s\"%s", quotable(word),
			       call->command->takes_program ? "; put -- before the command to run"
							    : "");
}

static int read_operand(struct command_call *call, const char *word)
{
	if (call->operand_count == call->command->operands_max)
		return reject_operand(call, word);
	call->operands[call->operand_count++] = word;
	return 0;
}

/*
 * One option at words[*at]; *at is left on its last word. 0, or the exit status after a
 * message.
 */
static int read_option(struct command_call *call, int count, char *const *words, int *at)
{
	const struct command *command = call->command;
	const char *word = words[*at], *value;
	size_t i = find_option(command, word, &value);
	const struct command_option *option = &command->options[i];

	if (alias_is_operand(command->name, name_of(word)) && (value || *at + 1 < count))
		return read_operand(call, value ? value : words[++*at]);
	if (i == command->option_count)
		return no_such_option(command, word);
	if (!option->value)
		return value ? command_misused(command, "%s takes no value", option->name)
			     : keep_value(call, i, "");
	if (!value && *at + 1 < count)
		value = words[++*at];
	if (!value || (!*value && !option->may_be_empty))
		return command_misused(command, "%s needs a value: %s %s", option->name,
				       option->name, option->value);
	return keep_value(call, i, value);
}

/* The whole line. 0, or the exit status after a message. */
static int read_line(struct command_call *call, int count, char *const *words)
{
	bool is_options_over = false;

	for (int at = 0; at < count; at++) {
		const char *word = words[at];
		int r = 0;

		if (call->command->takes_program && strcmp(word, "--") == 0) {
			call->program = words + at + 1;
			break;
		}
		if (!is_options_over && strcmp(word, "--") == 0)
			is_options_over = true;
		else if (!is_options_over && word[0] == '-' && word[1])
			r = read_option(call, count, words, &at);
		else
			r = read_operand(call, word);
		if (r != 0)
			return r;
	}
	if (call->operand_count < call->command->operands_min)
		return command_misused(call->command, "%s needs %.*s", call->command->name,
				       (int)strcspn(call->command->usage, " "),
				       call->command->usage);
	return 0;
}

int command_parse(const struct command *command, char *const *words, struct command_call *out)
{
	int count = 0;

	while (words[count])
		count++;
	*out = (struct command_call){.command = command};
	return read_line(out, count, words);
}

const char *command_value(const struct command_call *call, const char *name)
{
	size_t i = find_named_option(call->command, str_from(name));

	return i < call->command->option_count ? call->options[i] : NULL;
}

int command_add_value(struct command_call *call, const char *name, const char *value)
{
	size_t i = find_named_option(call->command, str_from(name));

	require(i < call->command->option_count);
	return keep_value(call, i, value);
}

static bool asks_for_help(int count, char *const *words)
{
	for (int i = 0; i < count && strcmp(words[i], "--") != 0; i++) {
		if (is_help(words[i]))
			return true;
	}
	return false;
}

/* The options that select a gateway and stand before the last word of the command's name. */
struct leading {
	char *words[LEADING_MAX];
	int count;
};

static int read_leading(struct command_call *call, const struct leading *leading)
{
	int r = 0;

	/* Its --data is the request body. */
	if (leading->count && strcmp(call->command->name, "call") == 0)
		return command_misused(call->command, "call takes a URL, not %.*s before its name",
				       STR_ARG(name_of(leading->words[0])));
	for (int at = 0; r == 0 && at < leading->count; at++)
		r = read_option(call, leading->count, leading->words, &at);
	return r;
}

static int run_itself(const struct command *command, const struct leading *leading, int count,
		      char *const *words)
{
	struct command_call call = {.command = command};
	int r;

	if (asks_for_help(count, words)) {
		command_help(command, stdout);
		return EXIT_DONE;
	}
	r = read_leading(&call, leading);
	if (r == 0)
		r = read_line(&call, count, words);
	if (r == 0)
		r = store_choice_apply(&call);
	return r != 0 ? r : command->run(&call);
}

/* A command that only has commands, none of which was named. */
static int run_group(const struct command *group, int count, char *const *words)
{
	if (count == 0) {
		command_help(group, stderr);
		return EXIT_USAGE;
	}
	if (is_help(words[0])) {
		command_help(group, stdout);
		return EXIT_DONE;
	}
	if (words[0][0] == '-')
		return no_such_option(group, words[0]);
	no_such_command(group, words[0]);
	return EXIT_USAGE;
}

int command_run(const struct command *command, int count, char *const *words)
{
	const struct command *root = command;
	struct leading leading = {0};

	while (count) {
		const struct command *next = find_next(root, command, words[0]);
		int taken = next || strchr(words[0], '=') ? 1 : 2;

		if (next) {
			command = next;
		} else if (!command->run && alias_is_global(name_of(words[0])) && taken <= count &&
			   leading.count + taken <= LEADING_MAX) {
			for (int i = 0; i < taken; i++)
				leading.words[leading.count++] = words[i];
		} else {
			break;
		}
		count -= taken;
		words += taken;
	}
	return command->run ? run_itself(command, &leading, count, words)
			    : run_group(command, count, words);
}

/* -- texts ------------------------------------------------------------------------- */

static void print_usage(const struct command *command, FILE *out)
{
	fprintf(out, "Usage: counterfoil %s%s%s\n", command->name,
		*command->name && *command->usage ? " " : "", command->usage);
}

static void print_option(const struct command_option *option, FILE *out)
{
	const char letter[] = {'-', option->letter, ',', ' ', '\0'};
	const char *line = option->help;
	int width = option->is_list ? 24 : 22; /* in bytes, of which "…" has three */
	char head[64];

	snprintf(head, sizeof(head), "%s%s%s%s%s", option->letter ? letter : "", option->name,
		 option->value ? " " : "", option->value ? option->value : "",
		 option->is_list ? " …" : "");
	fprintf(out, "  %-*s", width, head);
	if ((int)strlen(head) >= width)
		fprintf(out, "\n%24s", "");
	while (*line) {
		size_t len = strcspn(line, "\n");

		fprintf(out, "%s%.*s\n", line == option->help ? "" : "                        ",
			(int)len, line);
		line += len + (line[len] == '\n');
	}
}

/* The width of the longest name of its commands, for a list in columns. */
static int longest_name(const struct command *parent)
{
	size_t longest = 0;

	for (size_t i = 0; parent->commands[i]; i++) {
		size_t len = strlen(parent->commands[i]->name);

		longest = len > longest ? len : longest;
	}
	return (int)longest + 1;
}

static void print_commands(const struct command *parent, FILE *out)
{
	const struct command_group *group = parent->groups;

	for (size_t i = 0; parent->commands && parent->commands[i]; i++) {
		const struct command *command = parent->commands[i];

		if (group && group->first == command)
			fprintf(out, "\n%s:\n", (group++)->title);
		else if (i == 0)
			fputs("\nCommands:\n", out);
		fprintf(out, "  %-*s %s\n", longest_name(parent), command->name, command->summary);
	}
}

static bool is_in_section(const struct command *command, const char *option)
{
	for (const struct command_section *at = command->sections; at && at->title; at++) {
		if (name_is_exactly_among(str_from(option), at->options))
			return true;
	}
	return false;
}

static void print_options(const struct command *command, FILE *out)
{
	if (command->option_count)
		fputs("\nOptions:\n", out);
	for (size_t i = 0; i < command->option_count; i++) {
		if (!is_in_section(command, command->options[i].name))
			print_option(&command->options[i], out);
	}
	for (const struct command_section *at = command->sections; at && at->title; at++) {
		fprintf(out, "\n%s:\n", at->title);
		for (struct str rest = str_from(at->options), name; str_split(&rest, ' ', &name);) {
			size_t i = find_named_option(command, name);

			require(i < command->option_count);
			print_option(&command->options[i], out);
		}
	}
}

void command_help(const struct command *command, FILE *out)
{
	print_usage(command, out);
	fprintf(out, "\n%c%s.\n", toupper((unsigned char)command->summary[0]),
		command->summary + 1);
	if (command->text)
		fprintf(out, "\n%s", command->text);
	print_commands(command, out);
	print_options(command, out);
}

__attribute__((format(printf, 1, 0))) static void print_message(const char *format,
								va_list arguments)
{
	char message[COMMAND_MESSAGE_MAX];

	vsnprintf(message, sizeof(message), format, arguments);
	line_print(stderr, "counterfoil: ", str_from(message));
}

void command_message(const char *format, ...)
{
	va_list arguments;

	va_start(arguments, format);
	print_message(format, arguments);
	va_end(arguments);
}

int command_failed(const char *format, ...)
{
	va_list arguments;

	va_start(arguments, format);
	print_message(format, arguments);
	va_end(arguments);
	return EXIT_NOT_SO;
}

int command_rejected(const char *format, ...)
{
	va_list arguments;

	va_start(arguments, format);
	print_message(format, arguments);
	va_end(arguments);
	return EXIT_USAGE;
}

int command_needs_config(const char *subject)
{
	return command_rejected("%s needs --config; write a file with counterfoil init", subject);
}

bool command_confirm(const char *question)
{
	char answer[64] = "";

	fflush(stdout);
	fprintf(stderr, "%s [y/N] ", question);
	if (!fgets(answer, sizeof(answer), stdin) || !isatty(STDIN_FILENO))
		fputc('\n', stderr);
	answer[strcspn(answer, "\r\n")] = '\0';
	return strcasecmp(answer, "y") == 0 || strcasecmp(answer, "yes") == 0;
}

void command_notify(const char *text)
{
	command_message("%s", text);
}

void command_message_lines(struct str lines)
{
	struct str line;

	while (lines.len && str_split(&lines, '\n', &line))
		command_message("%.*s", STR_ARG(line));
}

int command_misused(const struct command *command, const char *format, ...)
{
	va_list arguments;

	va_start(arguments, format);
	print_message(format, arguments);
	va_end(arguments);
	print_usage(command, stderr);
	return EXIT_USAGE;
}

bool command_is_operation(const char *text, char out_id[OPERATION_ID_TEXT + 1])
{
	char whole[OPERATION_ID_TEXT + 1] = "op_000000000000000000";
	size_t padding = strlen(text) == SHORT_ID_TEXT ? strlen(whole) : 0;
	struct operation_id id;

	snprintf(whole + padding, sizeof(whole) - padding, "%s", text);
	if (!operation_id_read(str_from(padding ? whole : text), &id))
		return false;
	operation_id_write(&id, whole);
	memcpy(out_id, whole + padding, sizeof(whole) - padding);
	return true;
}

bool command_read_operation(const struct command_call *call, const char *text,
			    char out_id[OPERATION_ID_TEXT + 1])
{
	if (!command_is_operation(text, out_id))
		command_misused(call->command,
				"invalid operation ID \"%s\": expected op_ followed by 26 letters "
				"and digits, or the last 8 of them",
				text);
	else if (strlen(out_id) == SHORT_ID_TEXT && command_value(call, "--yes"))
		command_misused(call->command, "--yes needs the full ID, which `op show %s` prints",
				out_id);
	else
		return true;
	return false;
}

void short_id_offer(struct short_id_search *search, struct str id)
{
	if (str_ends_with(id, str_from(search->wanted)) &&
	    !str_equal(id, str_from(search->found[0])))
		snprintf(search->found[search->found[0][0] != 0], OPERATION_ID_TEXT + 1, "%.*s",
			 STR_ARG(id));
}

int short_id_result(const struct short_id_search *search, const char *among,
		    char out_id[OPERATION_ID_TEXT + 1])
{
	if (search->found[1][0])
		return command_rejected("both %s and %s end in %s; give the full ID",
					search->found[0], search->found[1], search->wanted);
	if (!search->found[0][0])
		return command_rejected(
			"no %s has an ID that ends in %s; check it, or give the full ID "
			"from `op list | cat`",
			among, search->wanted);
	memcpy(out_id, search->found[0], OPERATION_ID_TEXT + 1);
	return EXIT_DONE;
}

/* False unless `text` is today or yesterday. Days differ in length, so mktime() subtracts one. */
static bool read_day(const char *text, int64_t now_ms, int64_t *out_ago_ms)
{
	time_t now = (time_t)(now_ms / 1000);
	int days = strcmp(text, "yesterday") == 0;
	struct tm day;

	if ((!days && strcmp(text, "today") != 0) || !localtime_r(&now, &day))
		return false;
	day = (struct tm){.tm_year = day.tm_year,
			  .tm_mon = day.tm_mon,
			  .tm_mday = day.tm_mday - days,
			  .tm_isdst = -1};
	*out_ago_ms = now_ms - (int64_t)mktime(&day) * 1000;
	return true;
}

bool command_read_time(const struct command_call *call, size_t option, char room[COMMAND_TIME_SIZE],
		       const char **out_time)
{
	const char *text = *out_time = call->options[option];
	int64_t now_ms = env_wall_ms(&env_machine), ago_ms;
	struct str instant;
	[[gnu::cleanup(arena_fini)]] struct arena mem = {.ceiling = TIME_MEMORY};

	if (!text || timestamp_read(str_from(text), &mem, &instant) == 0)
		return true;
	if (read_day(text, now_ms, &ago_ms) || value_duration(str_from(text), &ago_ms)) {
		time_format(ago_ms < now_ms ? now_ms - ago_ms : 1, room);
		*out_time = room;
		return true;
	}
	command_misused(call->command,
			"invalid time \"%s\": use the form 2026-01-31T09:00:00Z, today, yesterday, "
			"or a duration before now such as 1h",
			text);
	return false;
}

const char command_version[] = COUNTERFOIL_VERSION;

bool command_write_file(const char *path, mode_t mode, struct str bytes)
{
	int fd = open(path, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC | O_NOFOLLOW, mode);
	bool is_written = fd >= 0 && file_write_all(fd, bytes);

	if (fd >= 0 && close(fd) != 0)
		is_written = false;
	if (!is_written)
		command_message("%s cannot be written: %s", path, strerror(errno));
	return is_written;
}

bool command_read_file(const char *path, struct buf *out)
{
	FILE *file = strcmp(path, "-") == 0 ? stdin : fopen(path, "rb");
	bool is_read = file != NULL;
	int byte;

	while (is_read && out->len < out->max && (byte = getc_unlocked(file)) != EOF)
		is_read = buf_append_byte(out, (char)byte) == 0;
	is_read = is_read && !ferror(file);
	if (!is_read)
		command_message("%s cannot be read: %s", path, strerror(errno));
	if (file && file != stdin)
		(void)fclose(file);
	return is_read;
}

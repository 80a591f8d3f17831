/*
 * Commands: what a row of the program's table holds, and how a command line is read.
 *
 * A command has a name, texts, options and a function; or it has commands of its own, or both. Help
 * and messages come from the same row that the reading uses, so what they say is accepted is
 * accepted.
 *
 * Always true: nothing runs before its whole command line has been understood; a line that
 * is not is answered on stderr with what would have been, and ends with EXIT_USAGE.
 */
#ifndef CLI_COMMAND_H
#define CLI_COMMAND_H

#include "base/buf.h"
#include "core/operation.h"

#include <stddef.h>
#include <stdio.h>
#include <sys/types.h>

/* Exit statuses of every command; further ones are named in the command's own text. */
enum {
	EXIT_DONE = 0,	 /* as asked */
	EXIT_NOT_SO = 1, /* the thing checked did not hold, or what was asked is not possible */
	EXIT_USAGE = 2,	 /* the command line or a configuration is wrong */
};

enum {
	COMMAND_OPTIONS_MAX = 32,
	COMMAND_OPERANDS_MAX = 4096,
	COMMAND_VALUES_MAX = 64,    /* of options that may be given again */
	COMMAND_MESSAGE_MAX = 2048, /* bytes of one message; the rest is cut */
};

struct command_option {
	const char *name;  /* "--listen" */
	const char *value; /* what follows it: "ADDRESS"; NULL: a switch */
	const char *help;  /* a line or more, without a last newline */
	bool is_list;	   /* it may be given again: command_next_value() has them all */
	char letter;	   /* 'H': -H is the same; 0: it has no short form */
	bool may_be_empty; /* "" is a value, too */
	const char *alias; /* another name that help does not list; or NULL */
};

struct command;

/* A command line that has been understood. */
struct command_call {
	const struct command *command;
	const char *options[COMMAND_OPTIONS_MAX]; /* by the row's index: the value, "" for a
						     switch; NULL: not given */
	const char *operands[COMMAND_OPERANDS_MAX];
	size_t operand_count;
	struct {
		size_t option; /* its index */
		const char *value;
	} values[COMMAND_VALUES_MAX]; /* of the lists, in the order given */
	size_t value_count;
	char *const *program; /* with takes_program: the rest of argv after --; or NULL */
};

/* The next value of a list, from *at (0 at first) on; NULL past the last. */
const char *command_next_value(const struct command_call *call, size_t option, size_t *at);

/* A heading in a list of commands. */
struct command_group {
	const char *title;
	const struct command *first;
};

/* A heading in a command's help, below the options that no section lists. */
struct command_section {
	const char *title;
	const char *options; /* their names, separated by spaces */
};

struct command {
	const char *name;    /* all its words: "op list" */
	const char *summary; /* one line, no full stop */
	const char *usage;   /* what follows the name: "OP [--json]"; "" for nothing */
	const char *text;    /* paragraphs for its help, ending in a newline; NULL: none */
	const struct command_option *options;
	size_t option_count;
	const struct command_section *sections; /* ending with {0}; or NULL */
	size_t operands_min, operands_max;
	bool takes_program;
	const struct command *const *commands; /* its own commands, NULL at the end; or NULL */
	const struct command_group *groups;    /* in their order, ending with {0}; or NULL */
	/* Returns the exit status. NULL: it only has commands of its own; beside such, it runs
	 * where the first word is none of theirs. */
	int (*run)(const struct command_call *call);
	const char *removed_options; /* of earlier releases, separated by spaces; or NULL */
	const char *replacement;     /* the command that replaces them; or NULL */
};

/* Says that this option or command needs a file that declares writes. Returns EXIT_USAGE. */
int command_needs_config(const char *subject);

/* Understand `words` (those after the command's own) and run it. Returns the exit status. */
int command_run(const struct command *command, int count, char *const *words);

/*
 * An option's value as an RFC 3339 time: the value itself, a duration such as 1h before now, or the
 * local midnight that began today or yesterday. NULL if not given. False, after a message, if
 * wrong.
 */
enum { COMMAND_TIME_SIZE = 25 };
bool command_read_time(const struct command_call *call, size_t option, char room[COMMAND_TIME_SIZE],
		       const char **out_time);

/* Reads `words`, which end with NULL, without running the command. Returns as command_run(). */
int command_parse(const struct command *command, char *const *words, struct command_call *out);

/* The first value of the option with this name; NULL if it is not given. */
const char *command_value(const struct command_call *call, const char *name);

/* As if the option had been given. EXIT_DONE, or EXIT_USAGE after a message. */
int command_add_value(struct command_call *call, const char *name, const char *value);

/* The command that `words` lead to from `root`; NULL, with a message, when there is none. */
const struct command *command_find(const struct command *root, size_t count,
				   const char *const *words);

/* The help of one command. */
void command_help(const struct command *command, FILE *out);

/*
 * A message on stderr: "counterfoil: …" and a newline. Control characters in it are escaped,
 * wherever they came from.
 */
void command_message(const char *format, ...) __attribute__((format(printf, 1, 2)));

/* The same as a command's result: they return EXIT_NOT_SO and EXIT_USAGE. */
[[nodiscard, gnu::format(printf, 1, 2)]] int command_failed(const char *format, ...);
[[nodiscard, gnu::format(printf, 1, 2)]] int command_rejected(const char *format, ...);

/* The same for a finished text, and for each of several lines. */
void command_notify(const char *text);
void command_message_lines(struct str lines);

/* As command_message(), then how the command is used. Returns EXIT_USAGE. */
int command_misused(const struct command *command, const char *format, ...)
	__attribute__((format(printf, 2, 3)));

/* A short ID is the end of an operation's ID, where it has 40 random bits. */
enum { SHORT_ID_TEXT = 8 };

/* A typed ID or short ID, in its canonical form. False: it is neither. */
bool command_is_operation(const char *text, char out_id[OPERATION_ID_TEXT + 1]);

/* The same, but false after a usage message. With --yes, a short ID is an error too. */
bool command_read_operation(const struct command_call *call, const char *text,
			    char out_id[OPERATION_ID_TEXT + 1]);

struct short_id_search {
	const char *wanted;		      /* a canonical short ID */
	char found[2][OPERATION_ID_TEXT + 1]; /* the first IDs that end in it; or empty */
};

void short_id_offer(struct short_id_search *search, struct str id);

/* EXIT_DONE with the only match, or EXIT_USAGE after a message. `among` is "recent operation". */
int short_id_result(const struct short_id_search *search, const char *among,
		    char out_id[OPERATION_ID_TEXT + 1]);

/* Reads up to out->max bytes of a file, or of standard input for "-". False after a message. */
bool command_read_file(const char *path, struct buf *out);

/* Replaces the file's content, and follows no link. `mode` is for a new one. False after a message.
 */
[[nodiscard]] bool command_write_file(const char *path, mode_t mode, struct str bytes);

/* Asks on stderr, and reads "y" or "yes" from standard input. */
bool command_confirm(const char *question);

/* The commands, one a file. */
extern const struct command command_serve;
extern const struct command command_run_agent;
extern const struct command command_init;
extern const struct command command_mcp;
extern const struct command command_mcp_init; /* of mcp */
extern const struct command command_mcp_install;
extern const struct command command_mcp_uninstall;
extern const struct command command_console;
extern const struct command command_stop;
extern const struct command command_status;
extern const struct command command_backup;
extern const struct command command_restore;
extern const struct command command_demo;
extern const struct command command_sandbox;
extern const struct command command_call;
extern const struct command command_op;
extern const struct command command_op_probe;	/* of op */
extern const struct command command_op_explain; /* of op */
extern const struct command command_op_resolve;
extern const struct command command_op_repeat;
extern const struct command command_op_erase;
extern const struct command command_approve;
extern const struct command command_deny; /* in cmd_approve.c */
extern const struct command command_drill;
extern const struct command command_drill_init; /* of drill */
extern const struct command command_config;
extern const struct command command_config_accept;   /* of config */
extern const struct command command_config_profiles; /* of config */
extern const struct command command_config_import;
extern const struct command command_key;
extern const struct command command_secret;
extern const struct command command_audit;
extern const struct command command_vault;
extern const struct command command_store;
extern const struct command command_call_prune; /* of call */
extern const struct command command_audit_show; /* of audit */
extern const struct command command_audit_export;
extern const struct command command_audit_rotate;
extern const struct command command_audit_erase;
extern const struct command command_audit_prove;

/* The release number that a command and its gateway compare. */
extern const char command_version[];

#endif

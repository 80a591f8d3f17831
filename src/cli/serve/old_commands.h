/*
 * Refuses the command lines that earlier releases protected without a file, and prints the `init`
 * command that writes one. The results are exit statuses.
 */
#ifndef CLI_SERVE_OLD_COMMANDS_H
#define CLI_SERVE_OLD_COMMANDS_H

#include "cli/command.h"

/* For command.refuse_option. */
int old_option_refuse(const char *name, int count, char *const *words);

/* `subject` is the option or command that needs --config. */
int old_command_refuse(const struct command_call *call, const char *subject);

/* The same for `init` in a script, which cannot ask what to protect. */
int old_init_refuse(const struct command_call *call);

#endif

/*
 * Other spellings of commands and options. They work wherever the usual spelling does, and help
 * lists only the usual one.
 */
#ifndef CLI_ALIASES_H
#define CLI_ALIASES_H

#include "base/str.h"

/* The full name of the command that `word` means after the command `parent`; or NULL. */
const char *alias_of_command(const char *parent, const char *word);

/* The option that `name` means for a command that has no option of this name; or NULL. */
const char *alias_of_option(struct str name);

/* Whether `command` takes its operand also as the value of the option `name`. */
bool alias_is_operand(const char *command, struct str name);

/* Whether `name` selects a gateway, and so may come before the command. */
bool alias_is_global(struct str name);

#endif

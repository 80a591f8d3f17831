/* Checks the option --version of the commands that print a file. */
#ifndef CLI_SERVE_VERSION_OPTIONS_H
#define CLI_SERVE_VERSION_OPTIONS_H

#include "cli/command.h"

#define VERSION_OPTION_HELP "the file's version, which can only be 2"

/* EXIT_DONE, or EXIT_USAGE after a message. */
int version_option_check(const struct command_call *call);

#endif

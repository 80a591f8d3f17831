/* The check of probe.command that `init` makes before its file exists. */
#ifndef CONFIG_CHECK_CHECK_COMMAND_H
#define CONFIG_CHECK_CHECK_COMMAND_H

#include "config/settings.h"

bool probe_command_is_installed(const struct rule_command *command, struct str search_path);

#endif

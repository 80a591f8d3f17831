/* counterfoil drill -- COMMAND */
#ifndef CLI_DRILL_COMMAND_DRILL_H
#define CLI_DRILL_COMMAND_DRILL_H

#include "cli/command.h"
#include "drill/drill.h"

/* EXIT_DONE with the report's scenarios in `mem`, or the exit status after a message. */
[[nodiscard]] int command_drill_run(const struct command_call *call,
				    const struct drill_choice *choice, struct arena *mem,
				    struct drill_report *report);

#endif

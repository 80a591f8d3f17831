/* The task of a run: from --task, or from the run that started this process. */
#ifndef CLI_RUN_TASK_H
#define CLI_RUN_TASK_H

#include "attach/client.h"
#include "cli/command.h"

/* Makes `run` a run of the task `id`. EXIT_DONE, or EXIT_USAGE after a message. */
int run_task_name(const struct command *command, const char *id, const char *run,
		  struct attach_client *attach);

#endif

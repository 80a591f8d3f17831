/* Chooses the file of a local run that names none. */
#ifndef CLI_SERVE_RUN_FILE_H
#define CLI_SERVE_RUN_FILE_H

#include "attach/client.h"
#include "cli/command.h"

struct chosen_file {
	const char *path;  /* NULL: it has none, or `serve` applies its own */
	bool has_no_rules; /* so only --profile protects anything */
};

/* May set attach->data. EXIT_DONE, or EXIT_USAGE after a message: the options need a file. */
[[nodiscard]] int run_file_choose(const struct command_call *call, struct attach_client *attach,
				  struct chosen_file *out);

#endif

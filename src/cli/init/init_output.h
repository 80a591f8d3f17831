/* Where `init` and `mcp init` put their file, and where that keeps its records. */
#ifndef CLI_INIT_INIT_OUTPUT_H
#define CLI_INIT_INIT_OUTPUT_H

#include "base/arena.h"
#include "cli/command.h"

#define INIT_OUTPUT_NEEDS_HOME "set HOME, below which the file will keep its records"

/* Can the file be created? EXIT_DONE, or EXIT_USAGE after a message. */
[[nodiscard]] int init_output_check(const struct command *command, const char *file);

/* The data directory below the home directory. `first` is the file's first host or server. */
struct str init_output_name_data(const char *file, struct str first, struct arena *mem);

/* Creates the file, and reports what is wrong with it. Returns an exit status. */
[[nodiscard]] int init_output_save(const char *file, const struct buf *text);

#endif

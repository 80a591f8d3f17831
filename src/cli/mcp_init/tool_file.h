/* The result of `counterfoil mcp init`: a new file, or the actions to add to those in use. */
#ifndef CLI_MCP_INIT_TOOL_FILE_H
#define CLI_MCP_INIT_TOOL_FILE_H

#include "cli/command.h"
#include "cli/mcp_init/servers.h"

struct tool_file {
	const char *path;
	struct str hold;     /* see tool_hold() */
	bool only_adds;	     /* it exists, and stays as it is */
	bool offers_install; /* on the terminal */
};

/* Returns an exit status. */
[[nodiscard]] int tool_file_write(const struct command_call *call, struct found *found,
				  const struct tool_file *file);

/* `start`, and then the hosts' files that the user named. */
struct str tool_file_command(const struct command_call *call, struct str start, struct arena *mem);

#endif

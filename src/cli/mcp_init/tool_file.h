/* The result of `counterfoil mcp init`: a new file, or the actions to add to those in use. */
#ifndef CLI_MCP_INIT_TOOL_FILE_H
#define CLI_MCP_INIT_TOOL_FILE_H

#include "cli/command.h"
#include "cli/mcp_init/servers.h"

/* With `only_adds`, the file exists and stays as it is. Returns an exit status. */
int tool_file_write(const struct command_call *call, struct found *found, const char *file,
		    bool only_adds);

/* `start`, and then the hosts' files that the user named. */
struct str tool_file_command(const struct command_call *call, struct str start, struct arena *mem);

#endif

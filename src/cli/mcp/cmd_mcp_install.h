/* `counterfoil mcp install`, as `mcp init` offers it for the file that it has written. */
#ifndef CLI_MCP_CMD_MCP_INSTALL_H
#define CLI_MCP_CMD_MCP_INSTALL_H

struct install_offer {
	const char *const *files; /* the hosts' files, then NULL */
	bool are_named;		  /* by the user */
};

enum { INSTALL_DECLINED = -1 };

/* Shows the changes, and asks before it makes them. An exit status, or INSTALL_DECLINED. */
[[nodiscard]] int mcp_install_offer(const char *config, const struct install_offer *offer);

#endif

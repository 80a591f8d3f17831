/* Guesses from its name what a tool does. The user confirms the guess. Pure. */
#ifndef CLI_MCP_INIT_TOOL_EFFECT_H
#define CLI_MCP_INIT_TOOL_EFFECT_H

#include "base/str.h"

/* In the order in which `mcp init` lists them. Only the first is protected by default. */
enum tool_effect {
	EFFECT_WRITE, /* a repeat may add a second effect */
	EFFECT_OVERWRITE,
	EFFECT_DELETE,
	EFFECT_COMMAND,
	EFFECT_NAVIGATE,
	EFFECT_READ,
	EFFECT_IDEMPOTENT, /* by its annotation, whatever its name */
	EFFECTS
};

/* `text` is the name. */
enum tool_effect tool_effect_guess(struct str text);

#endif

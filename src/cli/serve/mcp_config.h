/* Checks the settings that a command is about to hand to a background gateway. */
#ifndef CLI_SERVE_MCP_CONFIG_H
#define CLI_SERVE_MCP_CONFIG_H

#include "config/settings.h"
#include "mcp/process/control.h"

enum { MCP_CONFIG_DATA_SIZE = PATH_MAX + SETTINGS_TEXT_MAX + 1 };

/*
 * Loads `file`, which may be NULL, with hello->upstream. Fills hello->config and the data directory
 * of the settings. EXIT_DONE, or EXIT_USAGE after a message.
 */
int mcp_config_read(const char *file, struct mcp_hello *hello, char out_data[MCP_CONFIG_DATA_SIZE]);

/* The same, but returns the settings, which the caller frees. */
int mcp_config_load(const char *file, struct mcp_hello *hello, struct settings **out_settings);

#endif

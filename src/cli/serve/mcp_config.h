/* Checks the settings that a command is about to hand to a background gateway. */
#ifndef CLI_SERVE_MCP_CONFIG_H
#define CLI_SERVE_MCP_CONFIG_H

#include "attach/client.h"
#include "cli/command.h"
#include "config/settings.h"

struct run_shared;

enum { MCP_CONFIG_DATA_SIZE = PATH_MAX + SETTINGS_TEXT_MAX + 1 };

/*
 * Loads `file`, which may be NULL, with hello->upstream. Fills hello->config and the data directory
 * of the settings. EXIT_DONE, or EXIT_USAGE after a message.
 */
[[nodiscard]] int mcp_config_read(const char *file, struct attach_hello *hello,
				  char out_data[MCP_CONFIG_DATA_SIZE]);

/* The same, but returns the settings, which the caller frees. */
[[nodiscard]] int mcp_config_load(const char *file, struct attach_hello *hello,
				  struct settings **out_settings);

/*
 * Loads a file that an entry names, without printing its errors. NULL: it does not load, or the
 * user has not trusted it. `out_data` may be NULL.
 */
struct settings *mcp_config_peek(const char *file, char *out_data);

/* The entries of a host mostly name one file, so the last one stays loaded. Empty when zeroed. */
struct mcp_config_last {
	char file[PATH_MAX], data[MCP_CONFIG_DATA_SIZE];
	struct settings *settings; /* the owner frees them; NULL: the file does not load */
};

/* As mcp_config_peek(), but the settings are valid only until the next call. */
const struct settings *mcp_config_peek_last(struct mcp_config_last *last, const char *file);

/*
 * Completes the hello, and chooses and creates the data directory unless attach->data names one.
 * That may point to `configured` afterwards. Returns an exit status, after printing any error.
 */
[[nodiscard]] int mcp_config_prepare(const struct command *command, const char *file,
				     struct attach_client *attach,
				     char configured[MCP_CONFIG_DATA_SIZE]);

/* Gives a second client what mcp_config_prepare() gave the first. */
void mcp_config_share(const struct attach_client *from, struct attach_client *to);

/* Whether two paths name one file. */
bool mcp_is_same_file(const char *a, const char *b);

#endif

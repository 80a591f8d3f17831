/* What `mcp init`, `mcp install` and `mcp uninstall` do alike with the files of MCP hosts. */
#ifndef CLI_MCP_HOST_ENTRIES_H
#define CLI_MCP_HOST_ENTRIES_H

#include "mcp/install/rewrite.h"

#define HOST_FILE_TRACKED "git tracks its file; to convert it anyway, name that file"

enum { HOST_RUN_OPTIONS_SIZE = 32 * 1024 };

/* For rewrite.is_file. */
bool host_is_file(const char *path);

/*
 * Reads `text` as JSON or TOML, and calls rewrite_servers(). False after a message.
 * If the format is unknown, `listing` gets a line that says so. It may be NULL.
 */
bool host_entries_rewrite(const struct rewrite *rewrite, const char *path, struct str text,
			  struct buf *listing, struct buf *out);

/* Prints one line, escaped. A terminal gets it broken between words. */
void host_print(const char *format, ...) __attribute__((format(printf, 1, 2)));

/* Prints a file's name, and the lines about its entries. `host` may be NULL. */
void host_print_listing(const char *host, const char *path, struct str listing);

/* Asks a question such as "Change 2 files?" on standard error. */
bool host_confirm(const char *verb, unsigned count, const char *noun);

struct host_remote {
	char run_options[HOST_RUN_OPTIONS_SIZE]; /* a --host for each entry */
};

/* For version 1, which converts no entry. Notes a remote entry's host, and appends the local entry
 * that can replace it. */
void host_remote_add(struct host_remote *remote, const struct rewrite_entry *entry,
		     struct buf *out);

/* Prints how to protect those entries. */
void host_remote_advise(const struct host_remote *remote, unsigned count);

#endif

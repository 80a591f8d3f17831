/* Decides for `mcp install` whether a rule applies to each wrapped server, and says what is amiss.
 */
#ifndef CLI_MCP_INSTALL_COVERAGE_H
#define CLI_MCP_INSTALL_COVERAGE_H

#include "cli/serve/mcp_config.h"
#include "mcp/install/rewrite.h"

#define COVERAGE_NO_RULE "no action names this server"

enum { COVERAGE_SERVERS_MAX = 256 };

struct install_coverage {
	const struct settings *settings;      /* of --config; or NULL */
	bool has_entry[COVERAGE_SERVERS_MAX]; /* for each of its servers */
	struct mcp_config_last own;	      /* an entry's own file */
};

/* Notes an entry. If it is wrapped but not protected, returns the reason; otherwise NULL. */
const char *install_coverage_check(struct install_coverage *coverage, const struct rewrite *rewrite,
				   const struct rewrite_entry *entry);

/* Warns if the rewrite gives the entry another file than the one that it uses. */
void install_warn_of_replacement(const struct rewrite *rewrite, const struct rewrite_entry *entry);

/* Names the declared servers that have no entry. */
void install_coverage_print(const struct install_coverage *coverage, const char *config);

#endif

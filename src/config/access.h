/* The `accounts` of upstreams and MCP servers. gate/caller/access.h enforces them. */
#ifndef CONFIG_ACCESS_H
#define CONFIG_ACCESS_H

#include "config/settings.h"

struct node;
struct reading;
struct setting;

bool account_list_allows(const struct account_list *list, struct str account);

/*
 * Does this entry of settings->upstreams, which may be an MCP server, have a credential of the
 * gateway's? If so, returns its key in the file's tree. Otherwise NULL.
 */
const struct node *credential_owner(const struct settings *settings, const struct node *root,
				    size_t index);

/* While loading. Invalid input is reported. 0 or FAIL_MEMORY. */
[[nodiscard]] int read_accounts(struct reading *reading, const struct setting *setting,
				struct account_list *member, const struct node *node);
void check_access_lists(struct reading *reading);

#endif

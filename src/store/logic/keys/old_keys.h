/*
 * Decides whether a business key, lock or budget that was stored without a project applies to a
 * project's claim. Releases up to 0.3.0 stored them so, and `serve` still does.
 */
#ifndef STORE_LOGIC_KEYS_OLD_KEYS_H
#define STORE_LOGIC_KEYS_OLD_KEYS_H

#include "store/command.h"

struct ledger;

/* What a claim says about its server. */
struct old_keys {
	/* Its rules and legacy rules without a realm (see gate/server/realms.c); or NULL. */
	const struct rule_facts *rules, *legacy_rules;
	struct str host;	  /* NAME:PORT of the upstream; empty if the client used an alias */
	struct str run_host;	  /* the same without port 80 or 443 */
	bool is_host_shared;	  /* another server may be below another path of that host */
	bool is_name_shared;	  /* another server has its action's name */
	bool is_new_server;	  /* it has never had another URL, nor the keys without a realm */
	bool owns_all, owns_none; /* as the user has declared */
};

enum key_owner {
	KEY_OF_PROJECT, /* the operation has a project, so the realm decides */
	KEY_OWN,
	KEY_FOREIGN,
	KEY_OTHER_HOST, /* another server, or this one before it moved */
	KEY_UNCLEAR,
};

/* Whose rules `record` has; NULL stands for a purged operation. An enum key_owner, or a failure. */
[[nodiscard]] int old_keys_owner(struct ledger *ledger, const struct store_command *claim,
				 const struct store_operation *record);

/* The same for the operation with this key. */
[[nodiscard]] int old_keys_owner_at(struct ledger *ledger, const struct store_command *claim,
				    int64_t op);

/* Where a business key is stored if another server's old operation has its usual hash. */
struct hash old_keys_second_hash(const struct hash *unique);

#endif

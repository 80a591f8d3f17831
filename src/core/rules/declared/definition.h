/*
 * Everything that shapes the business keys of one action, apart from the file that declared it.
 * Its text is a stored format; see docs/internals/storage.md. Pure.
 */
#ifndef CORE_KEY_DEFINITION_H
#define CORE_KEY_DEFINITION_H

#include "core/command/action.h"

/* As a removed part. */
#define DEFINITION_ACCOUNTS "its accounts (accounts.from and its settings)"

enum { DEFINITION_MALFORMED = 1 };

/* The numbers are stored. */
enum key_format {
	KEY_FORMAT_DECLARED, /* declared/key.h */
	KEY_FORMAT_PLAIN,    /* version 1: rule_facts.h */
	KEY_FORMAT_NAMED,    /* version 1: named_key.h */
};

struct key_definition {
	int64_t id; /* a digest of its text; 0: the action has no business key */
	enum key_format format;
	bool has_assumed_parts;	      /* version 1 stored only how many there were */
	struct str name, realm;	      /* of the action; only version 1's keys contain them */
	struct str server, base_path; /* host and port, or the name of a local MCP server */
	struct str method;
	struct str operation; /* the tool, mutation or operation; or empty */
	struct route route;   /* "/" for a tool */
	struct rule_unique unique;
	int accounts; /* accounts.from with a digest of its settings, unless the key is global */
	struct action_field body; /* its `fields` give the parts their types and defaults */
	struct str *tenant_headers;
	size_t tenant_header_count;

	/* Only under `per: content`. */
	struct str *may_differ; /* pointers */
	size_t may_differ_count;
	struct str token_pointer;
	uint32_t types; /* a digest of all of its action's `fields` */
};

/* Sets its id, and returns its text in `mem`; `at` is NULL without memory. */
struct str key_definition_write(struct key_definition *definition, struct arena *mem);

/* 0 and *out in `mem`; DEFINITION_MALFORMED, also without memory. */
[[nodiscard]] int key_definition_read(struct str text, struct arena *mem,
				      struct key_definition *out);

/* Does its route have this path, which starts with the base path? */
bool key_definition_matches(const struct key_definition *definition, struct str path);

/* May one request match both, if their addresses are disregarded? */
bool key_definitions_overlap(const struct key_definition *a, const struct key_definition *b);

enum { OUTLINE_PARTS = 6, OUTLINE_ANY = 0 };

/*
 * Digests of the method, the operation and the last literal segments. In definitions that overlap,
 * each part is equal, or OUTLINE_ANY in one of them. The first never is.
 */
void key_definition_outline(const struct key_definition *definition, int64_t out[OUTLINE_PARTS]);

/* Does `outer` certainly match every request that `inner` does, at the same server? */
bool key_definition_contains(const struct key_definition *outer,
			     const struct key_definition *inner);

/* The name of a part that the old key has and the new one lacks; or empty. */
struct str key_definition_removed_part(const struct key_definition *old,
				       const struct key_definition *now);

#endif

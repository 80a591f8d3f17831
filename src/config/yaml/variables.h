/*
 * Environment variables in YAML values: ${NAME}, ${NAME:-default}, and $${ for a literal ${.
 *
 * Expansion happens after parsing and only once, so a variable's value is never read as YAML
 * structure or expanded again. An unset variable without a default is an error.
 */
#ifndef CONFIG_VARIABLES_H
#define CONFIG_VARIABLES_H

#include "config/yaml/yaml.h"

struct trust_check;

/* What a file is read with. Variables are entries NAME=value, each followed by a NUL. */
struct surroundings {
	struct str given;     /* `at` NULL: this process's environment */
	struct buf used;      /* each variable that was read, once */
	struct str directory; /* of relative paths, with a final slash; empty: the working one */
	struct buf files;     /* see settings/named_files.h: paths, each followed by a NUL */
	uint64_t files_digest;
	struct buf names;	   /* of the variables that were looked up, set or not, likewise */
	struct trust_check *trust; /* see config/trust.h */
};

struct expansion {
	struct surroundings *surroundings; /* NULL: those of this process */
	struct arena *mem;
	struct settings_report *report;
	bool keeps_malformed; /* a ${ that starts no variable is text, not an error */
	/* Optional: is ${name} a dollar sign followed by a template's own {name}? */
	bool (*is_placeholder)(struct str name, const void *context);
	const void *context;
	uint64_t *digest; /* optional: each variable that is used is added to it */
};

/*
 * Expand the values in and below `node`, in place. Errors are reported and set node->is_refused.
 * Defaults and command-line options are left alone. 0 or FAIL_MEMORY.
 */
[[nodiscard]] int variables_expand(const struct expansion *expansion, struct node *node);

/* All entries of the surroundings, and the value of one entry. `at` is NULL on failure. */
struct str variables_copy(const struct surroundings *surroundings, struct arena *mem);
struct str variables_find(struct str entries, struct str name);

/* A relative path, moved to the surroundings' directory. `at` is NULL without memory. */
struct str surroundings_path(const struct surroundings *surroundings, struct str path,
			     struct arena *mem);

/* In free text, such a name belongs to a template, as in `Pay ${amount}`. */
bool variable_has_lower_case(struct str name);

#endif

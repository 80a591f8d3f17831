/*
 * Actions from the description of an API.
 *
 * A Swagger 2.0 or OpenAPI 3 document, YAML or JSON, becomes a configuration with an action for
 * each write that a rule names. What is printed passes `config check`.
 */
#ifndef CONFIG_IMPORT_H
#define CONFIG_IMPORT_H

#include "config/named_pattern.h"
#include "config/settings.h"

enum { IMPORT_FILE_MAX = 64 * 1024 * 1024 }; /* bytes, including referenced files */

/* The writes that one --protect names. Its op: pattern matches an operationId. */
struct import_rule {
	struct named_pattern named;
	struct str lines; /* of each write's action, as YAML */
};

/* The text with * for each {parameter}. `at` is NULL without memory. */
struct str import_glob(struct str text, struct arena *mem);

/* A write is selected if it has one of the tags and one of the paths. An empty list matches all. */
struct import_options {
	const char *const *tags;
	const char *const *paths; /* prefixes of whole segments, or shell patterns */
	size_t tag_count, path_count;
	const char *data; /* the value of `data`, as YAML; or NULL */
	FILE *log;	  /* receives omissions, warnings and counts; or NULL */

	const struct import_rule
		*rules; /* only the selected writes that they name become actions */
	size_t rule_count;
};

/*
 * Append the configuration to `out`, whose maximum is at least SETTINGS_FILE_MAX. `options` may be
 * NULL. Blocks; any thread.
 *   0               at least one write was found
 *   SETTINGS_WRONG  the report says why not
 *   FAIL_MEMORY
 */
int import_openapi(const char *file, const struct import_options *options, struct buf *out,
		   struct settings_report *report);

/* The same from memory; `name` stands for the file. A $ref to another file is not followed. */
int import_openapi_text(struct str text, const char *name, const struct import_options *options,
			struct buf *out, struct settings_report *report);

struct import_visitor {
	/* The action has a name, a method, a route and fields, and lasts for the call. 0 goes on.
	 */
	int (*visit)(void *context, const struct action *action);
	void *context;
};

/*
 * Visits each write of `text`, or without one of the file `name`. Blocks; any thread. Returns as
 * import_openapi(), or else the first result of `visit` that is not 0.
 */
int import_describe_writes(const struct str *text, const char *name,
			   const struct import_visitor *visitor, struct settings_report *report);

#endif

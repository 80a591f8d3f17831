/*
 * The files of an OpenAPI document, as trees. Only regular files under the main file's directory
 * are read, and nothing is fetched.
 */
#ifndef CONFIG_IMPORT_FILES_H
#define CONFIG_IMPORT_FILES_H

#include "config/yaml/yaml.h"

struct import_files {
	struct arena mem;
	void *table;	       /* for import_memo() */
	const char *directory; /* real path with a final slash; NULL: no file may be opened */
	size_t bytes;	       /* read so far */
	bool is_out_of_memory;
};

void import_files_init(struct import_files *files);
void import_files_fini(struct import_files *files);

/* Read the main file, or parse borrowed text in its place. 0, SETTINGS_WRONG, FAIL_MEMORY. */
[[nodiscard]] int import_files_open(struct import_files *files, const char *path,
				    struct settings_report *report, const struct node **out_root);
[[nodiscard]] int import_files_parse(struct import_files *files, struct str text, const char *name,
				     struct settings_report *report, const struct node **out_root);

/* The target of `reference`, the value of a $ref; or NULL and *out_error. */
const struct node *import_follow(struct import_files *files, const struct node *reference,
				 const char **out_error);

/* The value stored for (scope, name), initially NULL. Returns NULL without memory. */
const void **import_memo(struct import_files *files, const void *scope, struct str name);

#endif

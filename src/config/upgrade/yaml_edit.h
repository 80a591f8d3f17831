/*
 * Edits the text of a YAML file through the nodes that were read from it, so that its comments,
 * layout, anchors and variables stay. An edit of a node that an alias copied changes the anchor.
 */
#ifndef CONFIG_YAML_EDIT_H
#define CONFIG_YAML_EDIT_H

#include "config/yaml/yaml.h"

struct yaml_editor {
	struct str text;
	const char *newline;
	struct buf lines; /* the offset of each, as size_t */
	struct buf edits; /* spoiled by a lack of memory */
	struct arena *mem;
};

/* Borrows `text`, which has no byte order mark. */
void yaml_editor_init(struct yaml_editor *editor, struct str text, struct arena *mem);
void yaml_editor_fini(struct yaml_editor *editor);

/* `entry` is one line, such as "scope: account". Add to a mapping before removing from it. */
void yaml_edit_prepend(struct yaml_editor *editor, struct node *map, const char *entry);
void yaml_edit_add_after(struct yaml_editor *editor, const struct node *key, const char *entry);
void yaml_edit_remove(struct yaml_editor *editor, struct node *map, const struct node *key);
void yaml_edit_replace(struct yaml_editor *editor, const struct node *node, const char *text);

/* Appends the edited text. 0, FAIL_MEMORY. */
int yaml_editor_write(struct yaml_editor *editor, struct buf *out);

/* After that, turns a place in `result` into the place that it came from. */
void yaml_editor_find_origin(const struct yaml_editor *editor, struct str result, size_t *line,
			     size_t *column);

#endif

/*
 * Empty sections (see empty_sections.h).
 */
#include "config/settings/empty_sections.h"

#include "config/settings/table.h"

enum { SETTING_PATH_MAX = 256 };

/* Without items, such a list means the same whether it is read as [] or as omitted. */
static bool is_list_empty_by_default(const struct setting *setting)
{
	if (setting->default_value)
		return strcmp(setting->default_value, "[]") == 0;
	return setting->example && setting->example[0] == '[';
}

/* `prefix` is empty or ends in a dot. Recursion is bounded by the depth of the settings table. */
static void resolve(struct node *map, const char *prefix)
{
	struct node *previous = NULL;
	char path[SETTING_PATH_MAX], below[SETTING_PATH_MAX + 1];
	bool has_names;

	snprintf(path, sizeof(path), "%.128s*", prefix);
	has_names = setting_is_section(str_from(path));
	for (struct node *key = map->first; key; key = key->next) {
		const struct setting *setting;
		bool is_section;

		if (!has_names)
			snprintf(path, sizeof(path), "%.128s%.64s", prefix, key->text.at);
		setting = setting_find(str_from(path));
		is_section = !setting && setting_is_section(str_from(path));
		if (yaml_is_null(key->value) && !strchr(path, '*') &&
		    (is_section || (setting && is_list_empty_by_default(setting)))) {
			node_remove(map, previous);
			continue;
		}
		previous = key;
		if (is_section && yaml_is_null(key->value))
			key->value->kind = NODE_MAP;
		if (is_section && key->value->kind == NODE_MAP) {
			snprintf(below, sizeof(below), "%s.", path);
			resolve(key->value, below);
		}
	}
}

void empty_sections_resolve(struct node *root)
{
	if (root->kind == NODE_MAP)
		resolve(root, "");
}

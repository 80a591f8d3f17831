/*
 * Which settings expand environment variables, and the effect on the data directory.
 */
#include "base/err.h"
#include "config/settings/named_files.h"
#include "config/settings/table.h"
#include "config/yaml/variables.h"

#include <sys/stat.h>

static bool is_named(const struct setting *setting, const char *name)
{
	return strcmp(setting_short_name(setting), name) == 0;
}

/* In a template, only an upper-case name that the action does not declare is a variable. */
static bool is_placeholder(struct str name, const void *action)
{
	const struct node *route = node_at(action, "route");
	char parameter[QUOTE_SIZE];
	const char *found;

	snprintf(parameter, sizeof(parameter), "{%.*s}", STR_ARG(name));
	found = route ? strstr(route->text.at, parameter) : NULL;
	return variable_has_lower_case(name) || node_key(node_at(action, "fields"), name) ||
	       (found && found > route->text.at && found[-1] != '$');
}

static bool is_summary(const struct setting *setting)
{
	return is_named(setting, "summary") || is_named(setting, "approval.summary") ||
	       is_named(setting, "approval.consequence");
}

/* A block scalar ends in a line break. That is data only in values that requests are compared to.
 */
static int trim_lines(struct reading *reading, const struct setting *setting, struct node *node)
{
	int r;

	if (setting->kind == KIND_VALUE || setting->kind == KIND_VALUES ||
	    setting_has_patterns(setting))
		return 0;
	r = node_trim_lines(node, is_summary(setting), &reading->settings->mem);
	for (struct node *item = node->first; r == 0 && item && node->kind == NODE_LIST;
	     item = item->next)
		r = node_trim_lines(item, false, &reading->settings->mem);
	return r;
}

/* The data directory is settled before a gateway reads the file. */
static int place_paths(struct reading *reading, const struct setting *setting, struct node *node)
{
	int r = 0;

	if (!reading->surroundings ||
	    (setting->kind != KIND_PATH && setting->kind != KIND_PATHS &&
	     setting->kind != KIND_ANCHORS) ||
	    strcmp(setting->name, "data") == 0)
		return 0;
	for (struct node *item = node->first; r == 0 && item && node->kind == NODE_LIST;
	     item = item->next)
		r = place_paths(reading, setting, item);
	if (node->kind != NODE_SCALAR || node->is_refused || yaml_is_null(node))
		return r;
	node->text = surroundings_path(reading->surroundings, node->text, &reading->settings->mem);
	if (reading->may_look && node->text.at)
		named_files_add(reading->surroundings, node->text);
	return node->text.at ? 0 : fail(FAIL_MEMORY);
}

int expand_setting(struct reading *reading, const struct setting *setting, struct node *node)
{
	struct expansion expansion = {.surroundings = reading->surroundings,
				      .mem = &reading->settings->mem,
				      .report = reading->report,
				      .keeps_malformed = setting_has_patterns(setting)};
	bool holds_settings = setting->kind == KIND_FIELDS || setting->kind == KIND_ITEM ||
			      setting->kind == KIND_CONDITIONS || setting->kind == KIND_CAPS ||
			      (setting->kind == KIND_WHEN && node->kind != NODE_SCALAR);
	int r = trim_lines(reading, setting, node);

	if (r != 0 || holds_settings || is_named(setting, "description"))
		return r;
	if (setting->kind == KIND_QUESTION || is_summary(setting)) {
		expansion.keeps_malformed = true;
		expansion.is_placeholder = is_placeholder;
		expansion.context = reading->drafts[reading->draft_count - 1].key->value;
	}
	if (!section_is_local(str_of(setting->name, strcspn(setting->name, "."))))
		expansion.digest = &reading->settings->project.content;
	r = variables_expand(&expansion, node);
	return r == 0 ? place_paths(reading, setting, node) : r;
}

/* Earlier versions took `data: ${X}` literally. Leaving that directory would forget its keys. */
static bool abandons_directory(const struct node *data)
{
	struct stat literal, expanded;

	if (!data->unexpanded.at || stat(data->unexpanded.at, &literal) != 0)
		return false;
	return stat(data->text.at, &expanded) != 0 || literal.st_dev != expanded.st_dev ||
	       literal.st_ino != expanded.st_ino;
}

void check_data_directory(struct reading *reading)
{
	const struct node *data = node_at(reading->root, "data");

	if (!data || data->is_refused || data->place.line == 0)
		return;
	if (reading->may_look && abandons_directory(data))
		report_add(reading->report, data->place,
			   "move it to the path that the variable gives, or write $${ to keep "
			   "using it",
			   "data uses a variable, but a directory literally named `%s` exists and "
			   "may contain idempotency keys",
			   QUOTE(data->unexpanded));
	if (str_starts_with(data->text, STR("~")) ||
	    (!data->unexpanded.at && str_starts_with(data->text, STR("$"))))
		report_add(reading->report, data->place,
			   "write a variable as in ${HOME} and move any existing data there, or "
			   "start the path with ./ to keep the literal name",
			   "data is `%s`, which is not expanded", QUOTE(data->text));
}

/*
 * Looking up settings in the table, and describing them.
 */
#include "config/settings/table.h"

#include "base/err.h"

#include <pthread.h>
#include <stdlib.h>

enum { SETTINGS_MAX = 1024, SETTING_NAME_MAX = 128 };

/* A large file looks up tens of thousands of names. */
static const struct setting *sorted[SETTINGS_MAX], *required[SETTINGS_MAX];
static size_t sorted_count;
static pthread_once_t is_indexed = PTHREAD_ONCE_INIT;

/* In the order of enum setting_kind. */
static const char *const type_names[KIND_COUNT_OF] = {
	[KIND_ADDRESS] = "host:port",
	[KIND_PATH] = "a path",
	[KIND_URL] = "a URL",
	[KIND_HEADER] = "a header name",
	[KIND_DURATION] = "a duration",
	[KIND_SIZE] = "a size",
	[KIND_COUNT] = "an integer",
	[KIND_THREADS] = "an integer or cores",
	[KIND_BOOL] = "true or false",
	[KIND_CHOICE] = "a keyword",
	[KIND_STATUSES] = "a list of statuses",
	[KIND_NETWORKS] = "a list of addresses",
	[KIND_ROUTE] = "a method and a path",
	[KIND_TEXT] = "a string",
	[KIND_POINTER] = "a JSON pointer",
	[KIND_HEADERS] = "a list of headers",
	[KIND_FIELDS] = "a mapping of fields",
	[KIND_ITEM] = "a field",
	[KIND_VALUE] = "a value",
	[KIND_VALUES] = "a list of values",
	[KIND_PATTERN] = "a regular expression",
	[KIND_PATTERNS] = "a regular expression, or a mapping with one for each field",
	[KIND_NUMBER] = "a number",
	[KIND_SENT] = "a header name",
	[KIND_STATUS] = "a status or a list of them",
	[KIND_PART] = "a field or a route parameter",
	[KIND_PARTS] = "a list of fields",
	[KIND_PATHS] = "a list of paths",
	[KIND_MEMBER] = "a field name",
	[KIND_ANSWER] = "a JSON pointer into the response",
	[KIND_QUESTION] = "a path and query",
	[KIND_CONDITIONS] = "a list of conditions",
	[KIND_SECRET] = "a secret name",
	[KIND_CREDENTIAL_HEADER] = "a header name",
	[KIND_WORDS] = "a list of names",
	[KIND_CAPS] = "a list of caps",
	[KIND_WHEN] = "always or a list of conditions",
	[KIND_ANCHORS] = "a list of directories and URLs",
	[KIND_WITNESSES] = "a list of URLs with keys",
	[KIND_ENDPOINT] = "a URL",
	[KIND_PROXY] = "a URL",
	[KIND_HEADER_NAMES] = "a list of headers",
	[KIND_ROUTES] = "a list of routes",
	[KIND_ROUTE_PATHS] = "a list of paths",
	[KIND_DIGITS] = "a mapping of currency codes",
	[KIND_POINTERS] = "a JSON pointer or a list of them",
	[KIND_SELECTION] = "true, false or a list of fields",
	[KIND_ACCOUNTS] = "a list of accounts, or all",
	[KIND_STRINGS] = "a list of strings",
	[KIND_ENVIRONMENT] = "a mapping of variables",
	[KIND_CLAIMS] = "a mapping of claims to lists of values",
};

enum setting_owner setting_owner(const struct setting *setting)
{
	struct str name = str_from(setting->name);

	if (str_starts_with(name, STR(FIELD_PREFIX)))
		return OWNER_FIELD;
	if (str_starts_with(name, STR(CONDITION_PREFIX)))
		return OWNER_CONDITION;
	if (str_starts_with(name, STR(WHEN_PREFIX)))
		return OWNER_WHEN;
	if (str_starts_with(name, STR(CAP_PREFIX)))
		return OWNER_CAP;
	if (str_starts_with(name, STR(ACTION_PREFIX)))
		return OWNER_ACTION;
	if (str_starts_with(name, STR(UPSTREAM_PREFIX)))
		return OWNER_UPSTREAM;
	return str_starts_with(name, STR(SERVER_PREFIX)) ? OWNER_SERVER : OWNER_SETTINGS;
}

const char *setting_short_name(const struct setting *setting)
{
	static const char *const prefixes[] = {
		"",	     UPSTREAM_PREFIX, ACTION_PREFIX, FIELD_PREFIX, CONDITION_PREFIX,
		WHEN_PREFIX, SERVER_PREFIX,   CAP_PREFIX};

	return setting->name + strlen(prefixes[setting_owner(setting)]);
}

const char *setting_type(const struct setting *setting)
{
	return type_names[setting->kind];
}

static int compare_names(const void *a, const void *b)
{
	return strcmp((*(const struct setting *const *)a)->name,
		      (*(const struct setting *const *)b)->name);
}

static void index_table(void)
{
	const struct setting *setting, **next_required = required;

	while ((setting = setting_at(sorted_count))) {
		require(sorted_count + 1 < SETTINGS_MAX);
		sorted[sorted_count++] = setting;
		if (setting->is_required && setting_owner(setting) == OWNER_ACTION)
			*next_required++ = setting;
	}
	qsort(sorted, sorted_count, sizeof(const struct setting *), compare_names);
}

const struct setting *setting_required_at(size_t index)
{
	pthread_once(&is_indexed, index_table);
	return required[index];
}

/* The first setting by name that starts with `prefix`; or NULL. */
static const struct setting *find_prefix(struct str prefix)
{
	size_t low = 0, high;

	pthread_once(&is_indexed, index_table);
	for (high = sorted_count; low < high;) {
		size_t middle = (low + high) / 2;

		if (str_compare(str_from(sorted[middle]->name), prefix) < 0)
			low = middle + 1;
		else
			high = middle;
	}
	return low < sorted_count && str_starts_with(str_from(sorted[low]->name), prefix)
		       ? sorted[low]
		       : NULL;
}

const struct setting *setting_find(struct str path)
{
	const struct setting *setting = find_prefix(path);

	return setting && !setting->name[path.len] ? setting : NULL;
}

bool setting_is_section(struct str path)
{
	char prefix[SETTING_NAME_MAX];

	if (path.len >= sizeof(prefix))
		return false;
	*(char *)mempcpy(prefix, path.len ? path.at : "", path.len) = '.';
	return find_prefix(str_of(prefix, path.len + 1)) != NULL;
}

bool setting_is_short(const struct setting *setting)
{
	return (setting->kind == KIND_SENT || setting->kind == KIND_SECRET) &&
	       setting_is_section(str_from(setting->name));
}

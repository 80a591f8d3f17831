/*
 * Compares a file's tree with the table's `is_harmless` column (see harmless.h).
 *
 * A harmless file only recognises, replays and refuses the writes that a client sends to the file's
 * own URLs. Whatever the table does not mark, or does not know, is not harmless.
 */
#include "config/trust/harmless.h"

#include "config/profiles.h"
#include "config/settings/table.h"
#include "config/settings/values.h"

#define HOME_PREFIX "${HOME}"

enum { NAME_SIZE = 128, URL_MEMORY = 64 * 1024, HTTP_PORT = 80, HTTPS_PORT = 443 };

static void note(struct harm *harm, const struct node *node, const char *what, struct str name);
static void visit_section(struct harm *harm, const char *section, const struct node *map);

struct harm harm_find(const struct node *root)
{
	const struct node *data = node_at(root, "data");
	struct harm harm = {.is_local = !data || !(str_starts_with(data->text, STR("/")) ||
						   str_starts_with(data->text, STR(HOME_PREFIX)))};

	/* Commands check that directory, which they take from the text as it is. */
	if (data && (yaml_is_null(data) || str_ends_with(data->text, STR("\n")) ||
		     str_ends_with(data->text, STR("\r"))))
		note(&harm, data, "has no plain path in", STR("data"));
	visit_section(&harm, "", root);
	return harm;
}

static void note(struct harm *harm, const struct node *node, const char *what, struct str name)
{
	if (harm->what[0])
		return;
	snprintf(harm->what, sizeof(harm->what), "it %s `%s`", what, QUOTE(name));
	harm->place = node->place;
}

static bool has_variable(const struct node *node)
{
	for (const struct node *child = node->first; child; child = child->next) {
		if (has_variable(child))
			return true;
	}
	return str_contains(node->text, STR("${")) || (node->value && has_variable(node->value));
}

/* Would a request go to another server or path than its client named, or lose its TLS? */
static bool redirects(const struct node *upstream)
{
	const struct node *text = node_at(upstream, "url"), *hosts = node_at(upstream, "hosts");
	struct value_refusal unused;
	struct settings_url url;
	[[gnu::cleanup(arena_fini)]] struct arena mem = {.ceiling = URL_MEMORY};
	bool is_so;

	is_so = !text || value_url(text->text, &mem, &url, &unused) != 0 ||
		(!url.is_tls && url.port == HTTPS_PORT);
	/* A name without a port also covers 443. */
	for (const struct node *it = hosts ? hosts->first : NULL; it && !is_so; it = it->next)
		is_so = !str_equal(it->text, url.authority) || url.base_path.len ||
			(!url.is_tls && url.port == HTTP_PORT);
	return is_so;
}

/* Three settings of an upstream are harmless only with some values. */
static void check_upstream_value(struct harm *harm, const struct node *upstream,
				 const struct node *key)
{
	struct profile profile;

	if ((str_equal(key->text, STR("url")) || str_equal(key->text, STR("hosts"))) &&
	    redirects(upstream))
		note(harm, key, "may redirect requests with", key->text);
	if (!str_equal(key->text, STR("profile")))
		return;
	if (!profile_find(key->value->text, &profile)) {
		harm->is_local = true;
		note(harm, key, "reads the profile", key->value->text);
	} else if (profile_resends(&profile) && node_at(upstream, "url")) {
		note(harm, key, "gives another URL to the profile", profile.name);
	}
}

static void visit_items(struct harm *harm, const char *section, const struct node *items)
{
	for (const struct node *it = items->first; it; it = it->next)
		visit_section(harm, section, it->value ? it->value : it);
}

static void visit_setting(struct harm *harm, const struct setting *setting, const struct node *map,
			  const struct node *key)
{
	const enum setting_kind kind = setting->kind;
	const struct str name = str_from(setting->name);
	struct node value = *key->value;

	if (!str_equal(name, STR("data")))
		harm->is_local |= kind == KIND_PATH || kind == KIND_PATHS || kind == KIND_ANCHORS ||
				  str_ends_with(name, STR(".command"));
	else if (str_starts_with(value.text, STR(HOME_PREFIX)))
		value.text = str_after(value.text, STR(HOME_PREFIX));
	if (!setting->is_harmless)
		note(harm, key, "sets", str_from(setting_short_name(setting)));
	if (has_variable(&value))
		note(harm, key, "reads a variable in", key->text);
	if (setting_owner(setting) == OWNER_UPSTREAM)
		check_upstream_value(harm, map, key);
	if (kind == KIND_FIELDS)
		visit_items(harm, ACTION_PREFIX "fields.*", &value);
	else if (kind == KIND_CONDITIONS)
		visit_items(harm, ACTION_PREFIX "failed_when.*", &value);
}

static void visit_section(struct harm *harm, const char *section, const struct node *map)
{
	for (const struct node *key = map->kind == NODE_MAP ? map->first : NULL; key;
	     key = key->next) {
		char name[NAME_SIZE], items[NAME_SIZE + sizeof(".*")];
		const struct setting *setting;

		snprintf(name, sizeof(name), "%s%s%.*s", section, section[0] ? "." : "",
			 STR_ARG(key->text));
		snprintf(items, sizeof(items), "%s.*", name);
		setting = setting_find(str_from(name));
		if (setting && !(setting_is_short(setting) && key->value->kind == NODE_MAP))
			visit_setting(harm, setting, map, key);
		else if (setting_is_section(str_from(items)))
			visit_items(harm, items, key->value);
		else if (setting_is_section(str_from(name)))
			visit_section(harm, name, key->value);
		else
			note(harm, key, "has the unknown setting", key->text);
	}
}

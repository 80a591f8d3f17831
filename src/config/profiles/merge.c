/*
 * Merge profiles into a configuration tree, before any setting is read.
 *
 * Mappings are merged key by key. Any other value of the user's replaces the profile's, and an
 * explicit null removes it. Nodes keep their file and line, so later errors point to whichever file
 * holds the value. A profile affects only the upstream that names it.
 */
#include "config/profiles.h"

#include "base/err.h"
#include "config/settings/empty_sections.h"
#include "config/settings/named_files.h"
#include "config/settings/table.h"
#include "config/trust.h"
#include "config/version.h"
#include "config/yaml/variables.h"

enum { FIX_MAX = 256, SETTING_NAME_MAX = 128, DIGEST_BYTES = 8 };

/* The merge for one upstream. */
struct merge {
	struct node *root;	 /* the user's configuration */
	struct node *upstream;	 /* the key of the upstream in it */
	struct profile built_in; /* its name is empty for a file */
	bool may_read_files;
	struct surroundings *surroundings;
	struct arena *mem;
	struct settings_report *report;
};

static int load_profile(struct merge *merge, const struct node *name, struct node **out_root);
static int take_upstream(const struct merge *merge, struct node *profile);
static int take_actions(const struct merge *merge, struct node *actions,
			const struct hasher *shared);
static struct hasher hash_upstream(const struct node *profile);
static void mark_additions(const struct merge *merge, const struct node *profile);

static int apply(struct merge *merge)
{
	const struct node *name = node_at(merge->upstream->value, "profile");
	struct node *profile;
	struct hasher shared;
	int r;

	if (!name || name->kind != NODE_SCALAR || yaml_is_null(name))
		return 0; /* reading the setting reports a wrong type */
	r = load_profile(merge, name, &profile);
	if (r != 0)
		return r;
	mark_additions(merge, profile);
	shared = hash_upstream(profile);
	r = take_upstream(merge, profile);
	return r == 0 ? take_actions(merge, node_at(profile, "actions"), &shared) : r;
}

int profiles_apply(struct node *root, bool may_read_files, struct surroundings *surroundings,
		   struct arena *mem, struct settings_report *report)
{
	const struct node *upstreams = node_at(root, "upstreams");
	struct merge merge = {.root = root,
			      .may_read_files = may_read_files,
			      .surroundings = surroundings,
			      .mem = mem,
			      .report = report};
	int result = 0;

	if (!upstreams || upstreams->kind != NODE_MAP || upstreams->count > SETTINGS_UPSTREAMS_MAX)
		return 0;
	for (struct node *key = upstreams->first; key && result >= 0; key = key->next) {
		int r;

		merge.upstream = key;
		merge.built_in = (struct profile){0};
		r = apply(&merge);
		result = r != 0 ? r : result;
	}
	return result;
}

/* Loading */

static int read_built_in(struct merge *merge, const struct node *name, struct node **out_root)
{
	char fix[FIX_MAX];
	struct profile profile;
	struct str source;

	if (!profile_find(name->text, &profile)) {
		profile_suggest(name->text, fix, sizeof(fix));
		report_add(merge->report, name->place, fix,
			   "unknown profile `%s` (the path of a file needs a dot or a slash)",
			   QUOTE(name->text));
		return SETTINGS_WRONG;
	}
	merge->built_in = profile;
	source = arena_printf(merge->mem, "profile %.*s", STR_ARG(profile.name));
	if (!source.at)
		return fail(FAIL_MEMORY);
	return yaml_read(profile.text, source.at, merge->mem, merge->report, out_root);
}

static int read_own_file(const struct merge *merge, const struct node *name, struct node **out_root)
{
	struct str file = surroundings_path(merge->surroundings, name->text, merge->mem);
	[[gnu::cleanup(buf_fini)]] struct buf text = {.max = SETTINGS_FILE_MAX + 1};
	int r = SETTINGS_WRONG;

	if (!file.at)
		return fail(FAIL_MEMORY);
	if (merge->may_read_files) {
		named_files_add(merge->surroundings, file);
		r = file_read(file.at, &text, merge->report);
	}
	if (r == 0 && merge->surroundings &&
	    !trust_admit_profile(merge->surroundings->trust, name->place, buf_str(&text))) {
		r = SETTINGS_WRONG;
	} else if (r == 0 && text.len <= SETTINGS_FILE_MAX) {
		r = yaml_read(buf_str(&text), file.at, merge->mem, merge->report, out_root);
	} else if (r >= 0) {
		report_add(merge->report, name->place,
			   "name a file of at most 8 MiB, relative to the working directory",
			   "the profile `%s` cannot be loaded", QUOTE(file));
		r = SETTINGS_WRONG;
	}
	return r;
}

/* A profile from an earlier release may have retired settings, which are skipped. */
static bool is_setting(const char *name)
{
	return setting_find(str_from(name)) || version_has_removed(name);
}

static bool is_upstream_setting(struct str name)
{
	char path[SETTING_NAME_MAX];

	snprintf(path, sizeof(path), UPSTREAM_PREFIX "%.*s", STR_ARG(name));
	return is_setting(path);
}

static void check_default_only(const struct merge *merge, const struct node *upstreams)
{
	for (const struct node *key = upstreams->first; key; key = key->next) {
		if (key != upstreams->first || !str_equal(key->text, STR("default")) ||
		    key->value->kind != NODE_MAP)
			report_add(merge->report, key->place,
				   "describe the API as upstreams: {default: {url: ...}}",
				   "a profile has one upstream, a mapping named default");
		else if (node_at(key->value, "profile")) {
			merge->report->has_non_profile_setting = true;
			report_add(merge->report, node_at(key->value, "profile")->place,
				   "start from a copy: counterfoil config profiles NAME",
				   "a profile cannot name another profile");
		}
	}
}

static void check_section(const struct merge *merge, const struct node *key)
{
	bool is_upstreams = str_equal(key->text, STR("upstreams"));

	if (!is_upstreams && !str_equal(key->text, STR("actions"))) {
		if (!is_setting(key->text.at) || !is_upstream_setting(key->text)) {
			merge->report->has_non_profile_setting = true;
			report_add(
				merge->report, key->place,
				"a profile contains upstreams.default, actions, reads and graphql; "
				"put other settings in the configuration file",
				"a profile cannot set `%s`", QUOTE(key->text));
		}
	} else if (key->value->kind != NODE_MAP) {
		report_add(merge->report, key->value->place, "indent its settings below it",
			   "%s is not a mapping", key->text.at);
	} else if (is_upstreams) {
		check_default_only(merge, key->value);
	}
}

/* A merge would hide a duplicate key from the check that reads the settings. */
static void check_duplicates(const struct merge *merge, const struct node *map)
{
	struct reading reading = {.report = merge->report};

	if (!map || map->kind != NODE_MAP || map->count > SETTINGS_ACTIONS_MAX)
		return;
	for (const struct node *key = map->first; key; key = key->next) {
		if (!read_is_duplicate(&reading, map, key))
			check_duplicates(merge, key->value);
	}
}

static int check_shape(const struct merge *merge, const struct node *profile)
{
	const struct node *actions = node_at(profile, "actions");
	size_t before = merge->report->count + merge->report->left_out;

	if (profile->kind != NODE_MAP)
		report_add(merge->report, profile->place,
			   "write one `name: value` setting per line",
			   "the profile is not a mapping");
	else
		for (const struct node *key = profile->first; key; key = key->next)
			check_section(merge, key);
	if (actions && actions->count > SETTINGS_ACTIONS_MAX)
		report_add(merge->report, actions->place, "declare at most 8192",
			   "too many actions");
	check_duplicates(merge, profile);
	return merge->report->count + merge->report->left_out > before ? SETTINGS_WRONG : 0;
}

static int load_profile(struct merge *merge, const struct node *name, struct node **out_root)
{
	const struct expansion expansion = {
		.surroundings = merge->surroundings, .mem = merge->mem, .report = merge->report};
	struct node expanded = *name;
	int r = variables_expand(&expansion, &expanded);

	if (r != 0 || expanded.is_refused)
		return r != 0 ? r : SETTINGS_WRONG;
	if (str_find(expanded.text, '.') < expanded.text.len ||
	    str_find(expanded.text, '/') < expanded.text.len)
		r = read_own_file(merge, &expanded, out_root);
	else
		r = read_built_in(merge, &expanded, out_root);
	if (r != 0)
		return r;
	empty_sections_resolve(*out_root);
	return check_shape(merge, *out_root);
}

/* Whether a run added the upstream, for a host that the profile's baseline lacks. */
static bool is_for_new_host(const struct merge *merge)
{
	const struct node *url = node_at(merge->upstream->value, "url");
	struct str hosts = profile_hosts(&merge->built_in), host, own;

	if (!merge->upstream->place.source ||
	    strcmp(merge->upstream->place.source, "--host") != 0 || !url)
		return false;
	own = str_from_index(url->text, str_find(url->text, '/') + 2);
	own.len = str_find(own, ':');
	while (str_split(&hosts, ',', &host)) {
		if (str_equal(str_trim(host), own))
			return !profile_baseline_has(merge->built_in.name, own);
	}
	return false;
}

/* precedence.c acts on these marks, once the settings are read. */
static void mark_additions(const struct merge *merge, const struct node *profile)
{
	static const char *const paths[] = {"actions",
					    "reads",
					    "graphql",
					    "upstreams.default.reads",
					    "upstreams.default.graphql",
					    "upstreams.default.base_paths"};
	bool is_new_host = merge->built_in.name.len && is_for_new_host(merge);

	for (size_t i = 0; merge->built_in.name.len && i < sizeof(paths) / sizeof(paths[0]); i++) {
		const struct node *list = node_at(profile, paths[i]);

		for (struct node *item = list ? list->first : NULL; item; item = item->next)
			item->is_new = is_new_host ||
				       !profile_baseline_has(merge->built_in.name, item->text);
	}
}

/* Merging */

/*
 * `null` or `~`, also where it was read as an empty section, or `false` in place of a mapping. A
 * missing value removes nothing.
 */
static bool is_removal(const struct node *value, const struct node *inherited)
{
	enum json_type keyword = yaml_keyword(value->text, false);

	return value->is_plain && value->text.len &&
	       (keyword == JSON_NULL || (keyword == JSON_FALSE && inherited->kind == NODE_MAP));
}

static void remove_key(struct node *map, const struct node *key)
{
	struct node *previous = NULL;

	for (struct node *other = map->first; other != key; other = other->next)
		previous = other;
	node_remove(map, previous);
}

/* A later version of a profile may lack a setting that the user's file removes. */
static void drop_idle_removals(struct node *own, const struct node *base, const char *prefix)
{
	for (struct node *key = own->kind == NODE_MAP ? own->first : NULL, *next; key; key = next) {
		struct node absent = {.kind = NODE_SCALAR};
		char path[SETTING_NAME_MAX];
		bool is_value;

		next = key->next;
		if (!key->value->is_plain || node_key(base, key->text))
			continue;
		snprintf(path, sizeof(path), "%s%.*s", prefix, STR_ARG(key->text));
		is_value = is_setting(path);
		if (!is_value || setting_is_section(str_from(path)))
			absent.kind = NODE_MAP;
		if (is_removal(key->value, &absent) &&
		    (is_value || setting_is_section(str_from(path))))
			remove_key(own, key);
	}
}

static void merge_map(struct node *map, struct node *base);

/* Moves `base_key` into `map`, or merges their values. Recursion is bounded by the trees' depth. */
static void merge_key(struct node *map, struct node *base_key)
{
	struct node *key = node_key(map, base_key->text);

	if (!key) {
		base_key->next = NULL;
		base_key->is_inherited = true;
		node_add(map, base_key);
	} else if (is_removal(key->value, base_key->value)) {
		remove_key(map, key);
	} else if (key->value->kind == NODE_MAP && base_key->value->kind == NODE_MAP) {
		merge_map(key->value, base_key->value);
	}
}

static void merge_map(struct node *map, struct node *base)
{
	for (struct node *key = base ? base->first : NULL, *next; key; key = next) {
		next = key->next;
		merge_key(map, key);
	}
}

/* Adds `name: text` unless the mapping has that name. */
static int add_missing(const struct merge *merge, struct node *map, struct str name,
		       struct str text)
{
	struct node *key;

	if (node_key(map, name))
		return 0;
	key = node_new(merge->mem, NODE_SCALAR, map->place, name);
	if (key)
		key->value = node_new(merge->mem, NODE_SCALAR, map->place, text);
	if (!key || !key->value)
		return fail(FAIL_MEMORY);
	node_add(map, key);
	return 0;
}

/* A value other than `auto` at the user's top level wins. Lists apply side by side. */
static bool is_set_at_top_level(const struct merge *merge, struct str name)
{
	const struct node *key = node_key(merge->root, name);

	return key && key->value->kind == NODE_SCALAR && !str_equal(key->value->text, STR("auto"));
}

static int take_upstream(const struct merge *merge, struct node *profile)
{
	const struct node *own = node_at(profile, "upstreams.default");
	struct node *base = node_new(merge->mem, NODE_MAP, profile->place, STR(""));
	const struct node *const sources[] = {own, profile};
	int r = base ? 0 : fail(FAIL_MEMORY);

	for (size_t i = 0; r == 0 && i < sizeof(sources) / sizeof(sources[0]); i++) {
		for (const struct node *key = sources[i] ? sources[i]->first : NULL; key;
		     key = key->next) {
			struct node *copy;

			if ((sources[i] == profile && !is_upstream_setting(key->text)) ||
			    is_set_at_top_level(merge, key->text))
				continue;
			copy = node_new(merge->mem, NODE_SCALAR, key->place, key->text);
			if (!copy)
				return fail(FAIL_MEMORY);
			copy->value = key->value;
			node_add(base, copy);
		}
	}
	if (r == 0 && !is_set_at_top_level(merge, STR("client_mode")))
		r = add_missing(merge, base, STR("client_mode"), STR("transparent"));
	if (r != 0)
		return r;
	drop_idle_removals(merge->upstream->value, base, UPSTREAM_PREFIX);
	merge_map(merge->upstream->value, base);
	return 0;
}

/* The user's `actions`, created if it is missing. NULL without memory. */
static struct node *user_actions(const struct merge *merge)
{
	struct node *actions = node_at(merge->root, "actions");

	if (actions || add_missing(merge, merge->root, STR("actions"), STR("")) != 0)
		return actions;
	actions = node_at(merge->root, "actions");
	actions->kind = NODE_MAP;
	return actions;
}

/* Names and routes the profile's action for its upstream. */
static int adopt_action(const struct merge *merge, struct node *key)
{
	struct str upstream = merge->upstream->text;
	struct node *named = node_at(key->value, "upstream");

	if (key->value->kind != NODE_MAP || str_equal(upstream, STR("default")))
		return 0;
	key->text = arena_printf(merge->mem, "%.*s.%.*s", STR_ARG(upstream), STR_ARG(key->text));
	if (!key->text.at)
		return fail(FAIL_MEMORY);
	if (named)
		named->text = upstream;
	return add_missing(merge, key->value, STR("upstream"), upstream);
}

/* Fields that the user declares are meant to be enforced. */
static void keep_validation(const struct node *own, struct node *inherited)
{
	const struct node *key = node_key(inherited, STR("if_invalid"));

	if (key && (node_at(own, "fields") || node_at(own, "unknown_fields")))
		remove_key(inherited, key);
}

/* Comments and layout do not count. Recursion is bounded by the tree's depth. */
static void hash_node(struct hasher *hasher, const struct node *node)
{
	hasher_add_part(hasher, node->text);
	if (node->value)
		hash_node(hasher, node->value);
	hasher_add(hasher, "[", 1);
	for (const struct node *child = node->first; child; child = child->next)
		hash_node(hasher, child);
	hasher_add(hasher, "]", 1);
}

/* What the profile says about the recovery of all its actions. */
static struct hasher hash_upstream(const struct node *profile)
{
	const struct node *upstream = node_at(profile, "upstreams.default");
	struct hasher hasher;

	hasher_init(&hasher);
	for (const struct node *key = upstream ? upstream->first : NULL; key; key = key->next) {
		if (str_starts_with(key->text, STR("downstream_key")) ||
		    str_equal(key->text, STR("statuses")))
			hash_node(&hasher, key);
	}
	return hasher;
}

/* Pending operations keep this digest, and are not recovered by a profile that says otherwise. */
static struct str digest_of(const struct merge *merge, const struct node *action,
			    struct hasher hasher)
{
	struct str released = profile_baseline_digest(merge->built_in.name, action->text);
	char text[2 * DIGEST_BYTES], entry[SETTING_NAME_MAX];
	struct hash hash;

	if (released.len)
		return released;
	for (const struct node *key = action->value->first; key; key = key->next) {
		if (!str_equal(key->text, STR("summary")))
			hash_node(&hasher, key);
	}
	hasher_end(&hasher, &hash);
	hex_write(hash.bytes, DIGEST_BYTES, text);
	snprintf(entry, sizeof(entry), "%.*s %.*s", STR_ARG(action->text), (int)sizeof(text), text);
	released = profile_baseline_digest(merge->built_in.name, str_from(entry));
	return released.len ? released : arena_str(merge->mem, str_of(text, sizeof(text)));
}

/* An action with its own route or tool may be older than the profile's action of that name. */
static bool is_namesake(const struct node *own, const struct node *inherited)
{
	return inherited->is_new && (node_at(own->value, "route") || node_at(own->value, "tool"));
}

/* A user's own recovery may be older than the profile's, and must not be mixed with it. */
static void keep_own_recovery(const struct merge *merge, struct str name, const struct node *own,
			      struct node *inherited)
{
	static const char *const sections[] = {"marker", "probe"};
	char entry[SETTING_NAME_MAX];

	snprintf(entry, sizeof(entry), "%.*s probe", STR_ARG(name));
	if (!merge->built_in.name.len ||
	    profile_baseline_has(merge->built_in.name, str_from(entry)) ||
	    !(node_at(own, "probe.get") || node_at(own, "probe.post") ||
	      node_at(own, "marker.at") || node_at(own, "natural")))
		return;
	for (size_t i = 0; i < sizeof(sections) / sizeof(sections[0]); i++) {
		const struct node *key = node_key(inherited, str_from(sections[i]));

		if (key)
			remove_key(inherited, key);
	}
}

/* The profile's second list needs its own probe, and may use a field that the user rejects. */
static void drop_unfit_list(const struct node *own, const struct node *inherited)
{
	const struct node *unknown = node_at(own, "unknown_fields");
	struct node *probe = node_at(inherited, "probe");
	const struct node *key = node_key(probe, STR("prefer"));

	if (key && (node_at(own, "probe.get") || node_at(own, "probe.post") ||
		    (unknown && !str_equal(unknown->text, STR("keep")))))
		remove_key(probe, key);
}

/* Reconciles the profile's action `name` with the user's settings for it, before they are merged.
 */
static void prepare_override(const struct merge *merge, struct str name, struct node *own,
			     const struct node *key)
{
	struct node *marker;

	own->is_new = key->is_new;
	if (!key->is_new)
		keep_own_recovery(merge, name, own->value, key->value);
	drop_unfit_list(own->value, key->value);
	if (node_at(own->value, "probe.command") && node_at(key->value, "probe"))
		remove_key(key->value, node_key(key->value, STR("probe")));
	drop_idle_removals(own->value, key->value, ACTION_PREFIX);
	marker = node_at(own->value, "marker");
	if (marker && node_at(key->value, "marker"))
		drop_idle_removals(marker, node_at(key->value, "marker"), ACTION_PREFIX "marker.");
	keep_validation(own->value, key->value);
}

static int take_actions(const struct merge *merge, struct node *actions,
			const struct hasher *shared)
{
	struct node *own;

	if (!actions)
		return 0;
	own = user_actions(merge);
	if (!own)
		return FAIL_MEMORY;
	if (own->kind != NODE_MAP || own->count > SETTINGS_ACTIONS_MAX)
		return 0; /* reading the section reports it */
	for (struct node *key = actions->first, *next; key; key = next) {
		struct str name = key->text, digest = digest_of(merge, key, *shared);
		struct node *override;
		int r = digest.at ? adopt_action(merge, key) : fail(FAIL_MEMORY);

		if (r != 0)
			return r;
		override = node_key(own, key->text);
		next = key->next;
		if (override && is_namesake(override, key)) {
			remove_key(actions, key);
			continue;
		}
		(override ? override : key)->profile_digest = digest;
		if (override)
			prepare_override(merge, name, override, key);
	}
	merge_map(own, actions);
	return 0;
}

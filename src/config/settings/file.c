/*
 * From a file and the command line's options to settings.
 *
 * The file becomes a tree (yaml.c); each option is put into the tree in the place of the
 * value it wins over, so that from here on there is one source and one way. Then every key
 * is looked up in the table and its value read, and at last the combinations are checked.
 * Nothing stops at the first error, short of a file that is no tree at all.
 *
 * The tree lives in an arena of its own and is gone when the settings are there.
 */
#include "config/settings.h"

#include "base/err.h"
#include "base/file_io.h"
#include "config/credential_file.h"
#include "config/profiles.h"
#include "config/project.h"
#include "config/settings/empty_sections.h"
#include "config/settings/named_files.h"
#include "config/settings/table.h"
#include "config/settings/version.h"
#include "config/store_variables.h"
#include "config/trust.h"
#include "config/version.h"
#include "config/yaml/variables.h"
#include "core/nearest.h"

#include <endian.h>
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <limits.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

enum {
	TREE_MEMORY_MAX = 256 * 1024 * 1024, /* of one file's tree; its bounds keep it below */
	PATH_MAX_BYTES = 128,		     /* of "limits.max_body"; no setting's is longer */
	UPSTREAM_NAME_MAX = 64,
};

/* What applies to a background gateway without a file. */
#define BUILT_IN_BACKGROUND "version: 2\n"

/* What one load is made of. */
struct source {
	struct str text;
	const char *name; /* NULL: there is no file */
	const struct settings_override *overrides;
	bool may_look;
	bool only_checks_trust;
};

static int load_tree(const struct source *source, struct arena *tree,
		     struct settings_report *report, struct settings **out_settings);

static struct str built_in_file(const struct settings_override *overrides)
{
	return overrides && overrides->is_background ? STR(BUILT_IN_BACKGROUND)
						     : STR(SETTINGS_BUILT_IN_SERVE);
}

static int load_file(struct source source, struct settings **out_settings,
		     struct settings_report *report)
{
	const char *file = source.name;
	[[gnu::cleanup(arena_fini)]] struct arena tree = {.ceiling = TREE_MEMORY_MAX};
	[[gnu::cleanup(buf_fini)]] struct buf text = {.max = SETTINGS_FILE_MAX + 1};
	int r = 0;

	if (file)
		r = file_read(file, &text, report);
	source.text = file ? buf_str(&text) : built_in_file(source.overrides);
	if (r == 0)
		r = load_tree(&source, &tree, report, out_settings);
	return r;
}

int settings_load(const char *file, const struct settings_override *overrides,
		  struct settings **out_settings, struct settings_report *report)
{
	return load_file((struct source){.name = file, .overrides = overrides, .may_look = true},
			 out_settings, report);
}

bool settings_check_trust(const char *file, const struct settings_trust *trust,
			  struct settings_report *report)
{
	const struct settings_override overrides = {.is_background = true, .trust = *trust};
	struct settings *unused = NULL;

	report->untrusted.what = NULL;
	load_file((struct source){.name = file,
				  .overrides = &overrides,
				  .may_look = true,
				  .only_checks_trust = true},
		  &unused, report);
	return !report->untrusted.what;
}

int settings_parse(struct str text, const char *name, const struct settings_override *overrides,
		   struct settings **out_settings, struct settings_report *report)
{
	struct source source = {.text = text, .name = name, .overrides = overrides};
	[[gnu::cleanup(arena_fini)]] struct arena tree = {.ceiling = TREE_MEMORY_MAX};

	require(name);
	return load_tree(&source, &tree, report, out_settings);
}

static int report_unreadable(struct settings_report *report, const char *file, int error_number)
{
	const char *mend = "make it readable by the gateway's user";

	if (error_number == ENOENT || error_number == ENOTDIR)
		mend = "check the path";
	if (error_number == EISDIR)
		mend = "name a file, not a directory";
	report_add(report, (struct place){.source = file}, mend, "cannot be read: %s",
		   strerror(error_number));
	return SETTINGS_WRONG;
}

int file_read(const char *file, struct buf *text, struct settings_report *report)
{
	int fd = open(file, O_RDONLY | O_CLOEXEC);
	int r;

	if (fd < 0)
		return report_unreadable(report, file, errno);
	r = file_read_all(fd, text);
	if (r == FAIL_IO)
		r = report_unreadable(report, file, errno);
	close(fd);
	return r == FAIL_LIMIT ? 0 : r;
}

/* The value at a path of keys, made where it is missing. NULL without memory. */
static struct node *make_key(struct arena *tree, struct node *map, const char *path,
			     struct place place)
{
	struct str rest = str_from(path), part;
	struct node *key = NULL;

	while (str_split(&rest, '.', &part)) {
		key = node_key(map, part);
		if (!key) {
			key = node_new(tree, NODE_SCALAR, place, part);
			if (!key)
				return NULL;
			node_add(map, key);
		}
		if (!rest.at)
			return key;
		if (!key->value)
			key->value = node_new(tree, NODE_MAP, place, STR(""));
		map = key->value;
		if (!map || map->kind != NODE_MAP)
			return map ? key : NULL;
	}
	return key;
}

/*
 * Put an option over the file. Where the file has no mapping on the way, it stays as it is:
 * it will be reported, and nothing is loaded.
 */
static int put_option(struct arena *tree, struct node *root, const char *path, const char *option,
		      const char *value)
{
	struct place place = {.source = option};
	struct str last = str_from(strrchr(path, '.') ? strrchr(path, '.') + 1 : path);
	struct node *key, *node;

	if (!value)
		return 0;
	node = node_new(tree, NODE_SCALAR, place, str_from(value));
	key = make_key(tree, root, path, place);
	if (!node || !key)
		return fail(FAIL_MEMORY);
	if (str_equal(key->text, last))
		key->value = node;
	return 0;
}

static int put_run_upstream(struct arena *tree, struct node *root,
			    const struct settings_run_upstream *upstream)
{
	/* The new keys point into these. */
	const char *url = arena_printf(tree, "upstreams.%s.url", upstream->name).at;
	const char *profile = arena_printf(tree, "upstreams.%s.profile", upstream->name).at;
	int r = url && profile ? put_option(tree, root, url, "--host", upstream->url)
			       : fail(FAIL_MEMORY);

	return r == 0 ? put_option(tree, root, profile, "--profile", upstream->profile) : r;
}

static int put_options(struct arena *tree, struct node *root, const struct settings_override *given)
{
	int r = 0;

	if (!given || root->kind != NODE_MAP)
		return 0;
	const char *const options[][3] = {
		{"listen", "--listen", given->listen},
		{"admin", "--admin", given->admin},
		{"proxy.listen", "--proxy", given->proxy},
		{"upstreams.default.url", "--upstream", given->upstream},
		{"upstreams.default.profile", "--profile", given->profile},
		{"data", "--data", given->data},
		{"store", "--store", given->store},
	};
	for (size_t i = 0; r == 0 && i < sizeof(options) / sizeof(options[0]); i++)
		r = put_option(tree, root, options[i][0], options[i][1], options[i][2]);
	for (size_t i = 0; r == 0 && i < given->run_upstream_count; i++)
		r = put_run_upstream(tree, root, &given->run_upstreams[i]);
	/* An mcp section makes upstreams optional. */
	if (r == 0 && given->is_background && !node_key(root, STR("mcp")))
		r = put_option(tree, root, "mcp.idle", "--background",
			       setting_find(STR("mcp.idle"))->default_value);
	return r;
}

/* The file's own `store` and `master_key` may need variables and files that a job lacks. */
static int put_store_variables(struct arena *tree, struct node *root)
{
	const struct store_variables *variables = store_variables();
	struct node *master_key;

	if (!variables || root->kind != NODE_MAP)
		return 0;
	master_key = node_key(root, STR("master_key"));
	if (master_key &&
	    !(master_key->value = node_new(tree, NODE_MAP, master_key->place, STR(""))))
		return fail(FAIL_MEMORY);
	/* Inside a run, the gateway loads the file again, with the URL. */
	return put_option(tree, root, "store", STORE_VARIABLE,
			  variables->url ? variables->url : "postgresql://");
}

static int make_tree(const struct source *source, struct surroundings *surroundings,
		     struct arena *tree, struct settings_report *report, struct node **out_root,
		     uint64_t *out_content)
{
	struct hasher hasher;
	struct node *root;
	int r;

	if (source->text.len > SETTINGS_FILE_MAX) {
		report_add(report, (struct place){.source = source->name}, "keep it within 8 MiB",
			   "the file is too large");
		return SETTINGS_WRONG;
	}
	r = yaml_read(source->text, source->name ? source->name : "the built-in file", tree, report,
		      &root);
	if (r != 0)
		return r;
	if (root->kind == NODE_SCALAR && root->is_plain && root->text.len == 0)
		root->kind = NODE_MAP; /* `---` and nothing after it */
	if (root->kind == NODE_MAP && !version_is_supported(root, report))
		return SETTINGS_WRONG;
	empty_sections_resolve(root);
	if (source->name && !trust_admit(surroundings->trust, source->name, source->text, root))
		return SETTINGS_WRONG;
	hasher_init(&hasher);
	hash_shared(&hasher, root, true);
	*out_content = (uint64_t)hasher_end_number(&hasher);
	r = put_options(tree, root, source->overrides);
	if (r == 0)
		r = put_store_variables(tree, root);
	*out_root = root;
	return r == 0 ? profiles_apply(root, source->may_look, surroundings, tree, report) : r;
}

/* Intercepted traffic has its idempotency key for the API, so `keyed` is not its default. */
static void resolve_undeclared(struct reading *reading, bool has_listener)
{
	struct settings *settings = reading->settings;
	bool is_set = check_gives(reading, "undeclared");

	settings->protects_intercepted = settings->undeclared == SETTINGS_UNDECLARED_KEYED;
	settings->protects_keyed = settings->protects_intercepted || (!is_set && has_listener);
	if (settings->protects_intercepted || !is_set)
		settings->undeclared = SETTINGS_UNDECLARED_RECORD;
}

static int fill(struct reading *reading, const struct settings_override *given)
{
	struct node *actions = node_at(reading->root, "actions");
	int r = read_defaults(reading, reading->settings, OWNER_SETTINGS);

	if (r == 0 && reading->root->kind != NODE_MAP)
		report_add(reading->report, reading->root->place,
			   "write one `name: value` setting per line", "the file is not a mapping");
	else if (r == 0)
		r = read_map(reading, "", reading->settings, reading->root);
	resolve_undeclared(reading, !given || !given->is_background);
	reading->settings->tokens.alias =
		check_gives(reading, "tokens.header") ? STR("") : STR("X-Idempotency-Key");
	if (r == 0)
		r = upstreams_inherit(reading);
	if (r == 0)
		r = read_mcp_servers(reading);
	if (r == 0 && actions && actions->kind == NODE_MAP)
		r = read_actions(reading, actions);
	if (r == 0)
		r = profiles_yield(reading);
	if (r == 0 && reading->root->kind == NODE_MAP)
		r = check_settings(reading);
	if (r == 0)
		version_check(reading);
	if (r == 0)
		r = profiles_adopt_undeclared(reading->settings);
	if (r == 0)
		r = upstreams_add_bases(reading->settings);
	return r == 0 ? profiles_protect_markers(reading->settings, given) : r;
}

/* A background gateway reads the files of many directories. */
static void surround(const struct source *source, struct surroundings *out,
		     struct trust_check *trust)
{
	const struct settings_override *given = source->overrides;

	*out = (struct surroundings){.trust = trust};
	buf_init(&out->used, SETTINGS_FILE_MAX);
	buf_init(&out->files, SETTINGS_FILE_MAX);
	buf_init(&out->names, SETTINGS_FILE_MAX);
	if (given) {
		out->given = trust->environment = given->environment;
		trust->given = given->trust;
	}
	if (given && given->is_background && source->name && source->name[0] == '/')
		out->directory = str_of(source->name,
					(size_t)(strrchr(source->name, '/') + 1 - source->name));
}

static int64_t digest_of(struct str text)
{
	struct hash digest;
	uint64_t number;

	hash_bytes(text.at, text.len, &digest);
	memcpy(&number, digest.bytes, sizeof(number));
	return (int64_t)le64toh(number);
}

/* A sum, because the order in which the file uses its variables means nothing. */
static int identify(const struct source *source, struct surroundings *surroundings,
		    struct settings *settings)
{
	const struct buf *used = &surroundings->used;
	const struct settings_override *given = source->overrides;
	char path[PATH_MAX];
	bool has_path = source->name && source->may_look && realpath(source->name, path);
	uint64_t sum = (uint64_t)digest_of(has_path ? str_from(path) : STR(""));
	struct str rest = buf_str(used), entry;

	while (rest.len && str_split(&rest, '\0', &entry))
		sum += (uint64_t)digest_of(entry);
	settings->project.digest = (int64_t)sum;
	settings->project.text = digest_of(source->text);
	if (given && given->is_background && given->upstream)
		settings->upstreams[0].route = digest_of(settings->upstreams[0].url.text);
	if (given && given->used_variables)
		buf_append_str(given->used_variables, buf_str(used));
	if (source->name && source->may_look)
		named_files_add(surroundings, str_from(source->name));
	return used->is_spoiled ? fail(FAIL_MEMORY) : named_files_keep(surroundings, settings);
}

bool settings_stored_without_file(struct str stored)
{
	char suffix[sizeof("@") + 2 * sizeof(uint64_t)];

	snprintf(suffix, sizeof(suffix), "@%" PRIx64, (uint64_t)digest_of(STR("")));
	return str_ends_with(stored, str_from(suffix));
}

bool settings_file_has_changed(const struct settings *settings, const char *file)
{
	[[gnu::cleanup(settings_report_fini)]] struct settings_report unused = {};
	struct stat status;
	struct buf text;
	bool has_changed;

	if (stat(file, &status) != 0 || !S_ISREG(status.st_mode))
		return false; /* reading a pipe again could block */
	buf_init(&text, SETTINGS_FILE_MAX + 1);
	has_changed = file_read(file, &text, &unused) == 0 &&
		      digest_of(buf_str(&text)) != settings->project.text;
	buf_fini_wiped(&text);
	return has_changed;
}

static int load_tree(const struct source *source, struct arena *tree,
		     struct settings_report *report, struct settings **out_settings)
{
	struct settings *settings = calloc(1, sizeof(*settings));
	struct surroundings surroundings;
	struct reading reading = {.settings = settings,
				  .surroundings = &surroundings,
				  .index.mem = tree,
				  .report = report,
				  .may_look = source->may_look};
	struct trust_check trust = {.report = report};
	size_t before = report->count;
	int r;

	if (!settings)
		return fail(FAIL_MEMORY);
	arena_init(&settings->mem, SETTINGS_MEMORY_MAX);
	settings->is_built_in = !source->name;
	reading.warnings_tail = &settings->warnings;
	surround(source, &surroundings, &trust);
	r = make_tree(source, &surroundings, tree, report, &reading.root,
		      &settings->project.content);
	if (r == 0 && source->only_checks_trust)
		r = SETTINGS_WRONG;
	if (r == 0)
		r = fill(&reading, source->overrides);
	if (r == 0 && reading_errors(&reading) == before)
		r = collect_warnings(&reading);
	free(reading.drafts);
	report_sort(report);
	if (r == 0 && report->count > before)
		r = SETTINGS_WRONG;
	if (r == 0)
		r = identify(source, &surroundings, settings);
	buf_fini_wiped(&surroundings.used);
	buf_fini(&surroundings.files);
	buf_fini(&surroundings.names);
	if (r == 0 && source->overrides && source->overrides->adjust)
		source->overrides->adjust(settings);
	if (r == 0)
		*out_settings = settings;
	else
		settings_free(settings);
	return r;
}

/* A default as a node: "[a, b]" becomes a list, everything else a scalar. */
static struct node *default_node(struct arena *mem, const char *text)
{
	struct place place = {.source = "default"};
	struct str rest = str_from(text), item;
	struct node *list;

	if (rest.at[0] != '[') {
		list = node_new(mem, NODE_SCALAR, place, rest);
		if (list)
			list->is_plain = true;
		return list;
	}
	list = node_new(mem, NODE_LIST, place, STR(""));
	rest = str_of(rest.at + 1, rest.len - 2);
	while (list && rest.len > 0 && str_split(&rest, ',', &item)) {
		struct node *child = node_new(mem, NODE_SCALAR, place, str_trim(item));

		if (!child)
			return NULL;
		node_add(list, child);
	}
	return list;
}

static int read_default(struct reading *reading, const struct setting *setting, void *base)
{
	struct node *node;
	[[gnu::cleanup(arena_fini)]] struct arena mem = {.ceiling = TREE_MEMORY_MAX};
	int r;

	node = default_node(&mem, setting->default_value);
	r = node ? value_read(reading, setting, base, node) : fail(FAIL_MEMORY);
	require(!node || !node->is_refused);
	return r;
}

int read_defaults(struct reading *reading, void *base, enum setting_owner owner)
{
	const struct setting *setting;
	int r = 0;

	for (size_t i = 0; r == 0 && (setting = setting_at(i)); i++) {
		if (setting->default_value && setting_owner(setting) == owner)
			r = read_default(reading, setting, base);
	}
	return r;
}

/* The part of `name` that stands right below `section`; empty when it does not. */
static struct str child_of(const char *section, const char *name)
{
	struct str child = str_from(name);
	struct str above = str_from(section);

	if (above.len > 0) {
		if (!str_starts_with(child, above) || child.at[above.len] != '.')
			return str_of(NULL, 0);
		child = str_from_index(child, above.len + 1);
	}
	return str_of(child.at, str_find(child, '.'));
}

/* The nearest name that could have been meant in this section; empty when none is near. */
static struct str guess_here(const char *section, struct str key)
{
	struct str best = str_of(NULL, 0), completion = best;
	size_t best_distance = key.len / 2 < 2 ? key.len / 2 + 1 : 3;
	const struct setting *setting;

	for (size_t i = 0; (setting = setting_at(i)); i++) {
		struct str child = child_of(section, setting->name);
		size_t d = child.len ? nearest_distance(key, child) : SIZE_MAX;

		if (d < best_distance) {
			best_distance = d;
			best = child;
		}
		if (key.len >= 3 && str_starts_with(child, key) &&
		    (!completion.len || child.len < completion.len))
			completion = child;
	}
	return best.len ? best : completion;
}

/* The setting whose last name is `key`, in whatever section; NULL when there is none. */
static const char *guess_elsewhere(struct str key)
{
	const struct setting *setting;

	for (size_t i = 0; (setting = setting_at(i)); i++) {
		const char *dot = strrchr(setting->name, '.');

		if (dot && str_equal(key, str_from(dot + 1)))
			return setting->name;
	}
	return NULL;
}

/* What people call a section: the asterisks of its name say nothing to them. */
static const char *section_words(const char *section)
{
	static const struct {
		const char *section, *words;
	} owners[] = {
		{"upstreams.*", "an upstream"},
		{"actions.*.fields.*", "a field"},
		{"actions.*.approval.when.*", "approval.when"},
		{"actions.*.caps.*", "a cap"},
		{"actions.*", "an action"},
		{"mcp_servers.*", "an MCP server"},
	};

	for (size_t i = 0; i < sizeof(owners) / sizeof(owners[0]); i++) {
		if (strcmp(section, owners[i].section) == 0)
			return owners[i].words;
	}
	if (strncmp(section, ACTION_PREFIX, strlen(ACTION_PREFIX)) == 0)
		return section + strlen(ACTION_PREFIX);
	if (strncmp(section, UPSTREAM_PREFIX, strlen(UPSTREAM_PREFIX)) == 0)
		return section + strlen(UPSTREAM_PREFIX);
	return section;
}

static void report_unknown(struct reading *reading, const char *section, const struct node *key)
{
	struct str near = guess_here(section, key->text);
	const char *far = guess_elsewhere(key->text);
	char mend[256];

	if (key->text.len && str_span(key->text, "0123456789") == key->text.len &&
	    !key->value->text.len)
		snprintf(mend, sizeof(mend), "write numbers without commas"); /* {max: 5,000} */
	else if (strcmp(section, "actions.*.caps.*") == 0)
		snprintf(mend, sizeof(mend),
			 "a cap has per, and either writes, or amount, max and currency");
	else if (near.len > 0)
		snprintf(mend, sizeof(mend), "did you mean %.*s?", STR_ARG(near));
	else if (!section[0] && key->value->has_anchor)
		snprintf(mend, sizeof(mend), "start its name with x- if it only defines an anchor");
	else if (far)
		snprintf(mend, sizeof(mend), "did you mean %s?", far);
	else
		snprintf(mend, sizeof(mend),
			 "remove it; `counterfoil config example` shows every setting");
	report_add(reading->report, key->place, mend, "unknown setting `%s`%s%s", QUOTE(key->text),
		   section[0] ? " in " : "",
		   reading->conditions ? reading->conditions : section_words(section));
}

bool read_is_duplicate(struct reading *reading, const struct node *map, const struct node *key)
{
	const struct node *first = node_key(map, key->text);

	if (first == key)
		return false;
	report_add(reading->report, key->place, "remove one of them",
		   "duplicate key `%s` (first used on line %zu)", QUOTE(key->text),
		   first->place.line);
	return true;
}

static bool is_upstream_name(struct str name)
{
	return name.len > 0 && name.len <= UPSTREAM_NAME_MAX && str_is_word(name, "_-");
}

bool read_is_mapping(struct reading *reading, const char *what, const char *example,
		     const struct node *node)
{
	char mend[256] = "indent its settings below it, or put them in braces";

	if (node->is_refused)
		return false;
	if (node->kind == NODE_MAP)
		return true;
	if (example[0])
		snprintf(mend, sizeof(mend),
			 "indent its settings below it, or put them in braces, as in {%s}",
			 example);
	report_add(reading->report, node->place, mend, "%s is not a mapping", what);
	return false;
}

/* One setting of a section as it could be written, like "by: [invoice_id]"; empty: none is known.
 */
static void write_example(const char *section, char *out, size_t size)
{
	const struct setting *setting;
	size_t length = strlen(section);

	for (size_t i = 0; (setting = setting_at(i)); i++) {
		struct str child = child_of(section, setting->name);
		const char *value = setting->example ? setting->example : setting->default_value;

		if (!child.len || !value || child.len != strlen(setting->name) - length - 1)
			continue;
		snprintf(out, size, "%.*s: %s", STR_ARG(child), value);
		return;
	}
}

/* Where an upstream goes: "default" first, the others in the order of the file. */
static struct settings_upstream *place_for(struct settings *settings, const struct node *map,
					   const struct node *key)
{
	bool has_default = node_key(map, STR("default")) != NULL;

	if (str_equal(key->text, STR("default")))
		return &settings->upstreams[0];
	if (has_default && settings->upstream_count == 0)
		settings->upstream_count = 1;
	return &settings->upstreams[settings->upstream_count++];
}

static int read_upstream(struct reading *reading, const struct node *map, struct node *key)
{
	struct settings_upstream *upstream;
	int r;

	if (!is_upstream_name(key->text)) {
		report_add(reading->report, key->place, "use 1 to 64 letters, digits, `-` or `_`",
			   "invalid upstream name `%s`", QUOTE(key->text));
		return 0;
	}
	if (!read_is_mapping(reading, QUOTE(key->text), "url: http://127.0.0.1:9000", key->value))
		return 0;
	upstream = place_for(reading->settings, map, key);
	upstream->name = arena_str(&reading->settings->mem, key->text);
	if (!upstream->name.at)
		return fail(FAIL_MEMORY);
	if (reading->settings->upstream_count == 0)
		reading->settings->upstream_count = 1;
	r = read_defaults(reading, upstream, OWNER_UPSTREAM);
	if (r == 0)
		r = read_map(reading, "upstreams.*", upstream, key->value);
	if (r == 0)
		check_upstream(reading, upstream, key);
	if (r == 0)
		r = check_credential_file(reading, &upstream->credential, key->value);
	return r;
}

static int read_upstreams(struct reading *reading, struct node *map)
{
	struct settings *settings = reading->settings;
	int r = 0;

	if (map->count > SETTINGS_UPSTREAMS_MAX) {
		report_add(reading->report, map->place, "declare at most 256",
			   "too many upstreams");
		return 0;
	}
	settings->upstreams =
		arena_zalloc(&settings->mem, (map->count + 1) * sizeof(*settings->upstreams));
	if (!settings->upstreams)
		return fail(FAIL_MEMORY);
	for (struct node *key = map->first; r == 0 && key; key = key->next) {
		if (!key->is_refused && !read_is_duplicate(reading, map, key))
			r = read_upstream(reading, map, key);
	}
	return r;
}

static int read_key(struct reading *reading, const char *section, void *base, struct node *key)
{
	char path[PATH_MAX_BYTES], example[128] = "";
	const struct setting *setting;
	int length = snprintf(path, sizeof(path), "%s%s%.*s", section, section[0] ? "." : "",
			      STR_ARG(key->text));
	bool is_whole = length > 0 && (size_t)length < sizeof(path) &&
			str_find(key->text, '.') == key->text.len &&
			str_find(key->text, '*') == key->text.len &&
			str_find(key->text, '\0') == key->text.len && key->text.len > 0;

	if (!is_whole) {
		report_unknown(reading, section, key);
		return 0;
	}
	if (!version_admits(reading, path, key))
		return 0;
	setting = setting_find(str_from(path));
	if (setting && !(setting_is_short(setting) && key->value->kind == NODE_MAP))
		return value_read(reading, setting, base, key->value);
	if (!setting_is_section(str_from(path))) {
		report_unknown(reading, section, key);
		return 0;
	}
	if (key->value->kind != NODE_MAP)
		write_example(path, example, sizeof(example));
	if (!read_is_mapping(reading, section_words(path), example, key->value))
		return 0;
	if (str_equal(str_from(path), STR("upstreams")))
		return read_upstreams(reading, key->value);
	if (str_equal(str_from(path), STR("actions")) ||
	    str_equal(str_from(path), STR("mcp_servers")))
		return 0; /* fill() reads them last, because they inherit from other settings */
	return read_map(reading, path, base, key->value);
}

/*
 * Sections hold settings, upstreams or actions, and are as deep as names in the table. Fields
 * hold fields, as deep as SETTINGS_FIELD_DEPTH_MAX.
 */
int read_map(struct reading *reading, const char *section, void *base, struct node *map)
{
	int r = 0;

	for (struct node *key = map->first; r == 0 && key; key = key->next) {
		if (!key->is_refused && !read_is_duplicate(reading, map, key))
			r = read_key(reading, section, base, key);
	}
	return r;
}

/*
 * Reading the files of an OpenAPI document and following $ref (see import_files.h).
 *
 * A node's place.source identifies its file, against which a reference is resolved.
 */
#include "config/openapi/import_files.h"

#include "base/err.h"
#include "base/text_file.h"
#include "config/openapi/import.h"
#include "config/settings/table.h"
#include "core/text.h"

#include <limits.h>
#include <search.h>
#include <stdlib.h>
#include <sys/stat.h>

enum { MEMORY_MAX = 1536 * 1024 * 1024, NUMBER_DIGITS_MAX = 4096 };

/* A file's root or a reference's target, or why there is none. */
struct target {
	const struct node *node;
	const char *error;
	const char *real_path; /* of a file */
};

struct memo {
	const void *scope;
	struct str name;
	const void *value;
};

static const char no_memory[] = "out of memory";

void import_files_init(struct import_files *files)
{
	*files = (struct import_files){0};
	arena_init(&files->mem, MEMORY_MAX);
}

static void keep_memo(void *memo)
{
}

void import_files_fini(struct import_files *files)
{
	tdestroy(files->table, keep_memo);
	files->table = NULL;
	arena_fini(&files->mem);
}

static void *allocate(struct import_files *files, size_t size)
{
	void *memory = arena_zalloc(&files->mem, size);

	files->is_out_of_memory |= !memory;
	return memory;
}

static int compare_memos(const void *a, const void *b)
{
	const struct memo *left = a, *right = b;

	if (left->scope != right->scope)
		return (uintptr_t)left->scope < (uintptr_t)right->scope ? -1 : 1;
	return str_compare(left->name, right->name);
}

const void **import_memo(struct import_files *files, const void *scope, struct str name)
{
	struct memo key = {.scope = scope, .name = name}, *memo;
	struct memo **found = tfind(&key, &files->table, compare_memos);

	if (found)
		return &(*found)->value;
	memo = allocate(files, sizeof(*memo));
	key.name = arena_str(&files->mem, name);
	if (memo && key.name.at) {
		*memo = key;
		if (tsearch(memo, &files->table, compare_memos))
			return &memo->value;
	}
	files->is_out_of_memory = true;
	return NULL;
}

/* The target stored under that key. A new one has neither a node nor an error. */
static struct target *find_target(struct import_files *files, const void *scope, struct str name)
{
	const void **slot = import_memo(files, scope, name);

	if (slot && !*slot)
		*slot = allocate(files, sizeof(struct target));
	return slot ? (struct target *)*slot : NULL;
}

static struct target *find_file(struct import_files *files, const char *name)
{
	return find_target(files, files, str_from(name));
}

/* JSON */

struct conversion {
	struct arena *mem;
	struct str text;
	const char *name;
};

/* Strings without escapes point into the text, which outlives the tree. */
static struct node *new_string(const struct conversion *json, struct place place, struct str text)
{
	if ((uintptr_t)text.at - (uintptr_t)json->text.at >= json->text.len)
		text = arena_str(json->mem, text);
	return text.at ? node_new(json->mem, NODE_SCALAR, place, text) : NULL;
}

/* Recursion is bounded by the JSON reader's depth limit. NULL without memory. */
static struct node *convert(const struct conversion *json, const struct json_value *value)
{
	struct place place = {json->name, value->line, value->column};
	bool is_object = value->type == JSON_OBJECT;
	struct node *node;

	if (value->type == JSON_STRING)
		return new_string(json, place, value->string);
	node = node_new(json->mem, is_object ? NODE_MAP : NODE_LIST, place, STR(""));
	if (!node)
		return NULL;
	if (!is_object && value->type != JSON_ARRAY) {
		node->kind = NODE_SCALAR;
		node->is_plain = true;
		return json_canonical_str(value, json->mem, &node->text) == 0 ? node : NULL;
	}
	for (size_t i = 0; i < (is_object ? value->object.count : value->array.count); i++) {
		struct node *child =
			is_object ? new_string(json, place, value->object.members[i].name)
				  : convert(json, value->array.items[i]);

		if (child && is_object)
			child->value = convert(json, value->object.members[i].value);
		if (!child || (is_object && !child->value))
			return NULL;
		node_add(node, child);
	}
	return node;
}

static int read_json(const struct conversion *json, struct node **out_root,
		     struct json_error *out_error)
{
	static const struct json_limits limits = {.depth = YAML_FOREIGN_DEPTH_MAX,
						  .digits = NUMBER_DIGITS_MAX,
						  .exponent = NUMBER_DIGITS_MAX,
						  .values = 5000000};
	struct json_value *value;
	[[gnu::cleanup(arena_fini)]] struct arena scratch = {.ceiling = MEMORY_MAX};
	int r;

	r = json_read(json->text, &limits, &scratch, &value, out_error);
	if (r == 0) {
		*out_root = convert(json, value);
		r = *out_root ? 0 : fail(FAIL_MEMORY);
	}
	return r;
}

/* An object whose first key is in double quotes, as opposed to a YAML flow mapping. */
static bool looks_like_json(struct str text)
{
	const char *expected = "{\"";

	for (size_t i = 0; i < text.len && *expected; i++) {
		if (!strchr(" \t\r\n", text.at[i]) && text.at[i] != *expected++)
			return false;
	}
	return *expected == '\0';
}

static int read_tree(struct import_files *files, struct str text, const char *name,
		     struct settings_report *report, struct node **out_root)
{
	const struct conversion json = {&files->mem, text, name};
	const char *extension = strrchr(name, '.');
	struct json_error error;
	int r;

	if (!looks_like_json(text))
		return yaml_read_foreign(text, name, &files->mem, report, out_root);
	r = read_json(&json, out_root, &error);
	if (r != JSON_REFUSED)
		return r;
	if (extension && (strcmp(extension, ".yaml") == 0 || strcmp(extension, ".yml") == 0))
		return yaml_read_foreign(text, name, &files->mem, report, out_root);
	report_add(report, (struct place){name, error.line, error.column}, "correct the document",
		   "invalid JSON: %s", error.detail);
	return SETTINGS_WRONG;
}

/* Files */

static int check_size(const struct import_files *files, size_t size, const char *name,
		      struct settings_report *report)
{
	if (size <= IMPORT_FILE_MAX - files->bytes)
		return 0;
	report_add(report, (struct place){.source = name}, "split it into smaller documents",
		   "the document is larger than 64 MiB");
	return SETTINGS_WRONG;
}

int import_files_parse(struct import_files *files, struct str text, const char *name,
		       struct settings_report *report, const struct node **out_root)
{
	struct target *file = find_file(files, name);
	struct node *root = NULL;
	int r = check_size(files, text.len, name, report);

	if (r != 0)
		return r;
	if (!file)
		return FAIL_MEMORY;
	files->bytes += text.len;
	r = read_tree(files, text_file_without_bom(text), name, report, &root);
	if (r == 0)
		*out_root = file->node = root;
	return r;
}

static int read_file(struct import_files *files, const char *path, struct settings_report *report,
		     const struct node **out_root)
{
	struct stat status;
	struct buf text;
	struct str copy;
	int r;

	if (stat(path, &status) == 0 &&
	    check_size(files, (size_t)status.st_size, path, report) != 0)
		return SETTINGS_WRONG;
	buf_init(&text, IMPORT_FILE_MAX + 1);
	r = file_read(path, &text, report);
	copy = arena_str(&files->mem, buf_str(&text));
	buf_fini(&text);
	if (r != 0)
		return r;
	return copy.at ? import_files_parse(files, copy, path, report, out_root) : FAIL_MEMORY;
}

static struct str directory_of(const char *real_path)
{
	return str_of(real_path, (size_t)(strrchr(real_path, '/') - real_path) + 1);
}

static bool is_regular_file(const char *path)
{
	struct stat status;

	return stat(path, &status) == 0 && S_ISREG(status.st_mode);
}

int import_files_open(struct import_files *files, const char *path, struct settings_report *report,
		      const struct node **out_root)
{
	char *real = allocate(files, PATH_MAX);
	struct target *file, *alias;
	int r = real ? read_file(files, path, report, out_root) : FAIL_MEMORY;

	if (r != 0 || !realpath(path, real) || !is_regular_file(real))
		return r;
	file = find_file(files, path);
	alias = find_file(files, real);
	files->directory = arena_str(&files->mem, directory_of(real)).at;
	if (!file || !alias || !files->directory)
		return FAIL_MEMORY;
	file->real_path = real;
	*alias = *file;
	return 0;
}

static struct target load(struct import_files *files, const char *real_path)
{
	struct target *file = find_file(files, real_path);
	struct settings_report report = {};
	int r;

	if (!file)
		return (struct target){.error = no_memory};
	if (file->real_path)
		return *file;
	file->real_path = arena_str(&files->mem, str_from(real_path)).at;
	r = file->real_path ? read_file(files, file->real_path, &report, &file->node) : FAIL_MEMORY;
	if (r == SETTINGS_WRONG && report.count > 0)
		file->error = arena_printf(&files->mem, "%s (line %zu)", report.errors[0].what,
					   report.errors[0].line)
				      .at;
	settings_report_fini(&report);
	if (!file->node && !file->error) {
		file->error = no_memory;
		files->is_out_of_memory = true;
	}
	return *file;
}

static struct target open_relative(struct import_files *files, const struct target *from,
				   struct str path)
{
	char joined[PATH_MAX], real[PATH_MAX];
	struct str base;

	if (str_find(path, ':') < str_find(path, '/') || str_starts_with(path, STR("//")))
		return (struct target){.error = "URLs are not fetched; save the file next to the "
						"document and refer to it by name"};
	if (!files->directory || !from->real_path)
		return (struct target){.error = "the document is not a local file; save it first"};
	base = path.at[0] == '/' ? STR("") : directory_of(from->real_path);
	if (snprintf(joined, sizeof(joined), "%.*s%.*s", STR_ARG(base), STR_ARG(path)) >=
		    PATH_MAX ||
	    !realpath(joined, real))
		return (struct target){.error = "the file does not exist; check the path"};
	if (!str_starts_with(str_from(real), str_from(files->directory)))
		return (struct target){
			.error = "the file is outside the document's directory; copy it there"};
	if (!is_regular_file(real))
		return (struct target){.error = "it is not a regular file; check the path"};
	return load(files, real);
}

/* References */

/* Decodes %XX and, in a pointer, ~0 and ~1 (RFC 6901). `text` is shorter than PATH_MAX. */
static struct str decode(struct str text, bool is_pointer, char out[PATH_MAX])
{
	bool is_after_tilde = false;
	size_t length = 0;

	for (size_t i = 0; i < text.len; i++) {
		int byte = text.at[i] == '%' ? text_unescape(text, i) : -1;
		char c = text.at[i];

		if (byte > 0) {
			c = (char)byte;
			i += 2;
		}
		if (is_after_tilde && (c == '0' || c == '1'))
			out[length - 1] = c == '0' ? '~' : '/';
		else
			out[length++] = c;
		is_after_tilde = is_pointer && c == '~';
	}
	return str_of(out, length);
}

/* A container is indexed on first use, because a document may have many thousands of schemas. */
static const struct node *find_child(struct import_files *files, const struct node *parent,
				     struct str name)
{
	const void **slot =
		parent->first ? import_memo(files, &parent->first->next, STR("")) : NULL;
	size_t index = 0;

	if (!slot)
		return NULL;
	for (const struct node *child = *slot ? NULL : parent->first; child; child = child->next) {
		bool is_map = parent->kind == NODE_MAP;
		const void **entry;
		char number[24];

		snprintf(number, sizeof(number), "%zu", index++);
		entry = import_memo(files, parent->first, is_map ? child->text : str_from(number));
		if (entry && !*entry)
			*entry = is_map ? child->value : child;
	}
	*slot = parent;
	slot = import_memo(files, parent->first, name);
	return slot ? *slot : NULL;
}

static struct target resolve(struct import_files *files, const struct node *reference)
{
	const struct target *from = find_file(files, reference->place.source);
	struct str path = str_before(reference->text, '#');
	struct str pointer = str_from_index(reference->text, path.len + 1), part;
	char decoded[PATH_MAX];
	struct target target;

	if (!from || reference->text.len >= PATH_MAX)
		return (struct target){.error = from ? "it is too long" : no_memory};
	target = path.len ? open_relative(files, from, decode(path, false, decoded)) : *from;
	if (!target.node || pointer.len == 0)
		return target;
	if (pointer.at[0] != '/')
		return (struct target){.error = "anchors are not supported; use a JSON pointer"};
	pointer = str_of(pointer.at + 1, pointer.len - 1);
	while (target.node && str_split(&pointer, '/', &part))
		target.node = find_child(files, target.node, decode(part, true, decoded));
	target.error = target.node ? NULL : "it points to nothing; check the name";
	return target;
}

const struct node *import_follow(struct import_files *files, const struct node *reference,
				 const char **out_error)
{
	struct target *target = find_target(files, reference->place.source, reference->text);

	if (target && !target->node && !target->error)
		*target = resolve(files, reference);
	*out_error = target ? target->error : no_memory;
	return target ? target->node : NULL;
}

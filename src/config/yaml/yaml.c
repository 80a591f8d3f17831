/*
 * From libyaml's events to a tree.
 *
 * libyaml's own documents resolve aliases silently, so we listen to its events and build
 * the tree ourselves, with a stack of what is open instead of recursion. Bounds: the size
 * of the text (our caller's), SETTINGS_DEPTH_MAX, SETTINGS_NODES_MAX.
 *
 * Two kinds of refusal: what leaves the shape of the tree intact (a tag)
 * is reported and reading goes on; what does not (a syntax error, a
 * mapping as a key, a second document, a bound) ends it.
 */
#include "config/yaml/yaml.h"

#include "base/err.h"
#include "base/text_file.h"
#include "config/yaml/odd_space.h"
#include "config/yaml/yaml_alias.h"

#include <yaml.h>

enum { DEPTH_MAX = YAML_FOREIGN_DEPTH_MAX };

#define MEND_ODD_SPACE "use ordinary spaces, not no-break spaces, or quote the text"

/* What a document takes. */
struct rules {
	size_t depth, nodes;
	const char *mend_depth, *mend_nodes;
	bool is_foreign; /* tags are ignored, and aliases share nodes */
};

static const struct rules rules_of_settings = {
	.depth = SETTINGS_DEPTH_MAX,
	.nodes = SETTINGS_NODES_MAX,
	.mend_depth = "use at most 64 levels",
	.mend_nodes = "use at most 1048576",
};

static const struct rules rules_of_foreign = {
	.depth = YAML_FOREIGN_DEPTH_MAX,
	.nodes = YAML_FOREIGN_NODES_MAX,
	.mend_depth = "use at most 128 levels",
	.mend_nodes = "use at most 8000000",
	.is_foreign = true,
};

struct builder {
	const struct rules *rules;
	const char *name;
	struct str text;
	struct arena *mem;
	struct settings_report *report;
	struct node *root;
	struct node *open[DEPTH_MAX]; /* containers, outermost first */
	struct node *key[DEPTH_MAX];  /* of a mapping: the key that waits for a value */
	size_t depth;
	size_t nodes;
	struct aliases aliases;
	struct node_end end; /* of the latest scalar, alias or closing bracket */
	bool is_done;	     /* the stream has ended */
};

static int next_event(struct builder *builder, yaml_parser_t *parser);
static int take_event(struct builder *builder, const yaml_event_t *event);

static int read_under(const struct rules *rules, struct str text, const char *name,
		      struct arena *mem, struct settings_report *report, struct node **out_root)
{
	struct builder builder = {
		.rules = rules,
		.name = name,
		.mem = mem,
		.report = report,
		.aliases = {.mem = mem, .report = report, .shares_nodes = rules->is_foreign},
	};
	yaml_parser_t parser;
	int r = 0;

	builder.text = text = text_file_without_bom(text);
	if (!yaml_parser_initialize(&parser))
		return fail(FAIL_MEMORY);
	yaml_parser_set_encoding(&parser, YAML_UTF8_ENCODING);
	yaml_parser_set_input_string(&parser, (const unsigned char *)(text.len ? text.at : ""),
				     text.len);
	while (r == 0 && !builder.is_done)
		r = next_event(&builder, &parser);
	yaml_parser_delete(&parser);
	aliases_fini(&builder.aliases);
	if (r != 0)
		return r;
	if (!builder.root)
		builder.root = node_new(mem, NODE_MAP, (struct place){name, 1, 1}, STR(""));
	if (!builder.root)
		return fail(FAIL_MEMORY);
	*out_root = builder.root;
	return 0;
}

int yaml_read(struct str text, const char *name, struct arena *mem, struct settings_report *report,
	      struct node **out_root)
{
	int r = read_under(&rules_of_settings, text, name, mem, report, out_root);
	struct node *previous = NULL;

	if (r != 0 || (*out_root)->kind != NODE_MAP)
		return r;
	for (struct node *key = (*out_root)->first; key; key = key->next) {
		if (str_starts_with(key->text, STR("x-")))
			node_remove(*out_root, previous);
		else
			previous = key;
	}
	return 0;
}

int yaml_read_foreign(struct str text, const char *name, struct arena *mem,
		      struct settings_report *report, struct node **out_root)
{
	return read_under(&rules_of_foreign, text, name, mem, report, out_root);
}

static struct place place_of(const struct builder *builder, yaml_mark_t mark)
{
	return (struct place){builder->name, mark.line + 1, mark.column + 1};
}

/* libyaml tells a byte that is no text by its offset alone. */
static struct place place_of_offset(const struct builder *builder, size_t offset)
{
	struct place place = {builder->name, 1, 1};

	for (size_t i = 0; i < offset && i < builder->text.len; i++) {
		unsigned char c = (unsigned char)builder->text.at[i];

		if (c == '\n') {
			place.line++;
			place.column = 1;
		} else if ((c & 0xc0) != 0x80) {
			place.column++;
		}
	}
	return place;
}

static bool stands_at_tab(const struct builder *builder, yaml_mark_t mark)
{
	return mark.index < builder->text.len && builder->text.at[mark.index] == '\t';
}

/* YAML notices the damage on the same line or the next. */
static bool reports_odd_space(struct builder *builder, yaml_mark_t mark, const char *problem)
{
	struct str rest = builder->text, line;

	for (size_t i = 0; i <= mark.line && str_split(&rest, '\n', &line); i++) {
		const char *space = i + 1 >= mark.line ? odd_space_within(line) : NULL;

		if (!space)
			continue;
		report_add(builder->report, place_of(builder, mark), MEND_ODD_SPACE,
			   "invalid YAML: %s; line %zu contains %s", problem, i + 1, space);
		return true;
	}
	return false;
}

static int syntax_error(struct builder *builder, const yaml_parser_t *parser)
{
	const char *problem = parser->problem ? parser->problem : "unknown parser error";
	const char *mend = "check the indentation and quotes on this line and the one above";

	if (parser->error == YAML_MEMORY_ERROR)
		return fail(FAIL_MEMORY);
	if (parser->error == YAML_READER_ERROR) {
		report_add(builder->report, place_of_offset(builder, parser->problem_offset),
			   "save the file as UTF-8 text", "invalid text encoding: %s", problem);
		return SETTINGS_WRONG;
	}
	if (reports_odd_space(builder, parser->problem_mark, problem))
		return SETTINGS_WRONG;
	if (memmem(builder->text.at, builder->text.len, "\u00a0", strlen("\u00a0")))
		mend = "replace the file's no-break spaces (U+00A0) with ordinary ones, and check "
		       "the indentation and quotes";
	if (str_starts_with(builder->text, STR("```")))
		mend = "remove the Markdown code fence (```)";
	if (strstr(problem, "unknown escape"))
		mend = "use single quotes around a value that contains a backslash";
	if (strstr(problem, "expected ','"))
		mend = "check commas and brackets; inside [] or {}, quote values that contain "
		       "braces, such as \"${NAME}\"";
	if (stands_at_tab(builder, parser->problem_mark))
		mend = "indent with spaces, not tabs";
	report_add(builder->report, place_of(builder, parser->problem_mark), mend,
		   "invalid YAML: %s", problem);
	return SETTINGS_WRONG;
}

static int next_event(struct builder *builder, yaml_parser_t *parser)
{
	yaml_event_t event;
	int r;

	if (!yaml_parser_parse(parser, &event))
		return syntax_error(builder, parser);
	r = take_event(builder, &event);
	yaml_event_delete(&event);
	return r;
}

static int refuse(struct builder *builder, struct place place, const char *what, const char *mend)
{
	report_add(builder->report, place, mend, "%s", what);
	return SETTINGS_WRONG;
}

static void reject_tag(struct builder *builder, const yaml_event_t *event, const void *tag)
{
	if (tag && !builder->rules->is_foreign)
		refuse(builder, place_of(builder, event->start_mark),
		       "YAML tags (!name) are not supported", "remove the tag");
}

static bool awaits_key(const struct builder *builder)
{
	return builder->depth > 0 && builder->open[builder->depth - 1]->kind == NODE_MAP &&
	       !builder->key[builder->depth - 1];
}

static int hang_key(struct builder *builder, struct node *node)
{
	if (node->kind != NODE_SCALAR)
		return refuse(builder, node->place, "a mapping or list is used as a key",
			      "use `key: value`, and quote values that contain braces");
	node_add(builder->open[builder->depth - 1], node);
	builder->key[builder->depth - 1] = node;
	return 0;
}

static int hang(struct builder *builder, struct node *node)
{
	struct node *parent;

	if (!node)
		return fail(FAIL_MEMORY);
	node->end = builder->end;
	if (++builder->nodes > builder->rules->nodes)
		return refuse(builder, node->place, "the file has too many keys and values",
			      builder->rules->mend_nodes);
	if (builder->depth == 0) {
		builder->root = node;
		return 0;
	}
	if (awaits_key(builder))
		return hang_key(builder, node);
	parent = builder->open[builder->depth - 1];
	if (parent->kind == NODE_LIST) {
		node_add(parent, node);
		return 0;
	}
	builder->key[builder->depth - 1]->value = node;
	builder->key[builder->depth - 1] = NULL;
	return 0;
}

static bool is_open(const struct builder *builder, const struct node *node)
{
	for (size_t i = 0; i < builder->depth; i++) {
		if (builder->open[i] == node)
			return true;
	}
	return false;
}

/* In unquoted text. Prose for people may hold any space. */
static const char *misplaced_space(const struct builder *builder, const struct node *node)
{
	const struct node *key = builder->depth ? builder->key[builder->depth - 1] : NULL;
	bool is_beside_key = key && key->place.line == node->place.line;

	if (!node->is_plain || builder->rules->is_foreign)
		return NULL;
	if (!is_beside_key && odd_space_after_key(node->text))
		return odd_space_after_key(node->text);
	if (key &&
	    (str_equal(key->text, STR("summary")) || str_equal(key->text, STR("consequence"))))
		return NULL;
	return odd_space_at_edge(node->text);
}

static int take_scalar(struct builder *builder, const yaml_event_t *event)
{
	struct place place = place_of(builder, event->start_mark);
	struct str text = arena_str(builder->mem, str_of((const char *)event->data.scalar.value,
							 event->data.scalar.length));
	const char *space;
	struct node *node;
	int r;

	reject_tag(builder, event, event->data.scalar.tag);
	node = text.at ? node_new(builder->mem, NODE_SCALAR, place, text) : NULL;
	if (node) {
		node->is_plain = event->data.scalar.style == YAML_PLAIN_SCALAR_STYLE;
		node->is_block = event->data.scalar.style == YAML_LITERAL_SCALAR_STYLE ||
				 event->data.scalar.style == YAML_FOLDED_SCALAR_STYLE;
	}
	space = node ? misplaced_space(builder, node) : NULL;
	if (space) {
		report_add(builder->report, place, MEND_ODD_SPACE,
			   "YAML takes %s here for part of the text", space);
		return SETTINGS_WRONG;
	}
	r = hang(builder, node);
	return r == 0 ? aliases_define(&builder->aliases, (const char *)event->data.scalar.anchor,
				       node)
		      : r;
}

static int take_alias(struct builder *builder, const yaml_event_t *event)
{
	struct place place = place_of(builder, event->start_mark);
	const struct node *found =
		aliases_find(&builder->aliases, (const char *)event->data.alias.anchor);
	struct node *copy;
	int r;

	if (!found || is_open(builder, found))
		return refuse(builder, place, "the alias (*name) is undefined or recursive",
			      "define its anchor (&name) earlier, on a value that does not contain "
			      "the alias");
	r = aliases_copy(&builder->aliases, found, place, builder->rules->depth - builder->depth,
			 &copy);
	if (r != 0)
		return r;
	copy->place = place;
	return hang(builder, copy);
}

static int take_container(struct builder *builder, enum node_kind kind, const yaml_event_t *event)
{
	struct place place = place_of(builder, event->start_mark);
	const yaml_char_t *anchor = kind == NODE_LIST ? event->data.sequence_start.anchor
						      : event->data.mapping_start.anchor;
	struct node *node = node_new(builder->mem, kind, place, STR(""));
	int r = hang(builder, node);

	if (r == 0)
		r = aliases_define(&builder->aliases, (const char *)anchor, node);
	if (r != 0)
		return r;
	if (builder->depth == builder->rules->depth)
		return refuse(builder, place, "the value is nested too deeply",
			      builder->rules->mend_depth);
	node->is_flow = kind == NODE_LIST
				? event->data.sequence_start.style == YAML_FLOW_SEQUENCE_STYLE
				: event->data.mapping_start.style == YAML_FLOW_MAPPING_STYLE;
	builder->key[builder->depth] = NULL;
	builder->open[builder->depth++] = node;
	return 0;
}

static int take_document(struct builder *builder, const yaml_event_t *event)
{
	if (!builder->root)
		return 0;
	return refuse(builder, place_of(builder, event->start_mark),
		      "a second document starts here",
		      "remove this `---`, and merge or delete what follows");
}

/* libyaml ends a block at the next token, after any comments, so its last value counts instead. */
static void note_end(struct builder *builder, const yaml_event_t *event)
{
	bool closes =
		event->type == YAML_MAPPING_END_EVENT || event->type == YAML_SEQUENCE_END_EVENT;
	struct node *closed = closes ? builder->open[builder->depth - 1] : NULL;

	if (!closed || closed->is_flow)
		builder->end = (struct node_end){(uint32_t)event->end_mark.line + 1,
						 (uint32_t)event->end_mark.column + 1};
	if (closed)
		closed->end = builder->end;
}

static int take_event(struct builder *builder, const yaml_event_t *event)
{
	note_end(builder, event);
	switch (event->type) {
	case YAML_DOCUMENT_START_EVENT:
		return take_document(builder, event);
	case YAML_SCALAR_EVENT:
		return take_scalar(builder, event);
	case YAML_ALIAS_EVENT:
		return take_alias(builder, event);
	case YAML_SEQUENCE_START_EVENT:
		reject_tag(builder, event, event->data.sequence_start.tag);
		return take_container(builder, NODE_LIST, event);
	case YAML_MAPPING_START_EVENT:
		reject_tag(builder, event, event->data.mapping_start.tag);
		return take_container(builder, NODE_MAP, event);
	case YAML_MAPPING_END_EVENT:
		return aliases_merge(&builder->aliases, builder->open[--builder->depth]);
	case YAML_SEQUENCE_END_EVENT:
		builder->depth--;
		return 0;
	case YAML_STREAM_END_EVENT:
		builder->is_done = true;
		return 0;
	default:
		return 0;
	}
}

struct node *node_new(struct arena *mem, enum node_kind kind, struct place place, struct str text)
{
	struct node *node = arena_zalloc(mem, sizeof(*node));

	if (!node)
		return NULL;
	node->kind = kind;
	node->place = place;
	node->text = text;
	return node;
}

/* The link at or below `link` that holds the first key added with this name, or is free for it. */
static struct node **find_link(struct node **link, struct str name)
{
	uint64_t hash = UINT64_C(0xcbf29ce484222325); /* FNV-1a */

	for (size_t i = 0; i < name.len; i++)
		hash = (hash ^ (uint8_t)name.at[i]) * UINT64_C(0x100000001b3);
	for (; *link && !str_equal((*link)->text, name); hash >>= 1)
		link = &(*link)->branches[hash & 1];
	return link;
}

void node_add(struct node *parent, struct node *child)
{
	if (parent->kind == NODE_MAP) {
		struct node **link = find_link(&parent->branches[0], child->text);

		child->branches[0] = child->branches[1] = NULL;
		if (!*link)
			*link = child;
	}
	if (parent->last)
		parent->last->next = child;
	else
		parent->first = child;
	parent->last = child;
	parent->count++;
}

void node_remove(struct node *parent, struct node *previous)
{
	struct node **link = previous ? &previous->next : &parent->first;

	(*link)->is_removed = true;
	*link = (*link)->next;
	if (!*link)
		parent->last = previous;
	parent->count--;
}

bool yaml_is_null(const struct node *node)
{
	return node->kind == NODE_SCALAR && node->is_plain &&
	       yaml_keyword(node->text, false) == JSON_NULL;
}

bool node_is_refused(const struct node *map, const char *path)
{
	const struct node *node = node_at(map, path);

	return node && node->is_refused;
}

int node_trim_lines(struct node *node, bool joins_lines, struct arena *mem)
{
	struct str text = node->text;
	char *copy;

	if (str_find(text, '\n') == text.len)
		return 0;
	while (text.len && text.at[text.len - 1] == '\n')
		text.len--;
	copy = arena_zalloc(mem, text.len + 1);
	if (!copy)
		return fail(FAIL_MEMORY);
	memcpy(copy, text.at, text.len);
	for (size_t i = 0; joins_lines && i < text.len; i++) {
		if (copy[i] == '\n' || copy[i] == '\t')
			copy[i] = ' ';
	}
	node->text = str_of(copy, text.len);
	return 0;
}

struct node *node_key(const struct node *map, struct str name)
{
	struct node *root = map && map->kind == NODE_MAP ? map->branches[0] : NULL;
	struct node *key = *find_link(&root, name);

	if (!key || !key->is_removed)
		return key;
	/* The index has no entry for a later key of the same name. */
	for (key = map->first; key; key = key->next) {
		if (str_equal(key->text, name))
			return key;
	}
	return NULL;
}

struct node *node_at(const struct node *map, const char *path)
{
	struct str rest = str_from(path), part;
	const struct node *node = map;

	while (str_split(&rest, '.', &part)) {
		struct node *key = node_key(node, part);

		if (!key || !key->value)
			return NULL;
		node = key->value;
	}
	return (struct node *)node;
}

enum json_type yaml_keyword(struct str text, bool with_yes_no)
{
	static const struct {
		const char *text;
		enum json_type type;
		bool is_yes_no;
	} keywords[] = {
		{"true", JSON_TRUE, false}, {"false", JSON_FALSE, false},
		{"null", JSON_NULL, false}, {"~", JSON_NULL, false},
		{"", JSON_NULL, false},	    {"yes", JSON_TRUE, true},
		{"no", JSON_FALSE, true},   {"on", JSON_TRUE, true},
		{"off", JSON_FALSE, true},  {"y", JSON_TRUE, true},
		{"n", JSON_FALSE, true},
	};

	for (size_t i = 0; i < sizeof(keywords) / sizeof(keywords[0]); i++) {
		if ((with_yes_no || !keywords[i].is_yes_no) &&
		    str_equal_nocase(text, str_from(keywords[i].text)))
			return keywords[i].type;
	}
	return JSON_STRING;
}

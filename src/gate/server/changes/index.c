/*
 * Edits a copy of the store's index of key definitions, and stores it by compare-and-swap.
 *
 * Claims read the index, so it must not grow with every checkout. A new project therefore takes
 * over another one's entry once the index is large. That project becomes a line in the
 * definition's list of former owners, and gets its entry back at its next load.
 */
#include "gate/server/changes/load.h"

#include "base/err.h"

#include <inttypes.h>
#include <stdlib.h>
#include <sys/param.h>

#define OWNERS_PREFIX "owners-"

enum {
	PROJECTS_MAX = 32,	  /* entries for one definition */
	LARGE_INDEX = 1024,	  /* entries, beyond which ended ones are reused */
	OWNER_SIZE = 16 + 16 + 1, /* bytes of a line: project and flags, in hexadecimal */
	OWNERS_MAX = 1024,	  /* lines of one definition; the oldest is dropped */
	ALL_OWNERS_MAX = 1 << 20, /* lines of all, which each load reads */
};

static int compare_names(const void *a, const void *b)
{
	return str_compare(((const struct store_document *)a)->name,
			   ((const struct store_document *)b)->name);
}

static struct str stored_text_of(const struct load *load, struct str name)
{
	const struct store_document key = {.name = name}, *found = NULL;

	if (load->stored.document_count)
		found = bsearch(&key, load->stored.documents, load->stored.document_count,
				sizeof(key), compare_names);
	return found ? found->value : STR("");
}

static struct str text_of(const struct load *load, struct str name)
{
	struct str text = stored_text_of(load, name);

	multimap_for_each (i, &load->changed_names, hash_to_int(name)) {
		if (!text.len && str_equal(load->changed[i].name, name))
			return load->changed[i].value;
	}
	return text;
}

/* Returns `items` or a larger copy, with room for one more. NULL after a failure. */
static void *grow(struct load *load, void *items, size_t size, size_t count, size_t *capacity)
{
	void *larger;

	if (count < *capacity)
		return items;
	larger = arena_alloc(&load->mem, (2 * count + 1) * size);
	if (!larger) {
		load->failure = fail(FAIL_MEMORY);
		return NULL;
	}
	*capacity = 2 * count + 1;
	return count ? memcpy(larger, items, count * size) : larger;
}

void load_map_add(struct load *load, struct multimap *map, int64_t key)
{
	if (!load->failure && !multimap_add(map, key, &load->mem))
		load->failure = fail(FAIL_MEMORY);
}

static void map_entries(struct load *load)
{
	load->entry_ids = (struct multimap){0};
	for (size_t i = 0; i < load->index.count; i++)
		load_map_add(load, &load->entry_ids, load->index.entries[i].id);
}

static void change_document(struct load *load, struct str name, struct str text)
{
	struct store_document *changed = grow(load, load->changed, sizeof(*changed),
					      load->changed_count, &load->changed_capacity);

	if (!changed || !name.at || !text.at) {
		load->failure = fail(FAIL_MEMORY);
		return;
	}
	load->changed = changed;
	changed[load->changed_count++] =
		(struct store_document){DOCUMENT_DEFINITION, name, text, load->now_ms};
	load_map_add(load, &load->changed_names, hash_to_int(name));
}

static struct str owners_name(struct load *load, int64_t id)
{
	return arena_printf(&load->mem, OWNERS_PREFIX "%016" PRIx64, (uint64_t)id);
}

/* The offset of that project's line; or owners.len. */
static size_t find_owner(struct str owners, int64_t project)
{
	char digits[17];
	size_t at = 0;

	snprintf(digits, sizeof(digits), "%016" PRIx64, (uint64_t)project);
	while (at < owners.len && !str_starts_with(str_from_index(owners, at), str_from(digits)))
		at += OWNER_SIZE;
	return MIN(at, owners.len);
}

static void add_former_owner(struct load *load, const struct definition_entry *entry)
{
	size_t max = MIN(OWNERS_MAX, ALL_OWNERS_MAX / load->index.count) * OWNER_SIZE;
	struct str name = owners_name(load, entry->id), owners = stored_text_of(load, name);
	size_t at = find_owner(owners, entry->project);
	struct str text = arena_printf(&load->mem, "%016" PRIx64 "%016" PRIx64 "\n%.*s%.*s",
				       (uint64_t)entry->project, (uint64_t)entry->flags, (int)at,
				       owners.at, STR_ARG(str_from_index(owners, at + OWNER_SIZE)));

	change_document(load, name, str_of(text.at, MIN(text.len, max)));
}

/* The entry comes back ended. If the file still has the definition, the load starts it again. */
static void restore_entry(struct load *load, struct definition_entry entry)
{
	struct str owners = stored_text_of(load, owners_name(load, entry.id));
	size_t at = find_owner(owners, load->project);

	if (load->link)
		at = MIN(at, find_owner(owners, load->link));
	if (at + OWNER_SIZE > owners.len)
		return;
	entry.flags = strtoll(owners.at + at + 16, NULL, 16);
	entry.checked = 0;
	entry.ends_ms = 1;
	load_add_entry(load, entry);
}

void load_read_index(struct load *load)
{
	struct store_command kept = {
		.kind = STORE_KEPT, .mem = &load->mem, .kept.kind = DOCUMENT_DEFINITION};

	gate_ask_now(load->gate->store, &kept);
	load->failure = kept.result;
	load->stored = kept.kept;
	load->changed_count = load->entries_capacity = 0;
	load->changed_names = (struct multimap){0};
	if (load->failure)
		return;
	if (kept.kept.document_count)
		qsort(kept.kept.documents, kept.kept.document_count, sizeof(struct store_document),
		      compare_names);
	for (size_t i = 0; i < kept.kept.document_count; i++)
		load->stored_ms = MAX(load->stored_ms, kept.kept.documents[i].updated_ms);
	load->failure = definition_index_read(text_of(load, STR(DEFINITION_INDEX)), &load->mem,
					      &load->index);
	map_entries(load);
	for (size_t i = 0; !load->failure && i < load->index.count; i++)
		restore_entry(load, load->index.entries[i]);
}

int load_write_index(struct load *load, struct store_administration audit)
{
	const struct store_definition_change change = {load->index.revision, load->changed,
						       load->changed_count};
	struct store_command keep = {
		.kind = STORE_KEEP,
		.mem = &load->mem,
		.keep = {.document = {DOCUMENT_DEFINITION, STR(DEFINITION_INDEX)},
			 .administration = audit,
			 .definitions = &change}};
	struct str text = definition_index_text(&load->index, &load->mem);

	if (!text.at)
		return fail(FAIL_MEMORY);
	if ((!change.revision && !load->index.count) ||
	    str_equal(text, text_of(load, STR(DEFINITION_INDEX))))
		return 0;
	load->index.revision++;
	keep.keep.document.value = definition_index_text(&load->index, &load->mem);
	if (!keep.keep.document.value.at)
		return fail(FAIL_MEMORY);
	gate_ask_now(load->gate->store, &keep);
	return keep.result;
}

/* The gateways of a cluster may keep one file under different paths. */
bool load_owns(const struct load *load, const struct definition_entry *entry)
{
	return entry->project == load->project || (load->link && entry->project == load->link) ||
	       entry->flags & load->flags;
}

bool load_is_first_entry(const struct load *load, size_t index)
{
	int64_t id = load->index.entries[index].id;

	return id && multimap_first(&load->entry_ids, id) == index;
}

struct definition_entry *load_find_entry(struct load *load, int64_t id)
{
	multimap_for_each (i, &load->entry_ids, id) {
		struct definition_entry *entry = &load->index.entries[i];

		if (load_owns(load, entry) || entry->flags & DEFINITION_VERSION_1)
			return entry;
	}
	return NULL;
}

/* Never the only entry that keeps a definition in use, nor that of `serve`. NULL: add one. */
static struct definition_entry *find_replaceable(struct load *load, int64_t id)
{
	struct definition_entry *last = NULL;
	bool is_in_use = false;
	size_t projects = 0;

	multimap_for_each (i, &load->entry_ids, id) {
		struct definition_entry *entry = &load->index.entries[i];

		if (!(entry->flags & DEFINITION_SERVED) && !load_owns(load, entry) &&
		    (!id || is_in_use || (entry->ends_ms && entry->ends_ms <= load->now_ms)))
			last = entry;
		is_in_use |= !entry->ends_ms;
		projects++;
	}
	return projects >= PROJECTS_MAX || (id && load->index.count >= LARGE_INDEX) ? last : NULL;
}

static struct definition_entry *append_entry(struct load *load, int64_t id)
{
	struct definition_index *index = &load->index;
	struct definition_entry *entries =
		grow(load, index->entries, sizeof(*entries), index->count, &load->entries_capacity);

	if (index->count == DEFINITION_ENTRIES_MAX)
		load->failure = FAIL_LIMIT;
	load_map_add(load, &load->entry_ids, id);
	if (load->failure)
		return NULL;
	index->entries = entries;
	return &entries[index->count++];
}

struct definition_entry *load_add_entry(struct load *load, struct definition_entry entry)
{
	struct definition_entry *place = load_find_entry(load, entry.id);

	return place ? place : load_add_entry_of(load, entry, load->project);
}

struct definition_entry *load_add_entry_of(struct load *load, struct definition_entry entry,
					   int64_t project)
{
	struct definition_entry *place;

	multimap_for_each (i, &load->entry_ids, entry.id) {
		place = &load->index.entries[i];
		if (place->project == project)
			return place;
	}
	place = find_replaceable(load, entry.id);
	if (place && entry.id)
		add_former_owner(load, place);
	if (!place)
		place = append_entry(load, entry.id);
	if (!place)
		return NULL;
	*place = entry;
	place->project = project;
	place->flags |= load->flags;
	return place;
}

void load_add_definition(struct load *load, struct key_definition *definition)
{
	[[gnu::cleanup(arena_fini)]] struct arena scratch = {.ceiling = load->mem.ceiling};
	struct str text;

	text = key_definition_write(definition, &scratch);
	if (!text.at)
		load->failure = fail(FAIL_MEMORY);
	else if (!load_has_definition(load, definition->id))
		change_document(load, definition_document_name(definition->id, &load->mem),
				arena_str(&load->mem, text));
}

bool load_has_definition(struct load *load, int64_t id)
{
	return text_of(load, definition_document_name(id, &load->mem)).len > 0;
}

bool load_read_definition(struct load *load, int64_t id, struct arena *mem,
			  struct key_definition *out)
{
	if (key_definition_read(text_of(load, definition_document_name(id, mem)), mem, out) != 0)
		load->failure = fail(FAIL_STORE);
	return !load->failure;
}

void load_remove_definitions(struct load *load, bool (*is_obsolete)(struct load *load, int64_t id))
{
	struct multimap removed = {0};
	size_t kept = 0;

	for (size_t i = 0; !load->failure && i < load->index.count; i++) {
		int64_t id = load->index.entries[i].id;

		if (!load_is_first_entry(load, i) || !is_obsolete(load, id))
			continue;
		load_map_add(load, &removed, id);
		change_document(load, definition_document_name(id, &load->mem), STR(""));
		if (text_of(load, owners_name(load, id)).len)
			change_document(load, owners_name(load, id), STR(""));
	}
	for (size_t i = 0; i < load->index.count; i++) {
		if (multimap_first(&removed, load->index.entries[i].id) == MULTIMAP_END)
			load->index.entries[kept++] = load->index.entries[i];
	}
	load->index.count = kept;
	map_entries(load);
}

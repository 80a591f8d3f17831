/* Edits a copy of the store's index of key definitions, and stores it by compare-and-swap. */
#include "gate/server/changes/load.h"

#include "base/err.h"

#include <sys/param.h>

enum { PROJECTS_MAX = 32 }; /* for one definition; a CI job may have a new path every time */

static struct str find_text(const struct store_document *documents, size_t count, struct str name)
{
	for (size_t i = 0; i < count; i++) {
		if (str_equal(documents[i].name, name))
			return documents[i].value;
	}
	return STR("");
}

static struct str text_of(const struct load *load, struct str name)
{
	struct str text = find_text(load->stored.documents, load->stored.document_count, name);

	return text.len ? text : find_text(load->changed, load->changed_count, name);
}

void load_read_index(struct load *load)
{
	struct store_command kept = {
		.kind = STORE_KEPT, .mem = &load->mem, .kept.kind = DOCUMENT_DEFINITION};

	gate_ask_now(load->gate->store, &kept);
	load->failure = kept.result;
	load->stored = kept.kept;
	load->changed_count = 0;
	for (size_t i = 0; !load->failure && i < kept.kept.document_count; i++)
		load->stored_ms = MAX(load->stored_ms, kept.kept.documents[i].updated_ms);
	if (!load->failure &&
	    !definition_index_read(text_of(load, STR(DEFINITION_INDEX)), &load->index))
		load->failure = fail(FAIL_STORE);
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
	return entry->project == load->project || entry->flags & load->flags;
}

bool load_is_first_entry(const struct load *load, size_t index)
{
	for (size_t i = 0; i < index; i++) {
		if (load->index.entries[i].id == load->index.entries[index].id)
			return false;
	}
	return load->index.entries[index].id != 0;
}

struct definition_entry *load_find_entry(struct load *load, int64_t id)
{
	for (size_t i = 0; i < load->index.count; i++) {
		struct definition_entry *entry = &load->index.entries[i];

		if (entry->id == id &&
		    (load_owns(load, entry) || entry->flags & DEFINITION_VERSION_1))
			return entry;
	}
	return NULL;
}

struct definition_entry *load_add_entry(struct load *load, struct definition_entry entry)
{
	struct definition_entry *place = load_find_entry(load, entry.id);
	size_t projects = 0;

	if (place)
		return place;
	for (size_t i = 0; i < load->index.count; i++) {
		if (load->index.entries[i].id == entry.id && ++projects == PROJECTS_MAX)
			place = &load->index.entries[i];
	}
	if (!place && load->index.count == DEFINITION_ENTRIES_MAX) {
		load->failure = FAIL_LIMIT;
		return NULL;
	}
	if (!place)
		place = &load->index.entries[load->index.count++];
	*place = entry;
	place->project = load->project;
	place->flags |= load->flags;
	return place;
}

static void change_document(struct load *load, int64_t id, struct str text)
{
	struct str name = definition_document_name(id, &load->mem);

	if (!name.at || !text.at)
		load->failure = fail(FAIL_MEMORY);
	else if (load->changed_count == sizeof(load->changed) / sizeof(load->changed[0]))
		load->failure = FAIL_LIMIT;
	else
		load->changed[load->changed_count++] =
			(struct store_document){DOCUMENT_DEFINITION, name, text, load->now_ms};
}

void load_add_definition(struct load *load, struct key_definition *definition)
{
	struct arena scratch;
	struct str text;

	arena_init(&scratch, load->mem.ceiling);
	text = key_definition_write(definition, &scratch);
	if (!text.at)
		load->failure = fail(FAIL_MEMORY);
	else if (!text_of(load, definition_document_name(definition->id, &scratch)).len)
		change_document(load, definition->id, arena_str(&load->mem, text));
	arena_fini(&scratch);
}

bool load_read_definition(struct load *load, int64_t id, struct arena *mem,
			  struct key_definition *out)
{
	if (key_definition_read(text_of(load, definition_document_name(id, mem)), mem, out) != 0)
		load->failure = fail(FAIL_STORE);
	return !load->failure;
}

void load_remove_definition(struct load *load, int64_t id)
{
	size_t kept = 0;

	for (size_t i = 0; i < load->index.count; i++) {
		if (load->index.entries[i].id != id)
			load->index.entries[kept++] = load->index.entries[i];
	}
	load->index.count = kept;
	change_document(load, id, STR(""));
}

/*
 * Warns when `serve` loads a version 1 file that no longer finds stored business keys.
 *
 * The listeners' writes do not say how their key was declared. So a document lists each declaration
 * with the time in which it was served. After a change, the newest writes of that action and time
 * are matched to the action that would get them now.
 */
#include "gate/server/changes/load.h"

#include "gate/server/documents.h"
#include "gate/stored_v1/key_declaration.h"

#define DOCUMENT "served-keys"

enum { PAGE_MEMORY = 64 * 1024 * 1024, PAGES_MAX = 16 };

/* The document is an array of these, newest last. Numbers are native, and texts are cut. */
struct served {
	struct declaration {
		char name[72], operation[72], server[112], base_path[112];
		int64_t route, fields, ordered_fields, accounts, tenants; /* digests */
		int64_t is_named, is_global, folded_count, has_alias, preserves_host;
		uint32_t types[RULE_PARTS_MAX]; /* see type_digest() */
	} key;
	int64_t from_ms, to_ms; /* 0: open */
	int64_t checked;	/* a digest of the last file that it was compared with */
};

/* 0: the field's type leaves its value as it was sent. */
static uint32_t type_digest(const struct action *action, struct str pointer)
{
	const struct action_field body = {.fields = action->fields,
					  .field_count = action->field_count};
	const struct action_field *field = &body;
	struct hasher hasher = hasher_of(pointer);

	while (field && pointer.len)
		field = action_field_enter(field->fields, field->field_count, &pointer);
	if (!field || (field->type != FIELD_DECIMAL && field->type != FIELD_MONEY &&
		       field->type != FIELD_REFERENCE && field->type != FIELD_TIMESTAMP))
		return 0;
	hasher_add_number(&hasher, field->type);
	hasher_add_number(&hasher, field->is_major);
	hasher_add_part(&hasher, field->currency);
	return (uint32_t)hasher_end_number(&hasher) | 1;
}

static bool loses_type(const struct declaration *from, const struct declaration *to)
{
	for (size_t i = 0; i < RULE_PARTS_MAX; i++) {
		bool is_kept = !from->types[i];

		for (size_t j = 0; j < RULE_PARTS_MAX; j++)
			is_kept |= to->types[j] == from->types[i];
		if (!is_kept)
			return true;
	}
	return false;
}

static struct declaration describe(const struct load *load, size_t index)
{
	const struct settings *settings = load->settings;
	const struct action *action = &settings->actions[index];
	const struct key_definition *own = &load->keys->actions[index].own;
	const struct settings_upstream *upstream = &settings->upstreams[action->upstream];
	struct hasher ordered = hasher_of(STR(""));
	struct declaration it = {
		.route = hash_to_int(action->route.pattern) ^ hash_to_int(action->method),
		.fields = (int64_t)key_declaration_fields(
			&(struct key_declaration){.action = action}),
		.accounts = own->accounts,
		.is_named = settings_names_action(settings, action),
		.is_global = action->unique.is_global,
		.preserves_host = upstream->preserve_host,
	};

	snprintf(it.name, sizeof(it.name), "%.*s", STR_ARG(own->name));
	snprintf(it.operation, sizeof(it.operation), "%.*s", STR_ARG(own->operation));
	snprintf(it.server, sizeof(it.server), "%.*s", STR_ARG(own->server));
	snprintf(it.base_path, sizeof(it.base_path), "%.*s", STR_ARG(own->base_path));
	for (size_t i = 0; i < action->unique.count; i++) {
		hasher_add_part(&ordered, action->unique.by[i].pointer);
		it.folded_count += action->unique.by[i].ignores_case;
		it.types[i] = type_digest(action, action->unique.by[i].pointer);
	}
	it.ordered_fields = hasher_end_number(&ordered);
	for (size_t i = 0; i < own->tenant_header_count; i++)
		it.tenants ^= hash_to_int(own->tenant_headers[i]);
	for (size_t i = 0; settings_has_proxy(settings) && i < upstream->hosts.count; i++)
		it.has_alias |= !str_starts_with(own->server, upstream->hosts.texts[i]);
	return it;
}

/* What frees this write's key; or NULL. A named key has its address, and any other its action. */
static const char *find_change(const struct load *load, const struct declaration *old,
			       const struct store_operation *write, struct arena *mem)
{
	const struct action *namesake = settings_action(load->settings, write->action);
	const struct action_keys *keys =
		namesake ? &load->keys->actions[namesake - load->settings->actions] : NULL;
	bool has_address =
		!keys || (old->is_named && settings_names_action(load->settings, namesake));
	const struct key_definition place = {
		.method = write->method,
		.operation = str_from(old->operation),
		.server = has_address ? str_from(old->server) : keys->own.server,
		.base_path = has_address ? str_from(old->base_path) : keys->own.base_path,
	};
	const struct action_keys *found = load_find_action(load, &place, write->path, mem);
	static const struct declaration untyped;
	struct declaration now;

	keys = found ? found : keys;
	if (keys && (!str_equal(keys->own.server, place.server) ||
		     (!found && !str_equal(keys->own.base_path, place.base_path))))
		return "the upstream's url has changed without a matching moved_from";
	if (!found || !found->own.unique.count)
		return "no action with `unique` has their route any more";
	now = describe(load, (size_t)(found - load->keys->actions));
	has_address = old->is_named && now.is_named;
	if (has_address ? now.fields != old->fields : now.ordered_fields != old->ordered_fields)
		return "`by` or a parameter of the route has changed";
	/* A named key is also looked up without any type. */
	if (loses_type(old, &now) ||
	    (loses_type(&now, old) && (!has_address || loses_type(old, &untyped))))
		return "the type of a field in `by` has changed";
	if (!has_address && strcmp(now.name, old->name) != 0)
		return "the action has another name";
	if (has_address && old->has_alias && now.preserves_host != old->preserves_host)
		return "`preserve_host` has changed";
	if (now.is_global < old->is_global || now.folded_count < old->folded_count)
		return "`scope` or `ignore_case` has changed";
	if (!old->is_global &&
	    (now.accounts != old->accounts || (has_address && now.tenants != old->tenants)))
		return "`accounts` has changed";
	return NULL;
}

static void warn(struct load *load, const struct declaration *old, const char *change)
{
	struct log_line line;

	log_begin(&line, load->gate->log, LOG_WARNING, "keys-freed");
	log_text(&line, "action", old->name);
	log_str(&line, "what",
		arena_printf(&load->mem,
			     "%s, which frees the business keys that were stored, so those writes "
			     "can be sent again",
			     change));
	log_text(&line, "mend",
		 "to keep them, undo the change and reload; if the API has moved, set the "
		 "upstream's moved_from to its first url");
	log_end(&line);
}

/* False: it certainly has no live key. */
static bool check(struct load *load, const struct served *old)
{
	struct store_page page = {.limit = STORE_LIST_MAX, .has_more = true};
	const char *change = NULL;
	bool has_keys = false;

	for (int n = 0; n < (old->to_ms ? PAGES_MAX : 1) && page.has_more && !has_keys; n++) {
		struct arena mem;
		struct store_command list = {.kind = STORE_LIST,
					     .mem = &mem,
					     .page = page,
					     .list = {.filter_action = str_from(old->key.name),
						      .filter_from_ms = old->from_ms,
						      .filter_to_ms = old->to_ms,
						      .filter_keys = KEYS_HELD}};

		arena_init(&mem, PAGE_MEMORY);
		gate_ask_now(load->gate->store, &list);
		has_keys = list.result != 0 || list.list.found_count;
		for (size_t i = 0; list.result == 0 && !change && i < list.list.found_count; i++)
			change = find_change(load, &old->key, &list.list.found[i], &mem);
		page = list.page;
		page.before = page.next_before;
		arena_fini(&mem);
	}
	if (change)
		warn(load, &old->key, change);
	return has_keys || page.has_more;
}

void load_warn_of_freed_keys(struct load *load)
{
	size_t count = load->settings->action_count;
	struct served *own = arena_zalloc(&load->mem, (count + 1) * sizeof(*own)), old;
	struct buf stored, next;
	int64_t file;

	buf_init(&stored, STORE_DOCUMENT_VALUE_MAX);
	if (!own || documents_read(load->gate, DOCUMENT, &stored) != 0)
		return;
	buf_init(&next, STORE_DOCUMENT_VALUE_MAX);
	for (size_t i = 0; i < count; i++)
		own[i].key = describe(load, i);
	file = hash_to_int(str_of((const char *)own, count * sizeof(*own)));
	for (size_t at = 0, i; at + sizeof(old) <= stored.len; at += sizeof(old)) {
		bool has_keys;

		memcpy(&old, stored.at + at, sizeof(old));
		for (i = 0; i < count && memcmp(&own[i].key, &old.key, sizeof(old.key)) != 0;)
			i++;
		if (i < count || !old.to_ms)
			old.to_ms = i < count ? 0 : load->now_ms + 1;
		has_keys = old.checked == file || check(load, &old);
		own[i].checked = old.checked = file;
		if (i < count || has_keys)
			buf_append(&next, &old, sizeof(old));
	}
	for (size_t i = 0; i < count; i++) {
		old = (struct served){own[i].key, stored.len ? load->now_ms : 0, .checked = file};
		if (!own[i].checked && load->settings->actions[i].unique.count)
			buf_append(&next, &old, sizeof(old));
	}
	if (!str_equal(buf_str(&next), buf_str(&stored)))
		documents_write(load->gate, DOCUMENT, buf_str(&next));
	buf_fini(&next);
	buf_fini(&stored);
}

/*
 * A document lists the declarations that projects have used (gate/stored_v1/key_declaration.h). A
 * start looks at the newest writes that hold a key under each, and asks which fields it would key
 * them by. So the stored writes decide, and no two patterns have to be compared.
 */
#include "gate/server/version_1/key_changes.h"

#include "base/err.h"
#include "config/hosts.h"
#include "core/text.h"
#include "gate/server/documents.h"
#include "gate/server/stored_v1/recorded_keys.h"
#include "gate/stored_v1/key_declaration.h"

#include <endian.h>
#include <fnmatch.h>

enum {
	PAGE_MEMORY = 64 * 1024 * 1024,
	UNCHANGED_SAMPLE = 8, /* only an added pattern can take over a declaration that remains */
	HTTPS_PORT = 443,
};

static void add_entry(struct buf *entries, struct key_declaration it)
{
	const struct rule_unique *unique = key_declaration_rule(&it);
	struct declaration_entry entry = {0};

	if (!unique->count)
		return;
	entry.term = htole64((uint64_t)key_declaration_term(&it));
	entry.fields = htole64(key_declaration_fields(&it));
	if (it.upstream) {
		const struct settings_url *url = upstream_first_url(it.upstream);
		const struct host host = host_of_url(url);

		entry.host = htole64((uint64_t)hash_to_int(str_from(host.name)));
		entry.port = htole64(host.port);
		snprintf(entry.base_path, sizeof(entry.base_path), "%.*s", STR_ARG(url->base_path));
	}
	if (key_declaration_operation(&it).len)
		snprintf(entry.operation, sizeof(entry.operation), "%.*s",
			 STR_ARG(key_declaration_operation(&it)));
	for (size_t i = 0, used = 0; i < unique->count; i++, used = strlen(entry.by))
		snprintf(entry.by + used, sizeof(entry.by) - used, "%s%.*s", i ? "," : "",
			 STR_ARG(unique->by[i].name));
	buf_append(entries, &entry, sizeof(entry));
}

/* Initialises `out`. */
static void list_entries(const struct settings *settings, struct buf *out)
{
	buf_init(out, STORE_DOCUMENT_VALUE_MAX);
	for (size_t i = 0; i < settings->named.count; i++) {
		const struct named_pattern *pattern = &settings->named.patterns[i];
		bool is_tool = strcmp(pattern->pattern, PATTERN_TOOL) == 0;

		for (size_t n = 0; n < (is_tool ? 1 : settings->upstream_count); n++)
			add_entry(out,
				  (struct key_declaration){
					  pattern, NULL, is_tool ? NULL : &settings->upstreams[n]});
	}
	for (size_t i = 0; i < settings->action_count; i++) {
		const struct action *action = &settings->actions[i];

		add_entry(out,
			  (struct key_declaration){NULL, action,
						   action->upstream < settings->upstream_count
							   ? &settings->upstreams[action->upstream]
							   : NULL});
	}
}

static bool has_term(const struct buf *entries, const void *term)
{
	for (size_t at = 0; at + sizeof(struct declaration_entry) <= entries->len;
	     at += sizeof(struct declaration_entry)) {
		if (memcmp(entries->at + at, term, sizeof(uint64_t)) == 0)
			return true;
	}
	return false;
}

void key_changes_record(struct gate *gate, const struct settings *settings)
{
	const size_t room = STORE_DOCUMENT_VALUE_MAX / sizeof(struct declaration_entry) *
			    sizeof(struct declaration_entry);
	struct buf own, stored;

	if (settings_is_version_2(settings))
		return;
	list_entries(settings, &own);
	buf_init(&stored, 2 * room);
	if (own.len && documents_read(gate, DECLARATIONS_DOCUMENT, &stored) == 0) {
		size_t known = stored.len;

		for (size_t at = 0; at < own.len; at += sizeof(struct declaration_entry)) {
			if (!has_term(&stored, own.at + at))
				buf_append(&stored, own.at + at, sizeof(struct declaration_entry));
		}
		if (stored.len > known)
			documents_write(gate, DECLARATIONS_DOCUMENT,
					str_from_index(buf_str(&stored),
						       stored.len > room ? stored.len - room : 0));
	}
	buf_fini(&stored);
	buf_fini(&own);
}

/* A --host without a port stands for all of them, but has only 443 at the start. */
static bool is_at(const struct declaration_entry *old, const struct settings_upstream *upstream)
{
	const struct host host = host_of_url(upstream_first_url(upstream));

	return le64toh(old->host) == (uint64_t)hash_to_int(str_from(host.name)) &&
	       (le64toh(old->port) == host.port ||
		(upstream->is_implicit && host.port == HTTPS_PORT));
}

static bool reaches(const struct settings *settings, const struct declaration_entry *old)
{
	for (size_t i = 0; i < settings->upstream_count; i++) {
		if (is_at(old, &settings->upstreams[i]))
			return true;
	}
	return !old->host;
}

static const struct action *find_action(const struct settings *settings,
					const struct declaration_entry *old, struct str method,
					struct str path)
{
	const struct action *best = NULL;

	for (size_t i = 0; i < settings->action_count; i++) {
		const struct action *action = &settings->actions[i];
		struct str name =
			key_declaration_operation(&(struct key_declaration){.action = action});
		struct str base = STR("");

		if (!settings_names_action(settings, action) ||
		    !str_equal(action->method, method) ||
		    (name.len && fnmatch(old->operation, name.at, 0) != 0) ||
		    (old->host && !is_at(old, &settings->upstreams[action->upstream])))
			continue;
		if (old->host)
			base = upstream_first_url(&settings->upstreams[action->upstream])
				       ->base_path;
		if (str_starts_with(path, base) &&
		    route_matches(&action->route, str_from_index(path, base.len), NULL) &&
		    (!best || name.len || route_compare(&action->route, &best->route) < 0))
			best = action;
	}
	return best;
}

/* The operation's name is not stored, so the old glob or a narrower new one stands in for it. */
static const struct named_pattern *find_pattern(const struct settings *settings,
						const struct declaration_entry *old,
						struct pattern_subject subject)
{
	struct str name = str_from(old->operation);
	const struct named_pattern *found;
	enum pattern_fit fit;

	for (size_t i = settings->named.count; name.len && i-- > 0;) {
		struct str glob = key_declaration_operation(
			&(struct key_declaration){.pattern = &settings->named.patterns[i]});

		if (glob.len && fnmatch(old->operation, glob.at, 0) == 0)
			name = glob;
	}
	subject.operations =
		(struct operation_names){name.len ? OPERATIONS_ONE : OPERATIONS_NONE, name};
	if (!old->host) {
		struct str rest = str_from_index(subject.path, 1); /* see tool_call_path() */

		subject.method = STR(PATTERN_TOOL);
		if (text_unescape_all(str_from_index(rest, str_find(rest, '/') + 1), subject.mem,
				      &subject.path) != 0)
			return NULL;
	}
	found = settings_named_pattern(settings, &subject, &fit);
	return fit == FIT_EXACT ? found : NULL;
}

/* Do the settings name this write, but not by its old fields? Then *out is how they do. */
static bool is_freed(const struct settings *settings, const struct declaration_entry *old,
		     const struct store_operation *write, struct arena *mem,
		     struct key_declaration *out)
{
	struct str path = arena_printf(mem, "%s%.*s", old->base_path, STR_ARG(write->path));

	if (!path.at)
		return false;
	*out = (struct key_declaration){.action = find_action(settings, old, write->method, path)};
	if (out->action && key_declaration_fields(out) == le64toh(old->fields))
		return false;
	out->pattern = find_pattern(settings, old,
				    (struct pattern_subject){write->method, path, .mem = mem});
	return (out->pattern || out->action) && key_declaration_fields(out) != le64toh(old->fields);
}

static void announce(struct gate *gate, const struct settings *settings,
		     struct declaration_entry *old, size_t limit, struct buf *out)
{
	struct arena mem;
	struct store_command list = {
		.kind = STORE_LIST,
		.mem = &mem,
		.page.limit = limit,
		.list = {.filter_term = (int64_t)le64toh(old->term), .filter_keys = KEYS_HELD}};
	struct key_declaration now;

	arena_init(&mem, PAGE_MEMORY);
	gate_ask_now(gate->store, &list);
	for (size_t i = 0; list.result == 0 && i < list.list.found_count; i++) {
		const struct store_operation *write = &list.list.found[i];
		uint64_t change;

		if (!is_freed(settings, old, write, &mem, &now))
			continue;
		change = htole64((uint64_t)write->created_ms + key_declaration_fields(&now));
		if (change != old->announced &&
		    buf_printf(out,
			       "`by` has changed for %s '%.200s', which frees the business keys "
			       "that were stored by %s, so "
			       "those writes can be sent again; to keep them, stop and restore the "
			       "old `by`\n",
			       now.pattern ? "--only" : "the action",
			       now.pattern ? now.pattern->text.at : now.action->name.at,
			       old->by) == 0)
			old->announced = change;
		break;
	}
	arena_fini(&mem);
}

void key_changes_announce(struct gate *gate, const struct settings *settings, struct buf *out)
{
	size_t before = out->len;
	struct buf own, stored;
	struct declaration_entry old;

	if (!settings->named.has_keys)
		return;
	list_entries(settings, &own);
	buf_init(&stored, STORE_DOCUMENT_VALUE_MAX);
	(void)documents_read(gate, DECLARATIONS_DOCUMENT, &stored);
	for (size_t at = 0; at + sizeof(old) <= stored.len; at += sizeof(old)) {
		memcpy(&old, stored.at + at, sizeof(old));
		if (reaches(settings, &old))
			announce(gate, settings, &old,
				 has_term(&own, &old.term) ? UNCHANGED_SAMPLE : STORE_LIST_MAX,
				 out);
		memcpy(stored.at + at, &old, sizeof(old));
	}
	if (out->len > before)
		documents_write(gate, DECLARATIONS_DOCUMENT, buf_str(&stored));
	buf_fini(&stored);
	buf_fini(&own);
}

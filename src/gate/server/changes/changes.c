/*
 * Loads a file against the keys in the store (see changes.h).
 *
 * A refused file changes nothing, so the running one goes on. Older settings can take keys until
 * the new index is stored, so a load ends only with a pass that finds nothing left to store.
 */
#include "gate/server/changes/load.h"

#include "base/err.h"
#include "base/file_io.h"
#include "base/shell_word.h"
#include "config/hosts.h"
#include "config/mcp.h"
#include "config/store_variables.h"
#include "gate/caller/names.h"
#include "gate/peers/peers.h"
#include "gate/server/documents.h"
#include "gate/server/stored_v1/former_accounts.h"

#include <fcntl.h>
#include <inttypes.h>
#include <stdlib.h>
#include <unistd.h>

enum { LOAD_MEMORY = 256 * 1024 * 1024, PASSES_MAX = 16 };

static struct str server_of(const struct settings_url *url, struct arena *mem)
{
	const struct host host = host_of_url(url);

	return arena_str(mem, str_from(FORMAT_HOST(&host, 0)));
}

/* What gives a key its account. Keys per task span the accounts of credentials. */
static int accounts_of(const struct settings *settings, const struct rule_unique *unique)
{
	const struct text_list *names = &settings->accounts.credential_headers;
	int from = settings->accounts.from;
	uint64_t sum = from == SETTINGS_ACCOUNTS_JWT
			       ? (uint64_t)hash_to_int(settings->accounts.jwt.account_claim)
			       : 0;

	for (size_t i = 0;
	     from == SETTINGS_ACCOUNTS_CREDENTIAL && !unique->is_per_task && i < names->count;
	     i++) {
		struct hasher hasher = hasher_of(STR(""));

		name_hash(&hasher, names->texts[i]);
		sum += (uint64_t)hasher_end_number(&hasher);
	}
	return from + (int)(sum << 8 & INT32_MAX);
}

static bool describe_action(struct settings *settings, const struct action *action,
			    struct action_keys *out)
{
	const struct settings_mcp_server *server =
		action->tool.len ? settings_mcp_server(settings, action->server) : NULL;
	size_t index = server && server->is_remote ? server->upstream : action->upstream;
	const struct settings_upstream *upstream = &settings->upstreams[index];
	struct key_definition *own = &out->own;

	*own = (struct key_definition){
		.name = action->name,
		.method = action->method,
		.operation = action->mutation.len ? action->mutation : action->operation,
		.route = action->route,
		.unique = action->unique,
		.accounts = accounts_of(settings, &action->unique),
		.body = {.fields = action->fields, .field_count = action->field_count},
		.may_differ = action->may_differ.pointers,
		.may_differ_count = action->may_differ.count,
		.token_pointer = action->token_pointer,
	};
	if (action->tool.len) {
		own->operation = action->tool;
		own->route = (struct route){.pattern = STR("/")};
	}
	if (index < settings->upstream_count) {
		own->server = server_of(upstream_first_url(upstream), &settings->mem);
		own->base_path = upstream_first_url(upstream)->base_path;
		own->tenant_headers = settings->accounts.tenant_headers.texts;
		own->tenant_header_count = settings->accounts.tenant_headers.count;
		out->present_server = server_of(&upstream->url, &settings->mem);
		out->present_base_path = upstream->url.base_path;
	} else {
		own->server = out->present_server = action->server;
	}
	out->server = hash_to_int(own->server) | 1;
	return own->server.at && out->present_server.at;
}

static int64_t reach_of(const struct settings *settings)
{
	uint64_t sum = 1 + settings->protects_intercepted;

	for (size_t i = 0; i < settings->upstream_count + settings->mcp.server_count; i++) {
		const struct settings_upstream *upstream = &settings->upstreams[i];
		struct hasher hasher = hasher_of(upstream->name);

		hasher_add_part(&hasher, upstream->url.text);
		hasher_add_number(&hasher, upstream->credential.secret.len > 0);
		for (size_t n = 0; n < upstream->hosts.count; n++)
			hasher_add_part(&hasher, upstream->hosts.texts[n]);
		sum += upstream->is_implicit && !upstream->profile.len
			       ? 0
			       : (uint64_t)hasher_end_number(&hasher);
	}
	return (int64_t)sum;
}

static int describe_file(struct load *load)
{
	struct settings *settings = load->settings;
	const char *file = load->file;
	char path[PATH_MAX];
	uint64_t shape = 2 + 4u * (unsigned)settings->accounts.from; /* the index stores it */

	load->project = hash_to_int(str_from(file && realpath(file, path) ? path : file)) ^
			load->gate->place;
	load->flags = load->gate->overrides.is_background ? 0 : DEFINITION_SERVED;
	load->keys = arena_zalloc(&settings->mem,
				  sizeof(*load->keys) +
					  settings->action_count * sizeof(struct action_keys));
	load->overlaps = arena_alloc(&load->mem, (settings->action_count + 1) * sizeof(size_t));
	if (!load->keys || !load->overlaps)
		return fail(FAIL_MEMORY);
	for (size_t i = 0; i < settings->action_count; i++) {
		const struct action *action = &settings->actions[i];
		struct action_keys *keys = &load->keys->actions[i];
		int64_t outline[OUTLINE_PARTS];

		if (!describe_action(settings, action, keys) ||
		    !key_definition_write(&keys->own, &load->mem).at)
			return fail(FAIL_MEMORY);
		if (!settings->upstreams[action->upstream].is_implicit)
			shape += (uint64_t)keys->own.id +
				 (uint64_t)hash_to_int(keys->present_server) +
				 settings->upstreams[action->upstream].credential.secret.len;
		if (action->contract != CONTRACT_BUSINESS_KEY)
			keys->own.id = 0;
		load_map_add(load, &load->action_ids, keys->own.id);
		key_definition_outline(&keys->own, outline);
		for (size_t part = 0; part < OUTLINE_PARTS; part++)
			load_map_add(load, &load->outlines[part], outline[part]);
	}
	load->shape = (int64_t)shape;
	load->reach = reach_of(settings);
	return load->failure;
}

/* Using a definition again withdraws an acceptance of losing its keys. */
static void use_entry(struct load *load, struct definition_entry *entry)
{
	if (entry && entry->ends_ms) {
		entry->revision = load->index.revision + 1;
		entry->ends_ms = entry->checked = 0;
		entry->flags &= DEFINITION_SERVED;
	}
	if (entry)
		entry->flags |= load->flags;
}

static void use_definition(struct load *load, struct action_keys *keys)
{
	const struct definition_entry ended = {keys->own.id, .server = keys->server, .ends_ms = 1};

	use_entry(load, load->link ? load_add_entry_of(load, ended, load->project)
				   : load_add_entry(load, ended));
	if (load->link)
		use_entry(load, load_add_entry_of(load, ended, load->link));
	if (!load_has_definition(load, keys->own.id))
		load_add_definition(load, &keys->own);
}

static void add_earlier(struct load *load, struct action_keys *keys, int64_t id)
{
	struct earlier_definition *earlier = arena_alloc(&load->settings->mem, sizeof(*earlier));

	if (!earlier) {
		load->failure = fail(FAIL_MEMORY);
	} else if (load_read_definition(load, id, &load->settings->mem, &earlier->definition)) {
		load->keys->has_version_1 |= earlier->definition.format != KEY_FORMAT_DECLARED;
		earlier->next = keys->earlier;
		keys->earlier = earlier;
	}
}

/* The definition itself if the file has it, which saves reading it. NULL after a failure. */
static const struct key_definition *definition_of(struct load *load, int64_t id,
						  struct key_definition *room)
{
	size_t action = multimap_first(&load->action_ids, id);

	if (action != MULTIMAP_END)
		return &load->keys->actions[action].own;
	return load_read_definition(load, id, &load->mem, room) ? room : NULL;
}

/* A definition without keys counts too, because another gateway may be about to use it. */
static int give_definitions(struct load *load)
{
	for (size_t n = 0; !load->failure && n < load->index.count; n++) {
		const struct key_definition *old = NULL;
		struct key_definition room;

		if (load_is_first_entry(load, n))
			old = definition_of(load, load->index.entries[n].id, &room);
		for (size_t i = old ? load_find_overlaps(load, old) : 0; i--;) {
			struct action_keys *keys = &load->keys->actions[load->overlaps[i]];

			if (keys->own.id && keys->own.id != old->id &&
			    action_keys_base_at(keys, old).at)
				add_earlier(load, keys, old->id);
		}
	}
	load->keys->revision = load->index.revision;
	load->settings->known_keys = load->keys;
	if (!load->failure && load->keys->has_version_1)
		return former_accounts_load(load);
	return load->failure;
}

static void refuse(const struct load *load, const char *code, char *why, size_t why_size)
{
	/* With the store's variables, this machine and its data directory may be gone by then. */
	bool names_file = store_variables() != NULL;
	const char *place = names_file ? load->file : gate_settings(load->gate)->data.at;
	char path[PATH_MAX], command[sizeof(struct shell_word) + 64];

	if (place && realpath(place, path))
		place = path;
	else if (names_file)
		place = "FILE";
	snprintf(command, sizeof(command), "`counterfoil config accept %s %s %s`", code,
		 names_file ? "--config" : "--data", SHELL_WORD(place));
	if (load->risks == RISK_INFERRED) {
		snprintf(why, why_size,
			 "the file is not loaded until you confirm the move to version 2: %.*s. "
			 "They stay valid if `accounts`, `unique` and its fields are as `config "
			 "upgrade` writes them. Undo any other edit to those, and run %s",
			 STR_ARG(load->cause), command);
		return;
	}
	snprintf(why, why_size,
		 "the file is not loaded, because it would free %s%zu live key%s: %.*s%s. %.*s, or "
		 "accept that those writes can be sent again with %s",
		 load->risk_count >= RISKS_COUNTED ? "at least " : "", load->risk_count,
		 load->risk_count == 1 ? "" : "s", STR_ARG(load->cause),
		 load->risks & (load->risks - 1) ? ", among other causes" : "",
		 STR_ARG(load->remedy), command);
}

/* The file is accepted, so there is no way back to an older release. */
static int commit(struct load *load, struct store_administration audit, char *why, size_t why_size)
{
	int r = gate_exclude_older(load->gate, why, why_size);

	load->has_excluded = r == 0;
	load->is_explained = r < 0;
	return r < 0 ? r : load_write_index(load, audit);
}

/* The code names the file's definitions and the kinds of risk, but no count, which may grow. */
static int store_if_accepted(struct load *load, char *why, size_t why_size)
{
	char code[CHANGES_CODE_DIGITS + 1], path[PATH_MAX], text[CHANGES_ACCEPTANCE_MAX];
	struct store_administration audit = {.event = "key_change_accepted"};
	int r;

	snprintf(code, sizeof(code), "%016" PRIx64,
		 (uint64_t)load->shape + load->risks +
			 (load->risks & RISKS_OF_UPSTREAM ? (uint64_t)load->reach : 0));
	snprintf(path, sizeof(path), "%s/" CHANGES_ACCEPTED_PREFIX "%s",
		 gate_settings(load->gate)->data.at, code);
	audit.why = file_read_start(AT_FDCWD, path, O_NOFOLLOW | O_NONBLOCK, text, sizeof(text));
	if (!audit.why.at) {
		refuse(load, code, why, why_size);
		return SETTINGS_WRONG;
	}
	str_split(&audit.why, '\n', &audit.by);
	audit.subject = arena_printf(&load->mem, "%s, keys: %zu, %.*s", code, load->risk_count,
				     STR_ARG(load->cause));
	r = commit(load, audit, why, why_size);
	load->has_accepted |= r == 0;
	if (r == 0)
		unlink(path);
	return r;
}

/* As changes_load(), or STORE_LOST if another pass is needed. */
static int make_pass(struct load *load, char *why, size_t why_size)
{
	int64_t revision;
	int r;

	load->risk_count = load->risks = 0;
	load_read_index(load);
	load_find_origin(load);
	revision = load->index.revision;
	for (size_t i = 0; !load->failure && i < load->settings->action_count; i++) {
		if (load->keys->actions[i].own.id)
			use_definition(load, &load->keys->actions[i]);
	}
	if (!load->failure)
		load_infer_version_1(load);
	load_check_definitions(load);
	if (load->failure)
		return load->failure;
	r = load->risks ? store_if_accepted(load, why, why_size)
			: commit(load, (struct store_administration){0}, why, why_size);
	if (r != 0)
		return r;
	return load->index.revision == revision && !load->has_excluded ? give_definitions(load)
								       : STORE_LOST;
}

/*
 * Warns when a file seems to rename an action with caps, which are counted by that name.
 *
 * The store keeps a line "SCOPE NAME" for each such action of the last file that had any. A rename
 * is a name that has gone while another has come, because the route may have changed as well.
 */

#define DOCUMENT "capped-actions"

/* Copies the lines of other scopes to `next`. Returns a name that the file lacks; or empty. */
static struct str find_removed(const struct load *load, struct str lines, struct str scope,
			       struct buf *next)
{
	struct str removed = STR(""), line;

	while (lines.len && str_split(&lines, '\n', &line)) {
		if (!str_starts_with(line, scope))
			buf_printf(next, "%.*s\n", STR_ARG(line));
		else if (!settings_action(load->settings, str_from_index(line, scope.len)))
			removed = str_from_index(line, scope.len);
	}
	return removed;
}

/* A failure loses only the warning. */
static void load_warn_of_renamed_caps(struct load *load, const char *file)
{
	const struct settings *settings = load->settings;
	struct str removed, kept;
	[[gnu::cleanup(buf_fini)]] struct buf next = {.max = 2 * STORE_DOCUMENT_VALUE_MAX};
	[[gnu::cleanup(buf_fini)]] struct buf stored = {.max = STORE_DOCUMENT_VALUE_MAX};
	char scope[24];
	bool has_new = false;
	size_t i = 0;

	while (i < settings->action_count && !settings->actions[i].cap_count)
		i++;
	if (i == settings->action_count || documents_read(load->gate, DOCUMENT, &stored) != 0)
		return;
	/* The gateways of a cluster can have their file at different paths. */
	snprintf(scope, sizeof(scope), "%016" PRIx64 " ",
		 load->flags & DEFINITION_SERVED ? 0 : (uint64_t)load->project);
	removed = find_removed(load, buf_str(&stored), str_from(scope), &next);
	for (; i < settings->action_count; i++) {
		struct str name = settings->actions[i].name;
		size_t start = next.len;

		if (!settings->actions[i].cap_count)
			continue;
		buf_printf(&next, "%s%.*s\n", scope, STR_ARG(name));
		if (str_contains(buf_str(&stored), str_from_index(buf_str(&next), start)))
			continue;
		has_new = true;
		if (removed.len)
			load_warn(load, WARN_WRAPPER, file,
				  arena_printf(
					  &load->mem,
					  "%.*s is gone and %.*s has new caps; a rename resets an "
					  "action's caps, so they start from zero",
					  STR_ARG(removed), STR_ARG(name)),
				  "to keep what was spent in the current periods, restore the old "
				  "name");
	}
	for (kept = buf_str(&next); kept.len > STORE_DOCUMENT_VALUE_MAX;)
		kept = str_after(kept, STR("\n"));
	if (!next.is_spoiled && (has_new || kept.len != stored.len))
		documents_write(load->gate, DOCUMENT, kept);
}

int changes_load(struct gate *gate, struct settings *settings, const char *file, const char *link,
		 bool is_wrapper, char *why, size_t why_size)
{
	struct load load = {
		.gate = gate,
		.settings = settings,
		.file = file,
		.mem.ceiling = LOAD_MEMORY,
		.now_ms = env_wall_ms(gate->env),
		.link = link ? hash_to_int(str_from(link)) ^ gate->place : 0,
		.is_wrapper = is_wrapper,
	};
	int r = describe_file(&load);

	if (r == 0 && !file && gate->overrides.is_background)
		settings->known_keys = load.keys;
	else if (r == 0)
		r = STORE_LOST;
	for (int i = 0; r == STORE_LOST && i < PASSES_MAX; i++)
		r = make_pass(&load, why, why_size);
	if (r == 0 && file) {
		load_warn_of_dropped_hosts(&load, file);
		load_warn_of_renamed_caps(&load, file);
	}
	arena_fini(&load.mem);
	if (r == 0 || r == SETTINGS_WRONG || load.is_explained)
		return r;
	snprintf(why, why_size, "cannot compare the file with the stored business keys: %s",
		 r == FAIL_LIMIT ? "the store's index of key definitions is full; give this "
				   "project its own data"
		 : r > 0	 ? "other gateways keep changing them; try again"
				 : fail_text(r));
	return r < 0 ? r : FAIL_BUSY;
}

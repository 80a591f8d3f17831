/*
 * Finds the live version 2 keys that a file would free.
 *
 * Comparing two definitions usually shows that none can be. Otherwise the stored writes decide:
 * each has its definition's id as a search term, and is matched to the action that would get it
 * now.
 */
#include "gate/server/changes/load.h"

#include "core/path.h"
#include "core/rules/tool_call.h"
#include "gate/caller/account.h"
#include "gate/project/project.h"

enum {
	PAGE_MEMORY = 256 * 1024 * 1024,
	FIRST_PAGE = 16,
	ROLLOUT_MS = 24 * 3600 * 1000, /* how long a replaced definition still takes keys */
	COMMIT_MS = 60 * 1000,	       /* after that, for claims that commit late */
	ENDED = 1,		       /* an ends_ms that no clock precedes */
};

/* A stored definition, and how the file relates to it. */
struct comparison {
	struct load *load;
	struct key_definition old;
	bool is_own;	   /* this project has used it */
	bool is_contained; /* an action with all its parts gets all its requests */
	bool is_weakened;  /* an action that lacks a part may get some */
	bool has_moved;	   /* its action has another address */
	unsigned accepted, risks;
};

size_t load_visit_keys(struct load *load, struct store_live_keys *page,
		       bool (*visit)(void *context, const struct live_key *key, struct arena *mem),
		       void *context)
{
	bool continues = true;
	size_t pages = 0;

	/* Also for a run's file: under `serve`, a wrong clock must not remove a definition. */
	page->doubts_clock = !load->gate->overrides.is_background;
	for (; continues && !load->failure; pages++) {
		[[gnu::cleanup(arena_fini)]] struct arena mem = {.ceiling = PAGE_MEMORY};
		struct store_command list = {
			.kind = STORE_LIST, .mem = &mem, .list.live_keys = page};

		page->limit = pages ? LIVE_KEYS_PAGE : FIRST_PAGE;
		page->after = page->last;
		gate_ask_now(load->gate->store, &list);
		load->failure = list.result;
		for (size_t i = 0; continues && !load->failure && i < page->count; i++)
			continues = visit(context, &page->keys[i], &mem);
		continues &= list.page.has_more;
	}
	return pages;
}

static bool is_better(const struct key_definition *a, const struct key_definition *b,
		      const struct key_definition *old)
{
	if (!str_equal(a->operation, b->operation))
		return str_equal(a->operation, old->operation);
	return route_compare(&a->route, &b->route) < 0;
}

const struct action_keys *load_find_action(const struct load *load,
					   const struct key_definition *old, struct str path,
					   struct arena *mem)
{
	const struct action_keys *best = NULL;
	struct fingerprint_error unused;

	if (str_equal(old->method, STR(TOOL_CALL_METHOD)))
		path = STR("/");
	(void)path_normalise_unrouted(path, mem, &path, &unused);
	path = arena_printf(mem, "%.*s%.*s", STR_ARG(old->base_path), STR_ARG(path));
	for (size_t i = 0; path.at && i < load->settings->action_count; i++) {
		const struct action_keys *keys = &load->keys->actions[i];
		struct key_definition now = keys->own;

		now.base_path = action_keys_base_at(keys, old);
		if (now.base_path.at && str_equal(now.method, old->method) &&
		    (!now.operation.len || !old->operation.len ||
		     str_equal(now.operation, old->operation)) &&
		    key_definition_matches(&now, path) &&
		    (!best || is_better(&now, &best->own, old)))
			best = keys;
	}
	return best;
}

/* Only the actions that agree with the rarest part of its outline are compared with it. */
size_t load_find_overlaps(struct load *load, const struct key_definition *old)
{
	const struct multimap *best = NULL;
	int64_t outline[OUTLINE_PARTS], keys[2] = {OUTLINE_ANY};
	size_t fewest = SIZE_MAX, count = 0;

	key_definition_outline(old, outline);
	for (size_t part = 0; part < OUTLINE_PARTS; part++) {
		const struct multimap *map = &load->outlines[part];
		size_t agreeing =
			multimap_estimate(map, outline[part]) + multimap_estimate(map, OUTLINE_ANY);

		if (outline[part] != OUTLINE_ANY && agreeing < fewest) {
			best = map;
			keys[1] = outline[part];
			fewest = agreeing;
		}
	}
	for (size_t n = 0; n < 2; n++) {
		multimap_for_each (i, best, keys[n]) {
			if (key_definitions_overlap(&load->keys->actions[i].own, old))
				load->overlaps[count++] = i;
		}
	}
	return count;
}

static void explain(struct load *load, const struct store_operation *write, enum risk risk,
		    struct str detail)
{
	struct str name = write->action.len ? write->action : STR("a write without an action");
	const char *cause = "has no `unique` for them any more";

	load->remedy = STR("Restore the action and its `unique`");
	if (risk == RISK_PART) {
		cause = "has lost a part of its key: ";
		load->remedy = STR("Restore that part");
	} else if (risk == RISK_ADDRESS) {
		cause = "was sent to another address: ";
		load->remedy =
			STR("Another environment needs its own data (--data or store). For the "
			    "same API, set the upstream's moved_from to the old URL, or "
			    "restore the MCP server's name");
	} else if (risk == RISK_TASK) {
		cause = "has no business key, so only a version 1 task remembers it";
		load->remedy = STR("Wait until those tasks expire");
	} else if (risk == RISK_CLIENT_KEY) {
		cause = "has an idempotency key from version 1, which this file would not find";
		load->remedy =
			detail.len ? detail : STR("Set `undeclared: keyed`, or declare its action");
		detail = STR("");
	} else if (risk == RISK_CONTENT) {
		cause = "was matched by its content in version 1, so no key finds it: ";
		load->remedy = STR(
			"Wait until version 1 would have forgotten them, by default a day at most");
	} else if (risk == RISK_ACCOUNT) {
		cause = "has keys under credentials that its clients may no longer send";
		load->remedy = STR("Store the upstream's credential after those keys expire");
	} else if (risk == RISK_INFERRED) {
		cause = "has business keys from version 1, which did not store ";
	}
	load->cause = arena_printf(&load->mem, "%.*s %s%.*s", STR_ARG(str_cut(name, 64)), cause,
				   STR_ARG(str_cut(detail, 96)));
}

bool load_add_risk(struct load *load, const struct store_operation *write, enum risk risk,
		   struct str detail)
{
	/* A loss that was detected takes the place of those that are only possible. */
	if (load->risks == RISK_INFERRED && risk != RISK_INFERRED)
		load->risk_count = 0;
	if (!load->risk_count)
		explain(load, write, risk, detail);
	load->risks |= risk;
	load->risk_count += risk != RISK_INFERRED || load->risks == RISK_INFERRED;
	return load->risk_count < RISKS_COUNTED;
}

void load_warn(struct load *load, enum warning_audience audience, const char *source,
	       struct str what, const char *fix)
{
	struct settings *settings = load->settings;
	struct settings_warning *warning = arena_alloc(&settings->mem, sizeof(*warning));
	const struct settings_error message = {
		.source = arena_str(&settings->mem, str_from(source)).at,
		.what = arena_str(&settings->mem, what).at,
		.mend = fix,
	};

	if (!warning || !what.at || !message.source || !message.what)
		return;
	*warning = (struct settings_warning){message, settings->warnings, audience};
	settings->warnings = warning;
}

static bool check_key(void *context, const struct live_key *key, struct arena *mem)
{
	struct comparison *it = context;
	const struct action_keys *now = load_find_action(it->load, &it->old, key->write->path, mem);
	struct str detail = STR("");
	enum risk risk = RISK_NO_KEY;

	/* The store does not show which operation a write had, so this action may miss it. */
	if (now && now->own.operation.len && !it->old.operation.len && it->is_own) {
		detail = STR(" unless they are of its one operation");
	} else if (now && now->own.id) {
		detail = key_definition_removed_part(&it->old, &now->own);
		if (str_equal(detail, STR(DEFINITION_ACCOUNTS)) &&
		    str_equal(key->write->account, STR(ACCOUNT_LOCAL)))
			detail = STR("");
		risk = detail.len ? RISK_PART : RISK_NONE;
	} else if (!now && it->has_moved) {
		detail = arena_printf(mem, "%.*s%.*s", STR_ARG(it->old.server),
				      STR_ARG(it->old.base_path));
		risk = RISK_ADDRESS;
	} else if (!it->is_own &&
		   (!now ||
		    it->load->settings->actions[now - it->load->keys->actions].is_inherited)) {
		risk = RISK_NONE;
	}
	it->risks |= risk;
	if (!(risk & ~it->accepted))
		return true;
	if (!it->old.unique.is_per_content)
		return load_add_risk(it->load, key->write, risk, detail);
	/* These keys are short-lived, and a busy action always has some, so they refuse no edit. */
	load_warn(it->load, WARN_WRAPPER, "configuration",
		  arena_printf(mem,
			       "this file frees live business keys of %.*s, which was unique "
			       "per content, so a retry of those writes is sent again",
			       STR_ARG(it->old.name)),
		  "if a client may still retry one, restore the earlier file until it has its "
		  "result");
	return false;
}

static void compare(struct comparison *it)
{
	const struct settings *settings = it->load->settings;

	for (size_t n = load_find_overlaps(it->load, &it->old); n--;) {
		size_t i = it->load->overlaps[n];
		const struct action_keys *keys = &it->load->keys->actions[i];
		const struct key_definition *now = &keys->own;
		struct str base;

		if (settings->actions[i].is_inherited && !now->id && !it->is_own)
			continue;
		base = action_keys_base_at(keys, &it->old);
		if (!base.at || !str_equal(base, it->old.base_path))
			it->has_moved |=
				it->is_own || (now->id && str_equal(now->name, it->old.name));
		if (base.at && (!now->id || key_definition_removed_part(&it->old, now).len))
			it->is_weakened = true;
		else if (base.at)
			it->is_contained |= key_definition_contains(now, &it->old);
	}
}

static bool is_edited_by_new_file(struct load *load, const struct key_definition *old)
{
	for (size_t n = load->is_new_file ? load_find_overlaps(load, old) : 0; n--;) {
		const struct action_keys *keys = &load->keys->actions[load->overlaps[n]];

		if (keys->own.id && str_equal(keys->own.name, old->name) &&
		    action_keys_base_at(keys, old).at)
			return true;
	}
	return false;
}

static void end_entries(struct load *load, int64_t id, int64_t ends_ms, bool of_any_project)
{
	multimap_for_each (i, &load->entry_ids, id) {
		struct definition_entry *entry = &load->index.entries[i];

		if ((of_any_project || load_owns(load, entry)) &&
		    (!entry->ends_ms || entry->ends_ms > ends_ms))
			entry->ends_ms = ends_ms;
	}
}

/* One text gives other definitions with a profile, whose base paths widen the file's routes. */
static bool is_of_same_text(const struct load *load, int64_t id)
{
	list_for_each_entry (const struct project, project, &load->gate->projects, link) {
		const struct settings *other = project->hold->settings;

		if (atomic_load(&project->has_left) || !other->known_keys ||
		    other->project.digest != load->settings->project.digest ||
		    other->project.text != load->settings->project.text ||
		    other->project.files_digest != load->settings->project.files_digest)
			continue;
		for (size_t i = 0; i < other->action_count; i++) {
			if (other->known_keys->actions[i].own.id == id)
				return true;
		}
	}
	return false;
}

/* The index is edited as if the risks were accepted, and is stored only if they are. */
static void check_definition(struct load *load, struct definition_entry stored)
{
	struct definition_entry *own = load_find_entry(load, stored.id);
	struct comparison it = {.load = load,
				.is_own = own || load_has_entry_of(load, stored.id, load->origin)};
	bool is_current = multimap_first(&load->action_ids, stored.id) != MULTIMAP_END, may_free;

	if (own && !own->ends_ms && own->checked == load->shape && is_current)
		return;
	if (!load_read_definition(load, stored.id, &load->mem, &it.old))
		return;
	/* A wrapper lacks its server's profile, and gets none of the requests that this had. */
	if (load->is_wrapper && it.old.route.base_count)
		return;
	it.is_own |= !is_current && is_edited_by_new_file(load, &it.old);
	compare(&it);
	it.accepted = own ? (unsigned)own->flags : 0;
	may_free = it.is_weakened || (!it.is_contained && (it.is_own || it.has_moved));
	if (may_free && !(own && own->checked == load->shape))
		load_visit_keys(load, &(struct store_live_keys){.term = stored.id}, check_key, &it);
	if (it.risks && !own) {
		stored.flags = 0;
		own = load_add_entry(load, stored);
	}
	if (own) {
		own->flags |= it.risks;
		/* Until its end is stored, it can take keys that the next pass must count. */
		own->checked = may_free && !is_current && own->ends_ms != ENDED && !it.risks
				       ? 0
				       : load->shape;
	}
	if (is_current || is_of_same_text(load, stored.id))
		return;
	/* Keys that it took from now on would be free under this file, and nobody accepted that. */
	if (may_free)
		end_entries(load, stored.id, ENDED, false);
	else
		end_entries(load, stored.id, load->now_ms + ROLLOUT_MS,
			    load->index.count > DEFINITION_ENTRIES_MAX / 2);
}

static bool note_key(void *has_keys, const struct live_key *key, struct arena *mem)
{
	*(bool *)has_keys = true;
	return false;
}

static bool is_obsolete(struct load *load, int64_t id)
{
	bool has_keys = false;

	multimap_for_each (i, &load->entry_ids, id) {
		const struct definition_entry *entry = &load->index.entries[i];

		if (!entry->ends_ms || entry->ends_ms > load->now_ms - COMMIT_MS)
			return false;
	}
	load_visit_keys(load, &(struct store_live_keys){.term = id}, note_key, &has_keys);
	return !has_keys;
}

void load_check_definitions(struct load *load)
{
	if (load->now_ms - load->stored_ms > COMMIT_MS)
		load_remove_definitions(load, is_obsolete);
	for (size_t i = 0; !load->failure && i < load->index.count; i++) {
		const struct definition_entry entry = load->index.entries[i];

		if (load_is_first_entry(load, i) && !(entry.flags & DEFINITION_VERSION_1))
			check_definition(load, entry);
	}
}

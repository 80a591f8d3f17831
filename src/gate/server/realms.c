/*
 * Fingerprints, business keys, locks and budgets depend on names, not on URLs, so that they survive
 * a change of address. But staging and production may both call an upstream `default`, or an action
 * `refund`.
 *
 * The store therefore records the first project and URL that used each name. They keep the plain
 * name, and with it the keys of earlier releases. Another project with another URL gets a realm
 * named after that URL. Under `serve`, its own settings take the place of that record.
 */
#include "gate/server/realms.h"

#include "base/err.h"
#include "gate/caller/names.h"

#include <endian.h>
#include <inttypes.h>

#define DOCUMENT "first-users"

enum { DOCUMENTS_MEMORY = 16 * 1024 * 1024 };
enum name_kind { NAME_OF_UPSTREAM, NAME_OF_ACTION }; /* the numbers are stored */

/* The document is an array of these. All are digests, little-endian. */
struct use {
	uint64_t name, url, project;
};

struct assignment {
	struct settings *settings;
	int64_t project;
	struct buf uses;
};

static uint64_t digest_of(struct str text)
{
	struct hasher hasher;

	hasher_init(&hasher);
	hasher_add_part(&hasher, text);
	return (uint64_t)hasher_end_number(&hasher);
}

static struct use use_of(enum name_kind kind, struct str name,
			 const struct settings_upstream *upstream, int64_t project)
{
	return (struct use){htole64(digest_of(name) + kind), htole64(digest_of(upstream->url.text)),
			    htole64((uint64_t)project)};
}

/* Records it if the name is new and there is room. True: another server had the name first. */
static bool is_second(struct buf *uses, struct use own)
{
	struct use first;

	for (size_t at = 0; at + sizeof(first) <= uses->len; at += sizeof(first)) {
		memcpy(&first, uses->at + at, sizeof(first));
		if (first.name == own.name)
			return first.url != own.url && first.project != own.project;
	}
	if (uses->len + sizeof(own) <= STORE_DOCUMENT_VALUE_MAX)
		buf_append(uses, &own, sizeof(own));
	return false;
}

/* `at` is NULL without memory. */
static struct str realm_of(struct settings *settings, const struct settings_upstream *upstream)
{
	return arena_printf(&settings->mem, "%s#%" PRIx64, upstream->name.at,
			    digest_of(upstream->url.text));
}

/* A profile's actions are named after their upstream, so they need no record. */
static bool assign_action(struct assignment *assignment, struct action *action)
{
	struct settings *settings = assignment->settings;
	const struct settings_upstream *upstream = &settings->upstreams[action->upstream];

	action->realm = upstream->realm;
	if (action->profile_digest.len || upstream->is_implicit ||
	    !is_second(&assignment->uses,
		       use_of(NAME_OF_ACTION, action->name, upstream, assignment->project)))
		return true;
	action->realm = realm_of(settings, upstream);
	return action->realm.at != NULL;
}

/* A lock may span upstreams, so all actions of a project take it in one realm. */
static int assign(struct assignment *assignment)
{
	struct settings *settings = assignment->settings;
	struct str lock_realm = STR("");

	for (size_t i = 0; i < settings->upstream_count; i++) {
		struct settings_upstream *upstream = &settings->upstreams[i];

		if (upstream->is_implicit ||
		    !is_second(&assignment->uses, use_of(NAME_OF_UPSTREAM, upstream->name, upstream,
							 assignment->project)))
			continue;
		upstream->realm = realm_of(settings, upstream);
		if (!upstream->realm.at)
			return fail(FAIL_MEMORY);
	}
	for (size_t i = 0; i < settings->action_count; i++) {
		struct action *action = &settings->actions[i];

		if (action->upstream < settings->upstream_count &&
		    !assign_action(assignment, action))
			return fail(FAIL_MEMORY);
		if (!lock_realm.len)
			lock_realm = action->realm;
	}
	for (size_t i = 0; i < settings->action_count; i++)
		settings->actions[i].lock_realm = lock_realm;
	return assignment->uses.is_spoiled ? fail(FAIL_MEMORY) : 0;
}

static void read_served(const struct settings *served, struct buf *uses)
{
	int64_t project = served->project.digest;

	for (size_t i = 0; i < served->upstream_count; i++)
		is_second(uses, use_of(NAME_OF_UPSTREAM, served->upstreams[i].name,
				       &served->upstreams[i], project));
	for (size_t i = 0; i < served->action_count; i++) {
		const struct action *action = &served->actions[i];

		if (action->upstream < served->upstream_count)
			is_second(uses, use_of(NAME_OF_ACTION, action->name,
					       &served->upstreams[action->upstream], project));
	}
}

static int read_stored(struct gate *gate, struct arena *mem, struct buf *uses)
{
	struct store_command kept = {.kind = STORE_KEPT, .mem = mem, .kept.kind = DOCUMENT_SETTING};

	gate_ask_now(gate->store, &kept);
	for (size_t i = 0; kept.result == 0 && i < kept.kept.document_count; i++) {
		if (str_equal(kept.kept.documents[i].name, STR(DOCUMENT)))
			buf_append_str(uses, kept.kept.documents[i].value);
	}
	return kept.result;
}

/* A failure stops no gateway: such a store takes no operation, and the next load tries again. */
static void store_uses(struct gate *gate, struct arena *mem, const struct buf *uses)
{
	struct store_command keep = {
		.kind = STORE_KEEP,
		.mem = mem,
		.keep.document = {DOCUMENT_SETTING, STR(DOCUMENT), buf_str(uses)},
	};

	gate_ask_now(gate->store, &keep);
}

static bool declares_upstream(const struct settings *settings)
{
	for (size_t i = 0; i < settings->upstream_count; i++) {
		if (!settings->upstreams[i].is_implicit)
			return true;
	}
	return false;
}

int realms_assign(struct gate *gate, struct settings *settings, int64_t project)
{
	struct assignment assignment = {.settings = settings, .project = project};
	struct arena mem;
	size_t known;
	int r = 0;

	if (!declares_upstream(settings))
		return 0;
	arena_init(&mem, DOCUMENTS_MEMORY);
	buf_init(&assignment.uses, 2 * STORE_DOCUMENT_VALUE_MAX);
	if (gate->overrides.is_background)
		r = read_stored(gate, &mem, &assignment.uses);
	else
		read_served(gate_settings(gate), &assignment.uses);
	known = assignment.uses.len;
	if (r == 0)
		r = assign(&assignment);
	if (r == 0 && gate->overrides.is_background && assignment.uses.len > known)
		store_uses(gate, &mem, &assignment.uses);
	buf_fini(&assignment.uses);
	arena_fini(&mem);
	return r;
}

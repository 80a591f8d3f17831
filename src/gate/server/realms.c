/*
 * Fingerprints, business keys, locks and budgets depend on names, not on URLs, so that they survive
 * a change of address. But staging and production may both call an upstream `default`, or an action
 * `refund`.
 *
 * The store therefore records the projects and servers that used each name. The first keeps the
 * plain name. Another project with another server gets a
 * realm named after that server. A realm stays the same while either of the two does. Under
 * `serve`, its own settings take the place of that record.
 *
 * A copy of a known file records nothing, so that the record does not grow with checkouts. A local
 * MCP server differs in each directory, so an alias gives it the realm that it had in another one.
 * On a shared store, its name is enough, as under `serve`.
 *
 * Keys of earlier releases have the plain name, whoever made them; see store/logic/keys/old_keys.h.
 */
#include "gate/server/realms.h"

#include "base/err.h"
#include "config/hosts.h"
#include "config/mcp.h"
#include "core/path_mask.h"
#include "gate/project/multimap.h"
#include "gate/server/documents.h"

#include <endian.h>
#include <inttypes.h>

#define DOCUMENT    "first-users"
/* Names of uses that only record a fact. No upstream or action can have them. */
#define SERVER_HOST "the host of a server"
#define ANNOUNCED   "an announced realm"
#define FIRST_COPY  "the first project of a file"
#define ALIAS	    "the realm of an alias"

enum { DOCUMENTS_MEMORY = 16 * 1024 * 1024, PLAIN_REALM = 1 /* as the value of a fact */ };
enum name_kind { NAME_OF_UPSTREAM, NAME_OF_ACTION }; /* the numbers are stored */

/* The document is an array of these. All are digests, little-endian. */
struct use {
	uint64_t name, server, project;
	uint64_t realm; /* 0: the plain name */
};

struct uses {
	struct buf buf;
	struct multimap names; /* of the uses that index_names() has seen */
	struct arena mem;
};

static const struct uses no_uses = {.buf.max = 2 * STORE_DOCUMENT_VALUE_MAX,
				    .mem.ceiling = DOCUMENTS_MEMORY};

struct assignment {
	struct settings *settings;
	int64_t project;
	struct str wrapped; /* see project_source */
	int64_t wrapped_digest, wrapped_command;
	bool is_copy, is_shared;
	struct uses uses;
};

static void uses_fini(struct uses *uses)
{
	buf_fini(&uses->buf);
	arena_fini(&uses->mem);
}

static struct use use_at(const struct buf *uses, size_t index)
{
	struct use use;

	memcpy(&use, uses->at + index * sizeof(use), sizeof(use));
	return use;
}

static const struct multimap *index_names(struct uses *uses)
{
	while (!uses->buf.is_spoiled && uses->names.count < uses->buf.len / sizeof(struct use))
		uses->buf.is_spoiled = !multimap_add(
			&uses->names, (int64_t)use_at(&uses->buf, uses->names.count).name,
			&uses->mem);
	return &uses->names;
}

static uint64_t digest_of(struct str text)
{
	return (uint64_t)hash_to_int(text);
}

/* Only its wrapper knows an MCP server. */
static uint64_t server_of(const struct assignment *assignment, size_t upstream)
{
	const struct settings *settings = assignment->settings;

	if (upstream < settings->upstream_count)
		return digest_of(upstream_first_url(&settings->upstreams[upstream])->text);
	if (str_equal(settings->mcp.servers[upstream - settings->upstream_count].name,
		      assignment->wrapped))
		return (uint64_t)assignment->wrapped_digest;
	return 0;
}

/* The first realm of `name` other than the plain one, or the value of that fact; or 0. */
static uint64_t value_of(struct uses *uses, uint64_t name)
{
	multimap_for_each (i, index_names(uses), (int64_t)htole64(name)) {
		if (use_at(&uses->buf, i).realm)
			return le64toh(use_at(&uses->buf, i).realm);
	}
	return 0;
}

/* False if it was known, or if there is no room. */
static bool record_fact(struct uses *uses, uint64_t name, uint64_t value)
{
	const struct use fact = {.name = htole64(name), .realm = htole64(value)};

	if (value_of(uses, name) || uses->buf.len + sizeof(fact) > STORE_DOCUMENT_VALUE_MAX / 2)
		return false;
	buf_append(&uses->buf, &fact, sizeof(fact));
	return true;
}

/*
 * `inherited` is the realm if neither the server nor the project is known; or 0. Records a use that
 * adds a realm, and if `records` any other new one. Those leave half of the room to the first kind.
 */
static uint64_t find_realm(struct uses *uses, struct use own, uint64_t inherited, bool records)
{
	bool has_name = false, has_server = false, has_project = false;
	size_t room = STORE_DOCUMENT_VALUE_MAX;

	own.realm = inherited == PLAIN_REALM ? 0 : htole64(inherited);
	multimap_for_each (i, index_names(uses), (int64_t)own.name) {
		const struct use use = use_at(&uses->buf, i);

		if (!has_server &&
		    (use.server == own.server || (!has_project && use.project == own.project)))
			own.realm = use.realm;
		has_name = true;
		has_server |= use.server == own.server;
		has_project |= use.project == own.project;
	}
	if (has_server || has_project || (has_name && inherited))
		room = records ? room / 2 : 0;
	else if (has_name)
		own.realm = own.server;
	if (own.server && !(has_server && has_project) && uses->buf.len + sizeof(own) <= room)
		buf_append(&uses->buf, &own, sizeof(own));
	return le64toh(own.realm);
}

/* Its aliases are the file's content, and in a job its command. */
static uint64_t use_tool_name(struct assignment *assignment, struct use own)
{
	struct uses *uses = &assignment->uses;
	uint64_t name = digest_of(STR(ALIAS)) + le64toh(own.name), realm;
	uint64_t by_file = name + assignment->settings->project.content;
	uint64_t by_command = name + (uint64_t)assignment->wrapped_command;
	uint64_t inherited = value_of(uses, by_file);

	if (assignment->is_shared)
		return find_realm(uses, own, PLAIN_REALM, false);
	if (inherited)
		return find_realm(uses, own, inherited, !assignment->wrapped_command);
	realm = find_realm(uses, own, value_of(uses, by_command), true);
	record_fact(uses, by_file, realm ? realm : PLAIN_REALM);
	if (assignment->wrapped_command)
		record_fact(uses, by_command, realm ? realm : PLAIN_REALM);
	return realm;
}

static uint64_t use_name(struct assignment *assignment, enum name_kind kind, struct str name,
			 size_t upstream)
{
	const struct use own = {.name = htole64(digest_of(name) + kind),
				.server = htole64(server_of(assignment, upstream)),
				.project = htole64((uint64_t)assignment->project)};

	return own.server && upstream >= assignment->settings->upstream_count
		       ? use_tool_name(assignment, own)
		       : find_realm(&assignment->uses, own, 0, !assignment->is_copy);
}

static bool is_copy(struct uses *uses, const struct settings *settings, int64_t project)
{
	uint64_t name = digest_of(STR(FIRST_COPY)) + settings->project.content;

	record_fact(uses, name, (uint64_t)project);
	return value_of(uses, name) && value_of(uses, name) != (uint64_t)project;
}

bool realms_is_copy(struct gate *gate, const struct settings *settings, int64_t project)
{
	[[gnu::cleanup(uses_fini)]] struct uses uses = no_uses;

	return documents_read(gate, DOCUMENT, &uses.buf) == 0 && is_copy(&uses, settings, project);
}

/* Leaves *out alone for the plain name. False without memory. */
static bool name_realm(struct settings *settings, size_t upstream, uint64_t realm, struct str *out)
{
	if (realm)
		*out = arena_printf(&settings->mem, "%s#%" PRIx64,
				    settings->upstreams[upstream].name.at, realm);
	return !realm || out->at;
}

/* Returns the host's digest, or 0 for an MCP server. */
static uint64_t record_host(struct uses *uses, const struct settings *settings, size_t upstream)
{
	const struct settings_url *url = upstream_first_url(&settings->upstreams[upstream]);
	struct host host;
	uint64_t digest;

	if (upstream >= settings->upstream_count)
		return 0;
	host = host_of_url(url);
	digest = digest_of(str_from(host.name)) + host.port;
	record_fact(uses, digest_of(STR(SERVER_HOST)) + digest_of(url->text), digest);
	return digest;
}

int realms_read_uses(struct gate *gate, struct buf *out)
{
	return documents_read(gate, DOCUMENT, out);
}

enum realm_match realms_match(const struct buf *uses, struct str stored,
			      const struct settings_url *url)
{
	const uint64_t name = htole64(digest_of(upstream_plain_name(stored)) + NAME_OF_UPSTREAM);
	struct str project = str_after(stored, STR("@"));
	enum realm_match match = REALM_UNRECORDED;
	char id[2 * sizeof(uint64_t) + 1];

	for (size_t i = 0; i < uses->len / sizeof(struct use); i++) {
		const struct use use = use_at(uses, i);

		if (use.name != name)
			continue;
		snprintf(id, sizeof(id), "%" PRIx64, le64toh(use.project));
		if (!str_equal(str_before(project, '.'), str_from(id)))
			continue;
		if (use.server == htole64(digest_of(url->text)))
			return REALM_SAME_SERVER;
		match = REALM_OTHER_SERVER;
	}
	return match;
}

static uint64_t recorded_name(const struct settings *settings, const struct action *action)
{
	return action->profile_digest.len
		       ? digest_of(settings->upstreams[action->upstream].name) + NAME_OF_UPSTREAM
		       : digest_of(action->name) + NAME_OF_ACTION;
}

/* Its project stands in for an MCP server, which only a wrapper knows. */
static void record_previous(struct uses *uses, const struct settings *previous, struct str name)
{
	const struct action *action = settings_action(previous, name);
	struct use use = {.project = htole64((uint64_t)previous->project.digest)};
	const struct settings_url *url;

	if (!action || action->upstream >= previous->upstream_count + previous->mcp.server_count)
		return;
	url = upstream_first_url(&previous->upstreams[action->upstream]);
	use.name = htole64(recorded_name(previous, action));
	use.server = record_host(uses, previous, action->upstream) ? htole64(digest_of(url->text))
								   : use.project;
	find_realm(uses, use, 0, true);
}

static void describe_server(struct assignment *assignment, struct action *action)
{
	struct uses *uses = &assignment->uses;
	uint64_t name = recorded_name(assignment->settings, action);
	uint64_t server = server_of(assignment, action->upstream);
	const struct settings_upstream *upstream =
		&assignment->settings->upstreams[action->upstream];
	const struct settings_url *url = upstream_first_url(upstream);
	uint64_t host = record_host(uses, assignment->settings, action->upstream);
	char own[sizeof("#") + 2 * sizeof(uint64_t)];

	snprintf(own, sizeof(own), "#%" PRIx64, digest_of(upstream->url.text));
	action->keys.is_recorded = true;
	action->keys.is_new = str_ends_with(action->realm, str_from(own));
	action->keys.shares_name = value_of(uses, name) != 0;
	if (!host || !action->keys.shares_name)
		return;
	multimap_for_each (i, index_names(uses), (int64_t)htole64(name)) {
		const struct use use = use_at(&uses->buf, i);
		uint64_t other;

		if (use.server == htole64(server))
			continue;
		other = value_of(uses, digest_of(STR(SERVER_HOST)) + le64toh(use.server));
		action->keys.shares_host |= other ? other == host : url->base_path.len > 0;
	}
}

/* A profile's actions are named after their upstream, so they need no record. */
static bool assign_action(struct assignment *assignment, struct action *action)
{
	struct settings *settings = assignment->settings;
	const struct settings_upstream *upstream = &settings->upstreams[action->upstream];

	action->realm = upstream->realm;
	return action->profile_digest.len || upstream->is_implicit ||
	       name_realm(settings, action->upstream,
			  use_name(assignment, NAME_OF_ACTION, action->name, action->upstream),
			  &action->realm);
}

/* The name of an MCP server without actions is in no key. */
static bool has_keys(const struct settings *settings, size_t upstream)
{
	if (upstream < settings->upstream_count)
		return !settings->upstreams[upstream].is_implicit;
	for (size_t i = 0; i < settings->action_count; i++) {
		if (settings->actions[i].upstream == upstream)
			return true;
	}
	return false;
}

/* A lock may span upstreams, so all actions of a project take it in one realm. */
static int assign(struct assignment *assignment)
{
	struct settings *settings = assignment->settings;
	size_t count = settings->upstream_count + settings->mcp.server_count;
	struct str lock_realm = STR("");

	for (size_t i = 0; i < count; i++) {
		struct settings_upstream *upstream = &settings->upstreams[i];

		if (has_keys(settings, i) &&
		    !name_realm(settings, i,
				use_name(assignment, NAME_OF_UPSTREAM, upstream->name, i),
				&upstream->realm))
			return fail(FAIL_MEMORY);
	}
	for (size_t i = 0; i < settings->action_count; i++) {
		struct action *action = &settings->actions[i];

		if (action->upstream < count && !assign_action(assignment, action))
			return fail(FAIL_MEMORY);
		if (!lock_realm.len)
			lock_realm = action->realm;
	}
	for (size_t i = 0; i < settings->action_count; i++)
		settings->actions[i].lock_realm = lock_realm;
	return assignment->uses.buf.is_spoiled ? fail(FAIL_MEMORY) : 0;
}

/* Right after an upgrade, the file that was remembered is the only sign of another server. */
static struct settings *load_previous(const struct assignment *assignment,
				      const struct project_source *source)
{
	const struct settings_override overrides = {.is_background = true,
						    .environment = source->environment};
	struct settings *previous = NULL;
	[[gnu::cleanup(settings_report_fini)]] struct settings_report unused = {};

	for (size_t i = 0; i < assignment->uses.buf.len / sizeof(struct use); i++) {
		const struct use use = use_at(&assignment->uses.buf, i);

		if (use.server && use.project != htole64((uint64_t)assignment->project))
			return NULL;
	}
	settings_load(source->previous_file, &overrides, &previous, &unused);
	return previous;
}

static int describe_servers(struct assignment *assignment, const struct project_source *source)
{
	struct settings *settings = assignment->settings;
	struct settings *previous =
		source->previous_file ? load_previous(assignment, source) : NULL;

	for (size_t i = 0; i < settings->action_count; i++) {
		struct action *action = &settings->actions[i];

		if (action->upstream >= settings->upstream_count + settings->mcp.server_count ||
		    !has_keys(settings, action->upstream))
			continue;
		if (previous && server_of(assignment, action->upstream))
			record_previous(&assignment->uses, previous, action->name);
		describe_server(assignment, action);
	}
	settings_free(previous);
	return assignment->uses.buf.is_spoiled ? fail(FAIL_MEMORY) : 0;
}

/* Its MCP servers are not listed, so all wrappers share their names. */
static void read_served(const struct settings *served, struct uses *uses)
{
	struct use own = {.project = htole64((uint64_t)served->project.digest)};

	for (size_t i = 0; i < served->upstream_count; i++) {
		own.name = htole64(digest_of(served->upstreams[i].name) + NAME_OF_UPSTREAM);
		own.server = htole64(digest_of(served->upstreams[i].url.text));
		find_realm(uses, own, 0, true);
		for (size_t n = 0; n < served->action_count; n++) {
			own.name = htole64(digest_of(served->actions[n].name) + NAME_OF_ACTION);
			if (served->actions[n].upstream == i)
				find_realm(uses, own, 0, true);
		}
	}
}

static bool declares_names(const struct settings *settings)
{
	for (size_t i = 0; i < settings->upstream_count + settings->mcp.server_count; i++) {
		if (has_keys(settings, i))
			return true;
	}
	return false;
}

int realms_assign(struct gate *gate, struct settings *settings, int64_t project,
		  const struct project_source *source)
{
	struct assignment assignment = {.settings = settings,
					.project = project,
					.wrapped = source->wrapped,
					.wrapped_digest = source->wrapped_digest,
					.wrapped_command = source->wrapped_command,
					.is_shared = gate->peers != NULL,
					.uses = no_uses};
	size_t known;
	int r = 0;

	if (!declares_names(settings))
		return 0;
	if (gate->overrides.is_background)
		r = documents_read(gate, DOCUMENT, &assignment.uses.buf);
	else
		read_served(gate_settings(gate), &assignment.uses);
	known = assignment.uses.buf.len;
	assignment.is_copy = is_copy(&assignment.uses, settings, project);
	if (r == 0)
		r = assign(&assignment);
	if (r == 0 && gate->overrides.is_background)
		r = describe_servers(&assignment, source);
	if (r == 0 && gate->overrides.is_background && assignment.uses.buf.len > known)
		documents_stage(gate, DOCUMENT, buf_str(&assignment.uses.buf));
	uses_fini(&assignment.uses);
	return r;
}

static bool has_operations(struct gate *gate, const struct action *action, struct arena *mem)
{
	struct store_command list = {.kind = STORE_LIST,
				     .mem = mem,
				     .page.limit = 1,
				     .list.filter_action = action->name};

	gate_ask_now(gate->store, &list);
	return list.result != 0 || list.list.found_count || list.page.has_more;
}

static bool has_separate_keys(const struct action *action)
{
	return action->keys.is_new &&
	       (action->unique.count || action->lock.count || action->budget.is_declared ||
		action->opens_budget.is_declared);
}

void realms_announce(struct gate *gate, const struct settings *settings, char *out, size_t size)
{
	[[gnu::cleanup(uses_fini)]] struct uses uses = no_uses;
	bool has_news = false;

	for (size_t i = 0; i < settings->action_count; i++) {
		const struct action *action = &settings->actions[i];
		struct masked_path room;
		struct str url;

		if (!has_separate_keys(action) || !action->keys.shares_name ||
		    (!uses.buf.len && documents_read(gate, DOCUMENT, &uses.buf) != 0) ||
		    !record_fact(&uses,
				 digest_of(STR(ANNOUNCED)) + digest_of(action->realm) +
					 digest_of(action->name),
				 1))
			continue;
		has_news = true;
		url = path_mask(settings->upstreams[action->upstream].url.text, &room);
		if (!out[0] && has_operations(gate, action, &uses.mem))
			snprintf(out, size,
				 "this data directory knows the action %.*s with another URL, so "
				 "%.*s has separate business keys, locks and budgets; if it is the "
				 "same API at a new address, set upstreams.%s.moved_from to the "
				 "old URL before you send writes",
				 STR_ARG(action->name), STR_ARG(url),
				 settings->upstreams[action->upstream].name.at);
	}
	if (has_news && !uses.buf.is_spoiled) {
		documents_stage(gate, DOCUMENT, buf_str(&uses.buf));
		(void)documents_commit(gate); /* the next start announces it again */
	}
}

/*
 * Recovers the definitions of version 1's live keys, which that version did not store.
 *
 * A run recorded its address and `by` (recorded_keys.h). Any other write has only its summary, with
 * the values of its key and of the fields that they came from. The rest is taken from the action
 * that gets the write now, and each request also tries what may have been edited since (see
 * gate/flow/stored_v1/lookups.c). A key that cannot be found either way counts as freed. Where an
 * edit would leave no trace, an operator confirms the first load that recovers the definition.
 */
#include "gate/server/changes/load.h"

#include "config/project.h"
#include "core/command/reference.h"
#include "core/command/timestamp.h"
#include "core/path.h"
#include "core/payload.h"
#include "core/rules/approval.h"
#include "core/rules/tool_call.h"
#include "core/text.h"
#include "gate/caller/account.h"
#include "gate/server/stored_v1/recorded_keys.h"
#include "gate/server/stored_v1/unkeyed.h"
#include "gate/stored_v1/key_declaration.h"
#include "gate/view/summary.h"

#include <inttypes.h>
#include <sys/param.h>

#define UNNAMED_PART "one that the store cannot name"

enum {
	OVERLAP_MS = 60 * 1000, /* for claims that commit late, and other gateways' clocks */
	SHORT_SURVEY_PAGES = 2, /* it is repeated, to spare the start a commit */
	SHOWN_PREFIX = 32,	/* a summary cuts values, but not below this */
	SOURCE_SAMPLE = 64, /* accounts.from is read for that many keys, then for one in as many */
	CHOICES_MAX = 12,   /* parts from which a key may have been made */
	ANY_DEFINITION = 0,
};

struct survey_state {
	struct load *load;
	struct recorded_key *declarations;
	size_t declaration_count;
	const struct recorded_key *recorded; /* the declaration of the visited write; or NULL */
	struct definition_entry last;	     /* this project's last inference */
	unsigned risks;
	size_t named_count; /* keys in accounts that have a name */
	int source;	    /* accounts.from of the last one that was read */
	struct unkeyed unkeyed;
	int64_t upstreams;	/* of RISKS_OF_UPSTREAM; see upstream_flag() */
	int64_t newest_risk_ms; /* which is after now if the clock was set back */
};

/* One write, and the definition that is being recovered from it. */
struct recovery {
	const struct live_key *key;
	const struct action_keys *now;
	const struct action *action;
	struct key_definition old;
	struct rule_part parts[RULE_PARTS_MAX];
	struct business_key values; /* as its summary shows them */
	const struct json_value *fields;
	struct str lost_type; /* of a part; or empty */
	struct arena *mem;
};

static bool is_tool_call(const struct store_operation *write)
{
	return str_equal(write->method, STR(TOOL_CALL_METHOD));
}

static bool is_of_project(const struct load *load, const struct store_operation *write)
{
	if (upstream_plain_name(write->upstream).len == write->upstream.len)
		return load->flags & DEFINITION_SERVED;
	return settings_fit(load->settings, false, write->upstream) != PROJECT_FOREIGN;
}

/* May the write have gone to this action's upstream? Then *out_base is the base path that it had.
 */
static bool may_be_at(const struct survey_state *inference, const struct store_operation *write,
		      const struct action *action, struct str *out_base)
{
	const struct settings_upstream *upstream =
		&inference->load->settings->upstreams[action->upstream];
	const struct settings_url *url = upstream_first_url(upstream);
	struct str name = upstream_plain_name(write->upstream);

	if (action->tool.len) /* a server without --name had another one */
		return str_equal(name, upstream->name) || str_equal(name, action->server) ||
		       !write->action.len;
	*out_base = url->base_path;
	if (inference->recorded) {
		*out_base = inference->recorded->base_path;
		return recorded_key_is_at(inference->recorded, url);
	}
	if (str_contains(name, STR("://"))) { /* of --host */
		*out_base = STR("");
		return str_equal(str_after(name, STR("://")), url->authority);
	}
	return is_of_project(inference->load, write) || str_equal(write->action, action->name) ||
	       (str_equal(name, upstream->name) && !upstream->realm.len);
}

static void find_action(const struct survey_state *inference, struct recovery *it)
{
	const struct store_operation *write = it->key->write;
	const struct load *load = inference->load;

	for (size_t i = 0; i < load->settings->action_count; i++) {
		const struct action *action = &load->settings->actions[i];
		const struct action_keys *keys = &load->keys->actions[i];
		struct key_definition place = keys->own;

		if (!str_equal(write->method, action->method) ||
		    !may_be_at(inference, write, action, &place.base_path))
			continue;
		if (is_tool_call(write) && !str_equal(path_last_segment(write->path),
						      path_last_segment(action->route.pattern)))
			continue;
		if (inference->recorded &&
		    !recorded_key_has_operation(inference->recorded, place.operation))
			continue;
		if (load_find_action(load, &place, write->path, it->mem) == keys &&
		    (!it->now || str_equal(write->action, action->name) ||
		     (keys->own.id && !it->now->own.id &&
		      !str_equal(write->action, it->action->name)))) {
			it->now = keys;
			it->action = action;
		}
	}
}

static void read_summary(struct recovery *it)
{
	const struct json_value *values = NULL;
	struct json_value *summary;
	struct json_error unused;

	if (json_read(it->key->write->summary, &json_limits_default, it->mem, &summary, &unused) ==
	    0) {
		values = json_member(summary, STR("business_key"));
		it->fields = json_member(summary, STR("fields"));
	}
	for (size_t i = 0; values && it->fields && i < MIN(values->array.count, RULE_PARTS_MAX);
	     i++)
		it->values.parts[it->values.count++] = values->array.items[i]->string;
}

static const struct rule_part *find_part(const struct rule_unique *unique, struct rule_part wanted)
{
	for (size_t i = 0; i < unique->count; i++) {
		const struct rule_part *part = &unique->by[i];

		if (!part->header.len && str_equal(part->pointer, wanted.pointer) &&
		    (part->pointer.len || part->parameter == wanted.parameter))
			return part;
	}
	return NULL;
}

static void add_part(struct recovery *it, struct rule_part part)
{
	const struct rule_part *present = find_part(&it->action->unique, part);

	it->parts[it->old.unique.count++] = present ? *present : part;
	if (!part.pointer.len)
		it->old.unique.without &= ~(UINT64_C(1) << part.parameter);
}

/* The proxy listener's writes have the term of a declaration that was never recorded. */
static bool has_declaration_term(const struct load *load, const struct recovery *it)
{
	const struct settings_upstream *upstream = &load->settings->upstreams[it->action->upstream];
	struct action old = *it->action;
	const struct key_declaration declaration = {&old, old.tool.len ? NULL : upstream};
	int64_t term, exact;

	old.name = it->old.name;
	old.unique = it->old.unique;
	term = key_declaration_term(&declaration);
	exact = record_is_erased(it->key->write) ? key_declaration_exact_term(&declaration) : term;
	for (size_t i = 0; i < it->key->term_count; i++) {
		if (it->key->terms[i] == term || it->key->terms[i] == exact)
			return true;
	}
	return false;
}

/* Names that are no field of the present key stand for the route parameters in `renamed`. */
static void add_names(struct recovery *it, struct str names, unsigned renamed)
{
	struct str name;

	while (it->old.unique.count < RULE_PARTS_MAX && str_split(&names, ',', &name)) {
		struct rule_part part = {name, payload_pointer(name, it->mem)};

		if (renamed && !find_part(&it->action->unique, part)) {
			part = (struct rule_part){name,
						  .parameter = (size_t)__builtin_ctz(renamed)};
			renamed &= renamed - 1;
		} else if (it->old.name.len &&
			   route_parameter(&it->old.route, name, &part.parameter)) {
			part.pointer = STR("");
		}
		add_part(it, part);
	}
}

static void recover_from_names(const struct load *load, struct recovery *it, struct str names)
{
	const struct rule_unique empty = it->old.unique;

	for (unsigned set = 0; set < 1u << MIN(it->old.route.parameter_count, CHOICES_MAX); set++) {
		add_names(it, names, set);
		if (has_declaration_term(load, it))
			return;
		it->old.unique = empty;
	}
	add_names(it, names, 0);
}

/* 2: the summary shows that the part had this value. 1: it cannot show that. 0: it had another. */
static int evidence_for(const struct recovery *it, struct rule_part part, struct str value)
{
	struct str parameters[ROUTE_SEGMENTS_MAX], shown = STR("");
	const struct json_value *field = json_member(it->fields, str_from_index(part.pointer, 1));

	if (part.header.len || find_part(&it->old.unique, part))
		return 0;
	if (part.pointer.len && field)
		shown = field->string;
	else if (!part.pointer.len &&
		 route_values(&it->old.route, it->key->write->path, parameters))
		(void)text_unescape_all(parameters[part.parameter], it->mem, &shown);
	if (str_equal(str_cut(shown, SHOWN_PREFIX), str_cut(value, SHOWN_PREFIX)))
		return 2;
	return str_span(value, "{[") || str_contains(value, STR(APPROVAL_MASK)) ||
	       str_contains(shown, STR(APPROVAL_MASK)) ||
	       (part.pointer.len && !field && it->fields->object.count == SUMMARY_FIELDS_MAX);
}

/* The present key's parts, then the route's parameters, then the summary's fields. */
static bool candidate_at(const struct recovery *it, size_t index, struct rule_part *out)
{
	const struct rule_unique *unique = &it->action->unique;
	size_t parameter = index - unique->count, field = parameter - it->old.route.parameter_count;

	if (index < unique->count) {
		*out = unique->by[index];
	} else if (parameter < it->old.route.parameter_count) {
		*out = (struct rule_part){it->old.route.parameters[parameter],
					  .parameter = parameter};
	} else if (field < it->fields->object.count) {
		struct str name = it->fields->object.members[field].name;

		*out = (struct rule_part){name, arena_printf(it->mem, "/%.*s", STR_ARG(name))};
	} else {
		return false;
	}
	return true;
}

static void recover_from_values(struct recovery *it)
{
	for (size_t i = 0; i < it->values.count; i++) {
		struct rule_part best = {STR(UNNAMED_PART), STR("/")}, part;
		int most = 0;

		for (size_t n = 0; candidate_at(it, n, &part); n++) {
			int evidence = evidence_for(it, part, it->values.parts[i]);

			if (evidence > most) {
				best = part;
				most = evidence;
			}
		}
		add_part(it, best);
	}
}

/* The digest confirms the scope and the realm, unless the summary hides a value. */
static bool confirm(struct recovery *it, struct str realm, bool is_global)
{
	struct hash digests[2];

	it->values.action = it->key->write->action;
	it->values.realm = realm;
	it->values.is_global = is_global;
	for (size_t i = 0; i < it->values.count; i++)
		it->values.ignores_case[i] = it->parts[i].ignores_case;
	return business_key_hashes(&it->values, it->key->write->account, digests) == 0 &&
	       hash_equal(&digests[0], &it->key->identity);
}

/* A realm follows the action's name, so a renamed action may have had another. */
static void recover_realm(const struct load *load, struct recovery *it)
{
	const struct settings_url *url =
		upstream_first_url(&load->settings->upstreams[it->action->upstream]);
	const struct str realms[] = {
		STR(""), arena_printf(it->mem, "%.*s#%" PRIx64,
				      STR_ARG(upstream_plain_name(it->key->write->upstream)),
				      (uint64_t)hash_to_int(url->text))};

	for (size_t i = 0; i < 2; i++) {
		if (confirm(it, realms[i], false) || confirm(it, realms[i], true))
			it->old.realm = realms[i];
	}
}

static void keep(struct load *load, struct recovery *it, enum key_format format)
{
	struct definition_entry *entry;

	it->old.format = format;
	load_add_definition(load, &it->old);
	entry = load_add_entry(load,
			       (struct definition_entry){it->old.id, .flags = DEFINITION_VERSION_1,
							 .server = it->now->server,
							 .revision = load->index.revision + 1});
	/* Rounded up by some hours, so that a busy version 1 gateway cannot keep a load going. */
	if (entry)
		entry->ends_ms =
			MAX(entry->ends_ms, MAX(it->key->until_ms, load->now_ms) | 0xffffff);
}

static bool has_searchable(const struct action_field *fields, size_t count)
{
	for (size_t i = 0; i < count; i++) {
		if (fields[i].is_searchable ||
		    has_searchable(fields[i].fields, fields[i].field_count))
			return true;
	}
	return false;
}

/*
 * Without a summary, only its search terms are left: one for a named key, and one for each of
 * several parts. Such a key contains the parts' names, so a wrong choice of that many finds
 * nothing. An erased write has only the term of its declaration.
 */
static struct str recover_from_count(const struct survey_state *inference, struct recovery *it)
{
	const struct rule_unique *present = &it->action->unique, empty = it->old.unique;
	size_t terms = it->key->term_count - (inference->recorded != NULL), count = 0, listed = 0;
	size_t wanted = it->key->is_named ? MAX(terms, 2) - 1 : 0;
	bool is_erased = record_is_erased(it->key->write);
	struct rule_part choices[CHOICES_MAX], part;

	for (size_t i = 0;
	     count < CHOICES_MAX && i < present->count + it->old.route.parameter_count &&
	     candidate_at(it, i, &part);
	     i++) {
		if (i < present->count ? !part.header.len
				       : !find_part(present, part) &&
						 !(present->without >> part.parameter & 1))
			choices[count++] = part;
		listed = i < present->count ? count : listed;
	}
	for (unsigned set = 1; set < 1u << count; set++) {
		size_t size = (size_t)__builtin_popcount(set);

		if (size > RULE_PARTS_MAX)
			continue;
		it->old.unique = empty;
		for (size_t i = 0; i < count; i++) {
			if (set >> i & 1)
				add_part(it, choices[i]);
		}
		if ((it->key->is_named || is_erased) && has_declaration_term(inference->load, it)) {
			it->old.has_assumed_parts = false;
			keep(inference->load, it,
			     it->key->is_named ? KEY_FORMAT_NAMED : KEY_FORMAT_PLAIN);
			return STR("");
		}
		/* One of the terms may be the declaration of another key. */
		it->old.has_assumed_parts =
			size == wanted || (size + 1 == wanted && set == (1u << listed) - 1);
		if (size == wanted || size == count || set == (1u << listed) - 1)
			keep(inference->load, it,
			     it->key->is_named ? KEY_FORMAT_NAMED : KEY_FORMAT_PLAIN);
	}
	if (is_erased)
		return STR("the `by`, order, types or URL that an erased write had");
	return !count || (wanted > count &&
			  !has_searchable(it->action->fields, it->action->field_count))
		       ? STR(UNNAMED_PART)
		       : STR("");
}

/* Gives `parent` its own copy of the field at `pointer`, or a new one. NULL within an array. */
static struct action_field *copy_field(struct action_field *parent, struct str pointer,
				       struct arena *mem)
{
	struct str name = str_from_index(pointer, 1),
		   rest = str_from_index(name, str_find(name, '/'));
	const struct action_field *known =
		action_field_enter(parent->fields, parent->field_count, &pointer);
	size_t count = parent->field_count, at = known ? (size_t)(known - parent->fields) : count;
	struct action_field *fields = arena_alloc(mem, (count + 1) * sizeof(*fields));

	if (!fields || parent->type == FIELD_ARRAY)
		return NULL;
	for (size_t i = 0; i < count; i++)
		fields[i] = parent->fields[i];
	fields[count] = (struct action_field){str_cut(name, name.len - rest.len),
					      rest.len ? FIELD_OBJECT : FIELD_ANY};
	parent->fields = fields;
	parent->field_count += !known;
	return rest.len ? copy_field(&fields[at], rest, mem) : &fields[at];
}

/* The type whose canonical form this is; or FIELD_ANY. */
static enum field_type type_of(struct str value, struct arena *mem)
{
	struct str canonical;

	if (timestamp_read(value, mem, &canonical) == 0 && str_equal(canonical, value))
		return FIELD_TIMESTAMP;
	if (reference_read(value, mem, &canonical) == 0 && str_equal(canonical, value))
		return FIELD_REFERENCE;
	return str_starts_with(value, STR("{\"currency\":")) &&
			       str_contains(value, STR("\"minor_units\":"))
		       ? FIELD_MONEY
		       : FIELD_ANY;
}

/* Requests are also looked up without types, so a type that a part did not have does no harm. */
static void recover_type(struct recovery *it, const struct rule_part *part, struct str value)
{
	struct action_field body = it->old.body, *field = copy_field(&body, part->pointer, it->mem);
	enum field_type type = type_of(value, it->mem);

	if (!field)
		return;
	if (type == FIELD_MONEY &&
	    (field->type != type ||
	     (field->currency.len && !str_contains(value, field->currency)))) {
		it->lost_type = arena_printf(it->mem, "the money type or currency of %.*s",
					     STR_ARG(part->name));
	} else if (type != FIELD_ANY) {
		field->type = type;
		it->old.body = body;
	}
}

/* Returns the name of a part that the present key lacks; or empty. */
static struct str recover(const struct survey_state *inference, struct recovery *it)
{
	const struct recorded_key *recorded = inference->recorded;

	it->old = it->now->own;
	it->old.name = it->key->write->action;
	it->old.realm = it->action->realm;
	it->old.unique = (struct rule_unique){
		.by = it->parts, .is_global = true, .without = it->old.name.len ? UINT32_MAX : 0};
	if (it->values.count && !(recorded && it->key->is_named))
		recover_from_values(it);
	else if (recorded && !recorded->is_cut)
		recover_from_names(inference->load, it, recorded->by);
	else
		return recover_from_count(inference, it);
	if (recorded && !is_tool_call(it->key->write))
		recover_realm(inference->load, it);
	for (size_t i = 0; it->old.name.len && i < MIN(it->values.count, it->old.unique.count);
	     i++) {
		if (it->parts[i].pointer.len)
			recover_type(it, &it->parts[i], it->values.parts[i]);
	}
	if (it->key->is_named)
		keep(inference->load, it, KEY_FORMAT_NAMED);
	if (it->old.name.len && (it->values.count || !it->key->is_named))
		keep(inference->load, it, KEY_FORMAT_PLAIN);
	return it->lost_type.len ? it->lost_type
				 : key_definition_removed_part(&it->old, &it->now->own);
}

/* Only the request's credential leads to such an account, and a client needs none any more. */
static bool loses_account(const struct load *load, struct recovery *it,
			  const struct settings_upstream *upstream)
{
	const struct store_operation *write = it->key->write;
	struct hash unused;

	return upstream->credential.secret.len &&
	       load->settings->accounts.from != SETTINGS_ACCOUNTS_CREDENTIAL &&
	       upstream_plain_name(write->upstream).len == write->upstream.len &&
	       former_account_read(write->account, &unused) &&
	       !str_equal(write->account, STR(ACCOUNT_ANONYMOUS)) &&
	       !confirm(it, it->old.realm, true);
}

/* The first attempt's credential shows where its account came from. */
static int read_source(struct load *load, const struct recovery *it)
{
	struct store_command find = {.kind = STORE_FIND,
				     .mem = it->mem,
				     .find.by_id = true,
				     .operation.id = it->key->write->id};
	struct str credential;

	gate_ask_now(load->gate->store, &find);
	load->failure = MIN(load->failure, find.result);
	credential = find.result == 0 && find.find.attempt_count ? find.find.attempts[0].credential
								 : STR("");
	if (str_starts_with(credential, STR("jwt:")))
		return SETTINGS_ACCOUNTS_JWT;
	if (str_starts_with(credential, STR("header:")))
		return SETTINGS_ACCOUNTS_HEADER;
	return str_starts_with(credential, STR("key_")) ? SETTINGS_ACCOUNTS_KEY
							: load->settings->accounts.from;
}

/* Under any version 2 file, a run has the account of its API key or the local one. */
static bool has_other_source(struct survey_state *inference, struct recovery *it)
{
	const struct store_operation *write = it->key->write;
	int from = inference->load->settings->accounts.from;
	struct hash unused;

	if (former_account_read(write->account, &unused) ||
	    str_equal(write->account, STR(ACCOUNT_LOCAL)) || confirm(it, it->old.realm, true))
		return false;
	if (inference->named_count++ < SOURCE_SAMPLE || inference->named_count % SOURCE_SAMPLE == 0)
		inference->source = read_source(inference->load, it);
	return inference->source != (upstream_plain_name(write->upstream).len == write->upstream.len
					     ? from
					     : SETTINGS_ACCOUNTS_KEY);
}

/* Has an earlier load recovered this server's definitions? Another file's counts if it is `id`. */
static bool was_recovered(const struct load *load, int64_t server, int64_t id)
{
	for (size_t i = 0; i < load->index.count; i++) {
		const struct definition_entry *entry = &load->index.entries[i];

		if (entry->id && entry->flags & DEFINITION_VERSION_1 && entry->server == server &&
		    entry->revision <= load->index.revision &&
		    (id == ANY_DEFINITION || entry->id == id || load_owns(load, entry)))
			return true;
	}
	return false;
}

/* Lookups would miss an edit to the first three, and to the others beside a second edit. */
static struct str unverifiable_setting(const struct settings *settings, const struct recovery *it)
{
	const struct rule_unique *unique = &it->action->unique;
	int from = settings->accounts.from;

	if (from == SETTINGS_ACCOUNTS_JWT || from == SETTINGS_ACCOUNTS_HEADER)
		return STR("`accounts`");
	for (const struct rule_part *part = unique->by; part < unique->by + unique->count; part++) {
		const struct action_field *field = key_declaration_field(it->action, part->pointer);
		const char *setting = field && field->type == FIELD_MONEY ? "unit"
				      : field && field->default_value	  ? "default"
				      : part->ignores_case		  ? "ignore_case"
									  : NULL;

		if (setting)
			return arena_printf(it->mem, "the `%s` of %.*s", setting,
					    STR_ARG(part->name));
	}
	if (settings->accounts.tenant_headers.count)
		return STR("`tenant_headers`");
	return str_from(settings->accounts.credential_headers.count ? "`credential_headers`" : "");
}

/* *out_remedy is set if an action or `undeclared: keyed` is not enough. */
static bool finds_client_key(struct survey_state *inference, struct recovery *it,
			     const struct settings_upstream *upstream, struct str *out_remedy)
{
	const struct store_operation *write = it->key->write;
	bool is_scoped = write->action.len && str_starts_with(write->token, write->action) &&
			 str_starts_with(str_from_index(write->token, write->action.len), STR(":"));

	if (is_scoped && !(it->action && it->action->is_token_scoped &&
			   str_equal(it->action->name, write->action)))
		*out_remedy = STR("Restore that action's name and its `token`");
	else if (has_other_source(inference, it) ||
		 (upstream && loses_account(inference->load, it, upstream)))
		*out_remedy = STR("Restore accounts.from and the upstream's `credential`");
	return !out_remedy->len && (it->now || inference->load->settings->protects_intercepted);
}

/* An open write is held instead, because only a running gateway can end it. */
static enum risk assess_unkeyed(struct survey_state *inference, struct recovery *it,
				const struct settings_upstream *upstream, struct str *out_detail)
{
	const struct live_key *key = it->key;
	const struct store_operation *write = key->write;
	bool has_key = key->remembered_by == REMEMBERED_BY_CLIENT_KEY;
	bool is_found = has_key && finds_client_key(inference, it, upstream, out_detail);
	bool is_safe = !key->remembered_by || is_found ||
		       unkeyed_hold_under_profile(&inference->unkeyed, key) ||
		       unkeyed_hold(&inference->unkeyed, key, upstream);

	if (is_found)
		unkeyed_hold_renewal(&inference->unkeyed, key, upstream, it->action);
	if (upstream && key->is_in_task) {
		*out_detail = STR("");
		return RISK_TASK;
	}
	if (!upstream || is_safe)
		return RISK_NONE;
	if (!has_key) {
		char id[OPERATION_ID_TEXT + 1];

		operation_id_write(&write->id, id);
		*out_detail = arena_str(it->mem, str_from(id));
	}
	return has_key ? RISK_CLIENT_KEY : RISK_CONTENT;
}

static enum risk assess(struct survey_state *inference, struct recovery *it, struct str *out_detail)
{
	const struct store_operation *write = it->key->write;
	const struct action *namesake = settings_action(inference->load->settings, write->action);
	bool is_own = is_of_project(inference->load, write);
	const struct settings_upstream *upstream;

	if ((namesake && namesake->inbox.is_declared) ||
	    str_starts_with(write->account, STR(ACCOUNT_OF_INBOXES)))
		return RISK_NONE;
	find_action(inference, it);
	upstream = unkeyed_find_upstream(&inference->unkeyed, write, it->action);
	if (!it->key->until_ms)
		return assess_unkeyed(inference, it, upstream, out_detail);
	if (it->now && it->now->own.id) {
		read_summary(it);
		*out_detail = recover(inference, it);
		if (record_is_erased(write) && /* an erasure must not stop a restart */
		    was_recovered(inference->load, it->now->server, ANY_DEFINITION))
			return RISK_NONE;
		if (!out_detail->len && has_other_source(inference, it))
			*out_detail = STR(DEFINITION_ACCOUNTS);
		if (out_detail->len)
			return RISK_PART;
		if (loses_account(inference->load, it,
				  &inference->load->settings->upstreams[it->action->upstream]))
			return RISK_ACCOUNT;
		if (was_recovered(inference->load, it->now->server, it->old.id))
			return RISK_NONE;
		*out_detail = unverifiable_setting(inference->load->settings, it);
		return out_detail->len ? RISK_INFERRED : RISK_NONE;
	}
	if (!it->now && inference->recorded && namesake &&
	    (is_tool_call(write) ? str_equal(path_last_segment(write->path),
					     path_last_segment(namesake->route.pattern))
				 : route_values(&namesake->route, write->path, NULL))) {
		*out_detail = STR("that of its version 1 file");
		return RISK_ADDRESS;
	}
	return is_own || upstream ||
			       (it->now && (inference->recorded || namesake) &&
				!it->action->is_inherited)
		       ? RISK_NO_KEY
		       : RISK_NONE;
}

/* One of the upper bits of an entry's flags, so that a later upstream needs its own acceptance. */
static int64_t upstream_flag(const struct store_operation *write)
{
	return INT64_C(1) << (16 +
			      (uint64_t)hash_to_int(upstream_plain_name(write->upstream)) % 47);
}

static bool is_accepted(const struct definition_entry *last, const struct store_operation *write,
			enum risk risk)
{
	return risk & last->flags && write->created_ms <= last->accepted_ms &&
	       (!(risk & RISKS_OF_UPSTREAM) || last->flags & upstream_flag(write));
}

/* A write has two declarations if both a pattern and an action gave it a key. */
static bool visit(void *context, const struct live_key *key, struct arena *mem)
{
	struct survey_state *inference = context;
	struct str detail = STR("");
	enum risk risk = RISK_NONE;

	inference->recorded = NULL;
	for (size_t i = 0; i < inference->declaration_count * key->term_count; i++) {
		const struct recorded_key *declaration =
			&inference->declarations[i / key->term_count];
		struct str part = STR("");
		enum risk found;

		if (declaration->term != key->terms[i % key->term_count])
			continue;
		inference->recorded = declaration;
		found = assess(inference, &(struct recovery){key, .mem = mem}, &part);
		if (found && (!risk || found != RISK_INFERRED)) {
			detail = part;
			risk = found;
		}
	}
	if (!inference->recorded)
		risk = assess(inference, &(struct recovery){key, .mem = mem}, &detail);
	if (risk && !is_accepted(&inference->last, key->write, risk)) {
		inference->upstreams |= risk & RISKS_OF_UPSTREAM ? upstream_flag(key->write) : 0;
		inference->risks |= risk;
		inference->newest_risk_ms = MAX(inference->newest_risk_ms, key->write->created_ms);
		load_add_risk(inference->load, key->write, risk, detail);
	}
	return true;
}

void load_infer_version_1(struct load *load)
{
	struct definition_entry *entry = load_find_entry(load, 0);
	struct survey_state inference = {load,
					 .last = entry ? *entry : (struct definition_entry){0}};
	struct store_live_keys page = {0};
	int64_t checked = load->shape ^ load->reach, scanned_ms;
	size_t pages;

	if (inference.last.checked != checked || inference.last.scanned_ms > load->now_ms)
		inference.last.scanned_ms = inference.last.credential_until_ms = 0;
	if (load->has_accepted) /* also what the old file wrote while that was stored */
		inference.last.accepted_ms = INT64_MAX;
	load->failure = recorded_keys_list(load->gate, &load->mem, &inference.declarations,
					   &inference.declaration_count);
	page.from_ms = inference.last.scanned_ms;
	unkeyed_begin(&inference.unkeyed, load);
	pages = load_visit_keys(load, &page, visit, &inference);
	unkeyed_end(&inference.unkeyed, !inference.risks && !load->failure);
	/* The next load must find the held writes again. */
	scanned_ms = MIN(load->now_ms, inference.unkeyed.oldest_ms) - OVERLAP_MS;
	load->keys->credential_until_ms =
		MAX(page.credential_until_ms, inference.last.credential_until_ms);
	if (!inference.risks && (pages <= SHORT_SURVEY_PAGES || page.from_ms == scanned_ms))
		return;
	entry = load_add_entry(load, (struct definition_entry){0});
	if (!entry)
		return;
	entry->flags |= inference.risks | inference.upstreams;
	entry->checked = checked;
	entry->scanned_ms = scanned_ms;
	entry->credential_until_ms = load->keys->credential_until_ms;
	if (inference.risks)
		entry->accepted_ms = MAX(env_wall_ms(load->gate->env), inference.newest_risk_ms);
}

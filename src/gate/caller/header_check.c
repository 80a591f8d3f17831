/*
 * Select the headers of a request that are digested.
 *
 * Beside Authorization, a credential in the query is not part of the account. It is digested like
 * a header, as "?name", so that callers who share an application's token stay apart.
 *
 * Names that the operator ignores are digested too, so that the setting can change at any time.
 * The digests' key comes from the vault: a copy of the database does not let anyone guess a value.
 */
#include "gate/caller/header_check.h"

#include "base/err.h"
#include "core/query.h"
#include "core/text.h"
#include "gate/caller/account.h"
#include "gate/caller/carriers.h"
#include "gate/caller/header_roles.h"
#include "gate/caller/names.h"
#include "gate/caller/tenant.h"

#include <sodium.h>

enum { NAME_SHOWN_MAX = 80 };

/* Named like a credential, but it selects where a write goes, so no renewal changes it. */
static const char selector_endings[] =
	"configkey connectionkey locationkey sitekey regionkey shardkey environmentkey";

struct selection {
	enum digest_format format;
	const struct settings *settings;
	struct header_value *values; /* NULL: only count */
	size_t count;
};

static void select_value(struct selection *selection, struct header_name name, struct str value)
{
	enum header_role role = header_role_as_stored(selection->settings, name);

	/* As for accounts, an empty credential is no credential. */
	if (role == HEADER_IGNORED || (role >= HEADER_TENANT && !value.len))
		return;
	if (selection->values)
		selection->values[selection->count] = (struct header_value){name, value};
	selection->count++;
}

static void select_parts(struct selection *selection, enum header_kind kind, struct str rest)
{
	struct str part;

	while (str_split(&rest, kind == HEADER_COOKIE ? ';' : ',', &part)) {
		size_t equals = str_find(part, '=');
		struct str name = str_trim(str_cut(part, equals));
		struct str value = str_trim(str_from_index(part, equals + 1));

		if (!name.len && !value.len)
			continue;
		/* A cookie without a name is all value, which must not be stored. */
		if (kind == HEADER_COOKIE && equals == part.len)
			select_value(selection, (struct header_name){kind, STR("")},
				     str_trim(part));
		else
			select_value(selection, (struct header_name){kind, name}, value);
	}
}

/* Is the header part of the account, or a credential that a stable account may change? */
static bool is_covered(const struct header_request *request, enum digest_format format,
		       struct str name)
{
	const struct settings *settings = request->settings;

	if (settings->accounts.from == SETTINGS_ACCOUNTS_CREDENTIAL)
		return carrier_is_account(settings, &request->caller->evidence, name) &&
		       (!str_equal_nocase(name, STR("Authorization")) || /* only the first is */
			http_field_count(request->fields, request->field_count, name) == 1);
	if (settings->accounts.from == SETTINGS_ACCOUNTS_HEADER &&
	    (str_equal_nocase(name, settings->accounts.header.account) ||
	     str_equal_nocase(name, settings->accounts.header.agent)))
		return true;
	return str_equal_nocase(name, STR("Counterfoil-Key")) ||
	       carrier_is_renewable(format, settings, name) ||
	       (carrier_is_header(settings, name) && !tenant_may_select(settings, name) &&
		!name_has_ending(name, selector_endings));
}

/* Only parameters that the clients repeat in their status queries. 0, FAIL_MEMORY. */
static int select_parameters(const struct header_request *request, struct arena *mem,
			     struct selection *selection)
{
	size_t mark = str_find(request->target, '?');
	struct str rest = str_from_index(request->target, mark + 1), name, value;
	bool expects_key =
		str_equal(str_cut(request->target, mark), STR("/.counterfoil/operations"));
	struct query_pair pair;

	if (request->settings->accounts.from != SETTINGS_ACCOUNTS_CREDENTIAL ||
	    request->caller->evidence.is_implicit)
		return 0;
	while (query_pair_next(&rest, &pair)) {
		if (!name_is_digested_secret(pair.name))
			continue;
		if (text_unescape_all(pair.name, mem, &name) != 0 ||
		    text_unescape_all(pair.value, mem, &value) != 0)
			return FAIL_MEMORY;
		if (expects_key && str_equal(name, STR("token"))) {
			expects_key = false;
		} else if (name_is_account_credential(name)) {
			name = arena_printf(mem, "?%.*s", STR_ARG(name));
			if (!name.at)
				return FAIL_MEMORY;
			select_value(selection, (struct header_name){HEADER_PLAIN, name}, value);
		}
	}
	return 0;
}

static int select_all(const struct header_request *request, struct arena *mem,
		      struct selection *selection)
{
	selection->count = 0;
	for (size_t i = 0; i < request->field_count; i++) {
		const struct http_field *field = &request->fields[i];

		if (is_covered(request, selection->format, field->name))
			continue;
		if (str_equal_nocase(field->name, STR("Cookie")))
			select_parts(selection, HEADER_COOKIE, field->value);
		else if (str_equal_nocase(field->name, STR("Prefer")))
			select_parts(selection, HEADER_PREFERENCE, field->value);
		else
			select_value(selection, (struct header_name){HEADER_PLAIN, field->name},
				     field->value);
	}
	return select_parameters(request, mem, selection);
}

static enum header_role role_in_force(const void *settings, struct header_name name)
{
	return header_is_ignored(settings, name) ? HEADER_IGNORED : header_role_of(settings, name);
}

static bool is_single_use(const void *settings, struct header_name name)
{
	return header_is_single_use(settings, name);
}

static enum header_role role_beside_sender(const void *settings, struct header_name name)
{
	return sender_is_credential(settings, name) || header_is_skipped(settings, name)
		       ? HEADER_IGNORED
		       : role_in_force(settings, name);
}

static bool senders_differ(const void *settings, struct str stored, struct str given,
			   enum header_purpose purpose, struct header_difference *out)
{
	const struct sender_comparison sender =
		sender_compare(&(struct sender_rules){settings, .purpose = purpose}, stored, given);

	if (out && sender.relation != SENDER_SAME)
		*out = (struct header_difference){sender.credential, HEADER_CREDENTIAL};
	else if (out && sender.selector.kind)
		*out = (struct header_difference){sender.selector, HEADER_TENANT};
	return sender.relation != SENDER_SAME || sender.selector.kind;
}

int header_check_add_sender(const struct header_request *request,
			    const uint8_t key[HEADER_DIGEST_KEY_SIZE], struct str fields,
			    struct arena *mem, struct header_check *check)
{
	const struct request_sender asker = {.headers = request->fields,
					     .header_count = request->field_count};
	const struct sender_rules rules = {
		.settings = request->settings,
		.action = request->action,
		.upstream = request->upstream,
		.secrets = request->secrets,
		.has_verified_token = request->settings->accounts.from == SETTINGS_ACCOUNTS_JWT &&
				      !request->caller->has_proxy_jwt &&
				      !str_equal(request->caller->account, STR(ACCOUNT_LOCAL))};
	struct header_sections sections = header_digests_split(check->digests);

	if (sender_digests_make(&rules, request->sender ? request->sender : &asker, key, mem,
				&sections.sender) != 0)
		return FAIL_MEMORY;
	sections.fields = fields;
	check->digests = header_digests_join(header_digests_flags(check->digests) | request->flags |
						     HEADERS_SIGNATURES,
					     &sections, mem);
	check->context = request->settings;
	check->role_of = role_in_force;
	check->role_beside_sender = role_beside_sender;
	check->senders_differ = senders_differ;
	return check->digests.at ? 0 : FAIL_MEMORY;
}

int header_check_make(const struct header_request *request, struct arena *mem,
		      struct header_check *out_check)
{
	return header_check_make_in(DIGESTS_VERSION_2, request, mem, out_check);
}

int header_check_make_in(enum digest_format format, const struct header_request *request,
			 struct arena *mem, struct header_check *out_check)
{
	const struct settings *settings = request->settings;
	struct selection selection = {.format = format, .settings = settings};
	uint8_t key[HEADER_DIGEST_KEY_SIZE] = {0};
	struct str digests = STR(""), former = STR("");
	int r;

	if (select_all(request, mem, &selection) != 0)
		return FAIL_MEMORY;
	if (selection.count) {
		selection.values = arena_alloc(mem, selection.count * sizeof(*selection.values));
		if (!selection.values || select_all(request, mem, &selection) != 0)
			return FAIL_MEMORY;
	}
	if (request->vault && (selection.count || format == DIGESTS_VERSION_2))
		vault_derive(request->vault, HEADER_DIGEST_PURPOSE, key, sizeof(key));
	r = header_digests_make(selection.values, selection.count, request->flags, key, mem,
				&digests);
	for (size_t i = 0; r == 0 && request->may_be_in_mesh && i < selection.count; i++) {
		if (!name_is_among(selection.values[i].name.text, "X-Forwarded-Client-Cert"))
			continue;
		former = digests;
		selection.values[i].value = mesh_identity(selection.values[i].value, mem);
		r = selection.values[i].value.at ? 0 : FAIL_MEMORY;
	}
	if (r == 0 && former.len)
		r = header_digests_make(selection.values, selection.count, request->flags, key, mem,
					&digests);
	*out_check = (struct header_check){
		.digests = digests,
		.former = former,
		.role_of = role_in_force,
		.context = settings,
		.is_all_private = request->caller->evidence.is_anonymous &&
				  settings->accounts.anonymous_responses == SETTINGS_ANONYMOUS_DENY,
		/* Without another credential, such a header is the login. */
		.is_single_use = request->caller->evidence.is_anonymous ? NULL : is_single_use,
		.senders_differ = senders_differ,
	};
	if (r == 0 && format == DIGESTS_VERSION_2)
		r = header_check_add_sender(request, key, STR(""), mem, out_check);
	sodium_memzero(key, sizeof(key));
	return r;
}

enum problem header_check_problem(const struct header_difference *difference)
{
	return difference->role == HEADER_CREDENTIAL ? PROBLEM_CREDENTIAL_CHANGED
						     : PROBLEM_HEADERS_CHANGED;
}

const char *header_check_name(const struct header_difference *difference, struct arena *mem)
{
	struct str name = str_cut(difference->name.text, NAME_SHOWN_MAX), text;
	char shown[NAME_SHOWN_MAX + 1];

	for (size_t i = 0; i < name.len; i++) /* a cookie's name may hold any byte */
		shown[i] = (char)(name.at[i] >= ' ' && name.at[i] <= '~' ? name.at[i] : '?');
	shown[name.len] = '\0';
	if (difference->name.kind == HEADER_COOKIE)
		text = arena_printf(mem, "Cookie (%s)", shown);
	else if (difference->name.kind == HEADER_PREFERENCE)
		text = arena_printf(mem, "Prefer (%s)", shown);
	else
		text = arena_str(mem, str_from(shown));
	return text.at ? text.at : "?";
}

const char *header_check_explain(const struct header_difference *difference,
				 const char *consequence, struct arena *mem)
{
	bool is_parameter = header_is_parameter(difference->name);
	struct str text =
		arena_printf(mem,
			     "The %s %s differs from the earlier request's. %s If it varies "
			     "between attempts of one caller, list it in tokens.ignore_%s.",
			     is_parameter ? "query parameter" : "header",
			     header_check_name(difference, mem) + is_parameter, consequence,
			     difference->name.kind == HEADER_COOKIE ? "cookies" : "headers");

	return text.at;
}

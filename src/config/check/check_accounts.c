/*
 * Whose request it is: combinations of `accounts` and `auth` that cannot be.
 *
 * What a way of telling accounts needs is asked for as a whole, and what belongs to another way is
 * refused: who names a trusted header and forgets accounts.from would believe that somebody looks.
 */
#include "auth/jwt.h"
#include "base/err.h"
#include "config/settings/table.h"
#include "config/settings/values.h"

#include <stdio.h>

static const char *const ways[] = {
	[SETTINGS_ACCOUNTS_CREDENTIAL] = "credential",
	[SETTINGS_ACCOUNTS_KEY] = "key",
	[SETTINGS_ACCOUNTS_JWT] = "jwt",
	[SETTINGS_ACCOUNTS_HEADER] = "header",
};

static bool is_url(struct str text)
{
	return str_starts_with_nocase(text, STR("http://")) ||
	       str_starts_with_nocase(text, STR("https://"));
}

static void refuse_source(struct reading *reading, const char *what, const char *mend)
{
	report_add(reading->report, check_place(reading, "accounts.jwt.jwks"), mend,
		   "accounts.jwt.jwks %s", what);
}

/* Whoever can change the keys on their way is the issuer: so they come by TLS, or from here. */
static int read_source(struct reading *reading)
{
	struct settings_jwt *jwt = &reading->settings->accounts.jwt;
	struct str scheme = STR("https://");
	struct value_refusal refusal;
	size_t slash;
	int r;

	if (!is_url(jwt->jwks))
		return 0;
	if (!value_is_url_text(jwt->jwks)) {
		refuse_source(reading, "contains a space, a # or a non-ASCII character",
			      "use a URL such as https://id.example.com/jwks.json");
		return 0;
	}
	slash = str_find(str_from_index(jwt->jwks, scheme.len), '/') + scheme.len;
	if (slash > jwt->jwks.len)
		slash = jwt->jwks.len;
	r = value_url(str_of(jwt->jwks.at, slash), &reading->settings->mem, &jwt->url, &refusal);
	if (r == VALUE_REFUSED)
		refuse_source(reading, refusal.what, refusal.mend);
	if (r != 0)
		return r < 0 ? r : 0;
	jwt->target = slash < jwt->jwks.len ? str_from_index(jwt->jwks, slash) : STR("/");
	if (!jwt->url.is_tls && !url_is_of_this_machine(&jwt->url))
		refuse_source(reading, "is fetched from another machine without TLS",
			      "use https://, or download the key set to a file");
	return 0;
}

static void look_at_source(struct reading *reading)
{
	const struct settings_jwt *jwt = &reading->settings->accounts.jwt;
	FILE *file;

	if (!jwt->jwks.len || is_url(jwt->jwks) || !reading->may_look)
		return;
	file = fopen(jwt->jwks.at, "re");
	if (file)
		fclose(file);
	else
		refuse_source(reading, "names a file that cannot be read",
			      "use the path or URL of the issuer's JSON Web Key Set");
}

/* All that this way needs; and of what it does not know, nothing. */
static void check_way(struct reading *reading, int way, const char *const paths[], size_t count)
{
	int from = reading->settings->accounts.from;
	bool is_in_force = from == way;

	for (size_t i = 0; i < count; i++) {
		bool is_given = check_gives(reading, paths[i]);

		if (is_in_force && !is_given)
			report_add(reading->report, check_place(reading, paths[i]),
				   "add it, or change accounts.from",
				   "accounts.from is %s, but %s is missing", ways[way], paths[i]);
		else if (!is_in_force && is_given)
			report_add(reading->report, check_place(reading, paths[i]),
				   "set accounts.from to the matching mode (jwt or header), or "
				   "remove the setting",
				   "%s has no effect with accounts.from: %s", paths[i], ways[from]);
	}
}

static void check_header(struct reading *reading)
{
	const struct settings_caller_headers *header = &reading->settings->accounts.header;

	if (reading->settings->accounts.from != SETTINGS_ACCOUNTS_HEADER)
		return;
	if (!node_is_refused(reading->root, "accounts.header.trusted") &&
	    header->trusted.count == 0 && check_gives(reading, "accounts.header.trusted"))
		report_add(
			reading->report, check_place(reading, "accounts.header.trusted"),
			"list the addresses of the proxies that set the headers, such as 127.0.0.1",
			"accounts.header.trusted is empty, so every request would be rejected");
	if (header->agent.len && str_equal_nocase(header->agent, header->account))
		report_add(reading->report, check_place(reading, "accounts.header.agent"),
			   "use a different header, or remove the setting",
			   "accounts.header.agent is the same header as accounts.header.account");
}

static bool is_path(struct str text)
{
	return str_starts_with(text, STR("/")) && value_is_url_text(text);
}

static void refuse_path(struct reading *reading, const char *path)
{
	report_add(reading->report, check_place(reading, path), "use a path such as /v1/me",
		   "%s is not a valid path", path);
}

/*
 * Where the gate has a credential of its own, the callers' go no further than the gate, and what
 * the service says of them means nothing.
 */
static void check_whom(struct reading *reading, size_t upstream)
{
	const struct settings_upstream *asked = &reading->settings->upstreams[upstream];
	char path[128], mend[128];

	if (!asked->credential.secret.len || !settings_check_path(reading->settings, upstream).len)
		return;
	snprintf(path, sizeof(path), "upstreams.%s.credential", asked->name.at);
	snprintf(mend, sizeof(mend), "set upstreams.%s.auth_check: none", asked->name.at);
	report_add(reading->report, check_place(reading, path), mend,
		   "auth.check would send callers' credentials to the upstream %s, which uses the "
		   "gateway's credential instead",
		   asked->name.at);
}

static void check_asking(struct reading *reading)
{
	const struct settings *settings = reading->settings;
	char path[128];

	if (settings->auth.check.get.len && !is_path(settings->auth.check.get))
		refuse_path(reading, "auth.check.get");
	for (size_t i = 0; i < settings->upstream_count; i++) {
		const struct settings_upstream *upstream = &settings->upstreams[i];

		check_whom(reading, i);
		snprintf(path, sizeof(path), "upstreams.%s.health", upstream->name.at);
		if (upstream->health.len && !is_path(upstream->health))
			refuse_path(reading, path);
		if (!upstream->auth_check.len || is_path(upstream->auth_check) ||
		    str_equal(upstream->auth_check, STR("none")))
			continue;
		snprintf(path, sizeof(path), "upstreams.%s.auth_check", upstream->name.at);
		refuse_path(reading, path);
	}
}

static bool is_requirement(const struct node *key)
{
	bool is_valid = key->text.len && (key->text.at[0] != '/' || value_is_pointer(key->text)) &&
			key->value->kind == NODE_LIST && key->value->count;

	for (const struct node *item = key->value->first; is_valid && item; item = item->next)
		is_valid = item->text.len && !str_ends_with(item->text, STR("*"));
	return is_valid;
}

int read_required_claims(struct reading *reading, const struct setting *setting,
			 struct jwt_requirement **member, const struct node *map)
{
	struct arena *mem = &reading->settings->mem;

	for (const struct node *key = map->first; key; key = key->next) {
		struct text_list values;
		char shown[QUOTE_SIZE];

		if (key->is_refused || read_is_duplicate(reading, map, key))
			continue;
		quote(shown, key->text);
		if (!is_requirement(key)) {
			value_report(reading, setting, key->place,
				     "give a name or JSON pointer a list of exact values, such as "
				     "repository_owner: [acme]",
				     "has an invalid entry `%s`", shown);
			continue;
		}
		*member = arena_alloc(mem, sizeof(**member));
		if (!*member || read_strings(reading, setting, &values, key->value) != 0)
			return fail(FAIL_MEMORY);
		**member = (struct jwt_requirement){
			NULL, arena_str(mem, key->text), values.texts, values.count,
			arena_printf(mem, "its claim %s has no value in accounts.jwt.require",
				     shown)
				.at};
		if (!(*member)->claim.at || !(*member)->refusal)
			return fail(FAIL_MEMORY);
		member = &(*member)->next;
	}
	return 0;
}

int check_accounts(struct reading *reading)
{
	static const char *const of_jwt[] = {"accounts.jwt.jwks", "accounts.jwt.issuer",
					     "accounts.jwt.audience", "accounts.jwt.account_claim"};
	static const char *const of_header[] = {"accounts.header.account",
						"accounts.header.trusted"};

	check_asking(reading);
	if (node_is_refused(reading->root, "accounts.from"))
		return 0;
	check_way(reading, SETTINGS_ACCOUNTS_JWT, of_jwt, sizeof(of_jwt) / sizeof(of_jwt[0]));
	check_way(reading, SETTINGS_ACCOUNTS_HEADER, of_header,
		  sizeof(of_header) / sizeof(of_header[0]));
	if (reading->settings->accounts.jwt.required)
		check_way(reading, SETTINGS_ACCOUNTS_JWT, (const char *[]){"accounts.jwt.require"},
			  1);
	check_header(reading);
	if (reading->settings->accounts.from != SETTINGS_ACCOUNTS_JWT)
		return 0;
	look_at_source(reading);
	return read_source(reading);
}

struct str settings_check_path(const struct settings *settings, size_t upstream)
{
	struct str own = settings->upstreams[upstream].auth_check;

	if (str_equal(own, STR("none")))
		return STR("");
	return own.len ? own : settings->auth.check.get;
}

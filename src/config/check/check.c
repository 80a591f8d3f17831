/*
 * Combinations of settings that cannot be, each value being right by itself.
 *
 * Each rule looks at values that were read, and reports where the one stands that is to be
 * mended. A value that was wrong has kept its default, so a rule may stay silent until it
 * is mended; it never speaks because of another error.
 */
#include "config/settings/table.h"

#include "base/err.h"
#include "config/access.h"
#include "config/hosts.h"

#include <openssl/err.h>
#include <openssl/pem.h>
#include <sys/stat.h>
#include <unistd.h>

enum {
	ARGUMENTS_MAX = 32 * 1024 * 1024, /* all that an MCP message can hold */
	BUDGET_PER_BODY = 16,		  /* the default limits.memory, in units of max_body */
	MEMORY_PER_BODY = 8,	 /* what request_memory is to max_body unless it is given */
	MEMORY_PER_BODY_MIN = 2, /* a body, and as much again to read it */
};

/* Where the setting stands, or the nearest thing around it that is there. */
struct place check_place(const struct reading *reading, const char *path)
{
	const struct node *node = node_at(reading->root, path);
	const char *dot = strrchr(path, '.');
	char section[128];

	if (node)
		return node->place;
	if (!dot)
		return reading->root->place;
	snprintf(section, sizeof(section), "%.*s", (int)(dot - path), path);
	return check_place(reading, section);
}

bool check_gives(const struct reading *reading, const char *path)
{
	return node_at(reading->root, path) != NULL;
}

static bool is_any(const struct settings_address *address)
{
	return str_equal(address->host, address->is_ipv6 ? STR("::") : STR("0.0.0.0"));
}

/* Would binding both fail? [::] takes IPv4 along. */
bool addresses_collide(const struct settings_address *a, const struct settings_address *b)
{
	if (a->port != b->port || a->port == 0)
		return false;
	if (str_equal(a->host, b->host))
		return true;
	if (a->is_ipv6 == b->is_ipv6)
		return is_any(a) || is_any(b);
	return (a->is_ipv6 && is_any(a)) || (b->is_ipv6 && is_any(b));
}

static void check_listeners(struct reading *reading)
{
	const struct settings *settings = reading->settings;

	if (node_is_refused(reading->root, "admin"))
		return;
	if (!node_is_refused(reading->root, "listen") &&
	    addresses_collide(&settings->listen, &settings->admin))
		report_add(reading->report, check_place(reading, "admin"),
			   "use a different address or port for each listener",
			   "admin %s collides with listen %s", settings->admin.text.at,
			   settings->listen.text.at);
	if (!settings->admin.is_loopback && !settings->insecure &&
	    !check_gives(reading, "admin_tls"))
		report_add(reading->report, check_place(reading, "admin"),
			   "configure admin_tls, bind to 127.0.0.1, or set insecure: true",
			   "admin %s can be reached from other machines without TLS",
			   settings->admin.text.at);
}

static void check_pair(struct reading *reading, const char *section)
{
	char certificate[64], key[64];

	snprintf(certificate, sizeof(certificate), "%s.certificate", section);
	snprintf(key, sizeof(key), "%s.key", section);
	if (!check_gives(reading, section) ||
	    (check_gives(reading, certificate) && check_gives(reading, key)))
		return;
	if (node_at(reading->root, section)->kind != NODE_MAP)
		return; /* reported as such */
	report_add(reading->report, check_place(reading, section),
		   "set both certificate and key, or remove the section to disable TLS",
		   "%s is missing %s", section,
		   check_gives(reading, key)	       ? "its certificate"
		   : check_gives(reading, certificate) ? "its key"
						       : "its certificate and key");
}

/* The largest body that any request may have. */
static size_t largest_body(const struct settings *settings)
{
	size_t largest = settings->limits.max_body;

	for (size_t i = 0; i < settings->action_count; i++) {
		if (settings->actions[i].max_body > largest)
			largest = settings->actions[i].max_body;
	}
	return largest;
}

static void check_memory_budget(struct reading *reading, size_t body)
{
	size_t *budget = &reading->settings->limits.memory;

	if (!check_gives(reading, "limits.memory")) {
		if (*budget < BUDGET_PER_BODY * body)
			*budget = BUDGET_PER_BODY * body;
	} else if (!node_is_refused(reading->root, "limits.memory") &&
		   !node_is_refused(reading->root, "limits.max_body") &&
		   *budget < MEMORY_PER_BODY_MIN * body) {
		report_add(reading->report, check_place(reading, "limits.memory"),
			   "make it at least twice the largest max_body, or remove it",
			   "limits.memory is too small for a body of %zu bytes", body);
	}
}

static void check_memory(struct reading *reading)
{
	struct settings *settings = reading->settings;
	size_t body = largest_body(settings);

	settings->limits.largest_body = body;
	settings->limits.max_arguments =
		check_gives(reading, "limits.max_body") ? settings->limits.max_body : ARGUMENTS_MAX;
	check_memory_budget(reading, body);
	if (!check_gives(reading, "limits.request_memory")) {
		if (settings->limits.request_memory < MEMORY_PER_BODY * body)
			settings->limits.request_memory = MEMORY_PER_BODY * body;
		return;
	}
	if (node_is_refused(reading->root, "limits.request_memory") ||
	    node_is_refused(reading->root, "limits.max_body"))
		return;
	if (settings->limits.request_memory < MEMORY_PER_BODY_MIN * body)
		report_add(reading->report, check_place(reading, "limits.request_memory"),
			   "make it at least twice max_body, or remove it",
			   "limits.request_memory is too small for %s",
			   body > settings->limits.max_body ? "an action's max_body"
							    : "limits.max_body");
}

static void check_outbox(struct reading *reading)
{
	const struct settings *settings = reading->settings;

	if (node_is_refused(reading->root, "outbox.first_pause") ||
	    node_is_refused(reading->root, "outbox.max_pause") ||
	    settings->outbox.first_pause_ms <= settings->outbox.max_pause_ms)
		return;
	report_add(reading->report,
		   check_place(reading, check_gives(reading, "outbox.max_pause")
						? "outbox.max_pause"
						: "outbox.first_pause"),
		   "raise max_pause or lower first_pause",
		   "outbox.first_pause is longer than max_pause");
}

static void check_master_key(struct reading *reading)
{
	static const char *const names[] = {"master_key.file", "master_key.credential",
					    "master_key.passphrase_file"};
	const char *last = NULL;
	size_t given = 0;

	for (size_t i = 0; i < sizeof(names) / sizeof(names[0]); i++) {
		if (!check_gives(reading, names[i]))
			continue;
		given++;
		last = names[i];
	}
	if (given > 1)
		report_add(reading->report, check_place(reading, last),
			   "keep only one of file, credential and passphrase_file",
			   "master_key has more than one source");
}

static void check_default_upstream(struct reading *reading)
{
	const struct node *upstreams = node_at(reading->root, "upstreams");
	bool has_route = false, is_for_run = false;

	if (upstreams && upstreams->kind != NODE_MAP)
		return; /* reported as such */
	reading->settings->has_default_upstream = node_key(upstreams, STR("default")) != NULL;
	if (reading->settings->has_default_upstream)
		return;
	for (size_t i = 0; i < reading->draft_count; i++)
		has_route |= !draft_gives(&reading->drafts[i], "tool") &&
			     !upstream_has_hosts(settings_upstream(reading->settings,
								   reading->drafts[i].upstream));
	for (size_t i = 0; i < reading->settings->upstream_count; i++)
		is_for_run |= upstream_has_hosts(&reading->settings->upstreams[i]);
	if (!has_route && (is_for_run || reading_uses_mcp(reading)))
		return; /* a gateway for MCP or runs alone */
	if (reading->settings->is_built_in)
		report_add(reading->report, (struct place){.source = "--upstream"},
			   "pass --config FILE; `counterfoil config example --starter` prints one",
			   "no upstream is configured");
	else
		report_add(reading->report, check_place(reading, "upstreams"),
			   "add upstreams: {default: {url: http://127.0.0.1:9000}}, which may "
			   "repeat another upstream's url, or pass --upstream URL",
			   "the upstream named default is missing (it receives requests that match "
			   "no action, including reads with undeclared: deny)");
}

bool url_is_listener(const struct settings_url *url, const struct settings_address *listener)
{
	bool is_local = str_equal(url->host, STR("localhost")) && listener->is_loopback;

	if (url->port == 0 || listener->port != url->port)
		return false;
	return is_local || str_equal(url->host, listener->host);
}

static void check_loops(struct reading *reading)
{
	const struct settings *settings = reading->settings;
	char path[128];

	if (node_is_refused(reading->root, "listen"))
		return;
	for (size_t i = 0; i < settings->upstream_count; i++) {
		const struct settings_upstream *upstream = &settings->upstreams[i];

		if (!url_is_listener(&upstream->url, &settings->listen))
			continue;
		snprintf(path, sizeof(path), "upstreams.%s.url", upstream->name.at);
		report_add(reading->report, check_place(reading, path),
			   "use the address of the API behind the gateway",
			   "the upstream %s points to the gateway's own data listener",
			   upstream->name.at);
	}
}

/* The file must be there and be one we may read. What it holds its user will see. */
static void look_at(struct reading *reading, const char *path, struct str file)
{
	struct stat status;

	if (file.len == 0)
		return;
	if (stat(file.at, &status) != 0 || S_ISDIR(status.st_mode) || access(file.at, R_OK) != 0)
		report_add(reading->report, check_place(reading, path),
			   "check that the PEM file exists and that the gateway's user can read it",
			   "%s is %s, which cannot be read", path, file.at);
}

/* Only the first certificate is decoded, since a whole bundle would delay every run. */
static bool has_pem_certificates(BIO *file)
{
	X509 *first = PEM_read_bio_X509_AUX(file, NULL, NULL, (char[]){""});
	bool is_valid = first != NULL;
	unsigned char *der;
	long len;

	while (first &&
	       PEM_bytes_read_bio(&der, &len, NULL, PEM_STRING_X509, file, NULL, (char[]){""}))
		OPENSSL_free(der);
	X509_free(first);
	return is_valid && ERR_GET_REASON(ERR_peek_last_error()) == PEM_R_NO_START_LINE;
}

static void look_at_roots(struct reading *reading, const char *path, struct str name)
{
	static const char what[] = "%s is %s, which is empty, damaged or not certificates in PEM";
	static const char fix[] = "save the certificates as PEM in UTF-8; to convert DER, run "
				  "openssl x509 -inform DER -in FILE";
	struct stat status;
	BIO *file = name.len && stat(name.at, &status) == 0 && S_ISREG(status.st_mode)
			    ? BIO_new_file(name.at, "re")
			    : NULL;
	bool is_unusable = file && !has_pem_certificates(file);

	BIO_free(file);
	if (name.len)
		ERR_clear_error();
	look_at(reading, path, name);
	if (is_unusable)
		report_add(reading->report, check_place(reading, path), fix, what, path, name.at);
}

static void check_files(struct reading *reading)
{
	const struct settings *settings = reading->settings;
	char path[160];

	look_at(reading, "tls.certificate", settings->tls.certificate);
	look_at(reading, "tls.key", settings->tls.key);
	look_at(reading, "admin_tls.certificate", settings->admin_tls.certificate);
	look_at(reading, "admin_tls.key", settings->admin_tls.key);
	look_at_roots(reading, "accounts.jwt.ca_file", settings->accounts.jwt.ca_file);
	look_at_roots(reading, "notify.ca_file", settings->notify.ca_file);
	for (size_t i = 0; i < settings->upstream_count; i++) {
		const struct settings_upstream *upstream = &settings->upstreams[i];

		snprintf(path, sizeof(path), "upstreams.%s.ca_file", upstream->name.at);
		look_at_roots(reading, path, upstream->ca_file);
		snprintf(path, sizeof(path), "upstreams.%s.client_certificate", upstream->name.at);
		look_at(reading, path, upstream->client_certificate);
		snprintf(path, sizeof(path), "upstreams.%s.client_key", upstream->name.at);
		if (check_gives(reading, path))
			look_at(reading, path, upstream->client_key);
		snprintf(path, sizeof(path), "upstreams.%s.credential.oauth2.token_ca_file",
			 upstream->name.at);
		look_at_roots(reading, path, upstream->credential.oauth2.token_ca_file);
	}
}

/* 0 or FAIL_MEMORY. */
static int name_services(struct settings *settings)
{
	for (size_t i = 0; i < settings->upstream_count; i++) {
		struct settings_upstream *upstream = &settings->upstreams[i];
		struct str secret = upstream->credential.secret;

		upstream->service =
			arena_printf(&settings->mem, "%.*s%s%.*s", STR_ARG(upstream->url.text),
				     secret.len ? "#" : "", STR_ARG(secret));
		upstream->former_service =
			upstream->moved_from.text.len
				? arena_printf(&settings->mem, "%.*s%s%.*s",
					       STR_ARG(upstream->moved_from.text),
					       secret.len ? "#" : "", STR_ARG(secret))
				: STR("");
		if (!upstream->service.at || !upstream->former_service.at)
			return fail(FAIL_MEMORY);
	}
	return 0;
}

int check_settings(struct reading *reading)
{
	int r;

	check_listeners(reading);
	check_data_directory(reading);
	check_pair(reading, "tls");
	check_pair(reading, "admin_tls");
	check_default_upstream(reading);
	check_loops(reading);
	check_hosts(reading);
	check_statuses(reading, node_at(reading->root, "statuses"), &reading->settings->statuses);
	check_outbox(reading);
	check_master_key(reading);
	check_store(reading);
	r = check_audit(reading);
	if (r == 0)
		r = check_accounts(reading);
	if (r != 0)
		return r;
	check_notify(reading);
	r = check_actions(reading);
	if (r == 0)
		r = check_mcp(reading);
	if (r != 0)
		return r;
	check_proxy(reading);
	check_access_lists(reading);
	check_credential_headers(reading);
	check_memory(reading);
	r = name_services(reading->settings);
	if (r != 0 || !reading->may_look)
		return r;
	check_files(reading);
	return check_notify_secrets(reading);
}

static void check_client_certificate(struct reading *reading, struct settings_upstream *upstream,
				     const struct node *map)
{
	const struct node *certificate = node_at(map, "client_certificate");
	const struct node *key = node_at(map, "client_key");

	if (key && !certificate)
		report_add(reading->report, key->place,
			   "add client_certificate, or remove client_key",
			   "client_key requires client_certificate");
	if (!key)
		upstream->client_key = upstream->client_certificate;
}

void check_upstream(struct reading *reading, struct settings_upstream *upstream,
		    const struct node *key)
{
	const struct node *connect = node_at(key->value, "connect_timeout");
	const struct node *ca_file = node_at(key->value, "ca_file");
	bool is_longer = upstream->connect_timeout_ms > upstream->timeout_ms;

	if (!node_key(key->value, STR("url")))
		report_add(reading->report, key->place,
			   key->place.line ? "add url: http://HOST:PORT"
					   : "give the address of your server with --upstream URL",
			   "the upstream %s has no url", upstream->name.at);
	upstream->has_timeout = node_at(key->value, "timeout") != NULL;
	if (!connect && is_longer)
		upstream->connect_timeout_ms = upstream->timeout_ms;
	if (connect && !connect->is_refused && !node_is_refused(key->value, "timeout") && is_longer)
		report_add(reading->report, connect->place, "lower or remove connect_timeout",
			   "connect_timeout is longer than timeout");
	if (ca_file && !ca_file->is_refused && !upstream->verify)
		report_add(reading->report, ca_file->place,
			   "remove either verify: false or ca_file",
			   "ca_file has no effect with verify: false");
	check_client_certificate(reading, upstream, key->value);
	check_credential(reading, upstream, key->value);
}

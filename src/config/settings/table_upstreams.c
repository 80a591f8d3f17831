/*
 * The settings of an upstream, including its credential. See table.c.
 */
#include "config/settings/table.h"

#define IN_UPSTREAM(member) offsetof(struct settings_upstream, member)

const struct setting setting_upstream_rows[] = {
	{.name = UPSTREAM_PREFIX "url",
	 .is_harmless = true,
	 .kind = KIND_URL,
	 .at = IN_UPSTREAM(url),
	 .example = "http://127.0.0.1:9000",
	 .is_required = true,
	 .help = "Base URL of the upstream. Its path, if any, is prefixed to each request's "
		 "path. A profile may supply it."},
	{.name = UPSTREAM_PREFIX "moved_from",
	 .kind = KIND_URL,
	 .at = IN_UPSTREAM(moved_from),
	 .example = "https://old.example.com",
	 .help = "Set it to the first `url` when the API moves to a new address. Its business "
		 "keys, locks and budgets then stay valid. Nothing is sent to it."},
	{.name = UPSTREAM_PREFIX "profile",
	 .is_harmless = true,
	 .kind = KIND_TEXT,
	 .at = IN_UPSTREAM(profile),
	 .example = "stripe",
	 .help = "API profile that supplies this upstream's settings and actions: a name from "
		 "`counterfoil config profiles`, or the path of a file. Your own settings override "
		 "the profile's, and null removes one."},
	{.name = UPSTREAM_PREFIX "hosts",
	 .is_harmless = true,
	 .kind = KIND_STRINGS,
	 .at = IN_UPSTREAM(hosts),
	 .example = "[api.example.com]",
	 .help = "Hosts that `counterfoil run` and the proxy listener intercept and send to this "
		 "upstream's url. A name without a port covers 443, 80 and the port of url. The "
		 "host of url is the default. It is also added to a list, unless the upstream has "
		 "a "
		 "stored credential or shares that host with another."},
	{.name = UPSTREAM_PREFIX "accounts",
	 .kind = KIND_ACCOUNTS,
	 .at = IN_UPSTREAM(accounts),
	 .example = "[payroll]",
	 .help = "Accounts that may use this upstream and read its stored results. Others get 403. "
		 "The default is `all`, but this setting is required with a credential or "
		 "client_certificate."},
	{.name = UPSTREAM_PREFIX "same_user",
	 .kind = KIND_BOOL,
	 .at = IN_UPSTREAM(same_user),
	 .example = "true",
	 .help = "Declares that an account's access tokens for this upstream all belong to one "
		 "user. A retry with a renewed token then gets the stored response instead of 403. "
		 "Test and live tokens then need separate data directories."},
	{.name = UPSTREAM_PREFIX "pause",
	 .kind = KIND_BOOL,
	 .at = IN_UPSTREAM(pause),
	 .example = "false",
	 .help = "Answer new protected writes with 503 not-sent while this upstream gives no "
		 "definite answers. The default is true."},
	{.name = UPSTREAM_PREFIX "health",
	 .kind = KIND_TEXT,
	 .at = IN_UPSTREAM(health),
	 .example = "/health",
	 .help = "Path below url that is tested during a pause, with a GET without credentials. "
		 "Any status below 500 passes. By default url itself is tested."},
	{.name = UPSTREAM_PREFIX "timeout",
	 .is_harmless = true,
	 .kind = KIND_DURATION,
	 .at = IN_UPSTREAM(timeout_ms),
	 .default_value = "10m",
	 .range = "10ms to 1h",
	 .help = "Timeout for one upstream request, from connecting to the last byte of the "
		 "response, or for each gap in a streamed response. A write that times out after "
		 "being sent has an unknown outcome. Unless it is set, a write with a "
		 "downstream_key is resent after 30s, for up to 10m while its client waits, and "
		 "one with finish gets at most half of what finish leaves after probe.settle."},
	{.name = UPSTREAM_PREFIX "connect_timeout",
	 .kind = KIND_DURATION,
	 .at = IN_UPSTREAM(connect_timeout_ms),
	 .default_value = "5s",
	 .range = "10ms to 5m",
	 .help = "Timeout for connecting, including DNS and the TLS handshake. The default is "
		 "capped at timeout."},
	{.name = UPSTREAM_PREFIX "idle_timeout",
	 .kind = KIND_DURATION,
	 .at = IN_UPSTREAM(idle_timeout_ms),
	 .default_value = "1s",
	 .range = "10ms to 1h",
	 .help = "How long an idle pooled connection may be reused. Keep it below the upstream's "
		 "keep-alive timeout."},
	{.name = UPSTREAM_PREFIX "ca_file",
	 .kind = KIND_PATH,
	 .at = IN_UPSTREAM(ca_file),
	 .example = "/etc/counterfoil/upstream-ca.pem",
	 .help = "CA certificates (PEM) to trust for this upstream, replacing the system roots."},
	{.name = UPSTREAM_PREFIX "verify",
	 .kind = KIND_BOOL,
	 .at = IN_UPSTREAM(verify),
	 .default_value = "true",
	 .help = "Verify the upstream's certificate and host name. Disable it only for testing."},
	{.name = UPSTREAM_PREFIX "client_certificate",
	 .kind = KIND_PATH,
	 .at = IN_UPSTREAM(client_certificate),
	 .example = "/etc/counterfoil/client.crt",
	 .help = "Client certificate chain (PEM) for mutual TLS."},
	{.name = UPSTREAM_PREFIX "client_key",
	 .kind = KIND_PATH,
	 .at = IN_UPSTREAM(client_key),
	 .example = "/etc/counterfoil/client.key",
	 .help = "Private key (PEM) for client_certificate. By default it is read from the "
		 "certificate file."},
	{.name = UPSTREAM_PREFIX "proxy",
	 .kind = KIND_PROXY,
	 .at = IN_UPSTREAM(proxy),
	 .example = "http://proxy.example.com:3128",
	 .help = "Egress proxy for this upstream: an http, https, socks5 or socks5h URL, "
		 "optionally with user:password@. The http_proxy and https_proxy environment "
		 "variables are ignored."},
	{.name = UPSTREAM_PREFIX "preserve_host",
	 .is_harmless = true,
	 .kind = KIND_BOOL,
	 .at = IN_UPSTREAM(preserve_host),
	 .default_value = "false",
	 .help = "Forward the caller's Host header instead of the host in url. Needed when "
		 "requests are signed over the host, as with AWS SigV4."},
	{.name = UPSTREAM_PREFIX "currency_digits",
	 .kind = KIND_DIGITS,
	 .at = IN_UPSTREAM(currency_digits),
	 .example = "{IDR: 0, ISK: 2}",
	 .help = "Decimal places (0 to 4) of the currencies for which this upstream differs from "
		 "ISO 4217."},
	{.name = UPSTREAM_PREFIX "max_connections",
	 .kind = KIND_COUNT,
	 .at = IN_UPSTREAM(max_connections),
	 .example = "256",
	 .range = "1 to 65536",
	 .help = "Maximum number of open connections to this upstream, across all threads. By "
		 "default the pool follows demand, as far as the open file limit and "
		 "limits.memory allow."},
	{.name = UPSTREAM_PREFIX "downstream_key",
	 .kind = KIND_SENT,
	 .at = IN_UPSTREAM(downstream_key),
	 .example = "Idempotency-Key",
	 .help = "Header in which this upstream accepts an idempotency key for every write. If "
		 "only some endpoints honour it, set it on those actions instead. In a profile it "
		 "covers only POST, and the client's own idempotency key is forwarded."},
	{.name = UPSTREAM_PREFIX "downstream_key_for",
	 .kind = KIND_DURATION,
	 .at = IN_UPSTREAM(downstream_key_ms),
	 .default_value = "24h",
	 .range = "1s to forever",
	 .help = "How long the upstream remembers an idempotency key, counted from the first "
		 "attempt. Take it from the upstream's documentation."},
	{.name = UPSTREAM_PREFIX "client_mode",
	 .kind = KIND_CHOICE,
	 .at = IN_UPSTREAM(client_mode),
	 .range = "auto | native | transparent",
	 .example = "transparent",
	 .help = "Overrides client_mode for this upstream. With a profile it is `transparent`, "
		 "unless the top-level setting is given."},
	{.name = UPSTREAM_PREFIX "reads",
	 .is_harmless = true,
	 .kind = KIND_ROUTES,
	 .at = IN_UPSTREAM(reads),
	 .example = "[POST /search]",
	 .help = "Adds to the top-level reads, for this upstream only."},
	{.name = UPSTREAM_PREFIX "graphql",
	 .is_harmless = true,
	 .kind = KIND_ROUTE_PATHS,
	 .at = IN_UPSTREAM(graphql),
	 .example = "[/graphql]",
	 .help = "Adds to the top-level graphql, for this upstream only."},
	{.name = UPSTREAM_PREFIX "websockets",
	 .kind = KIND_ROUTE_PATHS,
	 .at = IN_UPSTREAM(websockets),
	 .example = "[/events]",
	 .help = "Adds to the top-level websockets, for this upstream only."},
	{.name = UPSTREAM_PREFIX "creates",
	 .kind = KIND_ROUTES,
	 .at = IN_UPSTREAM(creates),
	 .example = "[PUT /tickets/update_many]",
	 .help = "Undeclared routes where a repeat has a second effect, such as a PUT that "
		 "appends. Also list a GET route that the upstream runs like a POST. That GET then "
		 "cannot bypass an action or `undeclared: deny`."},
	{.name = UPSTREAM_PREFIX "base_paths",
	 .kind = KIND_ROUTE_PATHS,
	 .at = IN_UPSTREAM(base_paths),
	 .example = "[\"/tenants/{tenant}\"]",
	 .help = "Other prefixes of the same API. With [/api/v3], the route POST /issues also "
		 "matches POST /api/v3/issues. A probe uses the prefix of its write."},
	{.name = UPSTREAM_PREFIX "failed_when",
	 .kind = KIND_CONDITIONS,
	 .at = IN_UPSTREAM(errors.failed_when),
	 .example = "[{at: /ok, is: false}]",
	 .help = "Like an action's failed_when, for every write to this upstream. A GraphQL "
		 "response counts only if each of its errors matches and no mutation can have "
		 "executed."},
	{.name = UPSTREAM_PREFIX "unknown_when",
	 .kind = KIND_CONDITIONS,
	 .at = IN_UPSTREAM(errors.unknown_when),
	 .example = "[{at: /error, is: internal_error}]",
	 .help = "Like an action's unknown_when, for every write to this upstream."},
	{.name = UPSTREAM_PREFIX "not_sent_when",
	 .kind = KIND_CONDITIONS,
	 .at = IN_UPSTREAM(errors.not_sent_when),
	 .example = "[{status: 403, header: X-RateLimit-Remaining, is: 0}]",
	 .help = "Like an action's not_sent_when, for every write to this upstream."},
	{.name = UPSTREAM_PREFIX "auth_check",
	 .kind = KIND_TEXT,
	 .at = IN_UPSTREAM(auth_check),
	 .example = "/v1/me",
	 .help = "Overrides auth.check.get for this upstream. `none` disables the check."},
	{.name = UPSTREAM_PREFIX "credential",
	 .kind = KIND_SECRET,
	 .at = IN_UPSTREAM(credential.secret),
	 .example = "service_key",
	 .help = "Shorthand for credential.secret."},
	{.name = CREDENTIAL_PREFIX "secret",
	 .kind = KIND_SECRET,
	 .at = IN_UPSTREAM(credential.secret),
	 .example = "service_key",
	 .help = "Name of the secret, stored with `counterfoil secret set`, that the gateway "
		 "uses to authenticate to this upstream. The caller's Authorization header is "
		 "then not forwarded."},
	{.name = CREDENTIAL_PREFIX "file",
	 .kind = KIND_PATH,
	 .at = IN_UPSTREAM(credential.file),
	 .example = "/run/secrets/token",
	 .help = "File that contains the secret, in place of credential.secret. A change applies "
		 "within a second. While the file is empty or missing, the gateway warns and keeps "
		 "the last value."},
	{.name = CREDENTIAL_PREFIX "as",
	 .kind = KIND_CHOICE,
	 .at = IN_UPSTREAM(credential.as),
	 .default_value = "bearer",
	 .range = "bearer | basic | header",
	 .help = "How the secret is sent. `bearer` sends it as a bearer token. `basic` uses HTTP "
		 "Basic authentication, with a secret of the form user:password. `header` sends "
		 "it unchanged in credential.header."},
	{.name = CREDENTIAL_PREFIX "header",
	 .kind = KIND_CREDENTIAL_HEADER,
	 .at = IN_UPSTREAM(credential.header),
	 .example = "X-Api-Key",
	 .help = "Header that carries the secret when credential.as is `header`."},
	{.name = CREDENTIAL_PREFIX "allow_unauthenticated",
	 .kind = KIND_BOOL,
	 .at = IN_UPSTREAM(credential.allow_unauthenticated),
	 .default_value = "false",
	 .help = "Confirm that anyone who can reach the gateway may use this credential. "
		 "Silences the warning given with accounts.from: credential, which does not "
		 "authenticate callers."},
	{.name = OAUTH2_PREFIX "token_url",
	 .kind = KIND_ENDPOINT,
	 .at = IN_UPSTREAM(credential.oauth2.token_url),
	 .example = "https://login.example.com/oauth/token",
	 .is_required = true,
	 .help = "Token endpoint for the OAuth 2.0 client credentials grant, with "
		 "credential.secret as the client secret. Must be https, except on loopback. The "
		 "path and query are used as written."},
	{.name = OAUTH2_PREFIX "client_id",
	 .kind = KIND_TEXT,
	 .at = IN_UPSTREAM(credential.oauth2.client_id),
	 .example = "counterfoil",
	 .is_required = true,
	 .help = "The gateway's OAuth client ID."},
	{.name = OAUTH2_PREFIX "auth",
	 .kind = KIND_CHOICE,
	 .at = IN_UPSTREAM(credential.oauth2.auth),
	 .default_value = "basic",
	 .range = "basic | post",
	 .help = "How the client secret is sent. `basic` uses the Authorization header and "
		 "`post` uses the request body."},
	{.name = OAUTH2_PREFIX "scope",
	 .kind = KIND_TEXT,
	 .at = IN_UPSTREAM(credential.oauth2.scope),
	 .example = "payments.write payments.read",
	 .help = "OAuth scope to request."},
	{.name = OAUTH2_PREFIX "audience",
	 .kind = KIND_TEXT,
	 .at = IN_UPSTREAM(credential.oauth2.audience),
	 .example = "https://api.example.com",
	 .help = "Audience to request, if the token endpoint requires one."},
	{.name = OAUTH2_PREFIX "timeout",
	 .kind = KIND_DURATION,
	 .at = IN_UPSTREAM(credential.oauth2.timeout_ms),
	 .default_value = "10s",
	 .range = "10ms to 5m",
	 .help = "Timeout for fetching an access token. Requests waiting for the token are not "
		 "sent if it is exceeded."},
	{.name = OAUTH2_PREFIX "token_ca_file",
	 .kind = KIND_PATH,
	 .at = IN_UPSTREAM(credential.oauth2.token_ca_file),
	 .example = "/etc/counterfoil/login-ca.pem",
	 .help = "CA certificates (PEM) to trust for the token endpoint, replacing the system "
		 "roots."},
};
const size_t setting_upstream_row_count =
	sizeof(setting_upstream_rows) / sizeof(setting_upstream_rows[0]);

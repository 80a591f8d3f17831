/*
 * The table of settings: its general rows.
 *
 * A new setting is a row here and a member in settings.h; reading it, its default, its
 * place in the example, in the manual and in the schema follow from the row. Rows of one
 * section stand together, in the order in which people read about them; those of
 * upstreams, actions and MCP are in table_*.c.
 */
#include "config/settings/table.h"

#define IN(member) offsetof(struct settings, member)

static const struct setting listener_rows[] = {
	{.name = "version",
	 .is_harmless = true,
	 .kind = KIND_COUNT,
	 .at = IN(version),
	 .default_value = "2",
	 .range = "2 to 2",
	 .help = "The format of this file. It is required."},
	{.name = "listen",
	 .kind = KIND_ADDRESS,
	 .at = IN(listen),
	 .default_value = SETTINGS_DEFAULT_LISTEN,
	 .needs_restart = true,
	 .help = "Address of the data listener, which clients connect to. Port 0 picks a free "
		 "port."},
	{.name = "admin",
	 .kind = KIND_ADDRESS,
	 .at = IN(admin),
	 .default_value = "127.0.0.1:8081",
	 .needs_restart = true,
	 .help = "Address of the admin listener, which serves the admin API, console, metrics "
		 "and health checks. A non-loopback address requires admin_tls or insecure."},
	{.name = "data",
	 .is_harmless = true,
	 .kind = KIND_PATH,
	 .at = IN(data),
	 .default_value = "./counterfoil-data",
	 .needs_restart = true,
	 .help = "Directory for all stored data. Only one gateway can use it at a time. `serve` "
		 "resolves the file's relative paths from its working directory. `run` and `mcp` "
		 "resolve them from the file's directory."},
	{.name = "store",
	 .kind = KIND_TEXT,
	 .at = IN(store_url),
	 .default_value = "sqlite",
	 .needs_restart = true,
	 .help = "Storage engine: `sqlite`, in the data directory, or a libpq URL such as "
		 "postgresql://USER@HOST/DATABASE. Gateways that share a database need the same "
		 "master_key."},
	{.name = "store_lease",
	 .kind = KIND_DURATION,
	 .at = IN(store_lease_ms),
	 .default_value = "15s",
	 .range = "1s to 5m",
	 .needs_restart = true,
	 .help = "How long this gateway may be out of contact with PostgreSQL before the others "
		 "mark its in-flight operations unknown."},
	{.name = "allow_async_replication",
	 .kind = KIND_BOOL,
	 .at = IN(allow_async_replication),
	 .default_value = "false",
	 .needs_restart = true,
	 .help = "Accept a PostgreSQL server whose replicas are all asynchronous. A failover to "
		 "such a replica loses recent idempotency keys, so retries can execute twice."},
	{.name = "never_promoted",
	 .kind = KIND_STRINGS,
	 .at = IN(never_promoted),
	 .default_value = "[]",
	 .example = "[wal_archive, \"reporting_*\"]",
	 .needs_restart = true,
	 .help = "Application names or replication slots of PostgreSQL archivers and read replicas "
		 "that never become the primary, so they may be asynchronous. `*` matches any "
		 "text."},
	{.name = "threads",
	 .kind = KIND_THREADS,
	 .at = IN(threads),
	 .default_value = "cores",
	 .range = "1 to 64",
	 .needs_restart = true,
	 .help = "Number of threads that serve requests. `cores` uses one per available CPU."},
	{.name = "tls.certificate",
	 .kind = KIND_PATH,
	 .at = IN(tls.certificate),
	 .example = "/etc/counterfoil/gate.crt",
	 .help = "Certificate chain (PEM) for the data listener. Setting it enables TLS."},
	{.name = "tls.key",
	 .kind = KIND_PATH,
	 .at = IN(tls.key),
	 .example = "/etc/counterfoil/gate.key",
	 .help = "Private key (PEM) for tls.certificate."},
	{.name = "admin_tls.certificate",
	 .kind = KIND_PATH,
	 .at = IN(admin_tls.certificate),
	 .example = "/etc/counterfoil/admin.crt",
	 .help = "Certificate chain (PEM) for the admin listener. Setting it enables TLS."},
	{.name = "admin_tls.key",
	 .kind = KIND_PATH,
	 .at = IN(admin_tls.key),
	 .example = "/etc/counterfoil/admin.key",
	 .help = "Private key (PEM) for admin_tls.certificate."},
	{.name = "insecure",
	 .kind = KIND_BOOL,
	 .at = IN(insecure),
	 .default_value = "false",
	 .help = "Allow the admin listener on a non-loopback address without TLS. Use it only "
		 "when a proxy or the network protects the listener."},
	{.name = "trusted_proxies",
	 .kind = KIND_NETWORKS,
	 .at = IN(trusted_proxies),
	 .default_value = "[]",
	 .example = "[127.0.0.1, 10.0.0.0/8, \"fd00::/8\"]",
	 .help = "IP addresses and CIDR ranges whose X-Forwarded-* headers are forwarded. For "
		 "other clients the gateway replaces these headers."},
	{.name = "proxy.listen",
	 .kind = KIND_ADDRESS,
	 .at = IN(proxy.listen),
	 .example = "127.0.0.1:8082",
	 .needs_restart = true,
	 .help = "Address of the proxy listener, which intercepts the upstreams' hosts for agents "
		 "on other machines. It is plain HTTP, and needs accounts.from: key or jwt."},
	{.name = "proxy.tunnel",
	 .kind = KIND_STRINGS,
	 .at = IN(proxy.tunnel),
	 .example = "[models.example.com]",
	 .help = "Other hosts that agents may reach through the proxy listener, which neither "
		 "decrypts nor protects them. A name without a port covers 443 and 80. "
		 "\"*.example.com\" covers every subdomain that is not an upstream's host."},
};

static const struct setting general_rows[] = {
	{.name = "accounts.from",
	 .kind = KIND_CHOICE,
	 .at = IN(accounts.from),
	 .default_value = "key",
	 .range = "credential | key | jwt | header",
	 .help = "Where a listener gets a request's account. `key` uses an API key from "
		 "`counterfoil key create`, sent as a bearer token or in Counterfoil-Key. `jwt` "
		 "uses a claim of a verified JWT. `header` uses a header that a trusted proxy "
		 "sets. `credential` makes each distinct credential an account, without verifying "
		 "it."},
	{.name = "accounts.credential_headers",
	 .kind = KIND_HEADER_NAMES,
	 .at = IN(accounts.credential_headers),
	 .example = "[X-Api-Key]",
	 .help = "Headers besides Authorization that carry the caller's credential, such as "
		 "X-Api-Key. A request with another value is another caller's."},
	{.name = "accounts.tenant_headers",
	 .kind = KIND_HEADER_NAMES,
	 .at = IN(accounts.tenant_headers),
	 .example = "[X-Workspace]",
	 .help = "Headers that select a tenant, such as Stripe-Account. Each value has its own "
		 "business keys and stored responses. Approvers see the value."},
	{.name = "accounts.credential_changed",
	 .kind = KIND_CHOICE,
	 .at = IN(accounts.credential_changed),
	 .default_value = "reject",
	 .range = "reject | allow",
	 .help = "With accounts.from: credential, how to handle a retry that has the same "
		 "idempotency key and a new credential. `reject` returns 409 credential-changed. "
		 "`allow` treats it as another account's request, which can execute the write "
		 "twice."},
	{.name = "accounts.anonymous_responses",
	 .kind = KIND_CHOICE,
	 .at = IN(accounts.anonymous_responses),
	 .default_value = "allow",
	 .range = "allow | deny",
	 .help = "Whether the status API returns the response to a request without a recognised "
		 "credential. With `deny`, only repeating the request returns it."},
	{.name = "accounts.jwt.jwks",
	 .kind = KIND_TEXT,
	 .at = IN(accounts.jwt.jwks),
	 .example = "https://id.example.com/.well-known/jwks.json",
	 .help = "File or URL of the issuer's JSON Web Key Set. A file is reloaded when it "
		 "changes. A URL must be https, except on loopback. If loading fails, the last "
		 "valid set stays in use."},
	{.name = "accounts.jwt.ca_file",
	 .kind = KIND_PATH,
	 .at = IN(accounts.jwt.ca_file),
	 .example = "/etc/counterfoil/issuer-ca.pem",
	 .help = "CA certificates (PEM) to trust for the JWKS URL, replacing the system roots."},
	{.name = "accounts.jwt.refresh",
	 .kind = KIND_DURATION,
	 .at = IN(accounts.jwt.refresh_ms),
	 .default_value = "10m",
	 .range = "1s to 24h",
	 .help = "How often the JWKS URL is fetched. An unknown signing key triggers an earlier "
		 "fetch."},
	{.name = "accounts.jwt.issuer",
	 .kind = KIND_TEXT,
	 .at = IN(accounts.jwt.issuer),
	 .example = "https://id.example.com",
	 .help = "Required value of the iss claim, compared exactly."},
	{.name = "accounts.jwt.audience",
	 .kind = KIND_TEXT,
	 .at = IN(accounts.jwt.audience),
	 .example = "counterfoil",
	 .help = "Value that the audience claim must equal or contain."},
	{.name = "accounts.jwt.audience_claim",
	 .kind = KIND_TEXT,
	 .at = IN(accounts.jwt.audience_claim),
	 .default_value = "aud",
	 .help = "The claim that contains the audience. Amazon Cognito access tokens use "
		 "client_id."},
	{.name = "accounts.jwt.account_claim",
	 .kind = KIND_TEXT,
	 .at = IN(accounts.jwt.account_claim),
	 .example = "org_id",
	 .help = "Claim that identifies the account, as a name or a JSON pointer."},
	{.name = "accounts.jwt.agent_claim",
	 .kind = KIND_TEXT,
	 .at = IN(accounts.jwt.agent_claim),
	 .default_value = "sub",
	 .help = "Claim that identifies the agent within the account, as a name or a JSON "
		 "pointer."},
	{.name = "accounts.jwt.require",
	 .kind = KIND_CLAIMS,
	 .at = IN(accounts.jwt.required),
	 .example = "{/kubernetes.io/namespace: [payroll, support]}",
	 .help = "Claims that a JWT must have, each with its allowed values. A claim is a name or "
		 "a JSON pointer, and values are compared exactly. The proxy listener needs at "
		 "least one."},
	{.name = "accounts.jwt.tolerance",
	 .kind = KIND_DURATION,
	 .at = IN(accounts.jwt.tolerance_ms),
	 .default_value = "30s",
	 .range = "0s to 5m",
	 .help = "Allowed clock skew between the issuer and the gateway."},
	{.name = "accounts.header.account",
	 .kind = KIND_HEADER,
	 .at = IN(accounts.header.account),
	 .example = "X-Account",
	 .help = "Header that identifies the account. It is accepted only from "
		 "accounts.header.trusted."},
	{.name = "accounts.header.agent",
	 .kind = KIND_HEADER,
	 .at = IN(accounts.header.agent),
	 .example = "X-Agent",
	 .help = "Header that identifies the agent within the account. Without it, each account "
		 "has one agent."},
	{.name = "accounts.header.trusted",
	 .kind = KIND_NETWORKS,
	 .at = IN(accounts.header.trusted),
	 .example = "[127.0.0.1, 10.0.0.0/8]",
	 .help = "IP addresses and CIDR ranges allowed to set the account and agent headers. "
		 "Requests from other addresses get 401. Neither header is forwarded upstream."},

	{.name = "auth.check.get",
	 .kind = KIND_TEXT,
	 .at = IN(auth.check.get),
	 .example = "/v1/me",
	 .help = "Upstream path that says whether a caller's credential is still valid (2xx) or "
		 "not (401 or 403). The gateway requests it before a replay or a status API "
		 "response."},
	{.name = "auth.check.cache",
	 .kind = KIND_DURATION,
	 .at = IN(auth.check.cache_ms),
	 .default_value = "30s",
	 .range = "0s to 1h",
	 .help = "How long a successful credential check is cached. Failures are not cached."},
	{.name = "auth.check.timeout",
	 .kind = KIND_DURATION,
	 .at = IN(auth.check.timeout_ms),
	 .default_value = "5s",
	 .range = "10ms to 5m",
	 .help = "Timeout for one credential check."},
	{.name = "auth.check.if_unknown",
	 .kind = KIND_CHOICE,
	 .at = IN(auth.check.if_unknown),
	 .default_value = "refuse",
	 .range = "refuse | allow",
	 .help = "What to do when the check is inconclusive. `refuse` returns 503, and the caller "
		 "can retry. `allow` serves the request."},

	{.name = "tokens.header",
	 .is_harmless = true,
	 .kind = KIND_HEADER,
	 .at = IN(tokens.header),
	 .default_value = "Idempotency-Key",
	 .help = "Request header that carries the idempotency key. If this is not set, "
		 "X-Idempotency-Key also counts."},
	{.name = "tokens.ignore_headers",
	 .is_harmless = true,
	 .kind = KIND_HEADER_NAMES,
	 .at = IN(tokens.ignore_headers),
	 .example = "[X-Worker, X-Debug-*]",
	 .help = "Headers that may differ between a request and its retries or status queries, in "
		 "addition to built-in ones such as request ids and dates. A final `*` matches any "
		 "text. Never list a header that identifies a caller."},
	{.name = "tokens.ignore_cookies",
	 .kind = KIND_HEADER_NAMES,
	 .at = IN(tokens.ignore_cookies),
	 .example = "[lb_node]",
	 .help = "Cookies that a retry may change, in addition to built-in routing and analytics "
		 "cookies."},
	{.name = "tokens.retention",
	 .kind = KIND_DURATION,
	 .at = IN(tokens.retention_ms),
	 .default_value = "24h",
	 .range = "100ms to forever",
	 .help = "How long a finished operation is stored and replayed. A business key lasts for "
		 "unique.for instead. An unknown write is kept until it is resolved."},
	{.name = "tokens.tombstones",
	 .kind = KIND_DURATION,
	 .at = IN(tokens.tombstones_ms),
	 .default_value = "30d",
	 .range = "0s to forever",
	 .help = "How long an idempotency key is still rejected after its retention ends, so that "
		 "a late retry cannot execute again."},
	{.name = "tokens.max_wait",
	 .is_harmless = true,
	 .kind = KIND_DURATION,
	 .at = IN(tokens.max_wait_ms),
	 .default_value = "60s",
	 .range = "0s to 10m",
	 .help = "Longest wait for an earlier request, an approval or a queue, as with `Prefer: "
		 "wait=N`. It does not limit the wait for the upstream's response to the request "
		 "itself; the upstream's timeout does."},
	{.name = "tokens.max_waiters",
	 .kind = KIND_COUNT,
	 .at = IN(tokens.max_waiters),
	 .default_value = "1000",
	 .range = "0 to 1000000",
	 .help = "Maximum number of waiting requests. Further requests get an immediate "
		 "response."},

	{.name = "undeclared",
	 .is_harmless = true,
	 .kind = KIND_CHOICE,
	 .at = IN(undeclared),
	 .example = "keyed",
	 .range = "pass | deny | record | keyed",
	 .help = "How to handle writes that match no action. `record` sends and records each one, "
		 "so a retry executes again. `keyed` protects those with an idempotency key and "
		 "records the rest. `pass` only sends them, and `deny` rejects them. The "
		 "default is `keyed` on the data listener, and `record` for runs, wrappers and the "
		 "proxy listener. It is required with a stored credential or an approval."},
	{.name = "old_keys",
	 .kind = KIND_CHOICE,
	 .at = IN(old_keys),
	 .default_value = "check",
	 .range = "check | own | ignore",
	 .help = "Whether a background gateway counts the business keys, locks and budgets of "
		 "`serve` or a very old store as this file's. `check` decides by where each write "
		 "went, and rejects a request if that is unclear."},
	{.name = "reads",
	 .is_harmless = true,
	 .kind = KIND_ROUTES,
	 .at = IN(reads),
	 .default_value = "[]",
	 .example = "[POST /search]",
	 .help = "Routes that only read despite their method, such as POST /v1/search. They are "
		 "always forwarded."},
	{.name = "graphql",
	 .is_harmless = true,
	 .kind = KIND_ROUTE_PATHS,
	 .at = IN(graphql),
	 .default_value = "[]",
	 .example = "[/graphql]",
	 .help = "Paths of GraphQL endpoints. Queries are forwarded as reads; mutations and "
		 "ambiguous requests count as writes."},
	{.name = "websockets",
	 .kind = KIND_ROUTE_PATHS,
	 .at = IN(websockets),
	 .default_value = "[]",
	 .example = "[/events]",
	 .help = "Paths at which WebSockets are allowed. No rule applies to their messages. A path "
		 "must be listed if it could bypass a rule, such as an action or `undeclared: "
		 "deny`. An upstream with a stored credential has no WebSockets."},
	{.name = "client_mode",
	 .kind = KIND_CHOICE,
	 .at = IN(client_mode),
	 .default_value = "transparent",
	 .range = "auto | native | transparent",
	 .help = "`native` answers a pending write with the gateway's own statuses, such as 202. "
		 "`transparent` waits for the result, relays upstream errors and never gives an "
		 "unsent request a 2xx. `auto` is transparent only for recognised SDKs."},
	{.name = "error_format",
	 .is_harmless = true,
	 .kind = KIND_CHOICE,
	 .at = IN(error_format),
	 .range = "problem | json",
	 .example = "json",
	 .help = "With `json`, the gateway's errors are sent as application/json unless Accept "
		 "names application/problem+json, and also have their text in `description`. Some "
		 "SDKs show it only then. Defaults to `problem`."},
	{.name = "statuses.not_sent",
	 .kind = KIND_STATUSES,
	 .at = IN(statuses.not_sent),
	 .default_value = "[429]",
	 .range = "300 to 599",
	 .help = "Upstream statuses that prove the request was not executed, so its retry is sent. "
		 "Add 503 only if no proxy or timeout handler can return it after the write. A "
		 "status listed in one of these lists is removed from the defaults of the others."},
	{.name = "statuses.unknown",
	 .kind = KIND_STATUSES,
	 .at = IN(statuses.unknown),
	 .default_value = "[408, 500, 502, 503, 504]",
	 .range = "300 to 599",
	 .help = "Upstream statuses after which the outcome is unknown. Unregistered 5xx statuses, "
		 "such as 520, are treated like 500. 503 is unknown unless another list has it."},
	{.name = "statuses.completed",
	 .kind = KIND_STATUSES,
	 .at = IN(statuses.completed),
	 .default_value = "[]",
	 .range = "300 to 399",
	 .example = "[302]",
	 .help = "Redirect statuses that mean success, such as a 302 after a form post."},
	{.name = "statuses.failed",
	 .kind = KIND_STATUSES,
	 .at = IN(statuses.failed),
	 .default_value = "[]",
	 .range = "300 to 599",
	 .example = "[402]",
	 .help = "Statuses that prove the operation failed, even after an earlier attempt that "
		 "may have executed."},

	{.name = "outbox.max_waiting",
	 .kind = KIND_COUNT,
	 .at = IN(outbox.max_waiting),
	 .default_value = "100000",
	 .range = "1 to 10000000",
	 .help = "Maximum number of operations queued for background dispatch, from the outbox "
		 "or a lock's wait queue. Further requests get 503."},
	{.name = "outbox.concurrency",
	 .kind = KIND_COUNT,
	 .at = IN(outbox.concurrency),
	 .default_value = "16",
	 .range = "1 to 1024",
	 .help = "Maximum number of concurrent background requests per upstream."},
	{.name = "outbox.attempts",
	 .kind = KIND_COUNT,
	 .at = IN(outbox.attempts),
	 .default_value = "20",
	 .range = "1 to 1000",
	 .help = "Number of consecutive attempts that were definitely not executed before the "
		 "gateway gives up on an operation."},
	{.name = "outbox.first_pause",
	 .kind = KIND_DURATION,
	 .at = IN(outbox.first_pause_ms),
	 .default_value = "1s",
	 .range = "10ms to 1h",
	 .help = "Delay before the first retry. It doubles after each attempt."},
	{.name = "outbox.max_pause",
	 .kind = KIND_DURATION,
	 .at = IN(outbox.max_pause_ms),
	 .default_value = "10m",
	 .range = "10ms to 24h",
	 .help = "Maximum delay between retries."},

	{.name = "notify.url",
	 .kind = KIND_ENDPOINT,
	 .at = IN(notify.url),
	 .example = "https://chat.example.com/hooks/approvals",
	 .help = "Where notifications are posted: your own webhook, a Slack incoming webhook or an "
		 "ntfy topic. Deliveries are retried with backoff."},
	{.name = "notify.format",
	 .kind = KIND_CHOICE,
	 .at = IN(notify.format),
	 .default_value = "webhook",
	 .range = "webhook | slack | ntfy",
	 .help = "`webhook` posts one JSON event at a time, signed according to Standard Webhooks. "
		 "`slack` and `ntfy` post a readable message with a link to the console, and "
		 "summarize a burst in one message."},
	{.name = "notify.events",
	 .kind = KIND_WORDS,
	 .at = IN(notify.event_names),
	 .example = "[approvals, unknown, restore, pause, caps]",
	 .help = "What to report: approval requests, unknown outcomes that reconciliation cannot "
		 "settle, the pause after a restore, an upstream's pause, and a cap's first "
		 "refusal in a period. Defaults to all five for slack and ntfy, and to approvals, "
		 "pause and caps for a webhook."},
	{.name = "notify.unknown_after",
	 .kind = KIND_DURATION,
	 .at = IN(notify.unknown_after_ms),
	 .default_value = "2m",
	 .range = "10ms to 24h",
	 .help = "How long reconciliation may try, after probe.settle, before an unknown outcome "
		 "is "
		 "reported. An outcome that cannot be reconciled is reported at once."},
	{.name = "notify.token_file",
	 .kind = KIND_PATH,
	 .at = IN(notify.token_file),
	 .example = "/etc/counterfoil/ntfy.token",
	 .help = "File with an ntfy access token for a protected topic, readable only by its "
		 "owner."},
	{.name = "notify.secret_file",
	 .kind = KIND_PATH,
	 .at = IN(notify.secret_file),
	 .example = "/etc/counterfoil/notify.secret",
	 .help = "File with the webhook signing secret (whsec_ followed by base64), readable "
		 "only by its owner. To rotate it, list two secrets on separate lines; both "
		 "sign."},
	{.name = "notify.ca_file",
	 .kind = KIND_PATH,
	 .at = IN(notify.ca_file),
	 .example = "/etc/counterfoil/notify-ca.pem",
	 .help = "CA certificates (PEM) to trust for notify.url, replacing the system roots."},
	{.name = "notify.timeout",
	 .kind = KIND_DURATION,
	 .at = IN(notify.timeout_ms),
	 .default_value = "10s",
	 .range = "10ms to 5m",
	 .help = "Timeout for one delivery."},
	{.name = "console.url",
	 .kind = KIND_URL,
	 .at = IN(console.url),
	 .example = "https://gate.example.com:8081",
	 .help = "Public URL of the admin console, used for links in notifications."},
	{.name = "preview.requests",
	 .kind = KIND_BOOL,
	 .at = IN(preview.requests),
	 .default_value = "true",
	 .help = "Show operators the requests of unknown writes, held retries and possible "
		 "repeats. Values that look like credentials are masked. A preview is limited in "
		 "size, encrypted at rest and purged with its operation."},

	{.name = "limits.max_body",
	 .kind = KIND_SIZE,
	 .at = IN(limits.max_body),
	 .default_value = "1MiB",
	 .range = "1 to 1GiB",
	 .help = "Maximum body size of a protected request, before and after decompression. "
		 "Larger requests get 413. If it is not set, wrapped MCP tools take 32 MiB."},
	{.name = "limits.max_response",
	 .kind = KIND_SIZE,
	 .at = IN(limits.max_response),
	 .default_value = "1MiB",
	 .range = "0 to 1GiB",
	 .help = "Maximum response size stored for replay. A larger response is relayed in full, "
		 "but only its status, headers, length and digest are stored."},
	{.name = "limits.max_head",
	 .kind = KIND_SIZE,
	 .at = IN(limits.max_head),
	 .default_value = "32KiB",
	 .range = "1KiB to 128KiB",
	 .help = "Maximum combined size of the request line and headers. Larger requests get "
		 "431."},
	{.name = "limits.memory",
	 .kind = KIND_SIZE,
	 .at = IN(limits.memory),
	 .default_value = "256MiB",
	 .range = "1MiB to 1024GiB",
	 .help = "Memory budget for all requests together; beyond it, new requests get 503. The "
		 "default grows to sixteen times the largest max_body."},
	{.name = "limits.request_memory",
	 .kind = KIND_SIZE,
	 .at = IN(limits.request_memory),
	 .default_value = "32MiB",
	 .range = "64KiB to 16GiB",
	 .help = "Maximum memory for parsing one request; requests that need more get 413. It "
		 "must be at least twice max_body. The default grows to eight times the largest "
		 "max_body."},
	{.name = "limits.max_connections",
	 .kind = KIND_COUNT,
	 .at = IN(limits.max_connections),
	 .default_value = "16000",
	 .range = "1 to 1000000",
	 .help = "Maximum number of open client connections."},
	{.name = "limits.idle_timeout",
	 .kind = KIND_DURATION,
	 .at = IN(limits.idle_timeout_ms),
	 .default_value = "60s",
	 .range = "100ms to 24h",
	 .help = "How long an idle client connection stays open between requests."},
	{.name = "limits.head_timeout",
	 .kind = KIND_DURATION,
	 .at = IN(limits.head_timeout_ms),
	 .default_value = "10s",
	 .range = "100ms to 1h",
	 .help = "Timeout for receiving the request line and headers. Slower requests get 408."},
	{.name = "limits.body_timeout",
	 .kind = KIND_DURATION,
	 .at = IN(limits.body_timeout_ms),
	 .default_value = "30s",
	 .range = "100ms to 1h",
	 .help = "How long a request body can stall before the request gets 408."},
	{.name = "limits.stream_timeout",
	 .kind = KIND_DURATION,
	 .at = IN(limits.stream_timeout_ms),
	 .default_value = "24h",
	 .range = "1s to forever",
	 .help = "Maximum total duration of a response that is forwarded as it arrives. The "
		 "upstream's timeout limits the gaps in it."},
	{.name = "limits.websocket_idle_timeout",
	 .kind = KIND_DURATION,
	 .at = IN(limits.websocket_idle_ms),
	 .default_value = "1h",
	 .range = "1s to 30d",
	 .help = "How long a WebSocket stays open without traffic in either direction."},
	{.name = "limits.drain_timeout",
	 .kind = KIND_DURATION,
	 .at = IN(limits.drain_timeout_ms),
	 .default_value = "30s",
	 .range = "0s to 1h",
	 .help = "How long the gateway waits for in-flight requests after SIGTERM. Writes still "
		 "in flight after that have an unknown outcome."},

	{.name = "master_key.file",
	 .kind = KIND_PATH,
	 .at = IN(master_key.file),
	 .example = "/etc/counterfoil/master.key",
	 .help = "File with the master key for encryption at rest (32 bytes or 64 hex digits), "
		 "readable only by its owner. If no master_key setting is given, the first start "
		 "creates keys/master.key in the data directory, so anyone with a copy of that "
		 "directory can decrypt it. Back up the master key separately."},
	{.name = "master_key.credential",
	 .kind = KIND_TEXT,
	 .at = IN(master_key.credential),
	 .example = "counterfoil-master",
	 .help = "Name of a systemd credential (LoadCredentialEncrypted=) that contains the master "
		 "key, in place of master_key.file."},
	{.name = "master_key.passphrase_file",
	 .kind = KIND_PATH,
	 .at = IN(master_key.passphrase_file),
	 .example = "/run/secrets/counterfoil-passphrase",
	 .help = "File with a passphrase of at least 12 bytes, from which the master key is "
		 "derived with Argon2id. It is read at start-up and on reload."},

	{.name = "audit.origin",
	 .kind = KIND_TEXT,
	 .at = IN(audit.origin),
	 .example = "counterfoil.example.com/payments",
	 .needs_restart = true,
	 .help = "Name of the audit log, used in its checkpoints and signing key. It cannot "
		 "contain spaces or +, and cannot change once the log exists. By default a name "
		 "is generated for each new data directory."},
	{.name = "audit.checkpoint_entries",
	 .kind = KIND_COUNT,
	 .at = IN(audit.checkpoint_entries),
	 .default_value = "1000",
	 .range = "1 to 1000000",
	 .needs_restart = true,
	 .help = "Sign a checkpoint after this many new audit entries."},
	{.name = "audit.checkpoint_interval",
	 .kind = KIND_DURATION,
	 .at = IN(audit.checkpoint_interval_ms),
	 .default_value = "10s",
	 .range = "100ms to 1h",
	 .needs_restart = true,
	 .help = "Also sign a checkpoint this long after the previous one, if there are new "
		 "entries. Until a checkpoint covers an entry, someone with access to the "
		 "machine could alter it undetected."},
	{.name = "audit.anchors",
	 .kind = KIND_ANCHORS,
	 .at = IN(audit.anchors),
	 .example = "[/mnt/elsewhere/counterfoil, https://anchor.example.com/counterfoil]",
	 .needs_restart = true,
	 .help = "Directories and URLs that receive a copy of each checkpoint. Use storage that "
		 "this machine's owner cannot rewrite, and do not share it between gateways. A URL "
		 "must be https except on loopback. The gateway does not start from a data "
		 "directory older than its anchors."},
	{.name = "audit.witnesses",
	 .kind = KIND_WITNESSES,
	 .at = IN(audit.witnesses),
	 .example = "[https://witness.example.com "
		    "witness.example.com+7e62d793+BHm1Vi6P5lT5QHixEuipi6eQH4U65pW+1+DjkQutBJZk]",
	 .needs_restart = true,
	 .help = "Witnesses (c2sp.org/tlog-witness) that cosign each checkpoint after verifying "
		 "that the log is append-only. Each entry is the base URL for /add-checkpoint, a "
		 "space and the witness's public key."},

	{.name = "audit.rotate",
	 .kind = KIND_DURATION,
	 .at = IN(audit.rotate_ms),
	 .default_value = "forever",
	 .range = "1m to forever",
	 .needs_restart = true,
	 .help = "How often the audit log starts a new key epoch and erases the old signing key. "
		 "If only `audit.keep` is set, the default is a quarter of it."},
	{.name = "audit.keep",
	 .kind = KIND_DURATION,
	 .at = IN(audit.keep_ms),
	 .default_value = "forever",
	 .range = "1m to forever",
	 .needs_restart = true,
	 .help = "How long an epoch's entries are kept after it ends. Its data key and entries "
		 "are then deleted; the log still verifies."},
	{.name = "audit.key_directory",
	 .kind = KIND_PATH,
	 .at = IN(audit.key_directory),
	 .example = "/mnt/shared/counterfoil-keys",
	 .needs_restart = true,
	 .help = "With a PostgreSQL store, a directory that all gateways mount, which contains the "
		 "audit log's keys instead of the database. Erased keys then do not survive in "
		 "database backups or the write-ahead log."},
	{.name = "audit.verify",
	 .kind = KIND_DURATION,
	 .at = IN(audit.verify_ms),
	 .default_value = "forever",
	 .range = "1s to forever",
	 .needs_restart = true,
	 .help = "How often the gateway verifies its whole audit log, like `counterfoil audit "
		 "verify`, and reports the result in its log and metrics. `forever` disables "
		 "periodic verification."},

	{.name = "log.level",
	 .kind = KIND_CHOICE,
	 .at = IN(log.level),
	 .default_value = "info",
	 .range = "debug | info | warning | error",
	 .help = "Minimum severity to log."},
	{.name = "log.requests",
	 .kind = KIND_BOOL,
	 .at = IN(log.requests),
	 .default_value = "true",
	 .help = "Log one line per request."},
};

const struct setting *setting_at(size_t index)
{
	const struct {
		const struct setting *rows;
		size_t count;
	} tables[] = {
		{listener_rows, sizeof(listener_rows) / sizeof(listener_rows[0])},
		{setting_upstream_rows, setting_upstream_row_count},
		{general_rows, sizeof(general_rows) / sizeof(general_rows[0])},
		{setting_action_rows, setting_action_row_count},
		{setting_marker_rows, setting_marker_row_count},
		{setting_matching_rows, setting_matching_row_count},
		{setting_mcp_rows, setting_mcp_row_count},
	};

	for (size_t i = 0; i < sizeof(tables) / sizeof(tables[0]); i++) {
		if (index < tables[i].count)
			return &tables[i].rows[index];
		index -= tables[i].count;
	}
	return NULL;
}

/*
 * The settings: everything an operator may choose, as one plain struct.
 *
 * A configuration file and the command line's options are read into a `struct settings`
 * that never changes afterwards: a reload makes a new one and drops the old one when its
 * last reader is done. One table (table.c) has a row for every setting: its name, type,
 * default, range and text. Reading, defaults, the example and the manual come from it, so
 * none of them can say something else than the others.
 *
 * Always true of a loaded one: every value is in its range, no two contradict each other,
 * upstreams[0] is the upstream called "default" (a gateway for MCP alone has none), every string
 * is in the settings' own memory and has a NUL after it.
 * Can fail: the file is wrong. Then all that is wrong with it is in the report at once,
 * each with line, column, what is wrong and how to mend it.
 */
#ifndef CONFIG_SETTINGS_H
#define CONFIG_SETTINGS_H

#include "base/arena.h"
#include "base/buf.h"
#include "base/hash.h"
#include "base/log.h"
#include "base/str.h"
#include "core/command/action.h"
#include "core/outcome.h"
#include "vault/vault.h"

#include <stdatomic.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>

#define SETTINGS_DEFAULT_LISTEN "127.0.0.1:8080"

enum { SETTINGS_WRONG = 1 };

enum {
	SETTINGS_FILE_MAX = 8388608,	 /* bytes of a configuration file */
	SETTINGS_DEPTH_MAX = 64,	 /* mappings and lists inside one another */
	SETTINGS_NODES_MAX = 1048576,	 /* keys and values in one file */
	SETTINGS_TEXT_MAX = 4096,	 /* bytes of one value */
	SETTINGS_PLACES_MAX = 16,	 /* of audit.anchors, and of audit.witnesses */
	SETTINGS_ERRORS_MAX = 100,	 /* errors in one report; more are counted */
	SETTINGS_MEMORY_MAX = 268435456, /* bytes of one loaded configuration */
	SETTINGS_UPSTREAMS_MAX = 256,	 /* upstreams */
	SETTINGS_ACTIONS_MAX = 8192,	 /* declared actions */
	SETTINGS_FIELDS_MAX = 256,	 /* fields side by side in a command or an object */
	SETTINGS_FIELD_DEPTH_MAX = 16,	 /* fields inside one another */
	SETTINGS_PATTERN_MAX = 512,	 /* bytes of a regular expression */
	SETTINGS_LIST_MAX = 256,	 /* items of one list */
	SETTINGS_THREADS_MAX = 64,	 /* loops */
};

/* `forever`: a thousand years of milliseconds, so that adding it to a time is still a time. */
#define SETTINGS_FOREVER_MS INT64_C(31536000000000)

struct text_list {
	struct str *texts;
	size_t count;
};

/* Where a listener binds. */
struct settings_address {
	struct str text;  /* as it is shown: "127.0.0.1:8080", "[::1]:8080" */
	struct str host;  /* a numeric address without brackets */
	uint16_t port;	  /* 0: any free one */
	bool is_ipv6;	  /* which family `host` is */
	bool is_loopback; /* only this machine reaches it */
};

/* Certificate and key of a listener, PEM files. Both empty: no TLS. */
struct settings_tls {
	struct str certificate; /* chain, the listener's own first */
	struct str key;		/* its private key */
};

/* A URL taken apart. */
struct settings_url {
	struct str text;      /* scheme://authority + base_path, no slash at the end */
	bool is_tls;	      /* https */
	struct str host;      /* a name or a numeric address, without brackets */
	uint16_t port;	      /* the scheme's own when none was given */
	struct str authority; /* for a Host header: the port only where it is not the scheme's */
	struct str base_path; /* put before each request's path: "" or "/v1" */
	struct str target;    /* token_url and notify.url: the path and query exactly as written */
};

enum settings_notify_format {
	SETTINGS_NOTIFY_WEBHOOK,
	SETTINGS_NOTIFY_SLACK,
	SETTINGS_NOTIFY_NTFY
};

enum settings_notify_event {
	SETTINGS_NOTIFY_APPROVALS = 1,
	SETTINGS_NOTIFY_UNKNOWN = 2,
	SETTINGS_NOTIFY_RESTORE = 4,
	SETTINGS_NOTIFY_PAUSE = 8,
	SETTINGS_NOTIFY_CAPS = 16,
};

enum settings_credential_as {
	SETTINGS_AS_BEARER,
	SETTINGS_AS_BASIC,
	SETTINGS_AS_HEADER,
};
enum settings_client_auth { SETTINGS_CLIENT_BASIC, SETTINGS_CLIENT_POST };

/* How the gate speaks to a service in its own name. */
struct settings_credential {
	struct str secret; /* the secret's name; empty: callers' own credentials go through */
	struct str file;   /* holds the value, and `secret` is derived from its path; or empty */
	int as;		   /* enum settings_credential_as */
	struct str header; /* with AS_HEADER: which */
	bool allow_unauthenticated; /* lending it to unauthenticated callers is intended */
	struct {
		struct settings_url token_url;	       /* empty text: the secret itself is sent */
		struct str client_id, scope, audience; /* the latter two may be empty */
		int auth;			       /* enum settings_client_auth */
		int64_t timeout_ms;		       /* of a fetch */
		struct str token_ca_file;	       /* PEM roots to trust; empty: the system's */
	} oauth2;
};

struct settings_route {
	struct str method;
	struct route route;
	bool is_new; /* a profile's, and not in its baseline (config/profiles.h) */
};

struct route_list {
	struct settings_route *routes;
	size_t count;
};

/* Who may use an upstream or MCP server; see config/access.h. */
struct account_list {
	bool is_given;	    /* as a list or as `all` */
	bool is_restricted; /* to `names`, which may be empty */
	struct text_list names;
};

/* Where a changed access token is a renewal. A later value includes the earlier ones. */
enum same_user : int { SAME_USER_NOWHERE, SAME_USER_IN_TASK, SAME_USER_EVERYWHERE };

/* A service behind the gate. */
struct settings_upstream {
	struct str name;	    /* its key under `upstreams` */
	struct settings_url url;    /* where it is */
	int64_t timeout_ms;	    /* from the connection's start to the answer's last byte */
	bool has_timeout;	    /* it applies to all of its writes, unlike the default */
	int64_t connect_timeout_ms; /* name, connection and TLS handshake */
	struct str ca_file;	    /* PEM roots to trust; empty: the system's */
	bool verify;		    /* check its certificate and name */
	uint32_t max_connections;   /* connections open to it at once, over all threads */
	struct str downstream_key;  /* the header in which it honours one; or empty */
	int64_t downstream_key_ms;  /* how long it remembers one */
	bool has_profile_key;	    /* downstream_key comes from its profile */
	struct settings_credential credential;
	struct account_list accounts;
	struct str service; /* who is there: the URL, and the name of the credential it is shown; no
			       blanks. Two that differ do not know each other's effects */
	struct str auth_check; /* the path of its own for auth.check; empty: auth.check.get;
				  "none": it is not asked */
	enum same_user same_user;
	bool preserve_host;	       /* forward the caller's Host header */
	bool ok_false_errors;	       /* it reports errors as 200 with "ok": false */
	int64_t idle_timeout_ms;       /* a pooled connection idle for longer is not reused */
	struct str client_certificate; /* PEM file for mutual TLS; empty: none */
	struct str client_key;	       /* PEM file; set whenever client_certificate is */
	struct str proxy; /* URL of the egress proxy, may hold a password; empty: direct */
	struct currency_digits currency_digits;
	bool pause;	   /* new declared writes are paused during an outage */
	struct str health; /* the path that tests it then; empty: its URL */

	/* counterfoil run; see config/hosts.h */
	struct text_list hosts; /* whose requests are intercepted and sent to `url` */
	bool has_default_host;	/* without `hosts`: the host of `url` is intercepted */
	bool has_url_host;	/* so it is, although `hosts` may lack it */
	bool is_implicit;	/* a run added it; no file declares it */
	struct str profile;	/* its name or file; empty: none */
	int client_mode;	/* enum client_mode; already resolved against the top level */
	struct route_list reads, graphql, websockets; /* in addition to the top-level ones */
	struct route_list creates;    /* undeclared routes where a repeat has an effect */
	struct route_list base_paths; /* their methods are empty */
	struct rule_response errors;  /* only its conditions; for all its writes */

	/* see config/project.h */
	int64_t route; /* digest of what a run or an option added; or 0 */
	struct str qualified_name;
	struct str rules; /* digest of the rules and the server, whatever the file's path */
	struct str realm; /* NAME#DIGEST if another server had this name first; or empty */
	struct settings_url moved_from; /* its text is empty if there is none */
	struct str former_service;	/* `service` at moved_from; or empty */
	struct text_list former_names;	/* see gate/server/renames.h */
};

/* The URL that its business keys, locks and budgets belong to. */
static inline const struct settings_url *
upstream_first_url(const struct settings_upstream *upstream)
{
	return upstream->moved_from.text.len ? &upstream->moved_from : &upstream->url;
}

/* `finish` counts from the first send, so one that hangs must leave time for another. */
static inline int64_t upstream_timeout_ms(const struct settings_upstream *upstream,
					  const struct action *action)
{
	int64_t half_ms = action ? (action->finish_ms - action->probe.settle_ms) / 2 : 0;

	return !upstream->has_timeout && half_ms > 0 && half_ms < upstream->timeout_ms
		       ? half_ms
		       : upstream->timeout_ms;
}

/* What its budgets belong to. */
static inline struct str upstream_realm(const struct settings_upstream *upstream)
{
	return upstream->realm.len ? upstream->realm : upstream->name;
}

/* An address or a range of them. */
struct settings_network {
	bool is_ipv6;
	uint8_t bytes[16]; /* network order; IPv4 uses the first four */
	uint8_t bits;	   /* of the prefix: 0–32 or 0–128 */
};

struct network_list {
	struct settings_network *networks;
	size_t count;
};

enum settings_store { SETTINGS_STORE_SQLITE, SETTINGS_STORE_POSTGRESQL };
enum settings_accounts {
	SETTINGS_ACCOUNTS_CREDENTIAL,
	SETTINGS_ACCOUNTS_KEY,
	SETTINGS_ACCOUNTS_JWT,
	SETTINGS_ACCOUNTS_HEADER
};
enum settings_old_keys { SETTINGS_OLD_KEYS_CHECK, SETTINGS_OLD_KEYS_OWN, SETTINGS_OLD_KEYS_IGNORE };
enum settings_undeclared {
	SETTINGS_UNDECLARED_PASS,
	SETTINGS_UNDECLARED_DENY,
	SETTINGS_UNDECLARED_RECORD,
	SETTINGS_UNDECLARED_KEYED /* only while the file is read; see protects_keyed */
};

/* A compiled regular expression, which holds memory of its own. */
struct settings_pattern {
	struct matcher matcher;
	struct settings_pattern *next;
};

/* Accounts from tokens that somebody else issues (accounts.from: jwt). */
struct settings_jwt {
	struct str jwks;		  /* where the issuer's keys are: a file, or a URL */
	struct settings_url url;	  /* of it, without its path; text empty: it is a file */
	struct str target;		  /* path and query of that URL */
	struct str ca_file;		  /* PEM roots to trust for it; empty: the system's */
	struct str issuer;		  /* what `iss` must be */
	struct str audience;		  /* what `aud` must be, or have among others */
	struct str audience_claim;	  /* the claim that holds the audience */
	struct str account_claim;	  /* which claim is the account */
	struct str agent_claim;		  /* which is the agent */
	int64_t tolerance_ms;		  /* of the issuer's clock */
	int64_t refresh_ms;		  /* from one fetch of the keys to the next */
	struct jwt_requirement *required; /* a list, see auth/jwt.h; or NULL */
};

/* Accounts from headers that something in front of the gate sets (accounts.from: header). */
struct settings_caller_headers {
	struct str account; /* the header that names the account */
	struct str agent;   /* the one that names the agent; empty: none does */
	struct network_list trusted;
};

/* Does a credential still hold at the service? */
struct settings_check {
	struct str get;	    /* the path to ask; empty: nobody is asked */
	int64_t cache_ms;   /* how long "it holds" is remembered */
	int64_t timeout_ms; /* of the question */
	int if_unknown;	    /* enum settings_if_unknown */
};
enum settings_if_unknown { SETTINGS_UNKNOWN_REFUSE, SETTINGS_UNKNOWN_ALLOW };
enum settings_credential_changed {
	SETTINGS_CREDENTIAL_CHANGED_REJECT,
	SETTINGS_CREDENTIAL_CHANGED_ALLOW
};

enum settings_anonymous_responses { SETTINGS_ANONYMOUS_ALLOW, SETTINGS_ANONYMOUS_DENY };

enum settings_error_format { SETTINGS_ERRORS_PROBLEM, SETTINGS_ERRORS_JSON };

struct settings {
	uint32_t version; /* of the file */
	bool is_built_in; /* there is no file */

	/* Listeners and files. A reload cannot change these. */
	struct settings_address listen; /* the data listener */
	struct settings_address admin;	/* the admin listener */
	struct str data;		/* the directory of everything kept */
	int store;			/* enum settings_store */
	uint32_t threads;		/* loops, 1–64; `cores` has been resolved */

	struct settings_tls tls;       /* of the data listener */
	struct settings_tls admin_tls; /* of the admin listener */
	bool insecure;		       /* the admin listener may leave this machine without TLS */

	struct {
		struct settings_address listen; /* empty text: there is no proxy listener */
		struct text_list tunnel;	/* hosts that it relays without decrypting */
	} proxy;

	struct settings_upstream *upstreams; /* [0] is "default" */
	size_t upstream_count;	   /* HTTP ones; an entry for each of mcp.servers follows them */
	bool has_default_upstream; /* false only in a gateway for MCP alone */

	struct action *actions; /* the declared ones, in the order of the file */
	size_t action_count;
	struct settings_pattern *patterns; /* of their fields; settings_free() frees them */

	struct {
		int from; /* enum settings_accounts: where a caller's account comes from */
		struct settings_jwt jwt;
		struct settings_caller_headers header;
		struct text_list credential_headers; /* empty: the usual carriers */
		struct text_list tenant_headers;     /* in addition to the built-in ones */
		int credential_changed;		     /* enum settings_credential_changed */
		int anonymous_responses;	     /* enum settings_anonymous_responses */
	} accounts;

	struct {
		struct settings_check check; /* before a record is shown */
	} auth;

	struct {
		struct str header;     /* the request header that holds it */
		struct str alias;      /* read in its absence; empty if the file sets `header` */
		int64_t retention_ms;  /* how long a terminal operation is kept */
		int64_t tombstones_ms; /* how long its token is remembered after that; 0: not */
		int64_t max_wait_ms;   /* longest `Prefer: wait` */
		uint32_t max_waiters;  /* requests that wait at once, over the whole gate */

		/* Names, or prefixes with a final '*', that a retry may change. */
		struct text_list ignore_headers, ignore_cookies;
	} tokens;

	struct {
		uint32_t max_waiting; /* queued operations of the dispatcher's, over the whole gate
				       */
		uint32_t concurrency; /* sendings of the dispatcher's at once, an upstream */
		uint32_t attempts;    /* sendings that did not arrive before it is failed */
		int64_t first_pause_ms; /* after the first of those; it doubles */
		int64_t max_pause_ms;	/* up to here */
	} outbox;

	struct {
		struct settings_url url; /* empty: no notifications. Its path may be a secret */
		int format;		 /* enum settings_notify_format */
		struct text_list event_names; /* as written */
		unsigned events;	      /* enum settings_notify_event */
		int64_t unknown_after_ms;     /* how long reconciliation may take unreported */
		struct str token_file;	/* ntfy: its access token, which goes into `secrets` */
		struct str secret_file; /* what that is signed with */
		struct str ca_file;	/* PEM roots to trust; empty: the system's */
		int64_t timeout_ms;	/* of one telling */
		struct str *secrets;	/* raw keys of that file, where files may be looked at */
		size_t secret_count;
	} notify;

	struct {
		bool requests; /* store and show a preview of an unknown operation's request */
	} preview;

	struct {
		struct settings_url url; /* where people find the console; or empty */
	} console;

	struct {
		size_t max_body;	   /* bytes of a protected request's body */
		size_t max_response;	   /* bytes of an answer's body that are kept */
		size_t max_head;	   /* bytes of a request's line and fields together */
		size_t largest_body;	   /* derived: max_body, or an action's if larger */
		size_t max_arguments;	   /* derived: max_body for wrapped tools */
		size_t memory;		   /* bytes for all requests together */
		size_t request_memory;	   /* bytes that understanding one request may take */
		uint32_t max_connections;  /* of clients, over the whole gate */
		int64_t idle_timeout_ms;   /* between two requests of a connection */
		int64_t head_timeout_ms;   /* from a head's first byte to its last */
		int64_t body_timeout_ms;   /* without progress of a request's body */
		int64_t stream_timeout_ms; /* of a response that is forwarded as it arrives */
		int64_t websocket_idle_ms; /* without a byte in either direction */
		int64_t drain_timeout_ms;  /* from SIGTERM until what still runs is left behind */
	} limits;

	int undeclared;		   /* enum settings_undeclared: writes that match no action */
	bool protects_keyed;	   /* `keyed`: RECORD, but not with an idempotency key */
	bool protects_intercepted; /* the file says so, which extends it past the data listener */
	int old_keys;		   /* enum settings_old_keys */
	struct status_classes statuses; /* what the upstreams' statuses mean */
	int client_mode;		/* enum client_mode */
	int error_format;		/* enum settings_error_format */
	struct route_list reads;	/* requests that only read, whatever their method */
	struct route_list graphql;	/* GraphQL endpoints; their methods are empty */
	struct route_list websockets;	/* tunnelled even where that bypasses rules; likewise */

	struct str store_url; /* may contain a password: never print it */
	int64_t store_lease_ms;
	bool allow_async_replication;
	struct text_list never_promoted;
	struct hash shared_digest; /* with PostgreSQL: of the settings that gateways must share */

	struct vault_master master_key; /* at most one of its three is given */

	struct {
		struct str origin;		/* the log's name; empty: one is drawn */
		uint32_t checkpoint_entries;	/* a checkpoint each time so many are new… */
		int64_t checkpoint_interval_ms; /* …and so long after the last one */
		struct text_list anchors;	/* folders and URLs that get each checkpoint too */
		struct text_list witnesses;	/* who cosign them: "URL KEY" */
		int64_t rotate_ms;		/* how long an epoch lasts; forever: until told */
		int64_t keep_ms;		/* how long its entries are kept after that */
		int64_t verify_ms; /* how often the gate verifies it by itself; forever: never */
		struct str key_directory; /* shared by all gateways; or empty */
	} audit;

	struct {
		int level;     /* enum log_level */
		bool requests; /* one line for each request */
	} log;

	struct {
		int64_t wait_ms, timeout_ms, idle_ms;
		struct text_list origins, request;
		struct settings_url resource;	     /* empty text: none */
		struct settings_mcp_server *servers; /* see config/mcp.h */
		size_t server_count;
		uint32_t max_sessions;
		int64_t session_idle_ms;
	} mcp;

	struct {
		/* See gate/server/stored_v1/former_accounts.h. */
		const struct former_account *former;
		size_t former_count;
	} named;

	const struct known_keys *known_keys; /* see gate/project/known_keys.h; or NULL */

	struct network_list trusted_proxies; /* whose X-Forwarded-* are kept */

	struct {
		int64_t digest;	  /* of the file's path and the variables that it used */
		uint64_t content; /* digest of its shared sections and their variables */
		int64_t text;	  /* digest of the file's bytes */
		struct str files; /* see settings/named_files.h */
		uint64_t files_digest;
		struct str variables; /* see struct surroundings' `names` */
		struct str id;	      /* empty until settings_qualify() */
		bool stores_plain_names;
		int roots_fd; /* a run's CA file, closed with the settings; or 0 */
	} project;	      /* see config/project.h */

	struct settings_warning *warnings; /* a linked list */

	struct arena mem;	   /* every string and array above, except those of `original` */
	struct settings *original; /* see settings_copy(); or NULL */
	atomic_size_t copies;
};

static inline bool settings_has_proxy(const struct settings *settings)
{
	return settings->proxy.listen.text.len > 0;
}

/* An upstream that `counterfoil run --profile` adds; without `url`, the file's for that host. */
struct settings_run_upstream {
	const char *name, *profile, *url;
	bool confirms; /* run --confirm */
};

enum file_origin {
	FILE_UNCHECKED, /* it is only inspected */
	FILE_NAMED,	/* by the user, so its content is recorded as trusted */
	FILE_FOUND,	/* it loads only if its content is recorded, or harmless */
};

struct settings_trust {
	enum file_origin origin;
	const char *data;	     /* the directory of the gateway that gets the file; or NULL */
	const char *objection;	     /* why harmless content needs a record too; or NULL */
	const struct hash *accepted; /* content that the user has just accepted; or NULL */
};

/* Options of the command line, which win over the file. NULL: not given. */
struct settings_override {
	const char *listen;   /* --listen */
	const char *admin;    /* --admin */
	const char *proxy;    /* --proxy */
	const char *upstream; /* --upstream: the url of the upstream "default" */
	const char *profile;  /* --profile: the profile of that upstream */
	const char *data;     /* --data */
	const char *store;    /* --store */
	bool is_background;   /* --background: no data listener, so no upstream is needed */
	bool hides_link;      /* --no-sign-in-link */
	bool is_data_implied; /* `serve` has neither --config nor --data */
	struct settings_trust trust;
	const struct settings_run_upstream *run_upstreams;
	size_t run_upstream_count;
	struct str environment;	    /* NAME=value, each with a NUL; `at` NULL: this process's */
	struct buf *used_variables; /* optional: gets those that the file uses, in that form */
	void (*adjust)(struct settings *settings); /* optional: changes them once they are valid */
};

/* One thing that is wrong. All strings end in NUL and live as long as the report. */
struct settings_error {
	const char *source; /* the file, or the option ("--listen") */
	size_t line;	    /* from 1; 0: no place in a file */
	size_t column;	    /* from 1, in characters */
	const char *what;   /* what is wrong */
	const char *mend;   /* how to mend it */
};

/* The commands that show a warning. Each value includes those before it. */
enum warning_audience { WARN_GATEWAY, WARN_RUN, WARN_WRAPPER };

/* Something valid but risky. It lives as long as its settings. */
struct settings_warning {
	struct settings_error message;
	struct settings_warning *next;
	enum warning_audience audience;
};

/* All that is wrong, in the order of the file. */
struct settings_report {
	struct settings_error errors[SETTINGS_ERRORS_MAX];
	size_t count;
	size_t left_out;			 /* errors beyond the maximum */
	const struct settings_warning *warnings; /* borrowed; set it to have them printed too */
	bool lacks_version;	      /* the file has settings but no `version`, so none was read */
	bool has_non_profile_setting; /* a profile sets what only a configuration file may */
	struct settings_error untrusted; /* a copy of the error that says so; `what` NULL: none */
	struct hash untrusted_content;	 /* for settings_trust.accepted */
	struct arena mem;		 /* the strings */
};

/* A zeroed report is empty, and so is one after this call. */
void settings_report_fini(struct settings_report *report);

/* A line each: `file:line:column: what; mend`. */
void settings_report_print(const struct settings_report *report, FILE *out);

/*
 * {"ok": false, "errors": [{"file", "line", "column", "what", "mend"}], "left_out": 0}.
 * "warnings", shaped like "errors", is present when there are any.
 * `line` and `column` are null where there is none. A refusal of the buffer shows in
 * out->is_spoiled.
 */
void settings_report_json(const struct settings_report *report, struct buf *out);

/*
 * Read `file` (NULL: none, then overrides->upstream is needed) and put `overrides` (NULL:
 * none) over it. Also sees whether the files it names can be read. Blocks; any thread.
 *   0               *out_settings is whole; settings_free() it
 *   SETTINGS_WRONG  the report says what is wrong (also: the file cannot be read)
 *   FAIL_MEMORY
 */
int settings_load(const char *file, const struct settings_override *overrides,
		  struct settings **out_settings, struct settings_report *report);

/* Only judges or records the file's content, as a load would. False: see report->untrusted. */
bool settings_check_trust(const char *file, const struct settings_trust *trust,
			  struct settings_report *report);

/* The same from memory; `name` stands for the file in errors. Touches no file. */
int settings_parse(struct str text, const char *name, const struct settings_override *overrides,
		   struct settings **out_settings, struct settings_report *report);

void settings_free(struct settings *settings); /* NULL is fine */

/*
 * May a running gate go from `old` to `new`? 0, or SETTINGS_WRONG with an entry in the
 * report for each change that needs a restart. `source` is the file's name in them.
 */
int settings_reloadable(const struct settings *old, const struct settings *new, const char *source,
			struct settings_report *report);

/* The upstream or "mcp:NAME" entry with that plain or qualified name; NULL when there is none. */
const struct settings_upstream *settings_upstream(const struct settings *settings, struct str name);

/* The declared action of that name; NULL when there is none. */
const struct action *settings_action(const struct settings *settings, struct str name);

/*
 * Is this numeric address ("10.0.0.7", "fe80::1", also "::ffff:10.0.0.7") one of
 * trusted_proxies?
 */
bool settings_trusts_proxy(const struct settings *settings, const char *address);

/* The same for any list of addresses and ranges. */
bool network_list_has(const struct network_list *list, const char *address);

/* The path at which that upstream is asked whether a credential holds; empty: it is not asked. */
struct str settings_check_path(const struct settings *settings, size_t upstream);

/* One setting, for whoever writes about them. Constant texts. */
struct settings_row {
	const char *name;	   /* "tokens.retention"; "upstreams.*.url" */
	const char *type;	   /* "a duration", … */
	const char *default_value; /* as it is written; NULL: none */
	const char *range;	   /* "1s to forever"; "" when the type says it all */
	const char *help;	   /* what it is for */
	bool needs_restart;	   /* a reload cannot change it */
	bool is_harmless;	   /* a file that was only found may have it */
};

/* The row at `index`, in the order of the manual; false past the last one. */
bool settings_row_at(size_t index, struct settings_row *out_row);

/* A commented configuration with every setting, which passes its own check. */
void settings_write_example(FILE *out, const char *data);

/* Is a write without an action protected by its idempotency key? A wrapper's is intercepted. */
static inline bool settings_protects_keyed(const struct settings *settings, bool is_intercepted)
{
	return is_intercepted ? settings->protects_intercepted : settings->protects_keyed;
}

/* The JSON Schema (draft 2020-12) of a configuration file, for editors. 0, FAIL_MEMORY. */
int settings_write_schema(FILE *out);

/* The rows as the list of a manual page (man(7) macros). */
void settings_write_manual(FILE *out);

#endif

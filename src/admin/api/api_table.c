/*
 * The admin listener's endpoints, one row each.
 *
 * What is not here is not served. The rows that are open are those a machine asks without a name,
 * the console's own files and signing in; they tell nothing of anybody's operations. `GET
 * /api/endpoints` lists this table, and a test walks it from outside.
 */
#include "admin/api/api.h"
#include "admin/api/decision.h"

#define OPERATION "/api/operations/{operation}"
#define APPROVAL  "/api/approvals/{operation}"

static const struct api_member why[] = {{"why", true}, {0}};
static const struct api_member decision[] = {{"why", true}, {"revision", true}, {0}};
static const struct api_member cancel[] = {
	{"why", true}, {"revision", true}, {"no_retry", false}, {0}};
static const struct api_member repeat[] = {
	{"why", true}, {"allows", true}, {"free_key", false}, {"revision", true}, {0}};
static const struct api_member snapshot[] = {{"step", true}, {0}};
static const struct api_member sign_in[] = {{"key", true}, {"link", true}, {0}};
static const struct api_member resolve[] = {
	{"happened", false},
	{"why", true},
	{"retry", false},
	{"reference", true},
	{"epoch", false},
	{"response", true},
	{"business_key", true},
	{"confirm", false},
	{"dry_run", false},
	{"revision", true},
	{0},
};
static const struct api_member reference[] = {
	{"reference", true}, {"why", true}, {"revision", true}, {0}};
static const struct api_member probe[] = {{"headers", true}, {0}};
static const struct api_member search[] = {{"search", true}, {0}};
static const struct api_member resolve_many[] = {
	{"operations", false}, {"filter", false}, {"happened", false},
	{"why", true},	       {"retry", false},  {"dry_run", false},
	{"confirm", false},    {"probe", false},  {0}};
static const struct api_member answer[] = {
	{"fingerprint", true}, {"question", true}, {"why", true}, {"revision", true}, {0}};
static const struct api_member erase[] = {{"epoch", false}, {"prune", false}, {"why", true}, {0}};
static const struct api_member secret[] = {{"value", true}, {0}};
static const struct api_member key[] = {{"account", true},    {"agent", true},
					{"role", true},	      {"label", true},
					{"expires_in", true}, {"expires_at", true},
					{"actions", false},   {"all_accounts", false},
					{"task", true},	      {0}};

static const struct api_endpoint endpoints[] = {
	{
		.method = "GET",
		.path = "/healthz",
		.is_open = true,
		.handler = api_health,
		.summary = "check liveness",
	},
	{
		.method = "GET",
		.path = "/readyz",
		.is_open = true,
		.handler = api_ready,
		.summary = "check readiness: the store is writable and the gateway is not shutting "
			   "down",
	},
	{
		.method = "GET",
		.path = "/",
		.is_open = true,
		.handler = api_console_page,
		.summary = "get the console page",
	},
	{
		.method = "GET",
		.path = "/console/{file}",
		.is_open = true,
		.handler = api_console_file,
		.summary = "get a console asset",
	},
	{
		.method = "GET",
		.path = "/api/openapi.json",
		.power = POWER_LOOK,
		.handler = api_description,
		.summary = "get this API's OpenAPI 3.1 description",
	},
	{
		.method = "POST",
		.path = "/api/session",
		.is_open = true,
		.members = sign_in,
		.handler = api_sign_in,
		.summary = "sign in with an API key or a single-use link",
	},
	{
		.method = "GET",
		.path = "/api/session",
		.power = POWER_LOOK,
		.handler = api_show_session,
		.summary = "get the current session",
	},
	{
		.method = "DELETE",
		.path = "/api/session",
		.power = POWER_LOOK,
		.handler = api_sign_out,
		.summary = "sign out",
	},
	{
		.method = "GET",
		.path = "/api/events",
		.power = POWER_LOOK,
		.handler = api_events,
		.summary = "stream change notifications as server-sent events",
	},
	{
		.method = "GET",
		.path = "/api/changes",
		.power = POWER_LOOK,
		.handler = api_changes,
		.summary = "get a version that differs after each change",
	},
	{
		.method = "GET",
		.path = "/api/outcomes",
		.power = POWER_LOOK,
		.is_of_all = true,
		.handler = api_outcomes,
		.summary = "get request outcomes over time",
	},
	{
		.method = "GET",
		.path = "/metrics",
		.power = POWER_LOOK,
		.is_of_all = true,
		.handler = api_metrics,
		.summary = "get Prometheus metrics",
	},
	{
		.method = "GET",
		.path = "/.counterfoil/help",
		.power = POWER_LOOK,
		.handler = api_help,
		.summary = "get the idempotency policy and problem types",
	},
	{
		.method = "GET",
		.path = "/api/endpoints",
		.power = POWER_LOOK,
		.handler = api_list_endpoints,
		.summary = "list the admin endpoints",
	},
	{
		.method = "GET",
		.path = "/api/operations",
		.power = POWER_LOOK,
		.handler = api_list_operations,
		.summary = "list operations, newest first",
	},
	{
		.method = "GET",
		.path = "/api/operations/count",
		.power = POWER_LOOK,
		.handler = api_count_operations,
		.summary = "count pending operations",
	},
	{
		.method = "GET",
		.path = "/api/responses",
		.power = POWER_OPERATE,
		.handler = api_search_responses,
		.summary = "search the newest stored responses for a value",
	},
	{
		.method = "POST",
		.path = "/api/operations/resolve",
		.power = POWER_OPERATE,
		.members = resolve_many,
		.handler = api_resolve_many,
		.summary = "record the outcome of many unknown operations",
	},
	{
		.method = "GET",
		.path = OPERATION,
		.power = POWER_LOOK,
		.handler = api_show_operation,
		.summary = "get an operation and its history",
	},
	{
		.method = "GET",
		.path = OPERATION "/response",
		.power = POWER_OPERATE,
		.handler = api_show_response,
		.summary = "get an operation's stored response, masked; the read is audited",
	},
	{
		.method = "POST",
		.path = OPERATION "/cancel",
		.power = POWER_OPERATE,
		.members = cancel,
		.handler = api_decide,
		.kind = DECISION_CANCEL,
		.summary = "cancel an unsent operation",
	},
	{
		.method = "POST",
		.path = OPERATION "/send",
		.power = POWER_OPERATE,
		.members = decision,
		.handler = api_decide,
		.kind = DECISION_SEND,
		.summary = "send a background write that has left its queue",
	},
	{
		.method = "POST",
		.path = OPERATION "/dismiss",
		.power = POWER_OPERATE,
		.members = decision,
		.handler = api_decide,
		.kind = DECISION_DISMISS,
		.summary = "take a write that ended unmade off the list for operators",
	},
	{
		.method = "POST",
		.path = OPERATION "/resolve",
		.power = POWER_OPERATE,
		.members = resolve,
		.handler = api_decide,
		.kind = DECISION_RESOLVE,
		.summary = "record the outcome of an unknown operation",
	},
	{
		.method = "POST",
		.path = OPERATION "/reference",
		.power = POWER_OPERATE,
		.members = reference,
		.handler = api_decide,
		.kind = DECISION_REFERENCE,
		.summary = "add the missing upstream reference to a completed operation",
	},
	{
		.method = "POST",
		.path = OPERATION "/probe",
		.power = POWER_OPERATE,
		.may_lack_body = true,
		.members = probe,
		.handler = api_probe,
		.summary = "run an unknown or completed operation's probe once, and change nothing",
	},
	{
		.method = "GET",
		.path = OPERATION "/search",
		.power = POWER_OPERATE,
		.needs_admin_token = true,
		.handler = api_default_search,
		.summary = "get the default search for an unknown write; needs the admin token",
	},
	{
		.method = "POST",
		.path = OPERATION "/search",
		.power = POWER_OPERATE,
		.needs_admin_token = true,
		.members = search,
		.handler = api_search_upstream,
		.summary = "search an unknown write's upstream once; needs the admin token, and is "
			   "audited",
	},
	{
		.method = "POST",
		.path = OPERATION "/repeat",
		.power = POWER_OPERATE,
		.members = repeat,
		.handler = api_permit_repeat,
		.summary = "free an operation's business key, or end its upgrade hold",
	},
	{
		.method = "POST",
		.path = OPERATION "/erase",
		.power = POWER_OPERATE,
		.members = decision,
		.handler = api_erase_operation,
		.summary = "delete the values that a finished operation has stored",
	},
	{
		.method = "POST",
		.path = OPERATION "/release",
		.power = POWER_OPERATE,
		.members = decision,
		.handler = api_decide,
		.kind = DECISION_RELEASE,
		.summary = "force-release an operation's lock",
	},
	{
		.method = "GET",
		.path = "/api/locks",
		.power = POWER_LOOK,
		.handler = api_list_locks,
		.summary = "list locks that are taken or have waiters",
	},
	{
		.method = "GET",
		.path = "/api/runs",
		.power = POWER_LOOK,
		.handler = api_list_runs,
		.summary = "list agent runs",
	},
	{
		.method = "GET",
		.path = "/api/budgets",
		.power = POWER_LOOK,
		.handler = api_list_limits,
		.kind = STORE_BUDGETS,
		.summary = "list open budgets, newest first",
	},
	{
		.method = "GET",
		.path = "/api/caps",
		.power = POWER_LOOK,
		.handler = api_list_limits,
		.kind = STORE_CAPS,
		.summary = "list what is used of each cap in its current period",
	},
	{
		.method = "GET",
		.path = "/api/approvals",
		.power = POWER_LOOK,
		.handler = api_list_approvals,
		.summary = "list approval requests, pending first",
	},
	{
		.method = "GET",
		.path = APPROVAL,
		.power = POWER_LOOK,
		.handler = api_show_approval,
		.summary = "get an approval request",
	},
	{
		.method = "POST",
		.path = APPROVAL "/approve",
		.power = POWER_DECIDE,
		.members = answer,
		.handler = api_answer_approval,
		.kind = STORE_APPROVE,
		.summary = "approve a request",
	},
	{
		.method = "POST",
		.path = APPROVAL "/deny",
		.power = POWER_DECIDE,
		.members = answer,
		.handler = api_answer_approval,
		.kind = STORE_DENY,
		.summary = "deny a request",
	},
	{
		.method = "GET",
		.path = "/api/audit",
		.power = POWER_AUDIT,
		.handler = api_audit,
		.summary = "list audit log entries, newest first",
	},
	{
		.method = "GET",
		.path = "/api/audit/status",
		.power = POWER_AUDIT,
		.handler = api_audit_status,
		.summary = "get the audit log's publication and verification status",
	},
	{
		.method = "POST",
		.path = "/api/audit/verify",
		.power = POWER_AUDIT,
		.handler = api_audit_verify,
		.summary = "start verifying the audit log in the background",
	},
	{
		.method = "POST",
		.path = "/api/audit/rotate",
		.power = POWER_ADMINISTER,
		.is_of_all = true,
		.members = why,
		.handler = api_audit_rotate,
		.summary = "start a new audit key epoch",
	},
	{
		.method = "POST",
		.path = "/api/snapshot",
		.power = POWER_ADMINISTER,
		.is_of_all = true,
		.members = snapshot,
		.handler = api_snapshot,
		.summary = "control the snapshot of a backup in progress",
	},
	{
		.method = "GET",
		.path = "/api/pauses",
		.power = POWER_LOOK,
		.handler = api_list_pauses,
		.summary = "list the upstreams to which this gateway has paused writes",
	},
	{
		.method = "GET",
		.path = "/api/warnings",
		.power = POWER_LOOK,
		.handler = api_list_warnings,
		.summary = "list this gateway's refused reloads, and the actions for which it gave "
			   "one result to several clients",
	},
	{
		.method = "GET",
		.path = "/api/restore",
		.power = POWER_LOOK,
		.handler = api_show_restore,
		.summary = "check whether writes are paused after a restore",
	},
	{
		.method = "POST",
		.path = "/api/restore/acknowledge",
		.power = POWER_ADMINISTER,
		.is_of_all = true,
		.members = why,
		.handler = api_acknowledge_restore,
		.summary = "accept the gap after a restore and resume writes",
	},
	{
		.method = "POST",
		.path = "/api/audit/erase",
		.power = POWER_ADMINISTER,
		.is_of_all = true,
		.members = erase,
		.handler = api_audit_erase,
		.summary = "erase a past epoch's data key",
	},
	{
		.method = "GET",
		.path = "/api/secrets",
		.power = POWER_ADMINISTER,
		.is_of_all = true,
		.handler = api_list_secrets,
		.summary = "list secret names and the upstreams that use them, without values",
	},
	{
		.method = "PUT",
		.path = "/api/secrets/{name}",
		.power = POWER_ADMINISTER,
		.is_of_all = true,
		.members = secret,
		.handler = api_set_secret,
		.summary = "create or replace a secret",
	},
	{
		.method = "DELETE",
		.path = "/api/secrets/{name}",
		.power = POWER_ADMINISTER,
		.is_of_all = true,
		.handler = api_remove_secret,
		.summary = "delete a secret",
	},
	{
		.method = "GET",
		.path = "/api/keys",
		.power = POWER_ADMINISTER,
		.handler = api_list_keys,
		.summary = "list API keys, without their secrets, a page at a time",
	},
	{
		.method = "POST",
		.path = "/api/keys",
		.power = POWER_ADMINISTER,
		.members = key,
		.handler = api_create_key,
		.summary = "create an API key and return its secret once",
	},
	{
		.method = "POST",
		.path = "/api/keys/{key}/revoke",
		.power = POWER_ADMINISTER,
		.members = why,
		.handler = api_revoke_key,
		.summary = "revoke an API key immediately",
	},
	{
		.method = "DELETE",
		.path = "/api/keys/{key}",
		.power = POWER_ADMINISTER,
		.handler = api_remove_key,
		.summary = "delete a revoked or expired API key",
	},
};

const struct api_endpoint *api_endpoints(size_t *out_count)
{
	*out_count = sizeof(endpoints) / sizeof(endpoints[0]);
	return endpoints;
}

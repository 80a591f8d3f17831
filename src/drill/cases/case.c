/*
 * The table of cases.
 *
 * To add one: its row here, and its function in the file of its theme.
 * A case that a scenario cannot try says why; it never passes for that.
 */
#include "drill/cases/case.h"

static const char *without_server(const struct bench *bench)
{
	return server_is_out_of_reach(bench->server);
}

static const char *without_body(const struct bench *bench)
{
	return bench->scenario->write.body.is_given ? NULL : "the write has no body";
}

static const char *without_key(const struct bench *bench)
{
	return scenario_sends_key(bench->scenario) ? NULL
						   : "the scenario does not set mcp.send_key";
}

static const char *without_key_or_body(const struct bench *bench)
{
	return without_key(bench) ? without_key(bench) : without_body(bench);
}

static const char *without_need(const struct bench *bench)
{
	if (scenario_is_mcp(bench->scenario) && !bench->scenario->key.required)
		return "the scenario does not set key.required";
	return bench->scenario->key.required ? NULL : "the scenario sets key.required to false";
}

static const char *missing_section(const struct bench *bench, const char *reason)
{
	return scenario_is_mcp(bench->scenario) ? "not supported for MCP servers" : reason;
}

static const char *without_account(const struct bench *bench)
{
	return bench->scenario->second_account.headers.count
		       ? NULL
		       : missing_section(bench, "the scenario has no second_account");
}

static const char *without_route(const struct bench *bench)
{
	return bench->scenario->other_write.path.len
		       ? NULL
		       : missing_section(bench, "the scenario has no other_write");
}

static const char *without_expiry(const struct bench *bench)
{
	return bench->scenario->expiry.after_ms || bench->scenario->expiry.clock.len
		       ? NULL
		       : missing_section(bench, "the scenario has no expiry");
}

static const char *without_revocation(const struct bench *bench)
{
	return bench->scenario->revoke.command.len
		       ? NULL
		       : missing_section(bench, "the scenario has no revoke");
}

static const struct drill_case cases[] = {
	{"replay", "a retry with the same key gets the original response and has no effect",
	 "otherwise a retry after a success repeats the write", NULL, case_replay},
	{"copies", "concurrent duplicates have one effect, and every success returns the same ID",
	 "checking before writing is a race: two requests can pass the check together", NULL,
	 case_copies},
	{"changed-body", "reusing a key with a different body is rejected and has no effect",
	 "otherwise a different order is mistaken for the first, or executed under its key",
	 without_key_or_body, case_changed_body},
	{"reordered-body", "the same JSON with reordered fields is replayed",
	 "serializers may reorder fields, so a retry could be rejected or executed again",
	 without_body, case_reordered_body},
	{"answer-dropped",
	 "the write succeeds but its response is lost; a retry has no second effect",
	 "this is the failure that idempotency keys exist for", NULL, case_answer_dropped},
	{"answer-halved", "the response is truncated; a retry has no second effect",
	 "a client cannot use a partial response and has to retry", NULL, case_answer_halved},
	{"cut-before-work", "the request is truncated; a retry has exactly one effect",
	 "a partial request must neither execute nor use up its key", NULL, case_cut_before_work},
	{"request-duplicated", "the request is delivered twice and has one effect",
	 "proxies and HTTP clients resend automatically, sometimes concurrently", NULL,
	 case_request_duplicated},
	{"answer-delayed",
	 "the client retries while the first request is in flight; there is one effect",
	 "a client can time out before the server finishes", NULL, case_answer_delayed},
	{"client-restarted", "the client disconnects and retries on a new connection",
	 "a restarted agent resumes with the key it saved", NULL, case_client_restarted},
	{"server-killed",
	 "the server is killed at several points during a write; it never executes twice",
	 "a crash between executing a write and recording its key loses the record", without_server,
	 case_server_killed},
	{"restart-remembers", "the server restarts between a write and its retry",
	 "keys stored only in memory are lost on every deployment", without_server,
	 case_restart_remembers},
	{"error-not-cached", "an attempt that failed before executing can be retried",
	 "otherwise a transient error blocks that key permanently", NULL, case_error_not_cached},
	{"key-missing", "a write without a key is rejected and has no effect",
	 "a write without a key cannot be retried safely", without_need, case_key_missing},
	{"key-empty", "an empty key is rejected or ignored; it never merges two writes",
	 "a program with an unset variable sends an empty key with every write", without_key,
	 case_key_empty},
	{"key-too-long", "overlong keys are rejected or compared in full",
	 "truncating keys merges different writes", without_key, case_key_too_long},
	{"two-accounts", "two callers using the same key get separate writes and responses",
	 "otherwise one customer reads another's response, or loses a write", without_account,
	 case_two_accounts},
	{"other-route", "the same key on another route never returns the first route's response",
	 "otherwise a payment request could get a ticket's response", without_route,
	 case_other_route},
	{"credential-revoked", "a revoked credential gets no replay",
	 "otherwise stored responses stay readable after access is revoked", without_revocation,
	 case_credential_revoked},
	{"expiry", "an expired key is rejected or treated as new, as the scenario declares",
	 "clients depend on the documented behaviour of a late retry", without_expiry, case_expiry},
};

enum { CASE_COUNT = sizeof(cases) / sizeof(cases[0]) };

const struct drill_case *drill_case_at(size_t index)
{
	return index < CASE_COUNT ? &cases[index] : NULL;
}

const struct drill_case *drill_case_find(struct str name)
{
	for (size_t i = 0; i < CASE_COUNT; i++) {
		if (str_equal(str_from(cases[i].name), name))
			return &cases[i];
	}
	return NULL;
}

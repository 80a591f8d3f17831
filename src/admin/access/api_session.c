/*
 * Signing in at the console, and out of it.
 *
 * Whoever shows a key (or the admin token, or a link that the gate printed) is given a session: a
 * cookie that scripts cannot read, and a second text that must come with whatever changes
 * something. What the session may do is looked up anew on each request, so a key that is revoked
 * ends it.
 */
#include "admin/access/api_session.h"
#include "admin/api/api.h"

#include "auth/cookie.h"
#include "auth/session.h"
#include "base/err.h"
#include "gate/message/headers.h"
#include "gate/peers/peers.h"

#include <stdio.h>

enum { COOKIE_LINE_MAX = 512, COOKIE_SUFFIX_BYTES = 4 };
enum { COOKIE_NAME_LEN = sizeof(SESSION_COOKIE) + (size_t)2 * COOKIE_SUFFIX_BYTES };

static bool is_read_only(struct str method)
{
	return str_equal(method, STR("GET")) || str_equal(method, STR("HEAD"));
}

/* Pages refresh themselves; that is nobody's presence. */
static bool is_somebody(const struct exchange *exchange)
{
	return http_request_value(&exchange->request, STR("Counterfoil-Refresh")).len == 0;
}

/*
 * A browser sends its cookies to every port of a host, so gateways need different names. Those that
 * share a store, and so their sessions, also share a master key.
 */
static struct str cookie_name(const struct admin *admin, char room[static COOKIE_NAME_LEN])
{
	uint8_t digest[HASH_SIZE];

	vault_derive(admin->gate->vault, "cookie01", digest, sizeof(digest));
	memcpy(room, SESSION_COOKIE "_", sizeof(SESSION_COOKIE));
	hex_write(digest, COOKIE_SUFFIX_BYTES, room + sizeof(SESSION_COOKIE));
	return str_of(room, COOKIE_NAME_LEN);
}
#define COOKIE_NAME(admin) cookie_name(admin, (char[COOKIE_NAME_LEN]){})

bool api_brings_cookie(const struct admin *admin, const struct exchange *exchange)
{
	struct str cookie;

	return cookie_find(http_request_value(&exchange->request, STR("Cookie")),
			   COOKIE_NAME(admin), &cookie) != COOKIE_ABSENT;
}

/* Console sessions with a PostgreSQL store: each request gets its own copy of a shared one. */

/* call->state while a session is being stored. */
struct shared_sign_in {
	struct session session;
	char cookie[SESSION_TEXT + 1];
	bool has_link;
};

/* In the exchange's memory; NULL if there is none. */
static struct session *shared_session_find(const struct admin *admin, struct exchange *exchange,
					   struct str cookie, bool is_use)
{
	struct session *session = arena_zalloc(&exchange->mem, sizeof(*session));
	struct caller signed_in = api_operator;
	struct sign_in row;

	if (!session)
		return NULL;
	hash_bytes(cookie.at, cookie.len, &session->digest);
	if (!peers_find_session(admin->gate, &session->digest, is_use, &row))
		return NULL;
	memcpy(session->csrf, row.csrf, sizeof(session->csrf));
	session->expires_ms = row.expires_ms;
	signed_in.credential = str_from(row.credential);
	return api_credential_holds(admin, exchange, &signed_in, &session->caller) ? session : NULL;
}

static struct store_command *command_of(struct api_call *call, store_done done)
{
	call->command =
		(struct store_command){.mem = &call->exchange->mem, .done = done, .owner = call};
	return &call->command;
}

/* `link` may be empty. `done` gets 0, STORE_ABSENT (no such link), STORE_FULL or a failure. */
static void shared_session_begin(struct api_call *call, const struct caller *caller,
				 struct str link, store_done done)
{
	struct shared_sign_in *state = api_state_new(call, sizeof(*state));
	struct gate *gate = call->admin->gate;
	struct sign_in row = {.used_ms = env_wall_ms(gate->env)};
	struct hash link_digest;

	if (!state)
		return;
	session_draw_secret(gate->env, state->cookie);
	session_draw_secret(gate->env, row.csrf);
	hash_bytes(state->cookie, SESSION_TEXT, &row.digest);
	hash_bytes(link.at, link.len, &link_digest);
	snprintf(row.credential, sizeof(row.credential), "%.*s", STR_ARG(caller->credential));
	row.expires_ms = row.used_ms + SESSION_LONGEST_MS;
	state->has_link = link.len != 0;
	state->session = (struct session){.caller = *caller, .expires_ms = row.expires_ms};
	memcpy(state->session.csrf, row.csrf, sizeof(row.csrf));
	if (!peers_sign_in(gate, &row, link.len ? &link_digest : NULL, command_of(call, done)))
		api_problem(call, PROBLEM_OVERLOADED, NULL);
}

struct session *api_session_of(const struct admin *admin, struct exchange *exchange)
{
	struct session *session;
	struct str cookie;

	if (cookie_find(http_request_value(&exchange->request, STR("Cookie")), COOKIE_NAME(admin),
			&cookie) != 0)
		return NULL;
	if (admin->gate->peers)
		return shared_session_find(admin, exchange, cookie, is_somebody(exchange));
	if (session_find(admin->sessions, cookie, is_somebody(exchange), &session) != 0)
		return NULL;
	return session;
}

bool api_session_identify(const struct admin *admin, struct exchange *exchange,
			  struct caller *out_caller, const char **out_detail)
{
	struct session *session = api_session_of(admin, exchange);

	if (!session) {
		*out_detail = "The session is missing or has expired. Sign in.";
		return false;
	}
	if (!is_read_only(exchange->request.method) &&
	    !session_is_meant(session,
			      http_request_value(&exchange->request, STR("X-Counterfoil-CSRF")))) {
		*out_detail = "This request needs the session's CSRF token in X-Counterfoil-CSRF.";
		return false;
	}
	if (!api_credential_holds(admin, exchange, &session->caller, out_caller)) {
		if (!admin->gate->peers)
			session_end(admin->sessions, session);
		*out_detail = "This session's API key is no longer valid.";
		return false;
	}
	return true;
}

/* -- the session as JSON ----------------------------------------------------------- */

static void write_powers(struct json_writer *json, enum caller_role role)
{
	json_put_array(json, "powers");
	for (unsigned power = 0; power < POWER_COUNT; power++) {
		if (role_may(role, (enum caller_power)power))
			json_text(json, api_power_name((enum caller_power)power));
	}
	json_close_array(json);
}

static void write_session(struct json_writer *json, const struct session *session)
{
	const struct caller *caller = &session->caller;

	json_open_object(json);
	json_pair(json, "agent", caller->agent);
	json_pair(json, "account", caller->account);
	json_pair(json, "credential", caller->credential);
	json_put_c_text(json, "role", role_name(caller->role));
	write_powers(json, caller->role);
	json_put_boolean(json, "all_accounts", caller->has_all_accounts);
	json_put_c_text(json, "csrf", session->csrf);
	json_put_time(json, "expires_at", session->expires_ms);
	json_close_object(json);
}

static bool is_origin(struct str text, struct origin origin)
{
	size_t host_at = origin.scheme.len + strlen("://");

	return origin.host.len && text.len > host_at &&
	       str_equal_nocase(str_of(text.at, origin.scheme.len), origin.scheme) &&
	       str_starts_with(str_from_index(text, origin.scheme.len), STR("://")) &&
	       str_equal_nocase(str_from_index(text, host_at), origin.host);
}

/* Does the browser use HTTPS? A proxy may have ended it. */
static bool is_secure(const struct api_call *call)
{
	const struct settings *settings = gate_settings(call->admin->gate);

	return str_equal_nocase(headers_origin(call->exchange, settings).scheme, STR("https")) ||
	       str_starts_with(http_request_value(&call->exchange->request, STR("Origin")),
			       STR("https://")) ||
	       call->exchange->is_tls;
}

/* Answers with what call->json has, and sets the cookie. NULL deletes it. */
static void answer_with_cookie(struct api_call *call, int status, const char *cookie)
{
	[[gnu::cleanup(buf_fini)]] struct buf line = {.max = COOKIE_LINE_MAX};

	buf_append_str(&line, STR("Set-Cookie: "));
	session_cookie_write(&line, COOKIE_NAME(call->admin), cookie, is_secure(call));
	buf_append_str(&line, STR("\r\n"));
	call->answer.is_spoiled |= line.is_spoiled;
	api_json_end_with(call, status, buf_str(&line));
}

/* -- endpoints --------------------------------------------------------------------- */

static void tell_of(struct api_call *call, const struct caller *caller, const char *how)
{
	const struct store_administration begun = {
		.event = "signed_in",
		.subject = caller->credential,
		.account = caller->account,
		.agent = caller->agent,
		.role = caller->role,
		.by = caller->credential,
		.why = str_from(how),
	};
	struct log_line line;

	log_begin(&line, call->admin->gate->log, LOG_INFO, "signed-in");
	log_str(&line, "agent", caller->agent);
	log_str(&line, "credential", caller->credential);
	log_text(&line, "role", role_name(caller->role));
	log_text(&line, "how", how);
	log_end(&line);
	store_tell_administration(call->admin->gate->store, &begun);
}

/* `r` is that of session_begin(), or SESSION_NONE for a link that is not valid. */
static void answer_sign_in(struct api_call *call, int r, const struct session *session,
			   const char *cookie, bool has_link)
{
	switch (r) {
	case 0:
		tell_of(call, &session->caller,
			has_link ? "with a link for one use" : "with a key or the admin token");
		write_session(&call->json, session);
		answer_with_cookie(call, 201, cookie);
		break;
	case SESSION_NONE:
		api_refuse_caller(call, STR("a link that signs nobody in"),
				  "This link has been used or has expired. Run counterfoil console "
				  "for a new one.");
		break;
	case SESSION_FULL:
		api_problem(call, PROBLEM_OVERLOADED, "Too many sessions are open.");
		break;
	default:
		api_problem(call, r == FAIL_MEMORY ? PROBLEM_OVERLOADED : PROBLEM_STORE_UNAVAILABLE,
			    NULL);
		break;
	}
}

static void session_stored(struct store_command *command)
{
	struct api_call *call = api_call_of(command);
	const struct shared_sign_in *state = call->state;
	int r = command->result;

	if (r > 0)
		r = r == STORE_FULL ? SESSION_FULL : SESSION_NONE;
	answer_sign_in(call, r, &state->session, state->cookie, state->has_link);
}

static void begin_session(struct api_call *call, const struct caller *caller, struct str link)
{
	char cookie[SESSION_TEXT + 1] = "";
	struct session *session = NULL;
	int r;

	if (call->admin->gate->peers) {
		shared_session_begin(call, caller, link, session_stored);
		return;
	}
	r = link.len ? session_link_use(call->admin->sessions, link) : 0;
	if (r == 0)
		r = session_begin(call->admin->sessions, caller, cookie, &session);
	answer_sign_in(call, r, session, cookie, link.len != 0);
}

/* A page of another origin must not sign somebody in as somebody else. */
static bool is_own_origin(const struct api_call *call)
{
	const struct settings *settings = gate_settings(call->admin->gate);
	const struct settings_url *console = &settings->console.url;
	const struct exchange *exchange = call->exchange;
	struct str text = http_request_value(&exchange->request, STR("Origin"));

	return !text.len || is_origin(text, headers_origin(exchange, settings)) ||
	       is_origin(text, (struct origin){exchange->is_tls ? STR("https") : STR("http"),
					       exchange->request.host}) ||
	       is_origin(text, (struct origin){console->is_tls ? STR("https") : STR("http"),
					       console->authority});
}

void api_sign_in(struct api_call *call)
{
	struct str key = api_text(call, "key"), link = api_text(call, "link");
	const char *detail = "Send an API key as `key`, or a sign-in link's token as `link`.";
	struct caller caller;

	if (!is_own_origin(call))
		api_problem(call, PROBLEM_FORBIDDEN, "Sign in from the console's own page.");
	else if (link.len)
		begin_session(call, &api_operator, link);
	else if (!api_identify_text(call->admin, call->exchange, key, &caller, &detail))
		api_refuse_caller(call, STR("authentication failed at the console"), detail);
	else if (!role_may(caller.role, POWER_LOOK))
		api_problem(call, PROBLEM_FORBIDDEN,
			    "Agent keys cannot sign in. Use an approver, operator or auditor key.");
	else
		begin_session(call, &caller, link);
}

void api_show_session(struct api_call *call)
{
	struct session *session = api_session_of(call->admin, call->exchange);

	if (session) {
		write_session(&call->json, session);
		api_json_end(call, 200);
	} else {
		api_problem(call, PROBLEM_NOT_FOUND,
			    "Requests with a bearer token have no session.");
	}
}

static void answer_sign_out(struct api_call *call)
{
	json_open_object(&call->json);
	json_close_object(&call->json);
	answer_with_cookie(call, 200, NULL);
}

static void session_deleted(struct store_command *command)
{
	if (!api_failed(api_call_of(command), NULL))
		answer_sign_out(api_call_of(command));
}

void api_sign_out(struct api_call *call)
{
	struct session *session = api_session_of(call->admin, call->exchange);

	if (session && call->admin->gate->peers) {
		if (!peers_sign_out(call->admin->gate, &session->digest,
				    command_of(call, session_deleted)))
			api_problem(call, PROBLEM_OVERLOADED, NULL);
		return;
	}
	if (session)
		session_end(call->admin->sessions, session);
	answer_sign_out(call);
}

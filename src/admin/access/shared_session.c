/* Console sessions with a PostgreSQL store (see shared_session.h). */
#include "admin/access/shared_session.h"

#include "gate/peers/peers.h"

#include <stdio.h>

struct session *shared_session_find(const struct admin *admin, struct exchange *exchange,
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

void shared_session_begin(struct api_call *call, const struct caller *caller, struct str link,
			  store_done done)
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

void shared_session_end(struct api_call *call, const struct session *session, store_done done)
{
	if (!peers_sign_out(call->admin->gate, &session->digest, command_of(call, done)))
		api_problem(call, PROBLEM_OVERLOADED, NULL);
}

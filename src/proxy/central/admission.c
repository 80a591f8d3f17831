/*
 * Checks the key and the host of a proxy request (see admission.h).
 *
 * Only a wrong key meets the rate limit, so clients that share a balancer's address cannot lock
 * each other out. Missing credentials do not count, because many clients ask without them first.
 */
#include "proxy/central/admission.h"

#include "gate/caller/caller_jwt.h"
#include "gate/peers_status.h"
#include "proxy/central/central.h"

#include <stdarg.h>

#define PLAIN_TEXT "Content-Type: text/plain; charset=utf-8\r\n"

enum { CALLER_MEMORY = 4 * KEY_RECORD_MAX };

bool central_refuse(struct central_refusal *out, int status, const char *format, ...)
{
	va_list arguments;

	out->status = status;
	snprintf(out->headers, sizeof(out->headers), PLAIN_TEXT "%s",
		 status == 407 ? "Proxy-Authenticate: Basic realm=\"counterfoil\"\r\n" : "");
	va_start(arguments, format);
	vsnprintf(out->body, sizeof(out->body), format, arguments);
	va_end(arguments);
	return false;
}

void central_send_refusal(int fd, const struct central_refusal *refusal)
{
	dprintf(fd, "HTTP/1.1 %d %s\r\n%sContent-Length: %zu\r\nConnection: close\r\n\r\n%s\n",
		refusal->status, http_reason(refusal->status), refusal->headers,
		strlen(refusal->body) + 1, refusal->body);
	shutdown(fd, SHUT_WR);
}

bool central_send_established(int fd)
{
	const struct str head = STR("HTTP/1.1 200 Connection established\r\n\r\n");

	return send(fd, head.at, head.len, MSG_NOSIGNAL) == (ssize_t)head.len;
}

static bool refuse_password(struct central_refusal *out, int after_s, const char *cause,
			    const char *fix)
{
	central_refuse(out, after_s > 0 ? 429 : 407, "%s %s", cause, fix);
	if (after_s > 0)
		snprintf(out->headers, sizeof(out->headers), PLAIN_TEXT "Retry-After: %d\r\n",
			 after_s);
	return false;
}

static bool check_key(const struct token_check *check, struct caller *out,
		      struct central_refusal *refusal)
{
	struct gate *gate = check->gate;
	int after_s, r;

	if (!peers_cache_is_valid(gate))
		return central_refuse(refusal, 503,
				      "The gateway cannot reach its database. Retry later.");
	r = callers_find(gate->callers, check->token, env_wall_ms(gate->env), check->mem, out);
	if (r <= 0)
		return r == 0 || central_refuse(refusal, 503, MEMORY_EXHAUSTED);
	caller_failed(gate, DOOR_DATA, check->peer,
		      r == CALLERS_EXPIRED ? STR("expired API key") : STR("unknown API key"),
		      &after_s);
	return refuse_password(refusal, after_s,
			       r == CALLERS_EXPIRED ? "The API key has expired."
						    : "The API key is unknown or was revoked.",
			       "An operator can make one with `counterfoil key create`.");
}

static bool check_jwt(const struct token_check *check, struct caller *out,
		      struct central_refusal *refusal)
{
	struct problem_facts facts;

	switch (caller_check_token(check, out, &facts)) {
	case PROBLEM_NONE:
		return true;
	case PROBLEM_OVERLOADED:
		return central_refuse(refusal, 503, MEMORY_EXHAUSTED);
	case PROBLEM_KEYS_UNAVAILABLE:
		return central_refuse(refusal, 503,
				      "The gateway cannot read the issuer's keys. Retry later, or "
				      "check accounts.jwt.jwks.");
	default:
		return refuse_password(
			refusal, facts.after_s, facts.detail,
			"Use a current token that meets the gateway's accounts.jwt.");
	}
}

static bool take_caller(const struct caller *caller, struct central_agent *agent,
			struct central_refusal *refusal)
{
	struct str task = str_from(agent->given.task);

	if (!role_may(caller->role, POWER_CALL))
		return central_refuse(refusal, 407,
				      "The proxy needs an API key with the agent role.");
	if (caller->task.len && task.len && !str_equal(task, caller->task))
		return central_refuse(refusal, 403,
				      "The API key is bound to the task %.*s. Name no other task, "
				      "or use another key.",
				      STR_ARG(caller->task));
	if (caller->task.len)
		snprintf(agent->given.task, sizeof(agent->given.task), "%.*s",
			 STR_ARG(caller->task));
	snprintf(agent->key_id, sizeof(agent->key_id), "%.*s", STR_ARG(caller->credential));
	snprintf(agent->account, sizeof(agent->account), "%.*s", STR_ARG(caller->account));
	snprintf(agent->name, sizeof(agent->name), "%.*s", STR_ARG(caller->agent));
	agent->expires_ms = caller->expires_ms;
	return true;
}

bool central_authenticate(struct central *central, struct str lines, const char *peer,
			  struct central_agent *out, struct central_refusal *out_refusal)
{
	const struct settings *settings = gate_settings(central->gate);
	char pair[PROXY_PAIR_MAX];
	[[gnu::cleanup(arena_fini)]] struct arena mem = {};
	const struct token_check check = {central->gate, &settings->accounts.jwt,
					  proxy_password(lines, pair), peer, &mem};
	struct http_refusal wrong;
	struct caller caller = {0};
	bool is_admitted;

	if (!proxy_credentials_read(lines, &out->given, &wrong))
		return central_refuse(out_refusal, wrong.status, "%s", wrong.detail);
	arena_init(&mem, CALLER_MEMORY);
	is_admitted = settings->accounts.from == SETTINGS_ACCOUNTS_JWT
			      ? check_jwt(&check, &caller, out_refusal)
			      : check_key(&check, &caller, out_refusal);
	return is_admitted && take_caller(&caller, out, out_refusal);
}

/* Any name may resolve to this gateway or another of its cluster, so the port alone decides. */
bool central_may_tunnel(const struct central *central, const struct host *host,
			struct central_refusal *out_refusal)
{
	char name[HOST_TEXT_SIZE];

	host_write(host, 0, name);
	if (!settings_tunnels(gate_settings(central->gate), host))
		return central_refuse(
			out_refusal, 403,
			"The gateway does not serve %s. List it in an upstream's hosts or in "
			"proxy.tunnel, or add it to the agent's NO_PROXY.",
			name);
	return host->port != central->admin_port ||
	       central_refuse(
		       out_refusal, 403,
		       "The gateway opens no tunnel to %s, because its admin listener has the same "
		       "port. Move one of them to another port.",
		       name);
}

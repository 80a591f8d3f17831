/*
 * The sessions that the gateway opens on demand. Each belongs to one account and one server.
 * Clients rarely end theirs, so idle ones expire, and give way when a limit is reached.
 */
#include "auth/key.h"
#include "gate/credential/secrets.h"
#include "mcp/session/intercepted.h"
#include "mcp/session/session.h"
#include "net/files.h"

#include <stdlib.h>
#include <sys/mman.h>

enum {
	PLAIN_SESSIONS_MAX = 1024,    /* without a child process */
	CHILDREN_DIVISOR = 32,	      /* of the open file limit; a child has four files */
	CENTRAL_SESSIONS_KEPT = 4096, /* limits.max_connections bounds the busy ones */
	SESSION_MEMORY = 128 * 1024,
	PROTECTED_MS = 60000, /* after its last use, no other account can displace a session */
};

bool mcp_caller_copy(const struct caller *caller, struct arena *mem, struct caller *out)
{
	if (!key_caller_copy(mem, caller, out))
		return false;
	out->evidence.is_in_query = false; /* the endpoint's query is not part of any write */
	out->evidence.query = out->evidence.legacy_account = out->credential_lines = STR("");
	return true;
}

static struct hash digest_of(const struct worker *worker, const struct settings_mcp_server *server)
{
	struct hasher hasher;

	hasher_init(&hasher);
	if (server->is_remote)
		hasher_add_part(&hasher,
				worker->generation->settings->upstreams[server->upstream].service);
	for (size_t i = 0; i < server->command.count; i++)
		hasher_add_part(&hasher, server->command.texts[i]);
	for (size_t i = 0; i < server->env.count; i++) {
		const struct settings_variable *variable = &server->env.variables[i];
		uint64_t version = secrets_version(worker->gate->secrets, variable->secret);

		hasher_add_part(&hasher, variable->name);
		hasher_add_part(&hasher, variable->value);
		hasher_add_part(&hasher, variable->secret);
		hasher_add(&hasher, &version, sizeof(version));
	}
	return hasher_result(&hasher);
}

const struct settings_mcp_server *mcp_pool_server(const struct mcp_session *session)
{
	const struct worker *worker = session->hub->worker;
	const struct settings_mcp_server *server =
		settings_mcp_server(worker->generation->settings, str_from(session->hello.name));
	struct hash digest;

	if (!server || !session->is_pooled)
		return NULL;
	digest = digest_of(worker, server);
	return hash_equal(&digest, &session->configuration) ? server : NULL;
}

static bool is_outdated(const struct mcp_session *session)
{
	if (session->run)
		return *session->run->has_ended;
	return session->kind != MCP_SERVER_OWN && !mcp_pool_server(session);
}

struct mcp_session *mcp_pool_find(struct mcp_hub *hub, struct str server, struct str account,
				  struct str id)
{
	list_for_each_entry (struct mcp_session, session, &hub->sessions, link) {
		if (!session->run && str_equal(session->caller.account, account) &&
		    (id.len ? str_equal(str_from(session->id), id) : session->is_shared) &&
		    str_equal(str_from(session->hello.name), server) && !session->is_ended &&
		    mcp_server_is_up(session) && !is_outdated(session)) {
			session->used_ms = session->loop->now_ms;
			return session;
		}
	}
	return NULL;
}

static bool is_idle(const struct mcp_session *session)
{
	const struct list *first = session->rpcs.next;

	if (first == &session->catalog.rpc.link) /* a server may never respond to it */
		first = first->next;
	return !session->call_count && !session->stream && first == &session->rpcs;
}

void mcp_pool_sweep(struct mcp_session *session, int64_t now_ms)
{
	const struct worker *worker = session->hub->worker;

	if (!is_idle(session))
		session->used_ms = now_ms;
	if (worker->is_draining || is_outdated(session) ||
	    (!session->run &&
	     now_ms - session->used_ms > worker->generation->settings->mcp.session_idle_ms))
		mcp_session_end(session, false);
}

static bool is_protected(const struct mcp_session *session)
{
	return session->kind != MCP_SERVER_OWN &&
	       session->loop->now_ms - session->used_ms <= PROTECTED_MS;
}

/*
 * Half of the limit again is a reserve for named accounts that hold less than is left of it. A
 * displaced child takes a moment to stop, so up to twice the limit can exist.
 */
static bool make_room(struct mcp_hub *hub, bool is_child, struct str account)
{
	const struct settings *settings = hub->worker->generation->settings;
	size_t count = 0, held = 0,
	       max = is_child ? files_share(CHILDREN_DIVISOR, settings->mcp.max_sessions)
			      : PLAIN_SESSIONS_MAX;
	struct mcp_session *oldest = NULL;

	if (is_child && hub->child_count >= 2 * max)
		return false;
	list_for_each_entry (struct mcp_session, session, &hub->sessions, link) {
		if (!session->is_pooled || session->is_ended || session->is_central ||
		    is_child != (session->kind == MCP_SERVER_CHILD))
			continue;
		count++;
		held += str_equal(session->caller.account, account);
		if (is_idle(session) && (!oldest || session->used_ms < oldest->used_ms) &&
		    (str_equal(session->caller.account, account) || !is_protected(session)))
			oldest = session;
	}
	if (settings->accounts.from != SETTINGS_ACCOUNTS_CREDENTIAL &&
	    (!oldest || is_protected(oldest)) && count + held < max + (max + 1) / 2)
		return true;
	if (count >= max && oldest)
		mcp_session_end(oldest, false);
	return count < max || oldest;
}

/* A stored secret counts by its name. */
static void identify_child(const struct settings_mcp_server *server, struct attach_hello *hello)
{
	for (size_t i = 1; i < server->command.count; i++)
		mcp_identity_add_argument(hello, server->command.texts[i - 1],
					  server->command.texts[i]);
	for (size_t i = 0; i < server->env.count; i++) {
		const struct settings_variable *variable = &server->env.variables[i];

		if (variable->secret.len)
			hello->identity.secrets += (uint64_t)hash_to_int(variable->secret);
		else
			mcp_identity_add_variable(hello, variable->name, variable->value);
	}
}

/* Returns what went wrong, or NULL. */
static const char *prepare(struct mcp_session *session, struct str name,
			   const struct caller *caller)
{
	const struct worker *worker = session->hub->worker;
	const struct settings_mcp_server *server =
		settings_mcp_server(worker->generation->settings, name);
	bool is_child = server && server->command.count;

	if (name.len && !is_child && !(server && server->is_remote))
		return "The server has neither a command nor an upstream.";
	/* A drain still serves the last request of each connection, but starts no server. */
	if ((name.len ? worker->is_draining : worker->is_drained) ||
	    !mcp_caller_copy(caller, &session->mem, &session->caller))
		return "The gateway is stopping or out of memory.";
	if (!session->is_central && !make_room(session->hub, is_child, caller->account))
		return "Too many sessions are in use (mcp.max_sessions) or files are short. Try "
		       "again later.";
	snprintf(session->hello.name, sizeof(session->hello.name), "%.*s", STR_ARG(name));
	session->kind = MCP_SERVER_OWN;
	if (server) {
		session->kind = is_child ? MCP_SERVER_CHILD : MCP_SERVER_REMOTE;
		session->configuration = digest_of(worker, server);
		identify_child(server, &session->hello);
	}
	return is_child ? mcp_child_start(session, server) : NULL;
}

void mcp_pool_free(struct mcp_session *session)
{
	arena_fini(&session->mem);
	if (session->is_central)
		munmap(session, sizeof(*session));
	else
		free(session);
}

/* Takes a zeroed session. */
static struct mcp_session *start(struct mcp_session *session, struct mcp_hub *hub,
				 struct str server, const struct caller *caller,
				 const char **out_why)
{
	session->hub = hub;
	session->loop = &hub->worker->station.loop;
	session->hello.scope = MCP_SCOPE_GATEWAY;
	memset(session->pipes, -1, sizeof(session->pipes));
	session->control_fd = -1;
	session->is_pooled = true;
	arena_init(&session->mem, SESSION_MEMORY);
	*out_why = prepare(session, server, caller);
	if (*out_why) {
		mcp_pool_free(session);
		return NULL;
	}
	hub->worker->mcp_sessions++;
	mcp_session_open(session);
	return session;
}

struct mcp_session *mcp_pool_open(struct mcp_hub *hub, struct str server,
				  const struct caller *caller, const char **out_why)
{
	struct mcp_session *session = calloc(1, sizeof(*session));

	*out_why = "The gateway is out of memory.";
	return session ? start(session, hub, server, caller, out_why) : NULL;
}

/* Its client loses no more than by reaching another gateway, so no account is protected. */
static void displace_central(struct mcp_hub *hub)
{
	list_for_each_entry (struct mcp_session, session, &hub->sessions, link) {
		if (session->is_central && !session->is_ended && is_idle(session)) {
			mcp_session_end(session, false);
			return;
		}
	}
}

/* Most of a session is its `hello`, whose pages take no memory while they are untouched. */
struct mcp_session *mcp_pool_open_central(struct mcp_hub *hub, const struct caller *caller)
{
	struct mcp_session *session = mmap(NULL, sizeof(*session), PROT_READ | PROT_WRITE,
					   MAP_PRIVATE | MAP_ANONYMOUS | MAP_NORESERVE, -1, 0);
	const char *unused;

	if (session == MAP_FAILED)
		return NULL;
	madvise(session, sizeof(*session), MADV_NOHUGEPAGE);
	session->is_central = true;
	if (hub->worker->mcp_sessions >= CENTRAL_SESSIONS_KEPT)
		displace_central(hub);
	return start(session, hub, STR(""), caller, &unused);
}

/*
 * A write stored its upstream's address only if no file named that upstream. Keeping the store
 * needlessly only shares it, so a write is ruled out only if it shows another host or server.
 */
#include "cli/init/init_old_writes.h"

#include "base/env.h"
#include "cli/local_gateway.h"
#include "config/hosts.h"
#include "config/mcp.h"
#include "config/project.h"
#include "core/text.h"
#include "store/sqlite/look.h"

enum { SERVER_DIGEST_DIGITS = 16 }; /* the name of a server without --name */

struct old_writes old_writes_read(struct arena *mem)
{
	const char *data = local_user_directory();
	struct old_writes old = {STR(""), local_named_directory() ? STR("") : STR(LOCAL_USER)};
	struct buf lines;

	if (!data || local_has_no_store(data))
		return old;
	buf_init(&lines, SETTINGS_FILE_MAX);
	old.is_unreadable =
		store_look_version_1_upstreams(data, env_wall_ms(&env_machine), &lines) != 0;
	old.upstreams = text_take(&lines, mem);
	return old;
}

/* A remote server without a name was stored as HOST-DIGEST. */
static bool may_be_server(struct str stored, const struct host *host, struct str server)
{
	return (server.len && (str_equal(stored, server) ||
			       str_span(stored, "0123456789abcdef") == SERVER_DIGEST_DIGITS)) ||
	       (host && str_starts_with(stored, str_from(host->name)));
}

/* A port that one of them leaves out is not compared. */
static bool may_be_host(struct str stored, struct host host)
{
	struct host other;

	if (!host_read(stored, &other))
		return true;
	if (!host.port || !other.port)
		host.port = other.port = 0;
	return host_is_same(&host, &other);
}

bool old_writes_concern(const struct old_writes *old, struct str host_text, struct str server)
{
	struct host host;
	bool has_host = host_text.len && host_read(host_text, &host), is_found = old->is_unreadable;

	for (struct str rest = old->upstreams, stored;
	     !is_found && rest.len && str_split(&rest, '\n', &stored);) {
		struct str name = upstream_plain_name(stored);
		struct str address = str_contains(name, STR("://")) ? str_after(name, STR("://"))
								    : settings_stored_host(stored);

		if (str_starts_with(name, STR(SETTINGS_MCP_PREFIX)))
			is_found = may_be_server(str_after(name, STR(SETTINGS_MCP_PREFIX)),
						 has_host ? &host : NULL, server);
		else
			is_found = has_host && may_be_host(address, host);
	}
	return is_found;
}

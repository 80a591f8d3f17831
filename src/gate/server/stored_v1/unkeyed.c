/*
 * Ties version 1's writes to a file's upstreams, and makes their holds (see unkeyed.h).
 *
 * A write that ends under a hold stays under it. Otherwise a restart would refuse a file that has
 * already loaded, so a document lists those writes.
 */
#include "gate/server/stored_v1/unkeyed.h"

#include "base/err.h"
#include "config/hosts.h"
#include "config/mcp.h"
#include "config/project.h"
#include "gate/server/documents.h"
#include "gate/server/realms.h"
#include "gate/stored_v1/holds.h"

#include <endian.h>
#include <sys/param.h>

#define DOCUMENT "version-1-holds"

enum { URL_DIGEST_DIGITS = 8 };	   /* an intercepted server was named HOST-DIGEST */
enum { PROFILE_DIGEST_BYTES = 6 }; /* and a host of --profile was named PROFILE-DIGEST */

void unkeyed_begin(struct unkeyed *it, struct load *load)
{
	*it = (struct unkeyed){load, .oldest_ms = INT64_MAX};
	load->keys->holds = NULL;
	buf_init(&it->uses, STORE_DOCUMENT_VALUE_MAX);
	buf_init(&it->held, STORE_DOCUMENT_VALUE_MAX);
	if (!load->failure)
		load->failure = realms_read_uses(load->gate, &it->uses);
	if (!load->failure)
		load->failure = documents_read(load->gate, DOCUMENT, &it->held);
	it->stored_len = it->held.len;
}

void unkeyed_end(struct unkeyed *it, bool will_load)
{
	if (will_load && it->held.len > it->stored_len)
		documents_write(it->load->gate, DOCUMENT, buf_str(&it->held));
	buf_fini(&it->held);
	buf_fini(&it->uses);
}

static const struct settings_upstream *find_server(const struct settings *settings, struct str name,
						   const struct action *action)
{
	const struct settings_upstream *listed = settings_upstream(settings, name);
	uint8_t digest[SETTINGS_NAME_DIGEST_BYTES];

	if (listed && !listed->is_implicit)
		return listed;
	name = str_from_index(name, strlen(SETTINGS_MCP_PREFIX));
	if (hex_read(name, digest, sizeof(digest))) /* it had no --name */
		return action ? &settings->upstreams[action->upstream] : NULL;
	for (size_t i = 0; i < settings->mcp.server_count; i++) {
		const struct settings_mcp_server *server = &settings->mcp.servers[i];
		struct host host;

		if (!server->is_remote)
			continue;
		host = host_of_url(upstream_first_url(&settings->upstreams[server->upstream]));
		if (name.len == strlen(host.name) + 1 + URL_DIGEST_DIGITS &&
		    str_starts_with(name, str_from(host.name)))
			return &settings->upstreams[settings->upstream_count + i];
	}
	return NULL;
}

/* For a write of --host or --profile. The upstream with the longest base path gets it. */
static const struct settings_upstream *find_by_host(const struct settings *settings,
						    struct host host, struct str path)
{
	const struct settings_upstream *best = NULL;

	for (size_t i = 0; i < settings->upstream_count; i++) {
		const struct settings_upstream *upstream = &settings->upstreams[i];
		const struct host now = host_of_url(&upstream->url),
				  first = host_of_url(upstream_first_url(upstream));

		if (upstream->is_implicit ||
		    !(host_equal(&host, &now) || host_equal(&host, &first) ||
		      upstream_intercepts(upstream, &host)))
			continue;
		if (str_starts_with(path, upstream->url.base_path) &&
		    (!best || upstream->url.base_path.len > best->url.base_path.len))
			best = upstream;
	}
	return best;
}

/* Empty unless the write's upstream was named by its address. */
static struct str authority_of(const struct store_operation *write)
{
	struct str name = upstream_plain_name(write->upstream);

	return str_contains(name, STR("://")) ? str_after(name, STR("://"))
					      : settings_stored_host(write->upstream);
}

/* Release 0.3.0 stored no host beside such a name. */
static bool is_named_by_profile(struct str name, const struct settings_upstream *upstream)
{
	const struct settings_url *url = upstream_first_url(upstream);
	const struct host host = host_of_url(url);
	char text[HOST_TEXT_SIZE], origin[HOST_TEXT_SIZE + sizeof("https://")];
	char suffix[2 * PROFILE_DIGEST_BYTES + 2] = "-";
	struct hash digest;

	snprintf(origin, sizeof(origin), "http%s://%s", url->is_tls ? "s" : "",
		 host_write(&host, url->is_tls ? 443 : 80, text));
	hash_bytes(origin, strlen(origin), &digest);
	hex_write(digest.bytes, PROFILE_DIGEST_BYTES, suffix + 1);
	return str_ends_with(name, str_from(suffix));
}

const struct settings_upstream *unkeyed_find_upstream(const struct unkeyed *it,
						      const struct store_operation *write,
						      const struct action *action)
{
	const struct settings *settings = it->load->settings;
	struct str name = upstream_plain_name(write->upstream);
	const struct settings_upstream *namesake = settings_upstream(settings, name), *found = NULL;
	bool is_recorded = false;
	struct host host;

	if (str_starts_with(name, STR(SETTINGS_MCP_PREFIX)))
		return find_server(settings, name, action);
	if (authority_of(write).len && host_read(authority_of(write), &host)) {
		host.port = host.port ? host.port : str_starts_with(name, STR("http:")) ? 80 : 443;
		return find_by_host(settings, host, write->path);
	}
	for (size_t i = 0; !namesake && i < settings->upstream_count; i++) {
		const struct settings_upstream *upstream = &settings->upstreams[i];

		if (is_named_by_profile(name, upstream))
			return find_by_host(settings, host_of_url(&upstream->url), write->path);
	}
	for (size_t i = 0; name.len < write->upstream.len && i < settings->upstream_count; i++) {
		const struct settings_upstream *upstream = &settings->upstreams[i];
		enum realm_match match =
			realms_match(&it->uses, write->upstream, upstream_first_url(upstream));

		is_recorded |= match != REALM_UNRECORDED;
		if (match == REALM_SAME_SERVER && !upstream->is_implicit &&
		    (!found || upstream == namesake))
			found = upstream;
	}
	if (found ||
	    (is_recorded && settings_fit(settings, false, write->upstream) == PROJECT_FOREIGN))
		return found;
	return namesake ? namesake : action ? &settings->upstreams[action->upstream] : NULL;
}

static bool was_held(const struct unkeyed *it, uint64_t op)
{
	for (size_t at = 0; at + sizeof(op) <= it->held.len; at += sizeof(op)) {
		if (memcmp(it->held.at + at, &op, sizeof(op)) == 0)
			return true;
	}
	return false;
}

static bool copy_write(const struct store_operation *write, struct arena *mem,
		       struct store_operation **out)
{
	struct store_operation *copy = *out = arena_alloc(mem, sizeof(*copy));

	if (!copy)
		return false;
	*copy = (struct store_operation){.id = write->id,
					 .account = arena_str(mem, write->account),
					 .token = arena_str(mem, write->token),
					 .fingerprint = write->fingerprint,
					 .method = arena_str(mem, write->method),
					 .path = arena_str(mem, write->path),
					 .action = arena_str(mem, write->action),
					 .upstream = arena_str(mem, write->upstream),
					 .state = write->state};
	return copy->account.at && copy->token.at && copy->method.at && copy->path.at &&
	       copy->action.at && copy->upstream.at;
}

static void place(struct hold *hold, const struct settings_upstream *upstream, struct arena *mem)
{
	const struct store_operation *write = hold->key.write;
	struct fingerprint_error unused;

	hold->destination = upstream ? upstream->name : upstream_plain_name(write->upstream);
	hold->path = write->path;
	if (upstream && upstream->url.base_path.len &&
	    (authority_of(write).len || is_named_by_profile(write->upstream, upstream)))
		hold->path = str_from_index(hold->path, upstream->url.base_path.len);
	if (str_equal(write->method, STR(TOOL_CALL_METHOD)))
		hold->path = path_last_segment(hold->path);
	else
		(void)path_normalise_unrouted(hold->path, mem, &hold->path, &unused);
}

/* NULL after a failure. */
static struct hold *add_hold(struct unkeyed *it, const struct live_key *key,
			     const struct settings_upstream *upstream)
{
	const struct store_operation *write = key->write;
	struct settings *settings = it->load->settings;
	const struct action *action = settings_action(settings, write->action);
	struct hold *hold = arena_zalloc(&settings->mem, sizeof(*hold));

	if (!hold || !copy_write(write, &settings->mem, &hold->key.write)) {
		it->load->failure = fail(FAIL_MEMORY);
		return NULL;
	}
	hold->key.op = key->op;
	hold->key.remembered_by = key->remembered_by;
	hold->is_incomparable = write->action.len && !(action && action->field_count) &&
				str_contains(write->summary, STR("\"fields\":{\""));
	hold->stage = hold_is_open(write) ? HOLD_PATH : HOLD_REQUEST;
	place(hold, upstream, &settings->mem);
	hold->next = it->load->keys->holds;
	it->load->keys->holds = hold;
	it->oldest_ms = MIN(it->oldest_ms, write->created_ms);
	return hold;
}

void unkeyed_hold_renewal(struct unkeyed *it, const struct live_key *key,
			  const struct settings_upstream *upstream, const struct action *action)
{
	const struct store_operation *write = key->write;
	struct str name = upstream_plain_name(write->upstream);
	struct hash unused;
	struct hold *hold;

	if (!upstream || name.len == write->upstream.len ||
	    !former_account_read(write->account, &unused) ||
	    (str_equal(name, upstream->name) &&
	     str_equal(write->action, action ? action->name : STR(""))))
		return;
	hold = add_hold(it, key, upstream);
	if (hold)
		hold->needs_key = true;
}

bool unkeyed_hold_under_profile(struct unkeyed *it, const struct live_key *key)
{
	const struct settings *settings = it->load->settings;
	struct str name = upstream_plain_name(key->write->upstream);

	for (size_t i = 0; i < settings->upstream_count; i++) {
		const struct settings_upstream *upstream = &settings->upstreams[i];

		if (upstream->is_implicit && upstream->profile.len &&
		    (str_equal(name, upstream->name) || str_equal(name, upstream->url.text))) {
			add_hold(it, key, upstream);
			return true;
		}
	}
	return false;
}

bool unkeyed_hold(struct unkeyed *it, const struct live_key *key,
		  const struct settings_upstream *upstream)
{
	const struct store_operation *write = key->write;
	uint64_t op = htole64((uint64_t)key->op);

	/* A command can reach a host or a server that its file does not name. */
	if (!upstream && !str_contains(write->upstream, STR("://")) &&
	    !str_equal(write->method, STR(TOOL_CALL_METHOD)))
		return false;
	if (!was_held(it, op)) {
		if (!hold_is_open(write))
			return false;
		if (it->held.len + sizeof(op) <= it->held.max)
			buf_append(&it->held, &op, sizeof(op));
	}
	add_hold(it, key, upstream);
	return true;
}

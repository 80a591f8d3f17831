/* The `proxy` section: agents must not get around the rules, or to the other listeners. */
#include "auth/jwt.h"
#include "config/hosts.h"
#include "config/mcp.h"
#include "config/settings/table.h"
#include "config/wrapped_tools.h"
#include "core/name_words.h"
#include "core/secret.h"

/* Every token that is otherwise valid has the issuer and the audience, so those pin nothing. */
static void check_required_claims(struct reading *reading)
{
	const struct settings_jwt *jwt = &reading->settings->accounts.jwt;

	for (const struct jwt_requirement *each = jwt->required; each; each = each->next) {
		if (!name_is_among(each->claim, "iss /iss aud /aud"))
			return;
	}
	if (!node_is_refused(reading->root, "accounts.jwt.require"))
		report_add(reading->report, check_place(reading, "accounts.jwt.require"),
			   "pin a claim other than iss and aud, such as `require: "
			   "{/kubernetes.io/namespace: [agents]}`",
			   "proxy.listen needs accounts.jwt.require, because any workload of the "
			   "issuer can get a token for this audience");
}

/* Warns of each server with actions that only a wrapper can start. False: there is none. */
static bool warn_of_wrapped_tools(struct reading *reading, struct place place)
{
	const struct settings *settings = reading->settings;
	bool has_any = false;

	for (size_t i = 0; i < settings->mcp.server_count; i++) {
		const struct settings_mcp_server *server = &settings->mcp.servers[i];

		if (!settings_needs_wrapper(settings, server))
			continue;
		has_any = true;
		reading_warn(reading, place, WRAPPED_TOOLS_FIX, WRAPPED_TOOLS_WHAT,
			     server->name.at);
	}
	return has_any;
}

static void check_listener(struct reading *reading)
{
	const struct settings *settings = reading->settings;
	const struct settings_address *own = &settings->proxy.listen;
	struct place place = check_place(reading, "proxy.listen");
	bool has_hosts = false;

	for (size_t i = 0; i < settings->upstream_count; i++)
		has_hosts |= upstream_has_hosts(&settings->upstreams[i]);
	if (warn_of_wrapped_tools(reading, place) && !has_hosts)
		report_add(reading->report, place,
			   "remove --proxy or proxy.listen, and " WRAPPED_TOOLS_FIX,
			   "the proxy has nothing to protect, because a wrapped tool's records "
			   "stay on the agent's machine");
	else if (!has_hosts)
		report_add(reading->report, place,
			   "list the names that agents use, such as `hosts: [api.example.com]`",
			   "proxy.listen is set, but no upstream has hosts");
	if (settings->accounts.from == SETTINGS_ACCOUNTS_JWT)
		check_required_claims(reading);
	else if (settings->accounts.from != SETTINGS_ACCOUNTS_KEY)
		report_add(reading->report, place,
			   "set `accounts: {from: key}`, or use JWT accounts",
			   "the proxy's password is an API key or a JWT, but accounts come from "
			   "neither");
	if (addresses_collide(own, &settings->listen) || addresses_collide(own, &settings->admin))
		report_add(reading->report, place,
			   "use a different address or port for each listener",
			   "proxy.listen %s collides with another listener", own->text.at);
}

static bool points_to(const struct settings_url *url, const struct settings_address *listener)
{
	return url_is_listener(url, listener) ||
	       (url->port == listener->port && name_is_among(listener->host, "0.0.0.0 ::") &&
		name_is_among(url->host, "localhost 127.0.0.1 ::1"));
}

/* By its own hosts, or by those of another upstream on its server. */
static bool is_reached(const struct settings *settings, const struct settings_upstream *own)
{
	const struct host host = host_of_url(&own->url);

	for (size_t i = 0; i < settings->upstream_count; i++) {
		const struct settings_upstream *other = &settings->upstreams[i];

		if (upstream_has_hosts(other) &&
		    (upstream_below(own, other).len || str_equal(own->url.text, other->url.text)))
			return true;
	}
	return settings_intercepts(settings, &host);
}

static void check_upstream_use(struct reading *reading, const struct settings_upstream *upstream)
{
	const struct settings *settings = reading->settings;
	struct place place = check_place(reading, "proxy.listen");

	if (points_to(&upstream->url, &settings->admin) ||
	    points_to(&upstream->url, &settings->proxy.listen))
		report_add(reading->report, place, "use the address of the API behind the gateway",
			   "the upstream %s points to one of the gateway's own listeners",
			   upstream->name.at);
	for (size_t i = 0, own = (size_t)(upstream - settings->upstreams); i < own; i++) {
		const struct settings_upstream *twin = &settings->upstreams[i];

		if (twin->url.text.len && str_equal(twin->url.text, upstream->url.text) &&
		    (!settings_remote_server(settings, i) !=
			     !settings_remote_server(settings, own) ||
		     twin->graphql.count != upstream->graphql.count ||
		     twin->creates.count != upstream->creates.count))
			report_add(reading->report, place, "merge them, or declare both alike",
				   "%s and %s share a url, but differ in graphql, creates or MCP",
				   twin->name.at, upstream->name.at);
	}
	if (str_equal(upstream->credential.secret, STR(SECRET_PROXY_CA)))
		report_add(reading->report, place, "give its secret another name",
			   "the upstream %s would be sent the secret that holds the proxy's CA",
			   upstream->name.at);
	if (upstream->credential.secret.len && is_reached(settings, upstream) &&
	    settings->undeclared != SETTINGS_UNDECLARED_DENY)
		reading_warn(reading, place, "set `undeclared: deny`",
			     "agents can send any write with the stored credential of the upstream "
			     "%s, such as one that creates another token",
			     upstream->name.at);
}

static void check_tunnel(struct reading *reading, struct str text)
{
	const struct settings *settings = reading->settings;
	struct place place = check_place(reading, "proxy.tunnel");
	char shown[QUOTE_SIZE];
	struct host host;

	quote(shown, text);
	if (!tunnel_entry_read(text, &host))
		report_add(reading->report, place,
			   "write a name or an IP address with an optional port, such as "
			   "api.example.com or \"*.example.com:8443\", without a scheme",
			   "proxy.tunnel lists `%s`, which is not a host", shown);
	else if (host.name[0] != '*' && tunnel_bypassed_upstream(settings, &host))
		report_add(
			reading->report, place, "remove it, or list it in that upstream's hosts",
			"proxy.tunnel lists `%s`, which would bypass the rules of the upstream %s",
			shown, tunnel_bypassed_upstream(settings, &host));
}

static void check_reach(struct reading *reading, const struct action *action)
{
	const struct settings *settings = reading->settings;
	const struct settings_mcp_server *server = settings_mcp_server(settings, action->server);
	size_t index = server && server->is_remote ? server->upstream : action->upstream;
	const struct settings_upstream *own = &settings->upstreams[index];
	struct place place = check_place(reading, "proxy.listen");

	for (size_t i = 0; i < settings->upstream_count; i++) {
		const struct settings_upstream *other = &settings->upstreams[i];
		struct str base = upstream_below(other, own);
		struct route start = action->route;

		start.count = route_count_loosely(base);
		if (base.len && !server && !action->is_inherited &&
		    start.count <= action->route.count &&
		    (route_may_be_below(start.pattern, base) ||
		     (!settings_remote_server(settings, i) && route_values(&start, base, NULL))))
			report_add(reading->report, place, "declare it there, or merge the two",
				   "requests for %s would go to the upstream %s, without its rules",
				   action->name.at, other->name.at);
	}
	if (own->url.port && !action->inbox.is_declared && !is_reached(settings, own))
		reading_warn(reading, place, "give its upstream `hosts`",
			     "the proxy does not see %s, so under `run --gateway` it goes direct",
			     action->name.at);
}

void check_proxy(struct reading *reading)
{
	const struct settings *settings = reading->settings;

	if (!settings_has_proxy(settings))
		return;
	check_listener(reading);
	for (size_t i = 0; i < settings->upstream_count; i++)
		check_upstream_use(reading, &settings->upstreams[i]);
	for (size_t i = 0; settings->upstream_count && i < settings->action_count; i++)
		check_reach(reading, &settings->actions[i]);
	for (size_t i = 0; i < settings->proxy.tunnel.count; i++)
		check_tunnel(reading, settings->proxy.tunnel.texts[i]);
}

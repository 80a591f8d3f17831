/* The upstream's API and tools, and what the gateway is told about them. */
#include "version_1.h"

#define REFUNDS "sales/7/refunds"

const struct endpoint routes[] = {
	{"search", READ, "POST"},
	{"title", IDEMPOTENT, "PUT"},
	{"comments", REPEATABLE, "POST"},
	{"issues", GUARDED, "POST", .is_named = true},
	{"silences", GUARDED, "POST", .has_timestamp = true},
	{"payments", GUARDED, "POST", .deduplicates = true, .is_named = true},
	{"orders", GUARDED, "POST", .has_probe = true, .is_named = true},
	{"mails", GUARDED, "POST"},
	{"get_issue", READ},
	{"set_title", IDEMPOTENT},
	{"run_command", REPEATABLE},
	{"create_issue", GUARDED, .is_named = true},
	[CLIENT_ROUTES] = {"charges", REPEATABLE, "POST", .is_named = true, .status = 200},
	{"messages", REPEATABLE, "POST", .status = 202},
	{"payouts", GUARDED, "POST", .status = 200, .has_pattern = true},
	{"invoices", ONCE, "POST", .has_pattern = true},
	{"notes", REPEATABLE, "POST", .has_probe = true, .has_marker = true},
	{"state", IDEMPOTENT, "POST", .has_pattern = true},
	{"transfers", GUARDED, "POST", .is_named = true}, /* --only overrides its action */
	{"create_page", GUARDED},
	{"tokens", GUARDED, "POST", .status = 200, .has_pattern = true},
	{"sessions", REPEATABLE, "POST"},
	{"entries", REPEATABLE, "POST"},
	{"bills", GUARDED, "POST"}, /* its business key ends between a job's attempts */
	{"refunds", REPEATABLE, "POST", .target = REFUNDS},
	{"other_path", REPEATABLE, "POST", .target = "sales/8/refunds"},
	{"other_query", REPEATABLE, "POST", .target = REFUNDS "?reason=late"},
	{"other_method", REPEATABLE, "PATCH", .target = REFUNDS},
	{"other_host", REPEATABLE, "POST", .target = REFUNDS, .host = SECOND_HOST},
	{"other_tenant", REPEATABLE, "POST", .target = REFUNDS, .header = "Stripe-Account: b\r\n"},
	{"other_currency", REPEATABLE, "POST", .target = REFUNDS, .header = "X-Currency: EUR\r\n"},
};
const int route_count = COUNT_OF(routes);

/* Waits are short, because each simulated second costs real time. */
const char gateway_configuration[] =
	"threads: 2\n"
	"without_token: generate\n"
	"log: {level: warning}\n"
	"audit: {checkpoint_interval: 1h}\n"
	"tokens: {max_wait: 2s, ignore_headers: [X-Project-Run-Id]}\n"
	"mcp: {wait: 800ms, timeout: 1s}\n"
	"outbox: {first_pause: 100ms}\n"
	"upstreams:\n"
	"  default: {url: 'http://" UPSTREAM_HOST "', timeout: 1s}\n"
	"  second: {url: 'http://" SECOND_HOST "', timeout: 1s}\n"
	"actions:\n"
	"  issues.create: {route: POST /issues}\n"
	"  entries.create: {route: POST /entries, repeatable: true}\n"
	"  bills.create:\n"
	"    route: POST /bills\n"
	"    fields: {item: {type: integer, required: true}}\n"
	"    unique: {by: [item], for: 2s}\n"
	"  transfers.create: {route: POST /transfers, natural: true}\n"
	"  silences.create:\n"
	"    route: POST /silences\n"
	"    fields: {item: {type: integer}, at: {type: integer, server_assigned: true}}\n"
	"  payments.create:\n"
	"    route: POST /payments\n"
	"    downstream_key: {header: Idempotency-Key, for: 23h}\n"
	"  orders.create:\n"
	"    route: POST /orders\n"
	"    probe:\n"
	"      get: '/orders?key={token}'\n"
	"      found: {status: 200, at: /data/0, as: 201}\n"
	"      absent: {status: 200, empty: /data}\n"
	"      settle: 2s\n"
	"      every: 500ms\n"
	"  notes.create:\n"
	"    route: POST /notes\n"
	"    repeatable: true\n"
	"    response: {reference: /id}\n"
	"    marker: {at: /text, append: ' <!-- {marker} -->'}\n"
	"    probe:\n"
	"      get: /notes\n"
	"      found: {status: 200, as: 201}\n"
	"      scan: {items: response, marker: /text, created: /created, order: oldest_first,\n"
	"             margin: 1m, consistent: true}\n"
	"      settle: 2s\n"
	"      every: 500ms\n"
	"  mails.send: {route: POST /mails, dispatch: outbox}\n";

bool route_is_creation(const struct endpoint *route)
{
	return route->kind >= GUARDED || (route->kind == REPEATABLE && route->method);
}

int route_status(const struct endpoint *route)
{
	if (route->status)
		return route->status;
	return route->kind >= REPEATABLE ? 201 : 200;
}

const char *route_target(const struct endpoint *route)
{
	return route->target ? route->target : route->name;
}

const char *route_host(const struct endpoint *route)
{
	return route->host ? route->host : UPSTREAM_HOST;
}

/* The later rows are the more specific ones. */
const struct endpoint *route_of_request(struct str request)
{
	struct str target = str_after(request, STR(" /"));

	target.len = str_find(target, ' ');
	for (const struct endpoint *route = routes + route_count - 1; route > routes; route--) {
		if (route->target && str_equal(target, str_from(route->target)) &&
		    str_starts_with(request, str_from(route->method)) &&
		    str_contains(request, str_from(route_host(route))) &&
		    (!route->header || str_contains(request, str_from(route->header))))
			return route;
	}
	return route_named(str_cut(target, str_find(target, '/')));
}

const struct endpoint *route_named(struct str name)
{
	for (int i = 0; i < route_count; i++) {
		if (str_equal(name, str_from(routes[i].name)))
			return &routes[i];
	}
	return NULL;
}

/*
 * Warnings: valid configurations that probably protect less than their author expects.
 */
#include "config/settings/table.h"

#include "base/err.h"
#include "config/hosts.h"

#include <stdarg.h>

enum { WARNING_MAX = 512 };

void reading_warn_to(enum warning_audience audience, struct reading *reading, struct place place,
		     const char *fix, const char *format, ...)
{
	struct arena *mem = &reading->settings->mem;
	struct settings_warning *warning = arena_zalloc(mem, sizeof(*warning));
	struct settings_error message = {.line = place.line, .column = place.column, .mend = fix};
	char text[WARNING_MAX];
	va_list arguments;

	va_start(arguments, format);
	vsnprintf(text, sizeof(text), format, arguments);
	va_end(arguments);
	message.source = arena_str(mem, str_from(place.source)).at;
	message.what = arena_str(mem, str_from(text)).at;
	if (!warning || !message.source || !message.what) {
		reading->has_lost_warning = true;
		return;
	}
	warning->message = message;
	warning->audience = audience;
	*reading->warnings_tail = warning;
	reading->warnings_tail = &warning->next;
}

static bool authenticates_callers(const struct settings *settings)
{
	const struct network_list *trusted = &settings->accounts.header.trusted;

	for (size_t i = 0; i < trusted->count; i++) {
		if (trusted->networks[i].bits == 0)
			return false;
	}
	return settings->accounts.from != SETTINGS_ACCOUNTS_CREDENTIAL;
}

static void warn_of_upstream(struct reading *reading, const struct settings_upstream *upstream)
{
	const struct node *map = node_at(node_at(reading->root, "upstreams"), upstream->name.at);
	const struct host own = host_of_url(&upstream->url);

	if (node_at(map, "hosts") && own.port && !upstream->credential.secret.len &&
	    !settings_intercepts(reading->settings, &own))
		reading_warn_to(WARN_RUN, reading, node_at(map, "hosts")->place,
				"if programs call it, add it to the `hosts` of one of them",
				"a run does not intercept %s, because upstream %s shares it with "
				"another",
				FORMAT_HOST(&own, upstream->url.is_tls ? 443 : 80),
				upstream->name.at);
	if (upstream->credential.secret.len && !upstream->credential.allow_unauthenticated &&
	    !authenticates_callers(reading->settings))
		reading_warn(
			reading, node_at(map, "credential")->place,
			"authenticate callers with accounts.from: key, jwt or header (from trusted "
			"addresses only), or set credential.allow_unauthenticated: true",
			"upstream %s has a credential but callers are unauthenticated, so anyone "
			"who "
			"can reach the gateway can use that credential",
			upstream->name.at);
	if (reading->settings->protects_intercepted && node_at(map, "same_user") &&
	    upstream->same_user && reading->settings->accounts.from == SETTINGS_ACCOUNTS_CREDENTIAL)
		reading_warn(reading, node_at(map, "same_user")->place,
			     "use accounts.from: key, jwt or header",
			     "with accounts.from: credential a renewed token is a new account on a "
			     "listener, so same_user does not apply to the writes of `undeclared: "
			     "keyed`");
	if (upstream->downstream_key.len && !node_at(map, "downstream_key_for"))
		reading_warn(
			reading, node_at(map, "downstream_key")->place,
			"set downstream_key_for to the key lifetime that the upstream documents",
			"upstream %s is assumed to remember idempotency keys for 24h, and a resend "
			"can execute twice if it deletes them sooner",
			upstream->name.at);
}

static void warn_of_scope(struct reading *reading, const struct action_draft *draft,
			  const char *rule, const char *fix)
{
	const struct node *node = node_at(draft->key->value, rule);

	if (node && !node_at(node, "scope") && !draft->tool.len &&
	    reading->settings->accounts.from == SETTINGS_ACCOUNTS_CREDENTIAL)
		reading_warn(reading, node->place, fix,
			     "the %s rule of %s applies per account, so with accounts.from: "
			     "credential it "
			     "is not shared between different or rotated credentials",
			     rule, draft->action.name.at);
}

static void warn_of_action(struct reading *reading, const struct action_draft *draft)
{
	static const char scope_fix[] = "set scope: global, use accounts.from: key, jwt or header, "
					"or confirm with scope: account";
	const struct action *action = &draft->action;
	const char *other = reading->settings->actions[draft - reading->drafts].collides_with;

	if (other)
		reading_warn(reading, draft->key->place, "rename the action",
			     "%s is not offered over MCP, because its tool name collides with %s",
			     action->name.at, other);
	if (action->contract != CONTRACT_BUSINESS_KEY)
		warn_of_scope(reading, draft, "unique", scope_fix);
	if (draft->tool.len && !rule_has_unique(&action->unique))
		reading_warn(
			reading, draft->key->place,
			"add unique: {per: content}, or unique: {by: [FIELD]} if the call has an "
			"ID",
			"%s has no `unique`, so its tool is refused unless the client sends an "
			"idempotency key, which a model cannot do",
			action->name.at);
	warn_of_scope(reading, draft, "lock", scope_fix);
	warn_of_scope(reading, draft, "budget", "use accounts.from: key, jwt or header");
	if (draft_has_own_key(draft) && !draft_gives(draft, "downstream_key.for"))
		reading_warn(
			reading, draft_place(draft, "downstream_key"),
			"set downstream_key.for to the key lifetime that the upstream documents",
			"%s assumes that the upstream remembers idempotency keys for 24h, and a "
			"resend can execute twice if it deletes them sooner",
			action->name.at);
	if (action->probe.get.len && action->probe.settle_ms >= action->probe.give_up_ms)
		reading_warn(reading, draft_place(draft, "probe.give_up"),
			     "raise probe.give_up, or set a shorter probe.settle",
			     "background probes of %s stop before the default probe.settle of 2m, "
			     "so they "
			     "never conclude that a write is absent",
			     action->name.at);
}

int collect_warnings(struct reading *reading)
{
	struct settings *settings = reading->settings;

	for (size_t i = 0; i < settings->upstream_count; i++)
		warn_of_upstream(reading, &settings->upstreams[i]);
	for (size_t i = 0; i < reading->draft_count; i++)
		warn_of_action(reading, &reading->drafts[i]);
	return reading->has_lost_warning ? fail(FAIL_MEMORY) : 0;
}

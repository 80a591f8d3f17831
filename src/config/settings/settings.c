/*
 * What can be said about settings without a file: their rows, and what a reload may change.
 */
#include "config/settings.h"

#include "base/err.h"
#include "config/mcp.h"
#include "config/project.h"
#include "config/settings/table.h"
#include "core/operation.h"

#include <stdlib.h>
#include <unistd.h>

bool settings_row_at(size_t index, struct settings_row *out_row)
{
	const struct setting *setting = setting_at(index);

	if (!setting)
		return false;
	*out_row = (struct settings_row){
		.name = setting->name,
		.type = setting_type(setting),
		.default_value = setting->default_value,
		.range = setting->range ? setting->range : "",
		.help = setting->help,
		.needs_restart = setting->needs_restart,
		.is_harmless = setting->is_harmless,
	};
	return true;
}

static void *copy_array(struct arena *mem, const void *items, size_t count, size_t size)
{
	void *copy = arena_zalloc(mem, (count + 1) * size);

	return copy && count ? memcpy(copy, items, count * size) : copy;
}

struct settings *settings_copy(struct settings *original)
{
	struct settings *copy = calloc(1, sizeof(*copy));

	if (!copy)
		return NULL;
	memcpy(copy, original, offsetof(struct settings, mem));
	arena_init(&copy->mem, SETTINGS_MEMORY_MAX);
	copy->patterns = NULL;
	copy->original = original;
	original->copies++;
	copy->upstreams = copy_array(&copy->mem, original->upstreams,
				     original->upstream_count + original->mcp.server_count,
				     sizeof(*copy->upstreams));
	copy->actions = copy_array(&copy->mem, original->actions, original->action_count,
				   sizeof(*copy->actions));
	if (copy->upstreams && copy->actions)
		return copy;
	settings_free(copy);
	return NULL;
}

void settings_free(struct settings *settings)
{
	if (!settings || atomic_fetch_sub(&settings->copies, 1) > 0)
		return;
	settings_free(settings->original);
	for (struct settings_pattern *pattern = settings->patterns; pattern;
	     pattern = pattern->next)
		matcher_fini(&pattern->matcher);
	if (settings->project.roots_fd > 0)
		close(settings->project.roots_fd);
	arena_fini(&settings->mem);
	free(settings);
}

static bool had_name(const struct settings_upstream *upstream, struct str stored)
{
	struct str name = upstream_plain_name(stored), project = str_from_index(stored, name.len);

	for (size_t i = 0; i < upstream->former_names.count; i++) {
		if (str_equal(upstream->former_names.texts[i], name))
			return !project.len || str_ends_with(upstream->qualified_name, project);
	}
	return false;
}

const struct settings_upstream *settings_upstream(const struct settings *settings, struct str name)
{
	for (size_t i = 0; i < settings->upstream_count + settings->mcp.server_count; i++) {
		if (str_equal(settings->upstreams[i].name, name) ||
		    (name.len && str_equal(settings->upstreams[i].qualified_name, name)) ||
		    had_name(&settings->upstreams[i], name))
			return &settings->upstreams[i];
	}
	return NULL;
}

const struct action *settings_action(const struct settings *settings, struct str name)
{
	for (size_t i = 0; i < settings->action_count; i++) {
		if (str_equal(settings->actions[i].name, name))
			return &settings->actions[i];
	}
	return settings_is_approve_action(name) ? settings_approve_action() : NULL;
}

static bool same_texts(const struct text_list *a, const struct text_list *b)
{
	for (size_t i = 0; i < a->count && a->count == b->count; i++)
		if (!str_equal(a->texts[i], b->texts[i]))
			return false;
	return a->count == b->count;
}

/* Of the kinds that rows with needs_restart have. */
static bool is_same(const struct setting *setting, const struct settings *old,
		    const struct settings *new)
{
	const char *a = (const char *)old + setting->at;
	const char *b = (const char *)new + setting->at;

	switch (setting->kind) {
	case KIND_ADDRESS:
		return str_equal(((const struct settings_address *)(const void *)a)->text,
				 ((const struct settings_address *)(const void *)b)->text);
	case KIND_PATHS:
	case KIND_ANCHORS:
	case KIND_WITNESSES:
	case KIND_STRINGS:
		return same_texts((const struct text_list *)(const void *)a,
				  (const struct text_list *)(const void *)b);
	case KIND_PATH:
	case KIND_TEXT:
		return str_equal(*(const struct str *)(const void *)a,
				 *(const struct str *)(const void *)b);
	case KIND_THREADS:
	case KIND_COUNT:
		return memcmp(a, b, sizeof(uint32_t)) == 0;
	case KIND_DURATION:
		return memcmp(a, b, sizeof(int64_t)) == 0;
	case KIND_BOOL:
		return memcmp(a, b, sizeof(bool)) == 0;
	case KIND_CHOICE:
		return memcmp(a, b, sizeof(int)) == 0;
	default:
		impossible("a setting of this kind cannot need a restart");
	}
}

static void needs_restart(struct settings_report *report, const char *source, const char *what)
{
	struct place place = {.source = source ? source : "configuration"};

	report_add(report, place, "restart the gateway, or revert the change",
		   "%s cannot be changed by a reload", what);
}

int settings_reloadable(const struct settings *old, const struct settings *new, const char *source,
			struct settings_report *report)
{
	size_t before = report->count;
	const struct setting *setting;

	for (size_t i = 0; (setting = setting_at(i)); i++) {
		if (setting->needs_restart && !is_same(setting, old, new))
			needs_restart(report, source, setting->name);
	}
	if ((old->tls.key.len > 0) != (new->tls.key.len > 0))
		needs_restart(report, source, "whether tls is enabled");
	if ((old->admin_tls.key.len > 0) != (new->admin_tls.key.len > 0))
		needs_restart(report, source, "whether admin_tls is enabled");
	return report->count == before ? 0 : SETTINGS_WRONG;
}

/* A background gateway has one worker, no data listener and an admin port of its own choice. */
static bool is_unused_in_background(const struct setting *setting)
{
	return setting->kind == KIND_ADDRESS || setting->kind == KIND_THREADS ||
	       strcmp(setting->name, "data") == 0;
}

const char *settings_conflict(const struct settings *running, const struct settings *wanted)
{
	const struct setting *setting;

	if (running->store != wanted->store)
		return "store";
	for (size_t i = 0; (setting = setting_at(i)); i++) {
		bool is_shared = setting->needs_restart ||
				 str_starts_with(str_from(setting->name), STR("master_key."));

		if (is_shared && !is_unused_in_background(setting) &&
		    !is_same(setting, running, wanted))
			return setting->name;
	}
	if (wanted->accounts.from == SETTINGS_ACCOUNTS_JWT &&
	    (running->accounts.from != SETTINGS_ACCOUNTS_JWT ||
	     !str_equal(running->accounts.jwt.jwks, wanted->accounts.jwt.jwks)))
		return "accounts.jwt.jwks";
	return NULL;
}

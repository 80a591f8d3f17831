/*
 * Reading the configuration takes longer than a history, and every start and every run reads it.
 * So loaded settings outlive their gateway, and are put back to their first bytes for the next use.
 */
#include "machine.h"

#include "base/hash.h"
#include "config/project.h"

#include <errno.h>

enum { CACHED_MAX = 32768 };

static struct cached {
	struct settings *settings;
	size_t variant;
	struct snapshot *snapshot;
	size_t user; /* the last gateway that loaded it */
} cache[CACHED_MAX];
static size_t cached_count, gateway_number;
static const char *file_text;
static size_t file_digest;

void settings_use(const char *configuration)
{
	file_text = configuration;
	file_digest = (size_t)hash_to_int(str_from(configuration));
}

static void write_file(const char *path)
{
	FILE *file = fopen(path, "w");

	if (!file || fputs(file_text, file) < 0 || fclose(file) != 0)
		die("cannot write %s: %s", path, strerror(errno));
}

WRAPPED(settings_load);
int __wrap_settings_load(const char *file, const struct settings_override *overrides,
			 struct settings **out, struct settings_report *report)
{
	size_t variant = file ? file_digest + overrides->run_upstream_count : 0;
	struct cached *entry = &cache[variant % CACHED_MAX];

	while (entry->settings && (entry->user == gateway_number || entry->variant != variant))
		entry = &cache[(entry - cache + 1) % CACHED_MAX];
	if (!entry->settings) {
		size_t mark = heap_mark();

		require(++cached_count < CACHED_MAX);
		if (file)
			write_file(file);
		if (__real_settings_load(file, overrides, &entry->settings, report) != 0) {
			settings_report_print(report, stderr);
			die("the gateway's configuration is invalid");
		}
		settings_report_fini(report);
		entry->snapshot = heap_keep_since(mark);
		entry->variant = variant;
		*report = (struct settings_report){};
	}
	heap_restore(entry->snapshot);
	entry->user = gateway_number;
	*out = entry->settings;
	return 0;
}

/* The file on disk is the last one that was not cached, so it cannot tell. */
WRAPPED(settings_are_current);
bool __wrap_settings_are_current(const struct settings *settings, const char *file)
{
	const struct settings *loaded = settings->original ? settings->original : settings;

	for (size_t i = file_digest % CACHED_MAX; cache[i].settings; i = (i + 1) % CACHED_MAX) {
		if (cache[i].settings == loaded)
			return cache[i].variant == file_digest;
	}
	return false;
}

WRAPPED(settings_free);
void __wrap_settings_free(struct settings *settings)
{
}

void settings_crash(void)
{
	gateway_number++;
}

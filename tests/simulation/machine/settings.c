/*
 * Reading the configuration takes longer than a history, and every start and every run reads it.
 * So loaded settings outlive their gateway, and are put back to their first bytes for the next use.
 */
#include "machine.h"

#include "base/hash.h"
#include "config/settings.h"

#include <errno.h>

enum { CACHED_MAX = 8192 };

static struct cached {
	struct settings *settings;
	size_t variant;
	struct snapshot *snapshot;
	bool is_used;
} cache[CACHED_MAX];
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
	struct cached *entry = cache;

	while (entry->settings && (entry->is_used || entry->variant != variant))
		entry++;
	require(entry < &cache[CACHED_MAX - 1]);
	if (!entry->settings) {
		size_t mark = heap_mark();

		if (file)
			write_file(file);
		if (__real_settings_load(file, overrides, &entry->settings, report) != 0) {
			settings_report_print(report, stderr);
			die("the gateway's configuration is invalid");
		}
		settings_report_fini(report);
		entry->snapshot = heap_keep_since(mark);
		entry->variant = variant;
		settings_report_init(report);
	}
	heap_restore(entry->snapshot);
	entry->is_used = true;
	*out = entry->settings;
	return 0;
}

WRAPPED(settings_free);
void __wrap_settings_free(struct settings *settings)
{
}

void settings_crash(void)
{
	for (struct cached *entry = cache; entry->settings; entry++)
		entry->is_used = false;
}

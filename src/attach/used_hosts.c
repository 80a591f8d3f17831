/*
 * The record is an array of digests: one for each file, for each of its host names, and for each
 * name with its port. It only grows, and once it is full it rules out no host.
 */
#include "attach/used_hosts.h"

#include <limits.h>
#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>

enum { DIGESTS_MAX = 4096 };

struct record {
	char path[PATH_MAX];
	const char *file;
	int64_t digests[DIGESTS_MAX];
	size_t count;
};

/* The caller closes the result, which may be NULL. */
static FILE *open_record(const char *data, const char *mode, struct record *record)
{
	FILE *stream;

	snprintf(record->path, sizeof(record->path), "%s/used-hosts", data);
	stream = fopen(record->path, mode);
	if (stream && fseek(stream, 0, SEEK_SET) == 0)
		record->count = fread(record->digests, sizeof(int64_t), DIGESTS_MAX, stream);
	return stream;
}

static int64_t digest_of(const struct record *record, const char *name, uint16_t port)
{
	struct hasher hasher;

	hasher_init(&hasher);
	hasher_add_part(&hasher, str_from(record->file));
	hasher_add_part(&hasher, str_from(name));
	hasher_add_number(&hasher, port);
	return hasher_end_number(&hasher);
}

static bool has(const struct record *record, const char *name, uint16_t port)
{
	int64_t digest = digest_of(record, name, port);

	return record->count == DIGESTS_MAX ||
	       memmem(record->digests, record->count * sizeof(digest), &digest, sizeof(digest));
}

static void add(struct record *record, const char *name, uint16_t port)
{
	if (!has(record, name, port))
		record->digests[record->count++] = digest_of(record, name, port);
}

static void add_upstream(struct record *record, const struct settings_upstream *upstream)
{
	struct host hosts[UPSTREAM_HOSTS_PER_ENTRY] = {host_of_url(&upstream->url)};
	size_t entry = 0;

	for (size_t count = 1; count; count = upstream_hosts_at(upstream, entry++, hosts)) {
		for (size_t i = 0; i < count; i++) {
			add(record, hosts[i].name, 0);
			add(record, hosts[i].name, hosts[i].port);
		}
	}
}

void used_hosts_add(const char *data, const char *file, const struct settings *settings)
{
	struct record record = {.file = file};
	FILE *stream = open_record(data, "a+e", &record);
	size_t known = record.count;

	if (!stream)
		return;
	if (!known)
		fchmod(fileno(stream), 0600);
	for (size_t i = 0; i < settings->upstream_count; i++) {
		if (!settings->upstreams[i].is_implicit)
			add_upstream(&record, &settings->upstreams[i]);
	}
	add(&record, "", 0);
	fwrite(record.digests + known, sizeof(int64_t), record.count - known, stream);
	/* An incomplete record would rule out a host wrongly. A hole fills it on a full disk. */
	if ((fflush(stream) != 0 || ferror(stream)) &&
	    ftruncate(fileno(stream), sizeof(record.digests)) != 0)
		unlink(record.path);
	fclose(stream);
}

bool used_hosts_may_include(const char *data, const char *file, const struct host *host)
{
	struct record record = {.file = file};
	FILE *stream = open_record(data, "re", &record);

	if (stream)
		fclose(stream);
	return !has(&record, "", 0) || has(&record, host->name, host->port);
}

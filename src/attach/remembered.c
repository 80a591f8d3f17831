/*
 * The settings that a data directory remembers, in ATTACH_FILE (see remembered.h).
 *
 * The record is a series of NUL-terminated fields. Releases up to 0.10.0 put a file without
 * `version: 2` in the first two. It is written at once and never truncated, so that a reader gets a
 * whole record, possibly followed by the remains of a longer one.
 */
#include "attach/remembered.h"

#include "attach/client.h"
#include "base/buf.h"
#include "base/file_io.h"

#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#define MARK_TEXT "version: 2"

enum { OLD_CONFIG, OLD_UPSTREAM, DIRECTORY, MARK, CONFIG, UPSTREAM, FIELD_COUNT };

struct remembered {
	char text[FIELD_COUNT * (PATH_MAX + 1)];
	const char *fields[FIELD_COUNT];
};

static void read_record(const char *data, struct remembered *out)
{
	const char **fields = out->fields;
	char path[PATH_MAX];

	memset(out->text, 0, sizeof(out->text));
	if (snprintf(path, sizeof(path), "%s/" ATTACH_FILE, data) < (int)sizeof(path))
		file_read_start(AT_FDCWD, path, O_NOFOLLOW, out->text,
				sizeof(out->text) - FIELD_COUNT);
	for (size_t i = 0; i < FIELD_COUNT; i++)
		fields[i] = i ? fields[i - 1] + strlen(fields[i - 1]) + 1 : out->text;
	if (strcmp(fields[MARK], MARK_TEXT) != 0)
		fields[CONFIG] = fields[UPSTREAM] = "";
}

bool attach_background_config(const char *data, struct attach_hello *out)
{
	struct remembered record;
	const char **fields = record.fields;
	char path[PATH_MAX];

	read_record(data, &record);
	snprintf(out->config, PATH_MAX, "%.*s", PATH_MAX - 1,
		 fields[fields[CONFIG][0] ? CONFIG : OLD_CONFIG]);
	snprintf(out->upstream, PATH_MAX, "%.*s", PATH_MAX - 1,
		 fields[fields[CONFIG][0] ? UPSTREAM : OLD_UPSTREAM]);
	return realpath(data, path) && strcmp(path, fields[DIRECTORY]) == 0;
}

bool attach_remembers_old_file(const char *data, char out[PATH_MAX])
{
	struct remembered record;

	read_record(data, &record);
	snprintf(out, PATH_MAX, "%.*s", PATH_MAX - 1, record.fields[OLD_CONFIG]);
	return out[0];
}

bool attach_remember(int fd, const char *data, const struct attach_hello *named)
{
	struct remembered record;
	const char **fields = record.fields;
	[[gnu::cleanup(buf_fini)]] struct buf text = {};

	read_record(data, &record);
	if (named) {
		fields[CONFIG] = named->config;
		fields[UPSTREAM] = named->upstream;
	}
	fields[DIRECTORY] = data;
	fields[MARK] = MARK_TEXT;

	buf_init(&text, sizeof(record.text));
	for (size_t i = 0; i < FIELD_COUNT; i++)
		buf_append(&text, fields[i], strlen(fields[i]) + 1);
	return !text.is_spoiled && pwrite(fd, text.at, text.len, 0) == (ssize_t)text.len;
}

/*
 * The settings that a data directory remembers, in ATTACH_FILE (see remembered.h).
 *
 * The record is a series of NUL-terminated fields. Earlier releases read only the first three, so
 * they never see a version 2 file. It is written at once and never truncated, so that a reader gets
 * a whole record, possibly followed by the remains of a longer one.
 */
#include "attach/remembered.h"

#include "attach/client.h"
#include "base/buf.h"
#include "config/version.h"

#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#define VERSION_2_MARK "version: 2"

enum { CONFIG, UPSTREAM, DIRECTORY, MARK, CONFIG_2, UPSTREAM_2, FIELD_COUNT };

struct remembered {
	char text[FIELD_COUNT * (PATH_MAX + 1)];
	const char *fields[FIELD_COUNT];
};

static void read_record(const char *data, struct remembered *out)
{
	const char **fields = out->fields;
	char path[PATH_MAX];
	int fd = -1;

	memset(out->text, 0, sizeof(out->text));
	if (snprintf(path, sizeof(path), "%s/" ATTACH_FILE, data) < (int)sizeof(path))
		fd = open(path, O_RDONLY | O_NOFOLLOW | O_CLOEXEC);
	if (fd >= 0) {
		if (read(fd, out->text, sizeof(out->text) - FIELD_COUNT) < 0)
			out->text[0] = '\0';
		close(fd);
	}
	for (size_t i = 0; i < FIELD_COUNT; i++)
		fields[i] = i ? fields[i - 1] + strlen(fields[i - 1]) + 1 : out->text;
	if (strcmp(fields[MARK], VERSION_2_MARK) != 0)
		fields[CONFIG_2] = fields[UPSTREAM_2] = "";
	if (!fields[CONFIG][0] || !file_is_version_2(fields[CONFIG], NULL))
		return;
	/* The file was upgraded in place. */
	if (!fields[CONFIG_2][0]) {
		fields[CONFIG_2] = fields[CONFIG];
		fields[UPSTREAM_2] = fields[UPSTREAM];
	}
	fields[CONFIG] = "";
}

static bool recall(const char *data, bool accepts_version_2, struct attach_hello *out)
{
	struct remembered record;
	char path[PATH_MAX];
	bool is_2;

	read_record(data, &record);
	is_2 = accepts_version_2 && record.fields[CONFIG_2][0];
	snprintf(out->config, PATH_MAX, "%.*s", PATH_MAX - 1,
		 record.fields[is_2 ? CONFIG_2 : CONFIG]);
	snprintf(out->upstream, PATH_MAX, "%.*s", PATH_MAX - 1,
		 record.fields[is_2 ? UPSTREAM_2 : UPSTREAM]);
	return realpath(data, path) && strcmp(path, record.fields[DIRECTORY]) == 0;
}

bool attach_background_config(const char *data, struct attach_hello *out)
{
	return recall(data, true, out);
}

bool attach_default_config(const char *data, struct attach_hello *out)
{
	return recall(data, false, out);
}

bool attach_remember(int fd, const char *data, const struct attach_hello *with, bool is_named)
{
	struct remembered record;
	const char **fields = record.fields;
	bool is_2, is_written;
	struct buf text;

	read_record(data, &record);
	is_2 = with->config[0] && ((!is_named && strcmp(with->config, fields[CONFIG_2]) == 0) ||
				   file_is_version_2(with->config, NULL));
	if (is_named)
		fields[CONFIG_2] = fields[UPSTREAM_2] = "";
	fields[is_2 ? CONFIG_2 : CONFIG] = with->config;
	fields[is_2 ? UPSTREAM_2 : UPSTREAM] = with->upstream;
	fields[DIRECTORY] = data;
	if (fields[CONFIG_2][0])
		fields[MARK] = VERSION_2_MARK;

	buf_init(&text, sizeof(record.text));
	for (size_t i = 0; i < (strcmp(fields[MARK], VERSION_2_MARK) == 0 ? FIELD_COUNT : MARK);
	     i++)
		buf_append(&text, fields[i], strlen(fields[i]) + 1);
	is_written = !text.is_spoiled && pwrite(fd, text.at, text.len, 0) == (ssize_t)text.len;
	buf_fini(&text);
	return is_written;
}

/*
 * An audit log can have millions of files, so one walk over it is spread across several readings.
 * Meanwhile they report the last complete total, or the running one if that is larger.
 */
#include "admin/monitoring/disk_usage.h"

#include <fts.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <sys/statvfs.h>

enum { FILES_PER_READING = 8192, BLOCK_BYTES = 512 };

struct disk_survey {
	FTS *walk; /* NULL between two walks */
	uint64_t running, complete;
};

struct disk_survey *disk_survey_new(void)
{
	return calloc(1, sizeof(struct disk_survey));
}

void disk_survey_free(struct disk_survey *survey)
{
	if (survey && survey->walk)
		fts_close(survey->walk);
	free(survey);
}

static uint64_t file_bytes(const char *directory, const char *name)
{
	char path[FILENAME_MAX];
	struct stat facts;

	if (snprintf(path, sizeof(path), "%s/%s", directory, name) >= (int)sizeof(path) ||
	    stat(path, &facts) != 0)
		return 0;
	return (uint64_t)facts.st_blocks * BLOCK_BYTES;
}

static uint64_t audit_bytes(struct disk_survey *survey, const char *directory)
{
	char path[FILENAME_MAX];
	char *roots[] = {path, NULL};

	if (!survey->walk &&
	    snprintf(path, sizeof(path), "%s/audit", directory) < (int)sizeof(path))
		survey->walk = fts_open(roots, FTS_PHYSICAL | FTS_COMFOLLOW | FTS_NOCHDIR, NULL);
	for (int i = 0; survey->walk && i < FILES_PER_READING; i++) {
		const FTSENT *file = fts_read(survey->walk);

		if (!file) {
			fts_close(survey->walk);
			*survey = (struct disk_survey){.complete = survey->running};
		} else if (file->fts_info == FTS_F || file->fts_info == FTS_D) {
			survey->running += (uint64_t)file->fts_statp->st_blocks * BLOCK_BYTES;
		}
	}
	return survey->running > survey->complete ? survey->running : survey->complete;
}

struct disk_usage disk_survey_read(struct disk_survey *survey, const char *directory)
{
	struct disk_usage usage = {
		.store_bytes = file_bytes(directory, "counterfoil.db") +
			       file_bytes(directory, "counterfoil.db-wal"),
		.audit_bytes = survey ? audit_bytes(survey, directory) : 0,
	};
	struct statvfs volume;

	if (statvfs(directory, &volume) == 0) {
		usage.free_bytes = (uint64_t)volume.f_bavail * volume.f_frsize;
		usage.size_bytes = (uint64_t)volume.f_blocks * volume.f_frsize;
		usage.free_inodes = volume.f_favail;
	}
	return usage;
}

/*
 * Keeps a run's files (see run_files.h).
 *
 * systemd-tmpfiles spares a sticky file and a locked directory. The lock also tells other runs that
 * this one is alive, in any PID namespace. The command may switch to another user, so everyone can
 * read the directory.
 */
#include "proxy/process/run_files.h"

#include "base/file_io.h"
#include "proxy/process/hooks.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <sys/file.h>
#include <sys/sendfile.h>
#include <sys/stat.h>
#include <unistd.h>

static int open_directory(int parent, const char *name)
{
	return openat(parent, name, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
}

/* -1 on failure. */
static int create_locked(const char *path)
{
	int fd = mkdir(path, 0755) == 0 && chmod(path, 0755) == 0 ? open_directory(AT_FDCWD, path)
								  : -1;

	if (fd >= 0)
		flock(fd, LOCK_SH | LOCK_NB);
	return fd;
}

bool run_files_open(struct run_files *files, const char *parent, const char *run_id)
{
	snprintf(files->directory, sizeof(files->directory), "%s/" HOOKS_RUN_PREFIX "%s", parent,
		 run_id);
	files->lock = create_locked(files->directory);
	if (files->lock < 0)
		files->directory[0] = '\0';
	return files->lock >= 0;
}

int run_files_add(struct run_files *files, const char *path, mode_t mode)
{
	int fd;

	errno = ENOMEM;
	if (!path || files->count == RUN_FILES_MAX)
		return -1;
	fd = open(path, O_RDWR | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
	if (fd < 0)
		return -1;
	files->files[files->count++] = (struct run_file){path, fd};
	return fchmod(fd, S_ISVTX | mode) == 0 ? fd : -1;
}

bool run_files_are_intact(const struct run_files *files)
{
	for (size_t i = 0; i < files->count; i++) {
		if (access(files->files[i].path, F_OK) != 0)
			return false;
	}
	return true;
}

/* Atomically, because a client may be about to read it. */
static void restore_file(const struct run_file *file)
{
	char draft[PATH_MAX];
	struct stat status;
	off_t offset = 0;
	int fd;

	snprintf(draft, sizeof(draft), "%s.XXXXXX", file->path);
	fd = mkostemp(draft, O_CLOEXEC);
	if (fd < 0)
		return;
	if (fstat(file->fd, &status) != 0 ||
	    sendfile(fd, file->fd, &offset, (size_t)status.st_size) != status.st_size ||
	    fchmod(fd, status.st_mode & ~(mode_t)S_IFMT) != 0 || rename(draft, file->path) != 0)
		unlink(draft);
	close(fd);
}

void run_files_append(const struct run_files *files, struct str suffix, struct str text)
{
	for (size_t i = 0; i < files->count; i++) {
		const struct run_file *file = &files->files[i];

		if (!str_ends_with(str_from(file->path), suffix))
			continue;
		restore_file(file); /* clients get a copy while the original changes */
		if (file_write_all(file->fd, text))
			restore_file(file);
	}
}

bool run_files_rewrite(const struct run_files *files, int fd, struct str contents)
{
	const struct run_file *file = files->files;
	bool is_in_use = lseek(fd, 0, SEEK_END) > 0, is_done;

	while (file->fd != fd)
		file++;
	if (is_in_use)
		restore_file(file);
	is_done = lseek(fd, 0, SEEK_SET) == 0 && file_write_all(fd, contents);
	if (is_in_use && is_done)
		restore_file(file);
	return is_done;
}

void run_files_restore(struct run_files *files)
{
	int lock = create_locked(files->directory);

	if (lock >= 0) {
		close(files->lock);
		files->lock = lock;
	}
	for (size_t i = 0; i < files->count; i++) {
		if (access(files->files[i].path, F_OK) != 0)
			restore_file(&files->files[i]);
	}
}

/* Takes `fd`, which is the directory `name`. */
static void delete_directory(int fd, int parent, const char *name)
{
	DIR *directory = fdopendir(fd);
	const struct dirent *entry;

	if (!directory) {
		close(fd);
		return;
	}
	while ((entry = readdir(directory)))
		unlinkat(fd, entry->d_name, 0);
	closedir(directory);
	unlinkat(parent, name, AT_REMOVEDIR);
}

void run_files_close(struct run_files *files)
{
	while (files->count)
		close(files->files[--files->count].fd);
	if (files->directory[0])
		delete_directory(files->lock, AT_FDCWD, files->directory);
	files->directory[0] = '\0';
}

bool run_files_sweep(int parent, const char *name)
{
	int fd = open_directory(parent, name);
	bool is_dead = fd >= 0 && flock(fd, LOCK_EX | LOCK_NB) == 0;

	if (is_dead)
		delete_directory(fd, parent, name);
	else if (fd >= 0)
		close(fd);
	return is_dead;
}

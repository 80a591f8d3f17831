/*
 * Keeps gcov's counters in a file that all processes of a program share. tools/coverage links this
 * into every program of its build.
 *
 * gcov writes its counters only in exit(), so it would lose those of a process that is killed,
 * calls _exit() or exec(), or has changed its user. Here each count is in the file at once. The
 * file is named after the build ID, so a copy of the program uses it too.
 *
 * With COVERAGE_STEP=reset, the program only creates an empty file. With COVERAGE_STEP=dump, it
 * only adds the file's counts to the .gcda files.
 */
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>

#ifndef COUNTERS_DIRECTORY
#define COUNTERS_DIRECTORY "."
#endif

enum { BUILD_ID_SIZE = 20, ANY_USER = 0666 };

#pragma GCC visibility push(hidden)
extern unsigned char counters_begin[], counters_end[], counters_build_id[]; /* see counters.ld */
void gcov_dump(void) __asm__("__gcov_dump");
void skip_dump_at_exit(void) __asm__("__wrap___gcov_exit");
#pragma GCC visibility pop

void skip_dump_at_exit(void)
{
}

static bool reset(const char *path, size_t size)
{
	int fd = open(path, O_WRONLY | O_CREAT | O_TRUNC, ANY_USER);

	return fd >= 0 && fchmod(fd, ANY_USER) == 0 && ftruncate(fd, (off_t)size) == 0;
}

static bool dump(const char *path, size_t size)
{
	int fd = open(path, O_RDONLY);

	if (fd < 0 || read(fd, counters_begin, size) != (ssize_t)size)
		return false;
	gcov_dump();
	return true;
}

/* Without its file, as in a container, the program runs and is not counted. */
static void share(const char *path, size_t size)
{
	int fd = open(path, O_RDWR | O_CLOEXEC);

	if (fd < 0)
		return;
	if (size && mmap(counters_begin, size, PROT_READ | PROT_WRITE, MAP_SHARED | MAP_FIXED, fd,
			 0) == MAP_FAILED)
		abort();
	close(fd);
}

/* After gcov's own constructors, which have priority 100, and before the program's. */
__attribute__((constructor(101))) static void start(void)
{
	const char *step = getenv("COVERAGE_STEP");
	// NOLINTNEXTLINE(clang-analyzer-security.PointerSub): both are in one section
	size_t size = (size_t)(counters_end - counters_begin);
	char path[PATH_MAX] = COUNTERS_DIRECTORY "/";

	for (size_t i = 0; i < BUILD_ID_SIZE; i++)
		snprintf(path + strlen(path), sizeof("00"), "%02x", counters_build_id[i]);
	if (step)
		_exit(!(strcmp(step, "reset") == 0 ? reset(path, size) : dump(path, size)));
	share(path, size);
}

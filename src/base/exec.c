/* Replaces this process with another program (see exec.h). */
#include "base/exec.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <sys/syscall.h>
#include <unistd.h>

void exec_command(char *const *command, char *const *variables)
{
	static const char *const shell[] = {"sh", "-c", "exec \"$0\" \"$@\""};
	size_t count = 0;
	char **words;

	execvpe(command[0], command, variables);
	if (errno != ENOEXEC)
		return;
	while (command[count])
		count++;
	words = calloc(1, sizeof(shell) + (count + 1) * sizeof(*words));
	if (!words)
		return;
	memcpy((void *)words, (const void *)shell, sizeof(shell));
	memcpy((void *)(words + sizeof(shell) / sizeof(shell[0])), (const void *)command,
	       count * sizeof(*words));
	execve("/bin/sh", words, variables);
	free((void *)words);
	errno = ENOEXEC;
}

enum { ENTRIES_PER_READ = 8 };

/* musl has no closefrom(), and kernels before 5.9 and some sandboxes have no close_range(). */
void exec_close_from(int first)
{
	struct dirent entries[ENTRIES_PER_READ]; /* the kernel's layout; opendir() allocates */
	long len;
	int directory;

	if (syscall(SYS_close_range, first, ~0U, 0) == 0)
		return;
	close(first); /* in case every descriptor is in use */
	directory = open("/proc/self/fd", O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	if (directory < 0)
		return;
	while ((len = syscall(SYS_getdents64, directory, entries, sizeof(entries))) > 0) {
		for (long at = 0; at < len;) {
			const struct dirent *entry = (const void *)((const char *)entries + at);
			int fd = (int)strtol(entry->d_name, NULL, 10);

			if (fd > first && fd != directory)
				close(fd);
			at += entry->d_reclen;
		}
	}
	close(directory);
}

/* Runs a user's command (see exec.h). */
#include "base/exec.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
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

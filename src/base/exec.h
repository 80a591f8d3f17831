/* Runs a user's command in place of this process. */
#ifndef BASE_EXEC_H
#define BASE_EXEC_H

/*
 * Searches PATH, and hands a script without a #! line to /bin/sh, as shells and glibc do but musl
 * does not. Returns only on failure, with errno set.
 */
void exec_command(char *const *command, char *const *variables);

#endif

/* Replaces this process with another program. */
#ifndef BASE_EXEC_H
#define BASE_EXEC_H

/*
 * Searches PATH, and hands a script without a #! line to /bin/sh, as shells and glibc do but musl
 * does not. Returns only on failure, with errno set.
 */
void exec_command(char *const *command, char *const *variables);

/* Closes `first` and every higher descriptor. Safe between fork() and exec(). */
void exec_close_from(int first);

#endif

/* File descriptors of a process that is about to become another program. */
#ifndef BASE_DESCRIPTORS_H
#define BASE_DESCRIPTORS_H

/* Closes `first` and every higher descriptor. Safe between fork() and exec(). */
void descriptors_close_from(int first);

#endif

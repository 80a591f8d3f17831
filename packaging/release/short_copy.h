/* The symbols of the linker's --wrap for memcpy. Only a test calls them by name. */
#ifndef SHORT_COPY_H
#define SHORT_COPY_H

#include <stddef.h>

void *short_copy(void *to, const void *from, size_t len) __asm__("__wrap_memcpy");

/* This is the C library's. */
void *short_copy_real(void *to, const void *from, size_t len) __asm__("__real_memcpy");

#endif

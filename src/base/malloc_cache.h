/* The symbols of the linker's --wrap for malloc, calloc and free. Nothing calls them by name. */
#ifndef BASE_MALLOC_CACHE_H
#define BASE_MALLOC_CACHE_H

#include <stddef.h>

/* These receive the calls of the program and of every library in it. */
void *malloc_cache_alloc(size_t bytes) __asm__("__wrap_malloc");
void *malloc_cache_calloc(size_t count, size_t size) __asm__("__wrap_calloc");
void malloc_cache_free(void *pointer) __asm__("__wrap_free");

/* These are the C library's. */
void *malloc_cache_real_alloc(size_t bytes) __asm__("__real_malloc");
void *malloc_cache_real_calloc(size_t count, size_t size) __asm__("__real_calloc");
void malloc_cache_real_free(void *pointer) __asm__("__real_free");

#endif

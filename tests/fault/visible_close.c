/*
 * Linked into the program under ThreadSanitizer, which sees neither openat() nor libuv's
 * syscall(SYS_close). It would take a file for the closed socket that had its number, and report a
 * race. Unlike a suppression, this leaves real races on descriptors visible.
 */
#include <dlfcn.h>
#include <stdarg.h>
#include <sys/syscall.h>

/* Not from unistd.h, which gives the parameter of syscall() a reserved name. */
int close(int fd);
long syscall(long number, ...);

static long (*next)(long number, ...);

__attribute__((constructor)) static void find_next(void)
{
	*(void **)&next = dlsym(RTLD_NEXT, "syscall");
}

__attribute__((visibility("default"))) long syscall(long number, ...)
{
	va_list arguments;
	long words[6];

	va_start(arguments, number);
	for (int i = 0; i < 6; i++)
		words[i] = va_arg(arguments, long);
	va_end(arguments);
	if (number == SYS_close)
		return close((int)words[0]);
	if (!next) /* a library's constructor runs first */
		find_next();
	return next(number, words[0], words[1], words[2], words[3], words[4], words[5]);
}

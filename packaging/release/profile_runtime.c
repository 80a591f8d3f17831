/*
 * Debian builds Clang's profiling runtime for glibc. These are the two functions that it calls and
 * musl lacks. Only the instrumented program links them.
 */
#include <stdarg.h>
#include <stdio.h>

int checked_fprintf(FILE *file, int flag, const char *format, ...) __asm__("__fprintf_chk");
int checked_snprintf(char *out, size_t size, int flag, size_t room, const char *format,
		     ...) __asm__("__snprintf_chk");

int checked_fprintf(FILE *file, int flag, const char *format, ...)
{
	va_list arguments;
	int len;

	va_start(arguments, format);
	len = vfprintf(file, format, arguments);
	va_end(arguments);
	return len;
}

int checked_snprintf(char *out, size_t size, int flag, size_t room, const char *format, ...)
{
	va_list arguments;
	int len;

	va_start(arguments, format);
	len = vsnprintf(out, size, format, arguments);
	va_end(arguments);
	return len;
}

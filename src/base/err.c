/*
 * Where failures begin, and where broken invariants end.
 *
 * Both write one JSON line to stderr with write(2) and a fixed buffer: they are called
 * when memory, locks or the log itself may be what broke.
 */
#include "base/err.h"

#include "base/env.h"
#include "base/explain.h"

#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <time.h>
#include <unistd.h>

static void write_line(const char *line, int length)
{
	ssize_t ignored;

	if (length <= 0)
		return;
	ignored = write(STDERR_FILENO, line, (size_t)length);
	(void)ignored;
}

int fail_at(int code, int error_number, const char *file, int line, const char *function)
{
	char text[512], time[25];
	struct timespec now;
	int length;

	clock_gettime(CLOCK_REALTIME, &now);
	time_format((int64_t)now.tv_sec * 1000 + now.tv_nsec / 1000000, time);
	length = snprintf(text, sizeof(text),
			  "{\"time\":\"%s\",\"level\":\"error\",\"event\":\"failure\",\"what\":\"%"
			  "s\",\"errno\":%d,"
			  "\"at\":\"%s:%d\",\"in\":\"%s\"}\n",
			  time, fail_text(code), error_number, file, line, function);
	write_line(text, length < (int)sizeof(text) ? length : (int)sizeof(text) - 1);
	return code;
}

int explain(int result, char *why, size_t why_size, const char *format, ...)
{
	va_list arguments;

	va_start(arguments, format);
	vsnprintf(why, why_size, format, arguments);
	va_end(arguments);
	return result;
}

const char *fail_text(int code)
{
	static const char *const texts[] = {
		[-FAIL_MEMORY] = "out of memory",
		[-FAIL_LIMIT] = "limit reached",
		[-FAIL_IO] = "I/O error",
		[-FAIL_STORE] = "the store failed",
		[-FAIL_UNCERTAIN] = "the store did not confirm the commit",
		[-FAIL_CONFIG] = "invalid configuration",
		[-FAIL_UNPLANNED] = "unexpected outcome",
		[-FAIL_BUSY] = "the store is busy",
	};
	size_t i = -(size_t)code;

	return i < sizeof(texts) / sizeof(*texts) && texts[i] ? texts[i] : "unknown failure";
}

[[noreturn]] void broken(const char *what, const char *file, int line, const char *function)
{
	char text[512];
	int length;

	length = snprintf(
		text, sizeof(text),
		"{\"level\":\"fatal\",\"event\":\"broken\",\"at\":\"%s:%d\",\"in\":\"%s\"}\n"
		"counterfoil: %s:%d: assertion failed: %s\n",
		file, line, function, file, line, what);
	write_line(text, length < (int)sizeof(text) ? length : (int)sizeof(text) - 1);
	abort();
}

/* The text of a history, its digest, and the memory that lasts as long as the history. */
#include "machine.h"

#include "base/hash.h"

#include <stdarg.h>
#include <stdio.h>
#include <unistd.h>

enum { SCRATCH_SIZE = 32 * 1024 * 1024, ALIGNMENT = 16, TEXT_MAX = 32 * 1024 };

static alignas(ALIGNMENT) char memory[SCRATCH_SIZE];
static size_t used;
static enum verbosity level;
static uint64_t digest;

void trace_reset(enum verbosity verbosity)
{
	level = verbosity;
	used = 0;
	digest = 0;
}

void *scratch(size_t size)
{
	char *start = memory + used;

	used += (size / ALIGNMENT + 1) * ALIGNMENT;
	require(used <= SCRATCH_SIZE);
	return memset(start, 0, size);
}

__attribute__((format(printf, 1, 0))) static struct str format_text(const char *format,
								    va_list arguments)
{
	static char text[TEXT_MAX];
	size_t len = (size_t)vsnprintf(text, sizeof(text), format, arguments);

	require(len < sizeof(text));
	return str_of(memcpy(scratch(len + 1), text, len), len);
}

struct str text_of(const char *format, ...)
{
	va_list arguments;
	struct str text;

	va_start(arguments, format);
	text = format_text(format, arguments);
	va_end(arguments);
	return text;
}

void trace(const char *actor, const char *format, ...)
{
	va_list arguments;
	struct str text;

	va_start(arguments, format);
	text = format_text(format, arguments);
	va_end(arguments);
	digest = digest * 31 + (uint64_t)hash_to_int(text) + (uint64_t)now();
	if (level >= PRINT_HISTORY)
		printf("%10.2f ms  %-9s %s\n", (double)now() / MS, actor, text.at);
}

void trace_bytes(struct str bytes)
{
	struct str line;

	if (level < PRINT_BYTES || str_find(bytes, '\0') < bytes.len)
		return;
	while (bytes.len && str_split(&bytes, '\n', &line))
		printf("%25s| %.*s\n", "", (int)str_find(line, '\r'), line.at);
}

uint64_t trace_digest(void)
{
	return digest;
}

void die(const char *format, ...)
{
	va_list arguments;

	va_start(arguments, format);
	fprintf(stderr, "simulate: %s\n", format_text(format, arguments).at);
	va_end(arguments);
	_exit(2);
}

/* Appends to a trace without locks, because a writer may be killed (see trace.h). */
#include "drill/command/trace.h"

#include <stdarg.h>
#include <sys/mman.h>

enum { NOTE_SIZE = 8192 };

struct trace *trace_new(void)
{
	struct trace *trace = mmap(NULL, sizeof(*trace), PROT_READ | PROT_WRITE,
				   MAP_SHARED | MAP_ANONYMOUS | MAP_NORESERVE, -1, 0);

	return trace == MAP_FAILED ? NULL : trace;
}

void trace_free(struct trace *trace)
{
	if (trace)
		munmap(trace, sizeof(*trace));
}

struct str trace_copy(struct trace *trace, struct str text)
{
	size_t start = atomic_fetch_add(&trace->text_len, text.len + 1);

	if (start + text.len >= TRACE_TEXT_SIZE)
		trace->is_incomplete = true;
	else if (text.len)
		return str_of(memcpy(trace->text + start, text.at, text.len), text.len);
	return STR("");
}

struct trace_event *trace_note(struct trace *trace, enum drill_move move, const char *format, ...)
{
	size_t index = atomic_fetch_add(&trace->count, 1);
	struct trace_event *event;
	char text[NOTE_SIZE];
	va_list arguments;

	if (index >= TRACE_EVENTS_MAX) {
		trace->is_incomplete = true;
		return NULL;
	}
	va_start(arguments, format);
	vsnprintf(text, sizeof(text), format, arguments);
	va_end(arguments);
	event = &trace->events[index];
	event->at_us = env_monotonic_us(&env_machine) - trace->began_us;
	event->move = move;
	event->text = trace_copy(trace, str_from(text));
	event->kind = TRACE_NOTE;
	return event;
}

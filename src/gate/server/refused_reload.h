/*
 * Logs a refused reload, and remembers it until that file loads. The previous settings stay in use
 * meanwhile, but a restart may fail. Control thread.
 */
#ifndef GATE_REFUSED_RELOAD_H
#define GATE_REFUSED_RELOAD_H

#include "gate/gate.h"

#define REFUSED_RELOAD_NEXT                                                                        \
	"The previous settings are still in use. Correct the cause and reload again before any "   \
	"restart."

enum { REFUSED_FILES_MAX = 16 };

struct refused_file {
	const char *file;
	const struct refused_reload *refusal;
};

/* `file` may be NULL. */
void reload_refuse(struct gate *gate, struct refused_reload *refusal, const char *file,
		   const char *why);

/* For the gateway's own file. Logs each error, and remembers the first. */
void reload_refuse_errors(struct gate *gate, const struct settings_report *report);

/* The files in use whose last reload was refused, each once. Returns how many. */
size_t refused_reloads(const struct gate *gate, struct refused_file out[REFUSED_FILES_MAX]);

#endif

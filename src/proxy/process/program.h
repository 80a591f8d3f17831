/* What a process's arguments and environment say about its connections. No I/O. */
#ifndef PROXY_PROGRAM_H
#define PROXY_PROGRAM_H

#include "config/hosts.h"

#define PROGRAM_HOOKS "/counterfoil-hooks-"

struct program {
	struct str name;		   /* of its executable file */
	struct str arguments, environment; /* each entry ends in a NUL */
	struct str script; /* the start of the file that program_script() names; or empty */
	bool is_shadowed;  /* another sitecustomize precedes the hook in its PYTHONPATH */
};

enum program_route {
	PROGRAM_UNWATCHED, /* its hook knows the names that it asks for, or nothing is known */
	PROGRAM_PROXIED,   /* it has the proxy variables, and probably uses them */
	PROGRAM_DIRECT,	   /* it lacks them, or its runtime often ignores them */
};

enum program_route program_route(const struct program *program);

/* The first argument that is named like a script; or empty. */
struct str program_script(struct str arguments);

/*
 * Cuts `text` after its next HTTP or HTTPS URL, whose host and port it sets. It skips the URLs of
 * proxies, such as a nested run's listener. False at the end.
 */
bool program_next_url(struct str *text, struct host *out);

#endif

/* The lines of a configuration file for a write. `init` writes them, and a drill suggests them. */
#ifndef DRILL_COMMAND_SNIPPET_H
#define DRILL_COMMAND_SNIPPET_H

#include "drill/command/trace.h"

#define SNIPPET_DOWNSTREAM_KEY                                                                     \
	"downstream_key: {header: Idempotency-Key, for: 1h}   # only if the API honours it"
#define SNIPPET_WHOLE_URL                                                                          \
	"A probe needs the server's whole URL. If that is secret, write url: ${MCP_URL}."

struct snippet {
	const struct traced_request *request;
	struct str route;			 /* see traced_request.route */
	struct str upstream, action;		 /* their names; a tool's upstream is its server */
	const struct traced_request *const *all; /* the route's requests, if they are known */
	size_t count;
	struct arena *mem;
	struct buf *out;
};

/* With the names that the request has, or else with made-up ones. */
struct snippet snippet_of(const struct traced_request *request, struct str route, struct arena *mem,
			  struct buf *out);

/* As a scalar, quoted if it must be. */
struct str snippet_scalar(struct str text, struct arena *mem);

/* Likewise, as an item of a list in brackets. */
struct str snippet_item(struct str text, struct arena *mem);

/* The setting of its upstream or server that lists it as harmless; NULL if that takes an action. */
const char *snippet_list(const struct snippet *snippet, enum marking marking);
struct str snippet_list_entry(const struct snippet *snippet);

/* The path as the file has it, and the names of its parameters, each followed by ", ". */
struct str snippet_path(const struct snippet *snippet, struct str *out_parameters);

/* These append lines below `actions`, each after `margin`. An existing action gets only its name.
 */
void snippet_action(const struct snippet *snippet, const char *margin);
void snippet_unique(const struct snippet *snippet, const char *margin, struct str fields);

#endif

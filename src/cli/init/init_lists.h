/* What the two files that guess a write's list share (see init_search.h). */
#ifndef CLI_INIT_INIT_LISTS_H
#define CLI_INIT_INIT_LISTS_H

#include "cli/init/init_file.h"
#include "drill/command/shape.h"
#include "drill/search/search.h"

enum { SOURCES_MAX = SHAPE_FIELDS_MAX + ROUTE_SEGMENTS_MAX };

struct guesser {
	const struct searched_writes *writes;
	const struct traced_request *write;
	struct str route, path; /* as declared and as sent */
	struct str parent;	/* of an update: the placeholder that its list must have */
	struct source {
		struct str placeholder, name, value;
	} sources[SOURCES_MAX], *fields, *end; /* route parameters, then fields */
	struct init_guesses *out;
	struct arena *mem;
};

/* Adds `guess` with this request, as --search takes it. `plain` is that without its options. */
void guesser_add(struct guesser *it, struct init_search guess, struct str request,
		 struct str plain);

/* For a value of the write; or empty. A small number needs a name like its source's. */
struct str guesser_placeholder(const struct guesser *it, struct str name, struct str value);

/* The path with placeholders. Empty if it keeps an ID or a name that the write does not supply. */
struct str guesser_generalise(const struct guesser *it, struct str path);

/* Whether that path names the write's item or its parent, which the agent created or updated. */
bool guesser_is_own_item(const struct guesser *it, struct str path);

/* init_reads.c: adds the agent's own reads, or only those with a value of the write. */
void guesser_add_reads(struct guesser *it, bool only_scoped);

#endif

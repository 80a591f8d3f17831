/*
 * Routes: "POST /v1/tickets", "PUT /v1/orders/{order_id}".
 *
 * A segment is literal text, a {parameter}, or a mix such as {id}.json. A parameter is never empty
 * and never spans a slash. Paths are compared as core/fingerprint.h normalises them. Of two
 * patterns that match, the more specific one wins, at the first segment where one is more specific.
 * Two that match the same paths and are equally specific overlap: an error of the configuration.
 */
#ifndef CORE_ROUTE_H
#define CORE_ROUTE_H

#include "base/arena.h"
#include "base/str.h"

#include <stddef.h>

enum { ROUTE_SEGMENTS_MAX = 32 };
enum { ROUTE_WRONG = 1 };

struct route_segment {
	struct str text;   /* normalised; for a lone parameter, its name */
	bool is_parameter; /* it has at least one */
	size_t parameter_count;
	struct str *literals;  /* the text before each parameter, and after the last */
	size_t literal_length; /* their total */
};

struct route {
	struct str pattern; /* as written, normalised */
	struct route_segment *segments;
	size_t count;
	struct str *parameters; /* names, at most ROUTE_SEGMENTS_MAX */
	size_t parameter_count;
	bool has_slash;	    /* it ends in one, and so must the path */
	bool ignores_slash; /* unless this is set, as for a file's routes */

	const struct route *bases; /* it also matches below each of these (base_paths) */
	size_t base_count;
};

/*
 * Read a pattern, without the method: 0, ROUTE_WRONG with *out_detail (a sentence, constant or
 * in `mem`), FAIL_MEMORY. Everything of the route lives in `mem`.
 */
int route_read(struct str pattern, struct arena *mem, struct route *out_route,
	       const char **out_detail);

/* The letters, digits and underscores that `text` starts with; empty if it starts with a digit. */
struct str route_leading_name(struct str text);

/* Is $name a literal of OData, FHIR or Azure Storage, such as $batch? `name` has no $. */
bool route_is_dollar_keyword(struct str name);

/* Does the normalised path match? `values` (room for ROUTE_SEGMENTS_MAX) gets the parameters'
 * values in order, as they stand in the path; may be NULL. */
bool route_matches(const struct route *route, struct str path, struct str *values);

/* The same for an operation's path, whose final slash may differ after a redirect. */
bool route_values(const struct route *route, struct str path, struct str *values);

/* The start of the path, if the route matches only below one of its bases; else empty. */
struct str route_base(const struct route *route, struct str path);

/*
 * Might a service that reads paths freely take the normalised `path` for `route`'s, though it is
 * spelled as `found`'s (which matches it; NULL: as that of none)?
 */
bool route_is_mistakable(const struct route *route, const struct route *found, struct str path);

/* Might such a service take it for `base`, or for a path below `base`? */
bool route_may_be_below(struct str path, struct str base);

/* The segments that such a router finds. Only a route with as many, or with bases, can be
 * mistakable. */
size_t route_count_loosely(struct str path);

/* Which parameter, counted along the route, has that name; false: none has. */
bool route_parameter(const struct route *route, struct str name, size_t *out_parameter);

/* < 0: a is more specific; > 0: b is; 0: neither, or no path could match both. Not an order to
 * sort by. */
int route_compare(const struct route *a, const struct route *b);

/* Is there a path that both match, while neither is more specific? */
bool route_overlaps(const struct route *a, const struct route *b);

/* Is there a path that both match? */
bool route_intersects(const struct route *a, const struct route *b);

/* The same for one segment. A literal is the most specific, then the one with more literal text. */
bool route_segment_matches(const struct route_segment *segment, struct str text,
			   struct str *values);
int route_segment_compare(const struct route_segment *a, const struct route_segment *b);
bool route_segment_intersects(const struct route_segment *a, const struct route_segment *b);

#endif

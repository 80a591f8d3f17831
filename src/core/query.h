/* Split query strings and URL-encoded forms ("a=1&b=2") into their parameters. */
#ifndef CORE_QUERY_H
#define CORE_QUERY_H

#include "base/arena.h"
#include "base/str.h"

/* One parameter. Its strings point into the query and are still percent-encoded. */
struct query_pair {
	struct str text;  /* all of it; empty between two separators */
	struct str name;  /* up to the first "=" */
	struct str value; /* after it; empty without one */
};

/* Take the next parameter off *query. False: none is left. A final "&" starts no parameter. */
bool query_pair_next(struct str *query, struct query_pair *out_pair);

/* The same, but ";" also separates parameters, as it does for some servers. */
bool query_pair_next_loose(struct str *query, struct query_pair *out_pair);

/* The first value of `name`, both as written. False: the name is absent. */
bool query_find(struct str query, struct str name, struct str *out_value);

/*
 * Percent-decode *text into `mem`; in a query, '+' becomes a space. False: an escape is malformed
 * (it is kept as written, and the rest is decoded), or memory ran out (*text is unchanged).
 */
bool query_decode(struct str *text, bool is_query, struct arena *mem);

#endif

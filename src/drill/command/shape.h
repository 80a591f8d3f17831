/*
 * Describes requests without their values: a route for a path, and the names of the fields.
 *
 * This only groups and labels requests for a person. It never decides what is sent.
 */
#ifndef DRILL_COMMAND_SHAPE_H
#define DRILL_COMMAND_SHAPE_H

#include "drill/command/trace.h"

/* In a route, it matches any segment. An ID that shape_of_path() recognises is {id}. */
#define SHAPE_ANY "{name}"

enum { SHAPE_FIELDS_MAX = 24 };

/* Texts live in `mem`, and are empty without memory. */

struct str shape_of_path(struct str path, struct arena *mem);

/* Does one word follow another, as a name follows its collection? */
bool shape_may_have_name(struct str route);

/*
 * The route with SHAPE_ANY for each word that seems to be a name, by its place or because
 * `response` has it as a value. It errs towards a wider route, so use it only to protect more
 * writes.
 */
struct str shape_guess_names(struct str route, struct str response, struct arena *mem);

/* With `is_loose`, {id} matches any segment too, since a random ID can look like a word. */
bool shape_matches(struct str route, struct str other, bool is_loose);

/* The route for both, if they differ only in segments that may be names. Otherwise empty. */
struct str shape_widen(struct str route, struct str other, struct arena *mem);

/*
 * Numbers a parameter that occurs again, as a file requires, and puts path_ before one that is a
 * field of the `count` requests. Appends "NAME, " for each to `names`.
 */
struct str shape_declared(struct str route, const struct traced_request *const *requests,
			  size_t count, struct buf *names, struct arena *mem);

/* Those that could identify the request, as `by` takes them: "amount, /order/id". */
struct str shape_fields(const struct traced_request *request, struct arena *mem);

/* Its payload as the gateway reads it, so a multipart body has fields. */
struct payload shape_payload(const struct traced_request *request, struct arena *mem);

#endif

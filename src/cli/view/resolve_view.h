/* The screens of op resolve. They only word the admin API's JSON. */
#ifndef CLI_RESOLVE_VIEW_H
#define CLI_RESOLVE_VIEW_H

#include "cli/view/op_view.h"

/* What an operator needs to look the write up. Commands end in `options`. */
void resolve_view_write(const struct json_value *write, struct str options, struct arena *mem,
			struct buf *out);

/* The open answers and what each will cause, already wrapped. `hits` may be NULL. */
void resolve_view_answers(const struct json_value *write, const struct json_value *hits,
			  size_t columns, struct arena *mem, struct buf *out);

/* Whether that word is one of them; for an empty one, whether there is any. */
bool resolve_view_offers(const struct json_value *write, struct str word);

/* `last` is the search that Enter repeats; or empty. */
void resolve_view_search_help(const struct json_value *write, struct str last, struct arena *mem,
			      struct buf *out);

/* A search's result, in which the hits that can be picked have numbers. */
void resolve_view_hits(const struct json_value *result, struct arena *mem, struct buf *out);

/* For hits that no earlier response could be compared with: before a pick, and after it. */
void resolve_view_uncompared(const struct json_value *write, struct str options, struct buf *out);

/* The hit with that number; or NULL. */
const struct json_value *resolve_view_hit(const struct json_value *hits, struct str number);

/* What a retry of the write gets after a decision. */
void resolve_view_result(const struct json_value *write, struct str options, struct buf *out);

#endif

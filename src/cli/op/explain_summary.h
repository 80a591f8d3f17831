/* The opening lines of op explain: how often the write executed, and what the search may have
 * missed. */
#ifndef CLI_EXPLAIN_SUMMARY_H
#define CLI_EXPLAIN_SUMMARY_H

#include "json/json.h"

struct explain_coverage {
	bool is_by_name; /* the query is the ID, key or reference of a match */

	const struct json_value *searched; /* the admin API's member; or NULL */
	struct str responses_back_to;	   /* with has_older_responses */
	bool has_read_responses, has_older_responses;
	int64_t read_count, unreadable_count;
	size_t mention_count; /* matches that the responses added to those of an index */

	struct json_value identical; /* the other operations with the only match's request */
	bool has_older_operations;   /* which were not compared with it */
};

/* Writes the members `identical`, `identical_partial`, `searched` and `responses`, where they
 * apply. */
void explain_coverage_write(const struct explain_coverage *coverage, struct json_writer *json);

bool explain_is_same_request(const struct json_value *one, const struct json_value *other);

/* `operations` is an array of what explanation_write() wrote. */
void explain_summary_view(const struct json_value *operations,
			  const struct explain_coverage *coverage, struct arena *mem,
			  struct buf *out);

/* The whole answer in `rows` rows of a terminal, into an empty `out`. `notes` are more warnings. */
void explain_screen(const struct json_value *operations, const struct explain_coverage *coverage,
		    struct str notes, struct str options, size_t rows, struct arena *mem,
		    struct buf *out);

/* Only the lines about the stored responses. */
void explain_responses_view(const struct explain_coverage *coverage, struct buf *out);

#endif

/* What a run did, from the STORE_REQUESTS pages of its attempts. Pure. */
#ifndef ADMIN_RUN_WRITES_H
#define ADMIN_RUN_WRITES_H

#include "store/history.h"
#include "json/json.h"

struct run_totals {
	int64_t unlisted; /* of `writes`: counted by its report, but not found in the store */
	int64_t writes, replayed, held;
	int64_t unknown;    /* operations that are still unknown */
	int64_t duplicates; /* writes that repeated an executed one */
	bool has_more_duplicates;
	bool has_more;	 /* pages */
	bool is_trimmed; /* one of its operations has dropped old attempts */
	bool has_jobs;	 /* whose writes are not in its pages */
};

void run_writes_count(const struct store_requests *page, struct run_totals *totals);

/* Adds the replays that the store has dropped, if the run's document has their number. */
void run_writes_add_trimmed(const struct json_value *run, struct run_totals *totals);

/* Removes what has since been resolved or allowed from a run's `attention`, which may be NULL. */
void run_writes_update_report(const struct store_requests *writes, const struct run_totals *totals,
			      bool is_open, struct json_value *attention);

/* Sorts the rows by time, and writes them as an array. */
void run_writes_json(struct json_writer *json, struct store_requests *writes);

#endif

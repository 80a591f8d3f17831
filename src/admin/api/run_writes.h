/* What a run did, from a finished STORE_REQUESTS of its attempts. Pure. */
#ifndef ADMIN_RUN_WRITES_H
#define ADMIN_RUN_WRITES_H

#include "store/history.h"
#include "json/json.h"

struct run_totals {
	int64_t writes, replayed, held;
	int64_t unknown; /* operations that are still unknown */
};

struct run_totals run_writes_count(const struct store_requests *writes);

/* Removes what has since been resolved or allowed from a run's `attention`, which may be NULL. */
void run_writes_update_report(const struct store_requests *writes, bool is_open,
			      struct json_value *attention);

/* Sorts the rows by time, and writes them as an array. */
void run_writes_json(struct json_writer *json, struct store_requests *writes);

#endif

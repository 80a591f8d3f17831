/*
 * The stand-in: a service on loopback that takes the place of every upstream in a rehearsal.
 *
 * Each write to any path is an effect, answered 201 with an id and what was sent; each GET finds
 * what has all the texts of its query. A job is answered 202 and completes when it is polled.
 * It has a thread of its own; any thread may call.
 */
#ifndef DRILL_STANDIN_H
#define DRILL_STANDIN_H

#include "core/command/rule.h"

#include <stdint.h>

/* A POST below this path is a search, not a write. */
#define STANDIN_SEARCH_PATH "/counterfoil-rehearsal/search"

enum {
	STANDIN_REQUEST_MAX = 2 * 1024 * 1024,
	STANDIN_WHY_MAX = 256,
};

/* What the service is like, as the configuration says of it. Texts are borrowed. */
struct standin_manner {
	struct str key_header;	 /* the same one in it is the same effect; empty: no such header */
	struct str token_header; /* its value is stored and can be searched for; or empty */
	bool knows_body;	 /* the same path and body are the same effect */
	bool knows_path;	 /* the same path is the same effect */
	struct str list_at;	 /* pointer to the list, or the thing, in what a GET answers */
	bool has_marker;	 /* searches look for a marker */
	bool is_one;		 /* the thing itself is there, or a 404 */
	struct str id_at;	 /* pointer to the id in what a write answers; empty: /id */
	struct str id;		 /* that id as JSON; empty: the mock chooses */
	struct str template;	 /* of the GET; its constant parameters filter nothing */
	const struct rule_inquiry *inquiry; /* that the mock serves; or NULL */
	const struct rule_job *job;	    /* NULL: writes complete at once */
};

struct standin;

/* 0, or -1 with `why`. */
int standin_start(struct standin **out_standin, char why[STANDIN_WHY_MAX]);
void standin_stop(struct standin *standin); /* NULL is fine */
uint16_t standin_port(const struct standin *standin);

void standin_behave(struct standin *standin, const struct standin_manner *manner);

/* Once: the next write is done, and its connection closed without an answer. False: it is not. */
void standin_drop_next(struct standin *standin, bool drops);

/* Likewise, but that write is not done. */
void standin_lose_next(struct standin *standin, bool loses);

/* From now on each write takes so long; 0: none does. */
void standin_slow(struct standin *standin, int64_t delay_ms);

/* All effects so far. */
int64_t standin_count(struct standin *standin);

/* How many searches since the last dropped response found nothing, and how many there were. */
struct standin_searches {
	int missed, all;
};
struct standin_searches standin_searches(struct standin *standin);

/* How many writes and jobs were under way at once, since this was last asked. */
int standin_most_at_once(struct standin *standin);

#endif

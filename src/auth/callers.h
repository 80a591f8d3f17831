/*
 * The keys that are in force, for every thread.
 *
 * One table, filled from the store at the start and changed when the store has committed a change:
 * what it says is what is durable. Whoever shows a key is looked up by its digest; whoever has been
 * let in is asked about again, by the key's id, before they are told anything later on. So a key
 * that is revoked is nobody's from that moment, also for who has been waiting.
 *
 * Bounded by callers_has_room(), which the admin API asks before it creates a key.
 */
#ifndef AUTH_CALLERS_H
#define AUTH_CALLERS_H

#include "auth/key.h"

struct callers;

/* Outcomes of a look-up. */
enum {
	CALLERS_UNKNOWN = 1, /* there is no such key, or it has been revoked */
	CALLERS_EXPIRED = 2,
};

/* 0, FAIL_MEMORY. */
int callers_new(struct callers **out_callers);
void callers_free(struct callers *callers);

/* Any thread, from here on. */

/*
 * Take a record in, in place of the one with its id; copied. One that has been revoked stays known
 * by its id, and opens nothing. 0, FAIL_MEMORY (then it is as if it were revoked).
 */
int callers_put(struct callers *callers, const struct key_record *record);

/* Whether its account may have one more key of its kind: for one task, or not. */
bool callers_has_room(struct callers *callers, const struct key_record *record);

/* Forget one. */
void callers_drop(struct callers *callers, struct str id);

/*
 * Who shows this text? 0: *out_caller, its texts copied into `mem`; CALLERS_UNKNOWN,
 * CALLERS_EXPIRED; FAIL_MEMORY. What is found counts as used.
 */
int callers_find(struct callers *callers, struct str text, int64_t now_ms, struct arena *mem,
		 struct caller *out_caller);

/* The same by the key's id, for whoever showed it before; it does not count as used. */
int callers_find_id(struct callers *callers, struct str id, int64_t now_ms, struct arena *mem,
		    struct caller *out_caller);

/* Is the key of that id still in force? */
bool callers_holds(struct callers *callers, struct str id, int64_t now_ms);

/*
 * The record of an id, copied into `mem`; `*out_used_ms` is its last use (0: none is known).
 * 0, CALLERS_UNKNOWN, FAIL_MEMORY.
 */
int callers_record(struct callers *callers, struct str id, struct arena *mem,
		   struct key_record *out_record, int64_t *out_used_ms);

/*
 * Every id with its last use, in `mem`, in the order of the ids' making. 0, FAIL_MEMORY.
 */
struct callers_use {
	struct str id;
	int64_t used_ms;
	bool is_for_task;
	uint64_t serial; /* its place in that order */
};
int callers_list(struct callers *callers, struct arena *mem, struct callers_use **out_uses,
		 size_t *out_count);

/*
 * The same for a page of over CALLERS_PAGE keys, if there are that many, of one account or (empty)
 * of all. Keys for one task fill the later pages. *cursor starts at 0, and is 0 again at the end.
 * It means the same on every gateway.
 */
enum { CALLERS_PAGE = 4096 };
int callers_page(struct callers *callers, struct str account, uint64_t *cursor, struct arena *mem,
		 struct callers_use **out_uses, size_t *out_count);

/* Copies up to `max` expired or revoked keys of tasks, while `mem` lasts. Returns their number. */
size_t callers_list_purgeable(struct callers *callers, int64_t now_ms, size_t max,
			      struct arena *mem, struct key_record *out_records);

/* Say when a key was used last, as it was kept; an earlier time than is known changes nothing. */
void callers_set_use(struct callers *callers, struct str id, int64_t used_ms);

#endif

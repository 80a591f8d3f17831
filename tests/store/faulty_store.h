/*
 * The store with scripted failures.
 *
 * Faults name a transaction by its number, counted from 1 once the store is open. A purge, and a
 * command that is retried alone, is a transaction of its own.
 */
#ifndef TESTS_STORE_FAULTY_STORE_H
#define TESTS_STORE_FAULTY_STORE_H

#include "store/store.h"

enum { STORE_FAULTS_MAX = 64, STORE_DIRECTORY_SIZE = 64 };

enum store_fault_kind {
	STORE_FAULT_NONE,
	STORE_FAULT_REFUSED,	       /* rolled back: FAIL_STORE */
	STORE_FAULT_UNCERTAIN_APPLIED, /* committed, but reported as FAIL_UNCERTAIN */
	STORE_FAULT_UNCERTAIN_LOST,    /* rolled back, and reported as FAIL_UNCERTAIN */
};

struct store_script {
	struct store_fault {
		uint64_t transaction;
		enum store_fault_kind kind;
	} faults[STORE_FAULTS_MAX];
	_Atomic int fault_count;
	struct engine *engine;	       /* set when the store opens */
	uint64_t full_after;	       /* the disk has room for this many operations; 0: no limit */
	const char *poison;	       /* a claim of this key breaks its transaction; NULL: none */
	_Atomic bool is_held;	       /* commits wait while this is set */
	_Atomic bool is_begin_held;    /* transactions wait before their first command */
	_Atomic uint64_t transactions; /* begun so far; written by the store */
	_Atomic uint64_t prefetched;   /* commands passed to the prefetch hook so far */
};

/* The next store that this thread opens follows `script`, which must outlive it. NULL: none. */
void faulty_store_arm(struct store_script *script);

/* Open an unencrypted store in a temporary directory that store_close() removes. 0 or < 0. */
int faulty_store_open(struct store_script *script, const struct env *env, struct log *log,
		      struct store **out_store);

/* Create a temporary directory; remove one with its contents. */
void world_directory(char out[STORE_DIRECTORY_SIZE]);
void world_remove(const char *directory);

/* The scratch database that replaces SQLite in this run, or NULL. */
const char *test_postgres_url(void);
void test_postgres_run(const char *sql);
/* What the next stores are opened with on PostgreSQL. */
extern struct pg_options test_postgres_options;
/* store_open_sqlite() on either engine. A new directory empties the database. */
int test_store_open(const char *directory, const struct store_options *options,
		    const struct env *env, struct log *log, struct store **out_store,
		    uint64_t *out_interrupted, char *why, size_t why_size);

#endif

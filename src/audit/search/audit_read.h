/*
 * Reading the entries of a log that has been published, with the data key.
 *
 * From files alone, so it works beside a running gate. What no checkpoint covers yet is not in
 * them. Nothing is verified here but that an entry was sealed with the key: `audit verify` is for
 * that.
 */
#ifndef AUDIT_READ_H
#define AUDIT_READ_H

#include "audit/format/entry.h"
#include "audit/search/index.h"
#include "vault/vault.h"
#include "json/json.h"

enum { AUDIT_EPOCHS_MAX = 4096, AUDIT_WHY_MAX = 4352 };

struct audit_record {
	struct entry entry;
	struct str text;		/* its JSON object; empty: the key does not open it */
	const struct json_value *value; /* the same, read; NULL: it is none */
	bool is_erased;			/* its key is gone, as an entry says */
	struct str bytes;		/* the whole entry */
	const struct entry_key *key;	/* of its epoch, if it is encrypted; or NULL */
};

/* When it happened: a note is written later. */
int64_t audit_record_time(const struct audit_record *record);

/* For a filter: whether `wanted` is empty, or is or is in one of these space-separated members. */
bool audit_record_has(const struct audit_record *record, const char *names, struct str wanted);

struct audit_reading {
	const char *data;	  /* the data directory */
	struct vault *vault;	  /* opens its keys; NULL: they are in clear */
	struct index_query query; /* entries that do not match it may be left out */
	bool hides_progress;	  /* on_record prints where the status line would be */
	/* Told of every entry in its order. 0 to go on; anything else ends it. */
	int (*on_record)(void *state, const struct audit_record *record);
	void *state;
	/* NULL, or tells of entries from `from` on that are not published yet, with the same state.
	 * Those before `rest_from` are in whole bundles, published or not. */
	uint64_t rest_from;
	int (*read_rest)(void *state, uint64_t from, int (*tell)(void *teller, struct str bytes),
			 void *teller);
	uint64_t size;	     /* out: how far files are read: to the newest checkpoint, or beyond */
	uint64_t unreadable; /* out: entries that no key opens, of those that are there */
	uint64_t erased;     /* out: entries whose key is erased */
	uint64_t pruned;     /* out: entries that are gone with it */
	bool skipped;	     /* out: the index ruled some entries out */
	uint8_t erased_epochs[AUDIT_EPOCHS_MAX / 8]; /* the reader's */
	char why[AUDIT_WHY_MAX];		     /* out: why the log is unreadable; or empty */
};

/* 0; what on_record returned; else < 0, with `why` unless memory ran out. */
int audit_read(struct audit_reading *reading);

#endif

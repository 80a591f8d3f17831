/*
 * The key definitions that files have used with a store; see docs/internals/storage.md.
 *
 * Each is an immutable document. An index lists them, and its revision tells a claim whether its
 * settings know them all.
 */
#ifndef STORE_DEFINITIONS_H
#define STORE_DEFINITIONS_H

#include "base/arena.h"
#include "store/record.h"

#define DEFINITION_INDEX "index"

enum {
	DEFINITION_ENTRIES_MAX = 65536, /* eight times the actions of the largest file */
	LIVE_KEYS_PAGE = 1024,
};

/* The numbers are stored. */
enum definition_flag { DEFINITION_SERVED = 1, DEFINITION_VERSION_1 = 2 };

/* One project's use of one definition. With `id` 0, its scan of version 1's writes. */
struct definition_entry {
	int64_t id;
	int64_t project; /* a digest of the file's path */
	int64_t flags;
	int64_t checked; /* a digest of the last file that was found to protect its keys */
	union {
		struct {
			int64_t server;	  /* a digest of the address */
			int64_t revision; /* since which it can take keys */
			int64_t ends_ms;  /* from then on it takes none; 0: it is in use */
		};
		struct {
			int64_t scanned_ms;	     /* older writes have been read */
			int64_t accepted_ms;	     /* older writes may run again */
			int64_t credential_until_ms; /* see store_live_keys */
		};
	};
};

struct definition_index {
	int64_t revision;
	struct definition_entry *entries;
	size_t count;
};

#define DEFINITION_INDEX_MAX                                                                       \
	(sizeof(int64_t) + DEFINITION_ENTRIES_MAX * sizeof(struct definition_entry))

/* Empty text is an empty index. 0; FAIL_STORE if it is malformed; FAIL_MEMORY. */
[[nodiscard]] int definition_index_read(struct str text, struct arena *mem,
					struct definition_index *out);

/* Both are in `mem`; `at` is NULL without memory. */
struct str definition_index_text(const struct definition_index *index, struct arena *mem);
struct str definition_document_name(int64_t id, struct arena *mem);

/* With STORE_KEEP of the index. STORE_LOST: the stored one no longer has `revision`. */
struct store_definition_change {
	int64_t revision;
	struct store_document *documents; /* stored in the same transaction; empty: deleted */
	size_t count;
};

/* What a claim's settings know. It gets STORE_OUTDATED if that is too little. */
struct store_definition_check {
	int64_t server; /* 0: nothing is checked */
	int64_t id;	/* of the definition that it stores its key under; or 0 */
	int64_t revision;
	bool has_origin, has_scoped_key;
	struct hash scoped_key; /* names a key of `token.scope: action` without the action's name */
	struct hash origin;	/* its store_origin.request under version 1 */

	/* out */
	int64_t newest; /* revision */
	bool has_ended;
	struct str *newer; /* the definitions for that server since `revision` */
	size_t newer_count;
};

/* What version 1 would still recognise a retry by, if the write has no business key. */
enum remembered_by { REMEMBERED_NOT, REMEMBERED_BY_CLIENT_KEY, REMEMBERED_BY_CONTENT };

struct live_key {
	struct store_operation *write; /* with its summary, unless it is of version 2 */
	struct hash identity;
	int64_t until_ms; /* 0: it is of version 1, and has no business key */
	bool is_named;
	int64_t *terms; /* only of version 1 */
	size_t term_count;

	/* Without a business key. */
	int64_t op; /* as `last` of its page */
	bool is_in_task;
	enum remembered_by remembered_by;
};

/* With STORE_LIST, in place of its filters. Submit it again while page.has_more is set. */
struct store_live_keys {
	int64_t term;	   /* of the writes to list; 0: those of version 1 */
	int64_t from_ms;   /* created since */
	int limit;	   /* operations to read, up to LIVE_KEYS_PAGE */
	int64_t after;	   /* `last` of the previous page; or 0 */
	bool doubts_clock; /* also those that have expired only by a doubted clock */

	/* out */
	int64_t last;
	struct live_key *keys;
	size_t count;
	int64_t credential_until_ms; /* raised to the last expiry in an account of a credential */
};

#endif

/*
 * Lazy commands while they wait to be written.
 *
 * Thousands can wait, and a command takes almost 3 KB. Replay history therefore waits in a compact
 * form, and becomes a command only for its transaction (notes.c).
 */
#ifndef STORE_NOTE_BACKLOG_H
#define STORE_NOTE_BACKLOG_H

#include "store/store.h"

/* The start of one allocation. */
struct pending_note {
	struct pending_note *next;
	struct operation_id id;
	enum store_kind kind;
	struct store_command *command; /* NULL: the compact form follows */
};

struct note_list {
	struct pending_note *first, *last; /* oldest first; empty when zeroed */
	size_t count;
};

void note_list_append(struct note_list *list, struct pending_note *note);

enum { NOTE_MARKS = 1 << 14 };

/* The store thread's unwritten notes. Empty when zeroed. */
struct note_backlog {
	struct note_list gathering;
	struct note_list due;	    /* being written, in the order of their operations */
	uint32_t marks[NOTE_MARKS]; /* counts of both, by a hash of the operation */
};

static inline size_t note_backlog_count(const struct note_backlog *backlog)
{
	return backlog->gathering.count + backlog->due.count;
}

/* Moves all of `notes` to those that are gathering. */
void note_backlog_add(struct note_backlog *backlog, struct note_list *notes);

/* False: no note of this operation waits. */
bool note_backlog_may_have(const struct note_backlog *backlog, const struct operation_id *id);

/* The gathered notes become due; no others may be. One operation's keep their order. */
void note_backlog_make_due(struct note_backlog *backlog);

/* The next due note; NULL: there is none. */
struct pending_note *note_backlog_take(struct note_backlog *backlog);

/* deferred.c: counts a lazy command that was dropped. Any thread, outside the store's lock. */
void store_count_lost(struct store *store, enum store_kind kind);

/* deferred.c: queues the note, or frees it if the queue is full. Any thread. */
void store_submit_note(struct store *store, struct pending_note *take_note);

/*
 * notes.c: the note's command; NULL without memory. If nobody waits for the command, the caller
 * frees it and its `owner`.
 */
struct store_command *note_unpack(struct pending_note *take_note);

#endif

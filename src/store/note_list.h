/*
 * Lazy commands while they wait to be written.
 *
 * Thousands can wait, and a command takes almost 3 KB. Replay history therefore waits in a compact
 * form, and becomes a command only for its transaction (notes.c).
 */
#ifndef STORE_NOTE_LIST_H
#define STORE_NOTE_LIST_H

#include "store/store.h"

/* The start of one allocation. */
struct pending_note {
	struct pending_note *next;
	struct operation_id id;
	struct store_command *command; /* NULL: the compact form follows */
};

struct note_list {
	struct pending_note *first, *last; /* oldest first; empty when zeroed */
	size_t count;
};

void note_list_append(struct note_list *list, struct pending_note *note);
struct pending_note *note_list_take(struct note_list *list); /* the oldest; NULL: empty */

/* By operation; the notes of one operation keep their order. */
void note_list_sort(struct note_list *list);

/* committer.c: queues the note, or frees it if the queue is full. Any thread. */
void store_submit_note(struct store *store, struct pending_note *take_note);

/*
 * notes.c: the note's command; NULL without memory. If nobody waits for the command, the caller
 * frees it and its `owner`.
 */
struct store_command *note_unpack(struct pending_note *take_note);

#endif

/* Notes are sorted by operation before they are written, since one operation's share a page. */
#include "store/note_backlog.h"

void note_list_append(struct note_list *list, struct pending_note *note)
{
	note->next = NULL;
	*(list->count ? &list->last->next : &list->first) = note;
	list->last = note;
	list->count++;
}

static struct pending_note *take_oldest(struct note_list *list)
{
	struct pending_note *note = list->first;

	if (!note)
		return NULL;
	list->first = note->next;
	list->count--;
	return note;
}

static struct pending_note *merge(struct pending_note *a, struct pending_note *b)
{
	struct pending_note *merged = NULL, **end = &merged;

	while (a && b) {
		struct pending_note **lesser =
			memcmp(&a->id, &b->id, OPERATION_ID_SIZE) <= 0 ? &a : &b;

		*end = *lesser;
		end = &(*lesser)->next;
		*lesser = *end;
	}
	*end = a ? a : b;
	return merged;
}

/* Sorts the first `count` notes of `list`. *out_rest is what follows them. */
static struct pending_note *sort(struct pending_note *list, size_t count,
				 struct pending_note **out_rest)
{
	struct pending_note *left, *right;

	if (count == 1) {
		*out_rest = list->next;
		list->next = NULL;
		return list;
	}
	left = sort(list, count / 2, &right);
	right = sort(right, count - count / 2, out_rest);
	return merge(left, right);
}

static void sort_by_operation(struct note_list *list)
{
	struct pending_note *rest;

	if (list->count < 2)
		return;
	list->first = sort(list->first, list->count, &rest);
	while (list->last->next)
		list->last = list->last->next;
}

static size_t mark_of(const struct operation_id *id)
{
	uint32_t random;

	memcpy(&random, id->bytes + OPERATION_ID_SIZE - 4, sizeof(random));
	return random % NOTE_MARKS;
}

void note_backlog_add(struct note_backlog *backlog, struct note_list *notes)
{
	struct pending_note *note;

	while ((note = take_oldest(notes))) {
		backlog->marks[mark_of(&note->id)]++;
		note_list_append(&backlog->gathering, note);
	}
}

bool note_backlog_may_have(const struct note_backlog *backlog, const struct operation_id *id)
{
	return backlog->marks[mark_of(id)] != 0;
}

void note_backlog_make_due(struct note_backlog *backlog)
{
	backlog->due = backlog->gathering;
	backlog->gathering = (struct note_list){0};
	sort_by_operation(&backlog->due);
}

struct pending_note *note_backlog_take(struct note_backlog *backlog)
{
	struct pending_note *note = take_oldest(&backlog->due);

	if (note)
		backlog->marks[mark_of(&note->id)]--;
	return note;
}

/* A singly linked list of notes, with a merge sort. */
#include "store/note_list.h"

void note_list_append(struct note_list *list, struct pending_note *note)
{
	note->next = NULL;
	*(list->count ? &list->last->next : &list->first) = note;
	list->last = note;
	list->count++;
}

struct pending_note *note_list_take(struct note_list *list)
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

void note_list_sort(struct note_list *list)
{
	struct pending_note *rest;

	if (list->count < 2)
		return;
	list->first = sort(list->first, list->count, &rest);
	while (list->last->next)
		list->last = list->last->next;
}

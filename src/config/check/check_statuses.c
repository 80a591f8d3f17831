/*
 * The `statuses` section, at the top level and in an action.
 *
 * A list that the section omits is inherited, minus the statuses that the section lists elsewhere.
 * So `not_sent: [503]` alone is enough to move 503 out of `unknown`.
 */
#include "config/settings/table.h"

enum { LIST_COUNT = 4, FIRST_STATUS = 100, LAST_STATUS = 599 };

static const struct {
	const char *name;
	size_t offset;
} lists[LIST_COUNT] = {
	{"not_sent", offsetof(struct status_classes, not_sent)},
	{"unknown", offsetof(struct status_classes, unknown)},
	{"completed", offsetof(struct status_classes, completed)},
	{"failed", offsetof(struct status_classes, failed)},
};

static uint64_t *list_at(struct status_classes *classes, size_t index)
{
	return (void *)((char *)classes + lists[index].offset);
}

/* Returns whether the section lists the status, and reports it if it is in two lists. */
static bool check_listed(struct reading *reading, const struct node *const given[LIST_COUNT],
			 struct status_classes *classes, int status)
{
	const char *first = NULL;

	for (size_t i = 0; i < LIST_COUNT; i++) {
		if (!given[i] || given[i]->is_refused ||
		    !status_class_has(list_at(classes, i), status))
			continue;
		if (first)
			report_add(reading->report, given[i]->place,
				   "remove it from one of the lists",
				   "%d is in both statuses.%s and statuses.%s", status, first,
				   lists[i].name);
		first = lists[i].name;
	}
	return first != NULL;
}

void check_statuses(struct reading *reading, const struct node *section,
		    struct status_classes *classes)
{
	struct status_classes inherited = reading->settings->statuses;
	const struct node *given[LIST_COUNT];
	uint64_t listed[STATUS_WORDS] = {0};

	for (size_t i = 0; i < LIST_COUNT; i++)
		given[i] = node_at(section, lists[i].name);
	for (int status = FIRST_STATUS; status <= LAST_STATUS; status++) {
		if (check_listed(reading, given, classes, status))
			status_class_add(listed, status);
	}
	for (size_t i = 0; i < LIST_COUNT; i++) {
		for (size_t word = 0; !given[i] && word < STATUS_WORDS; word++)
			list_at(classes, i)[word] = list_at(&inherited, i)[word] & ~listed[word];
	}
}

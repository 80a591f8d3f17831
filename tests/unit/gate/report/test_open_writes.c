/* A request can end between the review of its run's report and the moment that it is printed. */
#include "../gate_test.h"

#include "gate/report/declared_report.h"
#include "gate/report/open_writes.h"

#include <stdlib.h>

static const struct operation_id write_id = {{1}};

static void list_write(struct run_report *report, enum report_kind kind)
{
	struct report_item item = {.kind = kind, .id = write_id};

	report_set_note(&item, STR(RETRY_ADVICE));
	assert_non_null(run_report_add(report, &item));
}

static struct str note_of(const struct run_report *report)
{
	return report_note(run_report_find(report, &write_id));
}

static void review(struct run_report *report, const char *reason)
{
	static const struct settings settings;
	struct store_attempt probe = {.by = ACTOR_RECONCILER, .note = str_from(reason)};
	struct arena mem;
	struct store_command find = {.mem = &mem,
				     .operation = {.id = write_id, .state = STATE_UNKNOWN},
				     .find = {.attempts = &probe, .attempt_count = 1}};

	arena_init(&mem, 4096);
	open_write_review(&settings, &find, 0, report);
	arena_fini(&mem);
}

static void probe_reason_stays_until_the_write_changes(void **state)
{
	struct run_report *report = calloc(1, sizeof(*report));

	(void)state;
	assert_non_null(report);
	list_write(report, REPORT_UNKNOWN);
	review(report, "500");
	list_write(report, REPORT_UNKNOWN);
	list_write(report, REPORT_UNKNOWN);
	assert_true(str_starts_with(note_of(report), STR("Last check: 500.")));
	review(report, "503");
	assert_true(str_starts_with(note_of(report), STR("Last check: 503.")));
	list_write(report, REPORT_IN_FLIGHT);
	list_write(report, REPORT_UNKNOWN);
	assert_text(note_of(report), STR(RETRY_ADVICE));
	free(report);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(probe_reason_stays_until_the_write_changes),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}

/* Checks the word lists against the tables in tests/vectors. */
#ifndef TESTS_UNIT_GATE_WORDS_WORDS_H
#define TESTS_UNIT_GATE_WORDS_WORDS_H

#include "../gate_test.h"

#include "config/settings.h"

#define WORD_LISTS "word-lists.json"

/* The state of every test. */
struct fixture {
	const struct settings *settings; /* the defaults */
	struct arena *mem;		 /* lives as long as the program */
};

typedef int classify_row(const struct fixture *fixture, const struct json_value *row);

/* Fails, after printing them all, if rows of a table in tests/vectors/`file` have another class. */
void assert_table(void **state, const char *file, const char *table, classify_row *classify,
		  int expected);

/* A string as it is, NULL as an empty one, and any other value as JSON. */
struct str text_of(const struct json_value *value, struct arena *mem);

/* The header lines for a JSON object, which may be NULL. */
struct str lines_of(const struct json_value *headers, struct arena *mem);

/* Runs the tests with the settings of that file. */
int run_word_tests(const char *file, struct CMUnitTest *tests, size_t count);

/* headers.c */
void a_carrier_separates_accounts_and_data_does_not(void **state);
void secret_parameters_decide_the_account(void **state);
void a_tenant_header_separates_writes(void **state);
void only_a_header_of_the_attempt_may_change(void **state);

/* names.c */
void sdks_are_told_from_other_programs(void **state);
void csrf_fields_are_left_out_of_a_form(void **state);
void only_the_code_of_an_aws_error_means_throttling(void **state);

#endif

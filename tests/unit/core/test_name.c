/* Shows that every name in names.json and secret-names.json has the class that it is listed under.
 */
#include "core/name.h"
#include "mcp/session/kind.h"
#include "json/json.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>

#include <cmocka.h>

enum { FILE_MAX = 1 << 18, MEMORY_MAX = 16 << 20 };

static struct json_value *files[2];

/* Reports every wrong name before it fails. */
static void assert_names(const char *section, bool (*has_class)(struct str name), bool expected)
{
	const struct json_value *names = json_member(files[0], str_from(section));
	size_t wrong = 0;

	if (!names)
		names = json_member(files[1], str_from(section));
	assert_true(names && names->array.count > 0);
	for (size_t i = 0; i < names->array.count; i++) {
		struct str name = names->array.items[i]->string;

		if (has_class(name) != expected) {
			print_error("%s: %.*s\n", section, STR_ARG(name));
			wrong++;
		}
	}
	assert_int_equal(wrong, 0);
}

static bool is_read_aws(struct str name)
{
	return name_is_read_aws(name, false);
}

static void reads_depend_on_where_the_name_stands(void **state)
{
	static const char *const sections[] = {"read", "read_tool", "read_aws", "not_read"};

	for (size_t i = 0; i < 4; i++) {
		assert_names(sections[i], name_is_read, i == 0);
		assert_names(sections[i], name_is_read_tool, i == 0 || i == 1);
		assert_names(sections[i], is_read_aws, i == 0 || i == 2);
	}
}

static void secrets_are_credentials_and_both_are_sensitive(void **state)
{
	static const char *const sections[] = {"secret", "other_secret", "credential_like",
					       "ordinary"};

	for (size_t i = 0; i < 4; i++) {
		if (i > 0) /* `key`, the first of them, is a secret only in a query */
			assert_names(sections[i], name_is_secret, i == 1);
		assert_names(sections[i], name_is_credential, i < 3);
		assert_names(sections[i], name_is_sensitive, i < 3);
		assert_names(sections[i], name_is_csrf_token, false);
	}
}

static void accounts_and_digests_cover_no_further_names(void **state)
{
	assert_names("other_secret", name_is_account_credential, false);
	assert_names("other_secret", name_is_digested_secret, false);
	assert_false(name_is_digested_secret(STR("auth_code")));
	assert_true(name_is_account_credential(STR("X-Authenticity-Token")));
}

static void csrf_tokens_are_known_and_sensitive(void **state)
{
	assert_names("csrf_token", name_is_csrf_token, true);
	assert_names("csrf_token", name_is_sensitive, true);
	assert_names("not_csrf_token", name_is_csrf_token, false);
}

static bool tool_reads(struct str name)
{
	return mcp_name_meaning(name) == NAME_READS;
}

static bool tool_looks_up(struct str name)
{
	return mcp_name_meaning(name) == NAME_LOOKS_UP;
}

static bool tool_sets_state(struct str name)
{
	return mcp_name_meaning(name) == NAME_SETS_STATE;
}

static bool tool_drives_session(struct str name)
{
	return mcp_name_meaning(name) == NAME_DRIVES_SESSION;
}

static bool tool_is_guarded(struct str name)
{
	return !tool_reads(name) && !tool_looks_up(name) && !tool_sets_state(name) &&
	       !tool_drives_session(name);
}

static void a_prefix_does_not_hide_a_verb_and_an_object_is_no_verb(void **state)
{
	assert_names("read", tool_reads, true);
	assert_names("read_tool", tool_reads, true);
	assert_names("not_read", tool_reads, false);
	assert_names("tool_looks_up", tool_looks_up, true);
	assert_names("tool_sets_state", tool_sets_state, true);
	assert_names("tool_drives_session", tool_drives_session, true);
	assert_names("tool_guarded", tool_is_guarded, true);
}

static struct json_value *read_file(const char *path, struct arena *mem)
{
	char *text = arena_alloc(mem, FILE_MAX);
	FILE *file = text ? fopen(path, "rb") : NULL;
	struct json_value *value;
	struct json_error error;
	size_t len;

	if (!file)
		return NULL;
	len = fread(text, 1, FILE_MAX, file);
	(void)fclose(file);
	return json_read(str_of(text, len), &json_limits_default, mem, &value, &error) == 0 ? value
											    : NULL;
}

int main(int argc, char **argv)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(reads_depend_on_where_the_name_stands),
		cmocka_unit_test(secrets_are_credentials_and_both_are_sensitive),
		cmocka_unit_test(accounts_and_digests_cover_no_further_names),
		cmocka_unit_test(csrf_tokens_are_known_and_sensitive),
		cmocka_unit_test(a_prefix_does_not_hide_a_verb_and_an_object_is_no_verb),
	};
	struct arena mem;
	int r;

	arena_init(&mem, MEMORY_MAX);
	for (int i = 0; i < 2 && argc == 3; i++)
		files[i] = read_file(argv[1 + i], &mem);
	r = files[0] && files[1] ? cmocka_run_group_tests(tests, NULL, NULL) : 2;
	arena_fini(&mem);
	return r;
}

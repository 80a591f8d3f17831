/* Shows that a load warns if it lacks some of the accounts that have keys from version 1. */
#include "../gate_test.h"

#include "gate/server/stored_v1/former_accounts.h"

enum { NOW_MS = 1000000 };

static size_t stored_accounts;
static bool is_endless;

void __wrap_gate_ask_now(struct store *store, struct store_command *command);

/* A store without documents, in which each account has one write of a run. */
void __wrap_gate_ask_now(struct store *store, struct store_command *command)
{
	struct store_operation *found;

	if (command->kind != STORE_LIST)
		return;
	found = arena_zalloc(command->mem, stored_accounts * sizeof(*found));
	assert_non_null(found);
	for (size_t i = 0; i < stored_accounts; i++)
		found[i] = (struct store_operation){
			.account = arena_printf(command->mem, "%064zx", i),
			.action = STR("pay"),
			.run = STR("run-1"),
			.expires_ms = NOW_MS + 1,
		};
	command->list.found = found;
	command->list.found_count = stored_accounts;
	command->page.has_more = is_endless;
}

static void assert_loads(size_t account_count, const char *warning)
{
	static struct gate gate;
	struct settings settings = {0};
	struct load load = {.gate = &gate, .settings = &settings, .now_ms = NOW_MS};

	arena_init(&settings.mem, SETTINGS_MEMORY_MAX);
	assert_int_equal(former_accounts_load(&load), 0);
	assert_int_equal(settings.named.former_count, account_count);
	if (warning)
		assert_true(settings.warnings && strstr(settings.warnings->message.what, warning));
	else
		assert_null(settings.warnings);
	arena_fini(&settings.mem);
}

static void too_many_accounts_are_reported(void **state)
{
	is_endless = false;
	stored_accounts = 1024;
	assert_loads(1024, NULL);
	stored_accounts = 1025;
	assert_loads(1024, "more than 1024 credentials");
}

static void an_unfinished_search_is_reported(void **state)
{
	is_endless = true;
	stored_accounts = 1;
	assert_loads(1, "too large to search");
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(too_many_accounts_are_reported),
		cmocka_unit_test(an_unfinished_search_is_reported),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}

/* Routes keep the names in a path, and lose its values. */
#include "drill/command/shape.h"

#include "drill_test.h"

static void test_ids_become_parameters(void **state)
{
	static const char *const rows[][2] = {
		{"/v1/invoices/inv_7/paid", "/v1/invoices/{id}/paid"},
		{"/v1/customers/cus_AbCdEf", "/v1/customers/{id}"},
		{"/users/ann%40example.test/", "/users/{id}/"},
		{"/v1beta1/jobs/17:cancel", "/v1beta1/jobs/{id}:cancel"},
		{"/api/v2/tickets/35.json", "/api/v2/tickets/{id}.json"},
		{"/123456789012/queue", "/{id}/queue"},
		{"/v1/oauth2", "/v1/oauth2"},
		{"/2/files/move_v2", "/2/files/move_v2"},
		{"/api/chat.postMessage", "/api/chat.postMessage"},
	};
	struct arena mem;

	arena_init(&mem, TRACE_PARSE_MEMORY);
	for (size_t i = 0; i < sizeof(rows) / sizeof(rows[0]); i++)
		assert_string_equal(shape_of_path(str_from(rows[i][0]), &mem).at, rows[i][1]);
	arena_fini(&mem);
}

static void test_only_a_name_in_a_collection_is_widened(void **state)
{
	static const char *const rows[][3] = {
		{"POST /shops/a/orders", "POST /shops/b/orders", "POST /shops/{name}/orders"},
		{"POST /v1/payments", "POST /v1/refunds", ""},
		{"POST /orders/{id}/pay", "POST /orders/{id}/ship", ""},
		{"POST /api/orders/{id}", "POST /api/users/{id}", ""},
		{"POST /shops/a", "PUT /shops/a", ""},
		{"tool:send", "tool:pay", ""},
	};
	struct arena mem;

	arena_init(&mem, TRACE_PARSE_MEMORY);
	for (size_t i = 0; i < sizeof(rows) / sizeof(rows[0]); i++)
		assert_string_equal(
			shape_widen(str_from(rows[i][0]), str_from(rows[i][1]), &mem).at,
			rows[i][2]);
	arena_fini(&mem);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_ids_become_parameters),
		cmocka_unit_test(test_only_a_name_in_a_collection_is_widened),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}

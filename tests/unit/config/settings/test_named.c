/* Shows how a pattern with `by` is read, which requests fit it, and which of them share a key. */
#include "config/named_pattern.h"
#include "core/rules/named_key.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

#define COUNT(rows) (sizeof(rows) / sizeof((rows)[0]))

enum { MEMORY = 1024 * 1024 };

/* Zero if a field is missing. */
static struct hash key_of(const char *pattern, const char *body)
{
	struct payload payload = {.body = str_from(body), .is_form = true};
	const struct named_request request = {
		.target = {.account = STR("local"), .server = STR("api.test:443")},
		.method = STR("POST"),
		.path = STR("/v1/pay"),
		.payload = &payload};
	struct named_pattern named;
	struct hash key = {0};
	struct str missing;
	struct arena mem;

	arena_init(&mem, MEMORY);
	assert_null(named_pattern_read(str_from(pattern), &mem, &named));
	payload_read(&payload, &mem);
	assert_true(named_key_of(&named.unique, &request, &mem, &key, &missing) >= 0);
	arena_fini(&mem);
	return key;
}

static void the_digest_is_a_stored_format(void **state)
{
	const struct hash key = key_of("* by id", "id=7");
	char text[2 * HASH_SIZE + 1] = "";

	hex_write(key.bytes, HASH_SIZE, text);
	assert_string_equal(text,
			    "d752ac9444ba9675e5ea579d092b2275bc03aac20a6e181879362de841be5a67");
}

static void only_the_named_values_make_a_key(void **state)
{
	static const struct {
		const char *pattern, *one, *other;
		bool is_same;
	} rows[] = {
		{"* by id", "{\"id\": 7.0}", "x=1&id=7", true},
		{"* by id", "{\"id\": \"a b\"}", "id=a+b", true},
		{"* by /a/b", "{\"a\": {\"b\": 1}}", "a%5Bb%5D=1", true},
		{"* by a", "{\"a\": {\"b\": 1, \"c\": 2}}", "{\"a\": {\"c\": 2, \"b\": 1}}", true},
		{"* by id", "id=1&id2=1", "id=1&id2=2", true},
		{"* by id", "{\"id\": 9007199254740993}", "{\"id\": 9007199254740992}", false},
		{"* by id", "id=a", "id=A", false},
		{"* by id", "id=1&id=2", "id=1&id=3", false},
		{"* by ids", "ids[0]=1&ids[1]=2", "ids[0]=12", false},
		{"* by a,b", "a=1&b=2", "a=2&b=1", false},
	};

	for (size_t i = 0; i < COUNT(rows); i++) {
		const struct hash one = key_of(rows[i].pattern, rows[i].one);
		const struct hash other = key_of(rows[i].pattern, rows[i].other);

		if (hash_equal(&one, &other) != rows[i].is_same ||
		    hash_equal(&one, &(struct hash){0}))
			fail_msg("%s and %s", rows[i].one, rows[i].other);
	}
}

static void the_id_of_an_rpc_call_is_no_field(void **state)
{
	const struct hash key =
		key_of("* by id", "{\"jsonrpc\": \"2.0\", \"method\": \"pay\", \"id\": 1}");

	assert_true(hash_equal(&key, &(struct hash){0}));
}

static void an_operation_fits_only_if_it_is_alone(void **state)
{
	static const struct {
		const char *body;
		enum pattern_fit fit;
	} rows[] = {
		{"Version=1&Action=pay", FIT_EXACT},
		{"{\"method\": \"pay\", \"params\": [], \"id\": 1}", FIT_EXACT},
		{"{\"query\": \"mutation { ...F } fragment F on Mutation { a: pay }\"}", FIT_EXACT},
		{"{\"query\": \"mutation { a: pay b: pay }\"}", FIT_RESEMBLES},
		{"{\"query\": \"mutation {\\npay(\"}", FIT_RESEMBLES},
		{"{\"extensions\": {\"persistedQuery\": {}}}", FIT_RESEMBLES},
		{"{\"jsonrpc\": \"2.0\", \"method\": \"x\", \"method\": \"pay\"}", FIT_RESEMBLES},
		{"Version=1&Action=Pay", FIT_RESEMBLES},
		{"Action=pay", FIT_NONE},
		{"{\"method\": \"pay\"}", FIT_NONE},
		{"{\"query\": \"{ pay }\"}", FIT_NONE},
		{"{\"query\": \"mutation pay { pay: refund }\"}", FIT_NONE},
		{"{\"query\": \"who should pay for a mutation\"}", FIT_NONE},
	};
	struct arena mem;

	arena_init(&mem, MEMORY);
	for (size_t i = 0; i < COUNT(rows); i++) {
		struct payload payload = {.body = str_from(rows[i].body), .is_form = true};
		struct pattern_subject subject = {STR("POST"), STR("/"), .mem = &mem};

		payload_read(&payload, &mem);
		subject.operations = payload.operations;
		if (pattern_fit("op:\0pay", &subject) != rows[i].fit)
			fail_msg("%s", rows[i].body);
	}
	arena_fini(&mem);
}

static void a_pattern_with_a_mistake_is_refused(void **state)
{
	static const char *const rows[] = {"",
					   "/pay by id",
					   "POST /a by",
					   "POST /a by a,",
					   "POST /a by a b",
					   "POST /a by a,/a",
					   "POST /a by /~",
					   "POST /a for 1d",
					   "POST /a by a for",
					   "POST /a by a for 0s",
					   "POST /a/{id} by a",
					   "op: by a"};
	struct named_pattern named;
	struct arena mem;

	arena_init(&mem, MEMORY);
	assert_null(named_pattern_read(STR(" POST /pay  by for, by  for forever "), &mem, &named));
	for (size_t i = 0; i < COUNT(rows); i++) {
		if (!named_pattern_read(str_from(rows[i]), &mem, &named))
			fail_msg("%s", rows[i]);
	}
	arena_fini(&mem);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(the_digest_is_a_stored_format),
		cmocka_unit_test(only_the_named_values_make_a_key),
		cmocka_unit_test(the_id_of_an_rpc_call_is_no_field),
		cmocka_unit_test(an_operation_fits_only_if_it_is_alone),
		cmocka_unit_test(a_pattern_with_a_mistake_is_refused),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}

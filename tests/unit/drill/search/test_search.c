/* Searches are read as documented, and a derived response equals the real one without its values.
 */
#include "core/rules/reshape.h"
#include "core/rules/response.h"
#include "drill/search/search.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>

#include <cmocka.h>

static struct arena mem;

static void searches_become_settings(void **state)
{
	static const char *const cases[][2] = {
		{"GET /a?q=to:\"{to}\" x", "get: \"/a?q=to:%22{to}%22%20x\""},
		{"GET /a?f={\"r\":\"{r}\"}&s={\"a\":1}",
		 "f=%7B%22r%22:%22{r}%22%7D&s=%7B%22a%22:1%7D"},
		{"POST /a {\"query\": \"{ref}\", \"n\": 1}",
		 "with: {\"query\": \"{ref}\", \"n\": 1}"},
		{"POST / {\"query\": \"{a(r: \\\"{r}\\\"){id}}\"}",
		 "{search1: \"{r}\"}\n      query: \"query($search1: String!) {a(r: $search1 "
		 "){id}}\""},
		{"POST / {\"query\": \"query Q($n: Int){a(r: \\\"{r}\\\")}\", \"variables\": "
		 "{\"n\": 1}}",
		 "1, search1: \"{r}\"}\n      query: \"query($search1: String! $n: Int){a("},
		{"tool:find {\"a\": [\"${r}\"]}", "[\"$${r}\"]"},
		{"POST / {\"query\": \"mutation {a(r: \\\"{r}\\\")}\"}", "is a write"},
		{"POST /a {\"r\": {r}}", "in quotes"},
		{"GET /a", "no placeholder"},
		{"DELETE /a/{r}", "write GET"},
		{"GET https://a/{r}", "the host"},
		{"sh  'a b' \"c\\\"\"d\\ e ''", "[\"sh\", \"a b\", \"c\\\"d e\", \"\"]"},
		{"sh a | b", "without a shell"},
		{"sh 'a", "not closed"},
	};

	for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
		struct str lines;
		const char *wrong =
			search_read(str_from(cases[i][0]), cases[i][0][0] == 's', &mem, &lines);

		if (!strstr(wrong ? wrong : lines.at, cases[i][1]))
			fail_msg("%s: %s", cases[i][0], wrong ? wrong : lines.at);
	}
}

static void search_languages_are_recognised(void **state)
{
	assert_int_equal(search_embedded_placeholder(STR("/a/{b}.json?f[c]={/d/0}&e=x:y")).len, 0);
	assert_int_equal(search_embedded_placeholder(STR("/a?q=to:{b}")).len, 1);
	assert_int_equal(search_embedded_placeholder(STR("/a?q=to={b}")).len, 1);
	assert_int_equal(search_embedded_placeholder(STR("/a?q={b}+in&c=1")).len, 1);
	assert_int_equal(search_embedded_placeholder(STR("/a('{b}')")).len, 1);
}

static const struct json_value *parse(struct str text)
{
	return response_json(STR("application/json"), text, &mem, NULL);
}

/* Up to three levels of envelope. */
static const struct json_value *wrap(struct str text, unsigned seed)
{
	for (int depth = rand_r(&seed) % 4; depth > 0; depth--)
		text = arena_printf(&mem, "{\"ok\":true,\"w%d\":%s}", rand_r(&seed) % 3, text.at);
	return parse(text);
}

/* The seed chooses the API's shapes and names, and `n` the values of one write. */
static struct search_sample make_sample(unsigned seed, int n)
{
	unsigned shape = seed;
	struct str item = arena_printf(&mem, "\"id\":\"VALUE%d\",\"ref\":\"VALUE-%d\"", n, n);
	struct str response = arena_printf(&mem, "\"%s\":\"VALUE%d\"", seed % 2 ? "id" : "no", n);

	for (int i = rand_r(&shape) % 6; i > 0; i--) {
		item = arena_printf(&mem, "%s,\"a%d\":[\"VALUE%d.%d\"]", item.at, i, n, i);
		if (rand_r(&shape) % 2)
			response = arena_printf(&mem, "%s,\"b%d\":\"VALUE%d.%d\"", response.at, i,
						n, i);
	}
	if (rand_r(&shape) % 2)
		response = arena_printf(&mem, "%s,\"memo\":\"VALUE+%d\"", response.at, n);
	return (struct search_sample){
		parse(arena_printf(&mem, "{\"ref\":\"VALUE-%d\",\"memo\":\"VALUE+%d\"}", n, n)),
		wrap(arena_printf(&mem, "{%s}", response.at), shape),
		wrap(arena_printf(&mem, "[{\"id\":\"old1\",\"ref\":\"VALUE-%d\"},{%s}]", n,
				  item.at),
		     seed)};
}

static void response_fits_a_write_that_was_not_seen(void **state)
{
	for (unsigned seed = 0; seed < 500; seed++) {
		struct search_sample seen = make_sample(seed, 1), later = make_sample(seed, 2);
		const struct json_value *unused = wrap(STR("[]"), seed), *recovered;
		struct search_place place = search_locate(&seen, unused, &mem);
		struct search_response response =
			search_derive_response(&seen, 1, unused, STR(""), STR(""), &mem);
		const struct json_value *wanted = later.response;

		assert_true(place.empty.at && search_hit_has_id(&seen) && !response.missing.len);
		assert_false(str_contains(response.body, STR("VALUE")));
		recovered = reshape_hit(&(struct rule_inquiry){.found_body = parse(response.body)},
					json_at(later.answer, place.empty)->array.items[1],
					later.request, &mem);
		for (; json_member(wanted, STR("ok")); wanted = search_child(wanted, 1).value)
			recovered = json_member(recovered, search_child(wanted, 1).name);
		for (size_t i = 0; i < wanted->object.count; i++)
			assert_true(search_is_equal(
				search_child(wanted, i).value,
				json_member(recovered, search_child(wanted, i).name)));
		assert_null(search_locate(&seen, later.answer, &mem).empty.at); /* unfiltered */
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(searches_become_settings),
		cmocka_unit_test(search_languages_are_recognised),
		cmocka_unit_test(response_fits_a_write_that_was_not_seen),
	};
	int failures;

	arena_init(&mem, (size_t)256 * 1024 * 1024);
	failures = cmocka_run_group_tests(tests, NULL, NULL);
	arena_fini(&mem);
	return failures;
}

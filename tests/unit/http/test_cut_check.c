/* Shows which close-delimited bodies count as cut, however they are split into pieces. */
#include "http/cut_check.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <zlib.h>

#include <cmocka.h>

#define JSON "Content-Type: application/json; charset=utf-8\r\n"

static bool is_cut(const char *lines, struct str body)
{
	struct cut_check whole = {0}, bytewise = {0};
	bool result;

	cut_check_start(&whole, str_from(lines));
	cut_check_start(&bytewise, str_from(lines));
	cut_check_add(&whole, body);
	for (size_t i = 0; i < body.len; i++)
		cut_check_add(&bytewise, str_of(body.at + i, 1));
	result = cut_check_is_cut(&whole);
	assert_int_equal(result, cut_check_is_cut(&bytewise));
	cut_check_fini(&whole);
	cut_check_fini(&bytewise);
	return result;
}

static void every_prefix_of_a_document_is_cut(void **state)
{
	static const char *const documents[] = {
		"{\"a\": [1, {\"b\": \"}]\\\"\\\\\"}], \"c\": null}",
		" [[], {}]",
		"\"text \\\" ]\"",
		"true",
		"false",
		"null",
		"\xef\xbb\xbf{}",
	};

	for (size_t i = 0; i < sizeof(documents) / sizeof(documents[0]); i++) {
		size_t len = strlen(documents[i]);

		assert_false(is_cut(JSON, str_of(documents[i], len)));
		while (len--)
			assert_true(is_cut(JSON, str_of(documents[i], len)));
	}
}

static void other_json_is_judged_by_its_last_value(void **state)
{
	assert_false(is_cut(JSON, STR("-12.5e3\r\n")));
	assert_true(is_cut(JSON, STR("-12.")));
	assert_true(is_cut(JSON, STR("Fatal error")));
	assert_false(is_cut(JSON, STR(")]}'\n{}")));
	assert_false(is_cut("Content-Type: application/x-ndjson\r\n", STR("{}\n{}\n")));
	assert_true(is_cut("Content-Type: application/x-ndjson\r\n", STR("{}\n{")));
	assert_true(is_cut("Content-Type: application/x-amz-JSON-1.1\r\n", STR("{")));
}

static void other_content_is_complete(void **state)
{
	assert_false(is_cut("", STR("{")));
	assert_false(is_cut("Content-Type: text/plain; name=json\r\n", STR("{")));
	assert_false(is_cut(JSON "Content-Encoding: br\r\n", STR("{")));
	assert_false(is_cut("Content-Type: application/grpc-web+json\r\n", STR("\0\0\0\0\x7b")));
	assert_false(is_cut("Content-Encoding: gzip\r\n", STR("not compressed")));
}

static void every_prefix_of_compressed_data_is_cut(void **state)
{
	static const unsigned char zeros[100000];
	unsigned char packed[1000];
	uLongf len = sizeof(packed);

	assert_int_equal(compress(packed, &len, zeros, sizeof(zeros)), Z_OK);
	assert_false(is_cut("Content-Encoding: deflate\r\n", str_of((char *)packed, len)));
	while (len--)
		assert_true(is_cut("Content-Encoding: deflate\r\n", str_of((char *)packed, len)));
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(every_prefix_of_a_document_is_cut),
		cmocka_unit_test(other_json_is_judged_by_its_last_value),
		cmocka_unit_test(other_content_is_complete),
		cmocka_unit_test(every_prefix_of_compressed_data_is_cut),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}

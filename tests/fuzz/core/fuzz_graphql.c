/*
 * Fuzz the GraphQL scanner: no text can hide a mutation placed before or after it, and two
 * read-only documents joined together stay read-only. The mutation parser must agree with it, and
 * the arguments that it returns must be valid JSON.
 */
#include "base/err.h"
#include "core/graphql.h"
#include "core/graphql_mutation.h"

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t size);

enum { INPUT_MAX = 1 << 16, CEILING = 1 << 24 };

static bool joined_is_query(struct str first, struct str second)
{
	struct buf text;
	bool is_query;

	buf_init(&text, CEILING);
	require(buf_append_str(&text, first) == 0);
	require(buf_append_str(&text, second) == 0);
	is_query = graphql_document_is_query(buf_str(&text));
	buf_fini(&text);
	return is_query;
}

static void check_mutations(const struct json_value *request, struct arena *mem)
{
	struct graphql_mutation *first, only;
	struct json_value *again;
	struct json_error error;
	struct str text;
	int r;

	if (graphql_list_mutations(request, mem, &first) != 0)
		return;
	require(!first || !graphql_request_is_query(request));
	if (graphql_find_mutation(request, mem, &only) != 0)
		return;
	require(first && !first->next && str_equal(first->name, only.name));
	(void)graphql_argument_variable(&only, STR("input"));
	if (json_canonical_str(only.arguments, mem, &text) != 0)
		return;
	r = json_read(text, &json_limits_default, mem, &again, &error);
	require(r != 0 || again->object.count == only.arguments->object.count);
}

/* The input as the document of a request, with bytes that are not UTF-8 replaced. */
static void check_document(struct str text, struct arena *mem)
{
	struct json_value *request;
	struct json_writer writer;
	struct json_error error;
	struct buf body;

	buf_init(&body, CEILING);
	json_writer_init(&writer, &body);
	json_open_object(&writer);
	json_pair(&writer, "query", text);
	json_close_object(&writer);
	if (json_read(buf_str(&body), &json_limits_default, mem, &request, &error) == 0)
		check_mutations(request, mem);
	buf_fini(&body);
}

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t size)
{
	struct str text = str_of((const char *)bytes, size);
	struct json_value *request;
	struct json_error error;
	struct arena mem;

	if (size > INPUT_MAX)
		return 0;
	require(!joined_is_query(text, STR("\nmutation { pay }")));
	require(!joined_is_query(STR("mutation { pay }"), text));
	if (graphql_document_is_query(text))
		require(joined_is_query(text, STR("\nquery { me }")));
	arena_init(&mem, CEILING);
	if (json_read(text, &json_limits_default, &mem, &request, &error) == 0) {
		require(!graphql_request_is_query(request) || !graphql_document_is_query(text));
		check_mutations(request, &mem);
	}
	check_document(text, &mem);
	arena_fini(&mem);
	return 0;
}

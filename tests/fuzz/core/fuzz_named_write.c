/*
 * A --protect pattern, a newline and a body, which also serves as the query. The request's key does
 * not depend on the order of the fields.
 */
#include "base/err.h"
#include "config/named_pattern.h"
#include "core/rules/named_key.h"

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t size);

enum { MEM_MAX = 1 << 24, INPUT_MAX = 2048, PATTERN_MAX = 128 };

static void check(struct named_pattern *named, struct payload payload, struct arena *mem)
{
	const struct named_request request = {
		.method = STR("POST"), .path = STR("/"), .payload = &payload};
	struct pattern_subject subject = {request.method, request.path, .mem = mem};
	struct rule_unique *unique = &named->unique;
	struct hash key, swapped;
	struct rule_part first;
	struct str missing;

	payload_read(&payload, mem);
	subject.operations = payload.operations;
	(void)pattern_fit(named->pattern, &subject);
	if (!unique->count || named_key_of(unique, &request, mem, &key, &missing) != 0)
		return;
	first = unique->by[0];
	unique->by[0] = unique->by[unique->count - 1];
	unique->by[unique->count - 1] = first;
	require(named_key_of(unique, &request, mem, &swapped, &missing) == 0);
	require(hash_equal(&key, &swapped));
}

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t size)
{
	struct str body = str_of((const char *)bytes, size), text;
	struct named_pattern named;
	struct arena mem;

	if (size > INPUT_MAX || !str_split(&body, '\n', &text) || text.len > PATTERN_MAX)
		return 0;
	arena_init(&mem, MEM_MAX);
	if (!named_pattern_read(text, &mem, &named)) {
		check(&named, (struct payload){.body = body, .is_form = true}, &mem);
		check(&named, (struct payload){.body = body, .is_graphql = true}, &mem);
		check(&named, (struct payload){.query = body, .aws_target = text}, &mem);
	}
	arena_fini(&mem);
	return 0;
}

/* Digests the business key of a version 2 write (see declared/key.h). */
#include "core/rules/declared/key.h"

#include "base/err.h"
#include "core/rules/rule_facts.h"

#include <endian.h>

static int read_part(const struct rule_part *part, const struct declared_request *request,
		     struct arena *mem, struct str *out_text, struct hash *sum);
static int add_tenant(const struct declared_request *request, struct arena *mem, struct hash *sum);

int declared_key_of(const struct rule_unique *unique, const struct declared_request *request,
		    struct arena *mem, struct declared_key *out)
{
	const struct named_request *named = &request->named;
	struct hasher hasher = hasher_of(STR("counterfoil/business-key/2"));
	struct hash parts = {0};
	int r = add_tenant(request, mem, &parts);

	require(unique->count <= RULE_PARTS_MAX);
	out->missing = STR("");
	if (unique->is_per_task && !request->task.len)
		return PAYLOAD_ABSENT;
	for (size_t i = 0; r == 0 && i < unique->count; i++) {
		out->missing = unique->by[i].name;
		r = read_part(&unique->by[i], request, mem, &out->parts[i], &parts);
	}
	if (r != 0)
		return r;
	if (unique->is_per_content) {
		const uint64_t content = htobe64(request->content);

		hasher = hasher_of(STR("counterfoil/content-key/1"));
		hasher_add(&hasher, &content, sizeof(content));
		if (request->directory)
			hasher_add_number(&hasher, (uint64_t)request->directory);
	}
	hasher_add_part(&hasher, unique->is_global ? STR("") : named->target.account);
	hasher_add_part(&hasher, rule_allows_equal_writes(unique) ? request->task : STR(""));
	hasher_add_part(&hasher, named->target.server);
	hasher_add_part(&hasher, named->method);
	hasher_add_part(&hasher, named->target.tool.len ? named->target.tool
							: named->payload->operations.text);
	hasher_add(&hasher, &parts, sizeof(parts));
	r = named_key_add_path(&hasher, unique, unique->without, named, mem);
	hasher_end(&hasher, &out->digest);
	return r;
}

/* Parts are summed, so that their order does not count. */
static void add_to_sum(struct hasher *hasher, struct hash *sum)
{
	const struct hash digest = hasher_result(hasher);

	for (size_t i = 0; i < HASH_SIZE; i++)
		sum->bytes[i] = (uint8_t)(sum->bytes[i] + digest.bytes[i]);
}

static int read_part(const struct rule_part *part, const struct declared_request *request,
		     struct arena *mem, struct str *out_text, struct hash *sum)
{
	struct named_request named = request->named;
	struct str pointer = part->pointer;
	struct hasher hasher;
	int r;

	if (!pointer.len || !action_field_enter(request->fields, request->field_count, &pointer))
		named.command = NULL;
	if (part->header.len) {
		*out_text = request->header(request->context, part->header, mem);
		if (!out_text->len)
			return out_text->at ? PAYLOAD_ABSENT : FAIL_MEMORY;
		hasher = hasher_of(STR("header"));
		r = rule_add_folded(&hasher, part->header);
	} else {
		r = named_key_part(part, &named, mem, &pointer, out_text);
		if (r != 0 || !part->pointer.len) /* the path has the route's parameters */
			return r;
		hasher = hasher_of(pointer);
	}
	if (r == 0 && part->ignores_case)
		r = rule_add_folded(&hasher, *out_text);
	else
		hasher_add_part(&hasher, *out_text);
	add_to_sum(&hasher, sum);
	return r;
}

/* Listing a header does not change the keys of requests that lack it. */
static int add_tenant(const struct declared_request *request, struct arena *mem, struct hash *sum)
{
	for (size_t i = 0; i < request->tenant_header_count; i++) {
		const struct rule_part part = {.header = request->tenant_headers[i]};
		struct str unused;
		int r = read_part(&part, request, mem, &unused, sum);

		if (r < 0)
			return r;
	}
	return 0;
}

/* Digests the business key of a named write (see named_key.h). */
#include "core/rules/named_key.h"

#include "base/err.h"
#include "core/rules/rule_facts.h"
#include "core/text.h"

#include <stdlib.h>

static int digest_field(const struct rule_part *part, const struct named_request *request,
			struct arena *mem, struct hash *out);

int named_key_of(const struct rule_unique *unique, const struct named_request *request,
		 struct arena *mem, struct hash *out_key, struct str *out_missing)
{
	const struct named_target *target = &request->target;
	struct hash fields[RULE_PARTS_MAX];
	struct hasher hasher;
	size_t count = 0;
	int r = 0;

	require(unique->count <= RULE_PARTS_MAX);
	for (size_t i = 0; i < unique->count; i++) {
		if (unique->by[i].pointer.len)
			r = digest_field(&unique->by[i], request, mem, &fields[count++]);
		if (r != 0) {
			*out_missing = unique->by[i].name;
			return r;
		}
	}
	qsort(fields, count, sizeof(*fields), hash_compare);

	hasher = hasher_of(STR("counterfoil/named-key/1"));
	hasher_add_part(&hasher, target->account);
	hasher_add_part(&hasher, target->server);
	hasher_add_number(&hasher, target->tenant);
	hasher_add_part(&hasher, request->method);
	hasher_add_part(&hasher,
			target->tool.len ? target->tool : request->payload->operations.text);
	hasher_add_part(&hasher, str_of((const char *)fields, count * sizeof(*fields)));
	if (!target->tool.len)
		r = named_key_add_path(&hasher, unique, UINT64_MAX, request, mem);
	hasher_end(&hasher, out_key);
	return r;
}

int named_key_part(const struct rule_part *part, const struct named_request *request,
		   struct arena *mem, struct str *out_pointer, struct str *out_text)
{
	const struct json_value *value =
		request->command ? json_at(request->command, part->pointer) : NULL;
	struct str pointer = *out_pointer = part->pointer, values[ROUTE_SEGMENTS_MAX];

	if (part->header.len)
		return PAYLOAD_ABSENT;
	if (!pointer.len)
		return request->route && route_values(request->route, request->path, values)
			       ? text_unescape_all(values[part->parameter], mem, out_text)
			       : PAYLOAD_ABSENT;
	if (request->payload->is_rpc &&
	    (str_starts_with(pointer, STR("/params/")) || str_equal(pointer, STR("/params"))))
		pointer = str_from_index(pointer, strlen("/params"));
	else if (request->payload->is_rpc)
		value = NULL;
	*out_pointer = pointer;
	return value ? payload_value_text(request->payload, value, mem, out_text)
		     : payload_field(request->payload, pointer, mem, out_text);
}

/* The name counts, or a change from `by order` to `by invoice` would take order 7 for invoice 7. */
static int digest_field(const struct rule_part *part, const struct named_request *request,
			struct arena *mem, struct hash *out)
{
	struct str pointer, text;
	struct hasher hasher;
	int r = named_key_part(part, request, mem, &pointer, &text);

	if (r != 0)
		return r;
	hasher = hasher_of(pointer);
	if (part->ignores_case && !request->is_plain)
		r = rule_add_folded(&hasher, text);
	else
		hasher_add_part(&hasher, text);
	hasher_end(&hasher, out);
	return r;
}

/* Escapes, and doubled or final slashes, make no difference. */
static int add_segments(struct hasher *hasher, struct str path, bool ignores_case,
			struct arena *mem)
{
	struct str segment;
	int r = 0;

	while (r == 0 && path.len && str_split(&path, '/', &segment)) {
		if (!segment.len)
			continue;
		r = text_unescape_all(segment, mem, &segment);
		if (r == 0 && ignores_case)
			r = rule_add_folded(hasher, segment);
		else
			hasher_add_part(hasher, segment);
	}
	return r;
}

static const struct rule_part *find_parameter(const struct rule_unique *unique, size_t parameter)
{
	for (size_t i = 0; i < unique->count; i++) {
		if (!unique->by[i].pointer.len && !unique->by[i].header.len &&
		    unique->by[i].parameter == parameter)
			return &unique->by[i];
	}
	return NULL;
}

int named_key_add_path(struct hasher *hasher, const struct rule_unique *unique, uint64_t without,
		       const struct named_request *request, struct arena *mem)
{
	struct str values[ROUTE_SEGMENTS_MAX], rest = request->path;
	bool has_values = request->route && route_values(request->route, rest, values);
	int r = add_segments(hasher, request->target.base_path, false, mem);

	for (size_t i = 0; r == 0 && has_values && i < request->route->parameter_count; i++) {
		const struct rule_part *part = find_parameter(unique, i);

		if (part ? !part->ignores_case || request->is_plain : !(without >> i & 1))
			continue;
		r = add_segments(hasher, str_of(rest.at, (size_t)(values[i].at - rest.at)), false,
				 mem);
		if (r == 0 && part)
			r = add_segments(hasher, values[i], true, mem);
		else
			hasher_add_part(hasher, STR(""));
		rest = str_from_index(rest, (size_t)(values[i].at - rest.at) + values[i].len);
	}
	return r == 0 ? add_segments(hasher, rest, false, mem) : r;
}

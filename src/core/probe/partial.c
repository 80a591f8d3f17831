/*
 * Checks everything that a search response contains beside its result.
 *
 * An empty page may be followed by a full one, and a search that gives up may return nothing. No
 * list of signs is complete, so each field must be empty, harmless or ignored by the operator.
 */
#include "core/probe/partial.h"

#include "core/probe/harmless.h"
#include "core/rules/response.h"
#include "core/text.h"

#include <stdio.h>

enum { POINTER_MAX = 1024, INDEX_TEXT = 24, OTHERS_MAX = 32 };
enum { DEFAULT_PAGE_MIN = 10 }; /* a list this long may have been cut without any sign */

struct walk {
	const struct rule_inquiry *inquiry;
	const struct json_value *body;
	struct str result; /* pointer to the result list */
	bool is_tool;
	bool trusts_resource; /* one that holds the list says nothing about it in unknown fields */
	char pointer[POINTER_MAX]; /* of the field being checked; after a finding, of that field */
	size_t len;
};

static enum partial_kind check_contents(struct walk *walk, const struct json_value *value,
					struct harmless_context context);

static struct str pointer_of(const struct walk *walk)
{
	return str_of(walk->pointer, walk->len);
}

/* False if the pointer would be too long. */
static bool enter(struct walk *walk, struct str name)
{
	if (walk->len + 1 + 2 * name.len > POINTER_MAX)
		return false;
	walk->len += text_pointer_step(name, walk->pointer + walk->len);
	return true;
}

static bool encloses_result(const struct walk *walk)
{
	return walk->result.len > walk->len && walk->result.at[walk->len] == '/' &&
	       str_starts_with(walk->result, pointer_of(walk));
}

/* Also true for a field of absent.incomplete, which is known by now to be off. */
static bool is_ignored(const struct walk *walk)
{
	for (size_t i = 0; i < walk->inquiry->absent_incomplete_count; i++) {
		if (str_equal(walk->inquiry->absent_incomplete[i], pointer_of(walk)))
			return true;
	}
	return inquiry_ignores(walk->inquiry, pointer_of(walk));
}

static bool warns_of_gaps(struct str text)
{
	return text_contains_any(text,
				 "partial|incomplete|truncat|timed out|timeout|more|next|cursor|"
				 "error|fail|unavailable|try again");
}

/* In MCP, the text of a result presents its structured content and adds nothing to it. */
static bool is_tool_text(const struct walk *walk, const struct json_value *block, struct arena *mem)
{
	const struct json_value *structured = json_member(walk->body, STR("structuredContent"));
	const struct json_value *text = json_member(block, STR("text")), *parsed;
	struct str a, b;

	if (!walk->is_tool || !str_starts_with(pointer_of(walk), STR("/content/")) || !text ||
	    text->type != JSON_STRING)
		return false;
	parsed = response_json(STR(""), text->string, mem, NULL);
	if (!parsed && str_starts_with(walk->result, STR("/structuredContent")))
		return !warns_of_gaps(text->string);
	if (!parsed)
		return harmless_message(text->string);
	return !response_is_set(parsed) ||
	       (structured && json_canonical_str(parsed, mem, &a) == 0 &&
		json_canonical_str(structured, mem, &b) == 0 && str_equal(a, b));
}

static enum partial_kind check_field(struct walk *walk, struct str name,
				     const struct json_value *value,
				     struct harmless_context context)
{
	const struct words words = words_of(name);
	bool is_enclosing = encloses_result(walk);

	if (str_equal(pointer_of(walk), walk->result) || (!is_enclosing && is_ignored(walk)))
		return PARTIAL_NONE;
	if (value->is_uncertain)
		return PARTIAL_AMBIGUOUS;
	if (!is_enclosing) {
		bool is_shard_count = words_are(" shards clusters ", &context.parent);
		bool counts_more = words_include(" count ", &words) &&
				   paging_count(value) > (int64_t)context.page.seen;

		if (!is_shard_count && paging_field(&words, value, &context.page))
			return PARTIAL_PAGING;
		if ((value->type != JSON_FALSE && !response_is_set(value)) ||
		    harmless_field(name, value, &context) || is_tool_text(walk, value, context.mem))
			return PARTIAL_NONE;
		if (value->type != JSON_OBJECT && value->type != JSON_ARRAY)
			return context.page.is_envelope || counts_more ? PARTIAL_UNKNOWN
								       : PARTIAL_NONE;
		context.is_metadata &= value->type == JSON_OBJECT && harmless_container(&words);
	}
	context.parent = words;
	return check_contents(walk, value, context);
}

static struct json_member item_of(const struct json_value *list, size_t i, char index[INDEX_TEXT])
{
	snprintf(index, INDEX_TEXT, "%zu", i);
	return (struct json_member){.name = str_from(index), .value = list->array.items[i]};
}

/* The JSON reader's depth limit bounds the recursion. */
static enum partial_kind check_contents(struct walk *walk, const struct json_value *value,
					struct harmless_context context)
{
	bool is_object = value->type == JSON_OBJECT;
	size_t count = is_object ? value->object.count : 0, len = walk->len;

	if (value->type == JSON_ARRAY)
		count = value->array.count;
	if (walk->trusts_resource && encloses_result(walk))
		context.page.is_envelope = !json_member(value, STR("id"));
	context.object = is_object ? value : NULL;
	context.page.says_last_page |= is_object && paging_says_last_page(value);
	for (size_t i = 0; i < count; i++) {
		char index[INDEX_TEXT];
		struct json_member field =
			is_object ? value->object.members[i] : item_of(value, i, index);
		enum partial_kind kind = PARTIAL_UNKNOWN;

		if (enter(walk, field.name))
			kind = check_field(walk, field.name, field.value, context);
		if (kind != PARTIAL_NONE)
			return kind;
		walk->len = len;
	}
	return PARTIAL_NONE;
}

/* The list that holds the hits, or else the place of the only one. */
static struct str result_of(const struct rule_inquiry *inquiry, const struct json_value *body,
			    size_t seen)
{
	struct str list;

	if (inquiry->has_absent_empty && !seen)
		return inquiry->absent_empty;
	return inquiry_hit_list(inquiry, body, &list) ? list : inquiry->found_at;
}

static enum partial_kind check_body(const struct rule_inquiry *inquiry,
				    const struct inquiry_input *input,
				    const struct json_value *body, size_t seen, struct arena *mem,
				    struct str *out_field)
{
	struct walk walk = {.inquiry = inquiry,
			    .body = body,
			    .result = result_of(inquiry, body, seen),
			    .is_tool = input->action && input->action->tool.len,
			    .trusts_resource = input->new_items != NULL};
	const struct harmless_context context = {.page = {.seen = seen, .is_envelope = true},
						 .parent = words_of(STR("")),
						 .is_metadata = true,
						 .target = input->target,
						 .mem = mem};
	enum partial_kind kind;

	if (!walk.result.len && (seen || inquiry->has_absent_empty))
		return PARTIAL_NONE; /* nothing stands beside the whole body */
	kind = check_contents(&walk, body, context);
	*out_field = arena_str(mem, pointer_of(&walk));
	return kind;
}

static bool find_paging_header(const struct rule_inquiry *inquiry,
			       const struct inquiry_input *input, size_t seen, struct arena *mem,
			       struct str *out_name)
{
	struct str headers = input->headers, line;

	while (str_split(&headers, '\n', &line)) {
		struct str name = str_before(line, ':');

		line.len = str_find(line, '\r');
		if (paging_header(name, str_trim(str_from_index(line, name.len + 1)), input->target,
				  seen, mem) &&
		    !inquiry_ignores(inquiry, name)) {
			*out_name = name;
			return true;
		}
	}
	return false;
}

enum partial_kind partial_result(const struct rule_inquiry *inquiry,
				 const struct inquiry_input *input, const struct json_value *body,
				 size_t seen, struct arena *mem, struct str *out_field)
{
	for (size_t i = 0; body && i < inquiry->absent_incomplete_count; i++) {
		*out_field = inquiry->absent_incomplete[i];
		if (paging_value_is_on(json_at(body, *out_field)) ||
		    json_is_uncertain_at(body, *out_field))
			return PARTIAL_PAGING;
	}
	*out_field = STR("");
	if (input->status >= 300) /* an error document, not a page of results */
		return PARTIAL_NONE;
	if (input->status == 206)
		return PARTIAL_STATUS;
	if (find_paging_header(inquiry, input, seen, mem, out_field))
		return PARTIAL_PAGING;
	return body ? check_body(inquiry, input, body, seen, mem, out_field) : PARTIAL_NONE;
}

struct str partial_other_fields(const struct rule_inquiry *inquiry,
				const struct inquiry_input *input, const struct json_value *body,
				size_t seen, struct str first, struct arena *mem)
{
	size_t count = inquiry->absent_ignore_count;
	struct str names = STR(""), field = first;
	struct rule_inquiry wider = *inquiry;

	wider.absent_ignore = arena_alloc(mem, (count + OTHERS_MAX) * sizeof(field));
	if (wider.absent_ignore && count)
		memcpy(wider.absent_ignore, inquiry->absent_ignore, count * sizeof(field));
	for (size_t i = 0; wider.absent_ignore && field.len && i < OTHERS_MAX; i++) {
		struct str shown;

		wider.absent_ignore[wider.absent_ignore_count++] = field;
		if (!partial_result(&wider, input, body, seen, mem, &field) ||
		    inquiry_ignores(&wider, field))
			break;
		shown = inquiry_show(field, mem);
		names = arena_printf(mem, "%.*s, `%.*s`", STR_ARG(names), STR_ARG(shown));
	}
	return names;
}

/* What a search and its response say about the end of a list of `seen` hits. */
struct page_signs {
	size_t seen;
	struct str filled; /* the name of a page size that the list reaches */
	bool has_total, is_last;
	bool has_room; /* a larger page size, or an empty link to the next page */
};

/* Reads the objects around the list. */
static void read_response_signs(const struct json_value *value, struct page_signs *signs)
{
	const struct paging_context context = {.seen = signs->seen};

	if (value->type != JSON_OBJECT)
		return;
	signs->is_last |= paging_says_last_page(value);
	for (size_t i = 0; i < value->object.count; i++) {
		const struct json_member *member = &value->object.members[i];
		const struct words name = words_of(member->name);
		int64_t size = harmless_is_page_size(&name) ? paging_count(member->value) : 0;

		read_response_signs(member->value, signs);
		if (size > 0 && size <= (int64_t)signs->seen)
			signs->filled = member->name;
		signs->has_room |= size > (int64_t)signs->seen ||
				   (words_include(" next ", &name) &&
				    paging_is_off(&name, member->value, &context));
	}
}

/* Reads each `NAME=NUMBER` or `NAME: NUMBER`. Any that the list fills may be a page size. */
static void read_search_signs(struct str text, struct page_signs *signs)
{
	for (size_t i = 0, start = 0; i < text.len && !signs->filled.len; i++) {
		struct str name = str_of(text.at + start, i - start);
		struct str value = str_trim(str_from_index(text, i + 1));
		uint64_t size;
		struct words words;

		if (!text_is_unreserved(text.at[i]) && text.at[i] != ']')
			start = i + 1;
		if ((text.at[i] != '=' && text.at[i] != ':') ||
		    !str_to_u64(str_cut(value, str_span(value, "0123456789")), UINT64_MAX, &size))
			continue;
		words = words_of(name);
		signs->has_room |= size > signs->seen && harmless_is_page_size(&words);
		if (size == signs->seen && (harmless_is_page_size(&words) ||
					    !(signs->has_total || str_equal(name, STR("page")))))
			signs->filled = name;
	}
}

bool partial_may_fill_page(const struct rule_inquiry *inquiry, const struct inquiry_input *input,
			   const struct json_value *body, size_t seen, struct arena *mem,
			   struct str *out_size)
{
	struct page_signs signs = {.seen = seen};
	struct str unused;

	signs.has_total =
		partial_result(inquiry, input, body, seen - 1, mem, &unused) == PARTIAL_PAGING;
	read_response_signs(body, &signs);
	read_search_signs(inquiry->get, &signs);
	if (inquiry->query)
		read_search_signs(inquiry->query->string, &signs);
	*out_size = signs.filled;
	return !signs.is_last && (signs.filled.len || (seen >= DEFAULT_PAGE_MIN &&
						       !signs.has_total && !signs.has_room));
}

/*
 * Reading answers.
 *
 * A service may say "failed" under 200, or name what it made; where is declared, and nothing is
 * guessed. The tree of an answer takes up to 32 times its bytes, so it is built in memory of its
 * own, no more than the caller's may still take, and is given back at once: the caller's memory
 * gets the texts only.
 *
 * Media types are often wrong on the services that answer failures with 200, and overlooking such
 * a failure would make a success of it. So any object or array is read; a text or number by
 * itself is JSON only when the media type says so. For the same reason the JSON is read leniently,
 * and a deciding value that still cannot be read makes the response unclear, never a success.
 */
#include "core/rules/response.h"

#include "base/text_file.h"
#include "core/fingerprint/media_type.h"
#include "core/text.h"
#include "json/scan.h"

#include <ctype.h>
#include <fnmatch.h>
#include <stdio.h>
#include <sys/param.h>

enum { TOOL_ERROR_MAX = 1024, TREE_FIXED_MEMORY = 64 * 1024, TREE_FACTOR = 64 };

struct evaluation {
	bool holds, is_undecidable;
	bool has_value; /* the condition's pointer leads to one */
	bool has_code;	/* which is a string or a number */
};

static struct evaluation evaluate(const struct rule_condition *condition,
				  const struct json_value *value);

static bool has_conditions(const struct rule_response *response)
{
	return response->failed_when.count || response->unknown_when.count ||
	       response->exists_when.count;
}

bool response_is_read(const struct action *action)
{
	const struct rule_response *response = &action->response;

	return response->reference.len || response->resource.len || has_conditions(response) ||
	       response->succeeded_when.count || action->opens_budget.is_declared ||
	       action->job.is_declared;
}

static struct str content_of(struct str body)
{
	return json_skip_space(text_file_without_bom(body));
}

static bool looks_structured(struct str body)
{
	struct str content = content_of(body);

	return content.len && (content.at[0] == '{' || content.at[0] == '[');
}

struct json_value *response_json(struct str content_type, struct str body, struct arena *mem,
				 bool *out_is_declared)
{
	bool is_declared = media_type_kind_of(content_type) == BODY_JSON;
	struct json_value *value;
	struct json_error error;

	if (out_is_declared)
		*out_is_declared = is_declared;
	if (!is_declared && !looks_structured(body))
		return NULL;
	return json_read(body, &json_limits_lenient, mem, &value, &error) == 0 ? value : NULL;
}

void response_undo_alias(const struct json_value *response, struct str mutation)
{
	const struct json_value *data = json_member(response, STR("data"));

	for (size_t i = 0; data && data->type == JSON_OBJECT && i < data->object.count; i++) {
		struct json_member *member = &data->object.members[i];

		/* A string beside the result is __typename, which can have an alias too. */
		if (data->object.count == 1 || member->value->type != JSON_STRING)
			member->name = mutation;
	}
}

void response_read(const struct action *action, struct str content_type, struct str body,
		   struct arena *mem, struct response_facts *out_facts)
{
	struct json_value *value;
	[[gnu::cleanup(arena_fini)]] struct arena trees = {};
	bool is_declared;

	*out_facts = (struct response_facts){.has_failed = false};
	if (!response_is_read(action))
		return;
	arena_init(&trees, mem->ceiling - mem->used);
	value = response_json(content_type, body, &trees, &is_declared);
	if (value && action->mutation.len)
		response_undo_alias(value, action->mutation);
	if (value)
		response_read_value(action, value, mem, out_facts);
	else if (is_declared && content_of(body).len)
		out_facts->is_unclear =
			has_conditions(&action->response) || action->job.is_declared;
}

/* The text or number at the pointer; empty: there is none that can be kept. */
static struct str text_at(const struct json_value *value, struct str pointer, struct arena *mem)
{
	const struct json_value *found = json_at(value, pointer);
	struct str text = STR("");

	if (json_is_uncertain_at(value, pointer))
		return text;
	if (found && found->type == JSON_NUMBER)
		(void)json_canonical_str(found, mem, &text);
	else if (found && found->type == JSON_STRING)
		text = found->string;
	return text.len <= RESPONSE_TEXT_MAX ? arena_str(mem, text) : STR("");
}

static bool is_listed(const struct rule_condition *states, const struct json_value *value)
{
	return states->choice_count && condition_holds(states, value);
}

static void read_job(const struct rule_job *job, const struct json_value *value, struct arena *mem,
		     struct response_facts *facts)
{
	const struct json_value *state = json_at(value, job->state);

	if (json_is_uncertain_at(value, job->state)) {
		facts->is_unclear = true;
		return;
	}
	facts->has_job_field = state != NULL;
	if (state && (state->type == JSON_TRUE || state->type == JSON_FALSE))
		facts->job_state = state->type == JSON_TRUE ? STR("true") : STR("false");
	else
		facts->job_state = text_at(value, job->state, mem);
	if (is_listed(&job->failed, value))
		facts->job = JOB_FAILED;
	else if (is_listed(&job->cancelled, value))
		facts->job = JOB_CANCELLED;
	else if (is_listed(&job->completed, value) && (facts->has_failed || !facts->is_unclear))
		facts->job = JOB_COMPLETED;
}

static bool is_repaired_text(const struct json_value *value)
{
	return value && value->type == JSON_STRING &&
	       str_contains(value->string, STR("\xef\xbf\xbd"));
}

/* Zero as a number or as digits, such as "00". As an error code it means success. */
static bool is_zero(const struct json_value *value)
{
	if (!value || value->type != JSON_STRING)
		return value && value->type == JSON_NUMBER && !value->number.digits.len;
	return value->string.len > 0 && str_is_within(value->string, '0', '0');
}

/*
 * Whether a zero at this pointer can be read as success. It can at the top level, and inside an
 * envelope that successful responses also have. Any other object may be an error object.
 */
static bool zero_means_success(struct str pointer)
{
	static const char envelopes[] =
		"base_resp|baseresp|baseresponse|body|data|head|header|meta|"
		"metadata|response|responseheader|result|results|status";
	struct str rest = str_from_index(pointer, 1), name;

	while (str_find(rest, '/') < rest.len && str_split(&rest, '/', &name)) {
		uint64_t index;

		if (!str_to_u64(name, UINT32_MAX, &index) && !text_equals_any(name, envelopes))
			return false;
	}
	return true;
}

static bool is_undecidable(const struct rule_condition *condition, const struct json_value *value)
{
	const struct json_value *found = json_at(value, condition->pointer);

	if (condition->is_tool_error)
		return json_is_uncertain_at(value, STR("/isError"));
	/* An error message is present, whatever its encoding. */
	if (condition->contains.len && !is_repaired_text(found))
		return json_is_uncertain_at(value, condition->pointer);
	if (!condition->choice_count && is_repaired_text(found))
		return false;
	/* {"error": {"code": 0}} is "OK" in gRPC style, but elsewhere an error without a code. */
	if (!condition->choice_count && is_zero(found) && !zero_means_success(condition->pointer))
		return true;
	return json_is_uncertain_at(value, condition->pointer);
}

/* Both lists override a failure. One of their conditions that cannot be evaluated is a doubt. */
static void read_doubts(const struct rule_response *response, const struct json_value *value,
			struct response_facts *facts)
{
	for (size_t i = 0; i < response->unknown_when.count; i++) {
		const struct rule_condition *condition = &response->unknown_when.items[i];

		facts->is_unknown |= condition_is_undecidable(condition, value) ||
				     condition_holds(condition, value);
	}
	for (size_t i = 0; i < response->exists_when.count; i++) {
		const struct rule_condition *condition = &response->exists_when.items[i];

		facts->is_unknown |= condition_is_undecidable(condition, value);
		facts->exists |= condition_holds(condition, value);
	}
	if (!facts->is_unknown && !facts->exists)
		return;
	facts->has_failed = facts->names_failure = false;
	facts->job = JOB_PENDING;
	facts->is_unclear = true;
}

static void read_success(const struct rule_conditions *conditions, const struct json_value *value,
			 struct response_facts *facts)
{
	static_assert(RULE_CONDITIONS_MAX <= 32, "each has a bit in response_facts.confirms");
	size_t contradicted = 0;

	for (size_t i = 0; i < conditions->count; i++) {
		const struct rule_condition *condition = &conditions->items[i];
		const struct evaluation result = evaluate(condition, value);

		if (!condition->pointer.at || !result.has_value)
			continue;
		if (result.holds && !result.is_undecidable)
			facts->confirms |= UINT32_C(1) << i;
		else
			contradicted++;
	}
	facts->contradicts_success = contradicted && !facts->confirms;
}

void response_read_value(const struct action *action, const struct json_value *value,
			 struct arena *mem, struct response_facts *out_facts)
{
	const struct rule_response *response = &action->response;
	struct response_facts facts = {.has_failed = false};

	if (response->reference.len)
		facts.reference = text_at(value, response->reference, mem);
	if (response->resource.len)
		facts.resource = text_at(value, response->resource, mem);
	if (action->opens_budget.is_declared)
		facts.budget_id = text_at(value, action->opens_budget.id, mem);
	for (size_t i = 0; i < response->failed_when.count; i++) {
		const struct rule_condition *condition = &response->failed_when.items[i];
		const struct evaluation result = evaluate(condition, value);

		facts.is_unclear |= result.is_undecidable;
		if (result.is_undecidable || !result.holds)
			continue;
		facts.has_failed = true;
		facts.names_failure |=
			(condition->choice_count || condition->contains.len) && result.has_code;
	}
	if (action->job.is_declared)
		read_job(&action->job, value, mem, &facts);
	facts.is_unclear &= !response_shows_failure(&facts);
	read_doubts(response, value, &facts);
	read_success(&response->succeeded_when, value, &facts);
	*out_facts = facts;
}

bool response_is_set(const struct json_value *value)
{
	switch (value ? value->type : JSON_NULL) {
	case JSON_NULL:
	case JSON_FALSE:
		return false;
	case JSON_STRING:
		return value->string.len > 0;
	case JSON_ARRAY:
		return value->array.count > 0;
	case JSON_OBJECT:
		return value->object.count > 0;
	default:
		return true;
	}
}

static bool fits_glob(struct str text, const char *glob)
{
	char start[TOOL_ERROR_MAX + 1];

	snprintf(start, sizeof(start), "%.*s", STR_ARG(str_cut(text, TOOL_ERROR_MAX)));
	return fnmatch(glob, start, 0) == 0;
}

static bool is_tool_error(const struct json_value *result, struct str text, const char *glob)
{
	const struct json_value *flag = json_member(result, STR("isError"));

	return flag && flag->type == JSON_TRUE && fits_glob(text, glob);
}

static bool holds(const struct rule_condition *condition, const struct json_value *value)
{
	const struct json_value *found = value ? json_at(value, condition->pointer) : NULL;

	if (!found)
		return false;
	if (condition->is_tool_error)
		return found->type == JSON_STRING &&
		       is_tool_error(value, found->string, condition->contains.at);
	if (condition->contains.len)
		return found->type == JSON_STRING &&
		       text_contains_nocase(found->string, condition->contains);
	if (condition->choice_count == 0)
		return response_is_set(found) && !is_zero(found);
	for (size_t i = 0; i < condition->choice_count; i++) {
		if (json_is_same_scalar(condition->choices[i], found))
			return true;
	}
	return false;
}

static struct evaluation evaluate_value(const struct rule_condition *condition,
					const struct json_value *value)
{
	const struct json_value *found = json_at(value, condition->pointer);
	struct evaluation result = {
		.holds = holds(condition, value),
		.is_undecidable = is_undecidable(condition, value),
		.has_value = found != NULL,
		.has_code = found && (found->type == JSON_STRING || found->type == JSON_NUMBER),
	};
	bool contradicts = result.has_value && !result.holds;

	/* A member that is missing, as from a list's item, neither confirms nor contradicts. */
	for (size_t i = 0; condition->with && i < condition->with->object.count; i++) {
		const struct json_member *pair = &condition->with->object.members[i];
		const struct rule_condition test = {
			pair->name, (const struct json_value **)pair->value->array.items,
			pair->value->array.count};
		const struct evaluation next = evaluate_value(&test, value);

		contradicts |= next.has_value && !next.holds;
		result.holds &= next.holds;
		result.is_undecidable |= next.is_undecidable;
		result.has_value = (result.has_value && next.has_value) || contradicts;
	}
	return result;
}

/* Prose matches nothing, but an object that is cut short might have. */
static struct evaluation evaluate_text(const struct rule_condition *condition,
				       const struct json_value *value)
{
	const struct json_value *text = json_at(value, condition->pointer), *document;
	struct str source = json_str_at(value, condition->pointer);
	struct rule_condition inner = *condition;
	struct evaluation result = {0};
	[[gnu::cleanup(arena_fini)]] struct arena tree = {};

	inner.pointer = condition->inner;
	arena_init(&tree, TREE_FIXED_MEMORY + TREE_FACTOR * source.len);
	/* A probe's hit has no text, and is presented as structured content. */
	document = text || json_member(value, STR("content"))
			   ? response_json(STR(""), source, &tree, NULL)
			   : json_member(value, STR("structuredContent"));
	if (document)
		result = evaluate_value(&inner, document);
	else
		result.is_undecidable = str_starts_with(content_of(source), STR("{"));
	result.is_undecidable |=
		json_is_uncertain_at(value, condition->pointer) && !is_repaired_text(text);
	return result;
}

static struct evaluation evaluate(const struct rule_condition *condition,
				  const struct json_value *value)
{
	if (!value || condition->rpc_error.len)
		return (struct evaluation){0};
	return condition->inner.at ? evaluate_text(condition, value)
				   : evaluate_value(condition, value);
}

bool condition_holds(const struct rule_condition *condition, const struct json_value *value)
{
	return evaluate(condition, value).holds;
}

bool condition_is_undecidable(const struct rule_condition *condition,
			      const struct json_value *value)
{
	return evaluate(condition, value).is_undecidable;
}

bool conditions_match_rpc_error(const struct rule_conditions *conditions, struct str error)
{
	const struct json_value *value;
	bool matches = false;
	[[gnu::cleanup(arena_fini)]] struct arena tree = {};

	arena_init(&tree, TREE_FIXED_MEMORY + TREE_FACTOR * error.len);
	value = response_json(STR(""), error, &tree, NULL);
	for (size_t i = 0; value && i < conditions->count; i++) {
		struct rule_condition rest = conditions->items[i];

		if (!rest.rpc_error.len || json_is_uncertain_at(value, STR("/message")) ||
		    !fits_glob(json_member_str(value, "message"), rest.rpc_error.at))
			continue;
		rest.rpc_error = STR("");
		matches |= !rest.pointer.at || (condition_holds(&rest, value) &&
						!condition_is_undecidable(&rest, value));
	}
	return matches;
}

const char *response_denial(const struct json_value *response)
{
	const struct json_value *ok = json_member(response, STR("ok"));
	const struct json_value *success = json_member(response, STR("success"));

	if (ok && ok->type == JSON_FALSE)
		return "/ok";
	return success && success->type == JSON_FALSE ? "/success" : NULL;
}

/* Many servers label every response as HTML, and a proxy may keep another label on its page. */
bool response_is_page(struct str content_type, struct str body)
{
	struct str content = content_of(body);

	if (content.len < 2 || content.at[0] != '<' ||
	    !(isalpha((unsigned char)content.at[1]) || content.at[1] == '!' ||
	      content.at[1] == '?'))
		return false;
	return !content_type.len || text_contains_nocase(content_type, STR("html")) ||
	       media_type_kind_of(content_type) == BODY_JSON ||
	       str_starts_with_nocase(content, STR("<!doctype html")) ||
	       str_starts_with_nocase(content, STR("<html"));
}

/* JSON-RPC 2.0 § 5.1: a parse error, an invalid request, an unknown method or invalid params. */
static bool is_rpc_rejection(const struct json_value *response)
{
	int64_t code = json_member_integer(json_member(response, STR("error")), "code", 0);

	return json_member(response, STR("jsonrpc")) &&
	       (code == -32700 || (code >= -32602 && code <= -32600));
}

/* Version 1.0 has no `jsonrpc`, but always both `result` and `error`. */
static enum response_error rpc_error_of(const struct json_value *response)
{
	const struct json_value *result = json_member(response, STR("result"));
	const struct json_value *error = json_member(response, STR("error"));

	if (!response_is_set(error) || is_zero(error) || (result && result->type != JSON_NULL) ||
	    !json_member(response, result ? STR("id") : STR("jsonrpc")))
		return RESPONSE_NO_ERROR;
	return is_rpc_rejection(response) ? RESPONSE_REFUSAL : RESPONSE_ERROR;
}

enum response_error response_error_of(const struct json_value *response, struct str function_error)
{
	enum response_error error = RESPONSE_REFUSAL;

	if (function_error.len || !response)
		return function_error.len ? RESPONSE_ERROR : RESPONSE_NO_ERROR;
	if (response->type != JSON_ARRAY || !response->array.count)
		return response_denial(response) ? RESPONSE_DENIAL : rpc_error_of(response);
	/* Sending a batch again would repeat any call that succeeded. */
	for (size_t i = 0; error && i < response->array.count; i++)
		error = MIN(error, rpc_error_of(response->array.items[i]));
	return error;
}

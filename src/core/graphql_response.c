/*
 * A response has no `data` member if its request failed before execution (GraphQL specification,
 * "Response Format"). Null data says only that a resolver failed, possibly after its effect.
 */
#include "core/graphql_response.h"

#include "core/refusal.h"
#include "core/rules/response.h"
#include "core/text.h"

static bool has_code(const struct json_value *error, struct str part)
{
	return text_contains_nocase(json_str_at(error, STR("/extensions/code")), part) ||
	       text_contains_nocase(json_str_at(error, STR("/type")), part);
}

/* A resolver's error has a path. Some validators give one too, starting with the operation. */
static bool has_field_path(const struct json_value *error)
{
	struct str first = json_str_at(error, STR("/path/0"));

	first.len = str_find(first, ' ');
	return first.len && !str_equal(first, STR("mutation")) && !str_equal(first, STR("query")) &&
	       !str_equal(first, STR("fragment"));
}

/*
 * Some servers also omit `data` when they crash or time out during execution. A parser's or
 * validator's error points into the document.
 */
static enum rpc_result result_of_error(const struct json_value *error)
{
	if (has_field_path(error) || has_code(error, STR("internal")) ||
	    has_code(error, STR("timeout")))
		return RPC_INCONCLUSIVE;
	if (has_code(error, STR("throttled")) || has_code(error, STR("rate_limit")))
		return RPC_THROTTLED;
	return json_at(error, STR("/locations/0")) ? RPC_REJECTED : RPC_INCONCLUSIVE;
}

/* The order of the enum makes the more cautious of two errors the greater. */
static enum rpc_result more_cautious(enum rpc_result a, enum rpc_result b)
{
	return a > b ? a : b;
}

static bool has_result(const struct json_value *data)
{
	if (data->type != JSON_OBJECT)
		return response_is_set(data);
	for (size_t i = 0; i < data->object.count; i++) {
		const struct json_member *field = &data->object.members[i];

		if (field->value->type != JSON_NULL && !str_equal(field->name, STR("__typename")))
			return true;
	}
	return false;
}

/* Without the text of its query nothing can have run, even if the server adds null data. */
static bool lacks_query(const struct json_value *errors)
{
	const struct json_value *error = json_at(errors, STR("/0"));

	return errors->type == JSON_ARRAY && errors->array.count == 1 && !has_field_path(error) &&
	       (refusal_asks_for_query(json_str_at(error, STR("/message"))) ||
		refusal_asks_for_query(json_str_at(error, STR("/extensions/code"))));
}

static enum rpc_result result_of_one(const struct json_value *response)
{
	const struct json_value *errors = json_member(response, STR("errors"));
	const struct json_value *data = json_member(response, STR("data"));
	enum rpc_result result = RPC_NO_ERROR;

	if (json_is_uncertain_at(response, STR("/data")))
		return RPC_INCONCLUSIVE;
	if (!response_is_set(errors) || (data && has_result(data)))
		return RPC_NO_ERROR;
	if ((!data || data->type == JSON_NULL) && lacks_query(errors))
		return RPC_REJECTED;
	if (data || errors->type != JSON_ARRAY)
		return RPC_INCONCLUSIVE;
	for (size_t i = 0; i < errors->array.count; i++)
		result = more_cautious(result, result_of_error(errors->array.items[i]));
	return result;
}

enum rpc_result graphql_response_result(const struct json_value *response)
{
	enum rpc_result result = RPC_NO_ERROR;

	if (response->type != JSON_ARRAY)
		return result_of_one(response);
	for (size_t i = 0; i < response->array.count; i++) {
		enum rpc_result one = result_of_one(response->array.items[i]);

		if (one == RPC_NO_ERROR) /* part of the batch has executed */
			return RPC_NO_ERROR;
		result = more_cautious(result, one);
	}
	return result;
}

static bool has_error_at(const struct json_value *errors, struct str field)
{
	for (size_t i = 0; i < errors->array.count; i++) {
		if (str_equal(json_str_at(errors->array.items[i], STR("/path/0")), field))
			return true;
	}
	return false;
}

/* The null of a non-null field spreads to its parent, and so can erase any other result. */
bool graphql_may_have_result(const struct json_value *response, size_t mutations)
{
	const struct json_value *errors = json_member(response, STR("errors"));
	const struct json_value *data = json_member(response, STR("data"));
	bool has_begun = data != NULL;

	if (errors->type != JSON_ARRAY || json_is_uncertain_at(response, STR("/data")) ||
	    (data && has_result(data)))
		return true;
	for (size_t i = 0; i < errors->array.count; i++) {
		if (!has_field_path(errors->array.items[i]))
			continue;
		if (json_at(errors->array.items[i], STR("/path/1")))
			return true;
		has_begun = true;
	}
	if (mutations == 1 || !has_begun)
		return false;
	if (!data || data->type != JSON_OBJECT || data->object.count != mutations ||
	    errors->array.count != mutations)
		return true;
	for (size_t i = 0; i < mutations; i++) {
		if (!has_error_at(errors, data->object.members[i].name))
			return true;
	}
	return false;
}

bool graphql_is_request(const struct json_value *body)
{
	const struct json_value *request =
		body->type == JSON_ARRAY ? json_at(body, STR("/0")) : body;
	struct str query = request ? json_str_at(request, STR("/query")) : STR("");

	if (request && json_at(request, STR("/extensions/persistedQuery")))
		return true;
	return text_contains_nocase(query, STR("mutation")) && str_find(query, '{') < query.len;
}

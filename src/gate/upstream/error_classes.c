/*
 * Applies error classes to a response (see error_classes.h).
 *
 * The most cautious class wins: unknown, then not sent, then failed. Each error of a GraphQL
 * response is tested as if it were the only one, and all of them must be in a class.
 */
#include "gate/upstream/error_classes.h"

#include "core/rules/response.h"
#include "core/text.h"

enum { HEADER_NUMBER_MEMORY = 64 * 1024 };

static enum rpc_result classify(const struct policy *policy,
				const struct classified_response *response);

bool error_classes_exist(const struct policy *policy)
{
	const struct rule_response *errors = &policy_upstream(policy)->errors;

	return errors->failed_when.count || errors->unknown_when.count ||
	       errors->not_sent_when.count ||
	       (policy->action && policy->action->response.not_sent_when.count);
}

static enum rpc_result classify_one_error(const struct policy *policy,
					  const struct classified_response *response,
					  struct json_value *error)
{
	struct json_value errors = {.type = JSON_ARRAY, .array = {&error, 1}};
	struct json_member member = {STR("errors"), &errors};
	struct json_value body = {.type = JSON_OBJECT, .object = {&member, 1}};
	struct classified_response alone = *response;

	alone.body = &body;
	return classify(policy, &alone);
}

enum rpc_result error_classes_apply(const struct policy *policy,
				    const struct classified_response *response)
{
	const struct json_value *errors =
		response->has_graphql_errors ? json_member(response->body, STR("errors")) : NULL;
	bool is_success = response->status / 100 == 2;
	size_t failed = 0, not_sent = 0;

	if (!errors) {
		enum rpc_result result = classify(policy, response);
		bool is_outcome = is_success || response->status == 402; /* a declined payment */

		return result == RPC_FAILED && !is_outcome ? RPC_NO_ERROR : result;
	}
	if (errors->type != JSON_ARRAY || (is_success && response->may_have_result))
		return RPC_NO_ERROR;
	for (size_t i = 0; i < errors->array.count; i++) {
		enum rpc_result one = classify_one_error(policy, response, errors->array.items[i]);

		if (one == RPC_UNKNOWN || (one != RPC_NO_ERROR && response->may_have_result))
			return RPC_UNKNOWN;
		failed += one == RPC_FAILED;
		not_sent += one == RPC_NOT_SENT;
	}
	if (failed + not_sent < errors->array.count)
		return RPC_NO_ERROR;
	if (not_sent)
		return RPC_NOT_SENT;
	return is_success ? RPC_REJECTED : RPC_NO_ERROR;
}

/* A header has no type, so it equals a string or a number that is written like it. */
bool condition_header_holds(const struct rule_condition *condition, struct str lines)
{
	struct str text = http_line_value(lines, condition->header);
	struct json_value number = {.type = JSON_NUMBER};
	bool holds = false, is_number;
	[[gnu::cleanup(arena_fini)]] struct arena mem = {.ceiling = HEADER_NUMBER_MEMORY};

	if (!text.len || !condition->choice_count)
		return text.len && (!condition->contains.len ||
				    text_contains_nocase(text, condition->contains));
	is_number = json_number_read(text, &json_limits_default, &mem, &number.number) == 0;
	for (size_t i = 0; i < condition->choice_count; i++) {
		const struct json_value *choice = condition->choices[i];

		holds |= choice->type == JSON_STRING
				 ? str_equal_nocase(choice->string, text)
				 : is_number && json_is_same_scalar(choice, &number);
	}
	return holds;
}

static bool was_not_sent(const struct rule_conditions *conditions,
			 const struct classified_response *response)
{
	for (size_t i = 0; i < conditions->count; i++) {
		const struct rule_condition *condition = &conditions->items[i];

		if (condition->statuses ? !status_class_has(condition->statuses, response->status)
					: response->status >= 500)
			continue;
		if (condition->header.len
			    ? condition_header_holds(condition, response->lines)
			    : condition_holds(condition, response->body) &&
				      !condition_is_undecidable(condition, response->body))
			return true;
	}
	return false;
}

/* *is_unclear is set if one of them cannot be evaluated. */
static bool any_holds(const struct rule_conditions *conditions,
		      const struct classified_response *response, bool *is_unclear)
{
	for (size_t i = 0; i < conditions->count; i++) {
		if (!response->body)
			*is_unclear |= response->is_unreadable && response->status / 100 == 2;
		else if (condition_is_undecidable(&conditions->items[i], response->body))
			*is_unclear = true;
		else if (condition_holds(&conditions->items[i], response->body))
			return true;
	}
	return false;
}

static enum rpc_result classify(const struct policy *policy,
				const struct classified_response *response)
{
	const struct rule_response *errors = &policy_upstream(policy)->errors;
	bool is_unclear = false;

	if (any_holds(&errors->unknown_when, response, &is_unclear) || is_unclear)
		return RPC_UNKNOWN;
	if (was_not_sent(&errors->not_sent_when, response) ||
	    (policy->action && was_not_sent(&policy->action->response.not_sent_when, response)))
		return RPC_NOT_SENT;
	if (any_holds(&errors->failed_when, response, &is_unclear))
		return RPC_FAILED;
	return is_unclear && response->status / 100 == 2 ? RPC_UNKNOWN : RPC_NO_ERROR;
}

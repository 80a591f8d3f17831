/* Finds idempotency keys. A UUID that is also data, such as an order's ID, is not taken for one. */
#include "gate/version_1/request_key.h"

#include "gate/caller/names.h"
#include "gate/caller/random_key.h"
#include "gate/caller/sigv4.h"

struct str request_key_unscoped(const struct request *request, struct str token)
{
	const struct action *action = request->policy.action;

	if (!action || !action->is_token_scoped || !str_starts_with(token, action->name))
		return token;
	return str_from_index(token, action->name.len + 1);
}

static struct str find_in(const struct request *request, struct str fields, struct str rest)
{
	const struct exchange *exchange = request->owner;
	bool is_aws = sigv4_service(&exchange->request).len > 0;
	struct str declared = policy_token_in_body(&request->policy)
				      ? request_key_unscoped(request, request->token)
				      : STR("");
	struct str key = key_find_in_body(fields, declared, is_aws);
	const struct keyed_request keyed = {.key = key, .body = fields, .target = rest};

	return key_is_random(&keyed) && (!declared.len || str_equal(key, declared)) ? key : STR("");
}

struct str request_key_in_field(const struct request *request)
{
	struct str key = find_in(request, request->input.body, request->input.target);

	return key.len ? key : find_in(request, request->input.target, request->input.body);
}

struct str request_key_in_other_header(const struct request *request)
{
	for (size_t i = 0; i < request->input.field_count; i++) {
		const struct http_field *field = &request->input.fields[i];

		if (name_has_ending(field->name,
				    "*idempotencykey idempotencytoken idempotencyid") &&
		    !str_equal_nocase(field->name, request->policy.settings->tokens.header))
			return field->value;
	}
	return STR("");
}

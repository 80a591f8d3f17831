/* The names and tokens of sign-ins (see sign_in.h). */
#include "core/version_1/sign_in.h"

#include "core/name_words.h"
#include "core/path.h"
#include "core/query.h"

enum { DEPTH_MAX = 4, BODY_MAX = 8192, BARE_TOKEN_MIN = 10 };

static bool has_password(struct str body)
{
	return body.len <= BODY_MAX && name_contains(body, "passw pwd appsecret clientsecret");
}

/* A sign-up has a password too, so only a known method may follow the name, as in /auth/local. */
static bool is_password_path(struct str path)
{
	struct str name = path_last_segment(name_without_ending(
		path, "local ldap email username internal callbackcredentials"));

	return sign_in_is_name(name) || name_has_word(name, "login logon signin") ||
	       name_has_ending(path, "jsecuritycheck accessticket");
}

static bool has_action(struct str parameters, struct str name)
{
	struct str action;

	return query_find(parameters, name, &action) && sign_in_is_name(action);
}

static bool has_rpc_method(struct str body, struct arena *mem)
{
	struct json_value *call;
	struct json_error unused;

	return str_contains(body, STR("\"jsonrpc\"")) &&
	       json_read(body, &json_limits_default, mem, &call, &unused) == 0 &&
	       sign_in_is_name(json_member_str(call, "method"));
}

bool sign_in_is_request(struct str path, struct str query, struct str body, struct arena *mem)
{
	if (sign_in_is_path(path) ||
	    (!path_last_segment(path).len && has_action(body, STR("Action"))))
		return true;
	if (body.len > BODY_MAX)
		return false;
	return (is_password_path(path) || has_action(query, STR("action")) ||
		has_action(body, STR("action")) || has_rpc_method(body, mem)) &&
	       has_password(body);
}

/* NOLINTNEXTLINE(misc-no-recursion): at most DEPTH_MAX levels */
static bool has_token(const struct json_value *value, struct str name, struct str request_body,
		      int depth)
{
	if (value->type == JSON_ARRAY && value->array.count == 1)
		value = value->array.items[0];
	if (value->type == JSON_STRING) {
		bool is_jwt = str_starts_with(value->string, STR("eyJ")) &&
			      str_contains(value->string, STR(".eyJ"));

		return (is_jwt || name_is_among(name, "token") ||
			(name_is_among(name, "ticket") && has_password(request_body)) ||
			name_has_ending(name, "accesstoken apikey sessionkey")) &&
		       value->string.len && !str_contains(request_body, value->string);
	}
	for (size_t i = 0;
	     depth < DEPTH_MAX && value->type == JSON_OBJECT && i < value->object.count; i++) {
		const struct json_member *member = &value->object.members[i];

		if (has_token(member->value,
			      name_is_among(member->name, "value") ? name : member->name,
			      request_body, depth + 1))
			return true;
	}
	return false;
}

/* The whole response, or the content of a wrapper such as {"value": …}; or empty. */
static struct str bare_string(const struct json_value *response)
{
	if (json_member(response, STR("jsonrpc")))
		return json_member_str(response, "result");
	if (response->type == JSON_OBJECT && response->object.count == 1 &&
	    name_is_among(response->object.members[0].name, "value key data result"))
		response = response->object.members[0].value;
	return response->type == JSON_STRING ? response->string : STR("");
}

bool sign_in_has_token(const struct json_value *response, struct str path, struct str request_body)
{
	struct str bare = bare_string(response);

	/* From /chat/sessions or /reports/refresh, a bare string is more likely an ID. */
	if (bare.len >= BARE_TOKEN_MIN && !str_contains(bare, STR(" ")) &&
	    (has_password(request_body) ||
	     name_has_ending(path, "*token session auth authenticate")))
		return true;
	return has_token(response, STR(""), request_body, 0);
}

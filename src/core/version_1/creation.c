/* Reads names and credentials from a response (see creation.h). */
#include "core/version_1/creation.h"

#include "core/name.h"
#include "core/name_words.h"
#include "core/text.h"

enum { DEPTH_MAX = 3, FIELD_NAME_MAX = 64 };

void creation_add_name(struct creation_names *names, struct str text, enum creation_role role,
		       struct arena *mem)
{
	struct str name = path_resource_name(text, mem);
	size_t i = 0;

	while (i < names->count && !str_equal(names->names[i].text, name))
		i++;
	if (!name.len || i == CREATION_NAMES_MAX)
		return;
	if (i == names->count)
		names->names[names->count++] = (struct creation_name){name, STR(""), role};
	if (role > names->names[i].role)
		names->names[i].role = role;
	if (role == CREATION_OWN && text.len > names->names[i].url.len)
		names->names[i].url = text;
}

static enum creation_role role_of(const struct json_value *item, const struct json_member *member)
{
	const struct json_value *number = json_member(item, STR("number"));

	if (member->value == number ||
	    (str_equal(member->name, STR("id")) && member->value->type == JSON_NUMBER && number &&
	     number->type == JSON_NUMBER && json_member(item, STR("url"))))
		return CREATION_NUMBER;
	return name_is_among(member->name,
			     "id _id gid iid sid uid uuid key name slug url self href")
		       ? CREATION_OWN
		       : CREATION_VALUE;
}

static bool is_id(const struct json_member *member)
{
	return (member->value->type == JSON_NUMBER || member->value->type == JSON_STRING) &&
	       (str_ends_with_nocase(member->name, STR("id")) ||
		str_ends_with_nocase(member->name, STR("number")));
}

static void add_id(struct creation_names *names, const struct json_value *value,
		   enum creation_role role, struct arena *mem)
{
	struct str text = value->string;

	if (value->type == JSON_STRING || json_canonical_str(value, mem, &text) == 0)
		creation_add_name(names, text, role, mem);
}

/* NOLINTNEXTLINE(misc-no-recursion): at most DEPTH_MAX levels */
static void add_names(struct creation_names *names, const struct json_value *value, int depth,
		      struct arena *mem)
{
	size_t id_count = 0;

	if (depth > DEPTH_MAX)
		return;
	for (size_t i = 0; value->type == JSON_ARRAY && i < value->array.count; i++)
		add_names(names, value->array.items[i], depth + 1, mem);
	if (value->type != JSON_OBJECT)
		return;
	for (size_t i = 0; i < value->object.count; i++)
		id_count += is_id(&value->object.members[i]);
	for (size_t i = 0; i < value->object.count; i++) {
		const struct json_member *member = &value->object.members[i];

		if (is_id(member))
			add_id(names, member->value,
			       id_count == 1 ? CREATION_OWN : role_of(value, member), mem);
	}
	for (size_t i = 0; i < value->object.count; i++) {
		const struct json_member *member = &value->object.members[i];

		if (member->value->type == JSON_STRING)
			creation_add_name(names, member->value->string, role_of(value, member),
					  mem);
		else if (!json_member(value, STR("id")))
			add_names(names, member->value, depth + 1, mem);
	}
}

static bool has_id(const struct json_value *item)
{
	for (size_t i = 0; item->type == JSON_OBJECT && i < item->object.count; i++) {
		const struct json_member *member = &item->object.members[i];

		if (is_id(member) && role_of(item, member) != CREATION_VALUE)
			return true;
	}
	return false;
}

static size_t count_objects(const struct json_value *list)
{
	bool is_list = list->type == JSON_ARRAY && list->array.count &&
		       list->array.items[0]->type == JSON_OBJECT;

	return is_list ? list->array.count : 1;
}

size_t creation_count_items(const struct json_value *response)
{
	size_t count = 1;

	if (!response || response->type != JSON_OBJECT)
		return response ? count_objects(response) : 1;
	for (size_t i = 0; i < response->object.count; i++) {
		const struct json_member *member = &response->object.members[i];

		if (role_of(response, member) != CREATION_VALUE || is_id(member) ||
		    has_id(member->value))
			return 1;
		if (count == 1)
			count = count_objects(member->value);
	}
	return count;
}

static struct str field_text(const struct json_value *item, struct str name, struct arena *mem)
{
	const struct json_value *value = json_member(item, name);
	struct str text;

	if (value && value->type == JSON_STRING)
		return value->string;
	return value && json_canonical_str(value, mem, &text) == 0 ? text : STR("");
}

struct str creation_filter(const struct json_value *items, struct str name, struct arena *mem)
{
	size_t count = items->type == JSON_ARRAY ? items->array.count : 0;
	struct str value = field_text(count ? items->array.items[0] : items, name, mem);

	for (size_t i = 1; i < count; i++) {
		if (!str_equal(field_text(items->array.items[i], name, mem), value))
			return STR("");
	}
	return name.len ? arena_printf(mem, "%.*s=%.*s", STR_ARG(name), STR_ARG(value)) : name;
}

void creation_add_names(struct creation_names *names, const struct json_value *response,
			struct arena *mem)
{
	if (response->type == JSON_NUMBER || response->type == JSON_STRING)
		add_id(names, response, CREATION_OWN, mem);
	add_names(names, response, 0, mem);
}

/* As a whole value of JSON, XML or a form. */
static bool is_echo(struct str value, struct str request_body)
{
	for (size_t at = 1; at + value.len <= request_body.len; at++) {
		struct str rest = str_from_index(request_body, at);
		char before = request_body.at[at - 1];

		if ((before == '"' || before == '=' || before == '>') &&
		    str_starts_with(rest, value) &&
		    (rest.len == value.len || rest.at[value.len] == '"' ||
		     rest.at[value.len] == '&' || rest.at[value.len] == '<'))
			return true;
	}
	return false;
}

/* A key is the name of an issue or an object more often than a credential. */
static bool is_credential(struct str name, struct str value, struct str request_body)
{
	return value.len && name_is_account_credential(name) &&
	       !str_ends_with_nocase(name, STR("key")) && !is_echo(value, request_body);
}

/* NOLINTNEXTLINE(misc-no-recursion): at most DEPTH_MAX levels */
static bool has_credential(const struct json_value *value, struct str request_body, int depth)
{
	for (size_t i = 0; value->type == JSON_OBJECT && i < value->object.count; i++) {
		const struct json_member *member = &value->object.members[i];

		if ((member->value->type == JSON_STRING &&
		     is_credential(member->name, member->value->string, request_body)) ||
		    (depth + 1 < DEPTH_MAX &&
		     has_credential(member->value, request_body, depth + 1)))
			return true;
	}
	return false;
}

/* The payload of a JSON Web Token follows a dot, and starts with {" in base64. */
static bool has_jwt(struct str text)
{
	for (size_t at = 0; at < text.len; at++) {
		if (text.at[at] == '.' && str_starts_with(str_from_index(text, at), STR(".eyJ")))
			return true;
	}
	return false;
}

/* In a form, `name=value&`; in XML, `<name>value<`. */
static bool has_credential_field(struct str text, char between, char after_name,
				 struct str request_body)
{
	struct str field;

	while (str_split(&text, between, &field)) {
		struct str name = str_cut(field, str_find(field, after_name));

		if (name.len < field.len && name.len <= FIELD_NAME_MAX &&
		    str_find(name, ' ') == name.len && str_find(name, '/') == name.len &&
		    is_credential(name, str_trim(str_from_index(field, name.len + 1)),
				  request_body))
			return true;
	}
	return false;
}

bool creation_text_has_credential(struct str response, struct str request_body)
{
	if (str_starts_with(str_trim(response), STR("<")))
		return has_credential_field(response, '<', '>', request_body);
	return (has_jwt(response) && !has_jwt(request_body)) ||
	       has_credential_field(response, '&', '=', request_body);
}

bool creation_has_credential(const struct json_value *response, struct str request_body)
{
	if (response->type == JSON_STRING)
		return creation_text_has_credential(response->string, request_body);
	if (response->type == JSON_ARRAY && response->array.count == 1)
		response = response->array.items[0];
	return has_credential(response, request_body, 0);
}

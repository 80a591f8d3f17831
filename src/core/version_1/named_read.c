/*
 * Finds the names in a request, and asks the name classifier about them (see named_read.h).
 *
 * Every write without a key comes through here, so nothing is allocated for an ordinary one.
 */
#include "core/version_1/named_read.h"

#include "core/graphql.h"
#include "core/name.h"
#include "core/name_words.h"
#include "core/path.h"
#include "core/query.h"
#include "core/text.h"

enum { NAME_SIZE = 256 };

/* Empty if it is too long for a name, or has a broken escape. */
static struct str decode(struct str text, bool is_form, char room[NAME_SIZE])
{
	struct str name;

	return text.len <= NAME_SIZE && text_decode(text, is_form, room, &name) ? name : STR("");
}

/* Vault's clients send PUT /v1/auth/MOUNT/login, and some add the user's name. */
static bool is_vault_login(struct str path)
{
	struct str rest, mount, step, user, extra;

	if (!str_starts_with(path, STR("/v1/auth/")))
		return false;
	rest = str_from_index(path, strlen("/v1/auth/"));
	return str_split(&rest, '/', &mount) && str_split(&rest, '/', &step) &&
	       str_equal(step, STR("login")) &&
	       (!str_split(&rest, '/', &user) || !str_split(&rest, '/', &extra));
}

/* Kubernetes answers these questions, such as `kubectl auth can-i`, with 201 and stores nothing. */
static bool is_kubernetes_review(struct str path, struct str last)
{
	return (str_contains(path, STR("/apis/authorization.k8s.io/")) ||
		str_contains(path, STR("/apis/authentication.k8s.io/"))) &&
	       !str_contains(path, STR("..")) && !str_contains(path, STR("%")) &&
	       (str_contains(last, STR("subject")) || str_equal(last, STR("tokenreviews")));
}

/* Decoded; empty if it is ambiguous. */
static struct str last_segment(struct str path, char room[NAME_SIZE])
{
	struct str last = decode(path_last_segment(path), false, room);

	/* Some servers end the segment there, and for others it is part of an ID. */
	for (size_t i = 0; i < last.len; i++) {
		if (strchr("/\\;?#%", last.at[i]))
			return STR("");
	}
	return last;
}

bool naming_is_access_check(struct str path)
{
	char room[NAME_SIZE];
	struct str last = last_segment(path, room);

	return is_vault_login(path) || is_kubernetes_review(path, last) ||
	       str_equal_nocase(last, STR("login"));
}

enum naming naming_of_path(struct str method, struct str path)
{
	char room[NAME_SIZE];

	if (!str_equal(method, STR("POST")))
		return str_equal(method, STR("PUT")) && is_vault_login(path) ? NAMING_READ
									     : NAMING_NONE;
	return naming_is_access_check(path) || name_is_read(last_segment(path, room)) ? NAMING_READ
										      : NAMING_NONE;
}

enum naming naming_of_target(struct str target)
{
	if (!target.len)
		return NAMING_NONE;
	return name_is_read_aws(target, false) ? NAMING_READ : NAMING_WRITE;
}

/* A field such as `action` may name the operation or be plain data, so it can only say "write". */
static enum naming naming_of_field(struct str value)
{
	struct str rest = value, word;

	while (name_next_word(&rest, NAME_CASE_SPLITS, &word)) {
		if (word_may_act(word))
			return name_is_read(value) || str_starts_with(value, STR("AssumeRole"))
				       ? NAMING_NONE
				       : NAMING_WRITE;
	}
	return NAMING_NONE;
}

static bool may_name_operation(struct str name)
{
	return str_equal_nocase(name, STR("action")) || str_equal_nocase(name, STR("method"));
}

/* AWS's query protocol has `Action` and `Version`, in a form or in the URL. */
static enum naming naming_of_parameters(struct str text, bool is_form)
{
	enum naming naming = NAMING_NONE, action = NAMING_NONE;
	char name_room[NAME_SIZE], value_room[NAME_SIZE];
	bool has_version = false;
	struct query_pair pair;

	while (query_pair_next_loose(&text, &pair)) {
		struct str name = decode(pair.name, true, name_room), value;

		has_version |= str_equal(name, STR("Version"));
		if (is_form && pair.value.len && str_equal(name, STR("grant_type")))
			naming = naming_join(naming, NAMING_READ);
		if (!may_name_operation(name))
			continue;
		value = decode(pair.value, true, value_room);
		naming = naming_join(naming, naming_of_field(value));
		if (str_equal(name, STR("Action")))
			action = naming_join(action, name_is_read_aws(value, false) ? NAMING_READ
										    : NAMING_WRITE);
	}
	return has_version ? naming_join(naming, action) : naming;
}

enum naming naming_of_query(struct str query)
{
	return naming_of_parameters(query, false);
}

static bool is_mutation(struct str document)
{
	return str_contains(document, STR("mutation")) && str_contains(document, STR("{")) &&
	       !graphql_document_is_query(document);
}

static enum naming naming_of_object(const struct json_value *object)
{
	const struct json_value *method = json_member(object, STR("method"));
	enum naming naming = NAMING_NONE;

	if (json_member(object, STR("jsonrpc")))
		return method && method->type == JSON_STRING && name_is_read(method->string)
			       ? NAMING_READ
			       : NAMING_WRITE;
	for (size_t i = 0; object->type == JSON_OBJECT && i < object->object.count; i++) {
		const struct json_member *member = &object->object.members[i];

		if (member->value->type != JSON_STRING)
			continue;
		if (may_name_operation(member->name))
			naming = naming_join(naming, naming_of_field(member->value->string));
		if (str_equal(member->name, STR("query")) && is_mutation(member->value->string))
			return NAMING_WRITE;
	}
	return naming;
}

/* A batch is a read only if every element is. */
static enum naming naming_of_json(struct str body, struct arena *mem)
{
	enum naming naming = NAMING_NONE;
	struct json_value *json;
	struct json_error unused;
	int r = json_read(body, &json_limits_default, mem, &json, &unused);

	if (r != 0)
		return r < 0 || str_contains(body, STR("\"jsonrpc\"")) ? NAMING_WRITE : NAMING_NONE;
	if (json->type != JSON_ARRAY)
		return naming_of_object(json);
	for (size_t i = 0; i < json->array.count; i++) {
		enum naming item = naming_of_object(json->array.items[i]);

		if (i && item != naming)
			return NAMING_WRITE;
		naming = item;
	}
	return naming;
}

enum naming naming_of_body(enum body_kind kind, struct str body, enum naming head,
			   struct arena *mem)
{
	struct str start = str_trim(body);

	/* `curl -d` labels JSON as a form. */
	if (kind == BODY_FORM && !str_starts_with(start, STR("{")) &&
	    !str_starts_with(start, STR("[")))
		return naming_of_parameters(body, true);
	if (head != NAMING_READ && !str_contains(body, STR("\"jsonrpc\"")))
		return NAMING_NONE;
	return naming_of_json(body, mem);
}

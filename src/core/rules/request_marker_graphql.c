/* Only variables are edited, never the document, which may be checked against an allowlist. */
#include "core/rules/request_marker_graphql.h"

#include "core/graphql_mutation.h"
#include "core/rules/json_edit.h"
#include "core/text.h"

enum { DECLARATION_AND_USE = 2 };

/* Errs on the high side: it also counts in strings and comments. */
static size_t count_variable(struct str document, struct str name)
{
	size_t count = 0;

	while (document.len) {
		char after;

		document = str_from_index(document, str_find(document, '$') + 1);
		while (document.len &&
		       ((unsigned char)document.at[0] <= ' ' || document.at[0] == ','))
			document = str_from_index(document, 1);
		after = (char)(document.len > name.len ? document.at[name.len] : ' ');
		count += str_starts_with(document, name) &&
			 (!text_is_unreserved(after) || after == '.');
	}
	return count;
}

static struct str variable_pointer(const struct graphql_mutation *mutation,
				   const struct json_value *request, struct str pointer,
				   struct arena *mem)
{
	const struct json_value *document = json_member(request, STR("query"));
	struct str argument = json_pointer_take(&pointer, mem);
	struct str name = graphql_argument_variable(mutation, argument);
	bool is_given = json_member(json_member(request, STR("variables")), name) != NULL;

	/* A value for a variable that has none would replace its default. */
	if (!name.len || (!is_given && json_member(mutation->arguments, argument)) ||
	    count_variable(document->string, name) != DECLARATION_AND_USE)
		return str_of(NULL, 0);
	return arena_printf(mem, "/variables/%.*s%.*s", STR_ARG(name), STR_ARG(pointer));
}

bool request_marker_aim_at_variables(struct rule_marker *rule, const struct json_value *request,
				     struct arena *mem)
{
	struct graphql_mutation mutation;
	struct json_member *members;
	struct json_value *defaults;
	struct str at;

	if (!request || graphql_find_mutation(request, mem, &mutation) != 0)
		return false;
	at = variable_pointer(&mutation, request, rule->at, mem);
	if (!at.at)
		return false;
	rule->at = at;
	if (!rule->defaults || !rule->defaults->object.count)
		return true;
	defaults = arena_alloc(mem, sizeof(*defaults));
	members = arena_alloc(mem, rule->defaults->object.count * sizeof(*members));
	if (!defaults || !members)
		return false;
	*defaults = *rule->defaults;
	for (size_t i = 0; i < defaults->object.count; i++) {
		members[i] = defaults->object.members[i];
		members[i].name = variable_pointer(&mutation, request, members[i].name, mem);
		if (!members[i].name.at)
			return false;
	}
	defaults->object.members = members;
	rule->defaults = defaults;
	return true;
}

/* Checks how a probe or lookup reads its result: found.rename, absent.ignore and the evidence. */
#include "config/settings/table.h"

#include "config/settings/values.h"
#include "core/rules/template.h"
#include "core/text.h"

#include <stdio.h>

enum { KEY_MAX = 64 };

static bool is_ignorable(struct str entry, bool is_tool)
{
	if (str_starts_with(entry, STR("/")))
		return value_is_pointer(entry);
	if (str_starts_with(entry, STR("request/")))
		return value_is_pointer(str_from_index(entry, strlen("request")));
	if (is_tool)
		return false;
	return str_starts_with(entry, STR("?")) ? entry.len > 1 : text_is_token(entry);
}

static void check_ignore(struct reading *reading, const struct action_draft *draft,
			 const char *name, const struct text_list *ignore)
{
	char key[KEY_MAX], shown[QUOTE_SIZE];

	snprintf(key, sizeof(key), "%s.absent.ignore", name);
	for (size_t i = 0; i < ignore->count; i++) {
		if (str_starts_with(ignore->texts[i], STR("response/")))
			ignore->texts[i] = str_from_index(ignore->texts[i], strlen("response"));
		if (!is_ignorable(ignore->texts[i], draft->tool.len > 0))
			report_add(reading->report, draft_place(draft, key),
				   draft->tool.len
					   ? "use a JSON pointer such as /structuredContent/total"
					   : "use a JSON pointer such as /total, a header "
					     "name, or a query parameter such as \"?notify\"",
				   "%s lists `%s`, which names no field", key,
				   quote(shown, ignore->texts[i]));
	}
}

/* NULL if the entry at `index` is valid. */
static const char *rename_error(const struct json_value *renames, size_t index)
{
	const struct json_member *entry = &renames->object.members[index];

	if (!entry->name.len || (entry->name.at[0] == '/' && !value_is_pointer(entry->name)))
		return "is neither a field name nor a JSON pointer";
	if (entry->value->type != JSON_STRING || !entry->value->string.len ||
	    entry->value->string.at[0] == '/')
		return "needs the name of a top-level field as its new name";
	for (size_t i = 0; i < index; i++) {
		if (json_is_same_scalar(renames->object.members[i].value, entry->value))
			return "gets the same new name as another field";
	}
	return NULL;
}

static void check_rename(struct reading *reading, const struct action_draft *draft,
			 const char *name, const struct json_value *renames)
{
	static const char fix[] = "map each field of the result to its name in the normal "
				  "response, as in rename: {id: silenceID}";
	char key[KEY_MAX], shown[QUOTE_SIZE];

	snprintf(key, sizeof(key), "%s.found.rename", name);
	if (renames->type != JSON_OBJECT) {
		report_add(reading->report, draft_place(draft, key), fix, "%s is not a mapping",
			   key);
		return;
	}
	for (size_t i = 0; i < renames->object.count; i++) {
		const char *error = rename_error(renames, i);

		if (error)
			report_add(reading->report, draft_place(draft, key), fix, "`%s` in %s %s",
				   quote(shown, renames->object.members[i].name), key, error);
	}
}

/* Whether the probe fetches the one resource that the route's last segment names. */
static bool probes_addressed_resource(const struct action *action)
{
	const struct route *route = &action->route;
	struct str text = action->probe.get, literal, name, last;

	if (!route->parameter_count || !route->segments[route->count - 1].is_parameter)
		return false;
	last = route->parameters[route->parameter_count - 1];
	while (template_next(&text, &literal, &name)) {
		if (name.len && !route_parameter(route, name, &(size_t){0}))
			return false;
	}
	return template_has(action->probe.get, last);
}

static void warn_of_probe(struct reading *reading, const struct action_draft *draft)
{
	const struct action *action = &draft->action;

	if (!action->probe.get.len || draft_gives(draft, "unique") || action->is_natural ||
	    action->marker.at.len || template_names_operation(action->probe.get) ||
	    probes_addressed_resource(action))
		return;
	reading_warn(
		reading, draft_place(draft, "probe"),
		draft->tool.len
			? "declare the business key, as in unique: {by: [ref]}"
			: "search by {downstream_key} or {token}, or declare the business key, "
			  "as in unique: {by: [invoice_id]}",
		"the probe of %s cannot tell two operations with equal fields apart, so it "
		"can take one's result for the other's",
		action->name.at);
}

void check_result(struct reading *reading, struct action_draft *draft, const char *name,
		  struct rule_inquiry *inquiry)
{
	const struct text_list *ignore = inquiry == &draft->action.probe
						 ? &draft->rules.probe_ignore
						 : &draft->rules.lookup_ignore;

	check_ignore(reading, draft, name, ignore);
	inquiry->absent_ignore = ignore->texts;
	inquiry->absent_ignore_count = ignore->count;
	if (inquiry == &draft->action.probe)
		warn_of_probe(reading, draft);
	if (inquiry->found_rename)
		check_rename(reading, draft, name, inquiry->found_rename);
}

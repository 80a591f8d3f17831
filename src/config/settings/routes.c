/*
 * Reading routes: an action's `route`, and lists such as `reads` and `graphql`.
 */
#include "config/settings/table.h"

#include "base/err.h"
#include "config/settings/values.h"

enum { MEND_MAX = 256 };

/* $shop may be a parameter or an API's own literal. Names such as $member-match are literals. */
static void warn_of_dollars(struct reading *reading, const struct node *node, struct str path)
{
	while (str_find(path, '$') < path.len) {
		struct str name;

		path = str_from_index(path, str_find(path, '$') + 1);
		name = route_leading_name(path);
		if (name.len && !route_is_dollar_keyword(name) &&
		    !str_starts_with(str_from_index(path, name.len), STR("-")))
			reading_warn(reading, node->place,
				     "if it is a parameter, write it as {name}",
				     "the route matches `$%s` only literally", QUOTE(name));
	}
}

static int read_path(struct reading *reading, const struct setting *setting,
		     const struct node *node, struct str path, struct route *out_route)
{
	const char *detail, *fix;
	int r = route_read(path, &reading->settings->mem, out_route, &detail);
	char mend[MEND_MAX] = "use a path such as /v1/orders/{order_id}";

	out_route->ignores_slash = true;
	if (r == 0)
		warn_of_dollars(reading, node, out_route->pattern);
	if (r != ROUTE_WRONG)
		return r;
	/* The detail is a sentence: "Cause; fix." or "Cause." */
	fix = strstr(detail, "; ");
	if (fix && strchr(fix, '{'))
		snprintf(mend, sizeof(mend), "%.*s", (int)(strlen(fix) - strlen("; .")), fix + 2);
	value_report(reading, setting, node->place, mend, "is invalid: %c%.*s",
		     ascii_lower(detail[0]),
		     (int)(fix ? (size_t)(fix - detail) : strlen(detail) - 1) - 1, detail + 1);
	return 0;
}

int read_route(struct reading *reading, const struct setting *setting, const struct node *node,
	       struct str *out_method, struct route *out_route)
{
	size_t space = str_find(node->text, ' ');
	struct str method = str_of(node->text.at, space);
	struct value_refusal refusal;
	int r;

	if (space == node->text.len) {
		value_report(reading, setting, node->place, "use a route such as POST /v1/payments",
			     "has `%s`, which is not a method followed by a path",
			     QUOTE(node->text));
		return 0;
	}
	if (value_method(method, &refusal) != 0 &&
	    !(str_equal(method, STR("GET")) &&
	      strcmp(setting->name, UPSTREAM_PREFIX "creates") == 0)) {
		value_report(reading, setting, node->place, refusal.mend, "has `%s`, which %s",
			     QUOTE(method), refusal.what);
		return 0;
	}
	r = read_path(reading, setting, node, str_trim(str_from_index(node->text, space)),
		      out_route);
	if (r != 0 || out_route->pattern.len == 0)
		return r;
	return read_keep(reading, method, out_method);
}

int read_routes(struct reading *reading, const struct setting *setting, struct route_list *member,
		const struct node *list)
{
	int r = 0;

	member->count = 0;
	member->routes =
		arena_zalloc(&reading->settings->mem, (list->count + 1) * sizeof(*member->routes));
	if (!member->routes)
		return fail(FAIL_MEMORY);
	for (const struct node *item = list->first; r == 0 && item; item = item->next) {
		struct settings_route *entry = &member->routes[member->count];

		if (!read_is_item(reading, setting, item))
			continue;
		*entry = (struct settings_route){.is_new = item->is_new};
		if (setting->kind == KIND_ROUTES)
			r = read_route(reading, setting, item, &entry->method, &entry->route);
		else
			r = read_path(reading, setting, item, item->text, &entry->route);
		member->count += entry->route.pattern.len > 0;
	}
	return r;
}

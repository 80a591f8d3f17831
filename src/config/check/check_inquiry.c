/*
 * Questions to the service: `probe` and `lookup`.
 *
 * What a gate concludes from an answer, it acts on: absence sends, presence does not. So a
 * question must be about this operation alone, by something that the service really got, and no
 * answer may mean both.
 */
#include "config/settings/table.h"

#include "config/settings/values.h"
#include "config/yaml/variables.h"
#include "core/rules/template.h"
#include "core/text.h"

#include <stdarg.h>

enum { KEY_MAX = 64 };

/* What text outside the placeholders is taken for. */
enum spelling { SPELLING_LITERAL, SPELLING_DOUBTFUL, SPELLING_WRONG };

struct asking {
	struct reading *reading;
	struct action_draft *draft;
	const char *name; /* "probe" */
	bool is_probe;	  /* asked after the request was sent; also true for a job */
	bool is_job;	  /* undeclared names refer to the 202 response */
	struct rule_inquiry *inquiry;
	const char *target_key; /* checked in place of "get"; or NULL */
};

static void complain(const struct asking *asking, const char *key, const char *mend,
		     const char *format, ...) __attribute__((format(printf, 4, 5)));

/* "probe.get " and what is wrong, where that stands. */
static void complain(const struct asking *asking, const char *key, const char *mend,
		     const char *format, ...)
{
	char path[KEY_MAX], what[256];
	va_list arguments;

	va_start(arguments, format);
	vsnprintf(what, sizeof(what), format, arguments);
	va_end(arguments);
	if (asking->target_key)
		key = asking->target_key;
	else if (asking->draft->tool.len && strcmp(key, "get") == 0)
		key = "with";
	else if (asking->inquiry && asking->inquiry->post.len && strcmp(key, "get") == 0)
		key = "post";
	snprintf(path, sizeof(path), "%s.%s", asking->name, key);
	report_add(asking->reading->report, draft_place(asking->draft, path), mend, "%s %s", path,
		   what);
}

static const struct node *node_of(const struct asking *asking, const char *key)
{
	char path[KEY_MAX];

	snprintf(path, sizeof(path), "%s.%s", asking->name, key);
	return node_at(asking->draft->key->value, path);
}

static const struct node *target_node(const struct asking *asking)
{
	const struct node *post = node_of(asking, "post");

	if (asking->target_key)
		return node_of(asking, asking->target_key);
	return post ? post : node_of(asking, "get");
}

/* Was it given, and right? */
static bool has(const struct asking *asking, const char *key)
{
	const struct node *node = node_of(asking, key);

	return node && !node->is_refused;
}

/* A field in a URL: in logs of services and proxies. */
static void check_field_name(const struct asking *asking, const struct action_field *field)
{
	const struct action *action = &asking->draft->action;
	char shown[QUOTE_SIZE];

	quote(shown, field->name);
	if (field->is_secret)
		complain(asking, "get", "use a different field",
			 "would put the secret field {%s} in a URL", shown);
	else if (field->is_server_assigned)
		complain(asking, "get", "use a field that the caller sets",
			 "uses {%s}, which is server_assigned", shown);
	else if (field ==
		 action_field(action->fields, action->field_count, action->downstream_key.field))
		complain(asking, "get", "use {downstream_key}",
			 "uses {%s}, which the upstream never receives: the downstream key "
			 "replaces it",
			 shown);
	else if (field->type == FIELD_OBJECT || field->type == FIELD_ARRAY)
		complain(asking, "get", "use a string, number or boolean field",
			 "uses {%s}, which is an object or an array", shown);
}

/* The downstream key and the token help only where the service gets them. */
static void check_own_name(const struct asking *asking, struct str name)
{
	const struct action *action = &asking->draft->action;
	const struct rule_downstream_key *key = &action->downstream_key;
	bool is_token = str_equal(name, STR(TEMPLATE_TOKEN));
	bool is_key = str_equal(name, STR(TEMPLATE_DOWNSTREAM_KEY));
	struct str unused;

	if (action->tool.len)
		complain(asking, "get", "use a field",
			 "uses {%.*s}, which the MCP server never receives", STR_ARG(name));
	else if (!asking->is_probe && !is_token)
		complain(asking, "get", "use a field or a route parameter",
			 "uses {%.*s}, which the upstream cannot know before the request is sent",
			 STR_ARG(name));
	else if (is_key && key->header.len + key->field.len == 0 &&
		 !draft_gives(asking->draft, "downstream_key"))
		complain(asking, "get",
			 "add downstream_key: Idempotency-Key to the action or its upstream, or "
			 "use a field",
			 "uses {downstream_key}, which the upstream never receives");
	else if (is_token && action->token_pointer.len == 0 &&
		 str_equal_nocase(key->header, asking->reading->settings->tokens.header))
		complain(asking, "get", "use {downstream_key}",
			 "uses {token}, which the upstream never receives: the downstream key "
			 "replaces it");
	else if (is_token && key->field.len > 0 &&
		 text_pointer_enters(action->token_pointer, key->field, &unused))
		complain(asking, "get", "use {downstream_key}",
			 "uses {token}, which the upstream never receives: the downstream key "
			 "replaces it");
}

static bool is_own_name(struct str name)
{
	return str_equal(name, STR(TEMPLATE_TOKEN)) || str_equal(name, STR(TEMPLATE_OPERATION)) ||
	       str_equal(name, STR(TEMPLATE_DOWNSTREAM_KEY));
}

/* {/customer/id}: it may lead into parts of the payload whose fields are not declared. */
static void check_pointer(const struct asking *asking, struct str pointer)
{
	const struct action *action = &asking->draft->action;
	const struct action_field root = {.type = FIELD_OBJECT,
					  .fields = action->fields,
					  .field_count = action->field_count,
					  .keeps_unknown = action->keeps_unknown};
	const struct action_field *field = &root;
	struct str rest = pointer;

	while (rest.len > 0 && !field->is_secret && !field->is_server_assigned) {
		bool is_open = field->keeps_unknown || field->type == FIELD_ANY;

		field = action_field_enter(field->fields, field->field_count, &rest);
		if (!field && !is_open && !asking->is_job)
			complain(asking, "get", "declare the field under fields",
				 "uses {%s}, which is not declared", QUOTE(pointer));
		if (!field)
			return;
	}
	check_field_name(asking, field);
}

/* Advises `unique` first, because `fields` would reject some of today's requests. */
static void complain_without_fields(const struct asking *asking, struct str name)
{
	char fix[QUOTE_SIZE + 128], shown[QUOTE_SIZE];

	snprintf(fix, sizeof(fix),
		 "if that field identifies the write, add unique: {by: [%s]} to the action",
		 quote(shown, name));
	complain(asking, "get",
		 draft_gives(asking->draft, "unique")
			 ? "use a field of unique.by or a route parameter, or declare it under "
			   "fields and add unknown_fields: keep"
			 : fix,
		 "uses {%s}, which is not declared", shown);
}

/* These need not be in `fields`. */
static const struct rule_part *key_part(const struct action *action, struct str name)
{
	for (size_t i = 0; action->contract == CONTRACT_BUSINESS_KEY && i < action->unique.count;
	     i++) {
		if (str_equal(action->unique.by[i].name, name))
			return &action->unique.by[i];
	}
	return NULL;
}

/* The gate's own words come first, so a field of such a name cannot be meant. */
static void check_name(const struct asking *asking, struct str name)
{
	const struct action *action = &asking->draft->action;
	const struct action_field *field = action_field(action->fields, action->field_count, name);
	const struct rule_part *part = key_part(action, name);
	size_t unused;
	bool is_declared = field || part || route_parameter(&action->route, name, &unused);
	bool is_of_marker = template_is_marker_name(action, name);
	/* Every field is part of such a write's key. */
	bool is_content = action->unique.is_per_content && asking->inquiry &&
			  asking->inquiry->scan.is_declared && !action->has_fields &&
			  (action->tool.len || value_is_pointer(name));

	if ((is_own_name(name) || is_of_marker) && is_declared)
		complain(asking, "get",
			 "refer to the field by JSON pointer, as in {/token}, or rename the route "
			 "parameter",
			 "uses {%.*s}, which is both a built-in placeholder and a name that the "
			 "action declares",
			 STR_ARG(name));
	else if (is_of_marker && asking->inquiry != &action->probe)
		complain(asking, "get", "use a field or a route parameter",
			 "uses {%.*s}, which only a probe has", STR_ARG(name));
	else if (is_of_marker ||
		 (is_content && !is_own_name(name) && !str_equal(name, STR(TEMPLATE_MARKER))))
		return;
	else if (!is_declared && !asking->is_job && str_equal(name, STR(TEMPLATE_MARKER)))
		complain(asking, "get", "add one, as in marker: {at: /reference}",
			 "uses {marker}, but the action has no marker");
	else if (is_own_name(name))
		check_own_name(asking, name);
	else if (part && part->is_idempotency_key)
		complain(asking, "get",
			 "use {downstream_key} if the action has one, or else {token}",
			 "uses {%s}, which the gateway may replace before it sends the write",
			 QUOTE(name));
	else if (field)
		check_field_name(asking, field);
	else if (!is_declared && !asking->is_job && !action->has_fields)
		complain_without_fields(asking, name);
	else if (value_is_pointer(name) && (action->has_fields || !is_declared))
		check_pointer(asking, name);
	else if (!is_declared && !asking->is_job)
		complain(asking, "get",
			 asking->is_probe
				 ? "use a field, a JSON pointer, a route parameter, token, "
				   "downstream_key or operation"
				 : "use a field, a JSON pointer, a route parameter or token",
			 "uses {%s}, which is not declared", QUOTE(name));
}

static bool is_known_name(const struct asking *asking, struct str name)
{
	const struct action *action = &asking->draft->action;
	size_t unused;

	return is_own_name(name) || key_part(action, name) ||
	       template_is_marker_name(action, name) ||
	       action_field(action->fields, action->field_count, name) ||
	       route_parameter(&action->route, name, &unused);
}

/* $name, but not OData's ?$filter= and /$count, or an operator as in amount[$gt]. */
static enum spelling dollar_spelling(char before, struct str name, char after, bool is_known)
{
	if (!name.len)
		return after == '(' ? SPELLING_WRONG : SPELLING_LITERAL;
	if (after == '=' || (route_is_dollar_keyword(name) && (before == '/' || !is_known)))
		return SPELLING_LITERAL;
	if (!variable_has_lower_case(name) || (is_known && after != ']'))
		return SPELLING_WRONG;
	return (before == '/' || before == '=') && after != '-' ? SPELLING_DOUBTFUL
								: SPELLING_LITERAL;
}

/* :name, but not a custom method as in {id}:status, or a search term as in q=type:invoice. */
static enum spelling colon_spelling(char before, struct str name, bool is_known)
{
	if (!name.len || !strchr("/=,'(._", before))
		return SPELLING_LITERAL;
	if (is_known || before == '/')
		return SPELLING_WRONG;
	return before == '=' ? SPELLING_DOUBTFUL : SPELLING_LITERAL;
}

/* Another tool's placeholder would be sent as it is, and the upstream would find nothing. */
static void check_literal(const struct asking *asking, struct str literal)
{
	static const char fix[] = "write a placeholder as {name} and a variable as ${NAME}, or a "
				  "literal $, : or [ as %24, %3A or %5B";
	char shown[QUOTE_SIZE];

	for (size_t i = 0; i < literal.len; i++) {
		struct str rest = str_from_index(literal, i + 1), name = route_leading_name(rest);
		char before = (char)(i > 0 ? literal.at[i - 1] : '}');
		char after = (char)(name.len < rest.len ? rest.at[name.len] : '\0');
		bool is_known = name.len && is_known_name(asking, name);
		enum spelling spelling = SPELLING_LITERAL;

		if (literal.at[i] == '$')
			spelling = dollar_spelling(before, name, after, is_known);
		else if (literal.at[i] == ':')
			spelling = colon_spelling(before, name, is_known);
		else if (literal.at[i] == '[' && before == '/' && after == ']' && is_known)
			spelling = SPELLING_WRONG;
		if (spelling == SPELLING_LITERAL)
			continue;
		quote(shown, str_of(literal.at + i, 1 + (name.len ? name.len : 1)));
		if (spelling == SPELLING_WRONG)
			complain(asking, "get", fix, "contains `%s`, which is not a placeholder",
				 shown);
		else
			reading_warn(asking->reading, target_node(asking)->place, fix,
				     "%s.get contains `%s`, which is sent literally", asking->name,
				     shown);
	}
}

static void check_spelling(const struct asking *asking, struct str rest)
{
	struct str literal, name;

	while (template_next(&rest, &literal, &name)) {
		check_literal(asking, literal);
		if (name.len && literal.len && literal.at[literal.len - 1] == '$')
			complain(asking, "get", "remove the $, or write a literal one as %24",
				 "contains ${%s}, which would send a $ before the value",
				 QUOTE(name));
	}
}

/* Every name in it, and at least one. */
static void check_get(const struct asking *asking, struct str rest)
{
	struct str literal, name;
	size_t names = 0, errors = reading_errors(asking->reading);

	if (!rest.len || draft_is_refused(asking->draft, "fields") ||
	    draft_is_refused(asking->draft, "route") || !draft_knows_fields(asking->draft))
		return;
	if (!asking->draft->tool.len)
		check_spelling(asking, rest);
	if (reading_errors(asking->reading) > errors)
		return;
	while (template_next(&rest, &literal, &name)) {
		if (name.len == 0)
			continue;
		names++;
		check_name(asking, name);
	}
	if (names == 0 && !(asking->inquiry && asking->inquiry->scan.is_declared))
		complain(asking, "get",
			 "add one that identifies the operation, such as {invoice_id}",
			 "has no placeholder, so it is the same for every operation");
}

static void check_preferred(struct asking asking)
{
	const struct rule_inquiry *inquiry = asking.inquiry;

	if (!inquiry->preferred.len || asking.draft->tool.len)
		return;
	asking.target_key = "prefer";
	if (!inquiry->scan.is_declared || inquiry->post.len)
		complain(&asking, "prefer", "remove it", "applies only to a scan with probe.get");
	else
		check_get(&asking, inquiry->preferred);
}

/* Answers that say nothing of what is there: refused, too many, a question that was wrong. */
static bool is_silent(int status)
{
	static const int silent[] = {400, 401, 402, 403, 405, 406, 407, 408, 409, 411, 412,
				     413, 414, 415, 417, 421, 425, 426, 428, 429, 431, 451};

	for (size_t i = 0; i < sizeof(silent) / sizeof(silent[0]); i++) {
		if (silent[i] == status)
			return true;
	}
	return status >= 300 && status < 400;
}

static void check_absent(const struct asking *asking)
{
	for (int status = 100; status < 600; status++) {
		if (status_class_has(asking->inquiry->absent, status) && is_silent(status))
			complain(asking, "absent.status",
				 "list only statuses that mean not found, such as 404",
				 "lists %d, which does not prove that the resource is absent",
				 status);
	}
}

/* A status of both is told apart by what is in the answer. */
static void check_overlap(const struct asking *asking)
{
	const struct rule_inquiry *inquiry = asking->inquiry;

	for (int status = 100; status < 600; status++) {
		if (!status_class_has(inquiry->found, status) ||
		    !status_class_has(inquiry->absent, status))
			continue;
		if (!node_of(asking, "absent.empty"))
			complain(asking, "absent.status",
				 "add a pointer to the result list, such as empty: /data",
				 "lists %d, which is also in found.status, so absent.empty is "
				 "required",
				 status);
		else if (!node_of(asking, "found.at"))
			complain(
				asking, "found.status",
				"add a pointer to the resource, such as at: /data/0",
				"lists %d, which is also in absent.status, so found.at is required",
				status);
		return;
	}
}

static void check_found_as(const struct asking *asking)
{
	int status = asking->inquiry->found_as;

	if (status == 205 || status == 206)
		complain(asking, "found.as",
			 "use the status of a normal response, such as 200, 201 or 204",
			 "is %d, which cannot carry a complete response body", status);
}

static void check_times(const struct asking *asking)
{
	const struct rule_inquiry *inquiry = asking->inquiry;

	if (node_of(asking, "settle") && asking->is_probe &&
	    inquiry->settle_ms >= inquiry->give_up_ms)
		complain(asking, "settle", "make settle shorter than give_up",
			 "is too long: probing would stop before an absent result counts");
}

/* Whether the probe searches for a client's value of that name, as searched_values_read() does. */
static bool is_searched(const struct action *action, struct str name)
{
	if (action->probe.command)
		return key_part(action, name);
	if (str_equal(name, STR(TEMPLATE_OPERATION)) || template_is_marker_name(action, name) ||
	    (str_equal(name, STR(TEMPLATE_DOWNSTREAM_KEY)) &&
	     action->downstream_key.from != KEY_FROM_CLIENT))
		return false;
	return template_has(action->probe.get, name) || template_has(action->probe.preferred, name);
}

/* A key that is forwarded by default needs no pattern. It then counts as untested. */
static void require_pattern(const struct asking *asking, struct str name)
{
	if (str_equal(name, STR(TEMPLATE_DOWNSTREAM_KEY)) && !asking->inquiry->command &&
	    !draft_gives(asking->draft, "downstream_key.from"))
		return;
	if (is_searched(&asking->draft->action, name) && !node_key(node_of(asking, "values"), name))
		complain(asking, "values",
			 "add it with a pattern for its tested values, or with '.*' for any value",
			 "lacks `%s`, which the probe searches for", QUOTE(name));
}

static void check_listed_values(const struct asking *asking)
{
	const struct action *action = &asking->draft->action;
	struct str templates[] = {action->probe.get, action->probe.preferred}, literal, name;

	for (const struct node *key = node_of(asking, "values")->first; key; key = key->next) {
		if (!is_searched(action, key->text))
			report_add(
				asking->reading->report, key->place,
				action->probe.command
					? "remove it, or spell it as in unique.by"
					: "remove it, or spell it as in the search's braces",
				"probe.values lists `%s`, which is not a client's value that the "
				"probe searches for",
				QUOTE(key->text));
	}
	for (size_t i = 0; action->probe.command && i < action->unique.count; i++)
		require_pattern(asking, action->unique.by[i].name);
	for (size_t i = 0; !action->probe.command && i < 2; i++) {
		while (template_next(&templates[i], &literal, &name)) {
			if (!template_has(templates[i], name) &&
			    (i || !template_has(templates[1], name)))
				require_pattern(asking, name);
		}
	}
}

static void check_values(const struct asking *asking)
{
	if (!has(asking, "values") || !asking->inquiry->values)
		return;
	if (asking->inquiry->command && !draft_gives(asking->draft, "unique.by"))
		complain(
			asking, "values",
			"remove it, and let the program fail for a value that it cannot search for",
			"checks a command's values of unique.by, but the action has none");
	else if (!asking->inquiry->values->shared && asking->inquiry->get.len)
		check_listed_values(asking);
}

void check_inquiry(struct reading *reading, struct action_draft *draft, const char *name)
{
	bool is_probe = strcmp(name, "probe") == 0;
	struct asking asking = {
		.reading = reading,
		.draft = draft,
		.name = name,
		.is_probe = is_probe,
		.inquiry = is_probe ? &draft->action.probe : &draft->action.lookup,
	};
	const struct text_list *incomplete =
		is_probe ? &draft->rules.probe_incomplete : &draft->rules.lookup_incomplete;

	asking.inquiry->absent_incomplete = incomplete->texts;
	asking.inquiry->absent_incomplete_count = incomplete->count;
	asking.inquiry->found_as = (int)(is_probe ? draft->rules.probe_as : draft->rules.lookup_as);
	asking.inquiry->has_absent_empty = has(&asking, "absent.empty");
	if (!is_probe && !draft_gives(draft, "unique"))
		report_add(reading->report, draft_place(draft, "lookup"),
			   "add the business key, as in unique: {by: [invoice_id]}",
			   "lookup requires unique, or two concurrent requests could both find "
			   "nothing and both be sent");
	if (is_probe) {
		check_scan(reading, draft);
		check_values(&asking);
	}
	if (!asking.inquiry->command)
		check_get(&asking, asking.inquiry->get);
	check_preferred(asking);
	if (has(&asking, "absent.status"))
		check_absent(&asking);
	if (has(&asking, "found.status") && has(&asking, "absent.status"))
		check_overlap(&asking);
	check_found_as(&asking);
	check_found_body(reading, draft, name, asking.inquiry);
	check_result(reading, draft, name, asking.inquiry);
	check_times(&asking);
}

void check_job_get(struct reading *reading, struct action_draft *draft)
{
	const struct asking asking = {.reading = reading,
				      .draft = draft,
				      .name = "job",
				      .is_probe = true,
				      .is_job = true};

	check_get(&asking, draft->action.job.get);
}

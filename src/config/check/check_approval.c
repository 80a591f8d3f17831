/*
 * Approvals: conditions that can be true, of fields that are there, and people who can answer.
 *
 * What a condition can never meet is a mistake that nobody would see: commands would go through
 * that were to be asked about. So a value that its field cannot have is an error.
 */
#include "config/check/check_part.h"

#include "base/err.h"
#include "core/command/money.h"
#include "core/rules/approval.h"
#include "core/rules/template.h"

/* One condition while it is checked. */
struct asking {
	struct reading *reading;
	const struct when_draft *draft;
	const struct action_field *field; /* NULL: a parameter of the route */
};

static struct place place_of(const struct asking *asking, const char *key)
{
	const struct node *node = node_at(asking->draft->map, key);

	return node ? node->place : asking->draft->map->place;
}

static bool gives(const struct asking *asking, const char *key)
{
	return node_at(asking->draft->map, key) != NULL;
}

static void complain(const struct asking *asking, const char *key, const char *mend,
		     const char *what)
{
	report_add(asking->reading->report, place_of(asking, key), mend,
		   "an approval.when condition %s", what);
}

/* NULL: its field may be, or hold, such a value; else what is wrong. */
static const char *why_not_value(const struct action_field *field, const struct json_value *value)
{
	enum json_type type = value->type;
	int64_t whole;

	if (type == JSON_OBJECT || type == JSON_ARRAY)
		return "compares with a list or a mapping";
	if (!field)
		return type == JSON_STRING
			       ? NULL
			       : "compares a route parameter with a value that is not a string";
	if (type == JSON_NULL)
		return NULL;
	switch (field->type) {
	case FIELD_STRING:
	case FIELD_REFERENCE:
		return type == JSON_STRING ? NULL : "compares a string field with another type";
	case FIELD_INTEGER:
		return type == JSON_NUMBER && json_number_to_i64(&value->number, &whole)
			       ? NULL
			       : "compares an integer field with another type";
	case FIELD_DECIMAL:
		return type == JSON_NUMBER ? NULL : "compares a decimal field with another type";
	case FIELD_BOOLEAN:
		return type == JSON_TRUE || type == JSON_FALSE
			       ? NULL
			       : "compares a boolean field with another type";
	default:
		return NULL;
	}
}

static void check_values(const struct asking *asking)
{
	const char *key = gives(asking, "in") ? "in" : "is";
	const struct action_field *field = asking->field;

	if (field && (field->type == FIELD_MONEY || field->type == FIELD_TIMESTAMP ||
		      field->type == FIELD_OBJECT || field->type == FIELD_ARRAY)) {
		complain(asking, key, "use `over` for money, or test a different field",
			 "uses `is` or `in` on a money, timestamp, object or array field");
		return;
	}
	for (size_t i = 0; i < asking->draft->in.count; i++) {
		const struct json_value *value = asking->draft->in.values[i];
		const char *why = why_not_value(field, value);

		if (!why && !value_is_choice(field, value))
			why = "uses a value that is not in the field's enum";
		if (!why)
			continue;
		complain(asking, key,
			 "use a value that is valid for the field, and quote it if it is a string",
			 why);
		return;
	}
}

/* An `is` without a value is null, which a field that every request has can never be. */
static void check_blank(const struct asking *asking, const struct naming *naming)
{
	const struct node *is = node_at(asking->draft->map, "is");
	const struct action_field *field = asking->field;

	if (is && is->is_plain && !is->text.len && field && naming->is_sure && field->is_required &&
	    !field->is_nullable && field->type != FIELD_ANY)
		complain(asking, "is", "add the value that requires approval",
			 "has an `is` without a value");
}

static void check_over(const struct asking *asking)
{
	const struct action_field *field = asking->field;
	struct str currency = asking->draft->currency;
	bool is_money = field && field->type == FIELD_MONEY;

	if (!is_money && !(field && (field->type == FIELD_INTEGER || field->type == FIELD_DECIMAL)))
		complain(asking, "over", "use a field of type money, integer or decimal",
			 "uses `over` on a field that is not numeric");
	if (!gives(asking, "currency"))
		return;
	if (!is_money)
		complain(asking, "currency", "remove it",
			 "has a currency, but its field is not of type money");
	else if (money_exponent(currency) < 0)
		complain(asking, "currency", "use an ISO 4217 code, such as EUR",
			 "has an unknown currency");
	else if (field->currency.len && !str_equal(field->currency, currency))
		complain(asking, "currency", "use the field's currency, or omit it",
			 "has a different currency from its field");
}

static void check_matches(const struct asking *asking)
{
	const struct action_field *field = asking->field;

	if (field && field->type != FIELD_STRING && field->type != FIELD_REFERENCE &&
	    field->type != FIELD_ANY)
		complain(asking, "matches", "use a field of type string or reference",
			 "uses `matches` on a field that is not a string");
}

static bool has_one_test(const struct asking *asking)
{
	int tests = gives(asking, "is") + gives(asking, "in") + gives(asking, "over") +
		    gives(asking, "matches");
	bool is_first_use = gives(asking, "first_use"), has_field = gives(asking, "field");
	const char *why = NULL;

	if (is_first_use && (has_field || tests))
		why = "combines first_use with a field or another test";
	else if (!is_first_use && !has_field)
		why = "has no field";
	else if (!is_first_use && tests != 1)
		why = tests ? "has more than one test" : "has no test";
	else if (gives(asking, "currency") && !gives(asking, "over"))
		why = "has a currency without `over`";
	if (!why)
		return true;
	report_add(asking->reading->report, asking->draft->map->place,
		   "use a field with one of is, in, over or matches, as in {field: amount, over: "
		   "100000}, or {first_use: agent} alone",
		   "an approval.when condition %s", why);
	return false;
}

/* 0 or FAIL_MEMORY; wrong ones are reported. */
static int check_condition(struct reading *reading, const struct action_draft *draft,
			   struct when_draft *when, struct rule_approval_condition *out)
{
	struct asking asking = {.reading = reading, .draft = when};
	struct naming naming = naming_at(reading, draft, "approval.when", when->field);
	int r;

	if (when->is_wrong || !has_one_test(&asking))
		return 0;
	out->is_first_use = gives(&asking, "first_use");
	if (out->is_first_use)
		return 0;
	naming.place = place_of(&asking, "field");
	naming.is_needed = false;
	r = naming_take(&naming);
	if (r != 0)
		return r < 0 ? r : 0;
	asking.field = naming.field;
	if (naming.field && values_resolve(reading, node_at(when->map, when->is ? "is" : "in"),
					   naming.field, &when->in) != 0)
		return FAIL_MEMORY;
	check_blank(&asking, &naming);
	if (when->in.count)
		check_values(&asking);
	else if (when->over)
		check_over(&asking);
	else
		check_matches(&asking);
	*out = (struct rule_approval_condition){
		.part = naming.part,
		.choices = when->in.values,
		.choice_count = when->in.count,
		.over = when->over,
		.currency = when->currency,
		.pattern_text = when->pattern.pattern_text,
		.pattern = when->pattern.pattern,
	};
	return 0;
}

static int check_when(struct reading *reading, struct action_draft *draft)
{
	struct rule_approval *approval = &draft->action.approval;
	const struct when_list *list = &draft->rules.when;
	int r = 0;

	approval->is_always = list->is_always;
	if (draft_is_refused(draft, "fields") || draft_is_refused(draft, "route") ||
	    !draft_knows_fields(draft))
		return 0;
	approval->when =
		arena_zalloc(&reading->settings->mem, (list->count + 1) * sizeof(*approval->when));
	if (!approval->when)
		return fail(FAIL_MEMORY);
	approval->when_count = list->count;
	for (size_t i = 0; r == 0 && i < list->count; i++)
		r = check_condition(reading, draft, &list->conditions[i], &approval->when[i]);
	return r;
}

static void check_people(struct reading *reading, struct action_draft *draft)
{
	struct rule_approval *approval = &draft->action.approval;
	const struct text_list *roles = &draft->rules.approval_roles;
	const struct node *node = node_at(draft->key->value, "approval.by.roles");
	const struct node *item = node ? node->first : NULL;

	approval->approvers = draft->rules.approval_approvers;
	approval->by_accounts = draft->rules.approval_accounts.texts;
	approval->by_account_count = draft->rules.approval_accounts.count;
	if (!node)
		approval->by_role[ROLE_APPROVER] = approval->by_role[ROLE_OPERATOR] = true;
	for (size_t i = 0; i < roles->count; i++, item = item ? item->next : NULL) {
		enum caller_role role;

		if (role_from(roles->texts[i], &role) && role_may(role, POWER_DECIDE))
			approval->by_role[role] = true;
		else
			report_add(reading->report, item ? item->place : node->place,
				   "list approver, operator or both",
				   "approval.by.roles lists a role that cannot approve");
	}
}

/* Names in what people are shown. */
static void check_summary(struct reading *reading, const struct action_draft *draft)
{
	struct str rest = draft->action.approval.summary, literal, name;

	if (draft_is_refused(draft, "fields") || draft_is_refused(draft, "route"))
		return;
	while (template_next(&rest, &literal, &name)) {
		if (name.len)
			check_summary_name(reading, draft, "approval.summary", name);
	}
}

/* The approver is shown every amount, so this is not only about `over`. */
static void check_units(struct reading *reading, struct place place, struct str parent,
			const struct action_field *fields, size_t count)
{
	for (size_t i = 0; i < count; i++) {
		struct str name = fields[i].name.len ? fields[i].name : parent;

		if (fields[i].lacks_unit)
			report_add(reading->report, place, MEND_UNIT,
				   "approval reads the money field `%s`, which has no `unit`",
				   QUOTE(name));
		check_units(reading, place, name, fields[i].fields, fields[i].field_count);
	}
}

int check_approval(struct reading *reading, struct action_draft *draft)
{
	struct rule_approval *approval = &draft->action.approval;
	size_t before = reading_errors(reading);
	int r;

	approval->is_declared = true;
	approval->says_reversible = draft_gives(draft, "approval.reversible");
	if (node_at(draft->key->value, "inbox"))
		report_add(reading->report, draft_place(draft, "approval"), "remove one of them",
			   "inbox cannot be combined with approval");
	check_people(reading, draft);
	check_summary(reading, draft);
	check_units(reading, draft_place(draft, "approval"), STR(""), draft->action.fields,
		    draft->action.field_count);
	r = check_when(reading, draft);
	if (r < 0 || reading_errors(reading) > before)
		return r;
	return approval_policy(&draft->action, &reading->settings->mem, &approval->policy) < 0
		       ? fail(FAIL_MEMORY)
		       : 0;
}

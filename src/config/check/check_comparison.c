/*
 * Values that rules compare with. These mistakes are valid YAML, but the rule would never fire.
 */
#include "config/settings/table.h"

#define UPPER_CASE "ABCDEFGHIJKLMNOPQRSTUVWXYZ"

/* $STAGE or $(STAGE) */
static bool is_unbraced_variable(struct str text)
{
	return text.len > 2 && text.at[0] == '$' && strspn(text.at + 1, UPPER_CASE "(") > 0 &&
	       strspn(text.at + 1, UPPER_CASE "()_0123456789") == text.len - 1;
}

/* What word processors and chat tools put in place of quotes and spaces. */
static bool has_pasted_punctuation(struct str text)
{
	return str_starts_with(text, STR("\u201c")) || str_starts_with(text, STR("\u2018")) ||
	       strstr(text.at, "\u00a0");
}

/* These may be meant: an IAM action contains *, and an Auth0 user ID contains |. */
static void warn_of_value(struct reading *reading, const struct setting *setting,
			  const struct node *node)
{
	if (node->is_plain && !node->text.len)
		reading_warn(reading, node->place, "add the value, or write null",
			     "`%s` has no value, so it compares with null",
			     setting_short_name(setting));
	else if (node->text.len && (strpbrk(node->text.at, "*|") || node->text.at[0] == '^'))
		reading_warn(
			reading, node->place,
			"list exact values under `in`, or use `matches` in an approval condition",
			"`%s` is compared as literal text, not as a pattern", QUOTE(node->text));
}

static void check_value(struct reading *reading, const struct setting *setting,
			const struct node *node)
{
	if (node->is_block && str_find(node->text, '\n') + 1 == node->text.len)
		value_report(reading, setting, node->place, "start the block with |- or >-",
			     "ends with a line break, so it would not match");
	else if (node->unexpanded.at && !node->text.len && !node->is_refused)
		value_report(reading, setting, node->place,
			     "set the variable, or give a default as in ${NAME:-default}",
			     "is `%s`, which expands to nothing", QUOTE(node->unexpanded));
	else if (node->is_plain && is_unbraced_variable(node->text))
		value_report(
			reading, setting, node->place,
			"write a variable as ${NAME}, or quote the value if it is literal text",
			"contains `%s`, which is not expanded", QUOTE(node->text));
	else if (node->is_plain && has_pasted_punctuation(node->text))
		value_report(reading, setting, node->place,
			     "use straight quotes and ordinary spaces, or quote the value if it is "
			     "literal text",
			     "contains curly quotes or a no-break space");
	else if (!setting_has_patterns(setting) && node->kind == NODE_SCALAR)
		warn_of_value(reading, setting, node);
}

void check_comparison(struct reading *reading, const struct setting *setting,
		      const struct node *node)
{
	const char *name = setting_short_name(setting);

	if (!setting_has_patterns(setting) && strcmp(name, "is") != 0 && strcmp(name, "in") != 0)
		return;
	check_value(reading, setting, node);
	for (const struct node *item = node->first; item; item = item->next)
		check_value(reading, setting,
			    setting->kind == KIND_PATTERNS && item->value ? item->value : item);
}

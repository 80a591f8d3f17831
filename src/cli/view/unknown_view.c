/* The table of probed writes (see unknown_view.h). */
#include "cli/view/unknown_view.h"

#include "cli/view/op_labels.h"

enum { COLUMNS = 6 };

static void add_probed_row(const struct json_value *item, struct arena *mem, struct table *table)
{
	const struct json_value *operation = op_member(item, "operation");
	const struct str texts[COLUMNS] = {
		json_member_str(item, "id"),
		op_business_key(operation, mem),
		op_member_text(operation, "upstream_status", mem),
		op_member_text(operation, "created", mem),
		json_member_str(item, op_member(item, "verdict") ? "verdict" : "result"),
		json_member_str(item, "reason")};

	table_add(table, texts);
}

void unknown_view_probed(const struct json_value *results, struct arena *mem, struct buf *out)
{
	static const struct table_column columns[COLUMNS] = {
		{"OPERATION", 29}, {"BUSINESS_KEY", 400}, {"STATUS", 6},
		{"CREATED", 24},   {"VERDICT", 17},	  {"REASON", 1000}};

	op_list_table(results, columns, COLUMNS, add_probed_row, mem, out);
}

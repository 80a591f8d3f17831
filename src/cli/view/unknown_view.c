/* Tables of unknown writes (see unknown_view.h). They differ in their last two columns. */
#include "cli/view/unknown_view.h"

#include "cli/view/op_labels.h"

enum { COLUMNS = 6, BESIDE_KEY = 65 /* the width of the ID, status and time */ };

static void add_row(const struct json_value *operation, struct str id, const struct str last[2],
		    struct arena *mem, struct table *table)
{
	const struct str texts[COLUMNS] = {id,
					   op_business_key(operation, mem),
					   op_member_text(operation, "upstream_status", mem),
					   op_member_text(operation, "created", mem),
					   last[0],
					   last[1]};

	table_add(table, texts);
}

bool unknown_view_list(const struct json_value *operations, size_t width, struct arena *mem,
		       struct buf *out)
{
	const struct table_column columns[COLUMNS] = {
		{"OPERATION", 29},
		{"BUSINESS_KEY", width > BESIDE_KEY + 12 ? width - BESIDE_KEY : 12},
		{"STATUS", 6},
		{"CREATED", 24},
		{"REQUEST", 44},
		{"TASK", 32}};
	bool has_details = op_any_has(operations, "upstream_status");
	struct table table;

	if (!table_begin(&table, columns, COLUMNS, op_count(operations), mem))
		return false;
	for (size_t i = 0; i < op_count(operations); i++) {
		const struct json_value *operation = operations->array.items[i];
		const struct str last[] = {op_route_name(operation, mem),
					   json_member_str(operation, "task")};

		if (!str_equal(json_member_str(operation, "state"), STR("unknown")) ||
		    op_member(operation, "refusals"))
			return false;
		has_details |= op_business_key(operation, mem).len > 0;
		add_row(operation, json_member_str(operation, "id"), last, mem, &table);
	}
	table_fit(&table, width);
	if (has_details)
		table_write(&table, out);
	return has_details;
}

static void add_probed_row(const struct json_value *item, struct arena *mem, struct table *table)
{
	const struct str last[] = {
		json_member_str(item, op_member(item, "verdict") ? "verdict" : "result"),
		json_member_str(item, "reason")};

	add_row(op_member(item, "operation"), json_member_str(item, "id"), last, mem, table);
}

void unknown_view_probed(const struct json_value *results, struct arena *mem, struct buf *out)
{
	static const struct table_column columns[COLUMNS] = {
		{"OPERATION", 29}, {"BUSINESS_KEY", 400}, {"STATUS", 6},
		{"CREATED", 24},   {"VERDICT", 17},	  {"REASON", 1000}};

	op_list_table(results, columns, COLUMNS, add_probed_row, mem, out);
}

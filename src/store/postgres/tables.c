/* Maps cached rows to columns, and builds their bulk statements. */
#include "store/postgres/tables.h"

/* clang-format off */
#define KEY(name, type)           {name, offsetof(struct pg_row, key), type, true}
#define TYPED(name, member, type) {name, offsetof(ROW, member), type, false}
#define FIXED(name, member)       TYPED(name, member, PG_TYPE(((ROW *)0)->member))
#define MUTABLE(name, member)     {name, offsetof(ROW, member), PG_TYPE(((ROW *)0)->member), true}
/* clang-format on */

#define ROW struct pg_name
static const struct pg_column name_columns[] = {
	KEY("hash", PG_NAME),
	MUTABLE("op", op),
	{NULL},
};
#undef ROW

#define ROW struct pg_alias
static const struct pg_column alias_columns[] = {
	KEY("hash", PG_HASH),
	MUTABLE("op", alias.op),
	MUTABLE("delivered_ms", alias.delivered_ms),
	MUTABLE("scope", alias.scope),
	MUTABLE("connection", alias.connection),
	{NULL},
};
#undef ROW

#define ROW struct pg_operation
static const struct pg_column operation_columns[] = {
	KEY("op", PG_INT64),
	TYPED("random", record.id.bytes[8], PG_ID_HALF),
	FIXED("account", record.account),
	FIXED("token", record.token),
	FIXED("fingerprint", record.fingerprint),
	FIXED("method", record.method),
	FIXED("path", record.path),
	FIXED("action", record.action),
	FIXED("upstream", record.upstream),
	FIXED("retry_of", record.retry_of),
	FIXED("created_ms", record.created_ms),
	FIXED("tenant", record.tenant),
	MUTABLE("origin_flags", record.origin.flags),
	FIXED("origin", record.origin.request),
	FIXED("principal", record.origin.principal),
	FIXED("header_digests", record.header_digests),
	MUTABLE("state", record.state),
	MUTABLE("epoch", record.epoch),
	MUTABLE("owner", record.owner),
	MUTABLE("updated_ms", record.updated_ms),
	MUTABLE("expires_ms", record.expires_ms),
	MUTABLE("tries", record.tries),
	MUTABLE("reference", record.reference),
	MUTABLE("reason", record.reason),
	MUTABLE("reason_code", record.reason_code),
	MUTABLE("retry_after_ms", record.retry_after.until_ms),
	MUTABLE("retry_after_of_probe", record.retry_after.is_of_probe),
	MUTABLE("probe_doubt", record.probe_doubt),
	MUTABLE("decided_by", record.decided_by),
	MUTABLE("decider", record.decider),
	MUTABLE("resource", record.resource),
	MUTABLE("refusal", record.refusal),
	MUTABLE("uncertain", record.was_uncertain),
	MUTABLE("accepted_ms", record.job.accepted_ms),
	MUTABLE("job_state", record.job.state),
	MUTABLE("due_ms", record.due_ms),
	FIXED("downstream", downstream),
	FIXED("summary", summary.bytes),
	FIXED("is_summary_sealed", summary.is_sealed),
	MUTABLE("scheduled_ms", scheduled_ms),
	MUTABLE("prober", prober),
	MUTABLE("probed_ms", probed_ms),
	MUTABLE("attempts", attempts),
	FIXED("at_ms", first.at_ms),
	MUTABLE("outcome", first.outcome),
	FIXED("agent", first.agent),
	FIXED("task", first.task),
	FIXED("step", first.step),
	FIXED("request", first.request_id),
	MUTABLE("delivered", first.delivered),
	FIXED("credential", first.credential),
	FIXED("trace", first.trace),
	FIXED("run", first.run),
	FIXED("client", first.client),
	FIXED("sends", first.sends),
	FIXED("actor", first.by),
	FIXED("note", first.note),
	MUTABLE("status", answer.status),
	MUTABLE("is_kept", answer.is_kept),
	MUTABLE("length", answer.length),
	MUTABLE("digest", answer.digest),
	MUTABLE("headers", answer.headers),
	MUTABLE("body", answer.body),
	MUTABLE("is_sealed", is_sealed),
	MUTABLE("overflow_bytes", overflow_bytes),
	{NULL},
};
#undef ROW

#define ROW struct pg_rule
static const struct pg_column rule_columns[] = {
	KEY("op", PG_INT64),
	MUTABLE("flags", rule.flags),
	FIXED("plain_ms", rule.plain_ms),
	FIXED("identity", rule.identity),
	FIXED("until_ms", rule.until_ms),
	FIXED("lock", rule.lock),
	MUTABLE("fence", rule.fence),
	FIXED("version", rule.version),
	MUTABLE("budget", rule.budget),
	FIXED("spends", rule.spends.minor_units),
	TYPED("currency", rule.spends.currency, PG_CURRENCY),
	FIXED("opens", rule.opens.minor_units),
	TYPED("opens_currency", rule.opens.currency, PG_CURRENCY),
	FIXED("budget_ms", rule.budget_ms),
	MUTABLE("sent_ms", rule.sent_ms),
	FIXED("probe", rule.probe.bytes),
	FIXED("is_sealed", rule.probe.is_sealed),
	FIXED("retries", rule.retries),
	{NULL},
};
#undef ROW

#define ROW struct pg_lock
static const struct pg_column lock_columns[] = {
	KEY("op", PG_INT64),
	FIXED("name", lock.name),
	MUTABLE("version", lock.version),
	MUTABLE("fence", lock.fence),
	MUTABLE("holder", lock.holder),
	MUTABLE("since_ms", lock.since_ms),
	MUTABLE("waiting", waiting),
	{NULL},
};
#undef ROW

#define ROW struct pg_budget
static const struct pg_column budget_columns[] = {
	KEY("op", PG_INT64),
	FIXED("hash", budget.hash),
	TYPED("currency", budget.facts.currency, PG_CURRENCY),
	FIXED("total", budget.facts.total),
	MUTABLE("used", budget.facts.used),
	FIXED("until_ms", budget.until_ms),
	FIXED("opener", budget.opener),
	{NULL},
};
#undef ROW

#define ROW struct pg_tombstone
static const struct pg_column tombstone_columns[] = {
	KEY("op", PG_INT64),
	TYPED("hash", name, PG_NAME),
	MUTABLE("until_ms", until_ms),
	{NULL},
};
#undef ROW

static_assert(sizeof(operation_columns) / sizeof(operation_columns[0]) - 1 <= PG_COLUMNS_MAX,
	      "raise PG_COLUMNS_MAX, and PARAMETERS_MAX in connection.c");

const struct pg_layout pg_layouts[CACHED_TABLES] = {
	[TABLE_NAME] = {"name", name_columns, sizeof(struct pg_name)},
	[TABLE_ALIAS] = {"alias", alias_columns, sizeof(struct pg_alias)},
	[TABLE_OPERATION] = {"operation", operation_columns, sizeof(struct pg_operation)},
	[TABLE_RULE] = {"rule", rule_columns, sizeof(struct pg_rule)},
	[TABLE_LOCK] = {"lock", lock_columns, sizeof(struct pg_lock)},
	[TABLE_BUDGET] = {"budget", budget_columns, sizeof(struct pg_budget)},
	[TABLE_TOMBSTONE] = {"tombstone", tombstone_columns, sizeof(struct pg_tombstone)},
	[TABLE_ADVISORY] = {.size = sizeof(struct pg_row)},
	[TABLE_RUN] = {.size = sizeof(struct pg_row)},
};

static void write_names(const struct pg_layout *layout, struct buf *out)
{
	for (int i = 0; layout->columns[i].name; i++)
		buf_printf(out, "%s%s", i ? ", " : "", layout->columns[i].name);
}

/* In a select list, unnest() streams. In FROM it would build one tuple store per column. */
static void write_source(const struct pg_layout *layout, bool is_update, struct buf *out)
{
	int count = 0;

	for (const struct pg_column *column = layout->columns; column->name; column++) {
		if (is_update && !column->is_updated)
			continue;
		count++;
		buf_printf(out, "%s unnest($%d) AS %s", count > 1 ? "," : "SELECT", count,
			   column->name);
	}
}

static void write_assignments(const struct pg_layout *layout, const char *source, struct buf *out)
{
	int count = 0;

	for (const struct pg_column *column = layout->columns + 1; column->name; column++)
		if (column->is_updated)
			buf_printf(out, "%s %s = %s.%s", count++ ? "," : " SET", column->name,
				   source, column->name);
}

static void write_select(enum pg_table table, struct buf *out)
{
	const struct pg_layout *layout = &pg_layouts[table];

	buf_printf(out, "SELECT ");
	write_names(layout, out);
	buf_printf(out, " FROM counterfoil.%s WHERE %s = ANY($1", layout->name,
		   layout->columns->name);
	if (layout->columns->type == PG_INT64)
		buf_printf(out, " || ARRAY(SELECT op FROM counterfoil.name WHERE hash = ANY($2))");
	if (table == TABLE_LOCK || table == TABLE_BUDGET)
		buf_printf(out, " || ARRAY(SELECT r.%s FROM counterfoil.rule r WHERE op = ANY($3))",
			   layout->name);
	buf_printf(out, ")");
}

static void write_insert(const struct pg_layout *layout, struct buf *out)
{
	buf_printf(out, "INSERT INTO counterfoil.%s (", layout->name);
	write_names(layout, out);
	buf_printf(out, ") ");
	write_source(layout, false, out);
}

static void write_update(const struct pg_layout *layout, struct buf *out)
{
	if (layout->columns->type != PG_INT64) { /* a purge deletes these without their locks */
		write_insert(layout, out);
		buf_printf(out, " ON CONFLICT (hash) DO UPDATE");
		write_assignments(layout, "excluded", out);
		return;
	}
	buf_printf(out, "UPDATE counterfoil.%s t", layout->name);
	write_assignments(layout, "v", out);
	buf_printf(out, " FROM (");
	write_source(layout, true, out);
	buf_printf(out, PG_AS_OUTER ") v WHERE t.op = v.op");
}

void pg_bulk_sql(enum pg_table table, enum pg_bulk kind, struct buf *out)
{
	const struct pg_layout *layout = &pg_layouts[table];

	if (kind == BULK_SELECT)
		write_select(table, out);
	else if (kind == BULK_INSERT)
		write_insert(layout, out);
	else if (kind == BULK_UPDATE)
		write_update(layout, out);
	else
		buf_printf(out, "DELETE FROM counterfoil.%s WHERE %s = ANY($1)", layout->name,
			   layout->columns->name);
	buf_append_byte(out, '\0');
}

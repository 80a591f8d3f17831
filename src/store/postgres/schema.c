/* This release's migrations: the numbered files of schema/, and what each declares. */
#include "store/postgres/postgres.h"

#include "store/postgres/upgrade.h"

/* The last that release 0.10.0 opens. pg_check_exclusion() adds the columns of migration 7. */
enum { USABLE_VERSION = 6 };

/* compatibility.sql, and then the file of each version. */
static const char *const files[] = {
#include "store/postgres/postgres_schema.h"
};

static const struct pg_migration declarations[] = {
	{.oldest_release = "0.2.0"},  /* 001 */
	{.oldest_release = "0.2.0"},  /* 002 */
	{.oldest_release = "0.2.0"},  /* 003 */
	{.oldest_release = "0.2.0"},  /* 004 */
	{.oldest_release = "0.3.0"},  /* 005 */
	{.oldest_release = "0.4.0"},  /* 006 */
	{.oldest_release = "0.11.0"}, /* 007 */
};

static_assert(sizeof(files) / sizeof(files[0]) == 1 + PG_SCHEMA_VERSION,
	      "a file of schema/ for each version");
static_assert(sizeof(declarations) / sizeof(declarations[0]) == PG_SCHEMA_VERSION,
	      "each migration declares the oldest release that can use its result");

void pg_schema_init(struct pg_schema *schema, struct pg_migration *migrations)
{
	for (int i = 0; i < PG_SCHEMA_VERSION; i++) {
		migrations[i] = declarations[i];
		migrations[i].sql = files[1 + i];
	}
	*schema = (struct pg_schema){PG_SCHEMA_VERSION, migrations, files[0]};
}

int pg_migrate(struct pg_connection *db, const char *url, struct log *log)
{
	struct pg_migration migrations[PG_SCHEMA_VERSION];
	struct pg_schema schema;

	pg_schema_init(&schema, migrations);
	return pg_upgrade(db, url, &schema, USABLE_VERSION, log);
}

int pg_check_exclusion(struct pg_connection *db, bool *out_admits_older)
{
	struct pg_migration migrations[PG_SCHEMA_VERSION];
	struct pg_schema schema;
	int version = 0, r = pg_get(db, "SELECT version FROM counterfoil.schema_version", NULL,
				    PG_VALUES(PG(version)));

	pg_schema_init(&schema, migrations);
	*out_admits_older = version < PG_SCHEMA_VERSION;
	return r == 0 && *out_admits_older ? pg_prepare_upgrade(db, &schema, version) : r;
}

int pg_exclude_older(struct pg_connection *db, const char *url, struct log *log)
{
	struct pg_migration migrations[PG_SCHEMA_VERSION];
	struct pg_schema schema;

	pg_schema_init(&schema, migrations);
	return pg_upgrade(db, url, &schema, schema.version, log);
}

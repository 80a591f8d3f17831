/* Start-up on PostgreSQL: the data directory, the schema, the vault, the audit log, the store. */
#include "store/cluster/audit.h"
#include "store/cluster/connect.h"

#include "base/err.h"
#include "base/file_io.h"
#include "store/cluster/cluster.h"
#include "store/directory.h"
#include "store/postgres/connection.h"
#include "store/postgres/postgres.h"
#include "vault/files.h"

#include <fcntl.h>
#include <libpq-fe.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

enum { ID_MAX = 128 };

static const char id_name[] = CLUSTER_ID_FILE;

static bool has_file(const char *directory, const char *name)
{
	char path[PATH_MAX];

	snprintf(path, sizeof(path), "%s/%s", directory, name);
	return access(path, F_OK) == 0;
}

bool cluster_owns_directory(const char *directory)
{
	return has_file(directory, id_name);
}

/* While we hold the lock, no other process on this boot of this host has the same inode. */
static void name_instance(struct cluster *cluster)
{
	[[gnu::cleanup(file_close)]] int fd =
		open("/proc/sys/kernel/random/boot_id", O_RDONLY | O_CLOEXEC);
	char boot[ID_MAX] = "", host[HOST_NAME_MAX + 1] = "";
	struct stat lock = {0};
	struct hasher hasher;

	if (fd < 0 || read(fd, boot, sizeof(boot)) <= 0 || fstat(cluster->lock_fd, &lock) != 0)
		env_random(&env_machine, boot, sizeof(boot));
	gethostname(host, HOST_NAME_MAX);
	hasher_init(&hasher);
	hasher_add(&hasher, boot, sizeof(boot));
	hasher_add(&hasher, host, sizeof(host));
	hasher_add(&hasher, &lock.st_dev, sizeof(lock.st_dev));
	hasher_add(&hasher, &lock.st_ino, sizeof(lock.st_ino));
	hasher_end(&hasher, &cluster->instance);
}

struct database_facts {
	int version;
	bool is_migrating;
	char id[ID_MAX];
};

static int read_facts(void *context, const PGresult *rows)
{
	struct database_facts *facts = context;
	struct str id = {};
	int r = PQntuples(rows)
			? pg_read(rows, 0, NULL,
				  PG_VALUES(PG(facts->version), PG(facts->is_migrating), PG(id)))
			: FAIL_STORE;

	snprintf(facts->id, ID_MAX, "%.*s\n", STR_ARG(id));
	return r;
}

/* It also marks a restored database, before the anchors are compared. */
static int inspect(struct pg_connection *db, struct database_facts *out)
{
	pg_begin(db);
	pg_send_read(db,
		     "SELECT version, migrating_from <> '', id"
		     " FROM counterfoil.schema_version, counterfoil.cluster",
		     NULL, read_facts, out);
	pg_mark_restored_if_copied(db);
	return pg_commit(db);
}

static int migrate(struct cluster *cluster, struct pg_connection *db)
{
	const struct cluster_options *options = &cluster->options;
	int is_new = 0, r = pg_connect(db, options->url);

	if (r == 0)
		r = pg_get(db, "SELECT (to_regclass('counterfoil.cluster') IS NULL)::int", NULL,
			   PG_VALUES(PG(is_new)));
	if (r == 0)
		r = pg_migrate(db, options->url, options->log);
	if (r == 0)
		r = pg_check_exclusion(db, &cluster->admits_older);
	if (r == 0 && is_new)
		store_log_created(options->log);
	return r;
}

/* A database with this release's schema takes one round trip. */
static int prepare_database(struct cluster *cluster, char out_id[ID_MAX], const struct reason *why)
{
	struct pg_connection db = {.shared = &cluster->session};
	struct database_facts facts = {};
	int r = pg_connect(&db, cluster->options.url);

	if (r == 0 && (inspect(&db, &facts) != 0 || facts.version != PG_SCHEMA_VERSION)) {
		r = migrate(cluster, &db);
		r = r == 0 ? inspect(&db, &facts) : r;
	}
	if (r == 0 && facts.is_migrating)
		r = pg_fail(&db, FAIL_CONFIG,
			    "a migration into it is unfinished; wait for it, or run counterfoil "
			    "store migrate again");
	memcpy(out_id, facts.id, ID_MAX);
	pg_disconnect(&db);
	return r == 0 ? 0 : reason_put(why, "cannot prepare the PostgreSQL store: %s", db.why);
}

/* The directory is tied to the database only once the master key has proved right. */
static int open_vault(struct cluster *cluster, struct str id, const struct reason *why)
{
	const char *directory = cluster->options.directory;
	[[gnu::cleanup(file_close)]] int fd = open(directory, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	struct vault_master master = cluster->options.master;
	char keys[PATH_MAX], id_path[PATH_MAX];
	[[gnu::cleanup(buf_fini)]] struct buf known = {.max = ID_MAX};
	bool is_new;
	int r;

	snprintf(keys, sizeof(keys), "%s/keys", directory);
	snprintf(id_path, sizeof(id_path), "%s/%s", directory, id_name);
	master.remote = cluster_vault(cluster->options.url);
	master.remote.session = &cluster->session;
	r = files_read(fd, id_name, id_path, &known, why);
	is_new = r == FILES_ABSENT;
	if (r == 0 && !str_equal(buf_str(&known), id))
		r = reason_put(why,
			       "%s belongs to another PostgreSQL database: correct the store "
			       "URL, or delete that directory if the database was created again",
			       directory);
	if (r >= 0)
		r = vault_open(keys, &master, &env_database, &cluster->vault, why->text, why->size);
	if (r == 0 && is_new)
		r = files_replace(fd, id_name, id_path, id, why);
	return r;
}

static int open_parts(struct cluster *cluster, const struct reason *why)
{
	const char *directory = cluster->options.directory;
	char id[ID_MAX] = "";
	int r = store_lock_directory(directory, &cluster->lock_fd, why->text, why->size);

	if (r != 0)
		return r;
	if (!cluster_owns_directory(directory) &&
	    (has_file(directory, "counterfoil.db") || has_file(directory, "audit")))
		return reason_put(why,
				  "%s contains a SQLite store: copy it with counterfoil store "
				  "migrate, or use a new data directory",
				  directory);
	name_instance(cluster);
	r = cluster_connect(cluster, why);
	if (r == 0)
		r = prepare_database(cluster, id, why);
	if (r == 0)
		r = open_vault(cluster, str_from(id), why);
	return r == 0 ? shared_audit_open(cluster, why->text, why->size) : r;
}

int cluster_open(const struct cluster_options *options, struct cluster **out_cluster, char *why,
		 size_t why_size)
{
	struct cluster *cluster = calloc(1, sizeof(*cluster));
	int r;

	snprintf(why, why_size, "out of memory");
	if (!cluster)
		return fail(FAIL_MEMORY);
	*cluster = (struct cluster){.options = *options, .lock_fd = -1};
	r = open_parts(cluster, &(struct reason){why, why_size});
	if (r == 0)
		*out_cluster = cluster;
	else
		cluster_close(cluster);
	return r;
}

int cluster_start(struct cluster *cluster, struct store **out_store, uint64_t *out_interrupted,
		  char *why, size_t why_size)
{
	const struct pg_options options = {
		.url = cluster->options.url,
		.vault = cluster->vault,
		.allows_async_replicas = cluster->options.allows_async_replicas,
		.never_promoted = cluster->options.never_promoted,
		.never_promoted_count = cluster->options.never_promoted_count,
		.out_owner = &cluster->owner,
		.lease_ms = cluster->options.lease_ms,
		.instance = str_of((const char *)cluster->instance.bytes, HASH_SIZE),
		.session = &cluster->session,
		.lease_session = &cluster->lease_session,
		.is_for_runs = cluster->options.is_for_runs,
		.hooks = audit_queue_hooks(cluster->audit),
	};
	int r = store_open_postgres(&options, &env_database, cluster->options.log, out_store,
				    out_interrupted, why, why_size);

	if (r != 0)
		return r;
	snprintf(why, why_size, "cannot start the audit thread");
	return poller_start(&cluster->audit->poller);
}

int cluster_exclude_older(struct cluster *cluster, char *why, size_t why_size)
{
	struct pg_connection db = cluster_connection(cluster);
	int r = pg_connect(&db, cluster->options.url);

	if (r == 0)
		r = pg_exclude_older(&db, cluster->options.url, cluster->options.log);
	if (r != 0)
		snprintf(why, why_size, "cannot prepare the PostgreSQL store: %s", db.why);
	cluster->admits_older = r != 0;
	pg_disconnect(&db);
	return r == 0 ? 0 : FAIL_STORE;
}

void cluster_close(struct cluster *cluster)
{
	if (!cluster)
		return;
	shared_audit_close(cluster->audit);
	pg_session_close(&cluster->session);
	pg_session_close(&cluster->lease_session);
	vault_close(cluster->vault);
	if (cluster->lock_fd >= 0)
		close(cluster->lock_fd);
	free(cluster);
}

struct pg_connection cluster_connection(struct cluster *cluster)
{
	return (struct pg_connection){.shared = cluster->options.is_for_runs ? &cluster->session
									     : NULL};
}

bool cluster_is_due(struct cluster *cluster, int64_t *last_ms, int64_t period_ms)
{
	return !cluster->options.is_for_runs || pg_is_due(&cluster->session, last_ms, period_ms);
}

/* vault.json in the database. After start-up it is rarely needed, and gets its own connection. */

static int finish(struct pg_connection *db, int r, char *why, size_t why_size)
{
	if (r < 0)
		snprintf(why, why_size, "cannot use the vault in PostgreSQL: %s%s",
			 db->why[0] ? db->why : "it is damaged",
			 r == FAIL_UNCERTAIN ? "; check the result with counterfoil vault show"
					     : "");
	pg_disconnect(db);
	return r < 0 ? FAIL_CONFIG : r;
}

static int append_vault(void *out, const PGresult *rows)
{
	struct str text = {};

	if (!PQntuples(rows) || pg_read(rows, 0, NULL, PG_VALUES(PG(text))) != 0)
		return FAIL_STORE;
	return buf_append_str(out, text);
}

static int read_vault(const struct vault_remote *remote, struct buf *out, char *why,
		      size_t why_size)
{
	struct pg_connection db = {.shared = remote->session};
	int r = pg_connect(&db, remote->url);

	if (r == 0) {
		pg_begin(&db); /* never encrypt with a key that a failover could lose */
		pg_send_read(&db,
			     "SELECT vault, counterfoil.confirm_reads() FROM counterfoil.cluster",
			     NULL, append_vault, out);
		r = pg_commit(&db);
	}
	return finish(&db, r == 0 ? 0 : FAIL_STORE, why, why_size);
}

static int swap_vault(const struct vault_remote *remote, struct str old, struct str text, char *why,
		      size_t why_size)
{
	struct pg_connection db = {.shared = remote->session};
	int r = pg_connect(&db, remote->url), changed = 0;

	if (r == 0) {
		pg_begin(&db);
		changed = pg_query(&db,
				   "UPDATE counterfoil.cluster SET vault = $2"
				   " WHERE vault = $1 RETURNING 1",
				   PG_VALUES(PG(old), PG(text)));
		r = pg_commit(&db);
	}
	return finish(&db, r == 0 ? changed == 0 : r, why, why_size);
}

struct vault_remote cluster_vault(const char *url)
{
	return (struct vault_remote){.url = url, .read = read_vault, .swap = swap_vault};
}

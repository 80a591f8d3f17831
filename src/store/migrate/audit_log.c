/* The audit log: its published bundles, its tip and the keys of its epochs. */
#include "store/migrate/internal.h"

#include "audit/publish/prune.h"
#include "audit/verify/verify.h"

#include <inttypes.h>

static int open_folder(struct migration *migration, struct log_folder *folder)
{
	if (log_folder_open(folder, migration->audit.log_path) != 0)
		return reason_put(&migration->why, "cannot open %s", migration->audit.log_path);
	return 0;
}

static int read_verifier(struct migration *migration, uint32_t epoch, struct note_verifier *out)
{
	if (audit_vkey_read(migration->audit.keys_path, epoch, out))
		return 0;
	return reason_put(&migration->why,
			  "%s lacks the .vkey file of audit epoch %" PRIu32 ": restore it",
			  migration->audit.keys_path, epoch);
}

static int count_entry(void *progress, uint64_t index, struct str bytes, const struct entry *entry)
{
	progress_add(progress, 1);
	return 0;
}

int migrate_check_audit_log(struct migration *migration)
{
	const struct tip *tip = &migration->source->audit.tip;
	struct verify_report report = {.why = "its files cannot be read"};
	struct note_verifier key;
	struct log_folder folder;
	const struct verify_order order = {
		.log = &folder.reader,
		.key = &key,
		.on_entry = count_entry,
		.state = &migration->progress,
	};
	struct hash root;
	int r;

	if (!tip->frontier.size)
		return 0;
	if (read_verifier(migration, 0, &key) != 0 || open_folder(migration, &folder) != 0)
		return FAIL_CONFIG;
	progress_begin(&migration->progress, "verifying the audit log", tip->frontier.size);
	r = verify_log(&order, &report);
	log_folder_close(&folder);
	tip_root(tip, &root);
	if (r == 0 && report.result == VERIFY_OK && hash_equal(&root, &report.head_root))
		return 0;
	return reason_put(&migration->why, "the audit log in %s does not verify: %s",
			  migration->audit.log_path,
			  report.why[0] ? report.why : "its last entries could not be published");
}

int migrate_begin(struct migration *migration)
{
	struct shared_audit *audit = &migration->audit;

	tip_init(&audit->tip);
	audit_draft_begin(audit);
	audit->draft.tip = migration->source->audit.tip;
	return audit_draft_send(audit, true);
}

static int copy_epoch(void *context, sqlite3_stmt *row)
{
	struct migration *migration = context;
	struct shared_audit *audit = &migration->audit;
	struct vault *vault = migration->cluster.vault;
	struct audit_epoch epoch = {0};
	struct audit_keys keys = {0};
	bool is_current;
	int r;

	sql_read(row, NULL,
		 CELLS(COL(epoch.number), COL(epoch.first), COL(epoch.begun_ms), COL(epoch.erased),
		       COL(epoch.prunes)));
	is_current = epoch.number == migration->source->audit.now.number;
	r = read_verifier(migration, epoch.number, &epoch.verifier);
	if (r == 0 && epoch.erased < 0)
		r = audit_data_key_read(audit->keys_path, vault, epoch.number, &keys.data,
					audit->db.why, PG_WHY_SIZE);
	if (r == 0 && is_current)
		r = audit_seed_read(audit->keys_path, vault, epoch.number, keys.seed, audit->db.why,
				    PG_WHY_SIZE);
	if (r == 0)
		r = audit_epoch_put(audit, &epoch, is_current ? keys.seed : NULL,
				    epoch.erased < 0 ? &keys.data : NULL);
	audit_keys_fini(&keys);
	return r == 0 ? pg_wait(&audit->db) : FAIL_CONFIG;
}

static bool starts_with_plaintext(struct str bundle)
{
	struct entry entry;
	struct str bytes;
	const char *why;

	return bundle_next(&bundle, &bytes) && entry_read(bytes, &entry, &why) == 0 &&
	       !entry.is_encrypted;
}

/* Plaintext entries get rows of their own, because pruning keeps those rows. */
static int copy_chunks(struct copy *copy, struct tile tile, const char *leaves, struct str bundle)
{
	[[gnu::cleanup(buf_fini)]] struct buf entries = {.max = TILE_BUNDLE_MAX};
	int r = 0;

	for (size_t first = 0, end = 0; r == 0 && first < tile.width; first = end) {
		bool is_plaintext = starts_with_plaintext(bundle);
		struct str bytes;

		buf_clear(&entries);
		for (; end < tile.width && starts_with_plaintext(bundle) == is_plaintext; end++)
			if (bundle_next(&bundle, &bytes))
				buf_append_str(&entries, bytes);
		bytes = str_of(leaves + first * HASH_SIZE, (end - first) * HASH_SIZE);
		if (entries.is_spoiled)
			r = reason_put(&copy->migration->why, "out of memory");
		else
			r = copy_row(copy,
				     PG_VALUES(PG_NUM(tile.index * TILE_WIDTH + first), PG(bytes),
					       PG_STR(buf_str(&entries)), PG(is_plaintext)));
	}
	return r;
}

static int copy_bundle(struct copy *copy, const struct log_reader *log, struct tile tile)
{
	[[gnu::cleanup(buf_fini)]] struct buf leaves = {.max = TILE_SIZE_MAX};
	[[gnu::cleanup(buf_fini)]] struct buf bundle = {.max = TILE_BUNDLE_MAX};
	char path[TILE_PATH_MAX];
	int r;

	tile_path(&tile, path);
	r = log->read(log->state, path, &leaves);
	if (r == 0 && leaves.len != (size_t)tile.width * HASH_SIZE)
		r = FAIL_IO;
	if (r == 0) {
		tile.is_entries = true;
		tile_path(&tile, path);
		r = log->read(log->state, path, &bundle);
		if (r == LOG_ABSENT && tile.width == TILE_WIDTH) /* verified to be pruned */
			r = prune_read_kept(log, tile.index, &bundle);
	}
	if (r == 0)
		r = copy_chunks(copy, tile, leaves.at, buf_str(&bundle));
	else
		r = reason_put(&copy->migration->why, "cannot read %s/%s",
			       copy->migration->audit.log_path, path);
	return r;
}

int migrate_audit_log(struct migration *migration)
{
	uint64_t size = migration->source->audit.tip.frontier.size;
	struct copy copy = {.migration = migration, .table = "audit_chunk"};
	struct log_folder folder = {.fd = -1};
	int r = migrate_each(migration,
			     "SELECT epoch, first, begun_ms, erased, prune FROM audit_epoch",
			     copy_epoch, migration);

	if (r == 0 && size)
		r = open_folder(migration, &folder);
	copy_columns(&copy, "first, leaves, entries");
	copy_boolean_column(&copy, "has_plaintext");
	progress_begin(&migration->progress, "copying the audit log", size);
	for (uint64_t index = 0; r == 0 && index * TILE_WIDTH < size; index++) {
		const struct tile tile = {.index = index, .width = tile_width(0, index, size)};

		r = copy_bundle(&copy, &folder.reader, tile);
		progress_add(&migration->progress, tile.width);
	}
	log_folder_close(&folder);
	return copy_finish(&copy, r);
}

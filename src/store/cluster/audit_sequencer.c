/*
 * Turns pending rows into log entries.
 *
 * Entries are built outside any transaction and stored in one round trip, which fails if the tip
 * has moved. A paused gateway therefore blocks nobody, and two leaders cannot fork the log.
 * Consumed rows are deleted by id, because a cursor would skip ids that commit late.
 */
#include "store/cluster/audit.h"

#include "audit/format/epoch.h"
#include "base/err.h"
#include "json/json.h"

enum { ROWS_MAX = 1000, BYTES_MAX = 512 * 1024, SCRATCH_MEMORY = 8 * 1024 * 1024 };

static const struct vault_place tip_place = {.kind = "audit tip"};

/* Losing this flag only makes somebody confirm the tip again, so its commit need not wait. */
static int confirm(struct pg_connection *db, struct hash leaf)
{
	pg_begin(db);
	pg_send(db, "SET LOCAL synchronous_commit = off", NULL);
	pg_send(db, "UPDATE counterfoil.audit_tip SET is_replicated = true WHERE last_leaf = $1",
		PG_VALUES(PG(leaf)));
	return pg_commit(db);
}

/* A commit that was interrupted is visible, yet a failover can lose it. A later commit covers it.
 */
static int replicate(struct pg_connection *db, struct hash leaf)
{
	int r, found;

	pg_begin(db);
	found = pg_query(db,
			 "UPDATE counterfoil.audit_tip SET tip = tip"
			 " WHERE last_leaf = $1 RETURNING 1",
			 PG_VALUES(PG(leaf)));
	r = pg_commit(db);
	if (r != 0)
		return r;
	return found ? confirm(db, leaf) : FAIL_BUSY;
}

static int read_tip(struct shared_audit *audit, struct str sealed, struct hash leaf,
		    struct tip *out_tip)
{
	[[gnu::cleanup(arena_fini)]] struct arena mem = {.ceiling = SCRATCH_MEMORY};
	struct str bytes;
	bool is_valid;

	tip_init(out_tip);
	is_valid = !sealed.len ||
		   (vault_unseal(audit->cluster->vault, tip_place, sealed, &mem, &bytes) == 0 &&
		    tip_read(bytes, out_tip));
	if (!is_valid || !hash_equal(&leaf, &out_tip->last))
		return audit_refuse(audit, "the audit log's tip cannot be decrypted: it was "
					   "modified, or master_key is out of date");
	return 0;
}

int audit_load(struct shared_audit *audit, bool may_write)
{
	struct pg_connection *db = &audit->db;
	bool is_replicated = false;
	struct str sealed = {0};
	struct hash leaf = {0};
	int64_t revision = 0;
	struct tip tip;
	int r = pg_connect(db, audit->cluster->options.url);

	if (r != 0)
		return r;
	r = pg_get(db,
		   "SELECT tip, last_leaf, epoch_revision, is_replicated, at_ms IS NOT NULL,"
		   " greatest(counterfoil.clock_ms() - at_ms, $1) FROM counterfoil.audit_tip,"
		   " (SELECT (SELECT at_ms FROM counterfoil.audit_pending ORDER BY id LIMIT 1)) p",
		   PG_VALUES(PG_NUM(0)),
		   PG_VALUES(PG(sealed), PG(leaf), PG(revision), PG(is_replicated),
			     PG(audit->has_pending), PG(audit->backlog_ms)));
	if (r != 0)
		return r < 0 ? r : audit_refuse(audit, "the audit log's tip was deleted");
	r = read_tip(audit, sealed, leaf, &tip);
	if (r == 0 && !is_replicated)
		r = may_write ? replicate(db, leaf) : FAIL_BUSY;
	if (r == 0 && revision != audit->epoch_revision)
		r = audit_epochs_load(audit, revision);
	if (r == 0)
		audit->tip = tip;
	return r;
}

void audit_draft_fini(struct audit_draft *draft)
{
	buf_fini(&draft->text);
	buf_fini(&draft->entries);
	buf_fini(&draft->leaves);
	buf_fini(&draft->firsts.bytes);
	buf_fini(&draft->plaintexts.bytes);
	buf_fini(&draft->chunk_leaves.bytes);
	buf_fini(&draft->chunk_entries.bytes);
}

void audit_draft_begin(struct shared_audit *audit)
{
	struct audit_draft *draft = &audit->draft;

	audit_draft_fini(draft);
	*draft = (struct audit_draft){.tip = audit->tip};
	buf_init(&draft->text, ENTRY_TEXT_MAX);
	buf_init(&draft->entries, TILE_BUNDLE_MAX);
	buf_init(&draft->leaves, TILE_SIZE_MAX);
	pg_array_reset(&draft->firsts, PG_INT64);
	pg_array_reset(&draft->plaintexts, PG_BOOL);
	pg_array_reset(&draft->chunk_leaves, PG_BYTES);
	pg_array_reset(&draft->chunk_entries, PG_BYTES);
}

static void end_chunk(struct audit_draft *draft)
{
	struct str leaves = buf_str(&draft->leaves), entries = buf_str(&draft->entries);
	uint64_t first = draft->tip.frontier.size - leaves.len / HASH_SIZE;

	if (!leaves.len)
		return;
	pg_array_add(&draft->firsts, &first);
	pg_array_add(&draft->plaintexts, &draft->has_plaintext);
	pg_array_add(&draft->chunk_leaves, &leaves);
	pg_array_add(&draft->chunk_entries, &entries);
	buf_clear(&draft->leaves);
	buf_clear(&draft->entries);
	draft->has_plaintext = false;
}

void audit_draft_add(struct shared_audit *audit, enum entry_type type, int64_t time_ms,
		     struct str text)
{
	struct tip_entry entry = {
		.type = type, .epoch = audit->epoch, .time_ms = (uint64_t)time_ms, .text = text};
	struct audit_draft *draft = &audit->draft;

	if (entry_type_is_encrypted(type) == draft->has_plaintext)
		end_chunk(draft);
	if (entry_type_is_encrypted(type))
		env_random(&env_machine, entry.nonce, ENTRY_NONCE_SIZE);
	else
		draft->has_plaintext = true;
	if (draft->text.is_spoiled ||
	    tip_append(&draft->tip, &entry, &audit->data_key, &draft->entries, NULL) != 0 ||
	    buf_append(&draft->leaves, draft->tip.last.bytes, HASH_SIZE) != 0)
		draft->failure = FAIL_MEMORY;
	if (draft->tip.frontier.size % TILE_WIDTH == 0)
		end_chunk(draft);
}

int audit_draft_send(struct shared_audit *audit, bool changes_epochs)
{
	struct audit_draft *draft = &audit->draft;

	end_chunk(draft);
	buf_clear(&draft->text);
	tip_write(&draft->tip, &draft->entries);
	vault_seal(audit->cluster->vault, tip_place, buf_str(&draft->entries), &draft->text);
	if (draft->failure || draft->entries.is_spoiled || draft->text.is_spoiled)
		return audit_refuse(audit, "out of memory");
	pg_begin(&audit->db);
	pg_send(&audit->db, "SELECT counterfoil.audit_advance($1, $2, $3, $4, $5, $6)",
		PG_VALUES(PG(audit->tip.last), PG(audit->epoch_revision), PG(draft->tip.last),
			  PG_NUM(audit->epoch_revision + changes_epochs),
			  PG_STR(buf_str(&draft->text)), PG(audit->term)));
	pg_send(&audit->db,
		"INSERT INTO counterfoil.audit_chunk"
		" SELECT unnest($1), unnest($2) = 1, unnest($3), unnest($4)",
		PG_VALUES(PG(draft->firsts), PG(draft->plaintexts), PG(draft->chunk_leaves),
			  PG(draft->chunk_entries)));
	return 0;
}

int audit_commit(struct shared_audit *audit)
{
	int r = pg_commit(&audit->db);

	if (r == 0)
		(void)confirm(&audit->db, audit->draft.tip.last);
	return r;
}

/* The log records its own gaps, and goes on. */
static void add_gap(struct shared_audit *audit, struct str reason)
{
	epoch_event_write("audit_gap", audit->epoch, STR(""), reason, &audit->draft.text);
	audit_draft_add(audit, ENTRY_ADMINISTRATION, env_wall_ms(&env_database),
			buf_str(&audit->draft.text));
}

/* Such a row is not authenticated, so its entry is marked and cannot be about epochs. */
static bool add_sql_row(struct shared_audit *audit, const struct audit_pending *row, int64_t at_ms)
{
	struct buf *text = &audit->draft.text;
	struct json_value *value;
	struct json_error error;
	[[gnu::cleanup(arena_fini)]] struct arena mem = {.ceiling = SCRATCH_MEMORY};
	int r;

	if (row->number < 1 || row->number >= ENTRY_TYPES ||
	    !entry_type_is_encrypted((enum entry_type)row->number) ||
	    !str_starts_with(row->body, STR("{")))
		return false;
	buf_clear(text);
	buf_append_str(text, STR("{\"source\":\"sql\","));
	buf_append_str(text, str_from_index(row->body, 1));
	r = json_read(buf_str(text), &json_limits_default, &mem, &value, &error);
	if (r == 0)
		audit_draft_add(audit, (enum entry_type)row->number, at_ms, buf_str(text));
	return r == 0;
}

/* 1: added; 0: not authentic; or a failure. */
static int add_row(struct shared_audit *audit, const struct audit_pending *row, int64_t at_ms)
{
	struct entry_key key;
	bool is_added;

	if (!row->stream)
		return add_sql_row(audit, row, at_ms);
	if (row->epoch == audit->epoch)
		return audit_queue_unpack(audit, row, &audit->data_key);
	if (row->epoch < 0 || row->epoch > audit->epoch || audit->epochs[row->epoch].erased >= 0)
		return 0;
	if (audit_data_key_read(audit->keys_path, audit->cluster->vault, (uint32_t)row->epoch, &key,
				audit->db.why, PG_WHY_SIZE) != 0)
		return FAIL_CONFIG;
	is_added = audit_queue_unpack(audit, row, &key);
	entry_key_fini(&key);
	return is_added;
}

struct consumed {
	struct pg_array ids;
	size_t bytes;
	bool has_gap;
};

static int draft_pending(struct shared_audit *audit, struct consumed *consumed)
{
	int count = pg_query(
		&audit->db,
		"SELECT id, at_ms, stream, epoch, number, body, stream = 0 OR number - 1 ="
		"  coalesce(lag(number) OVER (PARTITION BY stream ORDER BY id),"
		"  (SELECT number FROM counterfoil.audit_stream s WHERE s.id = stream), 0)"
		" FROM (SELECT *, sum(length(body)) OVER (ORDER BY id) - length(body) AS before"
		"  FROM counterfoil.audit_pending ORDER BY id LIMIT $1) p"
		" WHERE before < $2 ORDER BY id",
		PG_VALUES(PG_NUM(ROWS_MAX), PG_NUM(BYTES_MAX)));

	audit_draft_begin(audit);
	for (int i = 0; i < count; i++) {
		struct audit_pending row = {0};
		int64_t id = 0, at_ms = 0;
		bool is_next = false;
		int added;

		if (pg_read(audit->db.rows, i, NULL,
			    PG_VALUES(PG(id), PG(at_ms), PG(row.stream), PG(row.epoch),
				      PG(row.number), PG(row.body), PG(is_next))) != 0)
			return FAIL_STORE;
		if (!is_next)
			add_gap(audit, STR("pending entries were deleted or repeated"));
		added = add_row(audit, &row, at_ms);
		if (added < 0)
			return added;
		if (!added)
			add_gap(audit, STR("pending entries were modified"));
		pg_array_add(&consumed->ids, &id);
		consumed->bytes += row.body.len;
		consumed->has_gap |= !is_next || !added;
	}
	return count < 0 ? count : 0;
}

static int commit_pending(struct shared_audit *audit, const struct consumed *consumed)
{
	int r = audit_draft_send(audit, false);

	if (r != 0)
		return r;
	pg_send(&audit->db,
		"WITH gone AS (DELETE FROM counterfoil.audit_pending WHERE id = ANY($1)"
		"  RETURNING stream, number)"
		" INSERT INTO counterfoil.audit_stream SELECT stream, max(number) FROM gone"
		" GROUP BY stream ON CONFLICT (id) DO UPDATE SET number = excluded.number",
		PG_VALUES(PG(consumed->ids)));
	r = audit_commit(audit);
	if (r == 0 && consumed->has_gap)
		log_note(audit->cluster->options.log, LOG_ERROR, "audit_gap", "why",
			 "counterfoil.audit_pending was modified outside the gateways");
	return r;
}

int audit_sequence(struct shared_audit *audit)
{
	struct consumed consumed = {0};
	int r;

	if (!audit->has_pending)
		return 0;
	pg_array_reset(&consumed.ids, PG_INT64);
	r = draft_pending(audit, &consumed);
	if (r == 0 && consumed.ids.count)
		r = commit_pending(audit, &consumed);
	buf_fini(&consumed.ids.bytes);
	if (r == 0)
		r = audit_load(audit, true);
	return r != 0 ? r : consumed.ids.count == ROWS_MAX || consumed.bytes >= BYTES_MAX;
}

/*
 * Copies the shared audit log into the data directory, where every reader expects it.
 *
 * A checkpoint is signed only if the copy extends the previous one and has the root of the
 * authenticated tip. Only the leader writes to anchors and witnesses. It first catches up, because
 * an anchor that is ahead of the log means a rollback.
 */
#include "store/cluster/audit.h"

#include "base/err.h"

#include <inttypes.h>
#include <stdlib.h>

enum { BUSY_CHECKPOINT_MS = 1000, ANCHOR_RETRY_MS = 10000 };

static int check_history(struct shared_audit *audit, const struct tip *published)
{
	uint64_t size = audit->tip.frontier.size;

	if (published->frontier.size < size || hash_equal(&published->last, &audit->tip.last))
		return 0;
	return audit_refuse(audit,
			    "rolled back: %s has signed %" PRIu64
			    " audit entries, which are not the database's %" PRIu64
			    ": the database is missing operations; restore its latest state, or "
			    "accept the loss with counterfoil restore --in-place --config FILE and "
			    "a new data directory",
			    audit->log_path, published->frontier.size, size);
}

static int reopen(struct shared_audit *audit, bool with_anchors)
{
	const struct cluster_options *options = &audit->cluster->options;
	struct note_verifier *verifiers = calloc(audit->epoch + 1, sizeof(*verifiers));
	struct sealer_order order = {
		.path = audit->log_path,
		.signer = &audit->signer,
		.verifiers = verifiers,
		.verifier_count = audit->epoch + 1,
		.anchors = options->audit.anchors,
		.anchor_count = with_anchors ? options->audit.anchor_count : 0,
		.witnesses = options->audit.witnesses,
		.witness_count = with_anchors ? options->audit.witness_count : 0,
		.log = options->log,
	};
	struct audit_mirror *mirror = &audit->mirror;
	struct sealer *sealer = NULL;
	struct tip published;
	int r;

	if (!verifiers)
		return fail(FAIL_MEMORY);
	if (order.anchor_count && pg_get(&audit->db, "SELECT restored_ms FROM counterfoil.store",
					 NULL, PG_VALUES(PG(order.restored_ms))) != 0) {
		free(verifiers);
		return FAIL_STORE;
	}
	for (uint32_t i = 0; i <= audit->epoch; i++)
		verifiers[i] = audit->epochs[i].verifier;
	sealer_close(mirror->sealer);
	r = sealer_open(&order, &sealer, &published, audit->db.why, PG_WHY_SIZE);
	free(verifiers);
	if (r == 0)
		r = check_history(audit, &published);
	if (r == 0)
		r = sealer_start(sealer);
	if (r != 0)
		sealer_close(sealer);
	mirror->sealer = r == 0 ? sealer : NULL;
	mirror->has_anchors = r == 0 && with_anchors;
	mirror->epoch = audit->epoch;
	mirror->turn_first = 0;
	return r == 0 ? 0 : FAIL_CONFIG;
}

/* A gateway that held the previous key signs that epoch's last checkpoint. Others skip it. */
static int prepare_sealer(struct shared_audit *audit)
{
	struct audit_mirror *mirror = &audit->mirror;
	struct sealer_turn turn = {.first = audit->epochs[audit->epoch].first};
	struct sealer_look look;

	if (!mirror->sealer || (mirror->has_anchors && !audit->term))
		return reopen(audit, false);
	sealer_wait(mirror->sealer, &look);
	if (look.next > audit->tip.frontier.size)
		return reopen(audit, false);
	if (mirror->epoch == audit->epoch)
		return 0;
	if (!look.has_room || mirror->epoch + 1 != audit->epoch || look.sealed < mirror->turn_first)
		return reopen(audit, false);
	turn.signer = audit->signer;
	sealer_turn(mirror->sealer, &turn);
	note_signer_fini(&turn.signer);
	mirror->epoch = audit->epoch;
	mirror->turn_first = turn.first;
	return 0;
}

/* Add a chunk's entries from `next` to before `to`. Returns the index after them. */
static uint64_t add_chunk(struct sealer_slice *slice, const PGresult *rows, int row, uint64_t next,
			  uint64_t to)
{
	struct str entries = {0}, leaves = {0}, bytes;
	uint64_t first = 0, end, count = 0;
	struct entry entry;
	const char *why;

	if (pg_read(rows, row, NULL, PG_VALUES(PG(first), PG(entries), PG(leaves))) != 0)
		return next;
	end = first + leaves.len / HASH_SIZE < to ? first + leaves.len / HASH_SIZE : to;
	if (first > next || end <= next)
		return next;
	buf_append(&slice->leaves, leaves.at + (next - first) * HASH_SIZE,
		   (end - next) * HASH_SIZE);
	while (entry_next(&entries, &bytes)) {
		if (entry_read(bytes, &entry, &why) != 0)
			return next;
		if (entry.seq >= next && entry.seq < end)
			count += buf_append_str(&slice->entries, bytes) == 0;
	}
	slice->is_pruned |= count != end - next;
	return end;
}

/* The database must not be able to withhold entries by passing them off as pruned. */
static bool is_pruned(const struct shared_audit *audit, uint64_t from, uint64_t to)
{
	for (const struct audit_epoch *epoch = audit->epochs; epoch->number < audit->epoch; epoch++)
		if (!epoch->prunes && epoch->first < to && epoch[1].first > from)
			return false;
	return to % TILE_WIDTH == 0 && to <= audit->epochs[audit->epoch].first;
}

/* Entries `from` to before `to`, which lie in one bundle. */
static int read_slice(struct shared_audit *audit, uint64_t from, uint64_t to)
{
	struct sealer_slice *slice = &audit->mirror.slice;
	int count = pg_query(
		&audit->db,
		"SELECT first, entries, leaves FROM counterfoil.audit_chunk WHERE first < $2"
		" AND first >= (SELECT max(first) FROM counterfoil.audit_chunk WHERE first <= $1)"
		" ORDER BY first",
		PG_VALUES(PG(from), PG(to)));
	uint64_t next = from;

	if (count < 0)
		return count;
	sealer_slice_clear(slice);
	for (int i = 0; i < count; i++)
		next = add_chunk(slice, audit->db.rows, i, next, to);
	if (slice->entries.is_spoiled || slice->leaves.is_spoiled)
		return audit_refuse(audit, "out of memory");
	if (!slice->is_pruned)
		buf_clear(&slice->leaves); /* the sealer hashes the entries itself */
	if (next == to && (!slice->is_pruned || is_pruned(audit, from, to)))
		return 0;
	if (pg_query(&audit->db, "SELECT FROM counterfoil.audit_tip WHERE epoch_revision = $1",
		     PG_VALUES(PG(audit->epoch_revision))) != 1)
		return FAIL_BUSY; /* pruned since the epochs were loaded */
	return audit_refuse(
		audit,
		"tampered: audit entries from %" PRIu64
		" on are missing or modified in the database; restore them from a backup",
		from);
}

static bool is_checkpoint_due(const struct shared_audit *audit, const struct sealer_look *look)
{
	const struct store_audit *settings = &audit->cluster->options.audit;
	int64_t age_ms = env_monotonic_ms(&env_machine) - audit->mirror.signed_ms;

	return look->sealed < audit->epochs[audit->epoch].first ||
	       age_ms >= settings->checkpoint_interval_ms ||
	       (age_ms >= BUSY_CHECKPOINT_MS &&
		audit->tip.frontier.size - look->sealed >= settings->checkpoint_entries);
}

static int refuse_stopped(struct shared_audit *audit, const struct sealer_look *look)
{
	if (look->write_error)
		return audit_refuse(audit,
				    "cannot write to %s: %s; free space or repair the disk. The "
				    "entries are safe in the database",
				    audit->log_path, strerror(look->write_error));
	return audit_refuse(audit,
			    "%s does not match the audit log in the database; if the database was "
			    "restored or lost commits, run counterfoil restore --in-place --config "
			    "FILE and use a new data directory",
			    audit->log_path);
}

static int copy_entries(struct shared_audit *audit, bool must_sign, int64_t until_ms,
			struct sealer_look *look)
{
	struct audit_mirror *mirror = &audit->mirror;
	uint64_t size = audit->tip.frontier.size;

	for (;;) {
		uint64_t end;
		bool signs;
		int r;

		sealer_wait(mirror->sealer, look);
		if (!look->has_room)
			return refuse_stopped(audit, look);
		end = (look->next / TILE_WIDTH + 1) * TILE_WIDTH;
		signs = end > size;
		if (look->sealed == size ||
		    (signs && !must_sign && !is_checkpoint_due(audit, look)))
			return 0;
		if (!signs && env_monotonic_ms(&env_machine) > until_ms)
			return 1;
		r = read_slice(audit, look->next, signs ? size : end);
		if (r != 0)
			return r;
		if (mirror->slice.is_pruned && look->sealed < mirror->turn_first)
			return reopen(audit, false) == 0
				       ? 1
				       : FAIL_CONFIG; /* skip the old key's turn */
		if (signs) {
			mirror->slice.has_root = true;
			tip_root(&audit->tip, &mirror->slice.root);
			mirror->signed_ms = env_monotonic_ms(&env_machine);
		}
		sealer_give(mirror->sealer, &mirror->slice, signs);
	}
}

/* Entries go only after a checkpoint covers the entry that allows it. */
static void prune(struct shared_audit *audit, uint64_t published)
{
	struct audit_mirror *mirror = &audit->mirror;

	for (; mirror->next_prune < audit->epoch; mirror->next_prune++) {
		const struct audit_epoch *epoch = &audit->epochs[mirror->next_prune];

		if (!epoch->prunes)
			continue;
		if ((uint64_t)epoch->erased >= published || !sealer_has_pruned(mirror->sealer))
			return;
		sealer_prune(mirror->sealer, epoch->first, epoch[1].first);
	}
}

void audit_mirror_finish_pruning(struct shared_audit *audit)
{
	struct audit_mirror *mirror = &audit->mirror;
	struct sealer_look look;

	sealer_wait(mirror->sealer, &look);
	for (uint32_t i = 0; i < audit->epoch && sealer_wait_pruned(mirror->sealer); i++)
		prune(audit, look.sealed);
}

/* Between its retries a failing sealer looks healthy, so only a new checkpoint proves it. */
static void track_health(struct shared_audit *audit, int r, const struct sealer_look *look)
{
	struct audit_mirror *mirror = &audit->mirror;

	if (r == FAIL_CONFIG)
		mirror->is_broken = true;
	if (r < 0)
		return;
	if (look->sealed > mirror->published || look->sealed == audit->tip.frontier.size)
		mirror->is_broken = false;
	mirror->published = look->sealed;
}

int audit_mirror_update(struct shared_audit *audit, bool must_sign, int64_t budget_ms)
{
	const struct store_audit *settings = &audit->cluster->options.audit;
	struct audit_mirror *mirror = &audit->mirror;
	int64_t now_ms = env_monotonic_ms(&env_machine);
	int r = prepare_sealer(audit);
	bool needs_anchors = audit->term && !mirror->has_anchors &&
			     now_ms >= mirror->anchor_retry_ms &&
			     (settings->anchor_count || settings->witness_count);
	struct sealer_look look = {0};

	if (r == 0)
		r = copy_entries(audit, must_sign || needs_anchors, now_ms + budget_ms, &look);
	track_health(audit, r, &look);
	if (r == 0 && needs_anchors) {
		r = reopen(audit, true);
		mirror->anchor_retry_ms = r == 0 ? 0 : now_ms + ANCHOR_RETRY_MS;
	}
	if (r == 0)
		prune(audit, look.sealed);
	return r;
}

/*
 * The shared audit log's keys (audit/format/epoch.h).
 *
 * They are kept in audit_epoch or in the key directory. There, each epoch has a subdirectory named
 * after its verifier key, so two gateways that rotate at once cannot overwrite each other. Data and
 * verifier keys are copied into the data directory for readers; signing keys stay in memory. Files
 * are erased only after the entry that says so is replicated.
 */
#include "store/cluster/audit.h"

#include "audit/format/epoch.h"
#include "base/err.h"

#include <errno.h>
#include <inttypes.h>
#include <sodium.h>
#include <stdio.h>
#include <stdlib.h>

enum {
	BINDING_SIZE = 64,
	SEALED_MAX = NOTE_KEY_MAX + VAULT_OVERHEAD,
	NAME_BYTES = 8,
	PRUNE_STEP = 32 * TILE_WIDTH,
};

static struct vault_place verifier_place(const struct audit_epoch *epoch, char name[BINDING_SIZE])
{
	snprintf(name, BINDING_SIZE, "%" PRIu64 " %" PRId64 " %d", epoch->first, epoch->erased,
		 epoch->prunes);
	return (struct vault_place){"audit verifier", epoch->number, str_from(name)};
}

static struct vault_place key_place(const struct audit_epoch *epoch, bool is_seed)
{
	return (struct vault_place){.kind = is_seed ? "audit seed" : "audit data key",
				    .number = epoch->number};
}

/* False: there is no key directory. */
static bool shared_folder(const struct shared_audit *audit, const struct audit_epoch *epoch,
			  char out[PATH_MAX])
{
	struct str directory = audit->cluster->options.key_directory;
	char key[NOTE_KEY_MAX], name[2 * NAME_BYTES + 1] = "";
	struct hash digest;

	note_verifier_write(&epoch->verifier, key);
	hash_bytes(key, strlen(key), &digest);
	hex_write(digest.bytes, NAME_BYTES, name);
	snprintf(out, PATH_MAX, "%.*s/%" PRIu32 "-%s", STR_ARG(directory), epoch->number, name);
	return directory.len != 0;
}

/* -- loading ----------------------------------------------------------------------- */

/* Decrypt at most `size` bytes into `out`. */
static int unseal(struct shared_audit *audit, struct vault_place place, struct str sealed,
		  void *out, size_t size)
{
	if (audit_key_unseal(audit->cluster->vault, place, sealed, out, size))
		return 0;
	return audit_refuse(audit,
			    "tampered: audit epoch %" PRId64
			    " was modified in the database; restore it from a backup",
			    place.number);
}

static int read_keys(struct shared_audit *audit, const struct audit_epoch *epoch,
		     struct str data_key, const struct str *seed, struct audit_keys *out_keys)
{
	struct vault *vault = audit->cluster->vault;
	uint8_t secret[ENTRY_KEY_SIZE] = {0};
	char folder[PATH_MAX], why[PG_WHY_SIZE] = "the audit keys are not in the database";
	int r = KEYS_ABSENT;

	if (data_key.len) {
		r = unseal(audit, key_place(epoch, false), data_key, secret, sizeof(secret));
		entry_key_init(&out_keys->data, secret);
		sodium_memzero(secret, sizeof(secret));
		if (r == 0 && seed)
			r = unseal(audit, key_place(epoch, true), *seed, out_keys->seed,
				   NOTE_SEED_SIZE);
		return r;
	}
	if (shared_folder(audit, epoch, folder))
		r = audit_data_key_read(folder, vault, epoch->number, &out_keys->data, why,
					sizeof(why));
	if (r == 0 && seed)
		r = audit_seed_read(folder, vault, epoch->number, out_keys->seed, why, sizeof(why));
	if (r != 0)
		return audit_refuse(
			audit,
			"%s; set audit.key_directory to the directory that the other gateways use",
			why);
	return 0;
}

static void erase_files(struct shared_audit *audit, const struct audit_epoch *epoch,
			const char *folder)
{
	if ((audit_seed_erase(folder, epoch->number) != 0 ||
	     (epoch->erased >= 0 && audit_data_key_erase(folder, epoch->number) != 0)) &&
	    errno != ENOENT)
		log_note(audit->cluster->options.log, LOG_ERROR, "audit_key_not_erased", "why",
			 strerror(errno));
}

static int update_files(struct shared_audit *audit, const struct audit_epoch *epoch,
			const struct entry_key *data_key, bool has_ended)
{
	struct vault *vault = audit->cluster->vault;
	char folder[PATH_MAX], *why = audit->db.why;
	struct entry_key copy;
	int r = audit_vkey_write(audit->keys_path, epoch->number, &epoch->verifier, why,
				 PG_WHY_SIZE);

	if (r == 0 && epoch->erased < 0 &&
	    audit_data_key_read(audit->keys_path, vault, epoch->number, &copy, why, PG_WHY_SIZE) !=
		    0)
		r = audit_keys_write(audit->keys_path, vault, epoch->number, NULL, data_key, why,
				     PG_WHY_SIZE);
	entry_key_fini(&copy);
	if (has_ended)
		erase_files(audit, epoch, audit->keys_path);
	if (has_ended && shared_folder(audit, epoch, folder))
		erase_files(audit, epoch, folder);
	return r;
}

static int load_epoch(struct shared_audit *audit, int row, struct audit_epoch *epoch,
		      struct audit_keys *out_keys)
{
	bool has_ended = row + 1 < PQntuples(audit->db.rows);
	struct str verifier = {0}, seed = {0}, data_key = {0};
	char name[BINDING_SIZE], key[NOTE_KEY_MAX + 1] = "";
	int r;

	epoch->number = (uint32_t)row;
	if (pg_read(audit->db.rows, row, NULL,
		    PG_VALUES(PG(epoch->first), PG(epoch->begun_ms), PG(epoch->erased),
			      PG(epoch->prunes), PG(epoch->pruned_to), PG(verifier), PG(seed),
			      PG(data_key))) != 0)
		return FAIL_STORE;
	r = unseal(audit, verifier_place(epoch, name), verifier, key, NOTE_KEY_MAX);
	if (r == 0 && !note_verifier_read(str_from(key), &epoch->verifier))
		r = audit_refuse(audit, "audit epoch %d has an invalid verifier key", row);
	if (r == 0 && (epoch->erased < 0 || !has_ended))
		r = read_keys(audit, epoch, data_key, has_ended ? NULL : &seed, out_keys);
	return r;
}

int audit_epochs_load(struct shared_audit *audit, int64_t revision)
{
	int count = pg_query(
		&audit->db,
		"SELECT first, begun_ms, erased, prunes, pruned_to, verifier, seed, data_key"
		" FROM counterfoil.audit_epoch, counterfoil.audit_tip"
		" WHERE epoch_revision = $1 ORDER BY epoch LIMIT $2",
		PG_VALUES(PG(revision), PG_NUM(STORE_EPOCHS_MAX)));
	struct audit_keys keys = {0};
	struct audit_epoch *epochs;
	int r;

	if (count <= 0)
		return count < 0 ? count : FAIL_BUSY;
	epochs = calloc((size_t)count, sizeof(*epochs));
	if (!epochs)
		return fail(FAIL_MEMORY);
	/* Authenticate the newest epoch before erasing the signing keys that it replaces. */
	r = load_epoch(audit, count - 1, &epochs[count - 1], &keys);
	for (int i = 0; r == 0 && i < count; i++) {
		r = load_epoch(audit, i, &epochs[i], &keys);
		if (r == 0)
			r = update_files(audit, &epochs[i], &keys.data, i + 1 < count);
	}
	if (r == 0) {
		require(note_signer_init(&audit->signer, str_from(epochs->verifier.name),
					 keys.seed));
		pthread_mutex_lock(&audit->lock);
		audit->epoch = (uint32_t)count - 1;
		audit->data_key = keys.data;
		pthread_mutex_unlock(&audit->lock);
		free(audit->epochs);
		audit->epochs = epochs;
		audit->epoch_revision = revision;
		audit->mirror.next_prune = 0;
	} else {
		free(epochs);
	}
	audit_keys_fini(&keys);
	return r;
}

/* -- changing ---------------------------------------------------------------------- */

int audit_epoch_put(struct shared_audit *audit, const struct audit_epoch *epoch,
		    const uint8_t *seed, const struct entry_key *data_key)
{
	char folder[PATH_MAX], name[BINDING_SIZE], key[NOTE_KEY_MAX];
	bool is_shared = shared_folder(audit, epoch, folder);
	struct vault *vault = audit->cluster->vault;
	[[gnu::cleanup(buf_fini)]] struct buf verifier = {.max = SEALED_MAX};
	[[gnu::cleanup(buf_fini)]] struct buf sealed_seed = {.max = SEALED_MAX};
	[[gnu::cleanup(buf_fini)]] struct buf sealed_key = {.max = SEALED_MAX};
	int r = 0;

	note_verifier_write(&epoch->verifier, key);
	vault_seal(vault, verifier_place(epoch, name), str_from(key), &verifier);
	if (data_key && is_shared)
		r = audit_keys_write(folder, vault, epoch->number, seed, data_key, audit->db.why,
				     PG_WHY_SIZE);
	if (data_key && !is_shared)
		vault_seal(vault, key_place(epoch, false),
			   str_of((const char *)data_key->secret, ENTRY_KEY_SIZE), &sealed_key);
	if (seed && !is_shared)
		vault_seal(vault, key_place(epoch, true),
			   str_of((const char *)seed, NOTE_SEED_SIZE), &sealed_seed);
	if (verifier.is_spoiled || sealed_seed.is_spoiled || sealed_key.is_spoiled)
		r = audit_refuse(audit, "out of memory");
	pg_send(&audit->db, "DELETE FROM counterfoil.audit_epoch WHERE epoch = $1",
		PG_VALUES(PG(epoch->number)));
	pg_send(&audit->db,
		"INSERT INTO counterfoil.audit_epoch"
		" VALUES ($1, $2, $3, $4, $5 = 1, 0, $6, $7, $8)",
		PG_VALUES(PG(epoch->number), PG(epoch->first), PG(epoch->begun_ms),
			  PG(epoch->erased), PG(epoch->prunes), PG_STR(buf_str(&verifier)),
			  PG_STR(buf_str(&sealed_seed)), PG_STR(buf_str(&sealed_key))));
	return r;
}

/* Commit the draft with a new epoch, or with an erased one if `keys` is NULL. */
static int commit_epoch(struct shared_audit *audit, const struct audit_epoch *epoch,
			const struct audit_keys *keys)
{
	int r = audit_draft_send(audit, true);

	if (r == 0)
		r = pg_wait(&audit->db); /* a lost race must not leave key files behind */
	if (r == 0) {
		pg_send(&audit->db,
			keys ? "UPDATE counterfoil.audit_epoch SET seed = '' WHERE epoch = $1 - 1"
			     : "SELECT counterfoil.audit_retire($1)",
			PG_VALUES(PG(epoch->number)));
		r = audit_epoch_put(audit, epoch, keys ? keys->seed : NULL,
				    keys ? &keys->data : NULL);
	}
	if (r == 0)
		return audit_commit(audit);
	pg_rollback(&audit->db);
	return r;
}

static void make_epoch(struct str origin, uint32_t number, struct audit_epoch *out_epoch,
		       struct audit_keys *out_keys)
{
	uint8_t secret[ENTRY_KEY_SIZE];
	struct note_signer signer;

	env_random(&env_machine, secret, sizeof(secret));
	entry_key_init(&out_keys->data, secret);
	env_random(&env_machine, out_keys->seed, NOTE_SEED_SIZE);
	require(note_signer_init(&signer, origin, out_keys->seed));
	*out_epoch = (struct audit_epoch){.number = number,
					  .begun_ms = env_wall_ms(&env_database),
					  .erased = -1,
					  .verifier = signer.verifier};
	note_signer_fini(&signer);
	sodium_memzero(secret, sizeof(secret));
}

int audit_epochs_create(struct shared_audit *audit)
{
	struct str origin = audit->cluster->options.audit.origin;
	char generated[BINDING_SIZE];
	struct audit_epoch epoch;
	struct audit_keys keys;
	uint64_t random;
	int r;

	env_random(&env_machine, &random, sizeof(random));
	snprintf(generated, sizeof(generated), "counterfoil.%016" PRIx64, random);
	make_epoch(origin.len ? origin : str_from(generated), 0, &epoch, &keys);
	audit_draft_begin(audit);
	r = commit_epoch(audit, &epoch, &keys);
	audit_keys_fini(&keys);
	return r;
}

static void add_text(struct shared_audit *audit, enum entry_type type)
{
	audit_draft_add(audit, type, env_wall_ms(&env_database), buf_str(&audit->draft.text));
	buf_clear(&audit->draft.text);
}

static void begin_change(struct shared_audit *audit, const struct store_command *command,
			 const char *event, uint32_t epoch)
{
	audit_draft_begin(audit);
	epoch_event_write(event, epoch, command->operation.decided_by, command->operation.reason,
			  &audit->draft.text);
	add_text(audit, ENTRY_ADMINISTRATION);
}

static void add_note(struct shared_audit *audit, enum entry_type type,
		     const struct audit_epoch *next)
{
	struct epoch_note note = {.epoch = audit->epoch,
				  .seq = audit->draft.tip.frontier.size,
				  .next = next->verifier,
				  .first_seq = audit->epochs[audit->epoch].first};

	tip_root(&audit->draft.tip, &note.root);
	if (epoch_note_write(type, &note, &audit->signer, &audit->draft.text) != 0)
		audit->draft.failure = FAIL_MEMORY;
	add_text(audit, type);
}

static int rotate(struct shared_audit *audit, struct store_command *command)
{
	struct audit_epoch next;
	struct audit_keys keys;
	int r;

	if (audit->epoch + 1 >= STORE_EPOCHS_MAX)
		return STORE_FULL;
	make_epoch(str_from(audit->signer.verifier.name), audit->epoch + 1, &next, &keys);
	begin_change(audit, command, "epoch_ended", audit->epoch);
	add_note(audit, ENTRY_CERTIFICATE, &next);
	add_note(audit, ENTRY_SEAL, &next);
	next.first = audit->draft.tip.frontier.size;
	r = commit_epoch(audit, &next, &keys);
	command->epoch.log_epoch = next.number;
	audit_keys_fini(&keys);
	return r;
}

static int erase(struct shared_audit *audit, const struct store_command *command)
{
	struct audit_epoch epoch;
	struct entry_key key;
	int64_t range[2];
	bool has_key;

	if (command->epoch.log_epoch >= audit->epoch)
		return STORE_LOST;
	epoch = audit->epochs[command->epoch.log_epoch];
	if (epoch.erased >= 0)
		return STORE_EXISTS;
	range[0] = (int64_t)epoch.first;
	range[1] = (int64_t)audit->epochs[epoch.number + 1].first;
	has_key = audit_data_key_read(audit->keys_path, audit->cluster->vault, epoch.number, &key,
				      audit->db.why, PG_WHY_SIZE) == 0;
	begin_change(audit, command, "audit_key_erased", epoch.number);
	epoch.erased = (int64_t)audit->draft.tip.frontier.size;
	epoch.prunes = command->epoch.prunes;
	epoch_erasure_write(epoch.number, has_key ? &key : NULL, epoch.prunes ? range : NULL,
			    &audit->draft.text);
	add_text(audit, ENTRY_KEY_ERASED);
	entry_key_fini(&key);
	return commit_epoch(audit, &epoch, NULL);
}

int audit_epochs_change(struct shared_audit *audit, struct store_command *command)
{
	return command->kind == STORE_ROTATE ? rotate(audit, command) : erase(audit, command);
}

/* Prune the next few bundles that end in this epoch and start at or after entry `expired_from`. */
static int prune(struct shared_audit *audit, struct audit_epoch *epoch, uint64_t expired_from)
{
	uint64_t from = epoch->first / TILE_WIDTH * TILE_WIDTH;
	uint64_t to = epoch[1].first / TILE_WIDTH * TILE_WIDTH;
	int r;

	if (from < expired_from)
		from += TILE_WIDTH;
	if (from < epoch->pruned_to)
		from = epoch->pruned_to;
	if (from >= to)
		return 0;
	if (to > from + PRUNE_STEP)
		to = from + PRUNE_STEP;
	pg_begin(&audit->db);
	pg_send(&audit->db,
		"UPDATE counterfoil.audit_chunk SET entries = ''"
		" WHERE first >= $1 AND first < $2 AND NOT has_plaintext",
		PG_VALUES(PG(from), PG(to)));
	pg_send(&audit->db, "UPDATE counterfoil.audit_epoch SET pruned_to = $2 WHERE epoch = $1",
		PG_VALUES(PG(epoch->number), PG(to)));
	r = pg_commit(&audit->db);
	if (r == 0)
		epoch->pruned_to = to;
	return r;
}

static bool has_elapsed(int64_t since_ms, int64_t period_ms)
{
	return period_ms && time_add(since_ms, period_ms) <= env_wall_ms(&env_database);
}

int audit_epochs_maintain(struct shared_audit *audit)
{
	const struct store_audit *settings = &audit->cluster->options.audit;
	struct store_command command = {.epoch.prunes = true};
	uint64_t expired_from = 0;
	int r = 0;

	for (uint32_t i = 0; r == 0 && i < audit->epoch; i++) {
		struct audit_epoch *epoch = &audit->epochs[i];

		command.epoch.log_epoch = i;
		if (epoch->erased < 0 && has_elapsed(epoch[1].begun_ms, settings->keep_ms))
			return erase(audit, &command);
		if (epoch->prunes)
			r = prune(audit, epoch, expired_from);
		else
			expired_from = epoch[1].first;
	}
	if (r == 0 && has_elapsed(audit->epochs[audit->epoch].begun_ms, settings->rotate_ms))
		r = rotate(audit, &command);
	return r < 0 ? r : 0;
}

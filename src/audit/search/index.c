/* Building and reading the audit index (index.h). */
#include "audit/search/index.h"

#include "audit/files/disk.h"
#include "audit/files/keys.h"
#include "base/err.h"
#include "base/file_owner.h"

#include <endian.h>
#include <fcntl.h>
#include <inttypes.h>
#include <limits.h>
#include <pthread.h>
#include <sodium.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

enum {
	FILTER_BITS = 8192,
	DRAFTS = 512,	       /* a few seconds at full load */
	NOTE_DELAY_MS = 60000, /* a replay is logged some time after it happened */
	SUBKEY_SIZE = crypto_shorthash_KEYBYTES,
};

/* Integers are little-endian. All zero: the bundle must be read. */
struct record {
	uint8_t mac[crypto_shorthash_BYTES];
	uint64_t bundle, epoch, first_ms, last_ms;
	struct hash last_leaf;
	uint8_t filter[FILTER_BITS / 8];
};

struct subkeys {
	uint8_t mac[SUBKEY_SIZE], filter[SUBKEY_SIZE];
};

struct index_drafts {
	struct subkeys subkeys;
	struct record open; /* its last_leaf is that of its newest entry */
	pthread_mutex_t lock;
	struct record done[DRAFTS];
};

struct audit_index {
	struct log_folder log, data;
	char keys[PATH_MAX];
	struct vault *vault;

	uint64_t epoch; /* of the keys below */
	bool has_key;
	struct entry_key key;
	struct subkeys subkeys;

	uint64_t segment; /* of the fields below */
	char path[64];
	struct hash last_leaf;
	struct record records[INDEX_BUNDLES];

	struct buf file, text;
};

struct audit_index *audit_index_open(const char *data, struct vault *vault)
{
	struct audit_index *index = calloc(1, sizeof(*index));
	char path[PATH_MAX];

	if (!index)
		return NULL;
	index->vault = vault;
	index->epoch = index->segment = UINT64_MAX;
	index->log.fd = index->data.fd = -1;
	buf_init(&index->file, TILE_BUNDLE_MAX);
	buf_init(&index->text, ENTRY_TEXT_MAX);
	snprintf(index->keys, sizeof(index->keys), "%s/keys", data);
	snprintf(path, sizeof(path), "%s/audit", data);
	if (log_folder_open(&index->log, path) == 0 && log_folder_open(&index->data, data) == 0)
		return index;
	audit_index_close(index);
	return NULL;
}

void audit_index_close(struct audit_index *index)
{
	if (!index)
		return;
	log_folder_close(&index->log);
	log_folder_close(&index->data);
	buf_fini(&index->file);
	buf_fini_wiped(&index->text);
	sodium_memzero(index, sizeof(*index));
	free(index);
}

static void derive_subkeys(const struct entry_key *key, struct subkeys *out)
{
	crypto_kdf_derive_from_key((uint8_t *)out, sizeof(*out), 1, "cf-index", key->secret);
}

static bool use_epoch(struct audit_index *index, uint64_t epoch)
{
	char why[512];

	if (index->epoch == epoch)
		return index->has_key;
	index->epoch = epoch;
	index->has_key = audit_data_key_read(index->keys, index->vault, (uint32_t)epoch,
					     &index->key, why, sizeof(why)) == 0;
	derive_subkeys(&index->key, &index->subkeys);
	return index->has_key;
}

static void record_mac(const struct audit_index *index, const struct record *record, uint8_t *out)
{
	crypto_shorthash(out, (const uint8_t *)record + sizeof(record->mac),
			 sizeof(*record) - sizeof(record->mac), index->subkeys.mac);
}

/* Whether all bits of the term were set. With `sets`, they are afterwards. */
static bool probe_filter(const struct subkeys *subkeys, struct record *record, struct str term,
			 bool sets)
{
	uint8_t hash[crypto_shorthash_siphashx24_BYTES];
	bool has_all = true;

	/* Only the prefix is the same with and without JSON escaping. */
	crypto_shorthash_siphashx24(hash, (const uint8_t *)term.at, str_plain_prefix(term),
				    subkeys->filter);
	for (size_t i = 0; i < sizeof(hash); i += 2) {
		unsigned bit = ((unsigned)hash[i] << 8 | hash[i + 1]) % FILTER_BITS;

		has_all = has_all && record->filter[bit / 8] >> bit % 8 & 1;
		record->filter[bit / 8] |= (uint8_t)((unsigned)sets << bit % 8);
	}
	return has_all;
}

static int read_whole_tile(struct audit_index *index, bool is_entries, uint64_t bundle)
{
	return log_read_tile(&index->log.reader, &(struct tile){is_entries, 0, bundle, TILE_WIDTH},
			     &index->file);
}

static uint64_t last_bundle(uint64_t segment)
{
	return (segment + 1) * INDEX_BUNDLES - 1;
}

/* False if the segment has no file of the right size. */
static bool load_segment(struct audit_index *index, uint64_t segment)
{
	index->segment = segment;
	snprintf(index->path, sizeof(index->path), "audit-index/%" PRIu64, segment);
	memset(index->records, 0, sizeof(index->records));
	if (read_whole_tile(index, false, last_bundle(segment)) != 0 ||
	    !tile_node(buf_str(&index->file), 0, TILE_WIDTH - 1, &index->last_leaf))
		return false;
	if (log_read(&index->data.reader, index->path, &index->file) != 0 ||
	    index->file.len != sizeof(index->records))
		return false;
	memcpy(index->records, index->file.at, sizeof(index->records));
	return true;
}

static bool is_valid(struct audit_index *index, uint64_t bundle)
{
	const struct record *record = &index->records[bundle % INDEX_BUNDLES];
	uint8_t mac[sizeof(record->mac)];

	if (le64toh(record->bundle) != bundle ||
	    !hash_equal(&record->last_leaf, &index->last_leaf) ||
	    !use_epoch(index, le64toh(record->epoch)))
		return false;
	record_mac(index, record, mac);
	return sodium_memcmp(mac, record->mac, sizeof(mac)) == 0;
}

bool audit_index_skips(struct audit_index *index, const struct index_query *query, uint64_t bundle)
{
	struct record *record;

	if (!index || (!query->term.len && !query->from_ms && !query->to_ms))
		return false;
	if (index->segment != bundle / INDEX_BUNDLES)
		load_segment(index, bundle / INDEX_BUNDLES);
	if (!is_valid(index, bundle))
		return false;
	record = &index->records[bundle % INDEX_BUNDLES];
	return (int64_t)le64toh(record->last_ms) < query->from_ms ||
	       (query->to_ms &&
		(int64_t)le64toh(record->first_ms) - NOTE_DELAY_MS >= query->to_ms) ||
	       (query->term.len && !probe_filter(&index->subkeys, record, query->term, false));
}

/* An entry is a flat JSON object without white space, so its terms are found without parsing it. */
static void add_terms(const struct subkeys *subkeys, struct record *record, struct str text)
{
	const struct str suffixes[] = {STR("operation\":\""), STR("token\":\""),
				       STR("reference\":\"")};
	const char *end = text.at + text.len;

	for (const char *at = text.at; (at = memchr(at, ':', (size_t)(end - at))) && at + 2 < end;
	     at++) {
		const char *value = at + 2;

		for (size_t i = 0; i < sizeof(suffixes) / sizeof(suffixes[0]); i++) {
			size_t len = suffixes[i].len;

			if ((size_t)(value - text.at) >= len && *(value - len) == *suffixes[i].at &&
			    memcmp(value - len, suffixes[i].at, len) == 0)
				probe_filter(subkeys, record, str_of(value, (size_t)(end - value)),
					     true);
		}
	}
}

static void add_entry(const struct subkeys *subkeys, struct record *record,
		      const struct entry *entry, struct str text)
{
	if (entry->seq % TILE_WIDTH == 0)
		*record = (struct record){.bundle = htole64(entry->seq / TILE_WIDTH),
					  .epoch = htole64(entry->epoch),
					  .first_ms = UINT64_MAX};
	add_terms(subkeys, record, text);
	if (entry->time_ms < le64toh(record->first_ms))
		record->first_ms = htole64(entry->time_ms);
	if (entry->time_ms > le64toh(record->last_ms))
		record->last_ms = htole64(entry->time_ms);
}

/* False unless the bundle is complete and encrypted under one available key. */
static bool build_record(struct audit_index *index, uint64_t bundle, struct record *record)
{
	struct str rest, bytes;
	struct entry entry;
	const char *why;

	if (read_whole_tile(index, true, bundle) != 0)
		return false;
	rest = buf_str(&index->file);
	for (uint64_t i = 0; i < TILE_WIDTH; i++) {
		buf_clear(&index->text);
		if (!bundle_next(&rest, &bytes) || entry_read(bytes, &entry, &why) != 0 ||
		    !entry.is_encrypted || entry.seq != bundle * TILE_WIDTH + i ||
		    (i == 0 && !use_epoch(index, entry.epoch)) ||
		    entry_open(bytes, &index->key, &index->text) != 0 || !index->text.len)
			return false;
		add_entry(&index->subkeys, record, &entry, buf_str(&index->text));
	}
	return true;
}

struct index_drafts *index_drafts_new(void)
{
	struct index_drafts *drafts = calloc(1, sizeof(*drafts));

	if (drafts)
		pthread_mutex_init(&drafts->lock, NULL);
	return drafts;
}

void index_drafts_free(struct index_drafts *drafts)
{
	if (!drafts)
		return;
	pthread_mutex_destroy(&drafts->lock);
	sodium_memzero(&drafts->subkeys, sizeof(drafts->subkeys));
	free(drafts);
}

void index_drafts_add(struct index_drafts *drafts, const struct entry *entry,
		      const struct entry_key *key, struct str text, const struct hash *leaf)
{
	if (entry->seq % TILE_WIDTH == 0) {
		derive_subkeys(key, &drafts->subkeys);
	} else if (!hash_equal(&entry->prev, &drafts->open.last_leaf)) {
		drafts->open.last_leaf = (struct hash){0};
		sodium_memzero(&drafts->subkeys, sizeof(drafts->subkeys));
		return;
	}
	add_entry(&drafts->subkeys, &drafts->open, entry, text);
	drafts->open.last_leaf = *leaf;
	if ((entry->seq + 1) % TILE_WIDTH)
		return;
	pthread_mutex_lock(&drafts->lock);
	drafts->done[entry->seq / TILE_WIDTH % DRAFTS] = drafts->open;
	pthread_mutex_unlock(&drafts->lock);
}

static bool take_draft(struct audit_index *index, struct index_drafts *drafts, uint64_t bundle,
		       struct record *record)
{
	struct hash leaf;

	if (!drafts)
		return false;
	pthread_mutex_lock(&drafts->lock);
	*record = drafts->done[bundle % DRAFTS];
	pthread_mutex_unlock(&drafts->lock);
	return record->last_ms && le64toh(record->bundle) == bundle &&
	       read_whole_tile(index, false, bundle) == 0 &&
	       tile_node(buf_str(&index->file), 0, TILE_WIDTH - 1, &leaf) &&
	       hash_equal(&leaf, &record->last_leaf) && use_epoch(index, le64toh(record->epoch));
}

static int write_segment(const struct audit_index *index)
{
	(void)file_owner_mkdir(index->data.fd, "audit-index");
	return disk_replace(index->data.fd, index->path,
			    str_of((const char *)index->records, sizeof(index->records)), 0600);
}

int audit_index_update(struct audit_index *index, uint64_t segment, struct index_drafts *drafts)
{
	bool has_changed = !load_segment(index, segment);
	char path[TILE_PATH_MAX];

	tile_path(&(struct tile){true, 0, last_bundle(segment), TILE_WIDTH}, path);
	if (faccessat(index->log.fd, path, F_OK, 0) != 0) {
		(void)unlinkat(index->data.fd, index->path, 0);
		return LOG_ABSENT;
	}
	for (uint64_t bundle = segment * INDEX_BUNDLES; bundle <= last_bundle(segment); bundle++) {
		struct record record = {0};

		if (is_valid(index, bundle) || !(take_draft(index, drafts, bundle, &record) ||
						 build_record(index, bundle, &record)))
			continue;
		record.last_leaf = index->last_leaf;
		record_mac(index, &record, record.mac);
		index->records[bundle % INDEX_BUNDLES] = record;
		has_changed = true;
	}
	return has_changed ? write_segment(index) : 0;
}

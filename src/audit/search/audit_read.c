/*
 * Going along the bundles of a published log, forwards (audit_read.h) or backwards (page.h).
 *
 * A gate that runs removes parts of bundles that newer ones have taken the place of, two
 * checkpoints later: where one is gone the newest checkpoint is read again.
 */
#include "audit/search/audit_read.h"

#include "audit/files/keys.h"
#include "audit/files/log_reader.h"
#include "audit/format/checkpoint.h"
#include "audit/format/cosignature.h"
#include "audit/format/tiles.h"
#include "audit/publish/prune.h"
#include "audit/search/page.h"
#include "base/err.h"
#include "base/explain.h"
#include "base/progress.h"

#include <inttypes.h>
#include <stdio.h>
#include <sys/param.h>

enum { PATH_MAX_SIZE = 4096, AGAIN_MAX = 10, RECORD_MEMORY = 16 << 20 };
enum { PRUNED_LOOKS = 32 }; /* on a page, skipping a pruned bundle counts as this many entries */

struct reader {
	struct audit_reading *reading;
	struct audit_page *page; /* if it goes backwards */
	struct log_folder folder;
	struct audit_index *index;
	bool has_last;		  /* the newest bundle is known to exist */
	char keys[PATH_MAX_SIZE]; /* their folder */
	struct entry_key key;	  /* of the epoch that was met last */
	uint32_t key_epoch;
	enum { KEY_UNASKED, KEY_THERE, KEY_MISSING } key_state;
	struct buf file, text;
	struct arena mem;
};

/* As far as it is published, or as bundles are read beyond that. */
static void set_size(struct reader *reader, uint64_t published)
{
	struct audit_reading *reading = reader->reading;

	reading->size = published < reading->rest_from ? reading->rest_from : published;
}

static int open_folder(const char *data, struct log_folder *folder)
{
	char path[AUDIT_PAGE_PATH_MAX];
	int r;

	if (snprintf(path, sizeof(path), "%s/audit", data) >= (int)sizeof(path))
		return FAIL_IO;
	r = log_folder_open(folder, path);
	return r == LOG_ABSENT ? AUDIT_PAGE_NO_LOG : r;
}

/* The file stays in `file`, and *out_checkpoint points into it. */
static int read_checkpoint(struct log_folder *folder, struct buf *file, struct note *out_note,
			   struct checkpoint *out_checkpoint)
{
	int r = log_read(&folder->reader, "checkpoint", file);

	if (r == LOG_ABSENT)
		return AUDIT_PAGE_NO_LOG;
	if (r != 0)
		return r < 0 ? r : FAIL_IO;
	if (!note_read(buf_str(file), out_note) || !checkpoint_read(out_note->text, out_checkpoint))
		return FAIL_IO;
	return 0;
}

/* 0, AUDIT_PAGE_NO_LOG, < 0. */
static int read_size(struct reader *reader)
{
	struct checkpoint checkpoint;
	struct note note;
	int r = read_checkpoint(&reader->folder, &reader->file, &note, &checkpoint);

	if (r == 0)
		set_size(reader, checkpoint.size);
	return r;
}

/* The whole bundle, else as much of it as the newest checkpoint has. */
static int read_bundle(struct reader *reader, uint64_t index)
{
	struct tile tile = {.is_entries = true, .index = index};
	int r = LOG_ABSENT;

	for (int i = 0; i < AGAIN_MAX && r == LOG_ABSENT; i++) {
		tile.width = TILE_WIDTH;
		r = log_read_tile(&reader->folder.reader, &tile, &reader->file);
		tile.width = tile_width(0, index, reader->reading->size);
		if (r != LOG_ABSENT || tile.width == TILE_WIDTH || !tile.width)
			break; /* 0: an older checkpoint has been put in place of the newest */
		r = log_read_tile(&reader->folder.reader, &tile, &reader->file);
		if (r == LOG_ABSENT && read_size(reader) != 0)
			break;
	}
	return r;
}

/* The data key of an epoch, which may be erased. NULL: it is not there. */
static const struct entry_key *key_of(struct reader *reader, uint32_t epoch)
{
	char why[512];

	if (reader->key_state == KEY_UNASKED || reader->key_epoch != epoch) {
		reader->key_epoch = epoch;
		reader->key_state = audit_data_key_read(reader->keys, reader->reading->vault, epoch,
							&reader->key, why, sizeof(why)) == 0
					    ? KEY_THERE
					    : KEY_MISSING;
	}
	return reader->key_state == KEY_THERE ? &reader->key : NULL;
}

static bool is_erased(const struct audit_reading *reading, uint32_t epoch)
{
	return epoch < AUDIT_EPOCHS_MAX && reading->erased_epochs[epoch / 8] >> epoch % 8 & 1;
}

static void open_text(struct reader *reader, struct str bytes, struct audit_record *record)
{
	const struct entry_key *key =
		record->entry.is_encrypted ? key_of(reader, record->entry.epoch) : NULL;

	buf_clear(&reader->text);
	arena_fini(&reader->mem);
	arena_init(&reader->mem, RECORD_MEMORY);
	*record = (struct audit_record){record->entry, STR(""), .bytes = bytes, .key = key};
	if (entry_open(bytes, key, &reader->text) != 0) {
		record->is_erased = !key && is_erased(reader->reading, record->entry.epoch);
		if (record->is_erased)
			reader->reading->erased++;
		else
			reader->reading->unreadable++;
		return;
	}
	record->text = buf_str(&reader->text);
	record->value = json_parse(record->text, &reader->mem);
}

static int tell(void *state, struct str bytes)
{
	struct reader *reader = state;
	struct audit_record record = {0};
	const char *why;

	if (entry_read(bytes, &record.entry, &why) != 0) {
		reader->reading->unreadable++;
		return 0;
	}
	open_text(reader, bytes, &record);
	return reader->reading->on_record(reader->reading->state, &record);
}

/* A whole bundle that is gone where later ones are there has been pruned: `audit verify` says
 * whether it may be. */
static bool is_pruned(struct reader *reader, uint64_t seq)
{
	uint64_t last = (reader->reading->size - 1) / TILE_WIDTH;

	reader->has_last = reader->has_last || read_bundle(reader, last) == 0;
	return seq % TILE_WIDTH == 0 && seq / TILE_WIDTH < last && reader->has_last;
}

/* The rest of the bundle in reader->file. *out_count of them were told. */
static int tell_bundle(struct reader *reader, uint64_t seq, uint64_t *out_count,
		       int (*told)(void *reader, struct str bytes))
{
	struct str rest = buf_str(&reader->file), entry;
	int r = 0;

	*out_count = 0;
	for (uint64_t i = 0; i < seq % TILE_WIDTH; i++)
		(void)bundle_next(&rest, &entry);
	while (r == 0 && seq + *out_count < reader->reading->size && bundle_next(&rest, &entry)) {
		r = told(reader, entry);
		++*out_count;
	}
	return r;
}

static int tell_kept(struct reader *reader, uint64_t index,
		     int (*told)(void *reader, struct str bytes))
{
	int r = prune_read_kept(&reader->folder.reader, index, &reader->file);
	struct str rest = buf_str(&reader->file), entry;

	while (r == 0 && bundle_next(&rest, &entry))
		r = entry.len ? told(reader, entry) : 0;
	return r;
}

static int read_entries(struct reader *reader, int (*told)(void *reader, struct str bytes))
{
	struct progress progress = {0};
	uint64_t seq = 0, count = 1;
	int r = 0;

	if (!reader->reading->hides_progress)
		progress_begin(&progress, "Reading audit entries", reader->reading->size);
	reader->reading->pruned = 0;
	while (r == 0 && seq < reader->reading->size && count) {
		if (seq % TILE_WIDTH == 0 &&
		    audit_index_skips(reader->index, &reader->reading->query, seq / TILE_WIDTH)) {
			seq += TILE_WIDTH;
			reader->reading->skipped = true;
			continue;
		}
		r = read_bundle(reader, seq / TILE_WIDTH);
		if (r == LOG_ABSENT && is_pruned(reader, seq)) {
			count = TILE_WIDTH;
			reader->reading->pruned += count;
			r = tell_kept(reader, seq / TILE_WIDTH, told);
		} else if (r == 0) {
			r = tell_bundle(reader, seq, &count, told);
		}
		seq += r == 0 ? count : 0;
		progress_add(&progress, seq - progress.done);
	}
	progress_end(&progress);
	if ((r == 0 && !count) || r == LOG_ABSENT || r == LOG_TOO_LARGE)
		return explain(FAIL_IO, reader->reading->why, AUDIT_WHY_MAX,
			       "entry %" PRIu64 " of the audit log cannot be found; see "
			       "counterfoil audit verify",
			       seq);
	return r;
}

/* Which epochs' keys are erased is said after their entries. */
static int note_erased(void *state, struct str bytes)
{
	struct reader *reader = state;
	struct audit_reading *reading = reader->reading;
	struct audit_record record = {0};
	int64_t epoch;
	const char *why;

	if (entry_read(bytes, &record.entry, &why) != 0 || record.entry.type != ENTRY_KEY_ERASED)
		return 0;
	open_text(reader, bytes, &record);
	epoch = json_member_integer(record.value, "erased_epoch", -1);
	if (epoch >= 0 && epoch < AUDIT_EPOCHS_MAX)
		reading->erased_epochs[epoch / 8] |= (uint8_t)(1 << epoch % 8);
	return 0;
}

/* Only where a key is missing; the log is read twice then. */
static int find_erased(struct reader *reader)
{
	struct note_verifier verifier;

	memset(reader->reading->erased_epochs, 0, sizeof(reader->reading->erased_epochs));
	for (uint32_t i = 0; i < AUDIT_EPOCHS_MAX && audit_vkey_read(reader->keys, i, &verifier);
	     i++)
		if (!key_of(reader, i))
			return read_entries(reader, note_erased);
	return 0;
}

/* 0; < 0, and the reading has the reason. */
static int open_log(struct reader *reader)
{
	const char *data = reader->reading->data;
	char path[PATH_MAX_SIZE], why[512] = "";
	struct note_verifier verifier;
	int r;

	r = audit_data_key_read(reader->keys, reader->reading->vault, 0, &reader->key, why,
				sizeof(why));
	/* Where there is a second epoch the first one's may be erased. */
	if (r < 0 || (r != 0 && !audit_vkey_read(reader->keys, 1, &verifier)))
		return explain(FAIL_IO, reader->reading->why, AUDIT_WHY_MAX, "%s", why);
	snprintf(path, sizeof(path), "%s/audit", data);
	r = log_folder_open(&reader->folder, path);
	if (r == 0) {
		r = read_size(reader);
		if (r == AUDIT_PAGE_NO_LOG) {
			set_size(reader, 0);
			return 0;
		}
	}
	if (r != 0)
		snprintf(reader->reading->why, AUDIT_WHY_MAX, "no readable audit log in %s", path);
	return r == 0 ? 0 : FAIL_IO;
}

static struct reader reader_of(struct audit_reading *reading)
{
	struct reader reader = {
		.reading = reading,
		.folder.fd = -1,
		.index = audit_index_open(reading->data, reading->vault),
		.file.max = TILE_BUNDLE_MAX,
		.text.max = ENTRY_TEXT_MAX,
	};

	snprintf(reader.keys, sizeof(reader.keys), "%s/keys", reading->data);
	return reader;
}

static void reader_fini(struct reader *reader)
{
	log_folder_close(&reader->folder);
	audit_index_close(reader->index);
	entry_key_fini(&reader->key);
	arena_fini(&reader->mem);
	buf_fini(&reader->text);
	buf_fini(&reader->file);
}

int audit_read(struct audit_reading *reading)
{
	[[gnu::cleanup(reader_fini)]] struct reader reader = reader_of(reading);
	int r;

	reading->size = reading->unreadable = reading->erased = reading->pruned = 0;
	reading->why[0] = '\0';
	r = open_log(&reader);
	if (r == 0)
		r = find_erased(&reader);
	if (r == 0)
		r = read_entries(&reader, tell);
	if (r == 0 && reading->read_rest)
		r = reading->read_rest(reading->state, reading->size, tell, &reader);
	return r;
}

int64_t audit_record_time(const struct audit_record *record)
{
	return json_member_integer(record->value, "at_ms", (int64_t)record->entry.time_ms);
}

bool audit_record_has(const struct audit_record *record, const char *names, struct str wanted)
{
	struct str rest = str_from(names), name;
	bool has = !wanted.len;

	while (!has && str_split(&rest, ' ', &name)) {
		const struct json_value *value = json_member(record->value, name);

		has = str_equal(wanted, json_str_at(value, STR("")));
		for (size_t i = 0; value && value->type == JSON_ARRAY && i < value->array.count;
		     i++)
			has |= str_equal(wanted, json_str_at(value->array.items[i], STR("")));
	}
	return has;
}

/* -- pages, newest first ----------------------------------------------------------- */

/* What is malformed is passed over: `audit verify` says so. */
static bool tell_page(struct reader *reader, struct str bytes)
{
	struct audit_record told = {0};
	const char *why;

	if (entry_read(bytes, &told.entry, &why) != 0)
		return true;
	open_text(reader, bytes, &told);
	return reader->page->on_entry(reader->page->state, &told);
}

/* The entries of one bundle below `before`, from the last on. False: that is enough. */
static bool tell_backwards(struct reader *reader, uint64_t first, uint64_t before, size_t *looks)
{
	struct str rest = buf_str(&reader->file), entries[TILE_WIDTH];
	size_t count = 0;

	while (count < TILE_WIDTH && first + count < before && bundle_next(&rest, &entries[count]))
		count++;
	while (count > 0) {
		if (*looks == 0)
			return false;
		--*looks;
		count--;
		reader->page->reached = first + count;
		if (!tell_page(reader, entries[count]))
			return false;
	}
	return true;
}

/* Whether an erased epoch follows one that can still be read. */
static bool is_erased_out_of_order(struct reader *reader)
{
	struct note_verifier verifier;
	bool has_readable = false;

	for (uint32_t epoch = 0; audit_vkey_read(reader->keys, epoch, &verifier); epoch++) {
		if (key_of(reader, epoch))
			has_readable = true;
		else if (has_readable)
			return true;
	}
	return false;
}

static int read_backwards(struct reader *reader)
{
	struct audit_page *page = reader->page;
	uint64_t before = MIN(page->before, reader->reading->size);
	size_t looks = page->looks;
	bool has_gap = false;

	page->reached = before;
	while (before > 0) {
		uint64_t index = (before - 1) / TILE_WIDTH;
		int r;

		if (audit_index_skips(reader->index, &page->query, index)) {
			page->reached = before = index * TILE_WIDTH;
			continue;
		}
		r = read_bundle(reader, index);
		if (r == LOG_ABSENT) { /* pruned */
			has_gap = has_gap || is_erased_out_of_order(reader);
			page->reached = before = has_gap ? index * TILE_WIDTH : 0;
			if (looks <= PRUNED_LOOKS)
				return 0;
			looks -= PRUNED_LOOKS;
			continue;
		}
		if (r != 0)
			return r == LOG_TOO_LARGE ? FAIL_IO : r;
		if (!tell_backwards(reader, index * TILE_WIDTH, before, &looks))
			return 0;
		before = index * TILE_WIDTH;
	}
	return 0;
}

int audit_page_read(struct audit_page *page)
{
	struct audit_reading reading = {.data = page->data, .vault = page->vault};
	[[gnu::cleanup(reader_fini)]] struct reader reader = reader_of(&reading);
	int r;

	reader.page = page;
	page->reached = 0;
	r = open_folder(page->data, &reader.folder);
	if (r == 0)
		r = read_size(&reader);
	if (r == 0)
		r = read_backwards(&reader);
	page->size = reading.size;
	return r;
}

/* Epochs follow one another, each with a key of its own. */
static bool is_signed(const char *data, const struct note *note, char out_vkey[NOTE_KEY_MAX])
{
	struct note_verifier verifier;
	char keys[AUDIT_PAGE_PATH_MAX];
	size_t which;

	snprintf(keys, sizeof(keys), "%s/keys", data);
	for (uint32_t epoch = 0; audit_vkey_read(keys, epoch, &verifier); epoch++) {
		if (note_check(note, &verifier, 1, &which) == NOTE_GOOD) {
			note_verifier_write(&verifier, out_vkey);
			return true;
		}
	}
	return false;
}

/* A cosignature that does not hold is none. */
static void look_for_witnesses(const struct note *note, const struct note_verifier *witnesses,
			       size_t count, struct audit_head *head)
{
	struct cosignature cosignature;

	for (size_t i = 0; i < count; i++)
		if (cosignature_check(note, &witnesses[i], &cosignature) == NOTE_GOOD)
			head->cosigned_s[i] = cosignature.time_s;
}

int audit_head_read(const char *data, const struct note_verifier *witnesses, size_t count,
		    struct audit_head *out_head)
{
	struct log_folder folder = {.fd = -1};
	struct checkpoint checkpoint;
	[[gnu::cleanup(buf_fini)]] struct buf file = {.max = NOTE_SIZE_MAX};
	struct note note;
	int r;

	require(count <= AUDIT_HEAD_WITNESSES_MAX);
	r = open_folder(data, &folder);
	if (r == 0)
		r = read_checkpoint(&folder, &file, &note, &checkpoint);
	if (r == 0) {
		*out_head = (struct audit_head){
			.size = checkpoint.size,
			.root = checkpoint.root,
		};
		out_head->is_signed = is_signed(data, &note, out_head->vkey);
		snprintf(out_head->origin, sizeof(out_head->origin), "%.*s",
			 STR_ARG(checkpoint.origin));
		look_for_witnesses(&note, witnesses, count, out_head);
	}
	log_folder_close(&folder);
	return r;
}

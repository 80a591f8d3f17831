/*
 * The table of keys.
 *
 * Two hash tables over the same entries: by digest, for who shows a key, and by id. A reader takes
 * the lock shared and copies what it wants into its own memory, so that no entry is held by
 * anybody. A digest is compared in constant time; the bucket it lies in says nothing of the text
 * that it is the SHA-256 of.
 */
#include "auth/callers.h"

#include "base/err.h"
#include "base/fair.h"

#include <pthread.h>
#include <sodium.h>
#include <stdatomic.h>
#include <stdlib.h>

enum { BUCKETS = 8192, TEXTS_MAX = 8 + CALLER_PATTERNS_MAX };

/* Keys for one task are counted apart from the others. */
enum key_kind { GENERAL, FOR_TASK, KINDS };
static const struct {
	size_t per_account, total;
} limits[KINDS] = {{4096, 32768}, {131072, 524288}};

struct entry {
	struct list by_digest, by_id, in_order;
	struct fair_ticket ticket;
	uint64_t serial;
	struct key_record record;
	atomic_llong used_ms;
	struct str actions[]; /* followed by the bytes of all its strings */
};

struct callers {
	pthread_rwlock_t lock;
	struct list digests[BUCKETS], ids[BUCKETS];
	struct list order;
	struct fair_pool counts[KINDS];
	size_t count;
	uint64_t serial;
	atomic_size_t purge_bucket; /* where the last search for purgeable keys ended */
};

static enum key_kind kind_of(const struct key_record *record)
{
	return record->task.len ? FOR_TASK : GENERAL;
}

int callers_new(struct callers **out_callers)
{
	struct callers *callers = calloc(1, sizeof(*callers));

	if (!callers)
		return fail(FAIL_MEMORY);
	require(pthread_rwlock_init(&callers->lock, NULL) == 0);
	for (size_t i = 0; i < BUCKETS; i++) {
		list_init(&callers->digests[i]);
		list_init(&callers->ids[i]);
	}
	list_init(&callers->order);
	for (size_t i = 0; i < KINDS; i++)
		fair_init(&callers->counts[i], limits[i].total, limits[i].per_account);
	*out_callers = callers;
	return 0;
}

static void entry_free(struct callers *callers, struct entry *entry)
{
	fair_leave(&callers->counts[kind_of(&entry->record)], &entry->ticket);
	free(entry);
}

void callers_free(struct callers *callers)
{
	if (!callers)
		return;
	list_for_each_entry (struct entry, entry, &callers->order, in_order)
		entry_free(callers, entry);
	pthread_rwlock_destroy(&callers->lock);
	free(callers);
}

/* -- finding ----------------------------------------------------------------------- */

static struct list *digest_bucket(struct callers *callers, const struct hash *digest)
{
	return &callers->digests[(digest->bytes[0] << 8 | digest->bytes[1]) % BUCKETS];
}

/* FNV-1a. Ids are the gate's own: nobody chooses them so that they meet. */
static struct list *id_bucket(struct callers *callers, struct str id)
{
	uint32_t sum = 2166136261U;

	for (size_t i = 0; i < id.len; i++)
		sum = (sum ^ (uint8_t)id.at[i]) * 16777619U;
	return &callers->ids[sum % BUCKETS];
}

static struct entry *find_digest(struct callers *callers, const struct hash *digest)
{
	struct list *head = digest_bucket(callers, digest);

	list_for_each_entry (struct entry, entry, head, by_digest) {
		if (sodium_memcmp(entry->record.digest.bytes, digest->bytes, HASH_SIZE) == 0)
			return entry;
	}
	return NULL;
}

static struct entry *find_id(struct callers *callers, struct str id)
{
	struct list *head = id_bucket(callers, id);

	list_for_each_entry (struct entry, entry, head, by_id) {
		if (str_equal(entry->record.id, id))
			return entry;
	}
	return NULL;
}

/* -- copying ----------------------------------------------------------------------- */

static bool copy_record(struct arena *mem, const struct key_record *record, struct key_record *out)
{
	*out = *record;
	return arena_keep(mem, &out->id) && arena_keep(mem, &out->account) &&
	       arena_keep(mem, &out->agent) && arena_keep(mem, &out->label) &&
	       arena_keep(mem, &out->created_by) && arena_keep(mem, &out->revoked_by) &&
	       arena_keep(mem, &out->revoked_why) && arena_keep(mem, &out->task) &&
	       key_actions_keep(mem, &out->actions, out->action_count);
}

/* -- changing ---------------------------------------------------------------------- */

/* One allocation of the exact size, since there may be hundreds of thousands. */
static struct entry *entry_new(struct key_record record)
{
	struct str actions[CALLER_PATTERNS_MAX];
	struct str *texts[TEXTS_MAX] = {&record.id,	    &record.account,	&record.agent,
					&record.label,	    &record.task,	&record.created_by,
					&record.revoked_by, &record.revoked_why};
	size_t count = TEXTS_MAX - CALLER_PATTERNS_MAX,
	       size = record.action_count * sizeof(*actions);
	struct entry *entry;
	char *next;

	require(record.action_count <= CALLER_PATTERNS_MAX);
	for (size_t i = 0; i < record.action_count; i++) {
		actions[i] = record.actions[i];
		texts[count++] = &actions[i];
	}
	for (size_t i = 0; i < count; i++)
		size += texts[i]->len;
	entry = calloc(1, sizeof(*entry) + size);
	if (!entry)
		return NULL;
	next = (char *)&entry->actions[record.action_count];
	for (size_t i = 0; i < count; next += texts[i++]->len)
		texts[i]->at = texts[i]->len ? memcpy(next, texts[i]->at, texts[i]->len) : "";
	record.actions = memcpy(entry->actions, actions, record.action_count * sizeof(*actions));
	entry->record = record;
	return entry;
}

/* Under the lock. */
static void take_out(struct callers *callers, struct str id, int64_t *out_used_ms)
{
	struct entry *entry = find_id(callers, id);

	if (!entry)
		return;
	*out_used_ms = atomic_load(&entry->used_ms);
	list_remove(&entry->by_digest);
	list_remove(&entry->by_id);
	list_remove(&entry->in_order);
	callers->count--;
	entry_free(callers, entry);
}

int callers_put(struct callers *callers, const struct key_record *record)
{
	struct entry *entry = entry_new(*record);
	struct fair_pool *counts = &callers->counts[kind_of(record)];
	int64_t used_ms = 0;

	require(pthread_rwlock_wrlock(&callers->lock) == 0);
	take_out(callers, record->id, &used_ms);
	if (entry && !fair_join(counts, &entry->ticket, fair_account(record->account))) {
		free(entry);
		entry = NULL;
	}
	if (entry) {
		fair_hold(counts, &entry->ticket, 1);
		entry->serial = callers->serial++;
		atomic_init(&entry->used_ms, used_ms);
		list_append(digest_bucket(callers, &record->digest), &entry->by_digest);
		list_append(id_bucket(callers, record->id), &entry->by_id);
		list_append(&callers->order, &entry->in_order);
		callers->count++;
	}
	pthread_rwlock_unlock(&callers->lock);
	return entry ? 0 : fail(FAIL_MEMORY);
}

bool callers_has_room(struct callers *callers, const struct key_record *record)
{
	struct fair_pool *counts = &callers->counts[kind_of(record)];
	struct fair_ticket ticket = {0};
	bool has_room;

	require(pthread_rwlock_wrlock(&callers->lock) == 0);
	has_room = fair_join(counts, &ticket, fair_account(record->account)) &&
		   ticket.share->held < limits[kind_of(record)].per_account &&
		   fair_may_take(counts, &ticket, 1);
	fair_leave(counts, &ticket);
	pthread_rwlock_unlock(&callers->lock);
	return has_room;
}

void callers_drop(struct callers *callers, struct str id)
{
	int64_t unused;

	require(pthread_rwlock_wrlock(&callers->lock) == 0);
	take_out(callers, id, &unused);
	pthread_rwlock_unlock(&callers->lock);
}

/* -- asking ------------------------------------------------------------------------ */

static int standing(const struct key_record *record, int64_t now_ms)
{
	if (record->revoked_ms)
		return CALLERS_UNKNOWN;
	return record->expires_ms && now_ms >= record->expires_ms ? CALLERS_EXPIRED : 0;
}

/* Under the lock. Returns as callers_find(). */
static int caller_of(const struct key_record *record, int64_t now_ms, struct arena *mem,
		     struct caller *out_caller)
{
	struct caller caller = {
		.account = record->account,
		.agent = record->agent,
		.credential = record->id,
		.task = record->task,
		.role = record->role,
		.has_all_accounts = record->has_all_accounts,
		.actions = record->actions,
		.action_count = record->action_count,
	};
	int r = standing(record, now_ms);

	if (r == 0 && !key_caller_copy(mem, &caller, &caller))
		r = FAIL_MEMORY; /* a client can bring it about: not logged */
	if (r == 0)
		*out_caller = caller;
	return r;
}

int callers_find(struct callers *callers, struct str text, int64_t now_ms, struct arena *mem,
		 struct caller *out_caller)
{
	struct hash digest;
	struct entry *entry;
	int r = CALLERS_UNKNOWN;

	if (!key_is_whole(text))
		return r;
	key_digest(text, &digest);
	require(pthread_rwlock_rdlock(&callers->lock) == 0);
	entry = find_digest(callers, &digest);
	if (entry)
		r = caller_of(&entry->record, now_ms, mem, out_caller);
	if (r == 0)
		atomic_store(&entry->used_ms, now_ms);
	pthread_rwlock_unlock(&callers->lock);
	return r;
}

int callers_find_id(struct callers *callers, struct str id, int64_t now_ms, struct arena *mem,
		    struct caller *out_caller)
{
	struct entry *entry;
	int r = CALLERS_UNKNOWN;

	require(pthread_rwlock_rdlock(&callers->lock) == 0);
	entry = find_id(callers, id);
	if (entry)
		r = caller_of(&entry->record, now_ms, mem, out_caller);
	pthread_rwlock_unlock(&callers->lock);
	return r;
}

bool callers_holds(struct callers *callers, struct str id, int64_t now_ms)
{
	struct entry *entry;
	bool holds;

	require(pthread_rwlock_rdlock(&callers->lock) == 0);
	entry = find_id(callers, id);
	holds = entry && standing(&entry->record, now_ms) == 0;
	pthread_rwlock_unlock(&callers->lock);
	return holds;
}

int callers_record(struct callers *callers, struct str id, struct arena *mem,
		   struct key_record *out_record, int64_t *out_used_ms)
{
	struct entry *entry;
	struct key_record record;
	int r = CALLERS_UNKNOWN;

	require(pthread_rwlock_rdlock(&callers->lock) == 0);
	entry = find_id(callers, id);
	if (entry)
		r = copy_record(mem, &entry->record, &record) ? 0 : FAIL_MEMORY;
	if (r == 0) {
		*out_record = record;
		*out_used_ms = atomic_load(&entry->used_ms);
	}
	pthread_rwlock_unlock(&callers->lock);
	return r;
}

static bool copy_use(struct entry *entry, struct arena *mem, struct callers_use *out)
{
	*out = (struct callers_use){entry->record.id, atomic_load(&entry->used_ms),
				    kind_of(&entry->record) == FOR_TASK, entry->serial};
	return arena_keep(mem, &out->id);
}

int callers_list(struct callers *callers, struct arena *mem, struct callers_use **out_uses,
		 size_t *out_count)
{
	struct callers_use *uses;
	size_t count = 0;
	bool is_whole;

	require(pthread_rwlock_rdlock(&callers->lock) == 0);
	uses = arena_zalloc(mem, (callers->count + 1) * sizeof(*uses));
	is_whole = uses != NULL;
	list_for_each_entry (struct entry, entry, &callers->order, in_order)
		is_whole = is_whole && copy_use(entry, mem, &uses[count++]);
	pthread_rwlock_unlock(&callers->lock);
	if (!is_whole)
		return FAIL_MEMORY;
	*out_uses = uses;
	*out_count = count;
	return 0;
}

static int compare_serials(const void *a, const void *b)
{
	const struct callers_use *first = a, *second = b;

	return (first->serial > second->serial) - (first->serial < second->serial);
}

/* The cursor passes over the buckets once for each kind. */
int callers_page(struct callers *callers, struct str account, uint64_t *cursor, struct arena *mem,
		 struct callers_use **out_uses, size_t *out_count)
{
	enum { END = KINDS * BUCKETS, ROOM = CALLERS_PAGE + 1024 }; /* a bucket has far fewer */
	struct callers_use *uses = arena_alloc(mem, ROOM * sizeof(*uses));
	bool is_whole = uses != NULL;
	size_t count = 0;

	require(pthread_rwlock_rdlock(&callers->lock) == 0);
	for (; *cursor < END && count <= CALLERS_PAGE; ++*cursor) {
		list_for_each_entry (struct entry, entry, &callers->ids[*cursor % BUCKETS], by_id) {
			if (is_whole && kind_of(&entry->record) == *cursor / BUCKETS &&
			    (!account.len || str_equal(entry->record.account, account)))
				is_whole = count < ROOM && copy_use(entry, mem, &uses[count++]);
		}
	}
	pthread_rwlock_unlock(&callers->lock);
	if (!is_whole)
		return FAIL_MEMORY;
	qsort(uses, count, sizeof(*uses), compare_serials);
	*cursor = *cursor < END ? *cursor : 0;
	*out_uses = uses;
	*out_count = count;
	return 0;
}

size_t callers_list_purgeable(struct callers *callers, int64_t now_ms, size_t max,
			      struct arena *mem, struct key_record *out_records)
{
	size_t count = 0;

	require(pthread_rwlock_rdlock(&callers->lock) == 0);
	for (size_t i = 0; callers->counts[FOR_TASK].usage.used && i < BUCKETS && count < max;
	     i++) {
		struct list *bucket = &callers->ids[callers->purge_bucket++ % BUCKETS];

		list_for_each_entry (struct entry, entry, bucket, by_id) {
			if (count < max && entry->record.task.len &&
			    standing(&entry->record, now_ms) != 0)
				count += copy_record(mem, &entry->record, &out_records[count]);
		}
	}
	pthread_rwlock_unlock(&callers->lock);
	return count;
}

void callers_set_use(struct callers *callers, struct str id, int64_t used_ms)
{
	struct entry *entry;

	require(pthread_rwlock_rdlock(&callers->lock) == 0);
	entry = find_id(callers, id);
	if (entry && atomic_load(&entry->used_ms) < used_ms)
		atomic_store(&entry->used_ms, used_ms);
	pthread_rwlock_unlock(&callers->lock);
}

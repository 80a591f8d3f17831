/* Makes the cached API keys and secrets match the database. Unchanged ones are left alone. */
#include "gate/peers/internal.h"

#include "core/secret.h"
#include "gate/credential/secrets.h"

#include <stdlib.h>

enum { LOAD_MEMORY = 256 * 1024 * 1024 };

static int compare_name(const void *name, const void *document)
{
	return str_compare(*(const struct str *)name,
			   ((const struct store_document *)document)->name);
}

static const struct store_document *find(const struct store_command *list, struct str name)
{
	if (!list->kept.document_count)
		return NULL;
	return bsearch(&name, list->kept.documents, list->kept.document_count,
		       sizeof(*list->kept.documents), compare_name);
}

/* Revocation is the only change a key can undergo. */
static int update_key(struct gate *gate, const struct store_document *document, struct arena *mem)
{
	struct key_record stored, cached;
	int64_t used_ms;
	int r = key_record_read(document->name, document->value, mem, &stored);

	if (r != 0)
		return r;
	if (callers_record(gate->callers, stored.id, mem, &cached, &used_ms) == 0 &&
	    cached.revoked_ms == stored.revoked_ms)
		return 0;
	r = callers_put(gate->callers, &stored);
	if (stored.revoked_ms)
		waiting_call_credential(&gate->waiting, stored.id);
	return r;
}

static int update_keys(struct gate *gate, const struct store_command *list)
{
	struct callers_use *cached = NULL;
	size_t count = 0;
	int r = callers_list(gate->callers, list->mem, &cached, &count);

	for (size_t i = 0; i < count; i++) {
		if (find(list, cached[i].id))
			continue;
		callers_drop(gate->callers, cached[i].id);
		/* It may have been revoked and purged between two polls. */
		waiting_call_credential(&gate->waiting, cached[i].id);
	}
	for (size_t i = 0; r == 0 && i < list->kept.document_count; i++)
		r = update_key(gate, &list->kept.documents[i], list->mem);
	return r;
}

/* Replacing a secret discards the OAuth tokens obtained with it. */
static bool is_cached(struct secrets *secrets, const struct store_document *document)
{
	struct buf value;
	uint64_t version;
	bool is_same;

	buf_init(&value, STORE_DOCUMENT_VALUE_MAX);
	is_same = secrets_read(secrets, document->name, &value, &version) == 0 &&
		  str_equal(buf_str(&value), document->value);
	buf_fini_wiped(&value);
	return is_same;
}

static int update_secrets(struct gate *gate, const struct store_command *list)
{
	struct secret_note *cached = NULL;
	size_t count = 0;
	int r = secrets_list(gate->secrets, list->mem, &cached, &count);

	for (size_t i = 0; r == 0 && i < count; i++) {
		const struct store_document *stored = find(list, cached[i].name);

		if (!stored)
			secrets_drop(gate->secrets, cached[i].name);
		else if (stored->updated_ms != cached[i].updated_ms)
			r = secrets_put(gate->secrets, stored->name, stored->value,
					stored->updated_ms);
	}
	for (size_t i = 0; i < list->kept.document_count; i++) {
		const struct store_document *stored = &list->kept.documents[i];

		if (r == 0 && secret_name_is_fine(stored->name) &&
		    !is_cached(gate->secrets, stored))
			r = secrets_put(gate->secrets, stored->name, stored->value,
					stored->updated_ms);
		explicit_bzero((char *)stored->value.at, stored->value.len);
	}
	return r;
}

static int load(struct gate *gate, enum document_kind kind,
		int (*update)(struct gate *gate, const struct store_command *list))
{
	struct arena mem;
	struct store_command list = {.kind = STORE_KEPT, .kept.kind = kind, .mem = &mem};
	int r;

	arena_init(&mem, LOAD_MEMORY);
	gate_ask_now(gate->store, &list);
	r = list.result == 0 ? update(gate, &list) : list.result;
	arena_fini(&mem);
	return r;
}

int peers_load_documents(struct gate *gate)
{
	int r = load(gate, DOCUMENT_KEY, update_keys);

	return r == 0 ? load(gate, DOCUMENT_SECRET, update_secrets) : r;
}

static void set_use(void *callers, struct str id, int64_t used_ms)
{
	callers_set_use(callers, id, used_ms);
}

void peers_merge_key_uses(struct peers *peers)
{
	struct callers *callers = peers->gate->callers;
	struct pg_array ids = {0}, times = {0};
	struct callers_use *uses = NULL;
	struct arena mem;
	size_t count = 0;

	arena_init(&mem, LOAD_MEMORY);
	pg_array_reset(&ids, PG_BYTES);
	pg_array_reset(&times, PG_INT64);
	(void)callers_list(callers, &mem, &uses, &count);
	for (size_t i = 0; i < count; i++) {
		pg_array_add(&ids, &uses[i].id);
		pg_array_add(&times, &uses[i].used_ms);
	}
	if (count)
		(void)member_merge_uses(&peers->db, &ids, &times, set_use, callers);
	buf_fini(&ids.bytes);
	buf_fini(&times.bytes);
	arena_fini(&mem);
}

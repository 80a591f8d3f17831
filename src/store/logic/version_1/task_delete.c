/*
 * Finds the DELETE of what a write created. Replaying a creation that the task has deleted since
 * would report a resource that does not exist, and sending one that it has not deleted would
 * duplicate it.
 */
#include "store/logic/version_1/task_list.h"

#include "core/fingerprint/coding.h"
#include "core/name_words.h"
#include "core/text.h"
#include "core/version_1/creation.h"
#include "store/call_writes.h"

#include <sys/param.h>

enum { RETRIES_MAX = 16 };
enum { PARENTS_MAX = 16, DECODED_MAX = 16 * 1024 * 1024, SCRATCH_MAX = 64 * 1024 * 1024 };

/* The search for the DELETE of what one write created. */
struct search {
	struct ledger *ledger;
	const struct store_task *task;
	enum task_kind of;
	const struct store_operation *record;
	int64_t after;		  /* only later operations count */
	enum task_deletion guess; /* by a DELETE without its ID: a cancelled order keeps refunds */
	struct arena mem;
	struct creation_names names;
	const struct json_value *created; /* the response, or else the request; or NULL */
	struct task_delete found;	  /* the last DELETE that find() has looked up */
	struct store_operation *delete;	  /* its operation; or NULL */
	enum task_deletion before;	  /* by the others to its path since the write */
	int result;			  /* enum task_deletion, or a failure */
};

static bool add_json_names(struct search *search, struct str body)
{
	struct json_value *value;
	struct json_error error;

	if (json_read(body, &json_limits_lenient, &search->mem, &value, &error) != 0)
		return false;
	creation_add_names(&search->names, value, &search->mem);
	search->created = value;
	return true;
}

/* A default reference is a guess: of a response's `id` and `number`, either may be the address. */
static bool has_default_reference(const struct search *search)
{
	return (!search->record->action.len || search->task->guesses_reference) &&
	       !search->record->decided_by.len;
}

/* False if the names may lack the ID, as with XML, Protocol Buffers or an empty response. */
static bool read_names(struct search *search, struct buf *decoded)
{
	const struct store_answer *answer = &search->record->answer;
	struct creation_names *names = &search->names;
	struct fingerprint_error unused;
	struct str body;
	bool has_id;

	creation_add_name(names, text_header_value(answer->headers, STR("Location")), CREATION_OWN,
			  &search->mem);
	if (!has_default_reference(search))
		creation_add_name(names, search->record->reference, CREATION_OWN, &search->mem);
	creation_add_name(names, search->record->resource, CREATION_VALUE, &search->mem);
	has_id = names->count > 0;
	if (coding_decode(text_header_value(answer->headers, STR("Content-Encoding")), answer->body,
			  DECODED_MAX, decoded, &body, &unused) != 0)
		return has_id;
	if (add_json_names(search, body))
		return names->count > 0;
	creation_add_name(names, str_trim(str_cut(body, str_find(body, '\n'))), CREATION_OWN,
			  &search->mem);
	return has_id;
}

/* Their states are read only now, because an operator may have resolved them since. */
static int read_previous(struct search *search, struct task_delete delete)
{
	int r = 0;

	search->before = DELETION_NONE;
	for (int i = 0; r == 0 && i <= RETRIES_MAX && delete.previous > search->after; i++) {
		struct store_operation previous = {0};

		r = search->ledger->rows->operation_get(search->ledger, delete.previous, NULL,
							&previous);
		if (previous.state == STATE_COMPLETED) {
			search->before = DELETION_CERTAIN;
			break;
		}
		if (r == STORE_ABSENT || i == RETRIES_MAX || previous.state == STATE_UNKNOWN ||
		    previous.state == STATE_RUNNING)
			search->before = DELETION_POSSIBLE;
		if (r == 0)
			r = alias_read(search->ledger,
				       alias_task_delete_of(delete.previous, &delete));
	}
	return failure_of(r);
}

static bool find(struct search *search, enum deleted_part part, struct str text)
{
	struct task_delete found;
	int r;

	if (search->result < 0 || search->result == DELETION_CERTAIN)
		return false;
	r = alias_read(search->ledger,
		       alias_task_delete(search->task, search->of, part, text, &found));
	if (r == 0 && found.op <= search->after)
		return false;
	search->found = found;
	if (r == 0)
		r = read_previous(search, found);
	if (r == 0)
		r = ledger_read(search->ledger, found.op, &search->mem, &search->delete);
	if (r == 0 && search->delete->state == STATE_FAILED)
		r = ledger_read_answer(search->ledger, &search->mem, search->delete);
	if (r < 0)
		search->result = r;
	return r == 0;
}

static bool find_filtered(struct search *search, struct str path, struct str query)
{
	return find(search, DELETED_PATH, task_filtered_path(path, query, &search->mem));
}

/* A query that the write has too, such as an API version, is no filter. */
static bool find_whole(struct search *search, struct str path)
{
	return find(search, DELETED_PATH, path) ||
	       (search->task->query.len && find_filtered(search, path, search->task->query));
}

/*
 * For a DELETE that may as well concern another item. After a replay, the job will send an earlier
 * run's DELETE again. But one of this run may have cleared the way for the write.
 */
static enum task_deletion if_ambiguous(const struct search *search)
{
	bool is_of_this_run = search->found.run == search->task->runs[TASK_OF_RUN].run;

	return is_of_this_run && search->delete->state != STATE_FAILED ? DELETION_POSSIBLE
								       : DELETION_DOUBTFUL;
}

/* `if_done` applies if the DELETE that was found succeeded. Its retry then gets 404 or 410. */
static void add_evidence(struct search *search, enum task_deletion if_done)
{
	const struct store_operation *delete = search->delete;
	enum task_deletion limit = DELETION_POSSIBLE;
	bool is_absent = delete->answer.status == 404 || delete->answer.status == 410;

	if (delete->state == STATE_COMPLETED || search->before == DELETION_CERTAIN ||
	    (is_absent && search->before))
		limit = DELETION_CERTAIN;
	else if (task_memory_of(delete) == TASK_FAILURE && !is_absent && !search->before)
		limit = DELETION_UNLIKELY;
	search->result = MAX(search->result, (int)MIN(if_done, limit));
}

/* An item of /issues/7/comments may be deleted from /issues/comments, not /issues/8/comments. */
static bool is_same_collection(struct search *search)
{
	struct str path = search->record->path, from = task_collection_of(search->delete->path);
	struct str parent = str_cut(from, task_collection_of(from).len + 1);

	return str_equal(path_resource_name(from, &search->mem),
			 path_resource_name(path, &search->mem)) &&
	       str_starts_with(path, parent);
}

/* Small numbers recur in other collections and fields, so they need both kinds of evidence. */
static enum task_deletion deletion_by_name(struct search *search, const struct creation_name *name)
{
	bool is_there =
		is_same_collection(search) || str_ends_with(name->url, search->delete->path);
	uint64_t unused;

	if (name->role == CREATION_OWN && is_there)
		return DELETION_CERTAIN;
	if (str_to_u64(name->text, UINT32_MAX, &unused))
		return is_there && name->role == CREATION_NUMBER ? DELETION_POSSIBLE
								 : DELETION_UNLIKELY;
	if (name->role == CREATION_OWN && str_contains(search->task->body, name->text))
		return if_ambiguous(search); /* it may name the write's input */
	return name->role == CREATION_OWN || is_there ? DELETION_POSSIBLE : DELETION_UNLIKELY;
}

/* The alias of a name has only its newest DELETE, so the usual path is looked up as well. */
static void find_name(struct search *search, const struct creation_name *name)
{
	struct str path;

	if (!find(search, DELETED_NAME, name->text))
		return;
	add_evidence(search, deletion_by_name(search, name));
	path = arena_printf(&search->mem, "%.*s/%.*s", STR_ARG(search->task->path),
			    STR_ARG(name->text));
	if (find(search, DELETED_PATH, path) || find_filtered(search, path, STR("")))
		add_evidence(search, deletion_by_name(search, name));
}

/* A response may list old items too, such as all labels. Did the request name only this one? */
static bool is_only_requested(struct search *search, const struct creation_name *wanted)
{
	for (size_t i = 0; i < search->names.count; i++) {
		const struct creation_name *name = &search->names.names[i];
		struct str quoted = arena_printf(&search->mem, "\"%.*s\"", STR_ARG(name->text));

		if (name->role == CREATION_OWN &&
		    str_contains(search->task->body, quoted) != (name == wanted))
			return false;
	}
	return true;
}

/* A batch is sent again only if all of its items were deleted. */
static void find_names(struct search *search)
{
	size_t left = creation_count_items(search->created);

	for (size_t i = 0; i < search->names.count && search->result != DELETION_CERTAIN; i++) {
		const struct creation_name *name = &search->names.names[i];
		int before = search->result;

		find_name(search, name);
		if (search->result == DELETION_CERTAIN && --left &&
		    !is_only_requested(search, name))
			search->result = MAX(before, (int)if_ambiguous(search));
	}
}

/* A DELETE of /orders?id=7 concerns the item if that is its `id`. A PATCH may change others. */
static void find_by_filter(struct search *search)
{
	const struct json_value *item = search->created;
	struct str path = search->task->path;
	bool is_compared = false, is_patched;
	int64_t field;

	if (!find_filtered(search, path, STR("")))
		return;
	field = search->found.field;
	is_patched = find(search, PATCHED_PATH, path);
	if (item && item->type == JSON_ARRAY && item->array.count)
		item = item->array.items[0];
	for (size_t i = 0;
	     item && item->type == JSON_OBJECT && i < MIN(item->object.count, CREATION_NAMES_MAX);
	     i++) {
		struct str name = item->object.members[i].name;
		struct str filter = creation_filter(search->created, name, &search->mem);

		if (is_patched && !name_has_ending(name, "id"))
			continue;
		is_compared |= filter.len && hash_to_int(name) == field;
		if (filter.len && find_filtered(search, path, filter))
			add_evidence(search,
				     name_is_among(name, "id") ? DELETION_CERTAIN : search->guess);
	}
	if (!is_compared && find_filtered(search, path, STR("")))
		add_evidence(search, if_ambiguous(search));
}

/* Such as /issues, or a search index's /_doc. */
static bool is_collection(struct search *search, struct str path)
{
	struct str name = path_resource_name(path, &search->mem);

	return str_ends_with(name, STR("s")) || str_starts_with(name, STR("_"));
}

/*
 * Deleting a repository deletes its /issues, but the order of /cart/checkout outlives the cart.
 * A query is an option in /repos/old?force=true, and a filter in /orders?status=draft.
 */
static void find_parents(struct search *search, bool has_id)
{
	struct str path = search->task->path;
	bool is_in_collection = is_collection(search, path), is_below = !has_id || is_in_collection;

	for (size_t i = 0; i < search->names.count; i++)
		is_below |= str_contains(search->names.names[i].url, path);
	for (int i = 0; i < PARENTS_MAX && (path = task_collection_of(path)).len; i++) {
		if (find_whole(search, path))
			add_evidence(search, is_below ? search->guess : if_ambiguous(search));
		if (!find_filtered(search, path, STR("")))
			continue;
		if (is_collection(search, path))
			add_evidence(search, DELETION_DOUBTFUL);
		else
			add_evidence(search, i == 0 && is_in_collection ? search->guess
									: if_ambiguous(search));
	}
}

/* A path that the task also deleted before the write does not end in an ID that the write made. */
static bool was_deleted_before(const struct search *search)
{
	struct task_delete delete = search->found;

	for (int i = 0; i<RETRIES_MAX &&delete.previous> search->after; i++) {
		if (alias_read(search->ledger, alias_task_delete_of(delete.previous, &delete)) < 0)
			return false;
	}
	return delete.previous && delete.previous <= search->after;
}

static void find_item(struct search *search)
{
	struct buf decoded = {0};
	bool has_id = read_names(search, &decoded);
	bool is_unreadable = !search->created &&
			     (search->record->answer.body.len || record_is_erased(search->record));

	if (find_whole(search, search->task->path))
		add_evidence(search, str_equal(search->record->method, STR("PUT"))
					     ? DELETION_CERTAIN
					     : search->guess);
	find_parents(search, has_id);
	if (!has_id && find(search, DELETED_COLLECTION, search->task->path)) {
		bool has_names = add_json_names(search, search->task->body);

		if (is_unreadable)
			add_evidence(search, DELETION_POSSIBLE);
		else if (has_names && was_deleted_before(search))
			add_evidence(search, DELETION_DOUBTFUL);
		else
			add_evidence(search, if_ambiguous(search));
	}
	find_names(search);
	if (!has_id)
		add_json_names(search, search->task->body);
	find_by_filter(search);
	buf_fini(&decoded);
}

static int find_in(struct ledger *ledger, const struct store_task *task, enum task_kind of,
		   const struct store_operation *record, int64_t after)
{
	struct search search = {ledger, task, of, record, .after = after};

	search.guess = task->is_named ? DELETION_POSSIBLE : DELETION_CERTAIN;
	arena_init(&search.mem, SCRATCH_MAX);
	if (find(&search, DELETED_HOST, STR("")))
		find_item(&search);
	arena_fini(&search.mem);
	return search.result;
}

/*
 * A DELETE that the call itself sent does not count, so the search starts after its last write.
 * Running the call again would repeat its other effects, so the result is never certain.
 */
static int find_in_call(struct ledger *ledger, const struct store_task *task,
			const struct store_operation *call)
{
	struct store_task anywhere = {.runs[TASK_OF_RUN] = task->runs[TASK_OF_RUN]};
	struct operation_id ids[CALL_WRITES_MAX];
	size_t count = call_writes_read(call, ids);
	int result = DELETION_NONE;

	for (size_t i = 0; result >= 0 && i < count; i++) {
		struct store_operation *write;
		struct arena mem;
		int deletion, r;

		arena_init(&mem, INT32_MAX);
		r = ledger_read(ledger, id_op(&ids[i]), &mem, &write);
		if (r == 0)
			r = ledger_read_answer(ledger, &mem, write);
		deletion = r < 0 ? r : DELETION_NONE; /* also if it was purged */
		if (r == 0 && write->state == STATE_COMPLETED &&
		    !str_equal(write->method, STR("DELETE"))) {
			anywhere.path = write->path;
			deletion = find_in(ledger, &anywhere, TASK_OF_RUN, write,
					   id_op(&ids[count - 1]));
		}
		arena_fini(&mem);
		result = deletion < 0 ? deletion : MAX(result, deletion);
	}
	return MIN(result, DELETION_POSSIBLE);
}

/*
 * A creation is held at any sign of a deletion, as a different write to its route would be.
 * Otherwise only a possible one holds a write, because neither sending nor replaying it is safe.
 */
int task_find_deletion(struct ledger *ledger, const struct store_task *task, enum task_kind of,
		       const struct store_operation *record)
{
	int deletion = DELETION_NONE;

	if (task->is_delete || record->state != STATE_COMPLETED)
		return DELETION_NONE;
	if (!task->path.len)
		deletion = find_in_call(ledger, task, record);
	for (enum task_kind in = 0; deletion == DELETION_NONE && in < TASK_KINDS; in++) {
		if (task->path.len && task->runs[in].run)
			deletion = find_in(ledger, task, in, record, id_op(&record->id));
	}
	if (deletion >= DELETION_DOUBTFUL && task->is_final_edit)
		return DELETION_CERTAIN;
	if (deletion > DELETION_NONE && !task->runs[of].is_exact &&
	    task_memory_of(record) == TASK_CREATION)
		return DELETION_POSSIBLE;
	return deletion == DELETION_UNLIKELY ? DELETION_NONE : deletion;
}

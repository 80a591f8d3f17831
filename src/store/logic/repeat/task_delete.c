/*
 * The DELETE requests of a task. Replaying a creation that the task has deleted since would report
 * a resource that does not exist.
 *
 * Each DELETE leaves four aliases: for its host, its path, the name that ends its path, and the
 * collection before that name. It leaves them again without the host, for tool calls: the stored
 * writes of a call do not have their host's digest.
 */
#include "store/logic/repeat/task_list.h"

#include "core/creation.h"
#include "core/fingerprint/coding.h"
#include "core/text.h"
#include "store/call_writes.h"

enum { PARENTS_MAX = 16, DECODED_MAX = 16 * 1024 * 1024, SCRATCH_MAX = 64 * 1024 * 1024 };

static struct str collection_of(struct str path)
{
	while (path.len && path.at[--path.len] != '/')
		continue;
	return path;
}

static int add_aliases(struct ledger *ledger, const struct store_task *task, int64_t op)
{
	struct str texts[DELETED_PARTS] = {
		[DELETED_PATH] = task->path, [DELETED_COLLECTION] = collection_of(task->path)};
	struct arena mem;
	int r = 0;

	arena_init(&mem, SCRATCH_MAX);
	texts[DELETED_NAME] = creation_name(task->path, &mem);
	for (enum task_kind of = 0; of < TASK_KINDS; of++) {
		if (!task->runs[of].run)
			continue;
		for (enum deleted_part part = 0; r == 0 && part < DELETED_PARTS; part++)
			r = alias_write(ledger,
					alias_task_delete(task, of, part, texts[part], &op));
	}
	arena_fini(&mem);
	return r;
}

int task_add_delete(struct ledger *ledger, const struct store_task *task, int64_t op)
{
	const struct store_task anywhere = {.runs[TASK_OF_RUN] = task->runs[TASK_OF_RUN],
					    .path = task->path};
	int r = add_aliases(ledger, task, op);

	return r == 0 ? add_aliases(ledger, &anywhere, op) : r;
}

/* The store is below the HTTP codec, and stored lines are well formed. */
static struct str header_value(struct str lines, struct str name)
{
	struct str line;

	while (str_split(&lines, '\n', &line)) {
		if (str_equal_nocase(str_cut(line, str_find(line, ':')), name))
			return str_trim(
				str_from_index(str_cut(line, str_find(line, '\r')), name.len + 1));
	}
	return STR("");
}

/* False if the names may lack the ID, as with XML, Protocol Buffers or an empty response. */
static bool read_names(const struct store_operation *record, struct buf *decoded, struct arena *mem,
		       struct creation_names *out)
{
	const struct store_answer *answer = &record->answer;
	struct fingerprint_error unused;
	struct json_value *response;
	struct json_error error;
	struct str body;
	bool has_id;

	creation_add_name(out, header_value(answer->headers, STR("Location")), mem);
	creation_add_name(out, record->reference, mem);
	creation_add_name(out, record->resource, mem);
	has_id = out->count > 0;
	if (coding_decode(header_value(answer->headers, STR("Content-Encoding")), answer->body,
			  DECODED_MAX, decoded, &body, &unused) != 0)
		return has_id;
	if (json_read(body, &json_limits_lenient, mem, &response, &error) != 0) {
		creation_add_name(out, str_trim(str_cut(body, str_find(body, '\n'))), mem);
		return has_id;
	}
	creation_add_names(out, response, mem);
	return out->count > 0;
}

/* Was there such a DELETE after the operation `after`? 1, 0 or a failure. */
static int is_deleted(struct ledger *ledger, const struct store_task *task, enum task_kind of,
		      enum deleted_part part, struct str text, int64_t after)
{
	int64_t op;
	int r = alias_read(ledger, alias_task_delete(task, of, part, text, &op));

	return r < 0 ? r : op > after;
}

/* Deleting a repository or an index also deletes what was created below it. */
static int find_path_or_parent(struct ledger *ledger, const struct store_task *task,
			       enum task_kind of, int64_t after)
{
	struct str path = task->path;
	int r = 0;

	for (int i = 0; r == 0 && path.len && i <= PARENTS_MAX; i++, path = collection_of(path))
		r = is_deleted(ledger, task, of, DELETED_PATH, path, after);
	return r;
}

static int find_in(struct ledger *ledger, const struct store_task *task, enum task_kind of,
		   const struct store_operation *record, int64_t after)
{
	struct creation_names names = {0};
	struct buf decoded = {0};
	struct arena mem;
	int r = is_deleted(ledger, task, of, DELETED_HOST, STR(""), after);

	if (r <= 0)
		return r;
	r = find_path_or_parent(ledger, task, of, after);
	arena_init(&mem, SCRATCH_MAX);
	if (r == 0 && !read_names(record, &decoded, &mem, &names))
		r = is_deleted(ledger, task, of, DELETED_COLLECTION, task->path, after);
	for (size_t i = 0; r == 0 && i < names.count; i++)
		r = is_deleted(ledger, task, of, DELETED_NAME, names.names[i], after);
	arena_fini(&mem);
	buf_fini(&decoded);
	return r;
}

/* A DELETE that the call itself sent does not count, so the search starts after its last write. */
static int find_in_call(struct ledger *ledger, const struct store_task *task,
			const struct store_operation *call)
{
	struct store_task anywhere = {.runs[TASK_OF_RUN] = task->runs[TASK_OF_RUN]};
	struct operation_id ids[CALL_WRITES_MAX];
	size_t count = call_writes_read(call, ids);
	int r = count ? is_deleted(ledger, &anywhere, TASK_OF_RUN, DELETED_HOST, STR(""),
				   id_op(&call->id))
		      : 0;

	if (r <= 0)
		return r;
	r = 0;
	for (size_t i = 0; r == 0 && i < count; i++) {
		struct store_operation *write;
		struct arena mem;

		arena_init(&mem, INT32_MAX);
		r = ledger_read(ledger, id_op(&ids[i]), &mem, &write);
		if (r == 0)
			r = ledger_read_answer(ledger, &mem, write);
		if (r == 0 && write->state == STATE_COMPLETED &&
		    !str_equal(write->method, STR("DELETE"))) {
			anywhere.path = write->path;
			r = find_in(ledger, &anywhere, TASK_OF_RUN, write, id_op(&ids[count - 1]));
		} else if (r > 0) {
			r = 0; /* purged */
		}
		arena_fini(&mem);
	}
	return r;
}

int task_find_delete(struct ledger *ledger, const struct store_task *task,
		     const struct store_operation *record)
{
	int r = 0;

	if (task->is_delete || record->state != STATE_COMPLETED)
		return 0;
	if (!task->path.len)
		return find_in_call(ledger, task, record);
	for (enum task_kind of = 0; r == 0 && of < TASK_KINDS; of++)
		r = task->runs[of].run ? find_in(ledger, task, of, record, id_op(&record->id)) : 0;
	return r;
}

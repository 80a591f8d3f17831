/*
 * Records the DELETE requests of a task, for task_delete.c.
 *
 * Each DELETE leaves four aliases: for its host, its path, the name that ends its path, and the
 * collection before that name. It leaves them again without the host, for tool calls: the stored
 * writes of a call do not have their host's digest.
 *
 * One with a query or body may delete only a part of what its path names. So its path is stored as
 * "PATH?", and without a body also as "PATH?QUERY".
 */
#include "store/logic/version_1/task_list.h"

#include "core/query.h"
#include "core/version_1/creation.h"

enum { NO_FIELD = 1 }; /* what release 0.4.0 stores in that column */

struct str task_collection_of(struct str path)
{
	path.len -= str_ends_with(path, STR("/"));
	while (path.len && path.at[--path.len] != '/')
		continue;
	return path;
}

struct str task_filtered_path(struct str path, struct str query, struct arena *mem)
{
	return arena_printf(mem, "%.*s?%.*s", STR_ARG(path), STR_ARG(query));
}

/* PostgREST's `select` only chooses the fields of the response. */
static bool is_projection(struct str query)
{
	return !query.len ||
	       (str_starts_with(query, STR("select=")) && !str_contains(query, STR("&")));
}

/* A query such as id=7 or PostgREST's id=eq.7, decoded. Any other has only its `text`. */
static struct query_pair filter_of(struct str query, struct arena *mem)
{
	struct str rest = query;
	struct query_pair pair;
	bool is_equality;

	if (!query_pair_next(&rest, &pair) || !is_projection(rest) ||
	    !query_decode(&pair.value, true, mem))
		return (struct query_pair){.text = query};
	is_equality = str_starts_with(pair.value, STR("eq."));
	if (is_equality)
		pair.value = str_from_index(pair.value, strlen("eq."));
	pair.text = arena_printf(mem, "%.*s=%.*s", STR_ARG(pair.name), STR_ARG(pair.value));
	for (size_t i = 0; !is_equality && i < pair.value.len; i++) {
		if (strchr(".,*%", pair.value.at[i])) /* perhaps an operator, list or pattern */
			return (struct query_pair){.text = pair.text};
	}
	return pair;
}

static int add_alias(struct ledger *ledger, const struct store_task *task, enum deleted_part part,
		     struct str text, struct task_delete delete)
{
	const struct store_task anywhere = {.runs[TASK_OF_RUN] = task->runs[TASK_OF_RUN]};
	int r = 0;

	for (enum task_kind of = 0; r == 0 && of < TASK_KINDS; of++) {
		if (task->runs[of].run)
			r = alias_write(ledger, alias_task_delete(task, of, part, text, &delete));
		if (r == 0 && anywhere.runs[of].run)
			r = alias_write(ledger,
					alias_task_delete(&anywhere, of, part, text, &delete));
	}
	return r;
}

/* "PATH?" has a field only while all of the path's filters have had that one. */
static int add_any_filter(struct ledger *ledger, const struct store_task *task,
			  struct task_delete delete, struct arena *mem)
{
	struct str text = task_filtered_path(task->path, STR(""), mem);
	struct task_delete last;
	int r = alias_read(ledger, alias_task_delete(task, TASK_OF_RUN, DELETED_PATH, text, &last));

	if (last.op && last.field != delete.field)
		delete.field = NO_FIELD;
	return r == 0 ? add_alias(ledger, task, DELETED_PATH, text, delete) : r;
}

static int add_delete(struct ledger *ledger, const struct store_task *task, int64_t op,
		      struct arena *mem)
{
	bool has_body = task->body.len > strlen("null"), is_partial = has_body || task->query.len;
	const struct query_pair filter = filter_of(has_body ? STR("") : task->query, mem);
	const struct str texts[DELETED_PARTS] = {
		[DELETED_PATH] =
			is_partial ? task_filtered_path(task->path, filter.text, mem) : task->path,
		[DELETED_NAME] = path_resource_name(task->path, mem),
		[DELETED_COLLECTION] = task_collection_of(task->path),
	};
	struct task_delete delete;
	int r = alias_read(ledger, alias_task_delete(task, TASK_OF_RUN, DELETED_PATH,
						     texts[DELETED_PATH], &delete));

	delete = (struct task_delete){op, delete.op == op ? delete.previous : delete.op,
				      task->runs[TASK_OF_RUN].run,
				      filter.name.len ? hash_to_int(filter.name) : NO_FIELD};
	if (r == 0 && delete.previous)
		r = alias_write(ledger, alias_task_delete_of(op, &delete));
	for (enum deleted_part part = 0; r == 0 && part <= DELETED_COLLECTION; part++)
		r = add_alias(ledger, task, part, texts[part], delete);
	return r == 0 && filter.text.len ? add_any_filter(ledger, task, delete, mem) : r;
}

int task_add_delete(struct ledger *ledger, const struct store_task *task, int64_t op)
{
	struct arena mem;
	int r;

	arena_init(&mem, INT32_MAX);
	r = add_delete(ledger, task, op, &mem);
	arena_fini(&mem);
	return r;
}

int task_add_patch(struct ledger *ledger, const struct store_task *task, int64_t op)
{
	const struct task_delete patch = {op, .field = NO_FIELD};
	int r = add_alias(ledger, task, PATCHED_PATH, task->path, patch);

	return r == 0 ? add_alias(ledger, task, PATCHED_PATH, task_collection_of(task->path), patch)
		      : r;
}

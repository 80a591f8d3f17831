/*
 * The name and columns of each kind of alias (see alias.h). Both are a stored format, which earlier
 * releases read and write in a shared database. tests/store/logic/test_aliases.c pins them.
 */
#include "store/logic/ledger.h"

#include "core/rules/recovery_record.h"

#include <endian.h>

int alias_read(struct ledger *ledger, struct alias alias)
{
	struct ledger_alias row = {0};
	int r = ledger->rows->alias_get(ledger, &alias.name, &row);

	*alias.raw_row.op = row.op;
	if (alias.raw_row.delivered_ms)
		*alias.raw_row.delivered_ms = row.delivered_ms;
	if (alias.raw_row.scope)
		*alias.raw_row.scope = row.scope;
	if (alias.raw_row.connection)
		*alias.raw_row.connection = row.connection;
	return r < 0 ? r : 0;
}

/* An unused delivered_ms is 1, so that alias_set_delivered() does not rewrite the row. */
int alias_write(struct ledger *ledger, struct alias alias)
{
	const struct ledger_alias row = {
		.op = *alias.raw_row.op,
		.delivered_ms = alias.raw_row.delivered_ms ? *alias.raw_row.delivered_ms : 1,
		.scope = alias.raw_row.scope ? *alias.raw_row.scope : 0,
		.connection = alias.raw_row.connection ? *alias.raw_row.connection : 0,
		.is_new = alias.is_new,
	};

	return ledger->rows->alias_put(ledger, &alias.name, &row);
}

int alias_set_delivered(struct ledger *ledger, int64_t op)
{
	return ledger->rows->alias_deliver(ledger, op);
}

/* Requests */

static bool is_set(const struct hash *hash)
{
	return !hash_equal(hash, &(struct hash){0});
}

static bool is_unkeyed(enum alias_kind kind)
{
	return kind == ALIAS_UNKEYED || kind == ALIAS_UNKEYED_ANYWHERE;
}

bool claim_has_alias(const struct store_command *claim, enum alias_kind kind)
{
	const struct store_repeat *repeat = &claim->claim.repeat;

	if (is_unkeyed(kind) && !is_set(&repeat->unkeyed))
		return false;
	if (kind == ALIAS_CALL)
		return claim_is_tracked(claim) && repeat->call_id.len;
	return claim_is_tracked(claim) && !repeat->digests &&
	       (kind != ALIAS_GROUP || repeat->group) && (kind != ALIAS_SERVER || repeat->server) &&
	       (kind != ALIAS_ALSO_SIMILAR || is_set(&repeat->also_similar));
}

static struct hash name_by_content(const struct store_command *claim, enum alias_kind kind)
{
	const struct store_repeat *repeat = &claim->claim.repeat;
	struct hasher hasher;

	hasher_init(&hasher);
	if (kind == ALIAS_SERVER)
		hasher_add_number(&hasher, (uint64_t)repeat->server);
	if (repeat->digests) {
		hasher_add(&hasher, &repeat->digests->of_request[0].hash, HASH_SIZE);
	} else {
		hasher_add(&hasher, &claim->operation.fingerprint, HASH_SIZE);
		hasher_add_number(&hasher, (uint64_t)(claim->operation.tenant ^ repeat->within));
	}
	hasher_add_part(&hasher, kind == ALIAS_CALL ? repeat->call_id : STR(""));
	return hasher_result(&hasher);
}

static struct hash name_in_scope(const struct store_command *claim, enum alias_kind kind)
{
	const struct store_operation *operation = &claim->operation;
	const struct store_repeat *repeat = &claim->claim.repeat;
	const struct hash *similar = kind == ALIAS_SIMILAR ? &repeat->similar
				     : is_unkeyed(kind)	   ? &repeat->unkeyed
							   : &repeat->also_similar;
	bool is_similar = kind == ALIAS_SIMILAR || kind == ALIAS_ALSO_SIMILAR || is_unkeyed(kind);
	int64_t scope = kind == ALIAS_UNKEYED_ANYWHERE ? repeat->server : repeat->scope;
	bool is_group = kind == ALIAS_GROUP;
	struct hasher hasher;

	hasher_init(&hasher);
	hasher_add_number(&hasher, is_similar ? ALIAS_SIMILAR : kind);
	hasher_add_part(&hasher, operation->account);
	hasher_add_number(&hasher, (uint64_t)(is_group ? repeat->group : scope));
	hasher_add_part(&hasher, is_group ? STR("") : upstream_plain_name(operation->upstream));
	if (is_similar) {
		hasher_add(&hasher, is_set(similar) ? similar : &operation->fingerprint, HASH_SIZE);
		hasher_add_number(&hasher, (uint64_t)(operation->tenant ^ repeat->within));
	} else if (repeat->job) {
		hasher_add_number(&hasher, (uint64_t)repeat->job);
	}
	return hasher_result(&hasher);
}

struct alias alias_claim(const struct store_command *claim, enum alias_kind kind,
			 struct request_alias *record)
{
	bool is_by_content = kind == ALIAS_IDENTICAL || kind == ALIAS_CALL || kind == ALIAS_SERVER;
	bool uses_column = kind != ALIAS_CALL && kind != ALIAS_GROUP;
	int64_t *column = kind == ALIAS_SCOPE ? &record->open_writes : &record->delivered_ms;

	return (struct alias){
		is_by_content ? name_by_content(claim, kind) : name_in_scope(claim, kind),
		{&record->op, uses_column ? column : NULL, &record->scope, &record->connection}};
}

struct alias alias_displaced(const struct store_command *claim, unsigned slot,
			     struct request_alias *record)
{
	struct alias alias = alias_claim(claim, ALIAS_SERVER, record);
	struct hasher hasher = hasher_of(STR("displaced"));

	hasher_add(&hasher, &alias.name, HASH_SIZE);
	hasher_add_number(&hasher, slot);
	hasher_end(&hasher, &alias.name);
	return alias;
}

struct alias alias_digest(const struct store_digest *digest, struct request_alias *record)
{
	return (struct alias){
		digest->hash,
		{&record->op, &record->delivered_ms, &record->gateway, &record->waiter}};
}

struct alias alias_last_write(struct hash upstream, struct last_write *record)
{
	return (struct alias){
		upstream,
		{&record->op, .scope = &record->bypassed_ms, .connection = &record->older_op}};
}

struct hash alias_former_upstream(struct str account, struct str upstream, struct str host)
{
	struct hasher hasher = hasher_of(STR("http"));

	hasher_add_part(&hasher, account);
	hasher_add_part(&hasher, upstream);
	hasher_add_part(&hasher, host);
	return hasher_result(&hasher);
}

/* Operations */

struct alias alias_permit(const struct operation_id *id, struct repeat_permit *record)
{
	struct hasher hasher = hasher_of(STR("permit"));

	hasher_add(&hasher, id->bytes, OPERATION_ID_SIZE);
	return (struct alias){hasher_result(&hasher),
			      {&record->op, &record->at_ms, &record->taken_by, &record->use}};
}

static struct hash operation_name(struct str kind, int64_t op)
{
	struct hasher hasher = hasher_of(kind);

	hasher_add_number(&hasher, (uint64_t)op);
	return hasher_result(&hasher);
}

struct alias alias_last_hold(int64_t op, struct last_hold *record)
{
	return (struct alias){operation_name(STR("held"), op),
			      {&record->op, .scope = &record->at_ms}};
}

struct alias alias_duplicate(int64_t op, struct duplicate_link *record)
{
	return (struct alias){
		operation_name(STR("duplicate"), op),
		{&record->op, .scope = &record->earlier, .connection = &record->later}};
}

struct alias alias_purged_duplicate(int64_t op, int position, struct purged_duplicate *record)
{
	struct hasher hasher = hasher_of(STR("purged duplicate"));

	hasher_add_number(&hasher, (uint64_t)op);
	hasher_add_number(&hasher, (uint64_t)position);
	return (struct alias){hasher_result(&hasher),
			      {&record->op, &record->fingerprint, &record->key, &record->random}};
}

struct alias alias_named_key(const struct hash *key, struct named_holder *record)
{
	return (struct alias){*key,
			      {&record->op, .delivered_ms = &record->caller.credential,
			       .scope = &record->caller.work, .connection = &record->caller.user}};
}

struct alias alias_replayed_key(const struct hash *name, int64_t *op)
{
	return (struct alias){*name, {.op = op}};
}

struct alias alias_freed_write(const struct hash *key, int64_t before, int64_t *op)
{
	struct hasher hasher = hasher_of(STR("freed write"));

	hasher_add(&hasher, key, HASH_SIZE);
	hasher_add_number(&hasher, (uint64_t)before);
	return (struct alias){hasher_result(&hasher), {.op = op}};
}

struct alias alias_forwarded_key(const struct hash *name, int64_t *op)
{
	return (struct alias){*name, {.op = op}};
}

struct alias alias_first_request(int64_t op, int64_t attempt, struct first_request *record)
{
	struct hasher hasher = hasher_of(STR("first request"));

	hasher_add_number(&hasher, (uint64_t)op);
	hasher_add_number(&hasher, (uint64_t)attempt);
	return (struct alias){hasher_result(&hasher), {&record->op, .scope = &record->content}};
}

struct alias alias_recorded(const struct store_recorded *write, struct recorded_alias *record)
{
	struct hasher hasher = hasher_of(STR("recorded"));

	hasher_add(&hasher, &write->content, HASH_SIZE);
	hasher_add(&hasher, &write->task.task, HASH_SIZE);
	return (struct alias){hasher_result(&hasher),
			      {&record->op, .delivered_ms = &record->form, .scope = &record->run,
			       .connection = &record->repeated}};
}

struct alias alias_freed_key(int64_t op, struct freed_key *record)
{
	return (struct alias){operation_name(STR("freed"), op),
			      {&record->op, .scope = &record->at_ms}};
}

struct alias alias_queue_place(int64_t op, struct queue_place *record)
{
	return (struct alias){operation_name(STR("requeued"), op),
			      {&record->op, .scope = &record->position}};
}

struct alias alias_cap_share(int64_t op, size_t index, struct cap_share *record)
{
	struct hasher hasher = hasher_of(STR("cap share"));

	hasher_add_number(&hasher, (uint64_t)op);
	hasher_add_number(&hasher, index);
	return (struct alias){hasher_result(&hasher),
			      {&record->op, .delivered_ms = &record->tag, .scope = &record->counter,
			       .connection = &record->amount}};
}

struct alias alias_unknown_hold(int64_t op, struct unknown_hold *record)
{
	return (struct alias){
		operation_name(STR("unknown hold"), op),
		{&record->op, .scope = &record->since_ms, .connection = &record->settle_ms}};
}

struct alias alias_followed_write(int64_t op, struct followed_write *record)
{
	return (struct alias){operation_name(STR("followed write"), op),
			      {&record->op, .scope = &record->earlier}};
}

struct alias alias_place(int64_t op, struct store_place *record)
{
	return (struct alias){operation_name(STR("server"), op),
			      {&record->op, .delivered_ms = &record->run, .scope = &record->scope,
			       .connection = &record->server}};
}

struct alias alias_search(const struct store_operation *operation, struct search_link *record)
{
	struct hasher hasher = hasher_of(STR("search"));
	struct str question = recovery_record_read(operation->probe).question;
	struct str of_command =
		str_from_index(question, str_index(question, STR(RECOVERY_COMMAND)));

	/* A command has its own credential, and may not tell tenants apart. */
	hasher_add_part(&hasher, of_command.len ? of_command : question);
	hasher_add_number(&hasher, of_command.len ? 0 : (uint64_t)operation->tenant);
	return (struct alias){
		hasher_result(&hasher),
		{&record->op, .scope = &record->request, .connection = &record->previous}};
}

struct alias alias_earlier_search(int64_t op, struct search_link *record)
{
	return (struct alias){
		operation_name(STR("earlier search"), op),
		{&record->op, .scope = &record->request, .connection = &record->previous}};
}

/* Tasks */

static struct hash in_group_of(const struct hash *parent, struct hash name)
{
	static const uint8_t zeros[ALIAS_GROUP_PREFIX - ALIAS_GROUP_BYTES];

	/* A parent that is not a digest ends in zeros too. */
	if (memcmp(parent->bytes + ALIAS_GROUP_BYTES, zeros, sizeof(zeros)) == 0 &&
	    memcmp(parent->bytes + ALIAS_GROUP_PREFIX, zeros, sizeof(zeros)) != 0)
		alias_join_group(&name, parent);
	return name;
}

static struct hash task_name(const char *kind, const struct hash *of, int64_t number)
{
	struct hasher hasher = hasher_of(STR("task"));

	hasher_add_part(&hasher, str_from(kind));
	hasher_add(&hasher, of, HASH_SIZE);
	hasher_add_number(&hasher, (uint64_t)number);
	return in_group_of(of, hasher_result(&hasher));
}

struct alias alias_task_marked(struct str marker, struct task_marked *record)
{
	const struct hash name = task_name("marked", &(struct hash){0}, hash_to_int(marker));

	return (struct alias){name, {&record->op, .scope = &record->is_provisional}};
}

struct hash alias_list_name(const struct store_task *task, enum task_kind of, enum task_list kind)
{
	struct hasher hasher;

	hasher_init(&hasher);
	hasher_add(&hasher, &task->runs[of].task, HASH_SIZE);
	hasher_add(&hasher, &task->route, HASH_SIZE);
	if (kind == LIST_CREDENTIAL)
		hasher_add_number(&hasher, (uint64_t)task->credential);
	if (kind != LIST_ROUTE)
		hasher_add(&hasher, &task->content, HASH_SIZE);
	else if (task->target)
		hasher_add_number(&hasher, (uint64_t)task->target);
	return in_group_of(&task->content, hasher_result(&hasher));
}

struct alias alias_proof(enum proof_kind kind, const struct hash *of, int64_t by,
			 struct proof *record)
{
	const struct hash of_kind = task_name("proof", of ? of : &(struct hash){0}, kind);

	return (struct alias){task_name("by", &of_kind, by),
			      {&record->op, .scope = &record->value, .connection = &record->key}};
}

struct alias alias_task_head(const struct hash *list, struct task_head *record)
{
	return (struct alias){task_name("head", list, 0),
			      {&record->op, &record->credential, &record->length, &record->second}};
}

struct alias alias_task_entry(const struct hash *list, int64_t position, struct task_entry *record)
{
	return (struct alias){task_name("entry", list, position),
			      {&record->op, &record->credential, &record->run, &record->key}};
}

struct alias alias_task_key(const struct hash *list, int64_t key, struct task_entry *record)
{
	return (struct alias){task_name("key", list, key),
			      {&record->op, &record->credential, &record->run, &record->key}};
}

struct alias alias_task_cursor(const struct hash *list, int64_t run, struct task_cursor *record)
{
	return (struct alias){task_name("cursor", list, run),
			      {&record->op, .scope = &record->position}};
}

struct alias alias_task_replay(const struct hash *list, int64_t run, struct task_replay *record)
{
	return (struct alias){
		task_name("replay", list, run),
		{&record->op, .scope = &record->at_ms, .connection = &record->credential}};
}

struct alias alias_task_reader(const struct hash *list, int64_t run, struct task_reader *record)
{
	return (struct alias){task_name("reader", list, run),
			      {&record->op, .connection = &record->waiter}};
}

struct alias alias_task_mark(int64_t run, int64_t op, struct task_mark *record)
{
	const struct hash of_run = task_name("run", &(struct hash){0}, run);
	struct hash name = task_name("mark", &of_run, op);
	const uint64_t order = htobe64((uint64_t)op);

	/* Each write of a job gets a mark. In the order of operations, they share a page. */
	if ((uint64_t)run >> ATTEMPT_TAG_SHIFT == ATTEMPT_TAG)
		memcpy(name.bytes, &order, sizeof(order));
	return (struct alias){
		name, {&record->op, .scope = &record->at_ms, .connection = &record->credential}};
}

struct alias alias_task_user(const struct hash *list, int64_t credential, struct task_user *record)
{
	return (struct alias){task_name("user", list, credential), {.op = &record->op}};
}

struct alias alias_task_holds(int64_t op, enum permit_use use, struct task_holds *record)
{
	return (struct alias){task_name("holds", &(struct hash){{(uint8_t)use}}, op),
			      {&record->op, .scope = &record->count, .connection = &record->last}};
}

struct alias alias_task_delete_of(int64_t op, struct task_delete *record)
{
	return (struct alias){task_name("deleted again", &(struct hash){{0}}, op),
			      {&record->op, .scope = &record->previous}};
}

struct alias alias_task_delete(const struct store_task *task, enum task_kind of,
			       enum deleted_part part, struct str text, struct task_delete *record)
{
	static const char *const kinds[DELETED_PARTS] = {"deleted host", "deleted path",
							 "deleted name", "deleted in", "patched"};
	struct hasher hasher;
	struct hash name;

	hasher_init(&hasher);
	hasher_add(&hasher, &task->runs[of].task, HASH_SIZE);
	hasher_add(&hasher, &task->host, HASH_SIZE);
	hasher_add_part(&hasher, text);
	hasher_end(&hasher, &name);
	return (struct alias){task_name(kinds[part], &name, 0),
			      {&record->op, &record->field, &record->previous, &record->run}};
}

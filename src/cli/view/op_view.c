/*
 * The time line of an operation is put together from what the gate has in several places: the
 * claim, the attempts, the last change.
 */
#include "cli/view/op_view.h"

#include "attach/record.h"
#include "base/terminal.h"
#include "cli/view/op_labels.h"
#include "cli/view/op_screen.h"
#include "cli/view/pending_view.h"
#include "cli/view/preview_view.h"
#include "cli/view/story_view.h"
#include "core/command/money.h"
#include "core/operation.h"
#include "core/rules/tool_call.h"
#include "core/token.h"
#include "gate/caller/account.h"
#include "gate/message/query.h"
#include "store/history.h"

#include <stdlib.h>

enum {
	UP_TO_HOST = 8,
	UP_TO_TASK = 10,
	UP_TO_REFERENCE = 11,
	UP_TO_REPEATS = 12,
	UP_TO_ATTEMPTS = 13,
	COLUMNS = 15, /* of the table */
};

/* Times from then on are `forever`: the gate counts that as a thousand years from now. */
#define FOREVER "2900-"

/* Scripts read columns by position, so new ones go last. */
static const struct table_column columns[COLUMNS] = {
	{"OPERATION", 29}, {"STATE", 17}, {"CREATED", 24},	 {"FORWARDED", 9},
	{"REQUEST", 44},   {"KEY", 36},	  {"ACCOUNT", 24},	 {"HOST", 48},
	{"RUN", 24},	   {"TASK", 64},  {"REFERENCE", 48},	 {"REPEATS", 80},
	{"ATTEMPTS", 400}, {"STATUS", 6}, {"BUSINESS_KEY", 400},
};

const struct json_value *op_member(const struct json_value *object, const char *name)
{
	return json_member(object, str_from(name));
}

size_t op_count(const struct json_value *array)
{
	return array && array->type == JSON_ARRAY ? array->array.count : 0;
}

bool op_any_has(const struct json_value *array, const char *name)
{
	for (size_t i = 0; i < op_count(array); i++) {
		const struct json_value *value = op_member(array->array.items[i], name);

		if (value && value->type != JSON_NULL)
			return true;
	}
	return false;
}

int64_t op_member_number(const struct json_value *object, const char *name)
{
	return json_member_integer(object, name, 0);
}

bool op_is(const struct json_value *object, const char *name, const char *text)
{
	return str_equal(json_member_str(object, name), str_from(text));
}

bool op_is_true(const struct json_value *object, const char *name)
{
	const struct json_value *value = op_member(object, name);

	return value && value->type == JSON_TRUE;
}

static struct str value_text(const struct json_value *value, struct arena *mem)
{
	struct str text;

	if (!value || value->type == JSON_NULL)
		return STR("");
	if (value->type == JSON_STRING)
		return value->string;
	return json_canonical_str(value, mem, &text) == 0 ? text : STR("?");
}

struct str op_member_text(const struct json_value *object, const char *name, struct arena *mem)
{
	return value_text(op_member(object, name), mem);
}

struct str op_fill(const struct json_value *object, const char *text, struct arena *mem)
{
	struct str rest = str_from(text), out = STR(""), literal, name;

	while (str_split(&rest, '{', &literal)) {
		out = arena_join(mem, out, "", literal);
		if (str_split(&rest, '}', &name))
			out = arena_join(mem, out, "",
					 value_text(name.at[0] == '/' ? json_at(object, name)
								      : json_member(object, name),
						    mem));
	}
	return out;
}

void op_append_line(struct buf *out, const char *before, struct str text, const char *after)
{
	if (!text.len)
		return;
	buf_append_str(out, str_from(before));
	terminal_append(out, text);
	buf_printf(out, "%s\n", after);
}

/* -- the table --------------------------------------------------------------------- */

/* The action's name where there is one, else method and path. */
static struct str request_text(const struct json_value *operation, struct arena *mem)
{
	struct str action = op_member_text(operation, "action", mem);

	return action.len ? action : op_fill(operation, "{method} {path}", mem);
}

struct str op_tool_name(const struct json_value *operation, struct arena *mem)
{
	struct str path = op_member_text(operation, "path", mem), name = STR("");

	if (!str_equal(op_member_text(operation, "method", mem), STR(TOOL_CALL_METHOD)))
		return name;
	while (path.len)
		(void)str_split(&path, '/', &name);
	return query_unescape(name, false, mem, &path) ? path : name;
}

struct str op_route_name(const struct json_value *operation, struct arena *mem)
{
	struct str tool = op_tool_name(operation, mem);

	return tool.len ? tool : request_text(operation, mem);
}

static bool is_anonymous(const struct json_value *operation, struct arena *mem)
{
	return str_equal(op_member_text(operation, "account", mem), STR(ACCOUNT_ANONYMOUS));
}

bool op_is_unsent(const struct json_value *operation)
{
	const struct json_value *dispatched = op_member(operation, "dispatched");

	return dispatched && dispatched->type == JSON_FALSE && op_is(operation, "state", "queued");
}

/* An upstream that is not declared is named by its origin. */
struct str op_host_text(const struct json_value *operation, struct arena *mem)
{
	struct str host = op_member_text(operation, "host", mem);
	struct str upstream = op_member_text(operation, "upstream", mem);

	if (host.len)
		return host;
	if (str_starts_with(upstream, STR("https://")) || str_starts_with(upstream, STR("http://")))
		return str_from_index(upstream, str_find(upstream, '/') + 2);
	return upstream;
}

/* A tool's error does not say what became of the HTTP writes that the call made. */
static struct str state_text(const struct json_value *operation, struct arena *mem)
{
	if (op_is_true(operation, "tool_error"))
		return STR("tool_error");
	return op_member_text(operation, "state", mem);
}

struct str op_state_text(const struct json_value *operation, struct arena *mem)
{
	return op_is_unsent(operation) ? STR("not_sent") : state_text(operation, mem);
}

static struct str row_request(const struct json_value *operation, struct arena *mem)
{
	size_t count = op_count(op_member(operation, "http_writes"));
	struct str text = request_text(operation, mem);

	return count ? arena_printf(mem, "%.*s (%zu HTTP)", STR_ARG(text), count) : text;
}

/* Empty if no identical operation executed. */
static struct str executions_text(const struct json_value *operation, struct arena *mem)
{
	size_t others = op_count(op_member(operation, "executed_twice"));
	const char *how = json_member(operation, STR("credential_differs"))
				  ? " with different credentials"
				  : "";

	if (others < 2)
		return others ? arena_printf(mem, "executed twice%s", how) : STR("");
	return arena_printf(mem, "executed %s%zu times%s",
			    others >= STORE_DUPLICATE_STEPS ? "at least " : "", others + 1, how);
}

static struct str repeat_text(const struct json_value *operation, struct arena *mem)
{
	static const char *const links[][2] = {{"repeat_of", "repeat of"},
					       {"may_repeat", "may repeat"},
					       {"repeated_by", "repeated by"}};
	struct str text = STR("");

	for (size_t i = 0; i < sizeof(links) / sizeof(links[0]); i++) {
		struct str id = json_member_str(operation, links[i][0]);

		if (id.len)
			text = arena_join(mem, text, ", ",
					  arena_join(mem, str_from(links[i][1]), " ", id));
	}
	return text;
}

static struct str repeats_text(const struct json_value *operation, struct arena *mem)
{
	long long held = op_held_count(operation);
	long long refused = op_member_number(operation, "refused") +
			    op_member_number(operation, "possible_repeats");
	struct str text = executions_text(operation, mem);

	if (text.len)
		text = arena_printf(mem, "%.*s (%.*s)%s", STR_ARG(text),
				    STR_ARG(json_str_at(operation, STR("/executed_twice/0"))),
				    held || refused ? ", " : "");
	else if ((text = repeat_text(operation, mem)).len && (held || refused))
		text = arena_printf(mem, "%.*s, ", STR_ARG(text));
	if (refused)
		text = arena_printf(mem, "%.*s%lld refused (%.*s)%s", STR_ARG(text), refused,
				    STR_ARG(op_refusals(operation, mem)), held ? ", " : "");
	return held ? arena_printf(mem, "%.*s%lld held", STR_ARG(text), held) : text;
}

/* The API counts a write that the upstream declined as created. A job was created all the same. */
static struct str outcome_text(const struct json_value *operation, struct str outcome)
{
	bool has_failed = str_equal(json_member_str(operation, "state"), STR("failed")) &&
			  !op_member(operation, "job");

	return has_failed && str_equal(outcome, STR("created")) ? STR("failed") : outcome;
}

/* Of a job or a remote run. `op runs` lists the local runs. */
struct str op_attempts_text(const struct json_value *operation, struct arena *mem)
{
	const struct json_value *requests = op_member(operation, "task_requests");
	struct str text = STR("");

	for (size_t i = 0; i < op_count(requests); i++) {
		struct str run = json_member_str(requests->array.items[i], "run");
		struct str outcome = outcome_text(
			operation, json_member_str(requests->array.items[i], "outcome"));

		if (!str_starts_with(run, STR("run_")) || str_ends_with(run, STR(RUN_ID_REMOTE)))
			text = arena_printf(mem, "%.*s%s%.*s %.*s", STR_ARG(text),
					    text.len ? ", " : "", STR_ARG(run), STR_ARG(outcome));
	}
	return text;
}

static void add_row(const struct json_value *operation, struct arena *mem, struct table *table)
{
	const struct str texts[COLUMNS] = {
		op_member_text(operation, "id", mem),
		op_state_text(operation, mem),
		op_member_text(operation, "created", mem),
		op_member_text(operation, "forwarded", mem),
		row_request(operation, mem),
		op_shown_key(operation, mem),
		is_anonymous(operation, mem) ? STR("(anonymous)")
					     : op_member_text(operation, "account", mem),
		op_host_text(operation, mem),
		op_member_text(operation, "run", mem),
		op_member_text(operation, "task", mem),
		op_member_text(operation, "reference", mem),
		repeats_text(operation, mem),
		op_attempts_text(operation, mem),
		op_member_text(operation, "upstream_status", mem),
		op_business_key(operation, mem),
	};

	table_add(table, texts);
}

size_t op_list_table(const struct json_value *list, const struct table_column *list_columns,
		     size_t column_count, op_add_row *add_row_of, struct arena *mem,
		     struct buf *out)
{
	size_t count = op_count(list);
	struct table table;

	if (count == 0 || !table_begin(&table, list_columns, column_count, count, mem))
		return 0;
	for (size_t i = 0; i < count; i++)
		add_row_of(list->array.items[i], mem, &table);
	table_write(&table, out);
	return count;
}

size_t op_view_list(const struct json_value *operations, struct arena *mem, struct buf *out)
{
	size_t count = op_any_has(operations, "task") ? UP_TO_TASK : UP_TO_HOST;

	if (op_any_has(operations, "reference"))
		count = UP_TO_REFERENCE;
	for (size_t i = 0; i < op_count(operations) && count < COLUMNS; i++) {
		const struct json_value *operation = operations->array.items[i];

		if (repeats_text(operation, mem).len && count < UP_TO_REPEATS)
			count = UP_TO_REPEATS;
		if (op_attempts_text(operation, mem).len)
			count = UP_TO_ATTEMPTS;
		if (op_business_key(operation, mem).len || op_member(operation, "upstream_status"))
			count = COLUMNS;
	}
	return op_list_table(operations, columns, count, add_row, mem, out);
}

void op_view_oldest(const struct json_value *searched, struct buf *out)
{
	op_append_line(out, "Searched back to the oldest stored operation, of ",
		       json_member_str(searched, "oldest"), ".");
}

void op_view_searched(const struct json_value *searched, struct buf *out)
{
	if (!searched)
		return;
	op_view_oldest(searched, out);
	buf_append_str(out, STR("Writes are now kept for "));
	buf_append_duration(out, op_member_number(searched, "retention_ms"));
	buf_append_str(out, STR(", or as their business key, action or task requires.\n"
				"After that, they are found only in the audit log, by idempotency "
				"key or ID.\n"));
}

/* -- the page of one --------------------------------------------------------------- */

void op_append_fact(struct buf *out, const char *name, struct str text)
{
	if (!text.len)
		return;
	buf_printf(out, "%-*s", FACT_WIDTH, name);
	terminal_append(out, text);
	buf_append_byte(out, '\n');
}

static void append_response(const struct json_value *response, struct arena *mem, struct buf *out)
{
	if (!op_member_text(response, "status", mem).len)
		return;
	op_append_fact(out, "Response",
		       op_fill(response,
			       op_is_true(response, "kept")
				       ? "{status}, {length} bytes"
				       : "{status}, {length} bytes, body not stored",
			       mem));
	op_append_fact(out, "", op_member_text(response, "digest", mem));
}

static void append_http_writes(const struct json_value *writes, struct arena *mem, struct buf *out)
{
	for (size_t i = 0; i < op_count(writes); i++) {
		const struct json_value *write = writes->array.items[i];
		struct str state = op_state_text(write, mem);

		op_append_fact(out, i ? "" : "HTTP writes",
			       arena_printf(mem, "%.*s  %.*s  %.*s",
					    STR_ARG(op_member_text(write, "id", mem)),
					    STR_ARG(state), STR_ARG(request_text(write, mem))));
	}
}

static bool has_ended(const struct json_value *operation, struct arena *mem)
{
	enum operation_state state;

	return operation_state_from(op_member_text(operation, "state", mem), &state) &&
	       operation_is_terminal(state);
}

/* A time, or `word` where it never comes. RFC 3339 times are in order by their bytes. */
static struct str time_or(const struct json_value *object, const char *name, const char *word,
			  struct arena *mem)
{
	struct str at = op_member_text(object, name, mem);

	return str_compare(at, STR(FOREVER)) > 0 ? str_from(word) : at;
}

/* What the gate itself did of late, and does next. */
static void append_tries(const struct json_value *operation, struct arena *mem, struct buf *out)
{
	struct str tries = op_member_text(operation, "tries", mem);

	if (tries.len && !str_equal(tries, STR("0")) && !has_ended(operation, mem) &&
	    !op_is_unsent(operation))
		op_append_fact(out, "Auto retries",
			       arena_printf(mem, "%.*s in a row", STR_ARG(tries)));
	op_append_fact(out, "Next retry", op_member_text(operation, "due", mem));
}

/* -- what the rules have to do with it --------------------------------------------- */

/* What it has to do with its lock: "waits; owned by op_1". */
static struct str lock_text(const struct json_value *lock, struct arena *mem)
{
	struct str holder = op_member_text(lock, "holder", mem);
	bool waits = op_is_true(lock, "waits");

	if (op_is_true(lock, "holds"))
		return STR("owned by this operation");
	if (holder.len)
		return arena_printf(mem, "%sowned by %.*s", waits ? "waiting; " : "",
				    STR_ARG(holder));
	return waits ? STR("waiting; next to acquire it") : STR("free");
}

static void append_lock(const struct json_value *lock, struct arena *mem, struct buf *out)
{
	struct str name = op_member_text(lock, "name", mem);
	struct str fence = op_member_text(lock, "fence", mem);
	struct str version = op_member_text(lock, "version", mem);
	struct str text;

	if (!name.len)
		return;
	text = lock_text(lock, mem);
	if (fence.len && !str_equal(fence, STR("0")))
		text = arena_printf(mem, "%.*s, fencing token %.*s", STR_ARG(text), STR_ARG(fence));
	if (version.len)
		text = arena_printf(mem, "%.*s, version %.*s", STR_ARG(text), STR_ARG(version));
	op_append_fact(out, "Lock", name);
	op_append_fact(out, "", text);
}

/* Minor units, as the gate counts them, with the currency's point: 4900 is "49.00". */
static struct str amount_text(const struct json_value *budget, const char *name, struct arena *mem)
{
	const struct json_value *value = op_member(budget, name);
	char text[MONEY_TEXT];
	uint64_t digits;
	int64_t amount;

	if (!value || value->type != JSON_NUMBER || !json_number_to_i64(&value->number, &amount))
		return value_text(value, mem);
	if (str_to_u64(op_member_text(budget, "digits", mem), 18, &digits))
		money_format(amount, (int)digits, text);
	else
		money_format(amount, money_exponent(op_member_text(budget, "currency", mem)), text);
	return arena_str(mem, str_from(text));
}

static void append_budget(const struct json_value *budget, struct arena *mem, struct buf *out)
{
	struct str currency = op_member_text(budget, "currency", mem);
	struct str spends = amount_text(budget, "spends", mem);
	struct str total = amount_text(budget, "total", mem);
	struct str used = amount_text(budget, "used", mem);
	struct str left = amount_text(budget, "left", mem);

	if (!spends.len)
		return;
	op_append_fact(out, "Budget",
		       arena_printf(mem, "spends %.*s %.*s", STR_ARG(spends), STR_ARG(currency)));
	if (total.len)
		op_append_fact(out, "",
			       arena_printf(mem, "%.*s of %.*s %.*s used, %.*s left", STR_ARG(used),
					    STR_ARG(total), STR_ARG(currency), STR_ARG(left)));
}

static void append_rules(const struct json_value *rules, struct arena *mem, struct buf *out)
{
	struct str until = time_or(op_member(rules, "unique"), "until", "permanently", mem);

	if (until.len && until.at[0] != 'p')
		until = arena_printf(mem, "until %.*s", STR_ARG(until));
	if (op_member(op_member(rules, "unique"), "freed"))
		until = arena_printf(mem, "%.*s, when an operator freed the business key",
				     STR_ARG(until));

	op_append_fact(out, "Reserved", until);
	append_lock(op_member(rules, "lock"), mem, out);
	append_budget(op_member(rules, "budget"), mem, out);
}

void op_view_summary(const struct json_value *summary, struct arena *mem, struct buf *out)
{
	const struct json_value *fields = op_member(summary, "fields");

	op_append_fact(out, "Summary", op_member_text(summary, "text", mem));
	op_append_fact(out, "Business key",
		       op_joined_text(op_member(summary, "business_key"), ", ", mem));
	for (size_t i = 0; fields && fields->type == JSON_OBJECT && i < fields->object.count; i++) {
		const struct json_member *field = &fields->object.members[i];
		struct str value = value_text(field->value, mem);

		op_append_fact(
			out, i ? "" : "Fields",
			arena_printf(mem, "%.*s: %.*s", STR_ARG(field->name), STR_ARG(value)));
	}
}

void op_view_approval(const struct json_value *approval, struct arena *mem, struct buf *out)
{
	const struct json_value *answers = op_member(approval, "answers");
	long long needed = op_member_number(approval, "needed"),
		  given = op_member_number(approval, "given");

	op_append_fact(out, "Approvals",
		       needed ? arena_printf(mem, "%lld of %lld", given, needed)
			      : STR("none required"));
	for (size_t i = 0; i < op_count(answers); i++) {
		static const char *const parts[][2] = {{"  ", "at"},
						       {"  ", "verdict"},
						       {" by ", "agent"},
						       {"  credential ", "by"},
						       {"  reason: ", "why"}};

		for (size_t k = 0; k < sizeof(parts) / sizeof(parts[0]); k++) {
			struct str text = json_member_str(answers->array.items[i], parts[k][1]);

			buf_append_str(out, str_from(text.len ? parts[k][0] : ""));
			terminal_append(out, text);
		}
		buf_append_byte(out, '\n');
	}
}

static void append_facts(const struct json_value *operation, struct arena *mem, struct buf *out)
{
	static const struct {
		const char *title, *name;
		bool is_time;
	} facts[] = {
		{"Action", "action", false},
		{"Upstream", "upstream", false},
		{"Key", "token", false},
		{"Account", "account", false},
		{"Task", "task", false},
		{"Run", "run", false},
		{"Fingerprint", "fingerprint", false},
		{"Attempt", "epoch", false},
		{"Expires", "expires", true},
		{"Retry of", "retry_of", false},
		{"Upstream key", "downstream_key", false},
		{"Reference", "reference", false},
		{"Resource", "resource", false},
		{"Decided by", "decided_by", false},
		{"Last status", "upstream_status", false},
		{"Reason", "reason", false},
	};

	op_append_fact(out, "Operation", op_member_text(operation, "id", mem));
	op_append_fact(out, "State", state_text(operation, mem));
	op_append_fact(out, "Duplicate", executions_text(operation, mem));
	op_append_fact(out, "Repeat", repeat_text(operation, mem));
	op_append_fact(out, "Refusals", op_refusals(operation, mem));
	op_append_fact(out, "Identical to",
		       op_joined_text(op_member(operation, "executed_twice"), ", ", mem));
	op_append_fact(out, "Marker", op_fill(operation, "{/marker/description}", mem));
	op_append_fact(out, "Job state", op_fill(operation, "{/job/state}", mem));
	op_append_fact(out, "Job accepted", op_fill(operation, "{/job/accepted}", mem));
	if (op_member_text(operation, "method", mem).len)
		op_append_fact(out, "Request", op_fill(operation, "{method} {path}", mem));
	for (size_t i = 0; i < sizeof(facts) / sizeof(facts[0]); i++) {
		struct str text = facts[i].is_time ? time_or(operation, facts[i].name, "never", mem)
						   : op_member_text(operation, facts[i].name, mem);

		if (strcmp(facts[i].name, "account") == 0 && is_anonymous(operation, mem))
			text = STR("anonymous (" ACCOUNT_ANONYMOUS ")");
		op_append_fact(out, facts[i].title, text);
	}
	op_append_fact(out, "Tool", op_tool_name(operation, mem));
	if (op_is_true(operation, "purged"))
		op_append_fact(out, "Source",
			       STR("the audit log; the store has purged this operation"));
	op_view_summary(op_member(operation, "summary"), mem, out);
	append_http_writes(op_member(operation, "http_writes"), mem, out);
	op_append_fact(out, "Retried by",
		       op_joined_text(op_member(operation, "retried_by"), ", ", mem));
	append_tries(operation, mem, out);
	append_rules(op_member(operation, "rules"), mem, out);
	append_response(op_member(operation, "response"), mem, out);
}

/* Only op explain has the counts, because the store keeps too few attempts for them. */
static bool has_counts(const struct json_value *operation)
{
	return op_member(operation, "requests") != NULL;
}

static void append_counts(const struct json_value *operation, struct arena *mem, struct buf *out)
{
	static const char *const blocked[] = {"Held", "Pending", "Refused"};
	const struct json_value *attempts = op_member(operation, "attempts");

	op_append_fact(out, "Requests", op_member_text(operation, "requests", mem));
	op_append_fact(out, "Forwarded", op_member_text(operation, "forwarded", mem));
	if (op_member_number(operation, "not_executed"))
		op_append_fact(out, "Not executed", op_member_text(operation, "not_executed", mem));
	op_append_fact(out, "Replayed", op_member_text(operation, "replayed", mem));
	for (size_t n = 0; n < sizeof(blocked) / sizeof(blocked[0]); n++) {
		size_t count = 0;

		for (size_t i = 0; i < op_count(attempts); i++)
			count += str_equal_nocase(op_handling_text(attempts->array.items[i]),
						  str_from(blocked[n]));
		if (count)
			op_append_fact(out, blocked[n], arena_printf(mem, "%zu", count));
	}
}

/* -- its time line ----------------------------------------------------------------- */

/* A moment of the time line. RFC 3339 times in UTC order by their bytes. */
struct moment {
	struct str at, handling, what;
	size_t position; /* as the gate listed them: decides between equal times */
};

static int compare_moments(const void *left, const void *right)
{
	const struct moment *a = left, *b = right;
	int order = str_compare(a->at, b->at);

	if (order != 0)
		return order;
	return a->position < b->position ? -1 : a->position > b->position;
}

/* Whose doing it was: what the gate or an operator did is no attempt of a caller's. */
static struct str actor_text(const struct json_value *attempt, struct arena *mem)
{
	struct str by = op_member_text(attempt, "by", mem);

	return by.len && !str_equal(by, STR("caller")) ? by : STR("attempt");
}

/* A decision is no attempt: its note says all, what was decided and why. */
static bool is_a_decision(const struct json_value *attempt, struct arena *mem)
{
	return str_equal(op_member_text(attempt, "by", mem), STR("operator")) &&
	       op_member_text(attempt, "note", mem).len;
}

struct str op_deed_text(const struct json_value *operation, const struct json_value *attempt,
			struct arena *mem)
{
	struct str deed =
		op_member_text(attempt, is_a_decision(attempt, mem) ? "note" : "outcome", mem);
	bool only_asked = str_equal(op_member_text(attempt, "by", mem), STR("reconciler")) &&
			  !op_member_text(attempt, "handling", mem).len;

	if (op_member(attempt, "held"))
		return op_handling_text(attempt);
	return only_asked && str_equal(deed, STR("created")) ? STR("found")
							     : outcome_text(operation, deed);
}

struct str op_note_text(const struct json_value *attempt, struct arena *mem)
{
	struct str note = op_member_text(attempt, "note", mem);

	return note.len && !is_a_decision(attempt, mem)
		       ? arena_printf(mem, "  (%.*s)", STR_ARG(note))
		       : STR("");
}

static struct str attempt_text(const struct json_value *operation, const struct json_value *attempt,
			       struct arena *mem)
{
	static const char *const details[][2] = {{"by", "agent"},
						 {"task", "task"},
						 {"step", "step"},
						 {"request", "request_id"},
						 {"run", "run"},
						 {"trace", "trace_id"},
						 {"credential", "credential"},
						 {"key", "token"},
						 {"upstream status", "upstream_status"}};
	const struct json_value *delivered = op_member(attempt, "delivered");
	const char *delivery = "";
	struct str text = arena_join(mem, actor_text(attempt, mem), ": ",
				     op_deed_text(operation, attempt, mem));

	for (size_t i = 0; i < sizeof(details) / sizeof(details[0]); i++) {
		struct str value = op_member_text(attempt, details[i][1], mem);

		if (value.len && !str_starts_with(value, STR(KEYLESS_KEY_PREFIX)))
			text = arena_printf(mem, "%.*s  %s %.*s", STR_ARG(text), details[i][0],
					    STR_ARG(value));
	}
	if (op_is_true(attempt, "delivered"))
		delivery = op_is(attempt, "outcome", "unknown") ? "  (client got an error)"
								: "  (response delivered)";
	else if (delivered && delivered->type == JSON_FALSE)
		delivery = "  (response not delivered)";
	return arena_printf(mem, "%.*s%s%.*s", STR_ARG(text), delivery,
			    STR_ARG(op_note_text(attempt, mem)));
}

static void append_time_line(const struct json_value *operation, struct arena *mem, struct buf *out)
{
	const struct json_value *attempts = op_member(operation, "attempts");
	size_t listed = op_count(attempts);
	struct moment *moments = arena_alloc(mem, (listed + 2) * sizeof(*moments));
	long long unlisted = has_counts(operation) ? op_member_number(operation, "unlisted")
						   : op_member_number(operation, "attempt_count") -
							     (long long)listed;

	if (!moments)
		return;
	moments[0] =
		(struct moment){json_member_str(operation, "created"), STR(""), STR("claimed")};
	for (size_t i = 1; i <= listed; i++) {
		const struct json_value *attempt = attempts->array.items[i - 1];

		moments[i] =
			(struct moment){json_member_str(attempt, "at"), op_handling_text(attempt),
					attempt_text(operation, attempt, mem), i};
	}
	moments[listed + 1] = (struct moment){
		json_member_str(operation, "updated"), STR(""),
		arena_printf(mem, "last change; now %.*s", STR_ARG(state_text(operation, mem))),
		listed + 1};
	qsort(moments, listed + 2, sizeof(*moments), compare_moments);
	buf_append_str(out, STR("\nTimeline\n"));
	for (const struct moment *row = moments; row < moments + listed + 2; row++) {
		if (!row->at.len)
			continue;
		terminal_append(out, arena_printf(mem, "  %.*s  ", STR_ARG(row->at)));
		if (has_counts(operation))
			terminal_append(out, arena_printf(mem, "%-12.*s ", STR_ARG(row->handling)));
		terminal_append(out, row->what);
		buf_append_byte(out, '\n');
	}
	if (unlisted > 0)
		buf_printf(out, "  (%lld of %lld attempts are not listed%s)\n", unlisted,
			   unlisted + (long long)listed,
			   has_counts(operation) ? " or counted" : "");
}

static void append_reference_warning(const struct json_value *operation, struct str options,
				     struct arena *mem, struct buf *out)
{
	struct str warning = op_member_text(operation, "reference_warning", mem);

	if (!warning.len)
		return;
	op_append_line(out, "\nWarning: ", warning, "");
	if (has_ended(operation, mem))
		buf_printf(out,
			   "Add it with: counterfoil op reference %.*s REFERENCE --why TEXT%.*s\n",
			   STR_ARG(op_member_text(operation, "id", mem)), STR_ARG(options));
	else
		buf_append_str(out, STR("If it executed, pass --reference as well.\n"));
}

void op_view_show(const struct json_value *operation, struct str options, struct arena *mem,
		  struct buf *out)
{
	append_facts(operation, mem, out);
	if (has_counts(operation) || op_member_number(op_member(operation, "approval"), "needed"))
		op_view_approval(op_member(operation, "approval"), mem, out);
	if (has_counts(operation))
		append_counts(operation, mem, out);
	preview_view_request(operation, mem, out);
	append_time_line(operation, mem, out);
	preview_view_held(operation, options, mem, out);
	story_view_confirmed(op_member(operation, "confirmed_refusal"), mem, out);
	if (op_member(operation, "timed_out"))
		buf_printf(out, "\nIf such writes need longer, raise the upstream's `timeout`.\n");
	pending_view(operation, options, out);
	append_reference_warning(operation, options, mem, out);
}

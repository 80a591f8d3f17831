/*
 * Questions as JSON (see approval_json.h).
 *
 * What is shown of the command was put together, with secrets masked, when it was asked
 * (store_approval.shown), and is told as it is: nothing here looks into a body where a command is
 * declared.
 */
#include "gate/view/approval_json.h"

#include "base/err.h"
#include "core/fingerprint/coding.h"
#include "core/name_words.h"
#include "core/path_mask.h"
#include "core/rules/approval.h"
#include "core/rules/mask.h"
#include "core/rules/tool_call.h"
#include "gate/project/project.h"
#include "gate/view/difference.h"
#include "gate/view/marker_json.h"
#include "gate/view/operation_json.h"
#include "http/http.h"

enum { AMOUNT_TEXT_MAX = 128, AMOUNT_ITEMS_MAX = 100, ERROR_SHOWN_MAX = 1000 };

enum {
	/* Of a body without declared fields. A byte can take seven of the response's 8 MiB. */
	PREVIEW_MAX = 1024 * 1024,
	PREVIEW_START = 4096, /* bytes shown of a longer one */
	DEPTH_MORE = 8, /* what is shown stands around a command that is as deep as one may be */
};

/* One question, and what it is told with. */
struct telling {
	const struct store_operation *operation;
	const struct store_approval *approval;
	const struct store_command *find; /* NULL: of a list */
	const struct settings *settings;
	const struct json_value *shown; /* NULL: it cannot be read */
	enum viewer viewer;
	const struct caller *caller;
	struct arena *mem;
};

const char *approval_stand_name(enum approval_stand stand)
{
	switch (stand) {
	case APPROVAL_WAITS:
		return "waiting";
	case APPROVAL_GIVEN:
		return "given";
	case APPROVAL_DENIED:
		return "denied";
	case APPROVAL_LAPSED:
		return "expired";
	case APPROVAL_WITHDRAWN:
		return "withdrawn";
	}
	return NULL;
}

int approval_kept(struct str text, struct arena *mem, struct json_value **out_value)
{
	struct json_limits limits = json_limits_default;
	struct json_error unused;

	if (!text.len)
		return JSON_REFUSED;
	limits.depth += DEPTH_MORE;
	limits.values = text.len; /* it was let in, and an amount of money has more of them here */
	return json_read(text, &limits, mem, out_value, &unused);
}

static bool replace_string(struct json_value *value, struct str text, struct arena *mem)
{
	if (!str_equal(text, value->string))
		value->string = arena_str(mem, text);
	return !text.len || value->string.at;
}

/* `path` is the operation's, which lacks the secret parameters of its route. */
static struct str shown_target(struct str path, struct str target, struct arena *mem)
{
	if (!path.len || !memmem(path.at, path.len, PATH_MASK, strlen(PATH_MASK)))
		return target;
	target = arena_printf(mem, "%.*s%.*s", STR_ARG(path),
			      STR_ARG(str_from_index(target, str_find(target, '?'))));
	return target.at ? target : path;
}

/* The stored text is what approvers agreed to, so only this copy is masked. False: no memory. */
static bool mask_shown(struct str path, const struct json_value *shown, struct arena *mem)
{
	struct json_value *summary = json_member(shown, STR("summary"));
	struct json_value *target = json_member(json_member(shown, STR("sent")), STR("target"));
	struct masked_path room;
	[[gnu::cleanup(buf_fini)]] struct buf masked = {.max = (size_t)16 * APPROVAL_SUMMARY_MAX};

	if (target && target->type == JSON_STRING &&
	    !replace_string(target, path_mask(shown_target(path, target->string, mem), &room), mem))
		return false;
	if (!summary || summary->type != JSON_STRING)
		return true;
	mask_summary(summary->string, path, false, &masked);
	return !masked.is_spoiled && replace_string(summary, buf_str(&masked), mem);
}

/* Leaves only what comes from the configuration, so a new member is hidden by default. */
static void hide_request(struct json_value *shown)
{
	for (size_t i = 0; shown->type == JSON_OBJECT && i < shown->object.count; i++) {
		if (!name_is_among(shown->object.members[i].name, "class consequence reversible"))
			shown->object.members[i].value->type = JSON_NULL;
	}
}

/*
 * NULL: it is no JSON; or there is no memory, and then nothing is told at all, rather than a
 * question with parts of it left out.
 */
static const struct json_value *read_kept(struct json_writer *json, struct str path,
					  enum viewer viewer, struct str text, struct arena *mem)
{
	struct json_value *value;
	int r = approval_kept(text, mem, &value);

	if (r == 0 && !mask_shown(path, value, mem))
		r = FAIL_MEMORY;
	if (r == 0 && viewer == VIEWER_AUDITOR)
		hide_request(value);
	json->out->is_spoiled |= r < 0;
	return r == 0 ? value : NULL;
}

static void member_value(struct json_writer *json, const char *name, const struct json_value *value,
			 struct arena *mem)
{
	json_name(json, name);
	json_tree(json, value, mem);
}

/* -- who has answered -------------------------------------------------------------- */

static void write_answer(struct json_writer *json, const struct json_value *answer,
			 struct arena *mem)
{
	static const char *const names[] = {"by", "agent", "account", "role", "verdict", "why"};
	const struct json_value *at = json_member(answer, STR("at_ms"));
	int64_t at_ms;

	json_open_object(json);
	for (size_t i = 0; i < sizeof(names) / sizeof(names[0]); i++)
		member_value(json, names[i], json_member(answer, str_from(names[i])), mem);
	if (at && at->type == JSON_NUMBER && json_number_to_i64(&at->number, &at_ms))
		json_put_time(json, "at", at_ms);
	json_close_object(json);
}

/* The credentials of those who agreed; and every answer, whole. */
static void write_answers(struct json_writer *json, const struct store_approval *approval,
			  struct arena *mem)
{
	const struct json_value *answers =
		read_kept(json, STR(""), VIEWER_APPROVER, approval->answers, mem);
	size_t count = answers && answers->type == JSON_ARRAY ? answers->array.count : 0;

	json_put_array(json, "approved_by");
	for (size_t i = 0; i < count; i++)
		if (str_equal(json_member_str(answers->array.items[i], "verdict"), STR("approved")))
			json_tree(json, json_member(answers->array.items[i], STR("by")), mem);
	json_close_array(json);
	json_put_array(json, "answers");
	for (size_t i = 0; i < count; i++)
		write_answer(json, answers->array.items[i], mem);
	json_close_array(json);
}

static void write_standing(struct json_writer *json, const struct store_approval *approval)
{
	json_put_integer(json, "needed", approval->needed);
	json_put_integer(json, "given", approval->given);
	json_put_time(json, "expires_at", approval->expires_ms);
}

/* -- in short ---------------------------------------------------------------------- */

void approval_member_json(struct json_writer *json, const struct store_approval *approval,
			  struct str path, enum viewer viewer, struct arena *mem)
{
	const struct json_value *shown = read_kept(json, path, viewer, approval->shown, mem);

	json_name(json, "approval");
	if (!approval->needed) {
		json_null(json);
		return;
	}
	json_open_object(json);
	json_put_c_text(json, "state", approval_stand_name(approval->stand));
	write_standing(json, approval);
	json_put_time(json, "asked_at", approval->asked_ms);
	member_value(json, "summary", json_member(shown, STR("summary")), mem);
	if (viewer != VIEWER_CALLER) {
		json_put_text(json, "asked_by", approval->asked_by);
		json_put_text(json, "asked_agent", approval->asked_agent);
		write_answers(json, approval, mem);
	}
	json_close_object(json);
}

/* The text of a tool result or a JSON-RPC error; or else all of it. */
static struct str tool_error_text(struct str body, struct arena *mem)
{
	const struct json_value *content;
	struct json_value *error;
	struct str text;

	if (approval_kept(body, mem, &error) != 0)
		return body;
	content = json_at(error, STR("/content"));
	text = json_str_at(error, STR("/message"));
	for (size_t i = 0; content && content->type == JSON_ARRAY && i < content->array.count &&
			   text.len < ERROR_SHOWN_MAX;
	     i++) {
		struct str part = json_str_at(content->array.items[i], STR("/text"));

		if (part.len)
			text = arena_printf(mem, "%.*s%s%.*s", STR_ARG(text), text.len ? "\n" : "",
					    STR_ARG(part));
	}
	return text.len ? text : body;
}

static void write_error(struct buf *out, const struct store_operation *write,
			const struct action *action, struct arena *mem)
{
	struct str text = write->answer.is_kept ? write->answer.body : STR("");

	if (str_equal(write->method, STR(TOOL_CALL_METHOD)))
		text = tool_error_text(text, mem);
	else if (write->answer.status)
		buf_printf(out, "HTTP %d%s", write->answer.status,
			   text.len && json_is_utf8(text) ? ": " : "");
	if (json_is_utf8(text))
		(void)mask_text(action, text, ERROR_SHOWN_MAX, out);
}

void approval_earlier_json(struct json_writer *json, const struct store_command *find,
			   const struct action *action, enum viewer viewer)
{
	const struct store_operation *write = store_found(find)->earlier_unknown;
	[[gnu::cleanup(buf_fini)]] struct buf error = {.max = PREVIEW_MAX};

	if (!write || viewer == VIEWER_CALLER)
		return;
	if (viewer == VIEWER_APPROVER)
		write_error(&error, write, action, find->mem);
	json_put_object(json, "earlier_unknown");
	operation_id_json(json, "operation", &write->id);
	json_put_time(json, "at", write->updated_ms);
	json_put_text(json, "error", buf_str(&error));
	json_close_object(json);
	json->out->is_spoiled |= error.is_spoiled;
}

/* -- the whole --------------------------------------------------------------------- */

/* Where it would go: the service's address and the request's own target. */
static void write_destination(struct json_writer *json, const struct telling *telling)
{
	const struct store_operation *operation = telling->operation;
	const struct settings_upstream *upstream =
		settings_upstream(telling->settings, upstream_plain_name(operation->upstream));
	struct str target = operation->path, url = STR("");
	struct masked_path room;

	if (telling->find && store_found(telling->find)->request.target.len)
		target = store_found(telling->find)->request.target;
	target = shown_target(operation->path, target, telling->mem);
	if (telling->viewer == VIEWER_AUDITOR)
		target = str_cut(target, str_find(target, '?'));
	if (upstream)
		url = arena_printf(telling->mem, "%.*s%.*s", STR_ARG(upstream->url.text),
				   STR_ARG(target));
	json_put_object(json, "destination");
	json_put_text(json, "upstream", upstream_plain_name(operation->upstream));
	json_put_text(json, "method", operation->method);
	json_put_text(json, "url", path_mask(url, &room));
	json_close_object(json);
}

static void write_amounts_in(struct json_writer *json, const struct action_field *field,
			     const struct json_value *value, struct str pointer, struct arena *mem)
{
	struct buf text;

	buf_init(&text, AMOUNT_TEXT_MAX);
	if (value->type == JSON_OBJECT && field->type == FIELD_MONEY)
		approval_money(&text, field, value);
	if (text.len) {
		json_name_str(json, pointer);
		json_string(json, buf_str(&text));
	}
	buf_fini(&text);
	for (size_t i = 0; field->field_count && value->type == JSON_ARRAY &&
			   i < value->array.count && i < AMOUNT_ITEMS_MAX;
	     i++)
		write_amounts_in(json, field->fields, value->array.items[i],
				 arena_printf(mem, "%.*s/%zu", STR_ARG(pointer), i), mem);
	for (size_t i = 0; value->type == JSON_OBJECT && i < field->field_count; i++) {
		struct str name = field->fields[i].name;
		const struct json_value *member = json_member(value, name);

		/* A name that needs escaping in a pointer keeps its amounts as objects. */
		if (member && str_find(name, '/') == name.len && str_find(name, '~') == name.len)
			write_amounts_in(
				json, &field->fields[i], member,
				arena_printf(mem, "%.*s/%.*s", STR_ARG(pointer), STR_ARG(name)),
				mem);
	}
}

/* The money fields of `command` as people read them, by JSON pointer: {"/amount": "31.50 EUR"}. */
static void write_amounts(struct json_writer *json, const struct telling *telling,
			  const struct json_value *shown)
{
	const struct action *action = operation_action(telling->settings, telling->operation);
	const struct json_value *command = json_member(shown, STR("command"));

	json_name(json, "amounts");
	if (telling->viewer == VIEWER_AUDITOR) {
		json_null(json);
		return;
	}
	json_open_object(json);
	if (action && command) {
		const struct action_field body = {.type = FIELD_OBJECT,
						  .fields = action->fields,
						  .field_count = action->field_count};

		write_amounts_in(json, &body, command, STR(""), telling->mem);
	}
	json_close_object(json);
}

static void write_shown(struct json_writer *json, const struct telling *telling)
{
	static const char *const names[] = {"class", "summary", "consequence", "reversible",
					    "command"};

	for (size_t i = 0; i < sizeof(names) / sizeof(names[0]); i++)
		member_value(json, names[i], json_member(telling->shown, str_from(names[i])),
			     telling->mem);
}

/* A body that no fields are declared for, as far as it can be shown: it could hold anything. */
static void write_preview(struct json_writer *json, const struct telling *telling)
{
	const struct json_value *command = json_member(telling->shown, STR("command"));
	struct str body = telling->find ? store_found(telling->find)->request.body : STR("");
	struct fingerprint_error unused;
	[[gnu::cleanup(buf_fini)]] struct buf decoded = {.max = (size_t)2 * PREVIEW_MAX};
	[[gnu::cleanup(buf_fini)]] struct buf visible = {.max = (size_t)8 * PREVIEW_MAX};
	struct str coding;
	bool is_truncated;
	int r;

	json_name(json, "body_preview");
	if (!body.len || !command || command->type != JSON_NULL) {
		json_null(json);
		return;
	}
	if (telling->viewer == VIEWER_AUDITOR) {
		json_null(json);
		json_put_boolean(json, "body_truncated", false);
		return;
	}
	coding = http_line_value(store_found(telling->find)->request.headers,
				 STR("Content-Encoding"));
	/* A body that cannot be decoded is shown as it was sent. */
	r = coding_decode(coding, body, PREVIEW_MAX, &decoded, &body, &unused);
	is_truncated = body.len > PREVIEW_MAX || r == FINGERPRINT_TOO_LARGE;
	approval_visible(is_truncated ? str_cut(body, PREVIEW_START) : body, &visible);
	if (is_truncated)
		buf_printf(&visible, "… (%zu bytes in total)", body.len);
	json->out->is_spoiled |= r < 0 || visible.is_spoiled;
	json_string(json, buf_str(&visible));
	json_put_boolean(json, "body_truncated", is_truncated);
}

static void write_asker(struct json_writer *json, const struct telling *telling)
{
	json_put_object(json, "asked");
	json_put_text(json, "by", telling->approval->asked_by);
	json_put_text(json, "agent", telling->approval->asked_agent);
	json_put_text(json, "account", telling->operation->account);
	json_put_time(json, "at", telling->approval->asked_ms);
	json_close_object(json);
}

bool approval_may_decide(const struct action *action, const struct caller *caller)
{
	return role_may(caller->role, POWER_DECIDE) &&
	       (!action || !action->approval.is_declared ||
		approval_may_answer(&action->approval, caller));
}

static void write_body(struct json_writer *json, struct telling *telling)
{
	const struct store_approval *approval = telling->approval;

	telling->shown = read_kept(json, telling->operation->path, telling->viewer, approval->shown,
				   telling->mem);
	json_put_text(json, "action", telling->operation->action);
	json_put_c_text(json, "state", approval_stand_name(approval->stand));
	write_destination(json, telling);
	write_shown(json, telling);
	write_amounts(json, telling, telling->shown);
	member_value(json, "sent", json_member(telling->shown, STR("sent")), telling->mem);
	write_preview(json, telling);
	marker_member_json(json, telling->operation);
	json_put_hex(json, "fingerprint", telling->operation->fingerprint.bytes, HASH_SIZE);
	json_put_hex(json, "question", approval->policy.bytes, HASH_SIZE);
	json_put_boolean(
		json, "may_decide",
		approval_may_decide(operation_action(telling->settings, telling->operation),
				    telling->caller));
	write_asker(json, telling);
	write_standing(json, approval);
	write_answers(json, approval, telling->mem);
}

static bool have_same(const struct json_value *a, const struct json_value *b, struct arena *mem)
{
	struct str left, right;

	return a && b && json_canonical_str(a, mem, &left) == 0 &&
	       json_canonical_str(b, mem, &right) == 0 && str_equal(left, right) &&
	       !str_contains(left, STR(APPROVAL_MASK));
}

/* False unless what approvers were shown proves that both have the same business key, or none. */
static bool is_related(const struct telling *telling, const struct json_value *then)
{
	const struct action *action = operation_action(telling->settings, telling->operation);
	const struct json_value *was = json_member(then, STR("command"));
	const struct json_value *is = json_member(telling->shown, STR("command"));
	struct str path = json_str_at(then, STR("/sent/target"));

	if (!telling->find->view.has_unique)
		return true;
	if (!action || !action->unique.count || action->unique.is_per_task || !was || !is ||
	    !str_equal(str_cut(path, str_find(path, '?')), telling->operation->path) ||
	    str_contains(path, STR(PATH_MASK)))
		return false;
	for (size_t i = 0; i < action->unique.count; i++) {
		struct str pointer = action->unique.by[i].pointer;

		if (!pointer.len ||
		    !have_same(json_at(was, pointer), json_at(is, pointer), telling->mem))
			return false;
	}
	return true;
}

/* An empty list means that nothing changed, so a part that either request lacks gives null. */
static void write_changes(struct json_writer *json, const char *name, const char *part,
			  const struct telling *telling, const struct json_value *then)
{
	const struct json_value *from = json_member(then, str_from(part));
	const struct json_value *to = json_member(telling->shown, str_from(part));

	json_name(json, name);
	if (from && to && from->type != JSON_NULL && to->type != JSON_NULL)
		difference_json(json, from, to, telling->mem);
	else
		json_null(json);
}

/* What the last one was that was carried out, and what is other now. */
static void write_previous(struct json_writer *json, const struct telling *telling)
{
	const struct store_command *find = telling->find;
	const struct json_value *then = read_kept(json, telling->operation->path, telling->viewer,
						  store_found(find)->previous_shown, telling->mem);

	json_name(json, "previous");
	if (then) {
		json_open_object(json);
		operation_id_json(json, "operation", &store_found(find)->previous);
		json_put_time(json, "at", store_found(find)->previous_ms);
		member_value(json, "command", json_member(then, STR("command")), telling->mem);
		write_amounts(json, telling, then);
		json_put_boolean(json, "related", is_related(telling, then));
		json_close_object(json);
	} else {
		json_null(json);
	}
	write_changes(json, "changed", "command", telling, then);
	write_changes(json, "sent_changed", "sent", telling, then);
}

/* Left out unless a different request with the same business key was rejected. */
static void write_different_request(struct json_writer *json, const struct store_find *found)
{
	for (size_t i = found->attempt_count; i-- > 0;) {
		const struct store_attempt *attempt = &found->attempts[i];

		if (attempt->note_code != NOTE_CODE_DIFFERS)
			continue;
		json_put_object(json, "different_request");
		json_put_time(json, "at", attempt->at_ms);
		json_pair(json, "differs_in", attempt->differs_in);
		json_close_object(json);
		return;
	}
}

/* Left out unless an identical write without an ID has succeeded. */
static void write_identical(struct json_writer *json, const struct store_identical *identical)
{
	if (!identical->completed_ms)
		return;
	json_put_object(json, "identical_write");
	operation_id_json(json, "operation", &identical->id);
	json_put_time(json, "at", identical->completed_ms);
	json_put_boolean(json, "result_given", identical->is_reported);
	json_close_object(json);
}

void approval_found_json(struct json_writer *json, const struct store_command *find,
			 const struct settings *settings, int64_t now_ms,
			 const struct caller *caller)
{
	struct telling telling = {
		.viewer = viewer_of(caller),
		.caller = caller,
		.operation = &find->operation,
		.approval = &find->approval,
		.find = find,
		.settings = settings,
		.mem = find->mem,
	};

	json_open_object(json);
	json_name(json, "operation");
	operation_found_json(json, find, settings, now_ms, telling.viewer);
	write_body(json, &telling);
	json_put_integer(json, "alike", (int64_t)store_found(find)->alike_count);
	json_put_array(json, "alike_ids");
	for (size_t i = 0; i < store_found(find)->alike_count; i++)
		operation_id_json(json, NULL, &store_found(find)->alike[i]);
	json_close_array(json);
	write_previous(json, &telling);
	write_different_request(json, store_found(find));
	write_identical(json, &store_found(find)->identical);
	json_close_object(json);
}

/* -- a page ------------------------------------------------------------------------ */

static bool are_alike(const struct store_command *list, size_t i, size_t other)
{
	return i != other && list->list.approvals[i].stand == APPROVAL_WAITS &&
	       list->list.approvals[other].stand == APPROVAL_WAITS &&
	       hash_equal(&list->list.approvals[i].alike, &list->list.approvals[other].alike);
}

static void write_alike(struct json_writer *json, const struct store_command *list, size_t i)
{
	size_t count = 0;

	json_put_array(json, "alike_ids");
	for (size_t other = 0; other < list->list.found_count; other++) {
		if (!are_alike(list, i, other))
			continue;
		operation_id_json(json, NULL, &list->list.found[other].id);
		count++;
	}
	json_close_array(json);
	json_put_integer(json, "alike", (int64_t)count);
}

/* Each in memory of its own: together they have more values than one request may. */
static void write_item(struct json_writer *json, const struct store_command *list, size_t i,
		       const struct gate *gate, const struct caller *caller)
{
	const struct settings *settings = gate_settings_of(gate, &list->list.found[i]);
	struct arena mem;
	struct telling telling = {
		.viewer = viewer_of(caller),
		.caller = caller,
		.operation = &list->list.found[i],
		.approval = &list->list.approvals[i],
		.settings = settings,
		.mem = &mem,
	};

	arena_init(&mem, list->mem->ceiling);

	json_open_object(json);
	json_name(json, "operation");
	operation_listed_json(json, telling.operation, settings, env_wall_ms(gate->env),
			      telling.viewer);
	write_body(json, &telling);
	write_alike(json, list, i);
	json_close_object(json);
	arena_fini(&mem);
}

const char *const approval_cursor_prefixes[APPROVAL_CURSOR_PARTS] = {"", "past-"};

void approval_list_json(struct json_writer *json, const struct store_command *list,
			const struct gate *gate, const struct caller *caller)
{
	json_open_object(json);
	json_put_array(json, "approvals");
	for (size_t i = 0; i < list->list.found_count; i++)
		write_item(json, list, i, gate, caller);
	json_close_array(json);
	list_next_json(json, list->page.has_more ? &list->page.next_before : NULL,
		       approval_cursor_prefixes[list->list.is_past]);
	json_close_object(json);
}

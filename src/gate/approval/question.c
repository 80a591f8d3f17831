/* Questions to people (see question.h). */
#include "gate/approval/question.h"

#include "base/err.h"
#include "config/mcp.h"
#include "core/rules/approval.h"
#include "gate/caller/sender.h"
#include "gate/caller/tenant.h"
#include "gate/policy/policy.h"
#include "gate/project/project.h"
#include "gate/view/approval_json.h"
#include "http/http.h"

enum { SENT_MAX = 4 * 1024 * 1024 }; /* more than a head can make of it */

#define POLICY_TAG "counterfoil/question/1"

/* In whose name it is sent: a service's practice side and its real one often share an address. */
static void add_credential(struct hasher *hasher, const struct settings_credential *credential)
{
	if (!credential->secret.len)
		return; /* the caller's own */
	hasher_add_part(hasher, credential->secret);
	hasher_add_part(hasher, credential->header);
	hasher_add_part(hasher, credential->oauth2.token_url.text);
	hasher_add_part(hasher, credential->oauth2.client_id);
	hasher_add_part(hasher, credential->oauth2.scope);
	hasher_add_part(hasher, credential->oauth2.audience);
}

/*
 * All that is agreed to: the rule, the service and the credential it is shown, by their names, and
 * the command as the declaration reads it.
 */
static struct hash policy_hash(const struct action *action,
			       const struct settings_upstream *upstream, struct str shown)
{
	struct hasher hasher;
	struct hash hash;

	/* Its server is in `shown`, and missing from the settings until it attaches. */
	if (settings_is_approve_action(action->name))
		upstream = NULL;
	hasher_init(&hasher);
	hasher_add(&hasher, POLICY_TAG, sizeof(POLICY_TAG));
	hasher_add(&hasher, action->approval.policy.bytes, HASH_SIZE);
	hasher_add_part(&hasher, upstream ? upstream->name : STR(""));
	hasher_add_part(&hasher, upstream ? upstream->url.text : STR(""));
	hasher_add_part(&hasher, shown);
	if (upstream)
		add_credential(&hasher, &upstream->credential);
	hasher_end(&hasher, &hash);
	return hash;
}

static void write_text(struct json_writer *json, struct str text)
{
	[[gnu::cleanup(buf_fini)]] struct buf visible = {.max = SENT_MAX};

	approval_visible(text, &visible);
	json->out->is_spoiled |= visible.is_spoiled;
	json_string(json, buf_str(&visible));
}

/* A header that the service acts on: its lines one behind the other, or null. */
static void write_header(struct json_writer *json, struct str name, struct str lines)
{
	struct http_field field;
	[[gnu::cleanup(buf_fini)]] struct buf value = {.max = SENT_MAX};
	bool is_there = false;

	while (http_next_line(&lines, &field)) {
		if (!str_equal_nocase(field.name, name))
			continue;
		(void)buf_append_str(&value, is_there ? STR(", ") : STR(""));
		(void)buf_append_str(&value, field.value);
		is_there = true;
	}
	json_name_str(json, name);
	json->out->is_spoiled |= value.is_spoiled;
	if (is_there)
		write_text(json, buf_str(&value));
	else
		json_null(json);
}

/* Is this line covered by one of the action's headers, or by an earlier line of the same name? */
static bool is_written(const struct action *action, struct str lines, const struct http_field *line)
{
	struct http_field earlier;

	for (size_t i = 0; i < action->header_count; i++) {
		if (str_equal_nocase(action->headers[i], line->name))
			return true;
	}
	while (http_next_line(&lines, &earlier) && earlier.name.at != line->name.at) {
		if (str_equal_nocase(earlier.name, line->name))
			return true;
	}
	return false;
}

static void write_tenant_headers(struct json_writer *json, const struct settings *settings,
				 const struct action *action, struct str lines)
{
	struct str rest = lines;
	struct http_field line;

	while (http_next_line(&rest, &line)) {
		if (tenant_is_header(settings, line.name) && !is_written(action, lines, &line))
			write_header(json, line.name, lines);
	}
}

/* That a tool call belongs to; or empty. */
static struct str directory_of(const struct action *action, const struct question_request *request)
{
	return action->tool.len ? http_line_value(request->lines, STR(SENDER_DIRECTORY_HEADER))
				: STR("");
}

/*
 * What the service is told besides the command: the path, the query, and the headers that it acts
 * on. A member "sent" behind the others of `shown`, which is an object with some. 0, FAIL_MEMORY.
 */
static int add_sent(const struct settings *settings, const struct action *action,
		    const struct question_request *request, struct arena *mem, struct str *shown)
{
	struct json_writer json;
	struct str text = {0};
	[[gnu::cleanup(buf_fini)]] struct buf out = {};

	require(shown->len > 2);
	json_begin_object(&json, &out, SENT_MAX);
	json_name(&json, "target");
	write_text(&json, request->target);
	json_put_object(&json, "headers");
	for (size_t i = 0; i < action->header_count; i++)
		write_header(&json, action->headers[i], request->lines);
	write_tenant_headers(&json, settings, action, request->lines);
	if (directory_of(action, request).len)
		write_header(&json, STR(SENDER_DIRECTORY_HEADER), request->lines);
	json_close_object(&json);
	json_close_object(&json);
	if (!out.is_spoiled)
		text = arena_printf(mem, "%.*s,\"sent\":%.*s}", (int)shown->len - 1, shown->at,
				    STR_ARG(buf_str(&out)));
	if (!text.at)
		return FAIL_MEMORY;
	*shown = text;
	return 0;
}

/* All but who asks. */
static int fill(const struct settings *settings, const struct action *action,
		const struct settings_upstream *upstream, const struct fingerprint_command *reading,
		const struct question_request *request, struct arena *mem,
		struct store_approval *out)
{
	struct approval_question question;
	int r = approval_question(action, reading->path, reading->command, mem, &question);

	if (r == 0)
		r = add_sent(settings, action, request, mem, &question.shown);
	if (r != 0)
		return r;
	out->needed = action->approval.approvers;
	out->for_ms = action->approval.expires_ms;
	out->policy = policy_hash(action, upstream, question.shown);
	out->shown = question.shown;
	return 0;
}

int question_of(const struct policy *policy, const struct question_asker *asker,
		const struct fingerprint_command *reading, const struct question_request *request,
		const struct hash *fingerprint, struct arena *mem, struct store_approval *out)
{
	const struct action *action = policy->action;
	struct approval_need need;
	int r;

	*out = (struct store_approval){0};
	if (!action->approval.is_declared)
		return 0;
	r = approval_is_asked(action, reading->path, reading->command, mem, &need);
	if (r != 0 || !need.is_asked)
		return r;
	out->asked_by = asker->credential;
	out->asked_agent = asker->agent;
	out->unless_known = need.unless_known;
	approval_alike(asker->account, asker->agent, action->name, fingerprint, &out->alike);
	if (directory_of(action, request).len) { /* another directory's call is no duplicate */
		struct hasher hasher = hasher_of(directory_of(action, request));

		hasher_add(&hasher, out->alike.bytes, HASH_SIZE);
		hasher_end(&hasher, &out->alike);
	}
	approval_agent(asker->account, asker->agent, action->name, &out->agent_hash);
	return fill(policy->settings, action, &policy->settings->upstreams[policy->upstream],
		    reading, request, mem, out);
}

/* Understand the body of the kept request as the action has it now. */
static int read_again(const struct settings *settings, const struct action *action,
		      const struct store_operation *operation, const struct store_request *request,
		      struct arena *mem, struct fingerprint_command *out_reading)
{
	const struct policy policy = policy_of(settings, action);
	const struct fingerprint_request facts = {
		.account = operation->account,
		.method = action->name,
		.path = str_cut(request->target, str_find(request->target, '?')),
		.content_type = http_line_value(request->headers, STR("Content-Type")),
		.content_encoding = http_line_value(request->headers, STR("Content-Encoding")),
		.body = request->body,
		.max_body = policy.max_body,
		.action = action,
	};
	struct fingerprint_error unused;
	struct hash not_compared;
	int r = fingerprint_of(&facts, mem, &not_compared, out_reading, &unused);

	return r <= 0 ? r : QUESTION_UNREADABLE;
}

/* -- does it stand? ----------------------------------------------------------------- */

/* A key that is over by its time was somebody's when it was used; one that is revoked may not have
 * been, nor may one that was forgotten since. 1, 0, FAIL_MEMORY. */
static int is_revoked(struct callers *callers, struct str by, struct arena *mem)
{
	struct key_record record;
	int64_t unused_ms;
	int r;

	if (!key_id_is_whole(by))
		return 0;
	r = callers_record(callers, by, mem, &record, &unused_ms);
	return r != 0 ? r : record.revoked_ms != 0;
}

int question_has_revoked(struct callers *callers, struct str answers, struct arena *mem)
{
	struct json_value *all;
	int r;

	if (!answers.len)
		return 0;
	r = approval_kept(answers, mem, &all);
	if (r != 0)
		return r < 0 ? r : 1; /* nobody can say who agreed */
	for (size_t i = 0; r == 0 && all->type == JSON_ARRAY && i < all->array.count; i++) {
		const struct json_value *by = json_member(all->array.items[i], STR("by"));

		if (by && by->type == JSON_STRING)
			r = is_revoked(callers, by->string, mem);
	}
	return r;
}

int question_judge(const struct settings *settings, struct callers *callers,
		   const struct store_operation *operation, const struct store_request *request,
		   const struct store_approval *approval, struct arena *mem,
		   struct store_approval *out_again)
{
	const struct action *action = operation_action(settings, operation);
	const struct question_request sent = {.target = request->target, .lines = request->headers};
	struct fingerprint_command reading = {0};
	struct str name = upstream_plain_name(operation->upstream);
	const struct settings_upstream *upstream = settings_upstream(settings, name);
	struct settings_upstream as_named;
	struct action as_asked;
	int r;

	if (!action)
		return QUESTION_GONE;
	if (!action->approval.is_declared)
		return QUESTION_STANDS;
	if (!request->method.len)
		return QUESTION_UNREADABLE;
	r = read_again(settings, action, operation, request, mem, &reading);
	if (r == 0 && !str_equal(action->name, operation->action) &&
	    !settings_is_approve_action(operation->action)) { /* a new name is no new rule */
		as_asked = *action;
		as_asked.name = operation->action;
		action = &as_asked;
		r = approval_policy(action, mem, &as_asked.approval.policy);
	}
	if (r != 0)
		return r;
	*out_again = (struct store_approval){.alike = approval->alike};
	if (upstream) { /* it may have been renamed too */
		as_named = *upstream;
		as_named.name = name;
	}
	r = fill(settings, action, upstream ? &as_named : NULL, &reading, &sent, mem, out_again);
	if (r == 0 && !hash_equal(&out_again->policy, &approval->policy))
		return QUESTION_CHANGED;
	if (r == 0)
		r = question_has_revoked(callers, approval->answers, mem);
	if (r != 0)
		return r < 0 ? r : QUESTION_REVOKED;
	return QUESTION_STANDS;
}

struct str question_why_anew(enum question_rule rule)
{
	return rule == QUESTION_REVOKED ? STR("an approver's API key was revoked")
					: STR("the approval rule was changed");
}

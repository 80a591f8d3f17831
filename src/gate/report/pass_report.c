/*
 * Follows a request that passes through (see pass_report.h).
 *
 * A presumed read is remembered unless its response shows that it created nothing. So the 201 of a
 * retry is enough, even if the first response was lost or has not arrived yet.
 */
#include "gate/report/pass_report.h"

#include "gate/caller/names.h"
#include "gate/flow/secret_path.h"
#include "gate/headers.h"
#include "gate/interception.h"
#include "gate/report/coverage.h"
#include "gate/report/intercepted.h"
#include "gate/report/unreachable.h"
#include "gate/version_1/call_trace.h"
#include "gate/version_1/keyless.h"
#include "gate/version_1/recent_writes.h"
#include "gate/version_1/request_kind.h"
#include "gate/well_known.h"

static int64_t digest_of(const struct pass_report *report)
{
	struct hasher copy = report->content;

	return hasher_end_number(&copy);
}

static struct report_item item_of(const struct pass_report *report, enum report_kind kind)
{
	struct report_item item = {.kind = kind, .content = digest_of(report)};

	intercepted_describe_place(report->exchange, report->policy->action, &item.place);
	return item;
}

static enum report_kind why_unprotected(const struct pass_report *report)
{
	const struct http_request *http = &report->exchange->request;
	const struct policy *policy = report->policy;

	if (report->is_recorded || (policy->action && policy->action->is_natural) ||
	    settings_is_version_2(policy->settings) || well_known_is_git_push(http))
		return REPORT_NONE;
	if ((http->framing == HTTP_LENGTH && http->length > policy->max_body) ||
	    report->exchange->body_text.len > policy->max_body)
		return REPORT_OVERSIZED;
	return REPORT_BYPASSED;
}

/* The body of a write that is not sent is never read, so its length stands for it. */
static void begin_write(struct pass_report *report, struct run_report *lines)
{
	const struct http_request *http = &report->exchange->request;
	struct report_item item;

	if (!settings_is_version_2(report->policy->settings))
		traced_pass(report->exchange);
	hasher_add_number(&report->content, http->framing == HTTP_LENGTH ? http->length : 0);
	hasher_add_part(&report->content,
			headers_value(http, report->policy->settings->tokens.header));
	report->listed = why_unprotected(report);
	item = item_of(report, report->listed);
	run_report_remove_unsent(lines, &item, true);
	if (item.kind)
		run_report_add(lines, &item);
	if (!report->is_recorded)
		coverage_add_route(interception_of(report->exchange)->coverage, &item.place);
}

void pass_report_begin(struct pass_report *report)
{
	const struct exchange *exchange = report->exchange;
	const struct interception *interception = interception_of(exchange);

	if (!interception || (!report->is_write && !report->is_presumed_read))
		return;
	report->content = hasher_of(interception->key);
	hasher_add_part(&report->content, interception->keyless->host);
	hasher_add_part(&report->content, policy_upstream(report->policy)->url.text);
	hasher_add_part(&report->content, exchange->request.method);
	hasher_add_part(&report->content, exchange->full_target);
	if (report->is_write) {
		begin_write(report, interception->report);
		return;
	}
	report->is_watched = true;
	list_append(&interception->recent->presuming, &report->link);
	pass_report_body(report, exchange->body_text);
}

void pass_report_body(struct pass_report *report, struct str piece)
{
	if (report->is_watched && piece.len)
		hasher_add(&report->content, piece.at, piece.len);
}

/* It has no operation, so its ID is a digest of its content and account. */
static struct recent_write write_of(const struct pass_report *report)
{
	struct recent_write write = {.digest = digest_of(report),
				     .run = hash_to_int(interception_of(report->exchange)->run)};
	struct hasher hasher = report->content;
	struct hash hash;

	hasher_add_part(&hasher, report->account);
	hasher_end(&hasher, &hash);
	memcpy(write.id.bytes, hash.bytes, sizeof(write.id.bytes));
	return write;
}

static enum report_kind find_duplicate(const struct recent_write *write,
				       struct recent_writes *recent, int64_t now_ms)
{
	const struct recent_write like = {.digest = write->digest, .run = write->run};
	const struct recent_write *earlier = recent_find(&recent->presumed, &like, now_ms);
	struct recent_write running;

	list_for_each_entry (struct pass_report, other, &recent->presuming, link) {
		if (!earlier && digest_of(other) == write->digest) {
			other->is_counted = true;
			running = write_of(other);
			earlier = &running;
		}
	}
	if (!earlier)
		return REPORT_NONE;
	return operation_id_equal(&earlier->id, &write->id) ? REPORT_REPEATED : REPORT_VARIANT;
}

static void count_creation(const struct pass_report *report, enum report_kind duplicate)
{
	const struct interception *interception = interception_of(report->exchange);
	struct report_item item = item_of(report, duplicate);

	coverage_add_route(interception->coverage, &item.place);
	traced_pass(report->exchange);
	atomic_fetch_add(&interception->counters->writes, 1);
	atomic_fetch_add(&interception->counters->answered, 1);
	if (!duplicate)
		return;
	if (settings_only_records(report->policy->settings, policy_upstream(report->policy))) {
		item.kind = REPORT_UNNAMED;
		item.detail = duplicate == REPORT_VARIANT ? DETAIL_NEEDS_FIELD : 0;
	}
	run_report_add(interception->report, &item);
	atomic_fetch_add(&interception->report->repeats, 1);
}

/* `status` is 0 without a response. */
static void end_watch(struct pass_report *report, bool was_sent, int status)
{
	struct recent_writes *recent = interception_of(report->exchange)->recent;
	int64_t now_ms = env_wall_ms(report->exchange->loop->env);
	struct recent_write write;

	report->is_watched = false;
	list_remove(&report->link);
	if (!was_sent || (status && status != 201 && status < 500))
		return;
	write = write_of(report);
	if (status == 201)
		count_creation(report, report->is_counted ? REPORT_NONE
							  : find_duplicate(&write, recent, now_ms));
	write.until_ms = time_add(now_ms, report->policy->settings->repeat_window_ms);
	recent_add(&recent->presumed, &write);
}

void pass_report_head(struct pass_report *report, const struct call *call)
{
	if (report->is_presumed_read && call->answer.status == 201)
		pass_report_log(report->worker, report->policy, report->exchange,
				"the request is named like a read but got 201, so it was a write; "
				"declare an action to protect it, or list it in reads");
	if (report->is_watched)
		end_watch(report, true, call->answer.status);
	if (report->exchange->adoption)
		unreachable_report_host(report->exchange, call, call_lacks_certificate(call));
}

void pass_report_end(struct pass_report *report, const struct call *call, enum sending sending)
{
	const struct interception *interception = interception_of(report->exchange);
	struct report_item item;

	if (report->is_watched)
		end_watch(report, sending != SENDING_NEVER_LEFT, 0);
	if (!interception || call->answer.status)
		return;
	unreachable_report_host(report->exchange, call, call->lacked_certificate);
	if (!report->is_write || sending != SENDING_NEVER_LEFT)
		return;
	item = item_of(report, report->listed);
	if (item.kind)
		run_report_retract(interception->report, &item, 1);
	item.kind = REPORT_NOT_SENT;
	item.detail = unreachable_cause(call);
	run_report_add(interception->report, &item);
}

void pass_report_log(const struct worker *worker, const struct policy *policy,
		     const struct exchange *exchange, const char *why)
{
	struct log_line line;

	log_begin(&line, worker->gate->log, LOG_WARNING, "write-unprotected");
	log_str(&line, "method", exchange->request.method);
	secret_path_log(&line, policy, exchange->request.parts.path);
	log_text(&line, "what", why);
	log_end(&line);
}

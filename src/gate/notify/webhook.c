/*
 * The webhook format. An event keeps its webhook-id across deliveries, so that the receiver can
 * discard duplicates, and each delivery is signed with its own time.
 */
#include "gate/notify/message.h"

#include "core/rules/approval.h"
#include "core/rules/mask.h"
#include "core/webhook.h"
#include "gate/message/caps.h"
#include "gate/notify/triage.h"
#include "gate/project/project.h"
#include "gate/view/approval_json.h"
#include "http/http.h"

#include <stdio.h>

enum { SIGNATURES_MAX = 8 * 1024, PATH_SHOWN = 1024 };

const char *notify_event_name(enum notice_event event)
{
	static const char *const names[] = {
		[NOTICE_ASKED] = "approval.asked",
		[NOTICE_AGREED] = "approval.agreed",
		[NOTICE_APPROVED] = "approval.approved",
		[NOTICE_DENIED] = "approval.denied",
		[NOTICE_EXPIRED] = "approval.expired",
		[NOTICE_WITHDRAWN] = "approval.withdrawn",
		[NOTICE_RECONCILING] = "operation.unknown",
		[NOTICE_UNKNOWN] = "operation.unknown",
		[NOTICE_UNFINISHED] = "operation.unfinished",
		[NOTICE_RESTORE_HOLD] = "restore.hold",
		[NOTICE_CAP_REACHED] = "cap.reached",
		[NOTICE_PAUSED] = "upstream.paused",
		[NOTICE_RESUMED] = "upstream.resumed",
	};

	return event < sizeof(names) / sizeof(names[0]) && names[event] ? names[event]
									: "approval.changed";
}

struct str notify_link(const struct notify_message *message)
{
	enum settings_notify_event group = notify_group(message->notice->event);
	char id[OPERATION_ID_TEXT + 2] = "";
	const char *page = group == SETTINGS_NOTIFY_UNKNOWN ? "unknown" : "approvals";

	if (!message->console.len)
		return STR("");
	if (group == SETTINGS_NOTIFY_RESTORE || group == SETTINGS_NOTIFY_PAUSE) {
		page = "overview";
	} else if (group == SETTINGS_NOTIFY_CAPS) {
		page = "caps";
	} else if (message->count == 1) {
		page = message->notice->event == NOTICE_UNFINISHED ? "operations" : page;
		id[0] = '/';
		operation_id_write(&message->notice->id, id + 1);
	}
	return arena_printf(message->mem, "%.*s/#/%s%s", STR_ARG(message->console), page, id);
}

static void write_summary(struct json_writer *json, const struct notify_message *message,
			  struct str summary)
{
	const struct action *action =
		operation_action(message->settings, &message->found->operation);
	[[gnu::cleanup(buf_fini)]] struct buf masked = {.max = (size_t)16 * APPROVAL_SUMMARY_MAX};

	mask_summary(summary, message->found->operation.path,
		     action && mask_hides_summary(action, summary), &masked);
	json_string(json, buf_str(&masked));
	json->out->is_spoiled |= masked.is_spoiled;
}

static void write_approval(struct json_writer *json, const struct notify_message *message)
{
	static const char *const names[] = {"class", "summary", "consequence", "reversible"};
	const struct store_approval *approval = &message->found->approval;
	struct json_value *shown = NULL;

	if (approval_kept(approval->shown, message->mem, &shown) != 0)
		shown = NULL;
	for (size_t i = 0; i < sizeof(names) / sizeof(names[0]); i++) {
		const struct json_value *value = json_member(shown, str_from(names[i]));
		struct str text;

		json_name(json, names[i]);
		if (value && value->type == JSON_STRING && strcmp(names[i], "summary") == 0)
			write_summary(json, message, value->string);
		else if (value && json_canonical_str(value, message->mem, &text) == 0)
			json_raw(json, text);
		else
			json_null(json);
	}
	json_put_integer(json, "needed", approval->needed);
	json_put_time(json, "expires_at", approval->expires_ms);
}

static void write_unknown(struct json_writer *json, const struct notify_message *message)
{
	const struct store_operation *operation = &message->found->operation;
	[[gnu::cleanup(buf_fini)]] struct buf path = {.max = (size_t)2 * PATH_SHOWN};

	mask_target(operation_action(message->settings, operation), operation->path, PATH_SHOWN,
		    &path);
	json_pair(json, "method", operation->method);
	json_pair(json, "path", buf_str(&path));
	json_pair(json, "upstream", upstream_plain_name(operation->upstream));
	json_put_boolean(json, "reconciling", message->notice->event == NOTICE_RECONCILING);
	if (message->notice->event == NOTICE_UNFINISHED)
		json_pair(json, "state", str_from(operation_state_name(operation->state)));
	json->out->is_spoiled |= path.is_spoiled;
}

static void write_body(struct notify_message *message, const char *id)
{
	struct json_writer json;

	json_writer_init(&json, &message->body);
	json_open_object(&json);
	json_pair(&json, "type", str_from(notify_event_name(message->notice->event)));
	json_put_time(&json, "timestamp", message->notice->at_ms);
	json_put_object(&json, "data");
	if (message->found) {
		json_pair(&json, "operation", str_from(id));
		json_pair(&json, "account", message->found->operation.account);
		json_pair(&json, "action", message->found->operation.action);
		if (notify_group(message->notice->event) == SETTINGS_NOTIFY_UNKNOWN)
			write_unknown(&json, message);
		else
			write_approval(&json, message);
	} else if (message->notice->cap) {
		cap_write_json(&json, message->notice->cap);
	} else if (message->notice->upstream.len) {
		json_pair(&json, "upstream", upstream_plain_name(message->notice->upstream));
	}
	json_put_text(&json, "link", notify_link(message));
	json_close_object(&json);
	json_close_object(&json);
}

void notify_write_webhook(struct notify_message *message)
{
	const struct settings *settings = message->settings;
	char id[OPERATION_ID_TEXT + 1] = "restore", name[OPERATION_ID_TEXT + 32], seconds[24];
	struct webhook webhook;
	[[gnu::cleanup(buf_fini)]] struct buf signature = {.max = SIGNATURES_MAX};

	if (message->found)
		operation_id_write(&message->notice->id, id);
	else if (message->notice->cap)
		snprintf(id, sizeof(id), "cap_%llx",
			 (unsigned long long)bytes_to_u64(message->notice->id.bytes));
	else if (message->notice->upstream.len)
		snprintf(id, sizeof(id), "pause");
	write_body(message, id);
	snprintf(name, sizeof(name), "msg_%s_%u", id, message->notice->number);
	snprintf(seconds, sizeof(seconds), "%lld", (long long)(message->now_ms / 1000));
	webhook = (struct webhook){
		.id = str_from(name),
		.timestamp = str_from(seconds),
		.body = buf_str(&message->body),
	};
	webhook_signatures(settings->notify.secrets, settings->notify.secret_count, &webhook,
			   &signature);
	buf_printf(&message->headers,
		   "Content-Type: application/json\r\nUser-Agent: counterfoil\r\n"
		   "webhook-id: %s\r\nwebhook-timestamp: %s\r\n",
		   name, seconds);
	http_write_field(&message->headers, STR("webhook-signature"), buf_str(&signature));
	message->headers.is_spoiled |= signature.is_spoiled;
}

/*
 * Readable messages for Slack's incoming webhooks and for ntfy.
 *
 * Titles are the gateway's own words. Text from clients is masked, bounded and kept on one line.
 * Chat apps link whatever looks like an address even in plain text, so addresses are defanged, as
 * in https[:]//example[.]com.
 */
#include "gate/notify/message.h"

#include "core/rules/approval.h"
#include "core/rules/mask.h"
#include "core/rules/tool_call.h"
#include "gate/notify/triage.h"
#include "gate/project/project.h"
#include "gate/view/approval_json.h"
#include "http/http.h"
#include "store/caps.h"

#include <stdio.h>

/*
 * ntfy turns a message over 4,096 bytes into an attachment, and Slack refuses a text over 3,000
 * characters. These budgets count escaped bytes, and their sum stays below both.
 */
enum { REQUEST_MAX = 1000, NAME_MAX_BYTES = 200, DETAILS_MAX = 2900, SCRATCH_MAX = 32 * 1024 };

struct chat {
	struct notify_message *message;
	const struct action *action; /* of the operation; or NULL */
	bool is_slack;
	char title[96];
	const char *link_text, *tag;
	struct buf details;
};

static bool is_digit(struct str text, size_t at)
{
	return at < text.len && text.at[at] >= '0' && text.at[at] <= '9';
}

/* Also any non-ASCII character but a closing quote, which may be a letter of a domain. */
static bool is_letter(struct str text, size_t at)
{
	char c = at < text.len ? ascii_lower(text.at[at]) : ' ';

	return (c >= 'a' && c <= 'z') ||
	       ((unsigned char)c >= 0x80 && !str_starts_with(str_from_index(text, at), STR("”")) &&
		!str_starts_with(str_from_index(text, at), STR(MASK_CUT)));
}

/* Would the character at `at` make a link, a mention or an emoji? 12.50 and 09:30 stay. */
static bool needs_defanging(struct str text, size_t at)
{
	size_t next = at + 1;

	switch (text.at[at]) {
	case '@':
		return is_letter(text, next) || is_digit(text, next);
	case ':':
		return next < text.len && text.at[next] != ' ' &&
		       !(at && is_digit(text, at - 1) && is_digit(text, next));
	case '.':
		while (is_digit(text, next))
			next++;
		return is_letter(text, next) || (next > at + 1 && next < text.len &&
						 text.at[next] == '.' && is_digit(text, next + 1));
	default:
		return false;
	}
}

/* One character of `text`, as it is sent. Returns its length in `text`. */
static size_t append_character(struct chat *chat, struct str text, size_t at, bool defangs)
{
	char c = text.at[at];
	size_t length = 1;

	while (at + length < text.len && ((unsigned char)text.at[at + length] & 0xc0) == 0x80)
		length++;
	if (chat->is_slack && (c == '&' || c == '<' || c == '>'))
		buf_append_str(&chat->details,
			       str_from(c == '&' ? "&amp;" : (c == '<' ? "&lt;" : "&gt;")));
	else if (defangs && needs_defanging(text, at))
		buf_printf(&chat->details, "[%c]", c);
	else
		buf_append(&chat->details, text.at + at, length);
	return length;
}

static void append_escaped(struct chat *chat, struct str text, size_t max, bool defangs)
{
	size_t limit = chat->details.len + max, at = 0;

	while (at < text.len && chat->details.len < limit)
		at += append_character(chat, text, at, defangs);
	if (at < text.len)
		buf_append_str(&chat->details, STR(MASK_CUT));
}

/* A summary has its invisible characters spelled out already. */
enum client_text { TEXT_RAW, TEXT_PATH, TEXT_SUMMARY };

static void append_client_text(struct chat *chat, struct str text, enum client_text kind,
			       size_t max)
{
	[[gnu::cleanup(buf_fini)]] struct buf masked = {.max = SCRATCH_MAX};
	[[gnu::cleanup(buf_fini)]] struct buf visible = {.max = SCRATCH_MAX};

	if (kind == TEXT_PATH)
		mask_target(chat->action, text, max, &masked);
	else
		mask_text(NULL, text, max, &masked);
	if (kind != TEXT_SUMMARY)
		approval_visible(buf_str(&masked), &visible);
	append_escaped(chat, buf_str(kind == TEXT_SUMMARY ? &masked : &visible), max, true);
	chat->details.is_spoiled |= masked.is_spoiled || visible.is_spoiled;
}

static struct str text_in(const struct chat *chat, struct str json, const char *name)
{
	struct json_value *object;

	if (!json.len || approval_kept(json, chat->message->mem, &object) != 0)
		return STR("");
	return json_member_str(object, name);
}

static void append_request(struct chat *chat, struct str summary)
{
	const struct store_operation *operation = &chat->message->found->operation;

	if (summary.len && chat->action && !str_equal(summary, operation->action) &&
	    !mask_hides_summary(chat->action, summary)) {
		append_client_text(chat, summary, TEXT_SUMMARY, REQUEST_MAX);
	} else if (str_equal(operation->method, STR(TOOL_CALL_METHOD))) {
		buf_append_str(&chat->details, STR("Tool "));
		append_client_text(chat, str_from_index(operation->path, 1), TEXT_PATH,
				   REQUEST_MAX);
	} else {
		append_client_text(chat, operation->method, TEXT_RAW, NAME_MAX_BYTES);
		buf_append_byte(&chat->details, ' ');
		append_client_text(chat, operation->path, TEXT_PATH, REQUEST_MAX);
	}
}

static void append_operation(struct chat *chat, struct str summary)
{
	const struct store_command *found = chat->message->found;
	struct str agent = found->find.attempt_count ? found->find.attempts[0].agent : STR("");

	chat->action = operation_action(chat->message->settings, &found->operation);
	buf_printf(&chat->details, chat->message->count > 1 ? "The first: " : "Request: ");
	append_request(chat, summary);
	if (found->operation.action.len) {
		buf_append_str(&chat->details, STR("\nAction: "));
		append_escaped(chat, found->operation.action, NAME_MAX_BYTES, false);
	}
	if (agent.len) {
		buf_append_str(&chat->details, STR("\nAgent: "));
		append_client_text(chat, agent, TEXT_RAW, NAME_MAX_BYTES);
	}
	if (chat->message->count == 1)
		buf_printf(&chat->details, "\nOperation: %s", FORMAT_ID(&found->operation.id));
}

static void append_expiry(struct chat *chat, int64_t left_ms)
{
	long long minutes = (left_ms + 30000) / 60000;

	if (minutes >= 120)
		buf_printf(&chat->details, "\nExpires in %lld hours.", minutes / 60);
	else if (minutes >= 2)
		buf_printf(&chat->details, "\nExpires in %lld minutes.", minutes);
	else
		buf_printf(&chat->details, "\nExpires within 2 minutes.");
}

/* The title of a summary has its count between `before` and `after`. */
static void set_heading(struct chat *chat, const char *tag, const char *link_text,
			const char *title, const char *before, const char *after)
{
	if (after && chat->message->count != 1)
		snprintf(chat->title, sizeof(chat->title), "%s%zu%s", before, chat->message->count,
			 after);
	else
		snprintf(chat->title, sizeof(chat->title), "%s", title);
	chat->link_text = link_text;
	chat->tag = tag;
}

static void describe_approval(struct chat *chat)
{
	const struct notify_message *message = chat->message;
	const struct store_approval *approval = &message->found->approval;
	struct str consequence = text_in(chat, approval->shown, "consequence");
	[[gnu::cleanup(buf_fini)]] struct buf summary = {.max = SCRATCH_MAX};

	set_heading(chat, "raised_hand", "Review in the console", "Approval needed", "",
		    " requests need approval");
	mask_summary(text_in(chat, approval->shown, "summary"), message->found->operation.path,
		     false, &summary);
	append_operation(chat, buf_str(&summary));
	if (consequence.len) {
		buf_append_str(&chat->details, STR("\nConsequence: "));
		append_escaped(chat, consequence, (size_t)2 * NAME_MAX_BYTES, false);
	}
	append_expiry(chat, approval->expires_ms - message->now_ms);
}

static void describe_unknown(struct chat *chat)
{
	const struct notify_message *message = chat->message;

	set_heading(chat, "warning", "Resolve in the console", "A write has an unknown outcome", "",
		    " writes have an unknown outcome");
	append_operation(chat, text_in(chat, message->found->operation.summary, "text"));
	buf_printf(&chat->details, "\n%s may or may not have executed. %s",
		   message->count == 1 ? "It" : "They",
		   message->notice->event == NOTICE_RECONCILING
			   ? "Reconciliation is inconclusive so far, and continues."
			   : "Check the upstream, then record the outcome.");
}

static void describe_unfinished(struct chat *chat)
{
	const struct notify_message *message = chat->message;

	set_heading(chat, "warning", "Review in the console",
		    "The gateway could not finish a write", "The gateway could not finish ",
		    " writes");
	append_operation(chat, text_in(chat, message->found->operation.summary, "text"));
	buf_printf(&chat->details,
		   "\nIts state is %s, and its client may have gone on. The gateway will not send "
		   "it by itself.",
		   operation_state_name(message->found->operation.state));
}

static void describe_hold(struct chat *chat)
{
	set_heading(chat, "stop_sign", "Open the console", "Writes are paused after a restore",
		    NULL, NULL);
	buf_printf(&chat->details,
		   "The gateway rejects new writes, because writes made since the backup would "
		   "execute again. Reconcile them, then run: counterfoil restore --acknowledge");
}

static void describe_pause(struct chat *chat)
{
	bool is_paused = chat->message->notice->event == NOTICE_PAUSED;

	snprintf(chat->title, sizeof(chat->title), "Writes to an upstream %s",
		 is_paused ? "are paused" : "have resumed");
	chat->link_text = "Open the console";
	chat->tag = is_paused ? "pause_button" : "arrow_forward";
	buf_printf(&chat->details, "Upstream: %.*s\n%s",
		   STR_ARG(upstream_plain_name(chat->message->notice->upstream)),
		   is_paused ? "It stopped giving definite answers. Affected writes are not sent "
			       "until it recovers, and are safe to retry."
			     : "The pause has ended. Requeue any job that ran out of retries.");
}

static void describe_cap(struct chat *chat)
{
	const struct store_cap *use = chat->message->notice->cap;
	size_t count = chat->message->count;
	char cap[CAP_TEXT], until[25];

	set_heading(chat, "stop_sign", "Open the console", "A cap has refused a write", "",
		    " caps have refused writes");
	buf_printf(&chat->details, "%s: %s\nAction: ", count > 1 ? "The first" : "Cap",
		   cap_describe(&use->cap, cap));
	append_escaped(chat, use->action, NAME_MAX_BYTES, false);
	buf_append_str(&chat->details, STR("\nAccount: "));
	append_client_text(chat, use->account, TEXT_RAW, NAME_MAX_BYTES);
	time_format(use->until_ms, until);
	buf_printf(&chat->details,
		   "\nThe period ends at %.10s %.5s UTC. Check the account's recent writes before "
		   "then.",
		   until, until + 11);
}

/* `verbatim` and plain_text both keep Slack from finding mentions and links by itself. */
static void write_section(struct json_writer *json, bool is_markup, struct str text)
{
	json_open_object(json);
	json_pair(json, "type", STR("section"));
	json_put_object(json, "text");
	json_pair(json, "type", str_from(is_markup ? "mrkdwn" : "plain_text"));
	json_pair(json, "text", text);
	json_put_boolean(json, is_markup ? "verbatim" : "emoji", is_markup);
	json_close_object(json);
	json_close_object(json);
}

/* `text` is for push notifications, and for compatible servers that ignore blocks. */
static void write_slack(struct chat *chat, struct str link)
{
	static const char *const switches[] = {"mrkdwn", "unfurl_links", "unfurl_media"};
	struct notify_message *message = chat->message;
	struct str details = buf_str(&chat->details);
	struct json_writer json;

	buf_printf(&message->headers, "Content-Type: application/json\r\n");
	json_writer_init(&json, &message->body);
	json_open_object(&json);
	json_pair(&json, "text",
		  arena_printf(message->mem, "%s\n%.*s\n%.*s", chat->title, STR_ARG(details),
			       STR_ARG(link)));
	for (size_t i = 0; i < sizeof(switches) / sizeof(switches[0]); i++)
		json_put_boolean(&json, switches[i], false);
	json_put_array(&json, "blocks");
	write_section(&json, true, arena_printf(message->mem, "*%s*", chat->title));
	write_section(&json, false, details);
	write_section(&json, true,
		      arena_printf(message->mem, "<%.*s|%s>", STR_ARG(link), chat->link_text));
	json_close_array(&json);
	json_close_object(&json);
}

static void write_ntfy(struct chat *chat, struct str link)
{
	struct notify_message *message = chat->message;
	const struct settings *settings = message->settings;

	buf_printf(&message->headers,
		   "Content-Type: text/plain; charset=utf-8\r\nX-Markdown: no\r\nX-Title: %s\r\n"
		   "X-Tags: %s\r\n",
		   chat->title, chat->tag);
	http_write_field(&message->headers, STR("X-Click"), link);
	if (settings->notify.secret_count)
		buf_printf(&message->headers, "Authorization: Bearer %.*s\r\n",
			   STR_ARG(settings->notify.secrets[0]));
	buf_printf(&message->body, "%.*s\n%.*s", STR_ARG(buf_str(&chat->details)), STR_ARG(link));
}

void notify_write_chat(struct notify_message *message)
{
	struct chat chat = {
		.message = message,
		.is_slack = message->settings->notify.format == SETTINGS_NOTIFY_SLACK,
	};
	enum settings_notify_event group = notify_group(message->notice->event);
	struct str link = notify_link(message);

	buf_init(&chat.details, DETAILS_MAX);
	if (group == SETTINGS_NOTIFY_APPROVALS)
		describe_approval(&chat);
	else if (message->notice->event == NOTICE_UNFINISHED)
		describe_unfinished(&chat);
	else if (group == SETTINGS_NOTIFY_UNKNOWN)
		describe_unknown(&chat);
	else if (group == SETTINGS_NOTIFY_PAUSE)
		describe_pause(&chat);
	else if (group == SETTINGS_NOTIFY_CAPS)
		describe_cap(&chat);
	else
		describe_hold(&chat);
	buf_printf(&message->headers, "User-Agent: counterfoil\r\n");
	if (chat.is_slack)
		write_slack(&chat, link);
	else
		write_ntfy(&chat, link);
	message->body.is_spoiled |= chat.details.is_spoiled || !link.len;
	buf_fini(&chat.details);
}

/* The wording of a run's report, for the terminal and the console (see run_report.h). */
#include "gate/run_report.h"

#include "base/shell_word.h"
#include "core/path_mask.h"
#include "core/request_pattern.h"
#include "core/rules/mask.h"
#include "core/rules/tool_call.h"
#include "core/text.h"
#include "gate/report/declared_report.h"
#include "gate/report/replay_text.h"
#include "gate/report/sending_text.h"
#include "json/json.h"

#define ONLY_COST    "other writes then lose their protection"
#define NOT_SENT     "warning: not sent, "
#define UNDONE	     NOT_SENT "and may have been undone by "
#define UNDONE_LATER UNDONE "a later write that this run did not repeat"
#define UNDONE_FIRST UNDONE "a write that this run sent first"

enum next_step {
	NEXT_SHOW,
	NEXT_RESPONSE,
	NEXT_GUARD,
	NEXT_REPEAT,
	NEXT_TEXT,
	NEXT_COMMAND, /* the advice ends with an unclosed command, which gets --data */
};

static const struct {
	const char *name, *event;
	enum next_step step;
	const char *advice;
	const char *reason; /* tells kinds of one name apart; or NULL */
} kinds[REPORT_KINDS] = {
	[REPORT_UNKNOWN] = {"unknown", "may have happened, and its outcome is unknown", NEXT_SHOW,
			    "Check the upstream, and see"},
	[REPORT_IN_FLIGHT] = {"in_flight", "may have happened, and had not finished", NEXT_SHOW,
			      "For the outcome, see"},
	[REPORT_UNSEEN] = {"unseen", "happened, but its client never saw the result", NEXT_RESPONSE,
			   "See"},
	[REPORT_TASK_HELD] = {"task_held", "held, because it may repeat a write", NEXT_REPEAT,
			      "If it is a new write, allow it with"},
	[REPORT_HELD] = {"held", "held, because it may repeat a write", NEXT_REPEAT,
			 "If it is a new write, allow it with"},
	[REPORT_REPEATED] = {"repeated", "possible duplicate: sent again unchanged", NEXT_GUARD,
			     "To hold it and still protect other writes, add"},
	[REPORT_OBSERVED] = {"observed", "possible duplicate: sent again unchanged", NEXT_TEXT,
			     "To stop it, run without --observe"},
	[REPORT_OBSERVED_REWORDED] =
		{"observed_reworded",
		 "possible duplicate: another run of the task made a similar write", NEXT_TEXT,
		 "To stop it, run without --observe"},
	[REPORT_LATE] = {"late", "possible duplicate: sent again unchanged, after repeat_window",
			 NEXT_GUARD, "To stop it, raise repeat_window and add"},
	[REPORT_CONFIRMED] = {"confirmed", "possible duplicate: sent again, as op repeat allowed",
			      NEXT_SHOW, "See"},
	[REPORT_VARIANT] = {"variant",
			    "possible duplicate: sent again with other credentials, headers or "
			    "white space",
			    NEXT_SHOW, "Check the upstream, and see"},
	[REPORT_SIMILAR] = {"similar", "possible duplicate: a similar write followed a lost one",
			    NEXT_SHOW, "Check the upstream, and see"},
	[REPORT_NEW_KEY] = {"new_key",
			    "possible duplicate: a similar write with a new idempotency key or "
			    "credential followed a lost one",
			    NEXT_TEXT,
			    "To stop it, make the client retry with the same key and credential"},
	[REPORT_REKEYED] = {"rekeyed",
			    "possible duplicate: sent again unchanged, with a new idempotency key",
			    NEXT_TEXT, "To stop it, make the client send the same key"},
	[REPORT_NEW_CREDENTIAL] =
		{"new_credential",
		 "possible duplicate: sent again with the same idempotency key and "
		 "another credential",
		 NEXT_TEXT, "To stop it, make the client use random UUIDs as keys"},
	[REPORT_KEY_REUSED] =
		{"key_reused",
		 "was not sent, because a different request had used its idempotency key",
		 NEXT_TEXT,
		 "If it is a new write, give it a new idempotency key. A retry must be unchanged"},
	[REPORT_CREDENTIAL_CHANGED] = {"credential_changed",
				       "was not sent, because it may have executed with the same "
				       "idempotency key and another credential",
				       NEXT_TEXT,
				       "Retry with the first credential, or check the upstream and "
				       "use a new key if it must be sent"},
	[REPORT_OVERSIZED] = {"oversized", "passed unprotected, because its body is too large",
			      NEXT_TEXT, "To protect it, raise limits.max_body in a --config file"},
	[REPORT_BYPASSED] = {"bypassed", "passed unprotected", NEXT_TEXT,
			     "To protect it, check protect and without_token in a --config file"},
	[REPORT_CA_REJECTED] = {"certificate_rejected", "the client rejected the run's certificate",
				NEXT_TEXT,
				"Make it trust the file in $SSL_CERT_FILE, or do not intercept "
				"this host"},
	[REPORT_NO_REQUEST] = {"no_request",
			       "the client sent no request, and may have rejected the run's "
			       "certificate",
			       NEXT_TEXT,
			       "Make it trust the file in $SSL_CERT_FILE, or do not intercept this "
			       "host"},
	[REPORT_CLIENT_CERTIFICATE] =
		{"client_certificate", "the upstream asked for a client certificate, and got none",
		 NEXT_TEXT,
		 "If it needs one, set the upstream's client_certificate in a "
		 "--config file"},
	[REPORT_DATA_DELETED] =
		{"data_deleted",
		 "writes were rejected, because the gateway's data directory was deleted or moved",
		 NEXT_TEXT, "Put it back, or start the next run with another --data"},
	[REPORT_DISK_FULL] =
		{"disk_full",
		 "writes were rejected, because the disk of the gateway's data directory was full",
		 NEXT_TEXT, "Free some space, and send them again"},
	[REPORT_RESTORE_HOLD] =
		{"restore_hold",
		 "writes were rejected, because the gateway was restored from a backup",
		 NEXT_COMMAND,
		 "Writes made since the backup would execute again. Reconcile them, then run "
		 "`counterfoil restore --acknowledge"},
	[REPORT_TASK_CREDENTIAL] = {"task_resent",
				    "possible duplicate: sent again, because the task made it "
				    "under several credentials, but not this one",
				    NEXT_SHOW, "Check the upstream, and see", "credential"},
	[REPORT_TASK_DELETED] = {"task_resent", "sent again, because the task had deleted its item",
				 NEXT_SHOW, "See", "deleted"},
	[REPORT_TASK_FAILURE] = {"task_resent",
				 "sent again, because its earlier response reported a failure",
				 NEXT_SHOW, "See", "failed"},
	[REPORT_TASK_SIGN_IN] = {"task_resent", "sent again, because it is a sign-in", NEXT_GUARD,
				 "If it is not, add", "sign_in"},
	[REPORT_TASK_REWRITTEN] = {"task_resent",
				   "possible duplicate: sent again, because its marker is only in "
				   "a rewritten item or a copy",
				   NEXT_SHOW, "Check the upstream, and see", "rewritten"},
	[REPORT_TASK_MAYBE_DELETED] = {"task_doubtful",
				       "replayed, although the task sent a related DELETE",
				       NEXT_REPEAT,
				       "If that removed its item and you need a new one, run",
				       "deleted"},
	[REPORT_TASK_MISDIRECTED] =
		{"task_doubtful",
		 "was not sent for one credential, which got the result of another", NEXT_TEXT,
		 "The task now tells them apart: if they are two users, run it again",
		 "credential"},
	[REPORT_TASK_REPLAYED] = {"task_replayed", "replayed", NEXT_SHOW, "See"},
	[REPORT_TASK_SENT] = {"task_sent", "sent again", NEXT_SHOW, "See"},
	[REPORT_TASK_UNDONE] = {"task_doubtful", UNDONE_LATER, NEXT_SHOW, "See", "undone"},
	[REPORT_TASK_OVERTAKEN] = {"task_doubtful", UNDONE_FIRST, NEXT_SHOW, "See", "overtaken"},
	[REPORT_TASK_OTHER_CREDENTIAL] =
		{"task_doubtful", NOT_SENT "and got the result of another credential", NEXT_REPEAT,
		 "If that was another user, send it under its own --task, or after",
		 "other_credential"},
	[REPORT_TASK_OTHER_KEY] = {"task_doubtful",
				   NOT_SENT "and got the result of another idempotency key",
				   NEXT_REPEAT,
				   "If it is a new write, send it under a new --task, or after",
				   "other_key"},
	[REPORT_TASK_UNNAMED] = {"task_resent",
				 "possible duplicate: sent because it is not named, although the "
				 "task had protected a write there",
				 NEXT_TEXT, "To stop it, add", "unnamed"},
	[REPORT_WITHHELD] = {"withheld",
			     NOT_SENT "because --once gave it an earlier write's response",
			     NEXT_REPEAT, "If it is a new write, send it without --once, or after"},
	[REPORT_DIRECT_UNVERIFIED] =
		{"direct", "the gateway cannot verify the server's certificate", NEXT_TEXT,
		 "To protect it, name the server's CA in SSL_CERT_FILE when you start the run",
		 "unverified"},
	[REPORT_DIRECT_CLIENT_CERTIFICATE] =
		{"direct", "it has a client certificate", NEXT_TEXT,
		 "To protect it, set the upstream's client_certificate in a --config file",
		 "client_certificate"},
	[REPORT_DIRECT_ADDRESS] = {"direct", "it chose the server's address itself", NEXT_TEXT,
				   "To protect it, let the system resolve the name", "address"},
	[REPORT_ADDRESS_REFUSED] = {"address_refused",
				    "a connection was rejected, because its client chose another "
				    "address than the gateway would use",
				    NEXT_TEXT,
				    "Let the system resolve the name, or list the name in the "
				    "hosts of an upstream whose url is that server"},
	[REPORT_DIRECT_HTTP2] = {"direct", "it uses HTTP/2", NEXT_TEXT,
				 "To protect it, make it use HTTP/1.1", "http2"},
	[REPORT_DIRECT_OWN_PROXY] = {"direct", "it chose its own proxy", NEXT_TEXT,
				     "To protect it, set that proxy only in HTTPS_PROXY and "
				     "HTTP_PROXY, before you start the run",
				     "own_proxy"},
	[REPORT_DIRECT_NO_PROXY] = {"direct", "it ignores the proxy or lost its start-up hook",
				    NEXT_TEXT,
				    "To protect it, make it use HTTPS_PROXY, or append to "
				    "NODE_OPTIONS and PYTHONPATH instead of replacing them. "
				    "For other runtimes, see docs/reference/programs.md",
				    "no_proxy"},
	[REPORT_NOT_SENT] = {"not_sent", "was never sent", NEXT_TEXT,
			     "It is safe to send it again"},
	[REPORT_REPEAT_UNAPPROVED] = {"repeat_for_approval",
				      "was submitted for approval, and may repeat an earlier write",
				      NEXT_SHOW, "Before you approve it, see"},
	[REPORT_UNAPPROVED] = {"awaiting_approval", "awaits approval", NEXT_SHOW, "See"},
	[REPORT_DECIDED] = {"approval_ended", "its approval ended, but its client has no result",
			    NEXT_SHOW, "See"},
	[REPORT_UNVERIFIED] = {"unverified",
			       "the gateway could not verify the server's certificate", NEXT_TEXT,
			       "If you trust its CA, name it in SSL_CERT_FILE when you start the "
			       "run, or in the upstream's ca_file"},
	[REPORT_UNUSED] = {"no_request", "a client connected, but sent no request", NEXT_TEXT,
			   "If it pins the server's key, do not intercept this host"},
	[REPORT_MCP_UNSUPPORTED] =
		{"mcp_unsupported",
		 "passed unprotected, because the gateway does not support this form of MCP",
		 NEXT_TEXT,
		 "To protect it, use Streamable HTTP up to revision 2026-07-28, without batches, "
		 "compression or protocol tasks"},
	[REPORT_BLOCKED] = {"blocked", "a retry was held", NEXT_TEXT,
			    "To let a retry run, and only if running it twice is harmless, add"},
	[REPORT_TASK_UNCHECKED] =
		{"task_unchecked", "sent, but not checked, because the task's scan did not finish",
		 NEXT_TEXT,
		 "Let the token read the list, or raise probe.timeout and probe.scan.max_pages"},
	[REPORT_TASK_UNMARKED] =
		{"task_unmarked",
		 "carries no marker of the task, so a run on another machine would send it again",
		 NEXT_TEXT, "To remember it, keep the data directory or use PostgreSQL"},
	[REPORT_REJECTED] = {"rejected", "was rejected", NEXT_TEXT,
			     "See the error that its client got"},
	[REPORT_REPLAYED] = {"replayed", "replayed"},
	[REPORT_TOLERATED] = {"may_differ",
			      "replayed, although it differed from the first request"},
	[REPORT_REFUSED] = {"rejected", "was rejected"},
	[REPORT_RESENT] = {"resent", "was sent again, because its probe found nothing"},
	[REPORT_UNDONE] = {"task_doubtful", UNDONE_LATER, .reason = "undone"},
	[REPORT_OVERTAKEN] = {"task_doubtful", UNDONE_FIRST, .reason = "overtaken"},
	[REPORT_DELETED] = {"task_doubtful", UNDONE "a DELETE of its item", .reason = "deleted"},
	[REPORT_UNDECLARED] =
		{"repeated", "possible duplicate: sent again unchanged, because it is not declared",
		 NEXT_TEXT, "That still sends a repeat after a success. " REPEAT_ADVICE,
		 "undeclared"},
	[REPORT_SENT_AGAIN] = {"repeated",
			       "possible duplicate: sent again unchanged after a success, which "
			       "`per: content` allows",
			       .reason = "after_success"},
	[REPORT_CONTENT_REPEAT] = {"withheld",
				   "an identical repeat was replayed under `for`, and not sent",
				   .reason = "for"},
	[REPORT_SHARED_RESULT] = {"withheld",
				  "overlapped an identical write, and both clients got its result",
				  .reason = "overlap"},
	[REPORT_FOLLOWS_UNKNOWN] =
		{"repeated",
		 "possible duplicate: sent after an equal write whose outcome is "
		 "unknown, and whose key was freed",
		 .reason = "after_unknown"},
	[REPORT_FAILED] = {"failed", "failed in the background"},
	[REPORT_QUEUED] = {"queued", "is queued"},
	[REPORT_FINISHING] = {"unknown", "is not confirmed", .reason = "finishing"},
	[REPORT_UNFINISHED] = {"unfinished", "was not finished"},
	[REPORT_FINISHED] = {"finished", "was made, and needs no action"},
	[REPORT_ABANDONED] = {"unsent", "was not made"},
	[REPORT_EARLIER] = {"earlier", "was pending before this run"},
	[REPORT_LOCAL_RECORDS] =
		{"local_records",
		 "its records stay on this machine, so a retry on another one runs "
		 "the tool again",
		 NEXT_TEXT, "To share them, see \"Share servers over HTTP\" in docs/guide/mcp.md"},
	[REPORT_OTHER_FIELDS] =
		{"first_result",
		 "got the first result of its business key, although other fields differed",
		 NEXT_SHOW,
		 "If it is another write, add a field to that key, if every request has it. See",
		 "fields"},
	[REPORT_OTHER_CREDENTIAL] =
		{"first_result",
		 "got the first result of its business key, although its credential differed",
		 NEXT_SHOW, "See", "credential"},
	[REPORT_UNNAMED] = {"repeated", "possible duplicate: sent again, because it is not named",
			    NEXT_TEXT, "To stop it, add", "unnamed"},
	[REPORT_SPLIT_KEY] = {"repeated",
			      "possible duplicate: sent again with the same business key, because "
			      "a header differed",
			      .reason = "header"},
	[REPORT_UNRECORDED] =
		{"unrecorded", "was sent, but the store could not record it", NEXT_TEXT,
		 "Check the gateway's log for a failing store or a pause after a restore"},
	[REPORT_UNMATCHED_ACTION] =
		{"unmatched", "matched nothing", NEXT_TEXT,
		 "If the command made such a write, it was not protected: check the action's route "
		 "or tool, and its upstream's url and hosts",
		 "action"},
	[REPORT_UNMATCHED_HOST] = {"unmatched", "matched nothing", NEXT_TEXT,
				   "If the command should use this host, check its name and port",
				   "host"},
	[REPORT_UNMATCHED_PATTERN] =
		{"unmatched", "matched nothing", NEXT_TEXT,
		 "If the command made this write, it was not protected: correct the pattern, and "
		 "expect that write to be sent once more",
		 "pattern"},
};

static const struct cause {
	const char *name, *text;
} causes[DETAILS] = {
	[DETAIL_NOT_STARTED] = {"not_started", "the gateway could not start the request"},
	[DETAIL_CONNECT] = {"connect", "the host refused the connection or could not be reached"},
	[DETAIL_DNS] = {"dns", "the host name could not be resolved"},
	[DETAIL_TIMEOUT] = {"timeout", "connecting to the host timed out"},
	[DETAIL_TLS] = {"tls", "the TLS handshake with the host failed"},
	[DETAIL_UNVERIFIED] = {"unverified", "the host's certificate failed verification"},
	[DETAIL_PROXY] = {"proxy", "connecting through your proxy failed"},
	[DETAIL_TOKEN_ENDPOINT] = {"token_endpoint", "the token endpoint could not be reached"},
	[DETAIL_NO_SECRET] = {"no_secret", "the secret for its upstream is not set"},
};

static bool is_of_jobs(const struct report_item *line)
{
	return !report_is_direct(line->kind) && strcmp(line->run, REPORT_OF_JOBS) == 0;
}

static void advise_list(const struct report_item *line, struct str run, struct buf *out)
{
	buf_printf(out, " `counterfoil op list");
	if (!is_of_jobs(line))
		buf_printf(out, " --run %.*s", STR_ARG(line->run[0] ? str_from(line->run) : run));
	else if (line->kind == REPORT_UNKNOWN)
		buf_printf(out, " --state unknown");
}

static const struct cause *cause_of(const struct report_item *line)
{
	bool is_known = line->detail > DETAIL_NOT_STARTED && line->detail < DETAILS;

	return &causes[is_known ? line->detail : DETAIL_NOT_STARTED];
}

const char *report_kind_name(enum report_kind kind)
{
	return kinds[kind].name;
}

void report_write_event(const struct report_item *line, struct buf *out)
{
	struct str operation = report_place_operation(&line->place);

	if (report_is_direct(line->kind)) {
		buf_printf(out, "%s connected directly and was not protected, because %s",
			   line->program[0] ? line->program : "a client", kinds[line->kind].event);
		return;
	}
	if ((line->kind >= REPORT_REJECTED || line->kind == REPORT_TASK_REPLAYED) &&
	    line->kind != REPORT_UNNAMED && operation.len)
		buf_printf(out, "%.*s%s ", STR_ARG(operation),
			   line->kind > REPORT_TASK_SENT ? ":" : "");
	buf_append_str(out, str_from(kinds[line->kind].event));
	if (line->kind == REPORT_REJECTED || line->kind == REPORT_REFUSED)
		buf_printf(out, " with %s", line->problem);
	else if (line->kind == REPORT_REPLAYED || line->kind == REPORT_TOLERATED)
		report_write_age(line, out);
	else if (line->kind == REPORT_NOT_SENT)
		buf_printf(out, ", because %s", cause_of(line)->text);
	else if (line->kind == REPORT_CONFIRMED &&
		 strcmp(line->place.method, TOOL_CALL_METHOD) == 0)
		buf_printf(out, " or its client confirmed");
	else if (is_of_jobs(line))
		buf_printf(out, "%s",
			   line->kind == REPORT_TASK_REPLAYED ? " from other attempts" : "");
	else if (line->run[0])
		buf_printf(out, " from %s", line->run);
	else if (line->kind == REPORT_TASK_REPLAYED)
		buf_append_str(out, STR(" from other runs"));
	if (line->count > 1 && (line->place.method[0] || line->kind == REPORT_TASK_REPLAYED))
		buf_printf(out, " (%llu times)", (unsigned long long)line->count);
	report_write_sending(line, out);
}

/* The length of the marker for a hidden or cut part that `text` starts with; or 0. */
static size_t marker_at(struct str text)
{
	if (str_starts_with(text, STR(PATH_MASK)))
		return strlen(PATH_MASK);
	return str_starts_with(text, STR(MASK_CUT)) ? strlen(MASK_CUT) : 0;
}

static bool is_plain(char c, const char *punctuation)
{
	char lower = ascii_lower(c);

	return (lower >= 'a' && lower <= 'z') || (c >= '0' && c <= '9') ||
	       (c && strchr(punctuation, c));
}

void report_place_set_path(struct report_place *place, struct str masked)
{
	const size_t limit = sizeof(place->path) - sizeof(PATH_MASK) - sizeof(MASK_CUT) - 3;
	size_t len = 0;

	memset(place->path, 0, sizeof(place->path));
	while (masked.len && len < limit) {
		size_t taken = is_plain(masked.at[0], "/-._~:@!$&()+,;=%") ? 1 : marker_at(masked);

		if (taken)
			memcpy(place->path + len, masked.at, taken);
		else
			text_escape((unsigned char)masked.at[0], place->path + len);
		len += taken ? taken : 3;
		masked = str_from_index(masked, taken ? taken : 1);
	}
	snprintf(place->path + len, sizeof(place->path) - len, "%s", masked.len ? MASK_CUT : "");
}

/* An encoded path has no quote. An unusual method may, so the wildcard stands for it. */
void report_write_pattern(const struct report_place *place, const char *ending, struct buf *out)
{
	struct str operation = report_place_operation(place);
	struct str path = operation.len ? operation : str_from(place->path);
	bool is_usual = true;

	for (const char *at = place->method; *at; at++)
		is_usual &= is_plain(*at, "-_");
	if (strcmp(place->method, TOOL_CALL_METHOD) == 0)
		buf_printf(out, "'" PATTERN_TOOL);
	else if (operation.len)
		buf_printf(out, "'" PATTERN_OPERATION);
	else
		buf_printf(out, "'%s ", is_usual ? place->method : "*");
	while (path.len) {
		size_t marker = marker_at(path);

		buf_append_str(out, marker ? STR("*") : str_cut(path, 1));
		path = str_from_index(path, marker ? marker : 1);
	}
	buf_printf(out, "%s'", ending);
}

static void write_option(const char *option, const struct report_place *place, struct buf *out)
{
	buf_printf(out, " %s ", option);
	report_write_pattern(place, "", out);
}

static void advise_only(const struct report_item *line, bool needs_field, struct buf *out)
{
	if (needs_field && report_place_lacks_fields(&line->place)) {
		buf_printf(out, "It has no JSON or form field for a business key. To stop it, "
				"use " PER_TASK_ADVICE);
		return;
	}
	buf_printf(out, "To stop it, %s --only ",
		   needs_field ? "choose a field that identifies the write, and use" : "add");
	report_write_pattern(&line->place, needs_field ? " by FIELD" : "", out);
}

void report_advise_idempotent(const struct report_place *place, struct buf *out)
{
	buf_append_str(out, str_from(kinds[REPORT_BLOCKED].advice));
	write_option("--idempotent", place, out);
}

static void advise_once(const struct report_item *line, struct buf *out)
{
	buf_printf(out, "To return the first response instead, add");
	write_option("--once", &line->place, out);
	buf_printf(out, ", which also drops intended repeats for ");
	if (line->once_ms >= SETTINGS_FOREVER_MS - 1)
		buf_printf(out, "ever");
	else
		buf_append_duration(out, line->once_ms);
	buf_printf(out, ". ");
}

/* The options that come before the advice of the line's kind. */
static void advise_on_duplicate(const struct report_item *line, struct buf *out)
{
	enum report_kind kind = line->kind;
	bool is_unchanged =
		kind == REPORT_REPEATED || kind == REPORT_LATE || kind == REPORT_REKEYED;

	if (is_unchanged || kind == REPORT_SIMILAR || kind == REPORT_NEW_KEY) {
		advise_only(line,
			    kind != REPORT_REPEATED || line->detail == DETAIL_GUARDED ||
				    line->detail == DETAIL_NEEDS_FIELD,
			    out);
		buf_printf(out, "; " ONLY_COST ". ");
	}
	if ((is_unchanged || kind == REPORT_BLOCKED) && line->once_ms > 0 && line->once_ms % 2 == 0)
		advise_once(line, out);
}

static void advise_permit(const struct report_item *line, const char *id, const char *data,
			  struct buf *out)
{
	bool has_key =
		line->detail == DETAIL_SAME_KEY && line->kind != REPORT_TASK_OTHER_CREDENTIAL;

	buf_printf(out, " `counterfoil op repeat %s%s", id, has_key ? " --free-key" : "");
	report_end_command(data, out);
	if (line->count > 1 &&
	    (line->kind > REPORT_TASK_SENT || line->kind == REPORT_TASK_REPLAYED))
		buf_printf(out, ", which allows one of them");
}

/* Only the user knows which replays are wrong, so each line has the option for either case. */
static void advise_on_replay(const struct report_item *line, const char *id, const char *data,
			     struct buf *out)
{
	/* A final wildcard would also exempt the routes below it, where a POST may create. */
	bool is_too_wide = str_ends_with(str_from(line->place.path), STR(PATH_MASK)) &&
			   strcmp(line->place.method, "POST") == 0;
	bool has_pattern =
		line->detail != DETAIL_NEEDS_PERMIT && !report_place_is_shared(&line->place);

	if (has_pattern) {
		buf_printf(out, ". If it must not repeat, name it with");
		write_option("--only", &line->place, out);
		buf_printf(out, "; " ONLY_COST " and are sent");
	}
	if (has_pattern && !is_too_wide && line->detail != DETAIL_SAME_KEY) {
		buf_printf(out, ". If it must run again, and twice is harmless, add");
		write_option("--idempotent", &line->place, out);
	} else {
		buf_printf(out, ". If it must run again, %suse",
			   has_pattern ? "name only other writes, or " : "");
		advise_permit(line, id, data, out);
	}
}

void report_end_command(const char *data, struct buf *out)
{
	if (data)
		buf_printf(out, " --data %s", SHELL_WORD(data));
	buf_append_byte(out, '`');
}

void report_advise_response(const char *id, const char *data, struct buf *out)
{
	buf_printf(out,
		   "supply its result with `counterfoil op resolve %s --happened --response FILE "
		   "--why TEXT",
		   id);
	report_end_command(data, out);
	buf_append_byte(out, '.');
}

static void advise_on_hold(int64_t detail, const char *id, const char *data, struct buf *out)
{
	if (detail == DETAIL_NEEDS_EXACT || detail == DETAIL_NEEDS_EXACT_OR_OUTCOME)
		buf_printf(out, TASK_EXACT_ADVICE ". ");
	if (detail == DETAIL_NEEDS_OUTCOME || detail == DETAIL_NEEDS_EXACT_OR_OUTCOME)
		buf_printf(out,
			   "Resolve that unknown write first, or op repeat may send it again. ");
	if (detail == DETAIL_NEEDS_RESPONSE) {
		buf_printf(out, "That write took effect: ");
		report_advise_response(id, data, out);
		buf_append_byte(out, ' ');
	}
}

static void advise(const struct report_item *line, struct str run, const char *data,
		   struct buf *out)
{
	bool is_shared = report_place_is_shared(&line->place);
	bool is_identical =
		!is_shared && (line->kind == REPORT_REPEATED || line->kind == REPORT_LATE);
	enum next_step step = kinds[line->kind].step;
	const char *advice = kinds[line->kind].advice;
	char id[OPERATION_ID_TEXT + 1];

	operation_id_write(&line->id, id);
	if (!is_shared)
		advise_on_duplicate(line, out);
	if (step == NEXT_GUARD && (line->detail == DETAIL_GUARDED || is_shared)) {
		step = is_identical ? NEXT_TEXT : NEXT_SHOW;
		advice = is_identical ? "To stop it, raise repeat_window"
				      : "Check the upstream, and see";
	}
	if (line->kind == REPORT_DIRECT_NO_PROXY &&
	    (str_starts_with(str_from(line->place.host), STR("127.")) ||
	     str_starts_with(str_from(line->place.host), STR("localhost")) ||
	     str_starts_with(str_from(line->place.host), STR("[::1]"))))
		advice = "Go skips the proxy for this address, so use a name such as api.localhost "
			 "in the URL and in --host. For Node.js and Python, append to NODE_OPTIONS "
			 "and PYTHONPATH instead of replacing them. For other runtimes, see "
			 "docs/reference/programs.md";
	if (line->detail == DETAIL_NEEDS_TASK) {
		step = NEXT_SHOW;
		advice = "If a restart sent it, use --task next time. Check the upstream, and see";
	}
	if (line->detail == DETAIL_IN_TASK) {
		step = NEXT_SHOW;
		advice = "If a header changes with each run, list it in tokens.ignore_headers "
			 "before the next task. Check the upstream, and see";
	}
	if (line->kind == REPORT_NOT_SENT && line->detail == DETAIL_NO_SECRET) {
		step = NEXT_COMMAND;
		advice = "Store it with secret set, and send the write again. For its name, see "
			 "`counterfoil secret list";
	}
	if (line->kind == REPORT_WITHHELD && line->detail == DETAIL_SAME_KEY)
		advice = "If it is a new write with the same idempotency key, send it after";
	if (line->kind == REPORT_TASK_HELD)
		advise_on_hold(line->detail, id, data, out);
	buf_append_str(out, str_from(advice));
	if (step == NEXT_GUARD)
		write_option("--guard", &line->place, out);
	else if (line->kind == REPORT_BLOCKED)
		write_option("--idempotent", &line->place, out);
	else if (step == NEXT_REPEAT)
		advise_permit(line, id, data, out);
	else if ((step == NEXT_SHOW || step == NEXT_RESPONSE) && line->count > 1)
		advise_list(line, run, out);
	else if (step == NEXT_SHOW || step == NEXT_RESPONSE)
		buf_printf(out, " `counterfoil op show %s%s", id,
			   step == NEXT_RESPONSE ? " --response" : "");
	if (step != NEXT_GUARD && step != NEXT_TEXT && step != NEXT_REPEAT)
		report_end_command(data, out);
	if (step == NEXT_SHOW && line->detail &&
	    (line->kind == REPORT_TASK_REPLAYED || line->kind > REPORT_TASK_SENT))
		advise_on_replay(line, id, data, out);
	if (line->detail == DETAIL_BLOCKED) {
		buf_append_str(out, STR(". "));
		report_advise_idempotent(&line->place, out);
	}
}

void report_write_note(const struct report_item *line, struct buf *out)
{
	struct str note = report_place_note(&line->place);

	buf_append_str(out, note);
	if (line->kind >= REPORT_REPLAYED && kinds[line->kind].advice)
		buf_printf(out, "%s%s", note.len ? ". " : "", kinds[line->kind].advice);
}

static void advise_by_note(const struct report_item *line, const char *data, struct buf *out)
{
	struct str note = report_place_note(&line->place);
	char id[OPERATION_ID_TEXT + 1];

	report_write_note(line, out);
	if (operation_id_equal(&line->id, &(struct operation_id){0}))
		return;
	operation_id_write(&line->id, id);
	buf_printf(out, "%sSee `counterfoil op show %s", note.len ? ". " : "", id);
	report_end_command(data, out);
}

void report_advise_free_key(const struct report_item *line, const char *data, struct buf *out)
{
	bool is_replay = line->kind == REPORT_REPLAYED || line->kind == REPORT_TASK_REPLAYED;
	char id[OPERATION_ID_TEXT + 1];

	if (is_replay ? !report_place_note(&line->place).len
		      : line->kind < REPORT_UNDONE || line->kind > REPORT_DELETED)
		return;
	if (line->kind == REPORT_TASK_REPLAYED) {
		buf_printf(out, ". Its result is");
		report_write_age(line, out);
		buf_printf(out, ". %.*s", STR_ARG(report_place_note(&line->place)));
	}
	operation_id_write(&line->id, id);
	buf_printf(out, ". If %s must run again, use `counterfoil op repeat %s --free-key",
		   line->count > 1 ? "the last of them" : "it", id);
	report_end_command(data, out);
}

void report_write_next(const struct report_item *line, struct str run, const char *data,
		       struct buf *out)
{
	if (line->kind == REPORT_UNNAMED)
		buf_printf(out, "Once named, it is still sent one more time. ");
	if (line->kind == REPORT_UNNAMED || line->kind == REPORT_TASK_UNNAMED ||
	    line->detail == DETAIL_NAMED)
		advise_only(line, line->detail != 0, out);
	else if (line->kind == REPORT_REJECTED && report_place_note(&line->place).len)
		buf_append_str(out, report_place_note(&line->place));
	else if (line->kind >= REPORT_REPLAYED || line->kind == REPORT_SPLIT_KEY ||
		 ((line->kind == REPORT_UNKNOWN || line->kind == REPORT_DATA_DELETED) &&
		  report_place_note(&line->place).len))
		advise_by_note(line, data, out);
	else
		advise(line, run, data, out);
	report_advise_cancel(line, data, out);
	report_advise_free_key(line, data, out);
}

enum { TEXT_MAX = 2048 };

void report_write_members(struct json_writer *json, const struct report_item *line, struct str next)
{
	char id[OPERATION_ID_TEXT + 1] = "";
	struct buf text;

	if (!operation_id_equal(&line->id, &(struct operation_id){0}))
		operation_id_write(&line->id, id);
	json_pair(json, "kind", str_from(report_kind_name(line->kind)));
	json_name(json, "count");
	json_integer(json, (int64_t)line->count);
	json_put_text(json, "method", str_from(line->place.method));
	json_pair(json, "host", str_from(line->place.host));
	json_put_text(json, "path", str_from(line->place.path));
	json_put_text(json, "operation", str_from(id));
	if (line->kind == REPORT_REPLAYED ||
	    (line->kind == REPORT_TASK_REPLAYED && report_place_note(&line->place).len)) {
		json_name(json, "age_ms");
		json_integer(json, line->age_ms);
	}
	if (line->kind == REPORT_REJECTED || line->kind == REPORT_REFUSED)
		json_pair(json, "reason", str_from(line->problem));
	else if (line->run[0] && !is_of_jobs(line))
		json_pair(json, report_is_direct(line->kind) ? "program" : "run",
			  str_from(line->run));
	if (line->kind == REPORT_NOT_SENT)
		json_pair(json, "reason", str_from(cause_of(line)->name));
	else if (kinds[line->kind].reason)
		json_pair(json, "reason", str_from(kinds[line->kind].reason));
	report_write_sending_json(json, line);
	buf_init(&text, TEXT_MAX);
	report_write_event(line, &text);
	json_put_text(json, "text", buf_str(&text));
	json_put_text(json, "next", next);
	buf_fini(&text);
}

static void write_lines(struct json_writer *json, const struct report_item *lines, size_t count,
			struct str run)
{
	json_open_array(json);
	for (size_t i = 0; i < count; i++) {
		struct buf next;

		buf_init(&next, TEXT_MAX);
		report_write_next(&lines[i], run, NULL, &next);
		json_open_object(json);
		report_write_members(json, &lines[i], buf_str(&next));
		json_close_object(json);
		buf_fini(&next);
	}
	json_close_array(json);
}

void run_report_json(const struct run_report *report, struct str run, bool has_ended,
		     struct buf *out_attention, struct buf *out_replays)
{
	struct report_lines shown;
	struct json_writer json;

	run_report_read(report, has_ended, &shown);
	declared_drop_error_quotes(&shown);
	json_writer_init(&json, out_replays);
	if (shown.replay_count)
		write_lines(&json, shown.replays, shown.replay_count, run);
	if (!shown.count && !shown.omitted)
		return;
	json_writer_init(&json, out_attention);
	json_open_object(&json);
	json_name(&json, "items");
	write_lines(&json, shown.lines, shown.count, run);
	json_name(&json, "omitted");
	json_integer(&json, (int64_t)shown.omitted);
	json_close_object(&json);
}

/* Chooses the lines and the advice for a remote client (see remote_report.h). */
#include "gate/report/remote_report.h"

#include "gate/report/replay_text.h"
#include "gate/report/sending_text.h"

enum { ADVICE_MAX = 1024 };

static const struct {
	bool is_final;
	const char *advice; /* or NULL */
} kinds[REPORT_KINDS] = {
	[REPORT_UNKNOWN] = {false,
			    "Retry later if its action has a probe. Otherwise the gateway's "
			    "operator must check the upstream. If it happened, op resolve "
			    "--response gives a retry its result; otherwise --did-not lets it run"},
	[REPORT_UNAPPROVED] = {false, "Once it is approved, an identical request gets its result"},
	[REPORT_CA_REJECTED] = {true, "Make it trust the file in $SSL_CERT_FILE"},
	[REPORT_UNVERIFIED] = {true, "The gateway's operator can set the upstream's ca_file"},
	[REPORT_REJECTED] = {true, "See the error that its client got"},
	[REPORT_MCP_UNSUPPORTED] = {true},
	[REPORT_UNRECORDED] = {true},
	[REPORT_REPLAYED] = {true},
	[REPORT_TOLERATED] = {true},
	[REPORT_REFUSED] = {true},
	[REPORT_DELETED] = {true},
	[REPORT_UNDONE] = {true},
	[REPORT_OVERTAKEN] = {true},
	[REPORT_RESENT] = {true},
	[REPORT_UNDECLARED] = {true},
	[REPORT_SENT_AGAIN] = {true},
	[REPORT_CONTENT_REPEAT] = {true},
	[REPORT_SHARED_RESULT] = {true},
	[REPORT_FOLLOWS_UNKNOWN] = {true},
	[REPORT_FAILED] = {true},
};

bool remote_report_is_final(enum report_kind kind)
{
	return kinds[kind].is_final;
}

static void advise(const struct report_item *line, struct buf *out)
{
	if ((line->kind == REPORT_REJECTED || line->kind == REPORT_UNKNOWN ||
	     line->kind >= REPORT_REPLAYED) &&
	    report_note(line).len)
		report_write_note(line, out);
	else
		buf_append_str(out, str_from(kinds[line->kind].advice));
	if (!operation_id_equal(&line->id, &(struct operation_id){0}))
		buf_printf(out, "%sOn the gateway, see `counterfoil op show %s`",
			   out->len ? ". " : "", FORMAT_ID(&line->id));
	report_advise_cancel(line, NULL, out);
	report_advise_free_key(line, NULL, out);
	if (!out->len)
		buf_printf(out, "Ask the gateway's operator");
}

void remote_report_json(struct json_writer *json, const struct run_report *report,
			const struct report_lines *shown, bool of_replays, size_t max)
{
	const struct report_item *lines = of_replays ? shown->replays : shown->lines;
	size_t count = of_replays ? shown->replay_count : shown->count;
	uint64_t omitted = of_replays ? 0 : shown->omitted;
	[[gnu::cleanup(buf_fini)]] struct buf next = {.max = ADVICE_MAX};

	json_open_object(json);
	json_put_array(json, "items");
	for (size_t i = 0; i < count && i < max; i++) {
		buf_clear(&next);
		advise(&lines[i], &next);
		json_open_object(json);
		report_write_members(json, &lines[i], buf_str(&next));
		buf_clear(&next);
		report_write_rows(shown, &lines[i], &next);
		json_put_text(json, "rows", buf_str(&next));
		if (run_report_is_redundant(report, shown, &lines[i]))
			json_put_boolean(json, "redundant", true);
		json_close_object(json);
	}
	for (size_t i = max; i < count; i++)
		omitted += lines[i].count;
	json_close_array(json);
	json_put_integer(json, "omitted", (int64_t)omitted);
	json_close_object(json);
}

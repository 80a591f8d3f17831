/* Says whether the gateway will send a report's write by itself (see sending_text.h). */
#include "gate/report/sending_text.h"

#include "base/env.h"
#include "json/json.h"

void report_write_sending(const struct report_item *line, struct buf *out)
{
	bool is_unknown = line->kind == REPORT_UNKNOWN || line->kind == REPORT_FINISHING ||
			  line->kind == REPORT_EARLIER;
	char until[25];

	if (line->detail == DETAIL_MAY_FINISH)
		buf_printf(out, "; if it stays unknown, the gateway will try to finish it");
	else if (line->detail == DETAIL_WILL_NOT_SEND)
		buf_printf(out, "; the gateway will not send it by itself");
	else if (line->detail == DETAIL_WILL_SEND)
		buf_printf(out, "; the gateway will send it%s",
			   is_unknown ? " if it is missing" : "");
	if (line->detail == DETAIL_WILL_SEND && line->kind == REPORT_FINISHING) {
		time_format(line->finish_by_ms, until);
		buf_printf(out, ", until %s", until);
	} else if (line->detail == DETAIL_RETRY_IS_SENT) {
		time_format(line->hold_end_ms, until);
		buf_printf(out, "; under unique.hold, a retry is sent from %s", until);
	}
}

void report_advise_cancel(const struct report_item *line, const char *data, struct buf *out)
{
	if (line->kind != REPORT_FINISHING || line->detail != DETAIL_WILL_SEND)
		return;
	buf_printf(out, ". To stop it, use `counterfoil op cancel %s --why TEXT",
		   FORMAT_ID(&line->id));
	report_end_command(data, out);
}

void report_write_sending_json(struct json_writer *json, const struct report_item *line)
{
	if (report_sending(line) || line->kind == REPORT_FAILED)
		json_put_boolean(json, "will_send",
				 line->detail == DETAIL_WILL_SEND ||
					 line->detail == DETAIL_MAY_FINISH);
	if (line->kind == REPORT_FINISHING || line->detail == DETAIL_MAY_FINISH)
		json_put_time(json, "finish_by", line->finish_by_ms);
}

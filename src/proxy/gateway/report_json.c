/* Writes a run's report as JSON (see report_json.h). */
#include "proxy/gateway/report_json.h"

#include "json/json.h"

enum { TEXT_MAX = 2048 };

static void write_line(struct json_writer *json, const struct report_item *line, struct str run)
{
	char id[OPERATION_ID_TEXT + 1] = "";
	struct buf text;

	if (!operation_id_equal(&line->id, &(struct operation_id){0}))
		operation_id_write(&line->id, id);
	json_open_object(json);
	json_pair(json, "kind", str_from(report_kind_name(line->kind)));
	json_name(json, "count");
	json_integer(json, (int64_t)line->count);
	json_put_text(json, "method", str_from(line->place.method));
	json_pair(json, "host", str_from(line->place.host));
	json_put_text(json, "path", str_from(line->place.path));
	json_put_text(json, "operation", str_from(id));
	if (line->run[0])
		json_pair(json, "run", str_from(line->run));
	buf_init(&text, TEXT_MAX);
	report_write_event(line, &text);
	json_put_text(json, "text", buf_str(&text));
	buf_clear(&text);
	report_write_next(line, run, STR(""), &text);
	json_put_text(json, "next", buf_str(&text));
	buf_fini(&text);
	json_close_object(json);
}

static void write_lines(struct json_writer *json, const struct report_item *lines, size_t count,
			struct str run)
{
	json_open_array(json);
	for (size_t i = 0; i < count; i++)
		write_line(json, &lines[i], run);
	json_close_array(json);
}

void run_report_json(const struct run_report *report, struct str run, bool has_ended,
		     struct buf *out_attention, struct buf *out_replays)
{
	struct report_lines shown;
	struct json_writer json;

	run_report_read(report, has_ended, &shown);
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

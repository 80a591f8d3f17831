/* A report of verification as lines and as JSON. */
#include "cli/audit/audit_view.h"

#include "audit/format/checkpoint.h"
#include "base/terminal.h"
#include "json/json.h"

#include <stdio.h>

static void line(struct buf *out, const char *title)
{
	(void)buf_printf(out, "  %-12s ", title);
}

static void number(struct buf *out, uint64_t value, const char *after)
{
	(void)buf_append_u64(out, value);
	(void)buf_append_str(out, str_from(after));
}

static void text_of_head(const struct verify_report *report, struct buf *out)
{
	char root[CHECKPOINT_HASH_TEXT + 1];

	line(out, "head");
	if (!report->has_head) {
		(void)buf_append_str(out, STR("none\n"));
		return;
	}
	checkpoint_hash_write(&report->head_root, root);
	number(out, report->head_size, " entries, root ");
	(void)buf_printf(out, "%s\n", root);
}

static void text_of_bad(const struct verify_report *report, struct buf *out)
{
	line(out, "first bad");
	if (!report->has_bad) {
		(void)buf_append_str(out, STR("none\n"));
		return;
	}
	(void)buf_append_str(out, STR("entry "));
	number(out, report->bad_from, "");
	if (report->bad_to > report->bad_from) {
		(void)buf_append_str(out, STR(", or a later one up to "));
		number(out, report->bad_to, "");
	}
	(void)buf_append_byte(out, '\n');
}

void audit_view_text(const struct verify_report *report, struct buf *out)
{
	(void)buf_printf(out, "%s%s%s\n", verify_result_text(report->result),
			 report->why[0] ? ": " : "", report->why);
	line(out, "entries");
	number(out, report->entries, ", ");
	number(out, report->unsealed, " not covered by a checkpoint\n");
	text_of_head(report, out);
	text_of_bad(report, out);
	line(out, "checkpoints");
	number(out, report->checkpoints, " valid, ");
	number(out, report->unchecked, " signatures are older than the key\n");
	if (report->is_witnessed) {
		line(out, "witnessed");
		(void)buf_append_str(out, STR("at "));
		number(out, report->witnessed_s, " (Unix time, reported by the witness)\n");
	}
	line(out, "epochs");
	number(out, report->epochs, ", ");
	number(out, report->seals, " closed\n");
	if (report->erased) {
		line(out, "erased");
		number(out, report->erased, " data keys, ");
		number(out, report->pruned, " entries pruned after that\n");
	}
	if (report->unreadable) {
		line(out, "unreadable");
		number(out, report->unreadable, " entries, the first is ");
		number(out, report->first_unreadable, "\n");
	}
	if (report->missing_tiles) {
		line(out, "tiles");
		number(out, report->missing_tiles, " missing or too short\n");
	}
}

void audit_view_json(const struct verify_report *report, struct buf *out)
{
	struct json_writer json;

	json_writer_init(&json, out);
	json_open_object(&json);
	verify_report_write(report, &json);
	json_close_object(&json);
	(void)buf_append_byte(out, '\n');
}

enum { SAID_MAX = 64 * 1024 };

static void write_difference(const char *id, const struct audit_difference *difference,
			     struct buf *out)
{
	struct json_writer json;

	json_writer_init(&json, out);
	json_open_object(&json);
	json_put_c_text(&json, "operation", id);
	json_put_c_text(&json, "differs", difference->what);
	json_pair(&json, "log", difference->in_log);
	json_pair(&json, "store", difference->in_store);
	json_close_object(&json);
}

/* References are a service's texts: a terminal does not obey them. */
void audit_view_difference(bool is_json, const struct operation_id *id,
			   const struct audit_difference *difference)
{
	[[gnu::cleanup(buf_fini)]] struct buf out = {.max = SAID_MAX};
	[[gnu::cleanup(buf_fini)]] struct buf line = {.max = SAID_MAX};
	const char *text = FORMAT_ID(id);

	if (is_json) {
		write_difference(text, difference, &line);
		terminal_append_json(&out, buf_str(&line));
	} else {
		buf_printf(&out, "%s  %s: the log has ", text, difference->what);
		terminal_append(&out, difference->in_log);
		buf_append_str(&out, STR(", the store "));
		terminal_append(&out, difference->in_store);
	}
	buf_append_byte(&out, '\n');
	(void)fwrite(out.at, 1, out.len, stdout);
}

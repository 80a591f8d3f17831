/*
 * counterfoil audit: the audit log, from its files.
 *
 * Verifying needs no gate, no store and no secret: it may be done elsewhere, by somebody else, on
 * a copy. Only --state opens a store, of a gate that does not run, and its data keys.
 */
#include "audit/format/checkpoint.h"
#include "audit/format/cosignature.h"
#include "audit/publish/remote.h"
#include "audit/search/audit_read.h"
#include "audit/verify/verify.h"
#include "base/buf.h"
#include "base/err.h"
#include "base/progress.h"
#include "base/terminal.h"
#include "cli/audit/audit_fetch.h"
#include "cli/audit/audit_here.h"
#include "cli/audit/audit_proof.h"
#include "cli/command.h"
#include "cli/view/op_view.h"
#include "store/audit_state.h"
#include "store/cluster/cluster.h"
#include "json/json.h"

#include <inttypes.h>
#include <stdio.h>
#include <unistd.h>

enum {
	VERIFY_VKEY,
	VERIFY_SINCE,
	VERIFY_WITNESS,
	VERIFY_STATE,
	VERIFY_PROOF,
	VERIFY_JSON,
	VERIFY_CONFIG
};
enum { VERIFY_PATH_MAX = 4096, REPORT_MAX = 4096, EXIT_NO_ANCHOR = 2 };

static const struct command_option verify_options[] = {
	{"--vkey", "KEY", "trusted verifier key, \"name+id+base64\"; never read from the log"},
	{"--since", "CHECKPOINT", "file with an earlier checkpoint, stored outside the log"},
	{"--witness", "KEY",
	 "require this witness key (name+id+base64, algorithm 4)\n"
	 "to have cosigned the latest checkpoint"},
	{"--state", "DATA", "also compare this data directory's operations with the log"},
	{"--proof", "FILE", "verify a file from audit prove or op explain instead of a log"},
	{"--json", NULL, "print one JSON object"},
	{"--config", "FILE", "read data, master_key and audit.anchors from this file"},
};

static int exit_status(enum verify_result result)
{
	switch (result) {
	case VERIFY_OK:
	case VERIFY_OK_UNSEALED:
		return EXIT_DONE;
	case VERIFY_MISSING_ANCHOR:
	case VERIFY_KEY_MISMATCH:
	case VERIFY_NOT_WITNESSED:
		return EXIT_NO_ANCHOR;
	default:
		return EXIT_NOT_SO;
	}
}

/* What verification of an audit log found, for people and for programs. */

/* Append lines for a person. Refusals show in out->is_spoiled. */
static void audit_view_text(const struct verify_report *report, struct buf *out)
{
	char root[CHECKPOINT_HASH_TEXT + 1];

	buf_printf(out, "%s%s%s\n", verify_result_text(report->result), report->why[0] ? ": " : "",
		   report->why);
	buf_printf(out, "  entries      %" PRIu64 ", %" PRIu64 " not covered by a checkpoint\n",
		   report->entries, report->unsealed);
	checkpoint_hash_write(&report->head_root, root);
	if (report->has_head)
		buf_printf(out, "  head         %" PRIu64 " entries, root %s\n", report->head_size,
			   root);
	else
		buf_printf(out, "  head         none\n");
	if (!report->has_bad)
		buf_printf(out, "  first bad    none\n");
	else if (report->bad_to > report->bad_from)
		buf_printf(out,
			   "  first bad    entry %" PRIu64 ", or a later one up to %" PRIu64 "\n",
			   report->bad_from, report->bad_to);
	else
		buf_printf(out, "  first bad    entry %" PRIu64 "\n", report->bad_from);
	buf_printf(out,
		   "  checkpoints  %" PRIu64 " valid, %" PRIu64
		   " signatures are older than the key\n",
		   report->checkpoints, report->unchecked);
	if (report->is_witnessed)
		buf_printf(out,
			   "  witnessed    at %" PRIu64 " (Unix time, reported by the witness)\n",
			   report->witnessed_s);
	buf_printf(out, "  epochs       %" PRIu64 ", %" PRIu64 " closed\n",
		   (uint64_t)report->epochs, (uint64_t)report->seals);
	if (report->erased)
		buf_printf(out,
			   "  erased       %" PRIu64 " data keys, %" PRIu64
			   " entries pruned after that\n",
			   (uint64_t)report->erased, report->pruned);
	if (report->unreadable)
		buf_printf(out, "  unreadable   %" PRIu64 " entries, the first is %" PRIu64 "\n",
			   report->unreadable, report->first_unreadable);
	if (report->missing_tiles)
		buf_printf(out, "  tiles        %" PRIu64 " missing or too short\n",
			   report->missing_tiles);
}

/* Append one JSON object and a newline. */
static void audit_view_json(const struct verify_report *report, struct buf *out)
{
	struct json_writer json = {out};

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

/* Print one line for an operation that differs between the log and the store. */
/* References are a service's texts: a terminal does not obey them. */
static void print_difference(void *is_json, const struct operation_id *id,
			     const struct audit_difference *difference)
{
	[[gnu::cleanup(buf_fini)]] struct buf out = {.max = SAID_MAX};
	[[gnu::cleanup(buf_fini)]] struct buf line = {.max = SAID_MAX};
	const char *text = FORMAT_ID(id);

	if (*(const bool *)is_json) {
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

static void print(const struct verify_report *report, bool is_json)
{
	[[gnu::cleanup(buf_fini)]] struct buf out = {.max = REPORT_MAX};

	if (is_json)
		audit_view_json(report, &out);
	else
		audit_view_text(report, &out);
	(void)fwrite(out.at, 1, out.len, stdout);
}

/* A log reader that shows how much it has read. */
struct watched_log {
	const struct log_reader *log;
	struct progress progress;
};

static int read_watched(void *state, const char *path, struct buf *out)
{
	struct watched_log *watched = state;
	int r = watched->log->read(watched->log->state, path, out);

	progress_add(&watched->progress, out->len);
	return r;
}

static int list_watched(void *state, int (*visit)(void *visitor, struct str name), void *visitor)
{
	const struct watched_log *watched = state;

	return watched->log->list(watched->log->state, visit, visitor);
}

static int verify(const char *path, struct verify_order *order, struct verify_report *out_report)
{
	struct log_folder folder;
	int r = log_folder_open(&folder, path);

	if (r == LOG_ABSENT)
		return command_rejected("directory %s does not exist", path);
	if (r == 0) {
		struct watched_log watched = {.log = &folder.reader};

		order->log = &(struct log_reader){read_watched, list_watched, &watched};
		progress_begin(&watched.progress, "Verifying the audit log, bytes", 0);
		r = verify_log(order, out_report);
		progress_end(&watched.progress);
		order->log = NULL;
		log_folder_close(&folder);
	}
	if (r != 0)
		return command_failed("cannot read all of %s: %s", path, fail_text(r));
	return EXIT_DONE;
}

/* False after a message. */
static bool read_anchor(const char *anchor, struct buf *out)
{
	char path[VERIFY_PATH_MAX], why[REPORT_MAX];
	struct remote_answer answer = {.body = out};

	buf_clear(out);
	snprintf(path, sizeof(path), "%s/checkpoint", anchor);
	if (!remote_is_url(str_from(anchor)))
		return command_read_file(path, out);
	if (remote_ask(&(struct remote_call){REMOTE_GET, path}, &answer, why, sizeof(why)) != 0)
		command_message("cannot read %s: %s", path, why);
	else if (answer.status != 200)
		command_message("cannot read %s: status %ld", path, answer.status);
	else
		return true;
	return false;
}

/*
 * Compares the log with --since and with each distinct checkpoint of the file's anchors, and prints
 * the first failure. With --since, an anchor may be out of reach.
 */
static int verify_anchored(const char *path, const struct settings *settings,
			   struct verify_order order, bool is_json)
{
	const struct text_list anchors = settings ? settings->audit.anchors : (struct text_list){0};
	bool has_since = order.since.at, has_report = has_since, lacks_anchor = false;
	struct verify_report report = {.result = VERIFY_OK};
	int status = has_since ? verify(path, &order, &report) : EXIT_DONE;
	struct hash last = {0}, digest;
	struct buf checkpoint;

	buf_init(&checkpoint, NOTE_SIZE_MAX);
	for (size_t i = 0; i < anchors.count && !status && !exit_status(report.result); i++) {
		if (!read_anchor(anchors.texts[i].at, &checkpoint)) {
			lacks_anchor = !has_since;
			continue;
		}
		order.since = str_of(checkpoint.len ? checkpoint.at : "", checkpoint.len);
		hash_bytes(order.since.at, order.since.len, &digest);
		if (!hash_equal(&digest, &last))
			status = verify(path, &order, &report);
		last = digest;
		has_report = true;
	}
	if (!has_report)
		status = verify(path, &order, &report);
	buf_fini(&checkpoint);
	if (status != EXIT_DONE)
		return status;
	if (lacks_anchor && !exit_status(report.result)) {
		report.result = VERIFY_MISSING_ANCHOR;
		snprintf(report.why, sizeof(report.why),
			 "an anchor cannot be read; give a copy of its checkpoint as --since");
	}
	print(&report, is_json);
	return exit_status(report.result);
}

/* -- the state --------------------------------------------------------------------- */

static int compare_state(const struct data_place *place, bool is_json)
{
	struct audit_state_input input = {
		.data = place->data, .on_difference = print_difference, .owner = &is_json};
	char why[AUDIT_WHY_MAX] = "";
	struct audit_state state;
	int r;

	if (data_place_database(place, &input.url) != EXIT_DONE ||
	    data_place_vault(place, &input.vault) != EXIT_DONE)
		return EXIT_NOT_SO;
	r = audit_state_compare(&input, &state, why, sizeof(why));
	vault_close(input.vault);
	if (r != 0)
		return command_failed("%s", why);
	if (is_json)
		printf("{\"result\":\"%s\",\"operations\":%" PRIu64 ",\"different\":%" PRIu64
		       ",\"forgotten\":%" PRIu64 ",\"untold\":%" PRIu64 "}\n",
		       state.different ? "differs" : "ok", state.operations, state.different,
		       state.forgotten, state.untold);
	else
		printf("state: %s\n"
		       "  operations   %" PRIu64 " in the store, %" PRIu64 " differ, %" PRIu64
		       " purged, %" PRIu64 " unreadable\n",
		       state.different ? "differs" : "ok", state.operations, state.different,
		       state.forgotten, state.untold);
	return state.different ? EXIT_NOT_SO : EXIT_DONE;
}

/* -- verify ------------------------------------------------------------------------ */

static bool contains(const char *directory, const char *name)
{
	char path[VERIFY_PATH_MAX];

	snprintf(path, sizeof(path), "%s/%s", directory, name);
	return access(path, F_OK) == 0;
}

/* A modified log must not pass because an intact copy was put inside it. */
static bool is_data_directory(const char *path)
{
	return contains(path, "audit") && !contains(path, "checkpoint") && !contains(path, "tile");
}

/* Verifies a proof file and prints what it proves, or why it does not. */

static const char *const results[] = {
	[PROOF_HOLDS] = "ok",
	[PROOF_MALFORMED] = "malformed",
	[PROOF_UNKNOWN] = "key-mismatch",
	[PROOF_BAD_SIGNATURE] = "bad-signature",
	[PROOF_FALSE] = "false",
};

/* What the verified entries say, in log order. It is shown only if the whole file holds. */
struct story {
	struct buf text;
	struct arena mem;
};

static void add_item(void *state, const struct json_value *item)
{
	const struct json_value *entry = op_member(item, "entry");
	const struct json_value *events = op_member(entry, "events");
	struct story *story = state;
	struct buf *out = &story->text;
	struct str reference = json_member_str(entry, "reference");
	struct str other_key = json_member_str(entry, "request_token");

	if (op_member(item, "summary")) {
		buf_append_byte(out, '\n');
		op_append_fact(out, "Operation", json_member_str(entry, "operation"));
		op_view_summary(op_member(item, "summary"), &story->mem, out);
	}
	buf_append_str(out, STR("  "));
	terminal_append(out, json_member_str(item, "time"));
	buf_append_str(out, STR("  "));
	terminal_append(out, json_member_str(entry, "operation"));
	for (size_t i = 0; i < op_count(events); i++) {
		buf_append_str(out, i ? STR(", ") : STR("  "));
		if (events->array.items[i]->type == JSON_STRING)
			terminal_append(out, events->array.items[i]->string);
	}
	buf_append_str(out, reference.len ? STR("  reference ") : STR(""));
	terminal_append(out, reference);
	buf_append_str(out, other_key.len ? STR("  key ") : STR(""));
	terminal_append(out, other_key);
	if (op_member(entry, "role") ||
	    (op_member(entry, "credential") && !op_is(entry, "by", "caller"))) {
		buf_append_str(out, STR("  by "));
		terminal_append(
			out,
			json_member_str(entry, op_member(entry, "answerer") ? "answerer" : "by"));
		buf_append_str(out, op_member(entry, "reason") ? STR(": ") : STR(""));
		terminal_append(out, json_member_str(entry, "reason"));
	}
	buf_append_byte(out, '\n');
}

static void print_holds(const struct audit_proof_facts *facts, const struct story *story,
			bool is_json)
{
	size_t entries = facts->evidence.count;

	if (is_json && entries)
		printf("{\"result\":\"ok\",\"entries\":%zu}\n", entries);
	else if (is_json)
		printf("{\"result\":\"ok\",\"size\":%" PRIu64 ",\"%s\":%" PRIu64 "}\n", facts->size,
		       facts->is_consistency ? "since" : "entry",
		       facts->is_consistency ? facts->old_size : facts->index);
	else if (entries)
		printf("ok\n  all %zu entries are in the log, exactly as the file shows them\n%.*s",
		       entries, STR_ARG(buf_str(&story->text)));
	else if (facts->is_consistency)
		printf("ok\n  the log of %" PRIu64 " entries extends the checkpoint of %" PRIu64
		       "\n",
		       facts->size, facts->old_size);
	else
		printf("ok\n  entry %" PRIu64 " is in the log of %" PRIu64 " entries\n",
		       facts->index, facts->size);
}

/* The reason goes to stderr, so that stdout stays the result alone. */
static void print_failure(enum proof_verdict verdict, const struct audit_proof_facts *facts,
			  bool has_since, bool is_json)
{
	printf(is_json ? "{\"result\":\"%s\"}\n" : "%s\n", results[verdict]);
	fflush(stdout);
	if (facts->is_consistency && !has_since)
		command_message(
			"a consistency proof needs the earlier checkpoint: pass it with --since");
	else if (facts->evidence.why)
		command_message("item %zu of the file fails: %s", facts->evidence.count + 1,
				facts->evidence.why);
	else
		command_message("the file fails: %s", proof_verdict_reason(verdict));
}

/* Returns the exit status of audit verify. */
[[nodiscard]] static int proof_view_verify(const char *path, const struct verify_order *order,
					   bool is_json)
{
	struct story story;
	struct audit_proof_facts facts = {.evidence = {.on_item = add_item, .state = &story}};
	enum proof_verdict verdict;
	[[gnu::cleanup(buf_fini)]] struct buf bytes = {.max = EVIDENCE_SIZE_MAX};

	if (!command_read_file(path, &bytes))
		return EXIT_USAGE;
	buf_init(&story.text, EVIDENCE_SIZE_MAX);
	arena_init(&story.mem, EVIDENCE_SIZE_MAX);
	verdict = audit_proof_check(buf_str(&bytes), order->since, order->key, &facts);
	if (verdict == PROOF_HOLDS)
		print_holds(&facts, &story, is_json);
	else
		print_failure(verdict, &facts, order->since.at != NULL, is_json);
	arena_fini(&story.mem);
	buf_fini(&story.text);
	if (verdict == PROOF_UNKNOWN)
		return EXIT_NO_ANCHOR;
	return verdict == PROOF_HOLDS ? EXIT_DONE : EXIT_NOT_SO;
}

static int verify_all(const struct command_call *call, struct verify_order *order)
{
	const char *state = call->options[VERIFY_STATE], *config = call->options[VERIFY_CONFIG];
	const char *named = call->operand_count ? call->operands[0] : NULL;
	bool is_json = call->options[VERIFY_JSON] != NULL;
	char path[VERIFY_PATH_MAX];
	[[gnu::cleanup(data_place_fini)]] struct data_place place = {};
	int status, state_status = EXIT_DONE;

	if (call->options[VERIFY_PROOF])
		return proof_view_verify(call->options[VERIFY_PROOF], order, is_json);
	/* A directory with a log of its own is verified as it is, unless runs extend that log. */
	if (named && (contains(named, "checkpoint") || contains(named, "tile") ||
		      (contains(named, "audit") && !cluster_owns_directory(named)))) {
		status = data_place_find(config, state ? state : named, &place);
	} else {
		status = audit_find_place(config, state ? state : named, &place);
		if (status == EXIT_DONE && named && !state && is_data_directory(place.data))
			named = place.data;
	}
	if (status == EXIT_DONE) {
		snprintf(path, sizeof(path), "%s%s", named ? named : place.data,
			 !named || is_data_directory(named) ? "/audit" : "");
		status = verify_anchored(path, place.settings, *order, is_json);
		if (state)
			state_status = compare_state(&place, is_json);
	}
	return status == EXIT_DONE ? state_status : status;
}

static int run_verify(const struct command_call *call)
{
	const char *since_path = call->options[VERIFY_SINCE];
	const char *witness_text = call->options[VERIFY_WITNESS];
	struct note_verifier key, witness;
	struct verify_order order = {.key = &key, .witness = witness_text ? &witness : NULL};
	int status = EXIT_NO_ANCHOR;
	[[gnu::cleanup(buf_fini)]] struct buf since = {.max = NOTE_SIZE_MAX};

	if (!call->options[VERIFY_VKEY])
		return command_misused(call->command,
				       "--vkey is required: give the log's verifier key");
	if (!note_verifier_read(str_from(call->options[VERIFY_VKEY]), &key))
		return command_misused(
			call->command,
			"invalid verifier key \"%s\": expected an Ed25519 key as name+id+base64",
			call->options[VERIFY_VKEY]);
	if (witness_text && !cosignature_key_read(str_from(witness_text), &witness))
		return command_misused(call->command,
				       "invalid witness key \"%s\": expected an Ed25519 "
				       "cosignature key as name+id+base64",
				       witness_text);
	if (witness_text && call->options[VERIFY_PROOF])
		return command_misused(call->command, "--witness cannot be used with --proof");
	/* To a log, a checkpoint that cannot be read is one that is missing. */
	if (!since_path || command_read_file(since_path, &since) || !call->options[VERIFY_PROOF]) {
		if (since_path)
			order.since = str_of(since.at ? since.at : "", since.len);
		status = verify_all(call, &order);
	}
	return status;
}

static const struct command command_verify = {
	.name = "audit verify",
	.summary = "verifies an audit log offline, using only public keys",
	.usage = "[DIR] --vkey KEY [--since CHECKPOINT] [--witness KEY]\n"
		 "           [--state DATA] [--config FILE] [--json]\n"
		 "           --proof FILE --vkey KEY [--since CHECKPOINT] [--json]",
	.text = "DIR is a data directory (default counterfoil-data), its audit directory or a "
		"copy.\n\n"
		"A rollback is detected only with --since, --witness or the file's anchors. Use\n"
		"the first epoch's KEY, so that a stolen current key cannot forge old entries.\n\n"
		"--state needs the data keys and a stopped gateway. It exits 1 if an operation in\n"
		"the store differs from the log.\n\n"
		"Exit status and result:\n"
		"  0 ok              every entry matches what was signed\n"
		"  0 ok-unsealed     the same, but the newest entries have no checkpoint yet\n"
		"  1 tampered        entries or tiles were modified or reordered\n"
		"  1 truncated       entries or tiles are missing\n"
		"  1 forked          the log's key signed two different histories\n"
		"  1 rolled-back     a newer checkpoint was signed than the log contains\n"
		"  1 bad-signature   a signature or checkpoint is invalid\n"
		"  2 missing-anchor  there is no signed checkpoint to verify against\n"
		"  2 key-mismatch    the signing key is neither KEY nor certified by it\n"
		"  2 not-witnessed   the witness has not cosigned the latest checkpoint\n",
	.options = verify_options,
	.option_count = sizeof(verify_options) / sizeof(verify_options[0]),
	.operands_max = 1,
	.run = run_verify,
};

static const struct command *const audit_commands[] = {&command_audit_show,
						       &command_audit_export,
						       &command_verify,
						       &command_audit_rotate,
						       &command_audit_erase,
						       &command_audit_prove,
						       NULL};

const struct command command_audit = {
	.name = "audit",
	.summary = "reads, verifies and maintains the audit log",
	.usage = "show | export | verify | prove | rotate | erase",
	.commands = audit_commands,
};

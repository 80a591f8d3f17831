/* The result of audit verify --proof (proof_view.h). */
#include "cli/audit/proof_view.h"

#include "base/terminal.h"
#include "cli/audit/audit_proof.h"
#include "cli/command.h"
#include "cli/view/op_view.h"

#include <inttypes.h>

enum { EXIT_KEY_MISMATCH = 2 };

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

int proof_view_verify(const char *path, const struct verify_order *order, bool is_json)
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
		return EXIT_KEY_MISMATCH;
	return verdict == PROOF_HOLDS ? EXIT_DONE : EXIT_NOT_SO;
}

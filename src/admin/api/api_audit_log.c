/*
 * The audit log for people: its newest entries, and how far it is signed.
 *
 * Read from the files that the sealer publishes, so it says nothing that `audit verify` cannot hold
 * against a key. A page looks at a bounded number of entries, so a filter that matches little may
 * find none on one page and some on the next. Who sees one account sees the entries of that
 * account.
 */
#include "admin/api/api.h"

#include "audit/format/summary_commitment.h"
#include "audit/format/witness.h"
#include "audit/search/evidence.h"
#include "audit/search/page.h"
#include "base/err.h"
#include "core/command/timestamp.h"
#include "core/path_mask.h"
#include "gate/message/query.h"
#include "gate/peers/peers.h"
#include "gate/view/operation_json.h"
#include "gate/view/summary.h"
#include "json/span.h"

enum { PAGE_DEFAULT = 50, PAGE_MAX = 200, TIME_TEXT = 25 };

struct looking {
	struct str operation, token, reference, account, agent, event, from, to; /* empty: any */
	struct str search;  /* an operation ID, idempotency key or reference */
	struct str summary; /* of the filter's operation, for its evidence; or empty */
	struct hash salt;
	struct str scope; /* the only account that is shown; empty: all */
	uint64_t before;  /* the entry before which the page begins */
	uint64_t limit, count;
	struct api_call *call;
	bool wants_evidence, lacks_evidence;
	struct prover prover;
};

/* -- which ------------------------------------------------------------------------- */

/* Both in UTC and in one spelling; as texts they are in the order of time without their Z. */
static bool is_in_time(const struct looking *looking, const char *time)
{
	struct str at = str_of(time, TIME_TEXT - 2), from = looking->from, to = looking->to;

	if (from.len)
		from.len--;
	if (to.len)
		to.len--;
	return (!from.len || str_compare(at, from) >= 0) && (!to.len || str_compare(at, to) < 0);
}

static bool is_wanted(const struct looking *looking, const struct audit_record *entry,
		      const char *time)
{
	if (looking->scope.len && json_member(entry->value, STR("credential_differs")))
		return false; /* it names another account's operation */
	return is_in_time(looking, time) && audit_record_has(entry, "account", looking->scope) &&
	       audit_record_has(entry, "operation token request_token reference",
				looking->search) &&
	       audit_record_has(entry, "operation", looking->operation) &&
	       audit_record_has(entry, "token request_token", looking->token) &&
	       audit_record_has(entry, "reference", looking->reference) &&
	       audit_record_has(entry, "account", looking->account) &&
	       audit_record_has(entry, "agent answerer", looking->agent) &&
	       audit_record_has(entry, "event events", looking->event);
}

/* -- how --------------------------------------------------------------------------- */

static void write_entry(struct looking *looking, const struct audit_record *entry, const char *time)
{
	struct json_writer *json = &looking->call->json;

	json_open_object(json);
	json_put_integer(json, "seq", (int64_t)entry->entry.seq);
	json_put_c_text(json, "time", time);
	json_put_c_text(json, "type", entry_type_text(entry->entry.type));
	json_put_boolean(json, "readable", entry->value != NULL);
	if (entry->value && entry->text.len > 2) { /* an object of ours, with members */
		buf_append_byte(json->out, ',');
		buf_append_str(json->out, str_of(entry->text.at + 1, entry->text.len - 2));
	}
	if (looking->wants_evidence && entry->value && entry->key) {
		json_name(json, "evidence");
		looking->lacks_evidence |= evidence_write(&looking->prover, entry, looking->summary,
							  &looking->salt, json) != 0;
	}
	json_close_object(json);
}

static bool on_entry(void *state, const struct audit_record *entry)
{
	struct looking *looking = state;
	char time[TIME_TEXT];

	time_format(audit_record_time(entry), time);
	if (!is_wanted(looking, entry, time))
		return true;
	write_entry(looking, entry, time);
	return ++looking->count < looking->limit && !looking->call->answer.is_spoiled;
}

/* -- the page ---------------------------------------------------------------------- */

static const char *read_time(struct str value, struct arena *mem, struct str *out)
{
	return timestamp_read(value, mem, out) == 0
		       ? NULL
		       : "from and to must be times such as 2026-01-31T09:00:00Z.";
}

static const char *read_parameter(void *state, struct str name, struct str value)
{
	struct looking *looking = state;
	const struct {
		const char *name;
		struct str *at;
	} texts[] = {
		{"operation", &looking->operation}, {"token", &looking->token},
		{"account", &looking->account},	    {"agent", &looking->agent},
		{"event", &looking->event},	    {"reference", &looking->reference},
		{"search", &looking->search},
	};
	struct arena *mem = &looking->call->exchange->mem;

	for (size_t i = 0; i < sizeof(texts) / sizeof(texts[0]); i++) {
		if (!str_equal(name, str_from(texts[i].name)))
			continue;
		*texts[i].at = value;
		return value.len ? NULL : "A filter must not be empty.";
	}
	if (str_equal(name, STR("evidence"))) {
		looking->wants_evidence = true;
		return str_equal(value, STR("true")) ? NULL : "evidence must be true, or left out.";
	}
	if (str_equal(name, STR("from")))
		return read_time(value, mem, &looking->from);
	if (str_equal(name, STR("to")))
		return read_time(value, mem, &looking->to);
	if (str_equal(name, STR("limit")))
		return str_to_u64(value, PAGE_MAX, &looking->limit) && looking->limit
			       ? NULL
			       : "limit must be a number from 1 to 200.";
	if (str_equal(name, STR("cursor")))
		return str_to_u64(value, INT64_MAX, &looking->before)
			       ? NULL
			       : "cursor must be the `next` value of an earlier page.";
	return "The filters are search, operation, token, reference, account, agent, event, from, "
	       "to, "
	       "evidence, limit and cursor.";
}

static void answer_page(struct api_call *call, struct looking *looking)
{
	const struct gate *gate = call->admin->gate;
	struct audit_page page = {
		.data = gate_settings(gate)->data.at,
		.vault = gate->vault,
		.before = looking->before,
		.looks = AUDIT_PAGE_LOOKS_MAX,
		.query = {looking->operation.len ? looking->operation : looking->token,
			  timestamp_ms(looking->from), timestamp_ms(looking->to)},
		.on_entry = on_entry,
		.state = looking,
	};
	struct json_writer *json = &call->json;
	int r;

	if (!page.query.term.len)
		page.query.term = looking->reference.len ? looking->reference : looking->search;
	if (page.query.term.len || page.query.to_ms)
		page.looks = AUDIT_PAGE_SEARCH_MAX;
	json_open_object(json);
	json_put_array(json, "entries");
	(void)prover_open(&looking->prover, page.data); /* a failure shows when it is used */
	r = audit_page_read(&page);
	prover_close(&looking->prover);
	json_close_array(json);
	api_put_integer(json, "next", (int64_t)page.reached);
	json_put_integer(json, "size", (int64_t)page.size);
	if (r >= 0 && !looking->lacks_evidence)
		api_end_object(call);
	else
		api_problem(call, PROBLEM_STORE_UNAVAILABLE,
			    "The audit log's files cannot be read.");
}

/* A proof can only carry the very bytes that were stored, so it goes without those of a secret. */
static struct str provable_summary(const struct store_operation *operation, struct arena *mem)
{
	[[gnu::cleanup(editor_fini)]] struct editor editor = EDITOR_EMPTY;
	[[gnu::cleanup(buf_fini)]] struct buf masked = {};
	struct str stored = operation->summary;

	if (SPAN_AT(stored, "values").len)
		stored = span_put(&editor, stored, SPAN_PATH("values"), STR(""));
	return summary_mask(stored, operation->path, &masked) && str_equal(buf_str(&masked), stored)
		       ? arena_str(mem, stored)
		       : STR("");
}

/* A purged operation has no summary any more. */
static void found_summary(struct store_command *command)
{
	struct api_call *call = api_call_of(command);
	struct looking *looking = call->state;

	if (command->result != STORE_ABSENT && api_operation_failed(call))
		return;
	if (command->result == 0 && api_viewer(call) != VIEWER_AUDITOR) {
		looking->summary = provable_summary(&command->operation, command->mem);
		summary_salt(call->admin->gate->vault, &command->operation.id, &looking->salt);
	}
	answer_page(call, looking);
}

void api_audit(struct api_call *call)
{
	struct looking *looking = api_state_new(call, sizeof(*looking));
	struct operation_id id;
	const char *wrong;

	if (!looking)
		return;
	*looking = (struct looking){.before = UINT64_MAX,
				    .limit = PAGE_DEFAULT,
				    .scope = api_scope(call),
				    .call = call};
	wrong = query_read_all(call->exchange->request.parts.query, &call->exchange->mem,
			       read_parameter, looking);
	if (wrong)
		api_problem(call, PROBLEM_QUERY_MALFORMED, wrong);
	else if (looking->wants_evidence && operation_id_read(looking->operation, &id))
		api_find_operation(call, &id, found_summary);
	else
		answer_page(call, looking);
}

/* -- how far it is signed ----------------------------------------------------------- */

static void write_head(struct json_writer *json, const struct audit_head *head)
{
	char root[CHECKPOINT_HASH_TEXT + 1];

	json_name(json, "checkpoint");
	if (!head) {
		json_null(json);
		return;
	}
	checkpoint_hash_write(&head->root, root);
	json_open_object(json);
	json_put_integer(json, "size", (int64_t)head->size);
	json_put_c_text(json, "root", root);
	json_put_boolean(json, "signed", head->is_signed);
	json_put_text(json, "vkey", str_from(head->vkey));
	json_close_object(json);
}

/* The witnesses of the configuration, whose texts have been checked. */
struct observers {
	struct str urls[SETTINGS_PLACES_MAX];
	struct note_verifier keys[SETTINGS_PLACES_MAX];
	size_t count;
};
static_assert((int)SETTINGS_PLACES_MAX <= (int)AUDIT_HEAD_WITNESSES_MAX, "all are asked about");

static void read_observers(const struct settings *settings, struct observers *out_observers)
{
	const struct text_list *witnesses = &settings->audit.witnesses;

	out_observers->count = witnesses->count;
	for (size_t i = 0; i < witnesses->count; i++)
		require(witness_setting_read(witnesses->texts[i], &out_observers->urls[i],
					     &out_observers->keys[i]));
}

static void write_observers(struct json_writer *json, const struct observers *observers,
			    const struct audit_head *head)
{
	json_put_array(json, "witnesses");
	for (size_t i = 0; i < observers->count; i++) {
		json_open_object(json);
		json_put_c_text(json, "name", observers->keys[i].name);
		json_pair(json, "url", observers->urls[i]);
		api_put_integer(json, "cosigned_s", head ? (int64_t)head->cosigned_s[i] : 0);
		json_close_object(json);
	}
	json_close_array(json);
}

void api_audit_status(struct api_call *call)
{
	const struct settings *settings = gate_settings(call->admin->gate);
	struct observers observers;
	struct audit_head head;
	struct store_stats stats;
	struct json_writer *json = &call->json;
	int r;

	read_observers(settings, &observers);
	r = audit_head_read(settings->data.at, observers.keys, observers.count, &head);
	json_open_object(json);
	json_put_c_text(json, "origin", r == 0 ? head.origin : NULL);
	json_put_boolean(json, "readable", r >= 0); /* one that is not hides nothing else */
	json_put_integer(json, "size", r == 0 ? (int64_t)head.size : 0);
	gate_store_stats(call->admin->gate, &stats);
	json_put_integer(json, "recorded", (int64_t)stats.log_entries);
	write_head(json, r == 0 ? &head : NULL);
	json_put_array(json, "anchors");
	for (size_t i = 0; i < settings->audit.anchors.count; i++)
		json_string(json, settings->audit.anchors.texts[i]);
	json_close_array(json);
	write_observers(json, &observers, r == 0 ? &head : NULL);
	json_name(json, "verification");
	api_verification_write(call, json);
	api_end_object(call);
}

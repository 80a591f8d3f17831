/*
 * The keys' way between the store and the table that every thread asks.
 *
 * Each key is a document of its own, so that two changes never meet in one. When keys were used
 * last is one document for all: it is written seldom and lazily, and must never be able to bring
 * back a key that has been revoked meanwhile.
 */
#include "gate/caller/keys.h"

#include "base/err.h"
#include "json/json.h"

#include <stdio.h>

enum {
	USES_EVERY_MS = 60 * 1000,
	LOAD_MEMORY = 256 * 1024 * 1024, /* of one page */
	LOAD_PAGE = 1024,
	SUBJECT_SIZE = 64,
	USES_MEMORY = 2 * 1024 * 1024,
	USES_TEXT_MAX = STORE_DOCUMENT_VALUE_MAX - 128, /* where the last key may begin */
};

#define USES_DOCUMENT "key-uses"

/* -- at the start ------------------------------------------------------------------ */

int keys_visit(struct gate *gate, keys_visitor *visit, void *context)
{
	char after[STORE_DOCUMENT_NAME_MAX + 1] = "";
	int r = 0;

	for (size_t count = LOAD_PAGE; r == 0 && count == LOAD_PAGE;) {
		[[gnu::cleanup(arena_fini)]] struct arena mem = {.ceiling = LOAD_MEMORY};
		struct store_command page = {.kind = STORE_KEPT,
					     .mem = &mem,
					     .kept = {.kind = DOCUMENT_KEY,
						      .after = str_from(after),
						      .limit = LOAD_PAGE}};

		gate_ask_now(gate->store, &page);
		r = page.result;
		count = page.kept.document_count;
		for (size_t i = 0; r == 0 && i < count; i++)
			r = visit(gate, &page.kept.documents[i], &mem, context);
		if (r == 0 && count)
			snprintf(after, sizeof(after), "%.*s",
				 STR_ARG(page.kept.documents[count - 1].name));
	}
	return r;
}

static int take_document(struct gate *gate, const struct store_document *document,
			 struct arena *mem, void *out_subject)
{
	struct key_record record;
	int r = key_record_read(document->name, document->value, mem, &record);

	if (r != 0)
		snprintf(out_subject, SUBJECT_SIZE, "API key %.*s", STR_ARG(document->name));
	return r == 0 ? callers_put(gate->callers, &record) : r;
}

static void take_uses(struct gate *gate, struct str text, struct arena *mem)
{
	struct json_value *uses = json_parse(text, mem);

	if (!uses || uses->type != JSON_OBJECT)
		return;
	for (size_t i = 0; i < uses->object.count; i++) {
		const struct json_member *use = &uses->object.members[i];
		int64_t used_ms;

		if (use->value->type == JSON_NUMBER &&
		    json_number_to_i64(&use->value->number, &used_ms))
			callers_set_use(gate->callers, use->name, used_ms);
	}
}

/* When they were used last is a courtesy: without it the gate serves all the same. */
static void load_uses(struct gate *gate, struct arena *mem)
{
	struct store_command command = {
		.kind = STORE_KEPT, .kept.kind = DOCUMENT_SETTING, .mem = mem};

	gate_ask_now(gate->store, &command);
	if (command.result != 0)
		return;
	for (size_t i = 0; i < command.kept.document_count; i++) {
		if (str_equal(command.kept.documents[i].name, STR(USES_DOCUMENT)))
			take_uses(gate, command.kept.documents[i].value, mem);
	}
}

int keys_load(struct gate *gate, char *why, size_t why_size)
{
	[[gnu::cleanup(arena_fini)]] struct arena mem = {.ceiling = LOAD_MEMORY};
	char subject[SUBJECT_SIZE] = "the API keys";
	int r = keys_visit(gate, take_document, subject);

	if (r == 0)
		load_uses(gate, &mem);
	else
		snprintf(why, why_size, "cannot read %s from the store: %s", subject, fail_text(r));
	return r;
}

/* -- changes ----------------------------------------------------------------------- */

int keys_take(struct gate *gate, const struct key_record *record)
{
	int r;

	if (gate->peers) /* its thread loads changes, in the order of their commits */
		return 0;
	r = callers_put(gate->callers, record);
	if (record->revoked_ms || r != 0)
		waiting_call_credential(&gate->waiting, record->id);
	return r;
}

/* -- last use ---------------------------------------------------------------------- */

static void kept(struct store_command *command)
{
	struct gate *gate = command->owner;

	gate->key_uses.is_asking = false;
	arena_fini(&gate->key_uses.mem);
	buf_fini(&gate->key_uses.text);
	loop_timer_start(&gate->control.loop, &gate->key_uses.timer, USES_EVERY_MS);
}

/* False: there is nothing that has not been kept already. */
static bool write_uses(struct gate *gate)
{
	struct key_uses *state = &gate->key_uses;
	struct callers_use *uses;
	struct json_writer json;
	int64_t newest_ms = 0;
	size_t count;

	if (callers_page(gate->callers, STR(""), &(uint64_t){0}, &state->mem, &uses, &count) != 0)
		return false;
	json_writer_init(&json, &state->text);
	json_open_object(&json);
	/* The newest keys first, and those for one task in a second pass. */
	for (size_t i = 2 * count; i-- > 0 && state->text.len < USES_TEXT_MAX;) {
		const struct callers_use *use = &uses[i % count];

		if (!use->used_ms || use->is_for_task != (i < count))
			continue;
		json_name_str(&json, use->id);
		json_integer(&json, use->used_ms / 1000 * 1000);
		newest_ms = use->used_ms > newest_ms ? use->used_ms : newest_ms;
	}
	json_close_object(&json);
	if (newest_ms <= state->kept_ms || state->text.is_spoiled)
		return false;
	state->kept_ms = newest_ms;
	return true;
}

static void time_to_keep(struct loop_timer *timer)
{
	struct gate *gate = list_entry(timer, struct gate, key_uses.timer);
	struct key_uses *state = &gate->key_uses;

	arena_init(&state->mem, USES_MEMORY);
	buf_init(&state->text, STORE_DOCUMENT_VALUE_MAX);
	state->command = (struct store_command){
		.kind = STORE_KEEP,
		.mem = &state->mem,
		.done = kept,
		.owner = gate,
		.keep.document = {.kind = DOCUMENT_SETTING, .name = STR(USES_DOCUMENT)},
	};
	if (!write_uses(gate)) {
		kept(&state->command);
		return;
	}
	state->command.keep.document.value = buf_str(&state->text);
	state->is_asking = true;
	gate_ask(&gate->control, &state->command);
}

void keys_start(struct gate *gate)
{
	loop_timer_init(&gate->key_uses.timer, time_to_keep);
	loop_timer_start(&gate->control.loop, &gate->key_uses.timer, USES_EVERY_MS);
	gate->key_uses.is_started = true;
}

void keys_stop(struct gate *gate)
{
	if (!gate->key_uses.is_started)
		return;
	loop_timer_cancel(&gate->key_uses.timer);
	if (gate->key_uses.is_asking) { /* its answer is not delivered any more */
		arena_fini(&gate->key_uses.mem);
		buf_fini(&gate->key_uses.text);
	}
}

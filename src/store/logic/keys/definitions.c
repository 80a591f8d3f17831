/*
 * Keeps a claim from starting a write that a newer definition may hold under another key.
 *
 * A definition is committed before its first key, and its claims also lock the keys of every
 * earlier one. So an older claim either commits first and is found, or sees the newer index.
 */
#include "store/logic/keys/definitions.h"

#include "base/err.h"
#include "store/logic/keys/declared_keys.h"
#include "store/logic/keys/gap.h"
#include "store/logic/stored_v1/earlier_keys.h"
#include "store/logic/stored_v1/remembered.h"

#include <sys/param.h>

#define INDEX_DOCUMENT (&(struct store_document){DOCUMENT_DEFINITION, STR(DEFINITION_INDEX)})

int definitions_cache(struct ledger *ledger, struct stored_text stored)
{
	struct str text = STR("");
	struct arena *mem = &ledger->definitions_mem;
	int r = 0;

	arena_fini(mem);
	arena_init(mem, 4 * DEFINITION_INDEX_MAX);
	ledger->definitions = (struct definition_index){0};
	if (stored.bytes.len)
		r = ledger_unseal_text(ledger, document_place(INDEX_DOCUMENT), stored, mem, &text);
	if (r == 0)
		r = definition_index_read(text, mem, &ledger->definitions);
	ledger->has_definitions = r == 0;
	return r < 0 ? fail(r) : r;
}

static int read_index(struct ledger *ledger)
{
	struct stored_text stored = {0};
	int r = ledger->rows->document_get(ledger, INDEX_DOCUMENT, &stored);

	return r < 0 ? r : definitions_cache(ledger, stored);
}

static int add_newer(struct ledger *ledger, struct store_command *command, int64_t id)
{
	struct store_definition_check *check = &command->claim.definitions;
	struct store_document document = {DOCUMENT_DEFINITION,
					  definition_document_name(id, command->mem)};
	int r;

	if (!check->newer_count)
		check->newer =
			arena_alloc(command->mem, ledger->definitions.count * sizeof(struct str));
	if (!check->newer || !document.name.at)
		return FAIL_MEMORY;
	r = ledger_read_document(ledger, command->mem, &document);
	if (r == 0)
		check->newer[check->newer_count++] = document.value;
	return MIN(r, 0);
}

/* 0; STORE_REUSED with the write that has definitions.scoped_key under another name; a failure. */
static int check_scoped_key(struct ledger *ledger, struct store_command *claim)
{
	struct store_operation *record;
	int64_t op = 0;
	int r = alias_read(ledger, alias_replayed_key(&claim->claim.definitions.scoped_key, &op));

	if (r == 0)
		r = op ? ledger_read(ledger, op, claim->mem, &record) : STORE_ABSENT;
	if (r != 0 || str_equal(record->token, claim->operation.token) ||
	    (operation_is_terminal(record->state) && record->expires_ms <= ledger->now_ms))
		return r < 0 ? r : 0;
	claim->record = record;
	return STORE_REUSED;
}

int definitions_check(struct ledger *ledger, struct store_command *command)
{
	const struct store_definition_check *check = &command->claim.definitions;
	int r = check->has_origin ? earlier_keys_check_origin(ledger, command) : 0;

	if (r == 0 && check->server && check->has_scoped_key)
		r = check_scoped_key(ledger, command);
	return r == 0 ? definitions_find_newer(ledger, command, true) : r;
}

int definitions_find_newer(struct ledger *ledger, struct store_command *command, bool reserves_key)
{
	struct store_definition_check *check = &command->claim.definitions;
	const struct definition_index *index = &ledger->definitions;
	int r;

	if (!check->server)
		return 0;
	r = ledger->has_definitions ? 0 : read_index(ledger);
	check->has_ended = reserves_key && check->id != 0;
	check->newer_count = 0;
	for (size_t i = 0; r == 0 && i < index->count; i++) {
		const struct definition_entry *entry = &index->entries[i];
		bool takes_keys = !entry->ends_ms || entry->ends_ms > ledger->now_ms;

		if (!entry->id || entry->server != check->server ||
		    (entry->flags & DEFINITION_VERSION_1 && !check->id))
			continue;
		if (entry->id == check->id)
			check->has_ended &= !takes_keys;
		else if (entry->revision > check->revision && (check->id || takes_keys))
			r = add_newer(ledger, command, entry->id);
	}
	check->newest = index->revision;
	return r == 0 && (check->has_ended || check->newer_count) ? STORE_OUTDATED : r;
}

int definitions_change(struct ledger *ledger, const struct store_definition_change *change)
{
	int r = read_index(ledger);

	ledger->has_definitions = false;
	if (r == 0 && ledger->definitions.revision != change->revision)
		return STORE_LOST;
	for (size_t i = 0; r >= 0 && i < change->count; i++)
		r = change->documents[i].value.len
			    ? ledger_put_document(ledger, &change->documents[i])
			    : ledger->rows->document_delete(ledger, &change->documents[i]);
	return MIN(r, 0);
}

int definitions_include(struct ledger *ledger, int64_t id)
{
	int r = ledger->has_definitions ? 0 : read_index(ledger);

	for (size_t i = 0; r == 0 && i < ledger->definitions.count; i++)
		r = ledger->definitions.entries[i].id == id;
	return r;
}

/* 0 if it holds a key or version 1 would remember it; STORE_ABSENT; a failure. */
static int read_key(struct ledger *ledger, struct store_command *command, int64_t op,
		    struct live_key *out)
{
	int64_t now_ms = ledger->now_ms;
	struct ledger_rule rule;
	int r = ledger_read_rule(ledger, op, &rule);

	if (r < 0)
		return r;
	*out = (struct live_key){NULL, rule.identity, rule.until_ms, rule.flags & RULE_NAMED};
	r = ledger_read(ledger, op, command->mem, &out->write);
	if (r != 0)
		return r;
	out->op = op;
	if (command->list.live_keys->doubts_clock)
		now_ms = gap_trusted_ms(ledger, out->write);
	r = rule.until_ms ? declared_keys_holds(ledger, out->write, now_ms)
			  : remembered_describe(ledger, &rule, out);
	if (r <= 0)
		return r < 0 ? r : STORE_ABSENT;
	return rule.flags & RULE_DECLARED ? 0
					  : ledger_read_summary(ledger, command->mem, out->write);
}

/* A scan may end within an operation's terms, so the next one starts with that operation. */
static int read_terms(struct ledger *ledger, struct store_live_keys *page, struct arena *mem)
{
	struct row_hit hits[LIVE_KEYS_PAGE];
	int count = 0, at = 0, first;

	for (struct live_key *key = page->keys; key < page->keys + page->count; key++) {
		int64_t op = id_op(&key->write->id);

		if (key == page->keys || (count == LIVE_KEYS_PAGE && op >= hits[count - 1].key)) {
			count = ledger->rows->scan(ledger,
						   &(struct row_scan){SCAN_TERMS, op, page->last},
						   hits, LIVE_KEYS_PAGE);
			at = 0;
		}
		for (first = at; at < count && hits[at].key <= op; at++)
			first += hits[at].key < op;
		key->terms = arena_alloc(mem, (size_t)(at - first + 1) * sizeof(*key->terms));
		if (count < 0 || !key->terms)
			return count < 0 ? count : FAIL_MEMORY;
		for (; first < at; first++) {
			if (hits[first].value & 1) /* no claim made an even one */
				key->terms[key->term_count++] = hits[first].value;
		}
	}
	return 0;
}

int definitions_list_keys(struct ledger *ledger, struct store_command *command)
{
	struct store_live_keys *page = command->list.live_keys;
	const struct row_scan scan = {page->term ? SCAN_KEY_TERM : SCAN_VERSION_1,
				      MAX(page->after + 1, id_first_op_at(page->from_ms)),
				      INT64_MAX, page->term};
	struct row_hit hits[LIVE_KEYS_PAGE];
	int r = ledger->rows->scan(ledger, &scan, hits, page->limit), count = r;

	page->count = 0;
	page->keys = arena_alloc(command->mem, (size_t)page->limit * sizeof(*page->keys));
	if (!page->keys)
		return FAIL_MEMORY;
	for (int i = 0; r >= 0 && i < count; i++) {
		page->last = hits[i].key;
		if (!page->term)
			page->credential_until_ms = MAX(page->credential_until_ms, hits[i].value);
		if (!(hits[i].value & 1))
			continue;
		r = read_key(ledger, command, hits[i].key, &page->keys[page->count]);
		page->count += r == 0;
	}
	command->page.has_more = count == page->limit;
	return r < 0 || page->term ? MIN(r, 0) : read_terms(ledger, page, command->mem);
}

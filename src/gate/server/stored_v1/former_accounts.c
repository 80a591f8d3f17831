/*
 * The digest of an ordinary business key covers its account, and its values are not stored, so it
 * cannot be converted. A named write is instead also looked up under each account that has any.
 *
 * A document lists those accounts and how far the store was searched, so each load reads only new
 * operations, and a bounded number of them.
 */
#include "gate/server/stored_v1/former_accounts.h"

#include "base/err.h"
#include "gate/server/documents.h"

#include <endian.h>

#define DOCUMENT "former-accounts"

enum {
	ACCOUNTS_MAX = 1024,
	PAGES_MAX = 256,	/* in one load */
	OVERLAP_MS = 60 * 1000, /* for claims that commit late, and other gateways' clocks */
	SAVE_MS = 3600 * 1000,	/* a short search is repeated, to spare the start a commit */
	PAGE_MEMORY = 64 * 1024 * 1024,
};

/* The document, which ends after its last account. Times are little-endian. */
struct account_scan {
	uint64_t done_ms;	    /* older operations have been searched */
	uint64_t started_ms;	    /* of the search of newer ones; 0: it has finished */
	struct operation_id before; /* where that continues */
	uint64_t overflow_ms;	    /* until when an account that found no room has keys */
	struct former_account accounts[ACCOUNTS_MAX];
};

static void add_account(struct account_scan *scan, size_t *count,
			const struct store_operation *record)
{
	struct former_account own = {.action = htole64((uint64_t)hash_to_int(record->action))};
	uint64_t *until_ms;
	size_t i = 0;

	if (!record->run.len || !former_account_read(record->account, &own.account))
		return;
	while (i < *count && (scan->accounts[i].action != own.action ||
			      !hash_equal(&scan->accounts[i].account, &own.account)))
		i++;
	if (i == *count && i < ACCOUNTS_MAX)
		scan->accounts[(*count)++] = own;
	until_ms = i < ACCOUNTS_MAX ? &scan->accounts[i].until_ms : &scan->overflow_ms;
	if (le64toh(*until_ms) < (uint64_t)record->expires_ms)
		*until_ms = htole64((uint64_t)record->expires_ms);
}

static int search_page(struct gate *gate, struct account_scan *scan, size_t *count)
{
	struct arena mem;
	struct store_command list = {.kind = STORE_LIST,
				     .mem = &mem,
				     .page = {.before = scan->before, .limit = STORE_LIST_MAX},
				     .list = {.filter_from_ms = (int64_t)le64toh(scan->done_ms),
					      .filter_keys = KEYS_UNNAMED}};

	arena_init(&mem, PAGE_MEMORY);
	gate_ask_now(gate->store, &list);
	for (size_t i = 0; list.result == 0 && i < list.list.found_count; i++)
		add_account(scan, count, &list.list.found[i]);
	arena_fini(&mem);
	scan->before = list.page.has_more ? list.page.next_before : (struct operation_id){0};
	if (!list.page.has_more) {
		scan->done_ms = scan->started_ms;
		scan->started_ms = 0;
	}
	return list.result;
}

/* A search that an earlier load began is followed by one of the operations since. */
static int search(struct gate *gate, struct account_scan *scan, size_t *count, uint64_t now_ms)
{
	uint64_t goal_ms = htole64(now_ms - OVERLAP_MS), age_ms = now_ms - le64toh(scan->done_ms);
	int r = 0, pages = 0;

	if (le64toh(scan->done_ms) > now_ms) /* the clock was set back */
		scan->done_ms = 0;
	do {
		if (!scan->started_ms)
			scan->started_ms = goal_ms;
		r = search_page(gate, scan, count);
	} while (++pages < PAGES_MAX && r == 0 && scan->done_ms != goal_ms);
	if (r == 0 && (pages > 1 || age_ms > SAVE_MS))
		documents_write(
			gate, DOCUMENT,
			str_of((const char *)scan, offsetof(struct account_scan, accounts) +
							   *count * sizeof(*scan->accounts)));
	return r;
}

#define MISSED "a retry with a new access token may miss its business key from version 1, because "

int former_accounts_load(struct load *load)
{
	struct gate *gate = load->gate;
	struct settings *settings = load->settings;
	uint64_t now_ms = (uint64_t)load->now_ms;
	size_t *count = &settings->named.former_count;
	struct account_scan *scan;
	struct buf stored;
	int r;

	scan = arena_zalloc(&settings->mem, sizeof(*scan));
	if (!scan)
		return fail(FAIL_MEMORY);
	buf_init(&stored, sizeof(*scan));
	r = documents_read(gate, DOCUMENT, &stored);
	if (stored.len)
		memcpy(scan, stored.at, stored.len);
	buf_fini(&stored);
	for (size_t i = 0; i < ACCOUNTS_MAX; i++) {
		if (le64toh(scan->accounts[i].until_ms) > now_ms)
			scan->accounts[(*count)++] = scan->accounts[i];
	}
	if (r == 0)
		r = search(gate, scan, count, now_ms);
	settings->named.former = scan->accounts;
	if (le64toh(scan->overflow_ms) > now_ms)
		load_warn(load, WARN_RUN, "configuration",
			  STR(MISSED "more than 1024 credentials have such keys"),
			  "check the upstream before you repeat work from before the upgrade");
	else if (scan->started_ms)
		load_warn(load, WARN_RUN, "configuration",
			  STR(MISSED "the store is too large to search in one start"),
			  "reload the gateway, or run `true` with this file, until this warning "
			  "ends");
	return r;
}

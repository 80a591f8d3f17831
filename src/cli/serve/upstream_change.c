/*
 * An idempotency key belongs to an account, not to a URL, so the store remembers its last URL.
 * One that has none, as an earlier release left it, takes the first that it is given.
 */
#include "cli/serve/upstream_change.h"

#include "base/err.h"
#include "base/shell_word.h"
#include "core/path_mask.h"
#include "gate/server/documents.h"

#include <stdlib.h>

/* Its value is the URL's digest in hexadecimal digits, and then the URL without its secrets. */
#define DOCUMENT "served-url"

enum { DIGEST_DIGITS = 16, LIST_MEMORY = 256 * 1024 * 1024 };

/* 1 if a write is pending or has not expired, 0, or a failure. */
static int find_live_write(struct gate *gate)
{
	struct store_page page = {.limit = STORE_LIST_MAX, .has_more = true};
	int64_t now_ms = env_wall_ms(gate->env);
	int r = 0;

	while (r == 0 && page.has_more) {
		[[gnu::cleanup(arena_fini)]] struct arena mem = {.ceiling = LIST_MEMORY};
		struct store_command list = {
			.kind = STORE_LIST,
			.mem = &mem,
			.page = {.before = page.next_before, .limit = page.limit}};

		gate_ask_now(gate->store, &list);
		r = list.result;
		for (size_t i = 0; r == 0 && i < list.list.found_count; i++)
			r = operation_is_open(list.list.found[i].state) ||
			    list.list.found[i].expires_ms > now_ms;
		page = list.page;
	}
	return r;
}

static int refuse(const char *data, struct str former, const char *digest, char *why,
		  size_t why_size)
{
	char path[PATH_MAX], other[PATH_MAX + DIGEST_DIGITS];

	data = realpath(data, path) ? path : data;
	snprintf(other, sizeof(other), "%s-%.8s", data, digest);
	snprintf(why, why_size,
		 "not started: the store has live writes for %.*s. For another API, add `--data "
		 "%s`. "
		 "For the same API at a new address, add `--data %s`",
		 STR_ARG(former), SHELL_WORD(other), SHELL_WORD(data));
	return FAIL_CONFIG;
}

int upstream_change_check(struct gate *gate, char *why, size_t why_size)
{
	const struct settings *settings = gate_settings(gate);
	struct str url = settings->upstreams->url.text;
	struct masked_path room;
	char value[PATH_MAX];
	[[gnu::cleanup(buf_fini)]] struct buf stored = {.max = STORE_DOCUMENT_VALUE_MAX};
	bool has_changed;
	int r;

	snprintf(value, sizeof(value), "%016llx%.*s", (unsigned long long)hash_to_int(url),
		 STR_ARG(path_mask(url, &room)));
	r = documents_read(gate, DOCUMENT, &stored);
	has_changed = !str_starts_with(buf_str(&stored), str_of(value, DIGEST_DIGITS));
	if (r == 0 && has_changed && stored.len && gate->overrides.is_data_implied)
		r = find_live_write(gate);
	if (r == 0 && has_changed)
		r = documents_write(gate, DOCUMENT, str_from(value));
	if (r < 0)
		snprintf(why, why_size, "not started: cannot store the upstream's URL: %s",
			 fail_text(r));
	else if (r > 0)
		r = refuse(settings->data.at, str_from_index(buf_str(&stored), DIGEST_DIGITS),
			   value, why, why_size);
	return r;
}

/*
 * Fingerprints, business keys, locks and budgets depend on names, not on URLs, so that they survive
 * a change of address. But staging and production may both be called `default`.
 *
 * The store therefore records the first project and URL that used each name. They keep the plain
 * name, and with it the keys of earlier releases. Another project with another URL gets a realm
 * named after that URL. Under `serve`, its own settings take the place of that record.
 */
#include "gate/server/realms.h"

#include "base/err.h"

#include <inttypes.h>

#define DOCUMENT_PREFIX "upstream:"

enum { DOCUMENTS_MEMORY = 16 * 1024 * 1024, URL_DIGEST_BYTES = 8, URL_DIGITS = 16 };

/* "URL PROJECT", both as digests. */
static struct str describe(const struct settings_upstream *upstream, int64_t project,
			   struct arena *mem)
{
	char digits[URL_DIGITS + 1] = "";
	struct hash digest;

	hash_bytes(upstream->url.text.at, upstream->url.text.len, &digest);
	hex_write(digest.bytes, URL_DIGEST_BYTES, digits);
	return arena_printf(mem, "%s %" PRIx64, digits, (uint64_t)project);
}

/* A store that cannot keep the record takes no operation either. */
static struct str first_user(struct gate *gate, const struct store_command *kept, struct str name,
			     struct str own)
{
	struct store_command keep = {
		.kind = STORE_KEEP,
		.mem = kept->mem,
		.keep.document = {.kind = DOCUMENT_SETTING, .name = name, .value = own},
		.keep.must_be_new = true,
	};

	for (size_t i = 0; i < kept->kept.document_count; i++) {
		if (str_equal(kept->kept.documents[i].name, name))
			return kept->kept.documents[i].value;
	}
	gate_ask_now(gate->store, &keep);
	return own;
}

static int assign(struct gate *gate, const struct store_command *kept, struct settings *settings,
		  struct settings_upstream *upstream, int64_t project)
{
	const struct settings *running = gate_settings(gate);
	const struct settings_upstream *served = settings_upstream(running, upstream->name);
	struct str name = arena_printf(kept->mem, DOCUMENT_PREFIX "%s", upstream->name.at);
	struct str own = describe(upstream, project, kept->mem), first = own;
	struct str url = str_cut(own, URL_DIGITS);

	if (!name.at || !own.at)
		return fail(FAIL_MEMORY);
	if (gate->overrides.is_background)
		first = first_user(gate, kept, name, own);
	else if (served)
		first = describe(served, running->project.digest, kept->mem);
	if (!first.at)
		return fail(FAIL_MEMORY);
	if (str_starts_with(first, url) ||
	    str_equal(str_from_index(first, URL_DIGITS), str_from_index(own, URL_DIGITS)))
		return 0;
	upstream->realm = arena_printf(&settings->mem, "%s#%.*s", upstream->name.at, STR_ARG(url));
	return upstream->realm.at ? 0 : fail(FAIL_MEMORY);
}

int realms_assign(struct gate *gate, struct settings *settings, int64_t project)
{
	struct arena mem;
	struct store_command kept = {
		.kind = STORE_KEPT, .mem = &mem, .kept.kind = DOCUMENT_SETTING};
	bool has_read = false;
	int r = 0;

	arena_init(&mem, DOCUMENTS_MEMORY);
	for (size_t i = 0; r == 0 && i < settings->upstream_count; i++) {
		if (settings->upstreams[i].is_implicit)
			continue;
		if (!has_read && gate->overrides.is_background)
			gate_ask_now(gate->store, &kept);
		has_read = true;
		r = kept.result != 0
			    ? kept.result
			    : assign(gate, &kept, settings, &settings->upstreams[i], project);
	}
	arena_fini(&mem);
	return r;
}

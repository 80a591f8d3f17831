/*
 * An operation stores its upstream's name, so the store keeps a line "DIGEST NAME" for each name
 * that an address has had. The oldest lines go when the document is full.
 *
 * A name may have meant several servers over time. So whoever sends something for an operation of a
 * former name also compares the address that is stored with its request.
 */
#include "gate/server/renames.h"

#include "gate/server/documents.h"

#include <inttypes.h>

#define DOCUMENT "upstream-names"

enum { FORMER_NAMES_MAX = 16 };

static uint64_t digest_of(const struct settings_upstream *upstream, struct str scope)
{
	struct hasher hasher = hasher_of(scope);

	hasher_add_part(&hasher, upstream_first_url(upstream)->text);
	hasher_add_part(&hasher, upstream->credential.secret);
	hasher_add_part(&hasher, upstream->client_certificate);
	return (uint64_t)hasher_end_number(&hasher);
}

static bool shares_address(const struct settings *settings, const struct settings_upstream *own)
{
	size_t count = 0;

	for (size_t i = 0; i < settings->upstream_count; i++)
		count += str_equal(settings->upstreams[i].service, own->service);
	return count > 1;
}

static void add_former_name(struct text_list *names, struct str name, struct arena *mem)
{
	if (!names->texts)
		names->texts = arena_alloc(mem, FORMER_NAMES_MAX * sizeof(*names->texts));
	name = arena_str(mem, name);
	if (names->texts && name.at && names->count < FORMER_NAMES_MAX)
		names->texts[names->count++] = name;
}

static void load_upstream(struct settings *settings, struct settings_upstream *upstream,
			  struct str scope, struct buf *lines)
{
	char own[2 * sizeof(uint64_t) + 1];
	struct str rest = buf_str(lines), digest, name;
	bool is_recorded = false;

	snprintf(own, sizeof(own), "%" PRIx64, digest_of(upstream, scope));
	while (str_split(&rest, ' ', &digest) && str_split(&rest, '\n', &name)) {
		if (!str_equal(digest, str_from(own)))
			continue;
		is_recorded |= str_equal(name, upstream->name);
		if (!settings_upstream(settings, name) && !shares_address(settings, upstream))
			add_former_name(&upstream->former_names, name, &settings->mem);
	}
	if (!is_recorded)
		buf_printf(lines, "%s %.*s\n", own, STR_ARG(upstream->name));
}

void renames_load(struct gate *gate, struct settings *settings, struct str scope)
{
	[[gnu::cleanup(buf_fini)]] struct buf lines = {.max = 2 * STORE_DOCUMENT_VALUE_MAX};

	if (documents_read(gate, DOCUMENT, &lines) == 0) {
		size_t known = lines.len;
		struct str kept;

		for (size_t i = 0; i < settings->upstream_count; i++) {
			if (!settings->upstreams[i].is_implicit)
				load_upstream(settings, &settings->upstreams[i], scope, &lines);
		}
		for (kept = buf_str(&lines); kept.len > STORE_DOCUMENT_VALUE_MAX;)
			kept = str_after(kept, STR("\n"));
		if (lines.len > known && !lines.is_spoiled)
			documents_write(gate, DOCUMENT, kept);
	}
}

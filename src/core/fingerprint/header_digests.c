/*
 * Stored format: a byte of flags, then one entry for each name, ordered by kind and lower-case
 * name. An entry is the kind, the length of the name, the name and 8 bytes of SipHash.
 *
 * Names beyond NAMES_MAX, and overlong ones, share a last entry whose role is always unknown. That
 * bounds the size, and a difference there is still a difference.
 *
 * With HEADERS_SECTIONS, two sections come before the entries, each after its 32-bit length.
 */
#include "core/fingerprint/header_digests.h"

#include "base/err.h"
#include "core/text.h"

#include <endian.h>
#include <sodium.h>
#include <stdlib.h>

enum {
	NAMES_MAX = 256,
	NAME_SIZE_MAX = 255,
	DIGEST_SIZE = crypto_shorthash_BYTES,
	ENTRY_OVERHEAD = 2 + DIGEST_SIZE,
	KIND_OTHERS = 255,
};
static_assert(HEADER_DIGEST_KEY_SIZE == crypto_shorthash_KEYBYTES, "a SipHash key");

static const char others_name[] = "*";

struct entry {
	struct header_name name; /* kind 0: there are no more */
	const char *digest;
};

static int compare_names(struct header_name a, struct header_name b)
{
	if (a.kind != b.kind)
		return a.kind < b.kind ? -1 : 1;
	for (size_t i = 0; i < a.text.len && i < b.text.len; i++) {
		int order = (uint8_t)ascii_lower(a.text.at[i]) - (uint8_t)ascii_lower(b.text.at[i]);

		if (order)
			return order;
	}
	return (a.text.len > b.text.len) - (a.text.len < b.text.len);
}

static struct entry next_entry(struct str *rest)
{
	const char *at = rest->at;
	size_t len = rest->len >= ENTRY_OVERHEAD ? (uint8_t)at[1] : 0;

	if (rest->len < ENTRY_OVERHEAD + len)
		return (struct entry){0};
	*rest = str_from_index(*rest, ENTRY_OVERHEAD + len);
	return (struct entry){{(uint8_t)at[0], str_of(at + 2, len)}, at + 2 + len};
}

static bool matters(enum header_role role, enum header_purpose purpose, bool is_random)
{
	bool is_write = purpose == HEADERS_FOR_REPEAT || purpose == HEADERS_FOR_RETRY;

	switch (role) {
	case HEADER_IGNORED:
		return false;
	case HEADER_OPTION:
		return is_write && !is_random;
	case HEADER_OPERATION:
		return is_write || purpose == HEADERS_FOR_REUSE;
	case HEADER_UNKNOWN:
		return !is_random;
	case HEADER_TENANT:
	case HEADER_CREDENTIAL:
		break;
	}
	return true;
}

static bool key_is_evidence(struct str stored, struct str given, enum header_purpose purpose)
{
	unsigned flags = header_digests_flags(stored);

	if (purpose == HEADERS_FOR_RETRY)
		return flags & header_digests_flags(given) & HEADERS_RANDOM_KEY;
	return flags & HEADERS_RANDOM_KEY &&
	       (purpose == HEADERS_FOR_KEY || purpose == HEADERS_FOR_ID);
}

static struct str take_section(struct str *rest)
{
	struct str section = str_from_index(*rest, sizeof(uint32_t));
	uint32_t len = 0;

	if (section.len)
		memcpy(&len, rest->at, sizeof(len));
	*rest = str_from_index(section, be32toh(len));
	return str_of(section.at, section.len - rest->len);
}

struct header_sections header_digests_split(struct str digests)
{
	struct header_sections sections = {.entries = str_from_index(digests, 1)};

	if (header_digests_flags(digests) & HEADERS_SECTIONS) {
		sections.sender = take_section(&sections.entries);
		sections.fields = take_section(&sections.entries);
	}
	return sections;
}

struct str header_digests_join(unsigned flags, const struct header_sections *sections,
			       struct arena *mem)
{
	const uint32_t lengths[] = {htobe32((uint32_t)sections->sender.len),
				    htobe32((uint32_t)sections->fields.len)};
	struct buf joined;

	buf_init(&joined, INT32_MAX);
	buf_append_byte(&joined, (char)(flags | HEADERS_SECTIONS));
	buf_append(&joined, &lengths[0], sizeof(uint32_t));
	buf_append_str(&joined, sections->sender);
	buf_append(&joined, &lengths[1], sizeof(uint32_t));
	buf_append_str(&joined, sections->fields);
	buf_append_str(&joined, sections->entries);
	return text_take(&joined, mem);
}

void header_digests_visit(struct str stored, struct str given,
			  void (*visit)(void *context, struct header_name name,
					enum header_change change),
			  void *context)
{
	struct entry first, now;

	stored = header_digests_split(stored).entries;
	given = header_digests_split(given).entries;
	first = next_entry(&stored);
	now = next_entry(&given);
	while (first.digest || now.digest) {
		int order = first.digest && now.digest ? compare_names(first.name, now.name)
						       : !first.digest - !now.digest;

		if (order < 0)
			visit(context, first.name, HEADER_REMOVED);
		else if (order > 0 || sodium_memcmp(first.digest, now.digest, DIGEST_SIZE))
			visit(context, now.name, order ? HEADER_ADDED : HEADER_CHANGED);
		if (order <= 0)
			first = next_entry(&stored);
		if (order >= 0)
			now = next_entry(&given);
	}
}

struct weighing {
	struct header_check check;
	enum header_purpose purpose;
	bool is_random, may_omit;
	struct header_difference worst;
};

static void weigh(void *context, struct header_name name, enum header_change change)
{
	struct weighing *it = context;
	const struct header_check *check = &it->check;
	enum header_role role = check->role_of(check->context, name);

	if ((it->may_omit && change == HEADER_REMOVED && role == HEADER_UNKNOWN) ||
	    (it->is_random && check->is_single_use && check->is_single_use(check->context, name)))
		return;
	if (role > it->worst.role && matters(role, it->purpose, it->is_random))
		it->worst = (struct header_difference){name, role};
}

static bool differ(struct str stored, struct str given, const struct header_check *check,
		   enum header_purpose purpose, struct header_difference *out)
{
	unsigned flags = header_digests_flags(stored);
	struct weighing it = {
		.check = *check,
		.purpose = purpose,
		.is_random = key_is_evidence(stored, check->digests, purpose),
		.may_omit = purpose == HEADERS_FOR_ID && flags & HEADERS_SECTIONS,
	};

	if (!(flags & header_digests_flags(given) & HEADERS_RECORDED))
		return false;
	if (flags & HEADERS_SECTIONS && check->role_beside_sender)
		it.check.role_of = check->role_beside_sender;
	header_digests_visit(stored, given, weigh, &it);
	if (out && it.worst.role != HEADER_IGNORED)
		*out = it.worst;
	return it.worst.role != HEADER_IGNORED;
}

bool header_digests_differ(struct str stored, const struct header_check *check,
			   enum header_purpose purpose, struct header_difference *out)
{
	if (header_digests_flags(stored) & HEADERS_SECTIONS && check->senders_differ &&
	    check->senders_differ(check->context, header_digests_split(stored).sender,
				  header_digests_split(check->digests).sender, purpose, out))
		return true;
	return (!check->former.len || differ(stored, check->former, check, purpose, NULL)) &&
	       differ(stored, check->digests, check, purpose, out);
}

void header_digests_hash(const struct header_check *check, unsigned left_out, struct hasher *hasher)
{
	struct str rest = header_digests_split(check->digests).entries;

	for (struct entry entry = next_entry(&rest); entry.digest; entry = next_entry(&rest)) {
		enum header_role role = check->role_of(check->context, entry.name);
		uint8_t start[] = {(uint8_t)entry.name.kind, (uint8_t)entry.name.text.len};

		if (role == HEADER_IGNORED || left_out & 1u << role)
			continue;
		hasher_add(hasher, start, sizeof(start));
		for (size_t i = 0; i < entry.name.text.len; i++)
			hasher_add(hasher, &(char){ascii_lower(entry.name.text.at[i])}, 1);
		hasher_add(hasher, entry.digest, DIGEST_SIZE);
	}
}

unsigned header_digests_flags(struct str digests)
{
	return digests.len ? (uint8_t)digests.at[0] : 0;
}

bool header_digests_are_private(struct str stored, const struct header_check *check)
{
	return check->is_all_private ||
	       (check->digests.len && header_digests_flags(stored) & HEADERS_PRIVATE);
}

/* Sorting pointers keeps the values of one name in their order. */
static int compare_values(const void *a, const void *b)
{
	const struct header_value *left = *(const struct header_value *const *)a;
	const struct header_value *right = *(const struct header_value *const *)b;
	int order = compare_names(left->name, right->name);

	return order ? order : (left > right) - (left < right);
}

static void absorb(uint8_t *digest, struct str text, const uint8_t *key)
{
	uint8_t both[2 * DIGEST_SIZE];

	memcpy(both, digest, DIGEST_SIZE);
	crypto_shorthash(both + DIGEST_SIZE, (const uint8_t *)(text.len ? text.at : ""), text.len,
			 key);
	crypto_shorthash(digest, both, sizeof(both), key);
}

/* Returns the place of the entry's digest, which is zero. */
static uint8_t *add_entry(uint8_t *out, size_t *len, unsigned kind, struct str name)
{
	uint8_t *at = out + *len;

	at[0] = (uint8_t)kind;
	at[1] = (uint8_t)name.len;
	if (name.len)
		memcpy(at + 2, name.at, name.len);
	*len += ENTRY_OVERHEAD + name.len;
	return memset(at + 2 + name.len, 0, DIGEST_SIZE);
}

static size_t write_entries(const struct header_value *const *sorted, size_t count,
			    const uint8_t *key, uint8_t *out)
{
	uint8_t others[DIGEST_SIZE] = {0}, *digest = NULL;
	size_t len = 0, names = 0;
	bool has_others = false;

	for (size_t i = 0; i < count; i++) {
		struct header_name name = sorted[i]->name;

		if (i == 0 || compare_names(sorted[i - 1]->name, name) != 0)
			digest = name.text.len <= NAME_SIZE_MAX && names++ < NAMES_MAX
					 ? add_entry(out, &len, name.kind, name.text)
					 : others;
		if (digest == others) {
			has_others = true;
			absorb(others, name.text, key);
		}
		absorb(digest, sorted[i]->value, key);
	}
	if (has_others)
		memcpy(add_entry(out, &len, KIND_OTHERS, str_from(others_name)), others,
		       DIGEST_SIZE);
	return len;
}

int header_digests_make(const struct header_value *values, size_t count, unsigned flags,
			const uint8_t key[HEADER_DIGEST_KEY_SIZE], struct arena *mem,
			struct str *out_digests)
{
	const struct header_value **sorted = arena_alloc(mem, (count + 1) * sizeof(void *));
	size_t size = 1 + ENTRY_OVERHEAD + sizeof(others_name);
	uint8_t *out;

	if (!sorted)
		return FAIL_MEMORY;
	for (size_t i = 0; i < count; i++) {
		sorted[i] = &values[i];
		size += ENTRY_OVERHEAD + values[i].name.text.len;
	}
	out = arena_alloc(mem, size);
	if (!out)
		return FAIL_MEMORY;
	qsort(sorted, count, sizeof(void *), compare_values);
	out[0] = (uint8_t)flags;
	*out_digests = str_of((const char *)out, 1 + write_entries(sorted, count, key, out + 1));
	return 0;
}

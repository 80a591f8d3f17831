/*
 * Fuzz the comparison of headers, and the scans of a body for credentials and for the key.
 *
 * The input is a body, damaged stored digests, and lines of "name:value". A request never differs
 * from itself, and always differs once the value of a compared name changes.
 */
#include "base/err.h"
#include "gate/caller/header_roles.h"
#include "gate/caller/random_key.h"

enum { VALUES_MAX = 300 };

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t size);

static enum header_role role_of(const void *settings, struct header_name name)
{
	return header_role_of(settings, name);
}

static size_t read_values(struct str rest, struct header_value *out)
{
	size_t count = 0;
	struct str line;

	for (; count < VALUES_MAX && str_split(&rest, '\n', &line); count++) {
		size_t colon = str_find(line, ':');

		out[count] = (struct header_value){
			{(enum header_kind)(1 + line.len % 3), str_cut(line, colon)},
			str_from_index(line, colon + 1)};
	}
	return count;
}

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t size)
{
	static const struct settings settings;
	static const uint8_t key[HEADER_DIGEST_KEY_SIZE] = {1};
	struct header_check check = {.role_of = role_of, .context = &settings};
	struct str text = str_of((const char *)bytes, size), stored;
	struct header_value values[VALUES_MAX];
	size_t count = read_values(text, values);
	struct arena mem;

	require(!key_is_random(&(struct keyed_request){
		.key = str_cut(text, 36), .key_header = STR("Key"), .body = text}));
	arena_init(&mem, 4 * size + (size_t)1024 * 1024);
	require(header_digests_make(values, count, HEADERS_RECORDED, key, &mem, &stored) == 0);
	check.digests = stored;
	require(!header_digests_differ(stored, &check, HEADERS_FOR_REPEAT, NULL));
	header_digests_differ(text, &check, HEADERS_FOR_RETRY, NULL);
	if (count && header_role_of(&settings, values[0].name) != HEADER_IGNORED) {
		values[0].value = STR("\n");
		require(header_digests_make(values, count, HEADERS_RECORDED, key, &mem,
					    &check.digests) == 0);
		require(header_digests_differ(stored, &check, HEADERS_FOR_REPEAT, NULL));
	}
	arena_fini(&mem);
	return 0;
}

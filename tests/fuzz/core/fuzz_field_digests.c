/*
 * Fuzz the fields of the version 2 fingerprint.
 *
 * The input is two bodies with a NUL between them, and also damaged stored digests. A request never
 * differs from itself, and two JSON documents differ exactly if their canonical forms do.
 */
#include "base/err.h"
#include "core/fingerprint/multipart.h"
#include "core/rules/declared/field_digests.h"

enum { MEMORY = 256 * 1024 * 1024 };

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t size);

static size_t count_differences(const struct payload *first, const struct payload *second,
				struct arena *mem)
{
	static const struct action action;
	struct field_source source = {.action = &action, .payload = first, .memory_max = MEMORY};
	struct field_comparison comparison;
	struct buf stored;
	struct field_sums unused;

	buf_init(&stored, MEMORY);
	require(field_digests_make(&source, &stored, &unused) == 0);
	source.payload = second;
	source.path = STR("/"); /* so that equal bytes are compared field by field too */
	require(field_digests_compare(first->body, &source, true, mem, &comparison) == 0);
	require(field_digests_compare(buf_str(&stored), &source, true, mem, &comparison) == 0);
	buf_fini(&stored);
	return comparison.changed.count + comparison.one_sided.count + comparison.tolerated.count;
}

static void check_multipart(struct str body, struct arena *mem)
{
	struct fingerprint_error unused;
	struct media_type type;
	struct buf fields, files;

	require(media_type_read(STR("multipart/form-data; boundary=b"), "", &type, &unused) == 0);
	buf_init(&fields, MEMORY);
	buf_init(&files, MEMORY);
	if (multipart_as_forms(body, &type, &fields, &files) == 0) {
		const struct payload form = {
			.body = buf_str(&fields), .files = buf_str(&files), .is_form = true};

		require(count_differences(&form, &form, mem) == 0);
	}
	buf_fini(&fields);
	buf_fini(&files);
}

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t size)
{
	struct str text = str_of((const char *)bytes, size), one, other;
	struct payload first = {.body = str_of(text.at, str_find(text, '\0')), .is_form = true};
	struct payload second = {.body = str_from_index(text, first.body.len + 1), .is_form = true};
	struct arena mem;
	bool differs;

	arena_init(&mem, MEMORY);
	payload_read(&first, &mem);
	payload_read(&second, &mem);
	require(count_differences(&first, &first, &mem) == 0);
	differs = count_differences(&first, &second, &mem) > 0;
	if (first.json && second.json && !first.operations.kind && !second.operations.kind) {
		require(json_canonical_str(first.json, &mem, &one) == 0);
		require(json_canonical_str(second.json, &mem, &other) == 0);
		require(differs == !str_equal(one, other));
	}
	check_multipart(text, &mem);
	arena_fini(&mem);
	return 0;
}

/*
 * PCRE2's own match limit restarts at every start position and ignores the characters that a repeat
 * scans, so it does not bound time. A callout before each pattern item counts the work instead.
 *
 * The 32-bit library is used because the 8-bit one caps compiled patterns at 64 KiB, which a
 * pattern such as ^([a-z]|-){1,2000}$ exceeds.
 */
#include "core/command/matcher.h"

#include "base/err.h"

#define PCRE2_CODE_UNIT_WIDTH 32
#include <pcre2.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistr.h>

/* The unit of work is scanning one character. */
enum {
	STEP_COST = 16,
	FREE_WORK_PER_CHARACTER = 6 * STEP_COST, /* so that linear matching is never limited */
	WORK_MAX = 8 * 1024 * 1024,
	HEAP_MAX_KIB = 16 * 1024,
	COMPILED_MAX = 4 * 1024 * 1024, /* bytes */
};

struct meter {
	size_t spent, limit;
	size_t step_cost;
	size_t position;
};

static bool decode(struct str text, uint32_t out[MATCHER_TEXT_MAX], size_t *out_length)
{
	size_t at = 0;

	*out_length = 0;
	if (text.len > MATCHER_TEXT_MAX)
		return false;
	while (at < text.len) {
		int size = u8_mbtoucr(&out[(*out_length)++], (const uint8_t *)text.at + at,
				      text.len - at);

		if (size < 0)
			return false;
		at += (size_t)size;
	}
	return true;
}

/* A failing x{n} scans up to n characters that no callout sees, so every step pays for some. */
static size_t step_cost(struct str pattern)
{
	size_t largest = 0;

	for (size_t i = 0; i < pattern.len; i++) {
		size_t count = 0;

		if (pattern.at[i] != '{' || (i >= 2 && memcmp(pattern.at + i - 2, "\\x", 2) == 0))
			continue;
		while (i + 1 < pattern.len && pattern.at[i + 1] >= '0' &&
		       pattern.at[i + 1] <= '9' && count < MATCHER_TEXT_MAX)
			count = count * 10 + (size_t)(pattern.at[++i] - '0');
		largest = count > largest ? count : largest;
	}
	return STEP_COST + largest / 2;
}

/* Nested repeats multiply the size of a compiled pattern. */
static void *allocate_bounded(size_t size, void *unused)
{
	return size <= COMPILED_MAX ? malloc(size) : NULL;
}

static void release(void *memory, void *unused)
{
	free(memory);
}

static int reject(const char *reason, char out_detail[MATCHER_DETAIL_MAX])
{
	snprintf(out_detail, MATCHER_DETAIL_MAX, "%s", reason);
	return MATCHER_INVALID;
}

static int explain(int error, char out_detail[MATCHER_DETAIL_MAX])
{
	PCRE2_UCHAR message[MATCHER_DETAIL_MAX] = {0};

	if (error == PCRE2_ERROR_HEAP_FAILED || error == PCRE2_ERROR_PATTERN_TOO_LARGE)
		return reject("its nested repeats make it too large", out_detail);
	pcre2_get_error_message(error, message, MATCHER_DETAIL_MAX);
	for (size_t i = 0; i < MATCHER_DETAIL_MAX; i++)
		out_detail[i] = (char)message[i];
	return MATCHER_INVALID;
}

int matcher_init(struct matcher *matcher, struct str pattern, char out_detail[MATCHER_DETAIL_MAX])
{
	const uint32_t options =
		PCRE2_UTF | PCRE2_DOTALL | PCRE2_DOLLAR_ENDONLY | PCRE2_AUTO_CALLOUT;
	uint32_t characters[MATCHER_TEXT_MAX], references = 0;
	pcre2_general_context *memory;
	pcre2_compile_context *context;
	size_t length, offset;
	int error;

	if (!decode(pattern, characters, &length))
		return reject("it is too long or not UTF-8", out_detail);
	memory = pcre2_general_context_create(allocate_bounded, release, NULL);
	context = memory ? pcre2_compile_context_create(memory) : NULL;
	pcre2_general_context_free(memory);
	if (!context)
		return fail(FAIL_MEMORY);
	matcher->code = pcre2_compile(characters, length, options, &error, &offset, context);
	matcher->step_cost = step_cost(pattern);
	pcre2_compile_context_free(context);
	if (!matcher->code)
		return explain(error, out_detail);
	pcre2_pattern_info(matcher->code, PCRE2_INFO_BACKREFMAX, &references);
	if (references == 0)
		return 0;
	matcher_fini(matcher); /* the meter cannot see the work of comparing one */
	return reject("back-references are not supported", out_detail);
}

void matcher_fini(struct matcher *matcher)
{
	pcre2_code_free(matcher->code);
	matcher->code = NULL;
}

static int count_step(pcre2_callout_block *step, void *data)
{
	struct meter *meter = data;

	meter->spent += meter->step_cost;
	if (step->current_position > meter->position)
		meter->spent += step->current_position - meter->position;
	meter->position = step->current_position;
	return meter->spent > meter->limit ? PCRE2_ERROR_CALLOUT : 0;
}

static int run(const struct matcher *matcher, const uint32_t *text, size_t length, uint32_t options,
	       struct meter *meter)
{
	pcre2_match_context *context = pcre2_match_context_create(NULL);
	pcre2_match_data *data = pcre2_match_data_create(1, NULL);
	int r = PCRE2_ERROR_NOMEMORY;

	if (context && data) {
		pcre2_set_callout(context, count_step, meter);
		pcre2_set_heap_limit(context, HEAP_MAX_KIB);
		r = pcre2_match(matcher->code, text, length, 0, options, data, context);
	}
	pcre2_match_data_free(data);
	pcre2_match_context_free(context);
	return r;
}

static int match(const struct matcher *matcher, struct str text, uint32_t options, size_t *work,
		 bool *out_matches)
{
	struct meter meter = {.step_cost = matcher->step_cost};
	uint32_t characters[MATCHER_TEXT_MAX];
	size_t length, allowance;
	int r;

	if (*work > WORK_MAX || !decode(text, characters, &length))
		return MATCHER_UNDECIDED;
	allowance = (length + 1) * FREE_WORK_PER_CHARACTER;
	meter.limit = allowance + WORK_MAX - *work;
	r = run(matcher, characters, length, options, &meter);
	if (meter.spent > allowance)
		*work += meter.spent - allowance;
	if (r == PCRE2_ERROR_NOMEMORY)
		return fail(FAIL_MEMORY);
	if (r < 0 && r != PCRE2_ERROR_NOMATCH)
		return MATCHER_UNDECIDED;
	*out_matches = r >= 0;
	return 0;
}

int matcher_search(const struct matcher *matcher, struct str text, size_t *work, bool *out_matches)
{
	return match(matcher, text, 0, work, out_matches);
}

int matcher_match_whole(const struct matcher *matcher, struct str text, size_t *work,
			bool *out_matches)
{
	return match(matcher, text, PCRE2_ANCHORED | PCRE2_ENDANCHORED, work, out_matches);
}

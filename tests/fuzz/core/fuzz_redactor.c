/*
 * Fuzz masking. The input is two lines with a secret each, and then the text.
 *
 * Exactly the matches are overwritten, however the text is split, and no complete line is held
 * back.
 */
#include "base/err.h"
#include "core/redact/redactor.h"
#include "core/redact/secret_match.h"
#include "core/secret.h"

enum { TEXT_MAX = 1024 };

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t size);

static void run_in_pieces(struct redactor *redactor, struct str text, size_t step, char *out)
{
	size_t done = 0;

	memcpy(out, text.at, text.len);
	for (size_t end = step; end < text.len; end += step) {
		done += redactor_run(redactor, out + done, end - done, false);
		require(end - done <= redactor->reach);
		require(!memchr(out + done, '\n', end - done));
	}
	require(done + redactor_run(redactor, out + done, text.len - done, true) == text.len);
}

static void check_matches(const struct redactor *redactor, struct str text, const char *masked)
{
	bool is_secret[TEXT_MAX] = {0};

	for (size_t at = 0; at < text.len; at++) {
		for (size_t i = 0; i < redactor->count; i++)
			memset(is_secret + at, true,
			       secret_match(str_from_index(text, at),
					    buf_str(&redactor->secrets[i])));
		require(is_secret[at] ? strchr("[redacted]*9", masked[at]) != NULL
				      : masked[at] == text.at[at]);
	}
}

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t size)
{
	struct str text = str_of((const char *)bytes, size), secret;
	char whole[TEXT_MAX], split[TEXT_MAX];
	struct redactor redactor = {0};

	for (int i = 0; i < 2 && text.len && str_split(&text, '\n', &secret); i++) {
		if (!secret_value_fault(secret))
			redactor_add(&redactor, secret);
	}
	if (text.len && text.len <= TEXT_MAX) {
		run_in_pieces(&redactor, text, text.len, whole);
		check_matches(&redactor, text, whole);
		for (size_t step = 1; step < text.len; step = 2 * step + 1) {
			run_in_pieces(&redactor, text, step, split);
			require(memcmp(whole, split, text.len) == 0);
		}
	}
	redactor_fini(&redactor);
	return 0;
}

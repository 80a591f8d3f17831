/* Masking that keeps the length (see redactor.h). */
#include "core/redact/redactor.h"

#include "core/redact/secret_match.h"

#include <sys/param.h>

#define LABEL "[redacted]"

/* No spelling of a secret contains such a byte. */
static bool is_delimiter(const struct redactor *redactor, unsigned char byte)
{
	return (byte <= ' ' || strchr("\">]},", byte)) && !redactor->is_used[byte];
}

/* Matches may overlap, so one that starts inside another extends it. */
static void match_at(struct redactor *redactor, struct str text)
{
	size_t longest = redactor->left;

	for (size_t i = 0; i < redactor->count; i++) {
		size_t len = secret_match(text, buf_str(&redactor->secrets[i]));

		longest = MAX(longest, len);
	}
	if (longest && !redactor->left) {
		bool is_number = str_span(str_of(text.at, longest), "0123456789") == longest;

		redactor->label = is_number || longest < strlen(LABEL) ? "" : LABEL;
		redactor->fill = is_number ? '9' : '*'; /* a JSON number stays valid */
	}
	redactor->left = longest;
}

size_t redactor_run(struct redactor *redactor, char *text, size_t len, bool is_end)
{
	size_t end = len;

	while (!is_end && end && len - end < redactor->reach &&
	       !is_delimiter(redactor, (unsigned char)text[end - 1]))
		end--;
	for (size_t i = 0; i < end; i++) {
		if (redactor->may_start[(unsigned char)text[i]])
			match_at(redactor, str_of(text + i, len - i));
		if (redactor->left) {
			redactor->left--;
			text[i] = (char)(*redactor->label ? *redactor->label++ : redactor->fill);
		}
	}
	return end;
}

void redactor_add(struct redactor *redactor, struct str secret)
{
	struct buf *copy;

	if (secret.len < SECRET_MIN)
		return;
	for (size_t i = 0; i < redactor->count; i++) {
		if (str_equal(buf_str(&redactor->secrets[i]), secret))
			return;
	}
	redactor->has_failed |= redactor->count == REDACTOR_SECRETS_MAX;
	if (redactor->has_failed)
		return;
	copy = &redactor->secrets[redactor->count++];
	buf_init(copy, secret.len);
	redactor->has_failed = buf_append_str(copy, secret) != 0;
	redactor->reach = MAX(redactor->reach, secret.len * SECRET_SPELLING_MAX);
	redactor->may_start[(unsigned char)secret.at[0]] = true;
	redactor->may_start['%'] = redactor->may_start['\\'] = true;
	for (size_t i = 0; i < secret.len; i++)
		redactor->is_used[(unsigned char)secret.at[i]] = true;
}

void redactor_fini(struct redactor *redactor)
{
	for (size_t i = 0; i < redactor->count; i++)
		buf_fini_wiped(&redactor->secrets[i]);
	explicit_bzero(redactor, sizeof(*redactor));
}

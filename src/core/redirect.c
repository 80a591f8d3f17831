/*
 * A sign-in page can have any name, so a location needs evidence that it is a resource: it is the
 * URL of the write, a member of that collection, or an ID on the same host. The word list below
 * only rejects further locations.
 */
#include "core/redirect.h"

#include "base/err.h"
#include "core/text.h"

enum { ID_DIGITS_MIN = 4 }; /* among other characters; fewer may be a version or a step */

static bool hints_at_sign_in(struct str path, struct str query)
{
	static const char words[] = "login|log-in|log_in|logon|signin|sign-in|sign_in|/auth/|"
				    "/oauth|authent|authoriz|/sso|/saml|/oidc|/mfa|/2fa|challenge|"
				    "error|denied|expired";

	if (text_contains_any(path, words) || text_contains_any(query, words))
		return true;
	/* An address to return to. */
	return str_find(query, '/') < query.len || text_contains_nocase(query, STR("%2f"));
}

static struct str without_final_slash(struct str path)
{
	if (path.len && path.at[path.len - 1] == '/')
		path.len--;
	return path;
}

/* The upstream's base path may come first. */
static bool is_request_path(struct str path, struct str request)
{
	return request.len && str_ends_with(path, request);
}

static size_t count_digits(struct str text)
{
	size_t count = 0;

	for (size_t i = 0; i < text.len; i++)
		count += text.at[i] >= '0' && text.at[i] <= '9';
	return count;
}

/* Removes the scheme and authority from *url, and returns the authority. Empty if it has none. */
static struct str take_authority(struct str *url)
{
	size_t slash = str_find(*url, '/');
	struct str rest = str_from_index(*url, slash + 2);

	if (!str_starts_with(str_from_index(*url, slash), STR("//")) ||
	    (slash && url->at[slash - 1] != ':'))
		return STR("");
	*url = str_from_index(rest, str_find(rest, '/'));
	return str_of(rest.at, rest.len - url->len);
}

bool redirect_shows_result(const struct redirect *redirect)
{
	struct str url = str_before(redirect->location, '#');
	struct str path = str_before(url, '?');
	struct str query = str_from_index(str_from_index(url, path.len), 1);
	struct str authority = take_authority(&path);
	struct str request = without_final_slash(redirect->path), parent, last;
	size_t digits;

	path = without_final_slash(path);
	if (!str_starts_with(path, STR("/")))
		return false;
	parent = path;
	while (parent.at[--parent.len] != '/')
		;
	last = str_from_index(path, parent.len + 1);
	digits = count_digits(last);
	if (!last.len)
		return false;
	if (is_request_path(parent, request))
		return !hints_at_sign_in(str_from_index(path, parent.len), query) &&
		       (digits || str_contains(redirect->body, last));
	if (hints_at_sign_in(path, query) ||
	    (authority.len && !str_equal_nocase(authority, redirect->authority)))
		return false;
	if (is_request_path(path, request))
		return !query.len;
	return parent.len && (digits == last.len || digits >= ID_DIGITS_MIN);
}

/* Appends the segments of `path` to the `len` bytes at `out`. Returns the new length. */
static size_t add_segments(char *out, size_t len, struct str path)
{
	struct str segment;

	while (str_split(&path, '/', &segment)) {
		bool is_parent = str_equal(segment, STR(".."));

		while (is_parent && len && out[--len] != '/')
			;
		if (is_parent || str_equal(segment, STR(".")))
			segment.len = 0;
		else if (!segment.len && path.at)
			out[len++] = '/';
		if (!segment.len && path.at)
			continue;
		out[len++] = '/';
		memcpy(out + len, segment.at, segment.len);
		len += segment.len;
	}
	return len;
}

int redirect_resolve(struct str location, struct str target, struct arena *mem,
		     struct redirect_target *out_next)
{
	struct str url = str_of(location.len ? location.at : "", str_find(location, '#'));
	struct str path = str_before(url, '?'), query = str_from_index(url, path.len);
	struct str base = str_before(target, '?');
	struct str authority = take_authority(&path);
	bool is_relative = !authority.len && !str_starts_with(path, STR("/"));
	char *out = arena_alloc(mem, location.len + target.len + 2);
	size_t len = 0;

	if (!out)
		return FAIL_MEMORY;
	if (is_relative && !path.len && !query.len)
		query = str_from_index(target, base.len);
	while (path.len && base.len && base.at[--base.len] != '/')
		;
	if (is_relative && base.len) {
		memcpy(out, base.at, base.len);
		len = base.len;
	}
	if (!is_relative || path.len)
		len = add_segments(out, len, is_relative ? path : str_from_index(path, 1));
	if (query.len)
		memcpy(out + len, query.at, query.len);
	*out_next = (struct redirect_target){authority, str_of(out, len + query.len), is_relative};
	return 0;
}

struct str redirect_without_base(struct str target, struct str base, struct arena *mem)
{
	struct str rest = str_from_index(target, base.len);

	if (!str_starts_with(target, base) || (rest.len && str_find(STR("/?"), rest.at[0]) == 2))
		return target;
	return str_starts_with(rest, STR("/")) ? rest : arena_printf(mem, "/%.*s", STR_ARG(rest));
}

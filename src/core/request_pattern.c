/* Reads and matches `METHOD /path` globs (see request_pattern.h). */
#include "core/request_pattern.h"

#include "core/name_words.h"
#include "core/path.h"
#include "core/text.h"

#include <fnmatch.h>

/* A request's path in the forms that globs are compared with. NULL: it has none. */
struct spellings {
	const char *plain; /* decoded, except for %2F */
	const char *loose; /* see loosen() */
};

/* If several kinds match a request, the first one wins. */
static const enum pattern_kind precedence[PATTERN_NONE] = {
	PATTERN_ONCE, PATTERN_GUARD, PATTERN_READ, PATTERN_IDEMPOTENT, PATTERN_REPEATABLE};

static bool is_one_of(char c, const char *set)
{
	return c && strchr(set, c);
}

/* Writes at most text.len + 1 bytes. In a glob, an escaped wildcard stands for itself. */
static char *decode(struct str text, bool is_glob, char *out)
{
	char *at = out;

	while (text.len) {
		bool is_escaped = text.at[0] == '%';
		size_t before = text.len;
		char c = text_take_decoded(&text);

		if (is_escaped && text.len + 1 < before && (c == '/' || !c)) {
			text_escape((unsigned char)c, at);
			at += 3;
			continue;
		}
		if (is_escaped && is_glob && is_one_of(c, "*?[]\\"))
			*at++ = '\\';
		*at++ = c;
	}
	*at = '\0';
	return out;
}

/* As the most lenient router reads it: no `;parameters`, and no empty or escaped separators. */
static char *loosen(const char *plain, char *out)
{
	bool is_parameter = false;
	size_t len = 0;

	for (const char *at = plain; *at; at++) {
		char c = *at;

		if (strncmp(at, "%2F", 3) == 0) {
			c = '/';
			at += 2;
		}
		is_parameter = c == ';' || (is_parameter && c != '/');
		if (!is_parameter && (c != '/' || !len || out[len - 1] != '/'))
			out[len++] = c;
	}
	out[len - (len > 1 && out[len - 1] == '/')] = '\0';
	return out;
}

static struct spellings spell(struct str path, struct arena *mem)
{
	struct fingerprint_error unused;
	struct str normal;
	char *room;

	if (path_normalise_unrouted(path, mem, &normal, &unused) != 0)
		return (struct spellings){0};
	room = arena_alloc(mem, 2 * (normal.len + 1));
	if (!room)
		return (struct spellings){0};
	decode(normal, false, room);
	return (struct spellings){room, loosen(room, room + normal.len + 1)};
}

bool request_method_is_safe(struct str method)
{
	return name_is_among(method, "get head options trace propfind report search query");
}

static bool method_matches(const char *named, struct str method)
{
	return strcmp(named, "*") == 0 ? !request_method_is_safe(method)
				       : str_equal_nocase(str_from(named), method);
}

static bool path_matches(enum pattern_kind kind, const char *glob, const struct spellings *path)
{
	char loose[REQUEST_PATTERNS_SIZE];

	if (!pattern_protects(kind))
		return path->plain && !strchr(path->plain, ';') &&
		       fnmatch(glob, path->plain, 0) == 0;
	return !path->plain || fnmatch(glob, path->plain, 0) == 0 ||
	       fnmatch(loosen(glob, loose), path->loose, FNM_CASEFOLD) == 0;
}

static const char *after(const char *text)
{
	return text + strlen(text) + 1;
}

enum pattern_kind request_patterns_match(const struct request_patterns *patterns, struct str method,
					 struct str path, struct arena *mem)
{
	struct spellings spellings = {0};
	bool is_spelled = false;

	for (size_t i = 0; i < PATTERN_NONE; i++) {
		enum pattern_kind kind = precedence[i];

		for (const char *at = patterns->lists[kind]; *at; at = after(after(at))) {
			if (!method_matches(at, method))
				continue;
			if (!is_spelled)
				spellings = spell(path, mem);
			is_spelled = true;
			if (path_matches(kind, after(at), &spellings))
				return kind;
		}
	}
	return PATTERN_NONE;
}

void request_patterns_of_tools(const struct request_patterns *patterns, enum pattern_kind kind,
			       char out[REQUEST_PATTERNS_SIZE])
{
	for (const char *at = patterns->lists[kind]; *at; at = after(after(at))) {
		if (strcmp(at, PATTERN_TOOL) == 0)
			out = mempcpy(out, after(at), strlen(after(at)) + 1);
	}
	*out = '\0';
}

bool request_patterns_match_tool(const struct request_patterns *patterns, enum pattern_kind kind,
				 const char *tool)
{
	for (const char *at = patterns->lists[kind]; *at; at = after(after(at))) {
		if (strcmp(at, PATTERN_TOOL) == 0 && fnmatch(after(at), tool, 0) == 0)
			return true;
	}
	return false;
}

static const char *check_method(enum pattern_kind kind, struct str method)
{
	if (!text_is_token(method) || (method.len > 1 && str_find(method, '*') < method.len) ||
	    str_find(method, '|') < method.len)
		return "start it with one method, or with * for every method that writes";
	if (pattern_protects(kind) && request_method_is_safe(method) &&
	    !str_equal_nocase(method, STR("GET")))
		return "of the methods that only read, just GET can be protected; name another one";
	return NULL;
}

static const char *check_path(struct str path)
{
	if (!path.len || !is_one_of(path.at[0], "/*"))
		return "after the method, give a path that starts with /, without scheme or host";
	for (size_t i = 0; i < path.len; i++) {
		if (is_one_of(path.at[i], "{}"))
			return "write * in place of a {parameter}";
		if ((unsigned char)path.at[i] <= ' ')
			return "give one path per option, and write a space in it as %20";
	}
	if (memchr(path.at, '=', path.len) && str_find(path, '?') < str_find(path, '='))
		return "only the path is matched, so leave out the query";
	return NULL;
}

/* Returns what is wrong, or NULL. */
static const char *split(enum pattern_kind kind, struct str text, struct str *method,
			 struct str *path)
{
	bool is_tool = str_starts_with(text, STR(PATTERN_TOOL));
	const char *wrong;

	*method = is_tool ? STR(PATTERN_TOOL) : str_of(text.at, str_find(text, ' '));
	*path = str_trim(str_from_index(text, method->len));
	if (is_tool)
		return path->len && !memchr(path->at, ' ', path->len) &&
				       !memchr(path->at, '\0', path->len)
			       ? NULL
			       : "give one tool's name or a glob, such as 'tool:create_*'";
	if (!path->len)
		return "give a method and a path, such as 'POST /repos/*/issues', or an MCP tool, "
		       "such as 'tool:create_issue'";
	wrong = check_method(kind, *method);
	return wrong ? wrong : check_path(*path);
}

const char *request_patterns_add(struct request_patterns *patterns, enum pattern_kind kind,
				 struct str text)
{
	char *list = patterns->lists[kind];
	struct str method, path;
	const char *wrong;
	size_t used = 0;

	wrong = split(kind, str_equal(text, STR("*")) ? STR("* *") : str_trim(text), &method,
		      &path);
	if (wrong)
		return wrong;
	while (list[used])
		used += strlen(list + used) + 1;
	if (used + method.len + path.len + 4 > REQUEST_PATTERNS_SIZE)
		return "the patterns of this option exceed 8 KiB; combine some with *";
	memcpy(list + used, method.at, method.len);
	decode(path, true, list + used + method.len + 1);
	return NULL;
}

/* Three zeros end a method, its path and the list. Adding leaves them. */
void request_patterns_terminate(struct request_patterns *patterns)
{
	for (enum pattern_kind kind = 0; kind < PATTERN_NONE; kind++)
		memset(patterns->lists[kind] + REQUEST_PATTERNS_SIZE - 3, 0, 3);
}

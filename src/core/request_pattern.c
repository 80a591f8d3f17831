/* Reads and matches `METHOD /path` globs (see request_pattern.h). */
#include "core/request_pattern.h"

#include "core/name_words.h"
#include "core/path.h"
#include "core/text.h"

#include <fnmatch.h>
#include <stdio.h>

enum { NAME_SIZE = 1024 };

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

static void spell(struct pattern_subject *subject)
{
	struct fingerprint_error unused;
	struct str normal;
	char *room;

	if (subject->is_spelled)
		return;
	subject->is_spelled = true;
	if (path_normalise_unrouted(subject->path, subject->mem, &normal, &unused) != 0)
		return;
	room = arena_alloc(subject->mem, 2 * (normal.len + 1));
	if (!room)
		return;
	subject->plain = decode(normal, false, room);
	subject->loose = loosen(room, room + normal.len + 1);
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

static bool name_matches(const char *glob, struct str name, int flags)
{
	char text[NAME_SIZE];

	snprintf(text, sizeof(text), "%.*s", STR_ARG(str_cut(name, sizeof(text) - 1)));
	return fnmatch(glob, text, flags) == 0;
}

static bool operations_match(const char *glob, struct operation_names names)
{
	struct str name;

	while (names.kind && names.kind != OPERATIONS_HIDDEN &&
	       operation_names_next(&names, &name)) {
		if (name_matches(glob, name, FNM_CASEFOLD))
			return true;
	}
	return names.kind == OPERATIONS_HIDDEN;
}

/* Like an action's route, a glob is resembled by a path that adds a format such as .json. */
static enum pattern_fit path_fit(const char *glob, const struct pattern_subject *path)
{
	char loose[REQUEST_PATTERNS_SIZE];
	const char *dot;

	if (!path->plain)
		return FIT_RESEMBLES;
	if (fnmatch(glob, path->plain, 0) == 0 ||
	    (fnmatch(loosen(glob, loose), path->loose, 0) == 0 && !strpbrk(path->plain, ";%")))
		return FIT_EXACT;
	dot = strrchr(path->loose, '.');
	if (dot && !strchr(dot, '/') &&
	    name_matches(loose, str_of(path->loose, (size_t)(dot - path->loose)), FNM_CASEFOLD))
		return FIT_RESEMBLES;
	return fnmatch(loose, path->loose, FNM_CASEFOLD) == 0 ? FIT_RESEMBLES : FIT_NONE;
}

enum pattern_fit pattern_fit(const char *pattern, struct pattern_subject *subject)
{
	const struct operation_names *names = &subject->operations;
	const char *glob = pattern_glob(pattern);

	if (str_equal(subject->method, STR(PATTERN_TOOL))) {
		if (strcmp(pattern, PATTERN_TOOL) != 0)
			return FIT_NONE;
		if (name_matches(glob, subject->path, 0))
			return FIT_EXACT;
		return name_matches(glob, str_trim(subject->path), FNM_CASEFOLD) ? FIT_RESEMBLES
										 : FIT_NONE;
	}
	if (strcmp(pattern, PATTERN_OPERATION) == 0) {
		if (names->kind == OPERATIONS_ONE && name_matches(glob, names->text, 0))
			return FIT_EXACT;
		return operations_match(glob, *names) ? FIT_RESEMBLES : FIT_NONE;
	}
	if (!method_matches(pattern, subject->method))
		return FIT_NONE;
	spell(subject);
	return path_fit(glob, subject);
}

static const char *check_method(struct str method)
{
	if (!text_is_token(method) || (method.len > 1 && str_find(method, '*') < method.len) ||
	    str_find(method, '|') < method.len)
		return "start it with one method, or with * for every method that writes";
	if (request_method_is_safe(method) && !str_equal_nocase(method, STR("GET")))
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
static const char *split(struct str text, struct str *method, struct str *path)
{
	bool is_tool = str_starts_with(text, STR(PATTERN_TOOL));
	bool is_name = is_tool || str_starts_with(text, STR(PATTERN_OPERATION));
	const char *wrong;

	*method = str_of(text.at, is_name ? str_find(text, ':') + 1 : str_find(text, ' '));
	*path = str_trim(str_from_index(text, method->len));
	if (is_name && path->len && !memchr(path->at, ' ', path->len) &&
	    !memchr(path->at, '\0', path->len))
		return NULL;
	if (is_name)
		return is_tool ? "give one tool's name or a glob, such as 'tool:create_*'"
			       : "give one operation's name or a glob, such as 'op:SendMessage'";
	if (!path->len)
		return "give a method and a path, such as 'POST /repos/*/issues', or an MCP tool, "
		       "such as 'tool:create_issue'";
	wrong = check_method(*method);
	return wrong ? wrong : check_path(*path);
}

const char *pattern_read(struct str text, char out[REQUEST_PATTERNS_SIZE])
{
	struct str method, path;
	const char *wrong;

	wrong = split(str_equal(text, STR("*")) ? STR("* *") : str_trim(text), &method, &path);
	if (wrong)
		return wrong;
	if (method.len + path.len + 4 > REQUEST_PATTERNS_SIZE)
		return "the pattern exceeds 8 KiB; shorten it with *";
	snprintf(out, REQUEST_PATTERNS_SIZE, "%.*s", STR_ARG(method));
	decode(path, true, out + method.len + 1);
	return NULL;
}

/* Finds `cafile` where npm does: in the environment, the project's .npmrc, then the user's. */
#include "proxy/process/npm.h"

#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

enum { NPMRC_MAX = 64 * 1024 };

static const char *variable(const char *lower, const char *upper)
{
	const char *value = getenv(lower);

	value = value && value[0] ? value : getenv(upper);
	return value && value[0] ? value : NULL;
}

struct str npm_find_cafile(struct str text)
{
	struct str line, value = STR("");

	while (str_split(&text, '\n', &line)) {
		line = str_cut(line, str_find(line, '\r'));
		if (str_equal(str_trim(str_cut(line, str_find(line, '='))), STR("cafile")))
			value = str_trim(str_from_index(line, str_find(line, '=') + 1));
	}
	if (value.len >= 2 && (value.at[0] == '"' || value.at[0] == '\'') &&
	    value.at[value.len - 1] == value.at[0])
		return str_of(value.at + 1, value.len - 2);
	return value;
}

static bool read_npmrc(const char *path, const char *home, char out[PATH_MAX])
{
	int fd = open(path, O_RDONLY | O_NONBLOCK | O_CLOEXEC);
	char text[NPMRC_MAX];
	ssize_t len = fd < 0 ? 0 : read(fd, text, sizeof(text));
	struct str value = npm_find_cafile(str_of(text, len > 0 ? (size_t)len : 0));
	bool is_in_home = str_starts_with(value, STR("~/"));

	if (fd >= 0)
		close(fd);
	return value.len &&
	       snprintf(out, PATH_MAX, "%s%.*s", is_in_home ? home : "",
			STR_ARG(str_from_index(value, is_in_home))) < PATH_MAX &&
	       access(out, R_OK) == 0;
}

void npm_export_cafile(void)
{
	const char *named = variable("npm_config_cafile", "NPM_CONFIG_CAFILE");
	const char *user = variable("npm_config_userconfig", "NPM_CONFIG_USERCONFIG");
	const char *home = getenv("HOME");
	char cafile[PATH_MAX], usual[PATH_MAX];

	home = home ? home : "";
	snprintf(usual, sizeof(usual), "%s/.npmrc", home);
	if (named)
		snprintf(cafile, sizeof(cafile), "%s", named);
	else if (!read_npmrc(".npmrc", home, cafile) &&
		 !read_npmrc(user ? user : usual, home, cafile))
		return;
	setenv("npm_config_cafile", cafile, 1);
	setenv("NPM_CONFIG_CAFILE", cafile, 1);
}

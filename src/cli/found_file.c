/*
 * Finds the project's file, and asks before an untrusted one is loaded (see found_file.h).
 *
 * A file can start programs and send variables and credentials elsewhere, and it comes with any
 * checkout. config/trust/ judges its content. This judges what is around it.
 */
#include "cli/found_file.h"

#include "attach/client.h"
#include "base/shell_word.h"
#include "cli/command.h"
#include "config/settings.h"
#include "config/store_variables.h"
#include "config/version.h"

#include <dirent.h>
#include <libgen.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>
#include <uv.h>

static bool has_entry(const char *directory, const char *name, struct stat *out)
{
	char path[PATH_MAX + NAME_MAX];

	snprintf(path, sizeof(path), "%s/%s", directory, name);
	return lstat(path, out) == 0;
}

const char *found_file(void)
{
	static char file[PATH_MAX];
	char here[PATH_MAX], given[PATH_MAX], home[PATH_MAX] = "", *end = file;
	struct stat unused;

	if (has_entry(".", LOCAL_FILE, &unused))
		return "./" LOCAL_FILE;
	if (!getcwd(here, sizeof(here)))
		return NULL;
	if (uv_os_homedir(given, &(size_t){sizeof(given)}) != 0 || !realpath(given, home))
		home[0] = '\0';
	while (strcmp(here, "/") != 0 && strcmp(here, home) != 0 &&
	       !has_entry(here, ".git", &unused) &&
	       end + sizeof("../" LOCAL_FILE) < file + PATH_MAX) {
		dirname(here);
		end = stpcpy(end, "../");
		if (strcmp(here, home) != 0 && has_entry(here, LOCAL_FILE, &unused)) {
			memcpy(end, LOCAL_FILE, sizeof(LOCAL_FILE));
			return file;
		}
	}
	return NULL;
}

bool found_file_data(const char *file, char out[PATH_MAX])
{
	char data[PATH_MAX], path[PATH_MAX];
	struct str directory = str_of(file, (size_t)(strrchr(file, '/') + 1 - file));

	if (!file_version_2_data(file, data, sizeof(data))) {
		if (!file_is_version_2(file, NULL))
			return false;
		snprintf(data, sizeof(data), LOCAL_DIRECTORY);
	}
	if (data[0] == '/' || str_equal(directory, STR("./")))
		directory.len = 0;
	return snprintf(path, PATH_MAX, "%.*s%s", STR_ARG(directory), data) < PATH_MAX &&
	       snprintf(out, PATH_MAX, "%s", store_variables_directory(path, path)) < PATH_MAX;
}

/* Git cannot store a mode, so what it checks out is readable by all. */
static bool has_private(const char *directory, const char *name)
{
	struct stat status;

	return has_entry(directory, name, &status) && !(status.st_mode & S_IROTH);
}

/* A first run makes those files before it records the directory's path. */
static bool has_content(const char *data)
{
	DIR *directory = opendir(data);
	const struct dirent *entry;
	bool has_it = false;

	while (directory && !has_it && (entry = readdir(directory)))
		has_it = entry->d_name[0] != '.' && strcmp(entry->d_name, "lost+found") != 0 &&
			 strcmp(entry->d_name, ATTACH_FILE) != 0 &&
			 !str_starts_with(str_from(entry->d_name), STR(STORE_DIRECTORY_PREFIX));
	if (directory)
		closedir(directory);
	return has_it;
}

bool found_data_is_foreign(const char *data)
{
	struct attach_hello unused;

	return has_content(data) &&
	       !(has_private(data, ATTACH_FILE) && attach_background_config(data, &unused));
}

static bool is_outside(const char *data, const char *file)
{
	char paths[2][PATH_MAX];

	return realpath(data, paths[0]) && realpath(file, paths[1]) &&
	       !str_starts_with(str_from(paths[0]), str_from(dirname(paths[1])));
}

/* Why even harmless settings need the user's consent; or NULL. */
static const char *find_objection(const char *file, const char *named_data, bool is_remembered)
{
	static const char foreign[] = "its data directory has files from elsewhere";
	char path[PATH_MAX], data[PATH_MAX];
	struct stat status;

	if (is_remembered)
		return found_data_is_foreign(named_data) ? foreign : NULL;
	if (lstat(file, &status) == 0 && status.st_uid != geteuid() && status.st_uid != 0)
		return "it is another user's";
	/* A store has results to replay and writes to send. `serve` leaves no ATTACH_FILE. */
	if (!named_data && realpath(file, path) && found_file_data(path, data) &&
	    found_data_is_foreign(data) && !(is_outside(data, file) && has_private(data, "keys")))
		return foreign;
	return NULL;
}

bool found_file_is_trusted(const char *file, const char *data, char why[FOUND_WHY_SIZE])
{
	const struct settings_trust trust = {FILE_FOUND, data, find_objection(file, data, false)};
	[[gnu::cleanup(settings_report_fini)]] struct settings_report report = {};

	if (settings_check_trust(file, &trust, &report))
		return true;
	snprintf(why, FOUND_WHY_SIZE, "%s in line %zu", report.untrusted.what,
		 report.untrusted.line);
	return false;
}

int found_file_confirm(const char *file, const char *data, bool is_remembered)
{
	struct settings_trust trust = {.origin = FILE_FOUND, .data = data};
	bool is_terminal = isatty(STDIN_FILENO) && isatty(STDERR_FILENO), is_trusted;
	[[gnu::cleanup(settings_report_fini)]] struct settings_report report = {};
	struct hash content;
	char path[PATH_MAX];

	if (!realpath(file, path))
		return EXIT_DONE; /* the load reports it */
	trust.objection = find_objection(file, data, is_remembered);
	is_trusted = settings_check_trust(path, &trust, &report);
	content = report.untrusted_content;
	trust.accepted = &content;
	if (!is_trusted) {
		command_message("%s:%zu: %s", file, report.untrusted.line, report.untrusted.what);
		is_trusted = is_terminal && command_confirm("Trust this file's present content?") &&
			     settings_check_trust(path, &trust, &report);
	}
	if (!is_trusted && is_remembered)
		command_message("review it, then name it once: counterfoil run --config %s --data "
				"%s -- true",
				SHELL_WORD(file), SHELL_WORD(data));
	else if (!is_trusted)
		command_message("review it, then add --config %s", SHELL_WORD(file));
	return is_trusted ? EXIT_DONE : EXIT_USAGE;
}

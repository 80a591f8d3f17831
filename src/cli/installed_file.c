/*
 * Keeps and chooses the copies of installed files (see installed_file.h).
 *
 * Each file has a directory that is named after its path, with the copy and a link to the original.
 * Only content that a load has admitted is copied, so a copy needs no trust of its own.
 */
#include "cli/installed_file.h"

#include "base/file_io.h"
#include "base/hash.h"
#include "base/shell_word.h"
#include "cli/command.h"
#include "cli/found_file.h"
#include "cli/local_gateway.h"
#include "config/project.h"
#include "mcp/install/host_file.h"

#include <errno.h>
#include <fcntl.h>
#include <glob.h>
#include <stdlib.h>
#include <unistd.h>

#define COPIES "/.local/state/counterfoil/installed"
#define LINK   "original"

enum { NAME_SIZE = 64 };

/* False without a home directory. */
static bool locate(const char *file, const char *name, char out[PATH_MAX])
{
	char suffix[sizeof(COPIES) + NAME_SIZE];

	snprintf(suffix, sizeof(suffix), COPIES "/%016llx/%s",
		 (unsigned long long)hash_to_int(str_from(file)), name);
	return host_location_directory(&(struct host_location){.directory = suffix}, out);
}

static bool has_copy(const char *file, char out[PATH_MAX])
{
	return locate(file, LOCAL_FILE, out) && access(out, R_OK) == 0;
}

bool installed_file_keep(const char *file, const struct settings *settings)
{
	char copy[PATH_MAX], folder[PATH_MAX], link[PATH_MAX], draft[PATH_MAX];
	struct host_file original;
	bool had_copy = has_copy(file, copy);
	int fd = -1;

	if (had_copy && !settings_file_has_changed(settings, copy))
		return false;
	if (!host_file_read(file, &original) && locate(file, "", folder) &&
	    locate(file, LINK, link) && locate(file, "draft-XXXXXX", draft) &&
	    local_make_directory(folder) == EXIT_DONE &&
	    (symlink(file, link) == 0 || errno == EEXIST))
		fd = mkostemp(draft, O_CLOEXEC);
	if (fd >= 0 && !(file_write_all(fd, buf_str(&original.content)) && fsync(fd) == 0 &&
			 !settings_file_has_changed(settings, draft) && rename(draft, copy) == 0))
		unlink(draft);
	if (fd >= 0)
		close(fd);
	host_file_fini(&original);
	return had_copy;
}

/* The wrapper's own load reports any error. */
static void refresh(const char *file, const char *data)
{
	const struct settings_override found = {.is_background = true, .trust = {FILE_FOUND, data}};
	[[gnu::cleanup(settings_report_fini)]] struct settings_report unused = {};
	struct settings *settings = NULL;

	if (settings_load(file, &found, &settings, &unused) == 0)
		installed_file_keep(file, settings);
	settings_free(settings);
}

/* A relative `data` starts beside the original. False: it is gone, so a retry would be sent. */
static bool find_data(const char *file, const char *copy, const char **data)
{
	static char path[2 * PATH_MAX];
	struct str folder = str_of(copy, strlen(copy) - strlen(LOCAL_FILE));
	const char *slash = strrchr(file, '/');
	char own[PATH_MAX];

	if (*data || !found_file_data(copy, own) || !str_starts_with(str_from(own), folder))
		return true;
	snprintf(path, sizeof(path), "%.*s%s", slash ? (int)(slash + 1 - file) : 0, file,
		 own + folder.len);
	*data = access(path, F_OK) == 0 ? path : NULL;
	return *data != NULL;
}

int installed_file_choose(const char **file, const char **data, const char *host_file,
			  struct attach_hello *hello)
{
	static char copy[PATH_MAX];
	char *refusal = hello->write_refusal, why[FOUND_WHY_SIZE];
	bool is_gone = access(*file, F_OK) != 0 && (errno == ENOENT || errno == ENOTDIR);
	bool is_trusted = is_gone || found_file_is_trusted(*file, *data, why), has_data;

	hello->is_found = true;
	if (is_trusted && !is_gone)
		refresh(*file, *data);
	if (!is_trusted) {
		snprintf(refusal, sizeof(hello->write_refusal),
			 "Write tools are refused. %s is %s. The user must review it, run "
			 "`counterfoil mcp install --config %s%s%s`, and restart the host.",
			 *file, why, SHELL_WORD(*file), host_file ? " " : "",
			 host_file ? SHELL_WORD(host_file) : "");
		command_message("%s", refusal);
	}
	if ((is_trusted && !is_gone) || !has_copy(*file, copy))
		return is_trusted ? EXIT_DONE : EXIT_USAGE;
	has_data = find_data(*file, copy, data);
	if (is_gone && !has_data)
		snprintf(refusal, sizeof(hello->write_refusal),
			 "Write tools are refused. %s is gone, with its record of earlier writes. "
			 "The user must restore both, or run counterfoil mcp uninstall.",
			 *file);
	if (is_gone)
		command_message("%s is gone, so its copy %s applies", *file, copy);
	hello->is_found = false;
	*file = copy;
	return EXIT_DONE;
}

static void warn_of_host(void *gone, const char *host, const char *path)
{
	struct host_file file;
	char copy[PATH_MAX];

	if (!host_file_read(path, &file) && str_contains(buf_str(&file.content), str_from(gone)) &&
	    has_copy(gone, copy))
		command_message("warning: %s is gone, so the servers in %s use its copy. To edit "
				"their rules, copy %s elsewhere, and give that to mcp install "
				"--config",
				(const char *)gone, path, copy);
	host_file_fini(&file);
}

void installed_file_warn(void)
{
	char pattern[PATH_MAX], file[PATH_MAX];
	glob_t folders;

	if (!host_location_directory(&(struct host_location){.directory = COPIES "/*"}, pattern) ||
	    glob(pattern, 0, NULL, &folders) != 0)
		return;
	for (size_t i = 0; i < folders.gl_pathc; i++) {
		char link[PATH_MAX];
		ssize_t len;

		snprintf(link, sizeof(link), "%s/" LINK, folders.gl_pathv[i]);
		len = readlink(link, file, sizeof(file) - 1);
		if (len <= 0 || access(link, F_OK) == 0)
			continue;
		file[len] = '\0';
		host_files_find(true, warn_of_host, file);
	}
	globfree(&folders);
}

/* The files of MCP hosts (see host_file.h). They hold secrets, so no copy is left behind. */
#include "mcp/install/host_file.h"

#include "base/err.h"
#include "base/exec.h"
#include "base/file_io.h"

#include <errno.h>
#include <fcntl.h>
#include <fnmatch.h>
#include <glob.h>
#include <signal.h>
#include <sodium.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/wait.h>
#include <sys/xattr.h>
#include <unistd.h>
#include <uv.h>

#define ACL_ATTRIBUTE "system.posix_acl_access"

enum { ACL_MAX = 8192, FOUND_MAX = 256 };

/* Below an editor's directory. */
#define CLINE_FILE "User/globalStorage/saoudrizwan.claude-dev/settings/cline_mcp_settings.json"
#define ROO_FILE   "User/globalStorage/rooveterinaryinc.roo-cline/settings/mcp_settings.json"

const struct host_facts host_facts[HOST_KINDS] = {
	[HOST_UNKNOWN] = {NULL, "${*"},
	[HOST_CLAUDE_CODE] = {"Claude Code", "${*"},
	[HOST_CLAUDE_DESKTOP] = {"Claude Desktop", ""},
	[HOST_CURSOR] = {"Cursor", "${*"},
	[HOST_VS_CODE] = {"VS Code", "${*"},
	[HOST_GEMINI] = {"Gemini CLI", "${*"},
	[HOST_CODEX] = {"Codex", ""},
	[HOST_OPENCODE] = {"opencode", "{env:* {file:*", .reads_parents = true},
	[HOST_ZED] = {"Zed", ""},
	[HOST_ANTIGRAVITY] = {"Antigravity", ""},
	[HOST_WINDSURF] = {"Windsurf", "${*"},
	[HOST_CLINE] = {"Cline", "${env:*"},
	[HOST_ROO_CODE] = {"Roo Code", "${env:* ${workspaceFolder}*"},
};

/* A project's pattern has no wildcard. Windsurf is also called Devin Desktop. */
static const struct host_location locations[] = {
	{HOST_CLAUDE_CODE, "CLAUDE_CONFIG_DIR", "", ".claude.json"},
	{HOST_CLAUDE_DESKTOP, "XDG_CONFIG_HOME", "/.config", "Claude/claude_desktop_config.json"},
	{HOST_CURSOR, NULL, "", ".cursor/mcp.json"},
	{HOST_VS_CODE, "XDG_CONFIG_HOME", "/.config", "Code/User/mcp.json"},
	{HOST_VS_CODE, "XDG_CONFIG_HOME", "/.config", "Code/User/profiles/*/mcp.json"},
	{HOST_VS_CODE, "XDG_CONFIG_HOME", "/.config", "Code - Insiders/User/mcp.json"},
	{HOST_VS_CODE, "XDG_CONFIG_HOME", "/.config", "Code - Insiders/User/profiles/*/mcp.json"},
	{HOST_VS_CODE, "XDG_CONFIG_HOME", "/.config", "VSCodium/User/mcp.json"},
	{HOST_VS_CODE, "XDG_CONFIG_HOME", "/.config", "VSCodium/User/profiles/*/mcp.json"},
	{HOST_VS_CODE, NULL, "", ".vscode-server/data/User/mcp.json"},
	{HOST_VS_CODE, "COPILOT_HOME", "/.copilot", "mcp-config.json"},
	{HOST_GEMINI, "GEMINI_CLI_HOME", "", ".gemini/settings.json"},
	{HOST_CODEX, "CODEX_HOME", "/.codex", "config.toml"},
	{HOST_OPENCODE, "XDG_CONFIG_HOME", "/.config", "opencode/opencode.json"},
	{HOST_OPENCODE, "XDG_CONFIG_HOME", "/.config", "opencode/opencode.jsonc"},
	{HOST_OPENCODE, "XDG_CONFIG_HOME", "/.config", "opencode/config.json"},
	{HOST_OPENCODE, "OPENCODE_CONFIG", NULL, NULL},
	{HOST_OPENCODE, "OPENCODE_CONFIG_DIR", NULL, "opencode.json"},
	{HOST_OPENCODE, "OPENCODE_CONFIG_DIR", NULL, "opencode.jsonc"},
	{HOST_ZED, "XDG_CONFIG_HOME", "/.config", "zed/settings.json"},
	{HOST_ANTIGRAVITY, NULL, "", ".gemini/config/mcp_config.json"},
	{HOST_ANTIGRAVITY, NULL, "", ".gemini/antigravity/mcp_config.json"},
	{HOST_WINDSURF, NULL, "", ".codeium/windsurf/mcp_config.json"},
	{HOST_WINDSURF, NULL, "", ".codeium/mcp_config.json"},
	{HOST_WINDSURF, "XDG_CONFIG_HOME", "/.config", "devin/mcp_config.json"},
	{HOST_CLINE, "CLINE_DIR", "/.cline", "data/settings/cline_mcp_settings.json"},
	{HOST_CLINE, "CLINE_DATA_DIR", NULL, "settings/cline_mcp_settings.json"},
	{HOST_CLINE, "CLINE_MCP_SETTINGS_PATH", NULL, NULL},
	{HOST_CLINE, "XDG_CONFIG_HOME", "/.config", "*/" CLINE_FILE},
	{HOST_CLINE, NULL, "", ".*-server/data/" CLINE_FILE},
	{HOST_ROO_CODE, "XDG_CONFIG_HOME", "/.config", "*/" ROO_FILE},
	{HOST_ROO_CODE, NULL, "", ".*-server/data/" ROO_FILE},
	{HOST_CLAUDE_CODE, NULL, NULL, ".mcp.json"},
	{HOST_CURSOR, NULL, NULL, ".cursor/mcp.json"},
	{HOST_VS_CODE, NULL, NULL, ".vscode/mcp.json"},
	{HOST_GEMINI, NULL, NULL, ".gemini/settings.json"},
	{HOST_CODEX, NULL, NULL, ".codex/config.toml"},
	{HOST_OPENCODE, NULL, NULL, "opencode.json"},
	{HOST_OPENCODE, NULL, NULL, "opencode.jsonc"},
	{HOST_OPENCODE, NULL, NULL, ".opencode/opencode.json"},
	{HOST_OPENCODE, NULL, NULL, ".opencode/opencode.jsonc"},
	{HOST_ZED, NULL, NULL, ".zed/settings.json"},
	{HOST_ANTIGRAVITY, NULL, NULL, ".agents/mcp_config.json"},
	{HOST_WINDSURF, NULL, NULL, ".devin/mcp_config.json"},
	{HOST_ROO_CODE, NULL, NULL, ".roo/mcp.json"},
};

bool host_location_directory(const struct host_location *location, char out[PATH_MAX])
{
	const char *base = location->variable ? getenv(location->variable) : NULL;
	size_t size = PATH_MAX;

	if (!location->directory && !location->variable)
		base = ".";
	if (base && base[0])
		return snprintf(out, PATH_MAX, "%s", base) < PATH_MAX;
	if (!location->directory || uv_os_homedir(out, &size) != 0 || !out[0])
		return false;
	return (size_t)snprintf(out + size, PATH_MAX - size, "%s", location->directory) <
	       PATH_MAX - size;
}

/* False: it is too long. */
static bool write_pattern(const char *directory, const char *pattern, struct buf *out)
{
	for (const char *at = directory; *at; at++)
		buf_printf(out, "%s%c", strchr("*?[]\\", *at) ? "\\" : "", *at);
	if (pattern)
		buf_printf(out, "/%s", pattern);
	return buf_append_byte(out, '\0') == 0;
}

static bool is_same_file(const struct stat *a, const struct stat *b)
{
	return a->st_dev == b->st_dev && a->st_ino == b->st_ino;
}

/* A project's file is also the user's when the working directory is the home directory. */
static bool is_new(const char *path, const struct buf *seen)
{
	const struct stat *earlier = (const void *)seen->at;
	struct stat status;

	if (stat(path, &status) != 0)
		return false;
	for (size_t i = 0; i < seen->len / sizeof(status); i++) {
		if (is_same_file(&earlier[i], &status))
			return false;
	}
	return true;
}

struct search {
	void (*found)(void *owner, const char *host, const char *path);
	void *owner;
	struct buf seen;
	bool is_above; /* the working directory */
};

/* Anyone can put a file into a shared directory such as /tmp, and `mcp init` runs its commands. */
static bool is_own(const char *path)
{
	struct stat link, target;

	return lstat(path, &link) == 0 && link.st_uid == geteuid() && stat(path, &target) == 0 &&
	       target.st_uid == geteuid();
}

static void search_in(struct search *search, const struct host_location *location,
		      const char *directory)
{
	[[gnu::cleanup(buf_fini)]] struct buf pattern = {.max = PATH_MAX};
	glob_t paths;

	if (!write_pattern(directory, location->pattern, &pattern) ||
	    glob(pattern.at, 0, NULL, &paths) != 0)
		return;
	for (size_t n = 0; n < paths.gl_pathc; n++) {
		char target[PATH_MAX];
		const char *path =
			location->kind ? paths.gl_pathv[n] : realpath(paths.gl_pathv[n], target);
		struct stat status;

		if (!path || !is_new(path, &search->seen) || (search->is_above && !is_own(path)))
			continue;
		search->found(search->owner, host_facts[location->kind].name, path);
		/* Only now, because an edit gives the file a new inode. */
		if (stat(path, &status) == 0)
			buf_append(&search->seen, &status, sizeof(status));
	}
	globfree(&paths);
}

static void search_parents(struct search *search, const struct host_location *location)
{
	char directory[PATH_MAX], *slash;

	if (!getcwd(directory, sizeof(directory)))
		return;
	search->is_above = true;
	while ((slash = strrchr(directory, '/'))) {
		*slash = '\0';
		search_in(search, location, directory);
	}
	search->is_above = false;
}

void host_files_find(bool adds_named,
		     void (*found)(void *owner, const char *host, const char *path), void *owner)
{
	static const struct host_location named = {.directory = HOST_MARKS, .pattern = "*"};
	size_t count = sizeof(locations) / sizeof(locations[0]);
	struct search search = {found, owner, {.max = FOUND_MAX * sizeof(struct stat)}};

	for (size_t i = 0; i < count + adds_named; i++) {
		const struct host_location *location = i < count ? &locations[i] : &named;
		char directory[PATH_MAX];

		if (host_location_directory(location, directory))
			search_in(&search, location, directory);
		if (!location->directory && !location->variable &&
		    host_facts[location->kind].reads_parents)
			search_parents(&search, location);
	}
	buf_fini(&search.seen);
}

/* Of a location that only a variable gives. */
static bool is_at(const struct host_location *location, const char *path)
{
	char base[PATH_MAX], whole[2 * PATH_MAX];
	struct stat own, named;

	if (!host_location_directory(location, base))
		return false;
	snprintf(whole, sizeof(whole), "%s/%s", base, location->pattern ? location->pattern : "");
	return stat(path, &own) == 0 && stat(location->pattern ? whole : base, &named) == 0 &&
	       is_same_file(&own, &named);
}

void host_file_place(const char *path, struct host_place *out)
{
	char folder[PATH_MAX], home[PATH_MAX], whole[2 * PATH_MAX], pattern[PATH_MAX];
	const char *name = strrchr(path, '/') ? strrchr(path, '/') + 1 : path;
	enum host_kind named = HOST_UNKNOWN;
	size_t longest = 0;

	*out = (struct host_place){0};
	snprintf(whole, sizeof(whole), "%.*s.", (int)(name - path), path);
	snprintf(whole, sizeof(whole), "%s/%s", realpath(whole, folder) ? folder : "", name);
	if (!getenv("HOME") || !realpath(getenv("HOME"), home))
		home[0] = '\0';
	for (size_t i = 0; i < sizeof(locations) / sizeof(locations[0]); i++) {
		size_t end;

		if (!locations[i].directory && locations[i].variable) {
			named = is_at(&locations[i], path) ? locations[i].kind : named;
			continue;
		}
		end = strlen(whole) - strlen(locations[i].pattern) - 1;
		snprintf(pattern, sizeof(pattern), "*/%s", locations[i].pattern);
		if (strlen(pattern) < longest || fnmatch(pattern, whole, 0) != 0)
			continue;
		longest = strlen(pattern);
		if (!locations[i].directory && end && end < PATH_MAX) {
			snprintf(out->workspace, PATH_MAX, "%.*s", (int)end, whole);
			/* In the home directory, that path may be the one of the user's file. */
			out->is_projects = !out->kind || strcmp(out->workspace, home) != 0;
		}
		out->kind = locations[i].kind;
	}
	if (named)
		*out = (struct host_place){named, .needs_variable = named != out->kind};
	if (!out->is_projects && !getcwd(out->workspace, PATH_MAX))
		snprintf(out->workspace, PATH_MAX, "/");
}

bool host_file_is_tracked(const char *real_path)
{
	const char *name = strrchr(real_path, '/') + 1;
	char folder[PATH_MAX];
	const char *const command[] = {"git",	   "--literal-pathspecs",
				       "-c",	   "core.fsmonitor=",
				       "-C",	   folder,
				       "ls-files", "--error-unmatch",
				       "--",	   name,
				       NULL};
	int status = -1;
	pid_t child;

	snprintf(folder, sizeof(folder), "%.*s", (int)(name - real_path), real_path);
	child = fork();
	if (child == 0) {
		int null = open("/dev/null", O_RDWR);

		for (int fd = 0; fd <= STDERR_FILENO; fd++)
			dup2(null, fd);
		exec_command((char *const *)command, environ);
		execv("/usr/bin/git", (char *const *)command);
		_exit(1);
	}
	return child > 0 && waitpid(child, &status, 0) == child && status == 0;
}

/* Every edition has this layout, also with --user-data-dir. A remote server's files stay there. */
bool host_file_may_be_synced(const char *path)
{
	static const char *const patterns[] = {"*/User/mcp.json", "*/User/profiles/*/mcp.json",
					       "*/User/settings.json",
					       "*/User/profiles/*/settings.json"};

	for (size_t i = 0; i < sizeof(patterns) / sizeof(patterns[0]); i++) {
		if (fnmatch(patterns[i], path, 0) == 0)
			return fnmatch("*/.*-server*/data/User/*", path, 0) != 0;
	}
	return false;
}

const char *host_file_read(const char *path, struct host_file *out)
{
	[[gnu::cleanup(file_close)]] int fd =
		realpath(path, out->path) ? open(out->path, O_RDONLY | O_NONBLOCK | O_CLOEXEC) : -1;
	int r;

	buf_init(&out->content, HOST_FILE_MAX);
	if (fd < 0 || fstat(fd, &out->status) != 0)
		return strerror(errno);
	if (!S_ISREG(out->status.st_mode))
		return "it is not a regular file";
	r = file_read_all(fd, &out->content);
	if (r == FAIL_LIMIT)
		return "it is larger than 128 MiB";
	if (r == FAIL_MEMORY)
		return "there is not enough memory; free some, or raise the limit (ulimit -v)";
	return r != 0 ? strerror(errno) : NULL;
}

static bool copy_permissions(const struct host_file *file, int fd)
{
	char acl[ACL_MAX];
	ssize_t len = getxattr(file->path, ACL_ATTRIBUTE, acl, sizeof(acl));

	if (len <= 0)
		fremovexattr(fd, ACL_ATTRIBUTE); /* one inherited from the directory */
	return fchown(fd, file->status.st_uid, file->status.st_gid) == 0 &&
	       (len <= 0 || fsetxattr(fd, ACL_ATTRIBUTE, acl, (size_t)len, 0) == 0) &&
	       fchmod(fd, file->status.st_mode & ~(mode_t)S_IFMT) == 0;
}

static bool is_unchanged(const struct host_file *file)
{
	const struct stat *old = &file->status;
	struct stat now;

	return stat(file->path, &now) == 0 && is_same_file(&now, old) &&
	       now.st_size == old->st_size && now.st_mtim.tv_sec == old->st_mtim.tv_sec &&
	       now.st_mtim.tv_nsec == old->st_mtim.tv_nsec;
}

/* A file without a name vanishes with the process, even after SIGKILL. NFS has no such files. */
static int open_unnamed(const char *beside)
{
	char folder[PATH_MAX];

	snprintf(folder, sizeof(folder), "%.*s", (int)(strrchr(beside, '/') + 1 - beside), beside);
	return access("/proc/self/fd", X_OK) == 0
		       ? open(folder, O_TMPFILE | O_WRONLY | O_CLOEXEC, S_IRUSR | S_IWUSR)
		       : -1;
}

static bool give_name(int fd, const char *name)
{
	char link[sizeof("/proc/self/fd/2147483647")];

	snprintf(link, sizeof(link), "/proc/self/fd/%d", fd);
	return linkat(AT_FDCWD, link, AT_FDCWD, name, AT_SYMLINK_FOLLOW) == 0;
}

static const char *replace(const struct host_file *file, struct str content)
{
	char temporary[PATH_MAX + sizeof(".12345678")];
	const char *error = NULL;
	int fd = open_unnamed(file->path);
	bool has_name = fd < 0;

	snprintf(temporary, sizeof(temporary), "%s.%08x", file->path, randombytes_random());
	if (has_name)
		fd = open(temporary, O_CREAT | O_EXCL | O_WRONLY | O_CLOEXEC, S_IRUSR | S_IWUSR);
	if (fd < 0)
		return strerror(errno);
	if (!copy_permissions(file, fd) || !file_write_all(fd, content) || fsync(fd) != 0)
		error = strerror(errno);
	else if (!is_unchanged(file))
		error = "another program changed it meanwhile; quit the host and try again";
	if (!error && !has_name)
		has_name = give_name(fd, temporary);
	if (!error && (!has_name || rename(temporary, file->path) != 0))
		error = strerror(errno);
	if (error && has_name)
		unlink(temporary);
	close(fd);
	return error;
}

/* A signal waits until the copy has replaced the file, or is gone. */
const char *host_file_replace(const struct host_file *file, struct str content)
{
	sigset_t all, before;
	const char *error;

	if (access(file->path, W_OK) != 0)
		return strerror(errno);
	if (file->status.st_nlink > 1)
		return "replacing it would detach its other hard links; use symbolic links";
	sigfillset(&all);
	pthread_sigmask(SIG_BLOCK, &all, &before);
	error = replace(file, content);
	pthread_sigmask(SIG_SETMASK, &before, NULL);
	return error;
}

void host_file_fini(struct host_file *file)
{
	buf_fini(&file->content);
}

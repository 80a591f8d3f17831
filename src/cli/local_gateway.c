/* The per-user data directory and its background gateway (see local_gateway.h). */
#include "cli/local_gateway.h"

#include "base/directory.h"
#include "base/shell_word.h"
#include "base/terminal.h"
#include "cli/command.h"
#include "cli/serve_store.h"
#include "config/settings.h"
#include "config/store_variables.h"
#include "config/version.h"
#include "store/cluster/cluster.h"
#include "store/sqlite/look.h"
#include "store/store.h"

#include <errno.h>
#include <fcntl.h>
#include <glob.h>
#include <stdlib.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>
#include <uv.h>

#define SERVICE_CONFIG	  "/etc/counterfoil/gate.yaml"
#define SERVICE_DIRECTORY "/var/lib/counterfoil"

enum { PROJECTS_LISTED_MAX = 8 };

static char resumed[PATH_MAX], found_config[PATH_MAX];

const char *local_named_directory(void)
{
	static char room[PATH_MAX];
	const char *named = getenv("COUNTERFOIL_DATA");

	return named && named[0] ? store_variables_directory(named, room) : NULL;
}

/* XDG_STATE_HOME is ignored: MCP clients remove it from a server's environment. */
const char *local_user_directory(void)
{
	static const char suffix[] = LOCAL_USER;
	static char path[PATH_MAX];
	size_t len = sizeof(path) - sizeof(suffix);

	if (local_named_directory())
		return local_named_directory();
	if (uv_os_homedir(path, &len) != 0 || path[0] != '/')
		return NULL;
	memcpy(path + len, suffix, sizeof(suffix));
	return store_variables_directory(path, path);
}

static bool is_absent(const char *directory, const char *name)
{
	char path[PATH_MAX + NAME_MAX];

	snprintf(path, sizeof(path), "%s/%s", directory, name);
	return access(path, F_OK) != 0 && errno == ENOENT;
}

/* The configuration may need variables or files that only the service has. */
static const char *service_directory(const char **out_config)
{
	static char path[PATH_MAX];
	struct settings *settings = NULL;
	[[gnu::cleanup(settings_report_fini)]] struct settings_report report = {};

	if (access(SERVICE_CONFIG, F_OK) != 0 && errno == ENOENT)
		return NULL;
	snprintf(path, sizeof(path), "%s", SERVICE_DIRECTORY);
	if (settings_load(SERVICE_CONFIG, NULL, &settings, &report) == 0) {
		bool is_absolute = settings->data.at[0] == '/';

		snprintf(path, sizeof(path), "%s%s", is_absolute ? "" : SERVICE_DIRECTORY "/",
			 settings->data.at);
		*out_config = is_absolute ? SERVICE_CONFIG : NULL;
	}
	settings_free(settings);
	return is_absent(path, "keys") ? NULL : path;
}

/* A command may look for its directory twice: for the files, and for the gateway. */
static const char *announce(const char *data)
{
	static bool is_announced;
	char path[PATH_MAX];

	if (!is_announced)
		command_message("using the gateway in %s", realpath(data, path) ? path : data);
	is_announced = true;
	return data;
}

bool local_name_unused_file(const char *used)
{
	const char *file = found_file();
	char path[PATH_MAX];

	if (getenv(ATTACH_DRILL_VARIABLE) || !file || !realpath(file, path) ||
	    strcmp(path, used) == 0)
		return false;
	command_message("not using %s; to use it, add --config %s", file,
			strcmp(file, "./" LOCAL_FILE) == 0 ? LOCAL_FILE : file);
	return true;
}

bool local_has_no_store(const char *data)
{
	return is_absent(data, "counterfoil.db");
}

/*
 * A file that is printed again in the same directory keeps its records. So does one that replaces
 * a file with the default `data`.
 */
const char *local_printed_data(void)
{
	static char text[PATH_MAX + sizeof(LOCAL_DIRECTORY)];
	char here[PATH_MAX];
	struct hasher hasher = hasher_of(str_from(realpath(".", here)));

	if (is_absent(LOCAL_DIRECTORY, "keys") && !cluster_owns_directory(LOCAL_DIRECTORY))
		snprintf(text, sizeof(text), "${HOME}" LOCAL_PROJECTS "%016llx",
			 (unsigned long long)hasher_end_number(&hasher));
	else if (realpath(LOCAL_DIRECTORY, here) && !strpbrk(here, "'$\n"))
		snprintf(text, sizeof(text), "'%s'", here);
	else
		return LOCAL_DIRECTORY;
	return text;
}

static const char *file_here(void)
{
	const char *file = found_file();

	if (is_absent(".", LOCAL_FILE) && is_absent(LOCAL_DIRECTORY, ".") &&
	    file_is_version_2(LOCAL_SERVED_FILE, NULL))
		return "./" LOCAL_SERVED_FILE;
	return file ? file : "./" LOCAL_FILE;
}

/* The data directory of the file here, which may not exist. The service's needs its own file. */
static const char *declared_directory(void)
{
	static char path[PATH_MAX];

	if (!found_file_data(file_here(), path) ||
	    (local_is_same_path(path, LOCAL_DIRECTORY) && !file_has_setting(file_here(), "data")))
		return NULL;
	return strcmp(path, SERVICE_DIRECTORY) != 0 || access(SERVICE_CONFIG, F_OK) != 0 ? path
											 : NULL;
}

/* Unlike gate.json, the lock does not outlast a killed gateway. */
bool local_is_running(const char *data)
{
	return !is_absent(data, "gate.json") && !is_absent(data, "lock") && !store_rests(data);
}

bool local_is_same_path(const char *one, const char *other)
{
	char paths[2][PATH_MAX];

	return realpath(one, paths[0]) && realpath(other, paths[1]) &&
	       strcmp(paths[0], paths[1]) == 0;
}

/* People know a project by its file, but only while that file still names the directory. */
static void print_project(const char *data)
{
	struct attach_hello last;
	char named[PATH_MAX];
	bool has_file = attach_background_config(data, &last) &&
			file_version_2_data(last.config, named, sizeof(named)) && named[0] == '/' &&
			local_is_same_path(named, data);

	fprintf(stderr, "  %s  %s ", local_is_running(data) ? "running" : "stopped",
		has_file ? "--config" : "--data");
	terminal_print(stderr, str_from(SHELL_WORD(has_file ? last.config : data)));
	fputc('\n', stderr);
}

void local_list_projects(void)
{
	char home[PATH_MAX], pattern[PATH_MAX + 64];
	size_t len = sizeof(home), listed = 0;
	glob_t found;

	if (uv_os_homedir(home, &len) != 0)
		return;
	snprintf(pattern, sizeof(pattern), "%s" LOCAL_PROJECTS "*", home);
	if (glob(pattern, 0, NULL, &found) != 0)
		return;
	command_message("to select one of your projects, add its option:");
	for (int wants_running = 1; wants_running >= 0; wants_running--)
		for (size_t i = 0; i < found.gl_pathc; i++)
			if (local_is_running(found.gl_pathv[i]) == wants_running &&
			    (listed++ < PROJECTS_LISTED_MAX || wants_running))
				print_project(found.gl_pathv[i]);
	if (listed > PROJECTS_LISTED_MAX)
		command_message("all %zu are in ~" LOCAL_PROJECTS, listed);
	globfree(&found);
}

/* Warns if the file has a store and LOCAL_DIRECTORY is another directory. True: use the file's. */
static bool prefers_project(const char *project)
{
	char local[PATH_MAX], own[PATH_MAX];

	if (!project || (is_absent(project, "lock") && local_has_no_store(project)) ||
	    !realpath(LOCAL_DIRECTORY, local) || !realpath(project, own) || strcmp(local, own) == 0)
		return false;
	command_message("warning: %s has its store in %s, but %s exists too; name the one that you "
			"mean, or "
			"move the unused one away",
			file_here(), own, local);
	return local_is_running(project) && !local_is_running(LOCAL_DIRECTORY);
}

static const char *find_directory(bool skips_local, const char **out_config)
{
	const char *user = local_user_directory(), *declared = declared_directory();
	const char *project, *served, *service, *config = NULL;

	*out_config = NULL;
	if (local_named_directory())
		return local_named_directory();
	project = declared && !is_absent(declared, ".") ? declared : NULL;
	if (store_variables()) /* every directory leads to the same store */
		return project ? project : user;
	served = skips_local ? NULL : serve_store_find(true);
	if (served && (!project || (local_is_running(served) && !local_is_running(project))))
		return announce(served);
	if (project && isatty(STDERR_FILENO) &&
	    (is_absent(LOCAL_DIRECTORY, ".") || local_is_same_path(project, LOCAL_DIRECTORY)))
		return project;
	if (!prefers_project(project) && !skips_local && !is_absent(LOCAL_DIRECTORY, "."))
		return announce(LOCAL_DIRECTORY);
	if (project)
		return announce(project);
	if (user && is_absent(user, "."))
		user = NULL;
	service = service_directory(&config);
	if (service && access(service, R_OK | X_OK) != 0) {
		command_message(
			"the system service's data in %s is not readable; use sudo to reach "
			"that gateway",
			service);
	} else if (service && (!user || !is_absent(service, "gate.json"))) {
		*out_config = config;
		return announce(service);
	}
	if (!declared || skips_local) {
		user = user ? user : serve_store_find(false);
		return user ? announce(user) : NULL;
	}
	/* A command for this project must not change another store. */
	snprintf(found_config, sizeof(found_config), "%s", file_here());
	*out_config = strstr(declared, "${") ? found_config : NULL;
	return *out_config ? NULL : declared;
}

bool local_is_found_file(const char *config)
{
	return config == found_config;
}

const char *local_default_directory(const char **out_config)
{
	return find_directory(false, out_config);
}

/* False wherever backup, restore or audit, having chosen this directory, would ask its gateway. */
static bool is_stopped_serve(const char *data)
{
	struct attach_hello unused;

	return is_absent(data, "gate.json") && !attach_background_config(data, &unused) &&
	       !cluster_owns_directory(data) && store_rests(data);
}

const char *local_hidden_directory(void)
{
	const char *user = local_named_directory() ? NULL : local_user_directory();
	const char *served = serve_store_find(true);

	return user && !is_absent(user, ".") && is_stopped_serve(served ? served : LOCAL_DIRECTORY)
		       ? user
		       : NULL;
}

const char *local_gateway_directory(const char **out_config)
{
	return find_directory(local_hidden_directory() != NULL, out_config);
}

bool local_is_only_default(const char *data)
{
	const char *user = local_named_directory() ? NULL : local_user_directory();

	if (store_variables())
		return true;
	return user && strcmp(data, user) == 0 && is_absent(LOCAL_DIRECTORY, ".") &&
	       !serve_store_find(true) && !declared_directory() &&
	       access(SERVICE_CONFIG, F_OK) != 0;
}

/* The canonical form of a path whose last parts may be missing. */
static void resolve(const char *path, char out[2 * PATH_MAX])
{
	char known[PATH_MAX], found[PATH_MAX] = "";
	size_t len = (size_t)snprintf(known, sizeof(known), "%.*s", PATH_MAX - 1, path);

	while (!realpath(len ? known : ".", found) && len) {
		const char *slash = strrchr(known, '/');

		len = slash ? (size_t)(slash - known) : 0;
		known[len] = '\0';
	}
	snprintf(out, (size_t)2 * PATH_MAX, "%s%s%.*s", path[0] == '/' && !len ? "" : found,
		 path[0] == '/' || len ? "" : "/", PATH_MAX - 2, path + len);
}

/* A background gateway has the directory among its arguments, and any gateway has its lock open. */
static bool is_gateway_of(const char *process, const char *data)
{
	char path[64], text[3 * PATH_MAX];
	bool is_found = false;
	glob_t files;
	ssize_t len;
	int fd;

	snprintf(path, sizeof(path), "%s/cmdline", process);
	fd = open(path, O_RDONLY | O_CLOEXEC);
	if (fd < 0)
		return false;
	len = read(fd, text, sizeof(text));
	close(fd);
	if (len <= 0 || !memmem(text, (size_t)len, "\0serve", sizeof("\0serve")))
		return false;
	for (size_t at = 0; at < (size_t)len; at += strnlen(text + at, (size_t)len - at) + 1)
		is_found |= strncmp(text + at, data, (size_t)len - at) == 0;
	snprintf(path, sizeof(path), "%s/fd/*", process);
	if (is_found || glob(path, GLOB_NOSORT, NULL, &files) != 0)
		return is_found;
	for (size_t i = 0; i < files.gl_pathc && !is_found; i++) {
		struct str file = str_of(text, 0);

		len = readlink(files.gl_pathv[i], text, sizeof(text));
		file.len = len > 0 ? (size_t)len : 0;
		is_found = str_starts_with(file, str_from(data)) &&
			   str_equal(str_from_index(file, strlen(data)), STR("/lock (deleted)"));
	}
	globfree(&files);
	return is_found;
}

bool local_is_deleted(const char *data)
{
	char path[2 * PATH_MAX];
	bool is_found = false;
	glob_t processes;

	if (!is_absent(data, ".") || glob("/proc/[0-9]*", GLOB_NOSORT, NULL, &processes) != 0)
		return false;
	resolve(data, path);
	for (size_t i = 0; i < processes.gl_pathc && !is_found; i++)
		is_found = is_gateway_of(processes.gl_pathv[i], path);
	globfree(&processes);
	return is_found;
}

int local_make_directory(const char *data)
{
	char parent[PATH_MAX] = "", why[COMMAND_MESSAGE_MAX];

	for (size_t i = 0; data[i] && i < sizeof(parent) - 1; i++) {
		if (i && data[i] == '/' && access(parent, F_OK) != 0 &&
		    directory_create(parent) != 0)
			return command_failed(
				"cannot create %s: %s; choose another directory with --data DIR",
				parent, strerror(errno));
		parent[i] = data[i];
	}
	if (store_make_directory(data, why, sizeof(why)) == 0)
		return EXIT_DONE;
	return command_failed("%s", why);
}

/* A deleted checkout leaves its writes in a shared directory, which must stay within reach. */
static void choose_file(struct attach_client *attach, const char *config)
{
	struct attach_hello *hello = &attach->hello;
	bool is_named = config && !local_is_found_file(config);
	char data[PATH_MAX];

	if (attach_background_config(attach->data, hello))
		attach->may_start = hello->config[0] || !found_data_is_foreign(attach->data);
	else if (store_variables())
		hello->config[0] = hello->upstream[0] = '\0';
	if (store_variables()) { /* a new machine has no earlier gateway to take after */
		attach->may_start = true;
		if (config && !hello->config[0] && !realpath(config, hello->config))
			hello->config[0] = '\0';
	}
	if (hello->config[0] && access(hello->config, F_OK) != 0 && errno != EACCES) {
		if (!config && found_file_data(file_here(), data) &&
		    local_is_same_path(data, attach->data))
			config = file_here();
		if (!config || !realpath(config, hello->config))
			hello->config[0] = '\0';
		hello->upstream[0] = '\0';
	}
	hello->is_found = !is_named || !local_is_same_path(config, hello->config);
}

static int confirm_file(const struct attach_client *attach)
{
	return attach->may_start && attach->hello.config[0] && attach->hello.is_found
		       ? found_file_confirm(attach->hello.config, attach->data, true)
		       : EXIT_DONE;
}

/* Until this process exits, the last run to leave does not stop the gateway. */
static int hold_directory(const char *data)
{
	int status = local_make_directory(data);

	if (status == EXIT_DONE)
		flock(open(data, O_RDONLY | O_DIRECTORY | O_CLOEXEC), LOCK_SH);
	return status;
}

int local_gateway_ask(struct attach_client *attach, const char *config)
{
	bool was_running = local_is_running(attach->data);

	if (store_variables() && hold_directory(attach->data) != EXIT_DONE)
		return EXIT_NOT_SO;
	attach->show_progress = command_notify;
	snprintf(attach->hello.version, sizeof(attach->hello.version), "%s", command_version);
	choose_file(attach, config);
	if (!was_running && confirm_file(attach) != EXIT_DONE)
		return EXIT_USAGE;
	/* The running one may have been stopping, or of an older release. */
	if (attach_connect(attach) != ATTACH_OK && was_running && !local_is_running(attach->data)) {
		if (confirm_file(attach) != EXIT_DONE)
			return EXIT_USAGE;
		(void)attach_connect(attach); /* its reply has the status */
	}
	if (attach->reply.status == ATTACH_OK)
		close(attach->fd);
	else
		command_message("%s", attach->reply.text);
	return (int)attach->reply.status;
}

int local_gateway_resume(const char *data, const char *config)
{
	struct attach_client attach = {.data = data, .hello.purpose = ATTACH_PING};
	int status;

	if (!attach_background_config(data, &attach.hello) && !store_variables())
		return EXIT_DONE;
	status = local_gateway_ask(&attach, config);
	if (status == EXIT_DONE)
		snprintf(resumed, sizeof(resumed), "%s", data);
	return status;
}

const char *local_gateway_resumed(void)
{
	return resumed[0] ? resumed : NULL;
}

/*
 * Builds the command's environment (see environment.h).
 *
 * A CA variable that was set gets a file with its own roots and the run's CA. The others share one
 * with the usual roots.
 */
#include "proxy/process/environment.h"

#include "base/file_io.h"
#include "proxy/egress.h"
#include "proxy/process/java.h"
#include "proxy/process/java_roots.h"
#include "proxy/process/roots.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <sys/sendfile.h>
#include <sys/stat.h>
#include <unistd.h>

#define USUAL_FILE "ca"
#define PROGRAM	   "counterfoil"

enum { ENVIRONMENT_MEMORY = 8 * 1024 * 1024, ADDED_MAX = 2 * ROOTS_VARIABLES + 40 };

static bool put(struct environment *environment, const char *name, struct str value)
{
	struct str entry = arena_printf(&environment->mem, "%s=%.*s", name, STR_ARG(value));
	size_t kept = 0;

	if (!entry.at)
		return false;
	for (size_t i = 0; i < environment->count; i++) {
		if (strncmp(environment->variables[i], entry.at, strlen(name) + 1) != 0)
			environment->variables[kept++] = environment->variables[i];
	}
	environment->variables[kept++] = (char *)(uintptr_t)entry.at;
	environment->variables[kept] = NULL;
	environment->count = kept;
	return true;
}

bool environment_is_runs_value(const char *value)
{
	return strstr(value, "/" HOOKS_RUN_PREFIX) || proxy_is_run(value);
}

/* Sets a variable, and keeps the user's value for the hooks. An outer run may have kept it. */
static bool replace(struct environment *environment, const char *name, struct str value)
{
	struct str saved = arena_printf(&environment->mem, "COUNTERFOIL_SAVED_%s", name);
	const char *old = getenv(name);
	bool is_users = old && old[0] && !environment_is_runs_value(old);

	if (!saved.at)
		return false;
	if (strcasecmp(name, "NO_PROXY") == 0)
		is_users = !getenv(saved.at);
	return (!is_users || put(environment, saved.at, str_from(old ? old : ""))) &&
	       put(environment, name, value);
}

static bool prepend(struct environment *environment, const char *name, struct str first,
		    char separator)
{
	const char *old = getenv(name);
	struct str joined;

	if (!first.at)
		return false;
	if (!old || !old[0])
		return put(environment, name, first);
	if (strstr(old, first.at))
		return true;
	joined = arena_printf(&environment->mem, "%s%c%s", first.at, separator, old);
	return joined.at && put(environment, name, joined);
}

bool environment_is_set(const char *variable)
{
	const char *value = getenv(variable);

	return value && value[0];
}

static bool outlives_run(const struct environment *environment, const char *variable)
{
	return environment->hooks.fd >= 0 && strcmp(variable, "NODE_EXTRA_CA_CERTS") == 0;
}

static struct str file_path(struct environment *environment, const char *name)
{
	if (outlives_run(environment, name))
		return str_from(environment->hooks.node_roots);
	return arena_printf(&environment->mem, "%s/%s.pem", environment->files.directory, name);
}

/*
 * `variable` NULL: with the usual roots. An unset one is Node.js's, which adds to its own roots and
 * would parse the system's at every start. Returns as run_files_add() does.
 */
static int write_file(struct environment *environment, const char *variable, struct str ca_pem)
{
	struct str path = file_path(environment, variable ? variable : USUAL_FILE);
	int fd = run_files_add(&environment->files, path.at, 0644);
	[[gnu::cleanup(buf_fini)]] struct buf roots = {.max = ROOTS_MAX};
	bool is_done;

	if (fd < 0)
		return -1;
	if (!variable)
		roots_add_usual(&roots);
	else if (environment_is_set(variable))
		roots_add_path(getenv(variable), &roots);
	else
		roots_add_users(&roots);
	is_done = file_write_all(fd, buf_str(&roots)) && file_write_all(fd, ca_pem);
	return is_done ? fd : -1;
}

/* The user's own variable overrides Git's configuration anyway. */
static bool hides_git_config(const char *variable)
{
	const char *value = getenv(variable);

	return strcmp(variable, GIT_ROOTS_VARIABLE) == 0 &&
	       !environment_is_set("COUNTERFOIL_SAVED_" GIT_ROOTS_VARIABLE) &&
	       (!value || !value[0] || environment_is_runs_value(value));
}

static bool put_roots(struct environment *environment, struct str ca_pem)
{
	int usual = write_file(environment, NULL, ca_pem);
	bool is_done = usual >= 0;

	for (size_t i = 0; is_done && i < ROOTS_VARIABLES; i++) {
		const char *variable = roots_variables[i];
		bool is_gits = hides_git_config(variable);
		bool has_file = is_gits || environment_is_set(variable) ||
				outlives_run(environment, variable);
		struct str path = file_path(environment, has_file ? variable : USUAL_FILE);

		if (!path.at || !replace(environment, variable, path))
			return false;
		if (is_gits)
			is_done = git_roots_open(&environment->git, path.at, usual);
		else if (has_file)
			is_done = write_file(environment, variable, ca_pem) >= 0;
	}
	return is_done;
}

/* Debian's wget reads no CA variable. The system's settings follow ours, and so still win. */
static bool put_wget(struct environment *environment)
{
	const char *named = getenv("SYSTEM_WGETRC");
	struct str path =
		arena_printf(&environment->mem, "%s/wgetrc", environment->files.directory);
	struct str roots = file_path(environment, USUAL_FILE);
	int fd = roots.at ? run_files_add(&environment->files, path.at, 0600) : -1;
	struct stat status = {.st_mode = S_IROTH};
	bool is_done;
	[[gnu::cleanup(file_close)]] int system = -1;

	if (fd < 0)
		return false;
	is_done = dprintf(fd, "ca_certificate = %s\n", roots.at) > 0;
	system = open(named ? named : "/etc/wgetrc", O_RDONLY | O_NONBLOCK | O_CLOEXEC);
	if (system >= 0)
		is_done = is_done && fstat(system, &status) == 0 &&
			  (!S_ISREG(status.st_mode) || sendfile(fd, system, NULL, ROOTS_MAX) >= 0);
	if (status.st_mode & S_IROTH) /* otherwise it may hold a password */
		is_done = is_done && fchmod(fd, S_ISVTX | 0644) == 0;
	return is_done && put(environment, "SYSTEM_WGETRC", path);
}

static bool write_java_roots(struct environment *environment, struct str ca_pem)
{
	[[gnu::cleanup(buf_fini)]] struct buf store = {.max = ROOTS_MAX};

	buf_append_str(&environment->java_roots, ca_pem);
	java_roots_write(buf_str(&environment->java_roots), &store);
	return !store.is_spoiled &&
	       run_files_rewrite(&environment->files, environment->java_fd, buf_str(&store));
}

/* A trust store that the run cannot read stays in use, so that the other hosts keep working. */
static bool put_java(struct environment *environment, const struct run_shared *shared,
		     struct str ca_pem)
{
	static const char *const later[] = {JAVA_LATER_VARIABLES};
	const char *path = NULL;
	[[gnu::cleanup(buf_fini)]] struct buf options = {.max = ENVIRONMENT_MEMORY};
	bool is_done;

	buf_init(&environment->java_roots, ROOTS_MAX);
	if (java_roots_add(&environment->java_roots)) {
		path = arena_printf(&environment->mem, "%s/java.jks", environment->files.directory)
			       .at;
		environment->java_fd = run_files_add(&environment->files, path, 0644);
		if (environment->java_fd < 0 || !write_java_roots(environment, ca_pem))
			return false;
	}
	java_write_users_options(str_from(getenv(JAVA_VARIABLE)), &options);
	buf_append_str(&options, options.len ? STR(" ") : STR(""));
	java_write_options(shared, path, &options);
	is_done = !options.is_spoiled && put(environment, JAVA_VARIABLE, buf_str(&options));
	for (size_t i = 0; is_done && i < sizeof(later) / sizeof(later[0]); i++) {
		if (!java_may_conflict(str_from(getenv(later[i]))))
			continue;
		buf_clear(&options);
		java_write_later_options(str_from(getenv(later[i])), &options);
		buf_append_byte(&options, ' ');
		java_write_options(shared, path, &options);
		is_done = !options.is_spoiled && put(environment, later[i], buf_str(&options));
	}
	return is_done;
}

/* These clients use the proxy variables only on request. */
static bool put_perl(struct environment *environment)
{
	static const char *const names[] = {"PERL_LWP_ENV_PROXY", "MOJO_PROXY"};

	for (size_t i = 0; i < sizeof(names) / sizeof(names[0]); i++) {
		if ((!environment_is_set(names[i]) || strcmp(getenv(names[i]), "0") == 0) &&
		    !put(environment, names[i], STR(SWITCH_VALUE)))
			return false;
	}
	return true;
}

/* A run without hosts is meant to list them, so it has to see every connection. */
static bool exempts_target(struct str entry, const struct run_shared *shared)
{
	if (!shared->target_count)
		return true;
	for (size_t i = 0; i < shared->target_count; i++) {
		if (no_proxy_may_match(entry, &shared->targets[i].host))
			return true;
	}
	return false;
}

/* Whether the user's own proxy, or an outer run, gets the connections to a loopback entry. */
static bool has_proxy(struct str entry, const struct egress *egress)
{
	struct host host = {.port = UINT16_MAX};

	snprintf(host.name, sizeof(host.name), "%.*s", (int)str_find(entry, '/'), entry.at);
	return egress_proxy(egress, &host, true)[0] || egress_proxy(egress, &host, false)[0];
}

/*
 * The listener applies the entries that are removed here, so other hosts keep their route. Loopback
 * is added, because a proxy cannot pass on a refused connection. Clients fall back on the `other`
 * spelling of the variable.
 */
static bool put_no_proxy(struct environment *environment, const char *variable, const char *other,
			 const struct run_shared *shared)
{
	const char *value = getenv(environment_is_set(variable) ? variable : other);
	struct str list = str_from(value ? value : ""), loopback = STR(NO_PROXY_LOOPBACK), entry;
	[[gnu::cleanup(buf_fini)]] struct buf kept = {.max = ENVIRONMENT_MEMORY};

	while (no_proxy_next(&list, &entry)) {
		if (!exempts_target(entry, shared))
			no_proxy_add(&kept, entry);
	}
	while (no_proxy_next(&loopback, &entry)) {
		if (!exempts_target(entry, shared) && !has_proxy(entry, &shared->egress))
			no_proxy_add(&kept, entry);
	}
	return !kept.is_spoiled &&
	       replace(environment, variable, kept.len ? buf_str(&kept) : STR(""));
}

static bool put_browser_route(struct environment *environment, const struct egress *egress)
{
	[[gnu::cleanup(buf_fini)]] struct buf script = {.max = ENVIRONMENT_MEMORY};

	if (getenv("auto_proxy") || getenv("AUTO_PROXY"))
		return true;
	browser_write_route(egress, &script);
	return !script.is_spoiled && put(environment, "auto_proxy", buf_str(&script));
}

static bool put_proxy(struct environment *environment, const struct run_shared *shared,
		      const char *url)
{
	static const char *const names[] = {"HTTPS_PROXY", "https_proxy", "HTTP_PROXY",
					    "http_proxy"};

	for (size_t i = 0; i < sizeof(names) / sizeof(names[0]); i++) {
		if (!replace(environment, names[i], str_from(url)))
			return false;
	}
	/* Deno and Bun need it for node:https. Node.js takes only "1", and has its hook instead. */
	if (!getenv("NODE_USE_ENV_PROXY") && !put(environment, "NODE_USE_ENV_PROXY", STR("true")))
		return false;
	return put_no_proxy(environment, "NO_PROXY", "no_proxy", shared) &&
	       put_no_proxy(environment, "no_proxy", "NO_PROXY", shared) && put_perl(environment) &&
	       put_browser_route(environment, &shared->egress);
}

static bool is_permission_flag(struct str word)
{
	return str_equal(word, STR("--permission")) ||
	       str_equal(word, STR("--experimental-permission"));
}

/* Under its permission model, Node.js does not start unless it may read the hook. */
static struct str allow_hook(struct environment *environment)
{
	const struct hooks *hooks = &environment->hooks;

	return arena_printf(&environment->mem, "--allow-fs-read=%s%s%s", hooks->node,
			    hooks->has_updates ? " --allow-fs-read=" : "",
			    hooks->has_updates ? hooks->updates : "");
}

static bool put_node_options(struct environment *environment)
{
	const char *own = getenv("NODE_OPTIONS");
	struct str rest = str_from(own ? own : ""), word, allow = STR("");

	while (rest.len && str_split(&rest, ' ', &word)) {
		if (is_permission_flag(word))
			allow = allow_hook(environment);
	}
	return allow.at && prepend(environment, "NODE_OPTIONS",
				   arena_printf(&environment->mem, "%s%s--require %s", allow.at,
						allow.len ? " " : "", environment->hooks.node),
				   ' ');
}

char *const *environment_adapt_command(struct environment *environment, char *const *command)
{
	const char *slash = strrchr(command[0], '/'), *name = slash ? slash + 1 : command[0];
	size_t flag = 1, count = 0, added = 0;
	struct str allow;
	char **longer;

	if (environment->hooks.fd < 0 || (strcmp(name, "node") != 0 && strcmp(name, "nodejs") != 0))
		return command;
	while (command[flag] && command[flag][0] == '-' &&
	       !is_permission_flag(str_from(command[flag])))
		flag++;
	if (!command[flag] || command[flag][0] != '-')
		return command;
	while (command[count])
		count++;
	longer = arena_alloc(&environment->mem, (count + 3) * sizeof(char *));
	allow = allow_hook(environment);
	if (!longer || !allow.at)
		return command;
	memcpy(longer, command, flag * sizeof(char *));
	for (char *words = (char *)(uintptr_t)allow.at; words; added++)
		longer[flag + added] = strsep(&words, " ");
	memcpy(longer + flag + added, command + flag, (count - flag + 1) * sizeof(char *));
	return longer;
}

/* Without hooks, the command still has the proxy variables. */
static bool put_hooks(struct environment *environment, const struct proxy_listener *listener,
		      struct str ca_pem)
{
	struct hooks *hooks = &environment->hooks;
	[[gnu::cleanup(buf_fini_wiped)]] struct buf entry = {.max = ENVIRONMENT_MEMORY};

	if (!hooks_install(hooks, listener->link->shared->id)) {
		environment->hooks_error = errno;
		return true;
	}
	hooks_describe(hooks, listener->link->shared, listener->secret, ca_pem, &entry);
	hooks->has_updates = listener->remote != NULL;
	if (hooks->has_updates)
		buf_append_str(&entry, STR(" updates=1"));
	/* By this field, `counterfoil mcp` of any release knows that each run has a new value. */
	buf_printf(&entry, " proxy=%s", listener->url);
	buf_append_byte(&entry, '\0');
	errno = ENOMEM;
	return !entry.is_spoiled &&
	       prepend(environment, "COUNTERFOIL_HOOK", str_from(entry.at), ';') &&
	       prepend(environment, "PYTHONPATH", str_from(hooks->python), ':') &&
	       put_node_options(environment);
}

static bool is_on_path(const char *list)
{
	struct str rest = str_from(list), entry;
	char path[PATH_MAX];

	while (str_split(&rest, ':', &entry)) {
		snprintf(path, sizeof(path), "%.*s/" PROGRAM, STR_ARG(entry));
		if (entry.len && entry.at[0] == '/' && access(path, X_OK) == 0)
			return true;
	}
	return false;
}

/* Errors tell the command to run `counterfoil op`, which may not be installed. */
static bool put_path(struct environment *environment)
{
	const char *list = getenv("PATH");
	char program[PATH_MAX], *name;
	struct str longer;

	if (!list || !list[0] || is_on_path(list) || !realpath("/proc/self/exe", program))
		return true;
	name = strrchr(program, '/');
	if (name == program || strcmp(name + 1, PROGRAM) != 0 || strchr(program, ':'))
		return true;
	*name = '\0';
	longer = arena_printf(&environment->mem, "%s:%s", list, program);
	return longer.at && put(environment, "PATH", longer);
}

/* Beside the hooks, because many sandboxes have a /tmp of their own. */
static bool make_directory(struct environment *environment, const char *run_id)
{
	const char *parent =
		environment->hooks.fd >= 0 ? environment->hooks.directory : getenv("TMPDIR");

	return run_files_open(&environment->files, parent && parent[0] == '/' ? parent : "/tmp",
			      run_id);
}

bool environment_build(struct environment *environment, const struct proxy_listener *listener,
		       struct str ca_pem, pid_t pid)
{
	const char *data = listener->data;
	const struct run_shared *shared = listener->link->shared;
	size_t count = 0;

	while (environ[count])
		count++;
	*environment = (struct environment){
		.count = count, .java_fd = -1, .hooks = {.fd = -1, .pid = pid}};
	arena_init(&environment->mem, ENVIRONMENT_MEMORY);
	errno = ENOMEM;
	environment->variables =
		arena_alloc(&environment->mem, (count + ADDED_MAX) * sizeof(char *));
	if (!environment->variables)
		return false;
	memcpy(environment->variables, environ, count * sizeof(char *));
	return put_proxy(environment, shared, listener->url) &&
	       put(environment, "COUNTERFOIL_RUN", str_from(shared->id)) &&
	       (listener->remote
			? put(environment, REMOTE_VARIABLE, str_from(listener->remote->url))
			: put(environment, "COUNTERFOIL_DATA", str_from(data))) &&
	       put_path(environment) && put_hooks(environment, listener, ca_pem) &&
	       make_directory(environment, shared->id) && put_roots(environment, ca_pem) &&
	       put_wget(environment) && put_java(environment, shared, ca_pem);
}

/* Their listeners refuse the named hosts. Their CA files stay while this descendant lives. */
void environment_leave_ended_runs(void)
{
	static const char *const names[] = {"HTTPS_PROXY", "https_proxy", "HTTP_PROXY",
					    "http_proxy",  "NO_PROXY",	  "no_proxy"};
	char saved_name[64];

	if (!hooks_have_ended())
		return;
	for (size_t i = 0; i < sizeof(names) / sizeof(names[0]); i++) {
		const char *value = getenv(names[i]), *saved;

		snprintf(saved_name, sizeof(saved_name), "COUNTERFOIL_SAVED_%s", names[i]);
		saved = getenv(saved_name);
		if (strcasecmp(names[i], "NO_PROXY") == 0
			    ? !saved
			    : !value || !environment_is_runs_value(value))
			continue;
		if (saved && saved[0])
			setenv(names[i], saved, 1);
		else
			unsetenv(names[i]);
	}
	unsetenv("COUNTERFOIL_HOOK");
	unsetenv(REMOTE_VARIABLE);
}

bool environment_is_intact(const struct environment *environment)
{
	return run_files_are_intact(&environment->files) && hooks_are_intact(&environment->hooks) &&
	       (!environment->git.path || access(environment->git.path, F_OK) == 0);
}

void environment_restore(struct environment *environment)
{
	if (!hooks_restore(&environment->hooks))
		return;
	run_files_restore(&environment->files);
	git_roots_restore(&environment->git);
}

void environment_add_ca(struct environment *environment, struct str ca_pem)
{
	run_files_append(&environment->files, STR(".pem"), ca_pem);
	git_roots_renew(&environment->git);
	if (environment->java_fd >= 0)
		write_java_roots(environment, ca_pem);
}

bool environment_exempts(const struct environment *environment, const struct host *host)
{
	for (size_t i = 0; i < environment->count; i++) {
		struct str variable = str_from(environment->variables[i]), entry;
		struct str list = str_after(variable, STR("="));

		while (str_starts_with_nocase(variable, STR("NO_PROXY=")) &&
		       no_proxy_next(&list, &entry)) {
			if (no_proxy_may_match(entry, host))
				return true;
		}
	}
	return false;
}

void environment_fini(struct environment *environment)
{
	if (environment->hooks.pipe[0] && !environment->hooks_error)
		hooks_end(&environment->hooks);
	run_files_close(&environment->files);
	buf_fini(&environment->java_roots);
	arena_fini(&environment->mem);
}

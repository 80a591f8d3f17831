/*
 * Gives each command its own settings (see settings.h).
 *
 * A background gateway has no rules of its own to enforce. `serve` does, so its commands must use
 * its file, and those that name none also get its environment.
 */
#include "attach/settings.h"

#include "attach/client.h"
#include "attach/remembered.h"
#include "base/file_io.h"
#include "base/file_owner.h"
#include "config/mcp.h"
#include "config/project.h"
#include "gate/project/adoption.h"
#include "gate/project/project.h"
#include "gate/server/realms.h"

#include <fcntl.h>
#include <stdlib.h>
#include <sys/param.h>
#include <unistd.h>

static bool runs_with(const struct gate *gate, const char *config)
{
	char path[PATH_MAX];

	return gate->config_file && realpath(gate->config_file, path) && strcmp(path, config) == 0;
}

static bool has_upstream(const struct settings *settings, const char *text)
{
	return settings->has_default_upstream &&
	       attach_is_same_url(str_from(text), settings->upstreams[0].url.text);
}

/* Approved calls are sent only to servers in the settings. */
static struct str server_to_add(const struct attach_hello *hello)
{
	return hello->approve_patterns[0] ? str_from(hello->name) : STR("");
}

static bool has_edits(const struct gate *gate)
{
	return gate->refused_reload.at_ms ||
	       !settings_are_current(gate_settings(gate), gate->config_file);
}

/* Reloads `serve` if the command needs that. NULL, or why it cannot take the command. */
static const char *prepare_serve(struct gate *gate, const struct attach_hello *hello)
{
	struct str server = server_to_add(hello);
	bool wants_reload;

	if (hello->config[0] && !runs_with(gate, hello->config))
		return "was not started with this configuration file; omit --config to use its own";
	if (!gate->config_file)
		return "has no file that could declare writes; restart it with --config";
	wants_reload = (server.len && !settings_mcp_server(gate_settings(gate), server)) ||
		       ((hello->config[0] || hello->purpose == ATTACH_RUN) && has_edits(gate));
	if (wants_reload && !gate_reload_with_server(gate, server))
		return "cannot reload its configuration (see its log); correct the file";
	if (hello->upstream[0] && !has_upstream(gate_settings(gate), hello->upstream))
		return "was not started with this --upstream; give its URL";
	return NULL;
}

/* An idle background gateway makes way, and the command starts one with its own settings. */
static bool refuse_conflict(struct attach_listener *listener, const char *setting,
			    struct attach_reply *reply)
{
	attach_reply_set(reply, ATTACH_MISCONFIGURED,
			 "the gateway in %s is in use with another value of %s, which "
			 "applies to the whole data directory; use the same value, or "
			 "another --data directory",
			 listener->hub.data, setting);
	reply->needs_restart = true;
	return false;
}

static void add_notices(struct gate *gate, const struct attach_guest *guest,
			struct attach_reply *reply)
{
	const struct settings *settings = guest->project->hold->settings;
	[[gnu::cleanup(buf_fini)]] struct buf lines = {.max = sizeof(reply->warnings) - 1};

	if (guest->hello.purpose == ATTACH_RUN)
		realms_announce(gate, settings, reply->text, sizeof(reply->text));
	for (const struct settings_warning *it = settings->warnings; it; it = it->next) {
		if (it->audience >= (guest->hello.purpose == ATTACH_RUN ? WARN_RUN : WARN_WRAPPER))
			buf_printf(&lines, "%s; %s\n", it->message.what, it->message.mend);
	}
	if (lines.len)
		memcpy(reply->warnings, lines.at, lines.len);
}

static bool open_project(struct attach_listener *listener, struct attach_guest *guest,
			 const struct project_source *source, struct attach_reply *reply)
{
	char why[PROJECT_WHY_SIZE] = "";
	int r = project_open(listener->gate, source, &guest->project, why);

	if (r == PROJECT_CONFLICT)
		return refuse_conflict(listener, why, reply);
	if (r != 0)
		attach_reply_set(reply, r == SETTINGS_WRONG ? ATTACH_MISCONFIGURED : ATTACH_FAILED,
				 "%s", why);
	else
		add_notices(listener->gate, guest, reply);
	if (r == 0 && guest->hello.purpose == ATTACH_RUN)
		adoption_note_run(listener->gate, guest->project->hold->settings,
				  guest->caller.account);
	return r == 0;
}

static bool open_in_serve(struct attach_listener *listener, struct attach_guest *guest,
			  struct project_source *source, struct attach_reply *reply)
{
	const char *why = prepare_serve(listener->gate, &guest->hello);

	if (why) {
		if (source->extension)
			source->extension->release(source->extension);
		attach_reply_set(reply, ATTACH_MISCONFIGURED,
				 "the running gateway %s, or use another --data directory", why);
		return false;
	}
	source->file = listener->gate->config_file;
	source->is_found = false;
	if (guest->hello.config[0])
		return open_project(listener, guest, source, reply);
	source->environment = str_of(NULL, 0);
	return !source->extension || open_project(listener, guest, source, reply);
}

bool attach_settings_open(struct attach_listener *listener, struct attach_guest *guest,
			  struct project_extension *extension, struct attach_reply *reply)
{
	const struct attach_hello *hello = &guest->hello;
	struct project_source source = {
		.file = hello->config[0] ? hello->config : NULL,
		.link = hello->link[0] ? hello->link : NULL,
		.is_found = hello->is_found,
		.upstream = hello->upstream[0] ? hello->upstream : NULL,
		.environment = str_of(hello->environment,
				      MIN(hello->environment_len, sizeof(hello->environment))),
		.server = server_to_add(hello),
		.wrapped = str_from(hello->name),
		.wrapped_digest = hello->server,
		.wrapped_command =
			hello->enclosing_run[0] || hello->task.id[0] ? hello->command : 0,
		.previous_file = hello->previous_file[0] ? hello->previous_file : NULL,
		.extension = extension,
	};

	if (!listener->gate->overrides.is_background)
		return open_in_serve(listener, guest, &source, reply);
	if (attach_is_session(hello) && !source.file && !listener->gate->tap) {
		attach_reply_set(reply, ATTACH_MISCONFIGURED,
				 "mcp needs --config, because only a file declares writes");
		return false;
	}
	if (source.file && runs_with(listener->gate, source.file) && has_edits(listener->gate))
		gate_reload(listener->gate);
	return open_project(listener, guest, &source, reply);
}

void attach_settings_remember(const struct attach_listener *listener,
			      const struct attach_hello *hello)
{
	struct attach_hello last = {0};
	[[gnu::cleanup(file_close)]] int fd = -1;

	if (!listener->gate->overrides.is_background ||
	    !(attach_is_session(hello) || hello->purpose == ATTACH_RUN) || !hello->config[0])
		return;
	/* The remembered --upstream keeps another API from getting this one's stored results. */
	attach_background_config(listener->hub.data, &last);
	if (last.upstream[0] && !hello->upstream[0] && strcmp(last.config, hello->config) == 0)
		return;
	fd = file_owner_open(listener->directory_fd, ATTACH_FILE,
			     O_WRONLY | O_CREAT | O_NOFOLLOW | O_CLOEXEC, 0600);
	if (fd < 0 || !attach_remember(fd, listener->hub.data, hello))
		log_note(listener->gate->log, LOG_WARNING, "control-socket-failed", "what",
			 "cannot record the configuration file in the data directory");
}

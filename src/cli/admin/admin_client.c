/*
 * Finding the gate, proving to be allowed, asking one thing.
 *
 * The token is worth the whole gate, so it is read only from a file that nobody else can
 * read, and sent only where the gate's own private file, or the operator, says it is.
 */
#include "cli/admin/admin_client.h"

#include "base/curl_exchange.h"
#include "base/file_io.h"
#include "base/line_wrap.h"
#include "base/permissions.h"
#include "base/shell_word.h"
#include "base/terminal.h"
#include "base/text_file.h"
#include "cli/data_place.h"
#include "cli/local_gateway.h"
#include "cli/serve_store.h"
#include "config/version.h"
#include "core/operation.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

enum { OPTION_DATA, OPTION_CONFIG, OPTION_ADMIN, OPTION_KEY_FILE, OPTION_JSON };

enum { DEPTH_MORE = 8 }; /* answers stand around a command that is as deep as one may be */

enum { STATUS_UNAVAILABLE = 503 };

#define KEY_VARIABLE "COUNTERFOIL_KEY"

static const char *option(const struct command_call *call, size_t which)
{
	return call->options[call->command->option_count - ADMIN_OPTION_COUNT + which];
}

int admin_wants_json(const struct command_call *call)
{
	return option(call, OPTION_JSON) != NULL;
}

struct str admin_gateway_options(const struct command_call *call, struct arena *mem)
{
	static const struct command_option known[] = {ADMIN_OPTIONS};
	const char *values[OPTION_JSON];
	char data[PATH_MAX], key_file[PATH_MAX];
	struct str text = STR("");

	for (size_t i = 0; i < OPTION_JSON; i++)
		values[i] = option(call, i);
	/* A background gateway is found from the working directory, which a script may leave. */
	if (!line_columns(stdout) && local_gateway_resumed() &&
	    realpath(local_gateway_resumed(), data)) {
		values[OPTION_DATA] = data;
		values[OPTION_CONFIG] = NULL;
		if (values[OPTION_KEY_FILE] && realpath(values[OPTION_KEY_FILE], key_file))
			values[OPTION_KEY_FILE] = key_file;
	}
	for (size_t i = 0; i < OPTION_JSON && text.at; i++) {
		if (values[i])
			text = arena_printf(mem, "%s %s %s", text.at, known[i].name,
					    SHELL_WORD(values[i]));
	}
	return text.at ? text : STR("");
}

/* -- finding the gate -------------------------------------------------------------- */

/* Is the data directory of found_file() yet to be created? With a variable in it, nobody can tell.
 */
static bool is_project_unused(char path[PATH_MAX])
{
	return found_file() && found_file_data(found_file(), path) && !strstr(path, "${") &&
	       access(path, F_OK) != 0 && errno == ENOENT;
}

static int no_gate_here(const char *data, bool is_named)
{
	const char *user = is_named ? NULL : local_user_directory();
	char project[PATH_MAX];

	if (user && local_is_deleted(user))
		data = user;
	if (local_is_deleted(data))
		command_message("the data directory %s was deleted or moved, and its gateway "
				"rejects writes until it is put back or the gateway is restarted",
				data);
	else if (is_project_unused(project) && strcmp(project, data) == 0)
		command_message("no gateway is running on %s, the data directory of %s"
				"; start your MCP host, or give that file to counterfoil run or "
				"counterfoil serve with --config",
				project, found_file());
	else
		command_message(
			"no gateway is running on %s%s%s; start it with counterfoil serve, "
			"counterfoil run or your MCP host, or name another with --data DIR, "
			"COUNTERFOIL_DATA, --config FILE or --admin URL",
			data, user ? " or " : "", user ? user : "");
	if ((strcmp(data, LOCAL_DIRECTORY) == 0 || strstr(data, SERVE_STORE_PREFIX)) &&
	    local_hidden_directory())
		command_message("for the writes of run and mcp, pass --data %s",
				SHELL_WORD(local_hidden_directory()));
	local_list_projects();
	return EXIT_NOT_SO;
}

/* Is the open file for its owner alone? Says why not. */
static bool is_private(int fd, const char *file)
{
	const char *problem = "is not a file";
	struct stat status;

	if (fstat(fd, &status) == 0 && S_ISREG(status.st_mode))
		problem = permissions_check(fd, file, PERMISSIONS_PRIVATE);
	if (problem)
		command_message("%s %s", file, problem);
	return !problem;
}

/*
 * A private file. Only one that the user named may be a link, as a mounted Secret is.
 *   EXIT_DONE    *out_text
 *   ENOENT       it is not there
 *   EXIT_NOT_SO  another reason, which has been said
 */
static int read_private(const char *file, bool is_named, struct arena *mem, struct str *out_text)
{
	int fd = open(file, O_RDONLY | O_CLOEXEC | O_NONBLOCK | (is_named ? 0 : O_NOFOLLOW));
	struct buf text;
	bool is_read;

	if (fd < 0 && (errno == ENOENT || errno == ENOTDIR))
		return ENOENT;
	if (fd < 0)
		return command_failed("%s cannot be opened: %s", file, strerror(errno));
	if (!is_private(fd, file)) {
		close(fd);
		return EXIT_NOT_SO;
	}
	buf_init(&text, ADMIN_FILE_MAX);
	is_read = file_read_all(fd, &text) == 0 && (*out_text = arena_str(mem, buf_str(&text))).at;
	buf_fini_wiped(&text);
	if (!is_read)
		command_message("%s cannot be read, or is longer than %d bytes", file,
				ADMIN_FILE_MAX);
	close(fd);
	return is_read ? EXIT_DONE : EXIT_NOT_SO;
}

static bool is_visible(struct str text)
{
	return text.len && str_is_within(text, '!', '~');
}

/* What the credential came in, a whole line or not. */
static int take_token(struct admin_client *client, struct str text)
{
	if (text_file_is_utf16(text))
		return command_failed("%s " TEXT_FILE_UTF16 "; " TEXT_FILE_UTF16_FIX,
				      client->token_file.at);
	text = text_file_secret(text);
	if (!is_visible(text))
		return command_failed("%s does not contain an admin token or API key",
				      client->token_file.at);
	client->token = text;
	return EXIT_DONE;
}

static int read_token_file(struct admin_client *client, bool is_named, const char *otherwise)
{
	struct str text = {0};
	int r = read_private(client->token_file.at, is_named, &client->mem, &text);

	if (r == ENOENT)
		return command_failed("there is no %s%s", client->token_file.at, otherwise);
	return r == EXIT_DONE ? take_token(client, text) : r;
}

/* A key that was named, or is in the environment; else the gate's own file. */
static int read_token(struct admin_client *client, const char *key_file, const char *data)
{
	const char *key = getenv(KEY_VARIABLE);

	if (key_file) {
		client->token_file = str_from(key_file);
		return read_token_file(client, true,
				       "; --key-file takes a file that contains an API key");
	}
	if (key && key[0]) {
		client->token_file = STR(KEY_VARIABLE);
		return take_token(client, str_from(key));
	}
	client->token_file = arena_printf(&client->mem, "%s/admin-token", data);
	if (!client->token_file.at)
		return EXIT_NOT_SO;
	return read_token_file(
		client, false,
		", which the gateway creates at start-up; specify its data directory with "
		"--data DIR or --config FILE, or an API key with --key-file FILE");
}

/* Where the gate's own file says that its admin listener is. */
static int read_place(struct admin_client *client, const char *data, bool is_named)
{
	struct str file = arena_printf(&client->mem, "%s/gate.json", data);
	struct str text = {0};
	struct str admin;
	int r;

	if (!file.at)
		return EXIT_NOT_SO;
	r = read_private(file.at, false, &client->mem, &text);
	if (r == ENOENT)
		return no_gate_here(data, is_named);
	if (r != EXIT_DONE)
		return r;
	admin = json_member_str(json_parse(text, &client->mem), "admin");
	if (!admin.len)
		return command_failed("%s does not contain the address of the admin listener",
				      file.at);
	client->url = arena_str(&client->mem, admin);
	return client->url.at ? EXIT_DONE : EXIT_NOT_SO;
}

/* The data directory, and a certificate to trust, from a configuration file. */
static int read_settings(struct admin_client *client, const char *file, struct str *out_data)
{
	[[gnu::cleanup(data_place_fini)]] struct data_place place = {};
	int r = data_place_find(file, NULL, &place);

	if (r == EXIT_DONE) {
		*out_data = arena_str(&client->mem, place.settings->data);
		client->ca_file = arena_str(&client->mem, place.settings->admin_tls.certificate);
	}
	return r == EXIT_DONE && out_data->at && client->ca_file.at ? EXIT_DONE : EXIT_USAGE;
}

static int check_url(struct admin_client *client, const struct command *command)
{
	struct str url = client->url;

	while (url.len && url.at[url.len - 1] == '/')
		url.len--;
	client->url = arena_str(&client->mem, url);
	if ((str_starts_with(url, STR("http://")) || str_starts_with(url, STR("https://"))) &&
	    is_visible(url))
		return EXIT_DONE;
	return command_misused(
		command,
		"\"%.*s\" is not a valid admin URL; expected a URL such as http://127.0.0.1:8081",
		STR_ARG(url));
}

/*
 * A script must fail beside a stopped `serve`, instead of reading or changing another store. But an
 * operation's ID exists in only one store, and a person who searches is told which one was chosen.
 */
static const char *default_directory(const struct command_call *call, const char **out_config)
{
	const char *name = call->command->name;
	char id[OPERATION_ID_TEXT + 1];
	bool is_search = strcmp(name, "op list") == 0 || strcmp(name, "op runs") == 0 ||
			 strcmp(name, "op explain") == 0;
	bool takes_id = strncmp(call->command->usage, "OP", 2) == 0 || strcmp(name, "approve") == 0;
	bool may_skip = is_search || (takes_id && call->operand_count &&
				      command_is_operation(call->operands[0], id));

	return may_skip && !admin_wants_json(call) ? local_gateway_directory(out_config)
						   : local_default_directory(out_config);
}

int admin_client_open(struct admin_client *client, const struct command_call *call)
{
	struct str data = str_from(option(call, OPTION_DATA));
	const char *config = option(call, OPTION_CONFIG);
	bool is_named;
	int r = EXIT_DONE;

	*client = (struct admin_client){.url = str_from(option(call, OPTION_ADMIN))};
	arena_init(&client->mem, ADMIN_MEMORY_MAX);
	buf_init(&client->text, ADMIN_ANSWER_MAX);
	if (config && data.at)
		return command_misused(call->command, "--data and --config both name the data "
						      "directory; give one of them");
	/* The admin token of a gateway that was only found must not be sent to another one. */
	if (!config && !data.at)
		data = str_from(client->url.at ? local_named_directory()
					       : default_directory(call, &config));
	if (config)
		r = read_settings(client, config, &data);
	is_named = data.at != NULL;
	if (!is_named)
		data = STR(LOCAL_DIRECTORY);
	if (r == EXIT_DONE && !client->url.at)
		r = local_gateway_resume(data.at, config);
	if (r == EXIT_DONE && !client->url.at)
		r = read_place(client, data.at, is_named);
	if (r == EXIT_DONE)
		r = check_url(client, call->command);
	if (r == EXIT_DONE)
		r = read_token(client, option(call, OPTION_KEY_FILE), data.at);
	if (r != EXIT_DONE)
		return r;
	client->is_local = !option(call, OPTION_ADMIN) && !option(call, OPTION_KEY_FILE) &&
			   !str_equal(client->token_file, STR(KEY_VARIABLE));
	client->easy = curl_easy_init();
	return client->easy ? EXIT_DONE : EXIT_NOT_SO;
}

void admin_client_close(struct admin_client *client)
{
	curl_easy_cleanup(client->easy);
	buf_fini(&client->text);
	arena_fini(&client->mem);
}

/* -- asking it --------------------------------------------------------------------- */

/* One request and its whole answer. */
static CURLcode exchange(struct admin_client *client, const char *method, struct str target,
			 struct str body)
{
	struct str url =
		arena_printf(&client->mem, "%.*s%.*s", STR_ARG(client->url), STR_ARG(target));
	struct curl_exchange request = {
		.setup = {.url = url.at,
			  .connect_timeout_ms = ADMIN_CONNECT_S * INT64_C(1000),
			  .timeout_ms = ADMIN_TOTAL_S * INT64_C(1000),
			  .ca_file = client->ca_file.at},
		.method = method,
		.headers = arena_printf(&client->mem,
					"Authorization: Bearer %.*s\n"
					"Accept: application/json, application/problem+json\n%s",
					STR_ARG(client->token),
					body.len ? "Content-Type: application/json" : ""),
		.body = body,
		.has_body = body.len > 0,
		.response = &client->text,
	};
	CURLcode code;

	if (!url.at || !request.headers.at)
		return CURLE_OUT_OF_MEMORY;
	curl_easy_reset(client->easy);
	code = curl_exchange_run(client->easy, &request);
	client->status = request.status;
	return code;
}

static int not_reached(const struct admin_client *client, CURLcode code)
{
	if (client->text.is_spoiled)
		command_message(
			"the gateway's response is longer than %d bytes; request fewer results",
			ADMIN_ANSWER_MAX);
	else if (code == CURLE_PEER_FAILED_VERIFICATION)
		command_message("the certificate of the admin listener at %s is untrusted or does "
				"not match the host name; use --config FILE to trust that file's "
				"admin_tls.certificate, or --admin https://NAME:PORT to connect by "
				"the certificate's name",
				client->url.at);
	else
		command_message(
			"cannot reach the gateway's admin listener at %s (%s); is it running? "
			"Select the gateway with --data DIR, --config FILE or --admin URL",
			client->url.at, curl_easy_strerror(code));
	if (code == CURLE_COULDNT_CONNECT)
		local_list_projects();
	return EXIT_NOT_SO;
}

/* The gate said no: in its own words. */
static int refused(const struct admin_client *client)
{
	struct json_value *detail = json_member(client->json, STR("detail"));

	if (!detail)
		detail = json_member(client->json, STR("message"));
	if (client->status == 401)
		command_message("the gateway at %s does not accept the credential in %s",
				client->url.at, client->token_file.at);
	else if (detail && detail->type == JSON_STRING)
		command_message("%.*s", STR_ARG(detail->string));
	else
		command_message("%s returned status %ld", client->url.at, client->status);
	if (client->status == 403 && str_equal(client->token_file, STR(KEY_VARIABLE)))
		command_message(
			"this used the API key in " KEY_VARIABLE
			"; without that variable, commands use the data directory's admin token");
	return EXIT_NOT_SO;
}

int admin_ask(struct admin_client *client, const char *method, struct str target, struct str body)
{
	struct json_limits limits = json_limits_default;
	struct json_error error;
	CURLcode code;

	limits.depth += DEPTH_MORE;
	buf_clear(&client->text);
	client->status = 0;
	client->json = NULL;
	code = exchange(client, method, target, body);
	if (code != CURLE_OK)
		return not_reached(client, code);
	if (json_read(buf_str(&client->text), &limits, &client->mem, &client->json, &error) != 0)
		client->json = NULL;
	if (client->status < 200 || client->status > 299)
		return client->status == client->quiet_status ? EXIT_NOT_SO : refused(client);
	if (!client->json || client->json->type != JSON_OBJECT)
		return command_failed("the server at %s is not a Counterfoil admin listener",
				      client->url.at);
	return EXIT_DONE;
}

int admin_ask_readiness(struct admin_client *client, struct str *out_problem)
{
	struct str line, rest;
	CURLcode code;

	buf_clear(&client->text);
	code = exchange(client, "GET", STR("/readyz"), STR(""));
	if (code != CURLE_OK)
		return not_reached(client, code);
	*out_problem = STR("");
	rest = buf_str(&client->text);
	while (client->status == STATUS_UNAVAILABLE && str_split(&rest, '\n', &line)) {
		if (line.len)
			*out_problem = arena_str(&client->mem, line);
	}
	return EXIT_DONE;
}

void admin_print_json(const struct admin_client *client)
{
	[[gnu::cleanup(buf_fini)]] struct buf out = {.max = 2 * (size_t)ADMIN_ANSWER_MAX};
	struct str text = buf_str(&client->text);

	while (text.len && text.at[text.len - 1] == '\n')
		text.len--;
	terminal_append_json(&out, text);
	fwrite(out.at, 1, out.len, stdout);
	fputc('\n', stdout);
}

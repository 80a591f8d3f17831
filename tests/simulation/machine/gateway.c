/* Starts the gateway as `counterfoil serve` does, connects it to simulated sockets, and kills it.
 */
#include "machine.h"

#include "gate/server/changes/changes.h"
#include "mcp/service.h"
#include "net/client_channel_internal.h"
#include "proxy/central/central.h"
#include "proxy/central/sessions.h"
#include "proxy/gateway/runs.h"

#include <stdlib.h>

#define CONFIGURATION_FILE "gate.yaml"

static struct {
	struct gate gate;
	struct admin admin;
	struct attach_listener listener;
	struct mcp_service mcp;
	struct proxy_runs runs;
	struct central central;
} * process; /* NULL while it is down */
static struct gateway_setup current;
static struct str refusal_text;
static struct api_key {
	struct api_key *next;
	struct key_record record;
	char text[KEY_TEXT + 1], id[KEY_ID_TEXT + 1];
} * api_keys;

static void put_key(const struct api_key *key)
{
	require(callers_put(process->gate.callers, &key->record) == 0);
}

void gateway_start(void)
{
	const struct settings_override overrides = {.data = "data"};
	struct settings_report report = {};
	struct settings *settings;
	char why[512] = "";

	process = calloc(1, sizeof(*process));
	require(process);
	require(settings_load(CONFIGURATION_FILE, &overrides, &settings, &report) == 0);
	if (gate_open(&process->gate, CONFIGURATION_FILE, &overrides, settings, why, sizeof(why)) !=
	    0)
		die("cannot open the gateway: %s", why);
	attach_listener_init(&process->listener, &process->gate);
	process->listener.has_tried = true; /* so it never looks for a real control socket */
	mcp_service_init(&process->mcp, &process->listener);
	if (gate_start(&process->gate, why, sizeof(why)) != 0 ||
	    admin_start(&process->admin, &process->gate, why, sizeof(why)) != 0 ||
	    attach_listener_start(&process->listener, &process->admin, "simulated", why,
				  sizeof(why)) != 0)
		die("cannot start the gateway: %s", why);
	mcp_service_start(&process->mcp, &process->listener);
	proxy_runs_start(&process->runs, &process->listener);
	process->central.gate = &process->gate;
	if (settings_has_proxy(settings))
		require(central_sessions_start(&process->central));
	for (const struct api_key *key = api_keys; key; key = key->next)
		put_key(key);
}

void gateway_crash(void)
{
	process = NULL;
	loops_crash();
	store_crash();
	sockets_crash();
	settings_crash();
	resources_crash();
}

void gateway_set_up(const struct gateway_setup *setup)
{
	current = *setup;
	api_keys = NULL;
	settings_use(setup->configuration);
}

bool gateway_reload(const char *configuration)
{
	settings_use(configuration);
	refusal_text = STR("");
	return gate_reload(&process->gate);
}

/* Does what `config accept` does for the last refusal, and returns the path of its file. */
static const char *accept_refusal(void)
{
	struct str code = str_after(refusal_text, STR("config accept "));
	struct str path =
		text_of("data/" CHANGES_ACCEPTED_PREFIX "%.*s", (int)str_find(code, ' '), code.at);
	FILE *file = fopen(path.at, "w");

	require(file && fputs("operator\nchecked", file) >= 0 && fclose(file) == 0);
	return path.at;
}

WRAPPED(changes_load);
int __wrap_changes_load(struct gate *gate, struct settings *settings, const char *file,
			const char *link, bool is_wrapper, char *why, size_t why_size)
{
	int r = __real_changes_load(gate, settings, file, link, is_wrapper, why, why_size);

	if (r != 0)
		refusal_text = text_of("%s", why);
	return r;
}

struct str gateway_refusal(void)
{
	return refusal_text;
}

bool gateway_reload_accepted(void)
{
	const char *path = accept_refusal();
	bool is_loaded = gate_reload(&process->gate);

	remove(path);
	return is_loaded;
}

void gateway_install(const char *configuration)
{
	settings_use(configuration);
	events_reset(0);
	gateway_start();
	gateway_crash();
	database_save();
}

bool gateway_is_ready(void)
{
	return process && !gate_is_reloading(&process->gate);
}

void gateway_accept(struct socket *socket)
{
	struct worker *worker = &process->gate.workers[jitter() % process->gate.worker_count];

	server_adopt(&worker->server, socket_give_to_gateway(socket), NULL, NULL);
}

void gateway_accept_admin(struct socket *socket)
{
	server_adopt(&process->admin.server, socket_give_to_gateway(socket), NULL, NULL);
}

void gateway_accept_proxy(struct socket *socket, const char *host, struct str lines)
{
	struct central_handover handover = {.destination.profile = STR(""), .is_tunnel = true};
	struct central_refusal refusal;

	require(host_read(text_of("%s:80", host), &handover.destination.host));
	if (!central_authenticate(&process->central, lines, "balancer", &handover.agent, &refusal))
		die("the proxy listener refuses a client: %s", refusal.body);
	handover.slot =
		central_slot_take(&process->central.slots, SIZE_MAX, &handover.agent, lines);
	require(handover.slot);
	central_sessions_serve(&process->central, &handover, socket_give_to_gateway(socket));
}

const char *gateway_admin_token(void)
{
	return process->admin.token;
}

const char *gateway_add_key(const struct key_record *record)
{
	struct api_key *key = scratch(sizeof(*key));

	*key = (struct api_key){api_keys, *record};
	api_keys = key;
	key_make(process->gate.env, key->text, key->id);
	key->record.id = str_from(key->id);
	key_digest(str_from(key->text), &key->record.digest);
	put_key(key);
	return key->text;
}

void gateway_revoke_key(const char *text)
{
	struct api_key *key = api_keys;

	while (key->text != text)
		key = key->next;
	key->record.revoked_ms = env_wall_ms(process->gate.env);
	put_key(key);
}

void gateway_create_key(const char *account, char *out_key)
{
	const struct key_record record = {
		.account = str_from(account), .agent = STR("agent"), .role = ROLE_AGENT};

	memcpy(out_key, gateway_add_key(&record), KEY_TEXT + 1);
}

struct socket *gateway_attach(struct attach_hello *hello, const int *files, size_t count)
{
	struct socket *control = socket_pair(NULL, NULL);
	struct attach_reply reply = {0};

	hello->protocol = ATTACH_PROTOCOL;
	control->peer->is_pipe = true;
	require(attach_message_send(control->fd, hello, sizeof(*hello), files, count));
	if (!attach_admit(&process->listener, socket_give_to_gateway(control->peer)))
		socket_close(control->peer);
	if (!attach_reply_receive(control->fd, 0, &reply) || reply.status != ATTACH_OK)
		die("cannot attach to the gateway: %s", reply.text);
	return control;
}

/* libuv.c and store.c step the loops and the store. The audit log's threads never run. */
WRAPPED(pthread_create);
int __wrap_pthread_create(pthread_t *out, const pthread_attr_t *attributes, void *(*run)(void *),
			  void *argument)
{
	return 0;
}

WRAPPED(janitor_start);
void __wrap_janitor_start(struct gate *gate)
{
	if (current.purges)
		__real_janitor_start(gate);
}

WRAPPED(server_listen);
int __wrap_server_listen(struct server *server, struct loop *loop, struct service *service,
			 const struct server_limits *limits, struct tls_context *tls,
			 struct sockaddr_storage *address, bool reuse_port, const char **why)
{
	server_open(server, loop, service, limits);
	return 0;
}

static void finish_connecting(struct loop_task *task)
{
	struct channel *channel = list_entry(task, struct channel, wake);
	struct socket *socket = socket_pair(NULL, NULL);

	if (current.accept(socket->peer))
		channel_connected(channel, socket->fd);
	else
		channel_fail(channel, (struct channel_failure){
					      NET_OTHER, "could not connect to the upstream"});
}

/* Replaces libcurl. Only TLS and proxies use the channel's task, so it is free for this. */
WRAPPED(connect_start);
bool __wrap_connect_start(struct channel *channel, const char *addresses)
{
	loop_task_init(&channel->wake, finish_connecting);
	loop_soon(channel->dialer->loop, &channel->wake);
	return true;
}

/*
 * Connects a job to the proxy listener through a load balancer.
 *
 * The balancer reads each response at once, and passes a client's close on late and without a
 * reset. So the gateway sees the delivery of responses that no client got.
 */
#include "job.h"

#include "auth/key.h"

#include <sodium.h>

const char *fleet_configuration(void)
{
	static const char own[] = "upstreams:\n"
				  "  default: {url: 'http://" UPSTREAM_HOST
				  "', hosts: [" UPSTREAM_HOST "], timeout: 1s}\n"
				  "  tracker: {url: 'http://" SECOND_HOST "/" REMOTE_PATH
				  "', hosts: [" SECOND_HOST "]}\n"
				  "mcp_servers: {tracker: {upstream: tracker, timeout: 1s}}\n"
				  "accounts: {from: key}\n"
				  "undeclared: record\n"
				  "proxy: {listen: '127.0.0.1:8082'}\n"
				  "actions:\n"
				  "  tracker.issue: {tool: tracker/create_issue}\n"
				  "  tracker.page: {tool: tracker/create_page}\n";
	const char *usual = gateway_configuration;
	struct str general = str_of(usual, (size_t)(strstr(usual, "upstreams:") - usual));
	struct str actions = str_after(str_from(usual), STR("actions:\n"));

	return text_of("%.*s%s%s", STR_ARG(general), own, actions.at).at;
}

static void close_socket(void *socket)
{
	socket_close(socket);
}

static void relay_request(void *argument)
{
	struct socket *front = argument, *back = front->owner;

	if (front->input.len)
		socket_write(back, socket_take(front, SIZE_MAX));
	if (front->has_eof) {
		socket_close(front);
		event_after(job_option(FLEET) * MS, close_socket, back);
	}
}

static void relay_response(void *argument)
{
	struct socket *back = argument, *front = back->owner;
	struct str bytes = socket_take(back, SIZE_MAX);

	if (bytes.len && front->holders)
		socket_write(front, bytes);
	else if (bytes.len)
		count("balancer: acknowledges a lost response");
	if (back->has_eof) {
		socket_close(back);
		socket_close(front);
	}
}

/* Each user is an account, and each attempt has new keys. */
static const char *key_of(const struct client *thread, struct str bound_task)
{
	struct job_run *run = (struct job_run *)thread->process; /* its first member */
	const char **key = &run->proxy_keys[thread->account];
	bool is_other = world.is_in_earlier_task && job_option(AFTER_OTHER_ACCOUNT);

	if (!*key)
		*key = gateway_add_key(&(struct key_record){
			.account =
				text_of("%s-%d", is_other ? "sales" : "support", thread->account),
			.agent = STR("agent"),
			.role = ROLE_AGENT,
			.task = bound_task});
	return *key;
}

/* The task is on the key in odd attempts, and in the CONNECT request in even ones. */
void fleet_connect(const struct client *thread, const char *host, struct socket *front)
{
	struct socket *back = socket_pair(relay_response, front);
	struct str task = run_task_id(thread);
	bool is_bound = thread->run % 2;
	struct str pair = text_of("%d:%s", thread->run, key_of(thread, is_bound ? task : STR("")));
	char encoded[256];

	sodium_bin2base64(encoded, sizeof(encoded), (const unsigned char *)pair.at, pair.len,
			  sodium_base64_VARIANT_ORIGINAL);
	front->on_ready = relay_request;
	front->owner = back;
	gateway_accept_proxy(
		back->peer, host,
		text_of("Proxy-Authorization: Basic %s\r\n%s", encoded,
			is_bound ? "" : text_of("Counterfoil-Run-Task: %s\r\n", task.at).at));
}

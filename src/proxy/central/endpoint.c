/* The proxy listener's own resources, below /.counterfoil/. Each connection gets one response. */
#include "proxy/central/admission.h"
#include "proxy/central/central.h"

enum { CONNECTIONS_MAX = 1024, EXCHANGE_MEMORY = 1024 * 1024, BODY_MAX = 1024 * 1024 };

static void respond_error(struct exchange *exchange, int status, const char *detail)
{
	struct central_refusal refusal;

	central_refuse(&refusal, status, "%s\n", detail);
	exchange_answer(exchange, status, str_from(refusal.headers), str_from(refusal.body));
}

static void respond_ca(struct central *central, struct exchange *exchange)
{
	struct buf pem;

	buf_init(&pem, BODY_MAX);
	if (authority_refresh(&central->authority) &&
	    x509_write_certificate(central->authority.ca.certificate, &pem))
		exchange_answer(
			exchange, 200,
			STR("Content-Type: application/x-pem-file\r\nCache-Control: no-store\r\n"),
			buf_str(&pem));
	else
		respond_error(exchange, 503, AUTHORITY_MISSING);
	buf_fini(&pem);
}

static void on_finished(struct exchange *exchange, enum delivery delivery)
{
	exchange_release(exchange);
}

static void begin(struct service *service, struct exchange *exchange)
{
	static const struct exchange_events events = {.finished = on_finished};
	struct central *central = list_entry(service, struct central, service);
	struct http_request *request = &exchange->request;
	bool is_read =
		str_equal(request->method, STR("GET")) || str_equal(request->method, STR("HEAD"));

	exchange->events = &events;
	request->is_persistent = false;
	if (is_read && str_equal(request->parts.path, STR("/.counterfoil/ca.pem")))
		respond_ca(central, exchange);
	else
		respond_error(exchange, 404,
			      "This is a proxy. GET /.counterfoil/ca.pem returns its CA.");
}

static void refuse(struct service *service, const struct http_refusal *refusal, struct buf *headers,
		   struct buf *body)
{
	buf_append_str(headers, STR("Content-Type: text/plain\r\n"));
	buf_printf(body, "%s\n", refusal->detail);
}

void central_endpoint_open(struct central *central)
{
	int64_t timeout_ms = gate_settings(central->gate)->limits.head_timeout_ms;
	const struct server_limits limits = {
		.head = http_limits_default,
		.connections = CONNECTIONS_MAX,
		.exchange_memory = EXCHANGE_MEMORY,
		.head_timeout_ms = timeout_ms,
		.idle_timeout_ms = timeout_ms,
		.body_timeout_ms = timeout_ms,
	};

	central->service = (struct service){.begin = begin, .refuse = refuse};
	server_open(&central->server, &central->gate->control.loop, &central->service, &limits);
}

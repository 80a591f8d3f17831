/* Reads the operations that a drill's request names (see named_route.h). */
#include "gate/http/named_route.h"

#include "gate/http/pass.h"
#include "gate/operations.h"
#include "gate/tap.h"
#include "gate/tunnel.h"

static void read_operations(const struct settings *settings, struct exchange *exchange,
			    struct str body)
{
	struct operation_names *names = &exchange->operations;
	struct arena mem;

	arena_init(&mem, settings->limits.request_memory);
	*names = operations_read(settings, exchange->upstream, &exchange->request, body, &mem)
			 .operations;
	if (names->text.len && names->text.at != body.at) {
		names->text = arena_str(&exchange->mem, names->text);
		names->kind = names->text.at ? names->kind : OPERATIONS_HIDDEN;
	}
	arena_fini(&mem);
}

/* JSON or a form may name its operation at its end, so even a large one is read. */
static size_t peek_size(const struct settings *settings, const struct http_request *http)
{
	struct media_type type;

	return reads_media_type(http, &type) && (media_type_kind(&type) == BODY_JSON ||
						 media_type_kind(&type) == BODY_FORM)
		       ? settings->limits.max_arguments
		       : 0;
}

bool named_route_match(struct worker *worker, struct exchange *exchange,
		       void (*route)(struct worker *, struct exchange *))
{
	const struct settings *settings = exchange_generation(worker, exchange)->settings;
	const struct http_request *http = &exchange->request;
	bool is_post = str_equal(http->method, STR("POST")) && exchange_has_body(exchange);
	bool is_edited = worker->gate->tap->edits_bodies && exchange_has_body(exchange);

	if (tunnel_is_requested(http))
		return true;
	if ((is_post || is_edited) && !exchange->is_collecting) {
		pass_peek(worker, exchange, NULL, peek_size(settings, http), route);
		return false;
	}
	read_operations(settings, exchange, is_post ? exchange->body_text : STR(""));
	return true;
}
